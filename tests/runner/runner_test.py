"""Shows that a check which did not run is never counted as passed, and that a failure reaches the end of the output."""
import json
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import steps
from change_rules import RULES, matches
from changed_steps import Choice
from passed_steps import PassedSteps
from report import Report, Result, Verdict, excerpt, results_of

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
CI_STEPS = [step.name for step in steps.EACH_CHANGE]
RELEASE_STEPS = [step.name for step in steps.BEFORE_A_RELEASE]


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

    def test_a_test_has_its_own_member_files(self):
        script = 'mkdir "$XDG_STATE_HOME" && echo "$XDG_STATE_HOME"'
        first, second = (wrapped(script, XDG_STATE_HOME="/").stdout.splitlines()[0] for _ in range(2))
        self.assertTrue(os.path.isabs(first), first)
        self.assertNotEqual(first, second)
        self.assertFalse(os.path.exists(first))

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


class RulesTest(unittest.TestCase):
    def tracked_files(self):
        if not (ROOT / ".git").exists():
            self.skipTest("no git repository")
        return subprocess.check_output(["git", "ls-files", "-z"], cwd=ROOT, text=True).split("\0")[:-1]

    def test_each_rule_names_steps_of_the_release_command(self):
        self.assertEqual({name for rule in RULES for name in rule.steps} - set(RELEASE_STEPS), set())

    def test_each_rule_and_each_pattern_applies_to_a_tracked_file(self):
        files = self.tracked_files()
        self.assertEqual([pattern for rule in RULES for pattern in rule.patterns
                          if not any(matches(pattern, file) for file in files)], [])
        self.assertEqual([rule for rule in RULES if not any(rule.applies_to(ROOT, file) for file in files)], [])

    def test_each_tracked_file_has_a_rule(self):
        self.assertEqual([file for file in self.tracked_files()
                          if not any(rule.applies_to(ROOT, file) for rule in RULES)], [])

    def test_all_rules_of_a_file_count(self):
        for file, names in [("README.md", ""),
                            ("libdht/src/client/a.cc", "planted"),
                            ("libdht/src/client_server/a.cc", "planted fuzz"),
                            ("libdht/src/base/task.h", "planted asan_gcc"),
                            ("libdht/src/base/meson.build", "planted files subproject macos"),
                            ("libdht/src/membership/a/b/c.cc", "long chaos disks planted upgrade_long"),
                            ("libdht/src/membership/a/join/c.cc", "long chaos disks kubernetes planted upgrade_long"),
                            ("apps/dht/commands/restore.cc", "deploy_long asan_processes"),
                            ("tests/unit/meson.build", ""),
                            ("tests/new_folder/a.h", " ".join(RELEASE_STEPS)),
                            ("new_folder/a.md", " ".join(RELEASE_STEPS))]:
            with self.subTest(file):
                self.assertEqual([step.name for step in Choice(ROOT, [file]).steps()], CI_STEPS + names.split())


# Each test does what the file build/NAME.does says, and then passes unless that has set another result.
FAKE_MESON = """#!/bin/sh
if [ "$1" = setup ]; then
  mkdir -p "$2/meson-logs" && cp -r build/meson-info "$2"
  exit
fi
directory=$3 log=${5#*=}-isolated.json
shift 8
for name; do
  case $name in --*) continue ;; esac
  echo "$name" >>build/ran
  result=OK
  [ ! -f "build/$name.does" ] || . "./build/$name.does"
  printf '{"name": "%s", "result": "%s", "stdout": "", "duration": 1, "returncode": 0}\\n' "$name" "$result" \\
    >>"$directory/meson-logs/$log"
done
"""
MISSING = "Steps that have not passed for these sources: "


class RepositoryTest(unittest.TestCase):
    """Runs main.py in a repository of its own, with fakes of Meson and ninja."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)
        # Most steps get one test, with the step's name. `long` has two batches.
        suites = {step.name: [step.name] for step in steps.STEPS if not step.suites and step != steps.BENCHMARKS}
        suites |= {"tsan": ["threads"], "long": ["long", "threads"], "long_waiting": ["long", "integration"],
                   "package": ["package"]}
        tests = [{"name": name, "suite": [f"libdht:{suite}" for suite in suites[name]], "depends": []}
                 for name in suites]
        for name, text in {"build/meson-info/intro-tests.json": json.dumps(tests),
                           "build/meson-info/intro-benchmarks.json": '[{"name": "benchmarks", "depends": []}]',
                           "build/meson-info/intro-targets.json": "[]", "build/bin/meson": FAKE_MESON,
                           "build/bin/ninja": "#!/bin/sh", "build/bin/chrt": "#!/bin/sh", "tests/provide.sh": "",
                           ".gitignore": "/build/", "a.cc": "", "a.md": ""}.items():
            self.write(name, text)
            (self.root / name).chmod(0o755)
        self.git("init")
        self.git("add", ".")

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text, encoding="utf-8")

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *words], cwd=self.root,
                       check=True, capture_output=True)

    def run_main(self, *words):
        self.write("build/ran", "")
        return subprocess.run([sys.executable, "-B", HERE / "main.py", *words], cwd=self.root, check=False, text=True,
                              capture_output=True,
                              env={**os.environ, "PATH": f"{self.root}/build/bin:{os.environ['PATH']}",
                                   "HOME": f"{self.root}/build/home", "XDG_STATE_HOME": f"{self.root}/build/state"})

    def ran(self):
        return (self.root / "build/ran").read_text(encoding="utf-8").split()

    def run_steps(self, *names):
        """Returns the exit code, the tests that ran, and the last two lines."""
        result = self.run_main(*names)
        return result.returncode, self.ran(), result.stdout.splitlines()[-2:]


class MemberFilesTest(RepositoryTest):
    def run_with_meson_that_does(self, command):
        self.write("build/bin/meson", FAKE_MESON.replace("\n", f'\n[ "$1" != test ] || {command}\n', 1))
        return self.run_main("files")

    def test_the_users_own_files_may_stay(self):
        self.write("build/home/.local/state/dhtd/own", "")
        self.assertEqual(self.run_with_meson_that_does("true").returncode, 0)

    def test_a_file_that_a_test_writes_or_removes_fails_its_step(self):
        self.write("build/home/.local/state/dhtd/own", "")
        for command, path in (("touch", "home/.local/state/dhtd/new"), ("rm", "home/.local/state/dhtd/own"),
                              ("mkdir -p", "state/dhtd")):
            with self.subTest(command):
                result = self.run_with_meson_that_does(f"{command} build/{path}")
                self.assertEqual(result.returncode, 1)
                self.assertIn(f"{self.root}/build/{path}\n", result.stdout)
                self.assertIn("files", [step.name for step in PassedSteps(self.root).missing()])


class ResumeTest(RepositoryTest):
    def passed(self):
        return set(RELEASE_STEPS) - {step.name for step in PassedSteps(self.root).missing()}

    def test_only_steps_that_have_not_passed_run_again(self):
        self.write("build/chaos.does", "result=FAIL")
        self.write("build/macos.does", "result=SKIP")
        code, _, end = self.run_steps("prerelease")
        self.assertEqual((code, end[0]), (1, MISSING + "chaos macos"))
        self.assertRegex(end[1], r"^\d+ passed, 1 failed, 1 skipped$")
        self.write("build/chaos.does", "")
        self.write("build/macos.does", "")
        self.assertEqual(self.run_steps("prerelease"),
                         (0, ["chaos", "macos"], [MISSING + "none", "2 passed, 0 failed, 0 skipped"]))
        self.assertEqual(self.run_steps("prerelease"), (0, [], [MISSING + "none", "0 passed, 0 failed, 0 skipped"]))

    def test_a_killed_run_keeps_the_steps_that_have_ended(self):
        self.write("build/files.does", "kill -KILL $PPID; exit")
        self.assertEqual(self.run_steps("campaign", "files", "macos")[0], -signal.SIGKILL)
        self.assertEqual(self.passed(), {"campaign"})

    def test_an_interrupted_step_has_not_passed(self):
        self.write("build/long.does", "kill -TERM $PPID; exit")
        code, ran, end = self.run_steps("prerelease")
        self.assertEqual((code, ran, end[0]), (130, ["long_waiting", "long"], MISSING + " ".join(RELEASE_STEPS)))

    def test_a_step_needs_all_its_batches(self):
        self.write("build/long_waiting.does", "result=SKIP")
        self.run_steps("long")
        self.assertEqual(self.passed(), set())

    def test_a_named_step_runs_again_and_its_failure_counts(self):
        self.run_steps("chaos")
        self.assertEqual(self.passed(), {"chaos"})
        self.write("build/chaos.does", "result=FAIL")
        self.run_steps("chaos")
        self.assertEqual(self.passed(), set())

    def test_ci_runs_everything_each_time(self):
        self.assertEqual(self.run_steps("all")[:2], self.run_steps("all")[:2])
        self.assertFalse((self.root / "build/passed").exists())

    def test_any_change_counts_but_a_commit_is_none(self):
        self.run_steps("campaign", "deploy_long")
        self.git("commit", "-m", "a")
        self.assertEqual(self.passed(), {"campaign", "deploy_long"})
        self.write("a.md", "changed")
        self.assertEqual(self.passed(), {"campaign"})
        self.write("untracked.h", "")
        self.assertEqual(self.passed(), set())
        (self.root / "untracked.h").unlink()
        self.assertEqual(self.passed(), {"campaign"})
        self.write("a.cc", "changed")
        self.assertEqual(self.passed(), set())

    def test_a_step_during_which_the_sources_change_has_passed_for_neither(self):
        self.write("build/chaos.does", "echo changed >a.cc")
        self.run_steps("chaos")
        self.assertEqual(self.passed(), set())
        self.write("a.cc", "")
        self.assertEqual(self.passed(), set())

    def test_without_git_nothing_is_remembered(self):
        (self.root / ".git").rename(self.root / "build/git")
        self.write(".git", "no repository")
        self.run_steps("chaos")
        self.assertEqual(self.passed(), set())


class ChangedTest(RepositoryTest):
    def setUp(self):
        super().setUp()
        self.write("tests/ui/page.js", "a text by which git finds the renamed file")
        self.write("tests/disks/fault.py", "")
        self.git("add", ".")
        self.git("commit", "-m", "base")
        self.git("tag", "base")

    def listed(self):
        """Returns the steps beyond those of CI."""
        code, ran, end = self.run_steps("changed", "base", "--list")
        self.assertEqual((code, ran), (0, []))
        names = end[-1].removeprefix("Steps to run: ").split()
        self.assertEqual(names[:len(CI_STEPS)], CI_STEPS)
        return names[len(CI_STEPS):]

    def test_each_kind_of_change_counts(self):
        self.write("tests/chaos/committed ä.py", "")
        self.git("add", ".")
        self.git("commit", "-m", "a")
        self.write("tests/fuzz/staged.cc", "")
        self.git("add", ".")
        self.write("tests/ui/page.js", "edited")
        self.write("tests/redis/untracked.py", "")
        (self.root / "tests/disks/fault.py").unlink()
        self.write("build/ignored", "")
        self.assertEqual(self.listed(), ["chaos", "disks", "redis_long", "ui_long", "fuzz"])

    def test_both_names_of_a_renamed_file_count(self):
        self.git("mv", "tests/ui/page.js", "tests/disks")
        self.git("commit", "-m", "a")
        self.assertEqual(self.listed(), ["disks", "ui_long"])

    def test_the_output_names_the_file_that_needs_a_step(self):
        self.write("tests/ui/page.js", "edited")
        self.assertRegex(self.run_main("--list", "changed", "base").stdout, r"\n  ui_long +for tests/ui/page.js\n")

    def test_an_unknown_file_needs_all_steps(self):
        self.write("a.cc", "edited")
        self.assertEqual(self.listed(), RELEASE_STEPS)
        self.assertIn("knows a.cc", self.run_main("changed", "base", "--list").stdout)

    def test_the_steps_run_and_passed_slow_steps_are_kept(self):
        self.write("tests/ui/page.js", "edited")
        self.write("tests/disks/fault.py", "edited")
        self.write("build/disks.does", "result=FAIL")
        result = self.run_main("changed", "base")
        timed_steps = re.findall(r"^(\w+) \(\d+\) ", result.stdout, re.MULTILINE)
        self.assertEqual((result.returncode, set(timed_steps)), (1, {*CI_STEPS, "disks", "ui_long"}))
        self.assertRegex(result.stdout, r"\nFAILED: disks / disks\n(.*\n)?\d+ passed, \d failed, 0 skipped\n$")
        self.assertEqual(self.listed(), ["disks"])

    def test_no_change_needs_no_step(self):
        code, ran, end = self.run_steps("changed", "base")
        self.assertEqual((code, ran, end[1]), (0, [], "0 passed, 0 failed, 0 skipped"))

    def test_a_bad_base_runs_nothing(self):
        for words, text in [(["changed", "nowhere"], "'nowhere' is not a commit"),
                            (["changed", "a.cc"], "'a.cc' is not a commit"),
                            (["changed", ""], "'' is not a commit"),
                            (["changed", "base..HEAD"], "is not a commit"),
                            (["changed", "^base"], "is not a commit"),
                            (["changed"], "needs one commit"),
                            (["changed", "base", "lint"], "needs one commit"),
                            (["lint", "changed"], "needs one commit")]:
            with self.subTest(words):
                result = self.run_main(*words)
                self.assertEqual((result.returncode, self.ran()), (2, []))
                self.assertIn(text, result.stderr)


if __name__ == "__main__":
    unittest.main()
