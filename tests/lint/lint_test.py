"""Plants findings into a small repository with the settings of this one, and runs the real linters on it."""
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from new_files import new_files

HERE = Path(__file__).resolve().parent
SETTINGS = [".clang-format", ".clang-tidy", "tests/.clang-tidy", ".flake8", ".gitignore"]
BADLY_NAMED = "int BadlyNamed() { return 1; }\n"
UNTYPED = "def twice(number):\n    return 2 * number\n"


def lines(word: str, count: int = 20) -> str:
    return "".join(f"// {word} {number}\n" for number in range(count))


class Repository(unittest.TestCase):
    def setUp(self):
        self.tree = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.cache = self.enterContext(tempfile.TemporaryDirectory())
        for file in SETTINGS:
            self.write(file, (HERE.parents[1] / file).read_text())
        self.configure()
        self.write("runtime/old.hpp", lines("old") + "inline  " + BADLY_NAMED)
        self.git("init")
        self.commit()
        self.git("tag", "base")

    def configure(self, flags=""):
        self.write("build/lint/compile_commands.json", json.dumps([{"command": f"c++ -I{self.tree} {flags}"}]))

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments], cwd=self.tree,
                       check=True, capture_output=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message=change")

    def write(self, file, text):
        (self.tree / file).parent.mkdir(parents=True, exist_ok=True)
        (self.tree / file).write_text(text)

    def lint(self, base="base", *options):
        return subprocess.run([sys.executable, "-B", HERE / "lint.py", "--tree", self.tree, "--base", base, *options],
                              text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env=os.environ | {"XDG_CACHE_HOME": self.cache})


class Linters(Repository):
    def test_a_planted_finding_fails_its_linter_and_no_other(self):
        for linter, file, text, finding in [
            ("clang-format", "runtime/a.cpp", "int  one() { return 1; }\n", "clang-format-violations"),
            ("clang-tidy", "runtime/a.cpp", BADLY_NAMED, "readability-identifier-naming"),
            ("clang-tidy", "runtime/include/a.hpp", "inline " + BADLY_NAMED, "readability-identifier-naming"),
            ("clang-tidy", "tests/a_test.cpp", BADLY_NAMED, "readability-identifier-naming"),
            ("clang-tidy", "runtime/a.cpp", "int read() {\n  int* none = nullptr;\n  return *none;\n}\n", "NullDereference"),
            ("clang-tidy", "runtime/a.cpp", "int one() { return missing; }\n", "clang-diagnostic-error"),
            ("flake8", "tests/a.py", "import os\n", "F401"),
            ("mypy", "bench/a.py", 'count: int = "one"\n', "[assignment]"),
            ("mypy", "bench/a.py", UNTYPED, "[no-untyped-def]"),
            ("eslint", "runtime/a.js", "export const one = missing;\n", "no-undef"),
            ("eslint", "tests/a.mjs", "const unused = 1;\n", "no-unused-vars"),
        ]:
            with self.subTest(linter=linter, file=file, finding=finding):
                self.write(file, text)
                process = self.lint()
                (self.tree / file).unlink()
                self.assertEqual(process.returncode, 1, process.stdout)
                self.assertIn(finding, process.stdout)
                self.assertTrue(process.stdout.endswith(f"lint: failed: {linter}\n"), process.stdout)

    def test_clean_files_pass_although_they_share_a_local_name_and_include_an_old_finding(self):
        for name in "ab":
            self.write(f"runtime/{name}.cpp", '#include "runtime/old.hpp"\n\nstatic int one() { return 1; }\n'
                       f"int {name}() {{ return one(); }}\n")
        self.write("tests/a.py", UNTYPED)
        self.write("runtime/a.js", "export const title = document.body?.title ?? '';\n")
        process = self.lint()
        self.assertEqual(process.returncode, 0, process.stdout)
        self.assertIn("clang-tidy, new files: 2", process.stdout)

    def test_the_linters_read_the_syntax_of_the_current_languages(self):
        self.write("bench/a.py", "lazy import json\n\n\ndef text[T](value: T) -> str:\n    return json.dumps(value)\n")
        self.write("tests/a.mjs", "export class Counter { static #count = 0; next() { return Counter.#count ||= 1; } }\n")
        self.write("runtime/a.hpp", "template <class T>\n  requires(sizeof(T) > 1)\nT same(T value);\n")
        process = self.lint()
        self.assertEqual(process.returncode, 0, process.stdout)

    def test_scripts_of_two_folders_may_share_a_name_and_each_is_checked(self):
        self.write("bench/a/main.py", 'count: int = 1\n')
        self.write("bench/b/main.py", 'count: int = 2\n')
        self.assertEqual(self.lint().returncode, 0)
        self.write("bench/b/main.py", 'count: int = "two"\n')
        self.assertIn("bench/b/main.py:1: error", self.lint().stdout)

    def test_the_names_of_the_new_files_may_be_longer_than_an_argument_of_a_program(self):
        for number in range(45):
            self.write("/".join(["runtime", *["f" * 250] * 12, f"{number}.hpp"]), "")
        self.write("runtime/a.cpp", BADLY_NAMED)
        self.assertIn("readability-identifier-naming", self.lint().stdout)

    def test_the_step_format_gets_only_the_new_cpp_files(self):
        self.write("runtime/a.cpp", BADLY_NAMED)
        self.write("tests/a.py", UNTYPED)
        self.assertEqual(self.lint("base", "--list-cpp").stdout, "runtime/a.cpp\n")

    def test_the_deep_analysis_finds_a_missing_include_that_a_batch_hides_and_remembers_only_clean_sources(self):
        self.write("runtime/a.cpp", '#include "runtime/old.hpp"\n')
        self.write("runtime/b.cpp", "int two() { return BadlyNamed() + 1; }\n")
        self.assertEqual(self.lint().returncode, 0)
        for known in 0, 1:
            process = self.lint("base", "--deep")
            self.assertEqual(process.returncode, 1, process.stdout)
            self.assertIn(f"known to be clean: {known}\n", process.stdout)
            self.assertTrue(process.stdout.endswith("lint: failed: runtime/b.cpp\n"), process.stdout)

    def test_the_deep_analysis_follows_a_call_into_a_long_function(self):
        branches = "".join(f"  if (value == {number}) return {number};\n" for number in range(1, 6))
        self.write("runtime/a.cpp", f"int same(int value) {{\n{branches}  return 0;\n}}\n"
                   "int ratio() { return 1 / same(0); }\n")
        self.assertEqual(self.lint().returncode, 0)
        with mock.patch.dict(os.environ, TROUPE_TIDY_NODES="5"):  # This result must not count for a larger budget.
            self.assertEqual(self.lint("base", "--deep").returncode, 0)
        process = self.lint("base", "--deep")
        self.assertEqual(process.returncode, 1, process.stdout)
        self.assertIn("DivideZero", process.stdout)

    def test_the_deep_analysis_finds_an_exception_that_leaves_main(self):
        self.write("runtime/a.cpp", "int main() { throw 1; }\n")
        self.assertIn("bugprone-exception-escape", self.lint("base", "--deep").stdout)

    def test_a_deep_analysis_of_one_folder_hides_no_finding_in_the_headers_of_another(self):
        self.write("actors/a.hpp", "inline int global = 0;\n")
        self.write("runtime/a.cpp", '#include "actors/a.hpp"\n')
        self.assertEqual(self.lint("base", "--deep", self.tree / "runtime").returncode, 0)
        self.assertEqual(self.lint("base", "--deep").returncode, 1)

    def test_a_history_without_the_base_is_an_error(self):
        process = self.lint("0123abc")
        self.assertEqual(process.returncode, 1)
        self.assertIn("git fetch --unshallow", process.stdout)


class Memory(Repository):
    def setUp(self):
        super().setUp()
        self.write("runtime/a.hpp", "#include <runtime/old.hpp>\n")
        self.write("runtime/a.cpp", '#include "runtime/a.hpp"\n#ifdef PLANTED\nint IllNamed();\n#endif\n')
        self.write("runtime/b.cpp", "int two() { return 2; }\n")
        self.expect(status=0, known=0)

    def expect(self, status, known):
        process = self.lint()
        self.assertEqual(process.returncode, status, process.stdout)
        self.assertIn(f"known to be clean: {known}\n", process.stdout)
        return process.stdout

    def test_another_checkout_reads_no_clean_file_again(self):
        self.tree = shutil.copytree(self.tree, Path(self.cache).resolve() / "other")
        self.configure()
        self.assertNotIn("has read", self.expect(status=0, known=3))

    def test_an_edit_of_an_indirect_header_is_noticed_and_its_finding_stays(self):
        self.write("runtime/old.hpp", "#define PLANTED\n")
        self.expect(status=1, known=1)
        self.expect(status=1, known=2)

    def test_a_new_flag_is_noticed(self):
        self.configure("-DPLANTED")
        self.expect(status=1, known=0)

    def test_new_settings_are_noticed(self):
        self.write(".clang-tidy", "Checks: modernize-use-trailing-return-type\n")
        self.expect(status=1, known=0)


class NewFiles(Repository):
    def test_a_file_is_new_whether_or_not_it_is_committed(self):
        self.write("a.cpp", lines("first"))
        self.commit()
        self.write("b.cpp", lines("second"))
        self.assertEqual(new_files(self.tree, "base"), ["a.cpp", "b.cpp"])

    def test_a_moved_and_edited_file_stays_old_when_none_of_its_lines_is_left(self):
        self.git("mv", "runtime/old.hpp", "moved.hpp")
        self.write("moved.hpp", lines("old") + lines("edit", 5))
        self.assertEqual(new_files(self.tree, "base"), [])
        self.commit()
        self.write("moved.hpp", lines("rewritten"))
        self.commit()
        self.assertEqual(new_files(self.tree, "base"), [])

    def test_a_moved_new_file_and_a_file_under_a_freed_name_are_new(self):
        self.git("mv", "runtime/old.hpp", "moved.hpp")
        self.write("a.cpp", lines("first"))
        self.commit()
        self.git("mv", "a.cpp", "b.cpp")
        self.write("runtime/old.hpp", lines("successor"))
        self.commit()
        self.assertEqual(new_files(self.tree, "base"), ["b.cpp", "runtime/old.hpp"])

    def test_released_programs_are_not_new_but_the_tests_that_run_them_are(self):
        self.write("tests/released/6f3ceb9/programs/tour.cpp", BADLY_NAMED)
        self.write("tests/released/run.py", "")
        self.assertEqual(new_files(self.tree, "base"), ["tests/released/run.py"])


if __name__ == "__main__":
    unittest.main()
