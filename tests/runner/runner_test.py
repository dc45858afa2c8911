"""Shows that a check which did not run is never counted as passed, and that a failure reaches the end of the output."""
import json
import os
import socket
import subprocess
import sys
import unittest
from pathlib import Path

import steps
from report import Report, Result, Verdict, excerpt, results_of

HERE = Path(__file__).resolve().parent


def record(name, result, stdout=""):
    return json.dumps({"name": f"libdht:unit / {name}", "result": result, "stdout": stdout, "duration": 2.0,
                       "returncode": 0})


def wrapped(script, **environment):
    return subprocess.run(["sh", HERE / "wrapper.sh", "sh", "-c", script], capture_output=True, text=True, check=False,
                          env={**os.environ, **environment})


class WrapperTest(unittest.TestCase):
    def test_exit_code_tells_whether_all_checks_ran(self):
        for script, code in [("echo '[doctest] test cases: 10 | 10 passed | 0 failed | 3 skipped'", 0),
                             ("echo '[doctest] test cases:  0 | 0 passed | 0 failed | 13 skipped'", 1),
                             ("echo 'Ran 0 tests in 0.000s' >&2", 1),
                             ("echo 'OK (skipped=1)' >&2", 77),
                             ("echo 'a.cc:1: MESSAGE: SKIPPED: no disk'", 77),
                             ("echo 'SKIPPED: no disk'; exit 3", 3),
                             ("kill -ABRT $$", 134)]:
            with self.subTest(script):
                self.assertEqual(wrapped(script).returncode, code)

    def test_log_has_the_cpu_time(self):
        log = wrapped(f"{sys.executable} -c 'import time\nwhile time.process_time() < 0.1: pass'").stdout
        [result] = results_of(record("a", "OK", log), {"a": "basic"})
        self.assertGreaterEqual(result.cpu_s, 0.08)

    def test_a_test_has_its_own_ports(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            bind = f"import socket; socket.create_server({server.getsockname()})"
            result = subprocess.run(["sh", HERE / "isolate.sh", "--required", sys.executable, "-c", bind], check=False)
        if result.returncode == 77:
            self.skipTest("no namespaces")
        self.assertEqual(result.returncode, 0)


class ReportTest(unittest.TestCase):
    def test_only_ok_passes(self):
        log = "\n".join([record("a", "OK"), record("b", "SKIP"), record("c", "TIMEOUT"), record("d", "EXPECTEDFAIL"),
                         record("e", "OK")[:30]])
        verdicts = [result.verdict.value for result in results_of(log, dict.fromkeys("abcdef", "basic"))]
        self.assertEqual(verdicts, ["passed", "skipped", "failed", "failed", "failed", "failed"])

    def test_names_of_later_meson_versions(self):
        [result] = results_of(record("a", "OK").replace("libdht:unit / a", "unit - libdht:a"), {"a": "basic"})
        self.assertEqual(result.verdict, Verdict.PASSED)

    def test_output_ends_with_logs_names_and_counts(self):
        report = Report()
        report.add([Result("basic", "a", Verdict.PASSED, "fine"), Result("chaos", "b", Verdict.FAILED, "lost a write"),
                    Result("chaos", "c", Verdict.SKIPPED, "SKIPPED: no nftables")])
        self.assertEqual(report.text(1).splitlines()[-6:],
                         ["== Log of chaos / b", "lost a write", "", "SKIPPED: chaos / c: no nftables",
                          "FAILED: chaos / b", "1 passed, 1 failed, 1 skipped"])

    def test_excerpt_keeps_the_first_error_and_the_end(self):
        lines = excerpt("\n".join([*["before"] * 500, "a.cc:1: ERROR: wrong", *["after"] * 500, "end"]), 12).split("\n")
        self.assertEqual((len(lines), lines[2], lines[-1]), (12, "a.cc:1: ERROR: wrong", "end"))


class StepTest(unittest.TestCase):
    def test_each_test_has_one_step(self):
        for build, suites, name in [(steps.RELEASE, {"a new suite"}, "basic"),
                                    (steps.RELEASE, {"integration", "long"}, "long"),
                                    (steps.RELEASE, {"integration", "basic"}, "basic"),
                                    (steps.RELEASE, {"integration"}, "integration"),
                                    (steps.ASAN, {"integration", "basic"}, "asan_processes"),
                                    (steps.ASAN, {"sim", "basic"}, "asan"),
                                    (steps.ASAN, {"integration", "long"}, "asan_long"),
                                    (steps.FUZZ, {"fuzz"}, "fuzz"), (steps.FUZZ, {"fuzz_long"}, "fuzz_long"),
                                    (steps.TSAN, {"unit", "threads"}, "tsan"),
                                    (steps.TSAN, {"long", "threads"}, "tsan_long")]:
            self.assertEqual(steps.step_of(build, frozenset(suites)).name, name)
        self.assertIsNone(steps.step_of(steps.TSAN, frozenset({"unit"})))
        self.assertIsNone(steps.step_of(steps.FUZZ, frozenset({"unit"})))


if __name__ == "__main__":
    unittest.main()
