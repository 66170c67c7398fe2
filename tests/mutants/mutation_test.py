"""Tests of mutation.py."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "cmake" / "mutants"))
import mutants as tool  # noqa: E402
import mutation  # noqa: E402


def function(body, header="void f(int a, int b)"):
    return f"{header} {{\n  {body}\n}}\n"


def mutants(text, rule):
    return [(change.before, change.after) for change in mutation.changes_of(text) if change.rule == rule]


class Mutation(unittest.TestCase):
    def test_a_comparison_changes_at_its_edge(self):
        self.assertEqual(mutants(function("return a + 1 < b && c;"), "comparison"), [("a + 1 < b", "a + 1 <= b")])

    def test_a_template_argument_is_no_comparison(self):
        self.assertEqual(mutants(function("std::vector<int> c;"), "comparison"), [])

    def test_a_part_of_a_condition_is_left_out_with_its_brackets(self):
        self.assertEqual(mutants(function("return a && (b || c) && d(e, f);"), "condition left out"),
                         [("(b || c)", "true"), ("c", "false"), ("d(e, f)", "true")])

    def test_a_condition_with_a_declaration_is_not_negated(self):
        text = function("if (a) g();\n  if (auto c = h()) g();\n  if (int c = a; c > 0) g();")
        self.assertEqual(mutants(text, "condition negated"), [("a", "!(a)")])

    def test_only_expressions_are_left_out(self):
        text = function("int c = a;\n  c = b;\n  g(c);\n  return;")
        self.assertEqual([before for before, after in mutants(text, "statement left out")], ["c = b;", "g(c);"])

    def test_members_of_a_class_are_no_statements(self):
        self.assertEqual(mutation.changes_of("class a {\n  a(int b);\n  int c_ = 0;\n};\n"), [])

    def test_only_functions_without_a_result_return_early(self):
        self.assertEqual(len(mutants(function("g();"), "early return")), 1)
        self.assertEqual(mutants(function("g();", "int f()"), "early return"), [])
        self.assertEqual(mutants(function("h([] {\n    g();\n  });"), "early return")[0][1][:9], "return; h")

    def test_numbers_that_the_compiler_needs_stay(self):
        text = function("constexpr int c = 5;\n  std::get<0>(t);\n  g(7, 5ms, 1.5, 0x10);")
        self.assertEqual(mutants(text, "constant"), [("7", "8"), ("5ms", "6ms")])

    def test_texts_and_comments_stay(self):
        self.assertEqual(mutants(function('// a < b\n  g("a < b");'), "comparison"), [])

    def test_the_original_code_runs_while_no_mutant_is_active(self):
        text = function("if (a < b) g();")
        negated = [change for change in mutation.changes_of(text) if change.rule == "condition negated"]
        self.assertEqual(mutation.apply(text, [(3, negated[0])]),
                         function("if (TROUPE_MUTANT(3) != static_cast<bool>(a < b)) g();"))

    def test_the_lines_behind_a_mutant_keep_their_numbers(self):
        text = "bool f() {\n  return a +\n         b < c;\n}\n"
        self.assertIn("\n#line 3\n;", mutation.apply(text, [(1, mutation.changes_of(text)[0])]))

    def test_a_statement_with_braces_keeps_them(self):
        text = function("g({{a, b}});")
        left_out = [change for change in mutation.changes_of(text) if change.rule == "statement left out"]
        self.assertEqual(mutation.apply(text, [(1, left_out[0])]), function("{ if (!TROUPE_MUTANT(1)) g({{a, b}}); }"))


class Plays(unittest.TestCase):
    def test_a_mutant_is_reached_in_a_child_process_that_is_killed(self):
        source = tool.INCLUDE + "#include <csignal>\nint main() { TROUPE_MUTANT(7); std::raise(SIGKILL); }"
        root = pathlib.Path(__file__).resolve().parents[2]
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run(["c++", "-std=c++23", f"-I{root}", "-xc++", "-"], input=source, text=True, cwd=folder, check=True)
            play = tool.Play("tests", "parent", ["sh", "-c", "./a.out; true"], folder)
            self.assertTrue(play.learn(60))
        self.assertEqual(play.reached, {7})


class Choices(unittest.TestCase):
    def test_each_folder_and_its_tests_exist(self):
        root = pathlib.Path(__file__).resolve().parents[2]
        folders = [*tool.CHOICES, *tool.test_folders(tuple(tool.CHOICES))]
        self.assertEqual([folder for folder in folders if not (root / folder).is_dir()], [])
        declared = "".join(path.read_text(encoding="utf-8") for path in (root / "tests").rglob("CMakeLists.txt"))
        programs = [*tool.test_programs(tool.CHOICES), *tool.PROGRAMS_LEFT_OUT]
        self.assertEqual([name for name in programs if f"troupe_test({name}" not in declared], [])


if __name__ == "__main__":
    unittest.main()
