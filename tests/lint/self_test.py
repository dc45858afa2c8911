"""Shows that the lint checks fail where they must, in a temporary tree without git history. check.sh runs this."""
import json
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import exemptions

ROOT = Path(__file__).resolve().parents[2]
BAD_CPP = "inline int BadName() { return 0; }\n"
BAD_SHELL = "#!/bin/sh\nrm $1\n"
BAD_PYTHON = "import os\n"
BAD_JAVASCRIPT = "missing();\n"
UNTYPED_PYTHON = "def same(value):\n    return value\n"


class LintTest(unittest.TestCase):
    def setUp(self):
        """Makes a tree in which every exempt file exists and is empty."""
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        originals = [original for original, _ in exemptions.read_list(ROOT)]
        self.write(dict.fromkeys(originals, ""))
        shutil.copytree(ROOT / "tests/lint", self.root / "tests/lint")
        for config in (".clang-tidy", ".mypy.ini", ".ruff.toml", ".shellcheckrc"):
            shutil.copy(ROOT / config, self.root)
        unity = {"directory": str(self.root / "build"), "file": "a.p/a-unity0.cpp", "output": "a.p/a.o",
                 "command": "c++ -I../libdht/include -DFROM_BUILD -std=c++23 -Werror -Wno-restrict -c a-unity0.cpp"}
        self.write({exemptions.LIST: "\n".join(originals) + "\n", "build/compile_commands.json": json.dumps([unity]),
                    "build/a.p/a-unity0.cpp": f"#include<{self.root}/new/a.cc>\n"})

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def change_list(self, line, replacement):
        path = self.root / exemptions.LIST
        path.write_text(path.read_text().replace(f"\n{line}\n", f"\n{replacement}\n"))

    def lint(self, names, exit_code):
        result = subprocess.run([sys.executable, "-B", "tests/lint/lint.py", "--build=build", *names], cwd=self.root,
                                capture_output=True, text=True, check=False)
        self.assertEqual((result.returncode, result.stderr), (exit_code, ""), result.stdout)
        return result.stdout

    def test_each_tool_fails_on_a_bad_new_file(self):
        for tool, finding, files in [
            ("clang-tidy", "readability-identifier-naming", {"new/a.cc": BAD_CPP, "new/unused.h": BAD_CPP}),
            ("shellcheck", "SC2086", {"new/a.sh": BAD_SHELL, "new/shell_script": BAD_SHELL}),
            ("ruff", "F401", {"tests/new/a.py": BAD_PYTHON, "tests/new/script": "#!/usr/bin/python3\n" + BAD_PYTHON}),
            ("mypy", "no-untyped-def", {"new/a.py": UNTYPED_PYTHON, "tests/bench/a.py": UNTYPED_PYTHON}),
            ("eslint", "no-undef", {"new/a.mjs": BAD_JAVASCRIPT, "new/js": "#!/usr/bin/env node\n" + BAD_JAVASCRIPT}),
        ]:
            with self.subTest(tool):
                self.write(files)
                output = self.lint(files, 1)
                self.assertIn(f"{tool}: FAILED", output)
                self.assertEqual(output.count(finding), len(files), output)

    def test_without_arguments_new_files_are_found_and_exempt_files_pass(self):
        self.write({"new/a.sh": BAD_SHELL, "build/ignored.sh": BAD_SHELL, "tests/run.sh": BAD_SHELL,
                    "tests/doctest_main.cc": BAD_CPP, "tests/compatibility/0.7.0/examples/a.cc": BAD_CPP})
        findings = [line for line in self.lint([], 1).splitlines() if ": OK" not in line and ": FAILED" not in line]
        self.assertEqual([line.split(":")[0] for line in findings], ["new/a.sh"])

    def test_new_files_may_use_old_files_and_tests_need_no_annotations(self):
        new = {"new/log.h": "#include <dht/log.h>\n", "new/a.cc": "static_assert(FROM_BUILD);\n",
               "tests/bench/a.py": "import export_import\n\nexport_import.same(1)\n", "tests/new/a.py": UNTYPED_PYTHON,
               "new/a.sh": "#!/bin/sh\n. tests/install.sh\n"}
        self.write({**new, "libdht/include/dht/log.h": BAD_CPP, "tests/bench/export_import.py": UNTYPED_PYTHON,
                    "tests/install.sh": BAD_SHELL})
        self.lint(new, 0)

    def test_cpp_files_may_define_the_same_name_but_must_compile(self):
        files = {"new/a.cc": "int main() {}\n", "new/b.cc": "int main() {}\n"}
        self.write(files)
        self.lint(files, 0)
        self.write({"new/b.cc": '#include "missing.h"\n'})
        self.assertIn("missing.h", self.lint(files, 1))

    def test_a_moved_file_stays_exempt_and_its_old_path_does_not(self):
        (self.root / "tests/run.sh").unlink()
        self.write({"moved/run.sh": BAD_SHELL})
        self.assertIn("'tests/run.sh -> moved/run.sh'", self.lint(["moved/run.sh"], 1))
        self.change_list("tests/run.sh", "tests/run.sh -> moved/run.sh")
        self.lint(["moved/run.sh"], 0)
        self.write({"tests/run.sh": BAD_SHELL})
        self.assertIn("SC2086", self.lint(["tests/run.sh"], 1))

    def test_the_list_cannot_grow_even_in_place_of_a_deleted_file(self):
        (self.root / "tests/run.sh").unlink()
        self.change_list("tests/run.sh", "tests/run.sh -> deleted")
        self.lint(["tests/install.sh"], 0)
        self.write({"new/a.sh": BAD_SHELL})
        self.change_list("tests/run.sh -> deleted", "new/a.sh")
        self.assertIn("a path was added", self.lint(["new/a.sh"], 1))


if __name__ == "__main__":
    unittest.main()
