"""skips.py on the logs of a real ctest. SKIPPING_TESTS names the program of skipping_tests.cpp."""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import skips

UNITTEST = """
import sys, unittest
class Tea(unittest.TestCase):
    @unittest.skip("it's cold")
    def test_a(self): "A text."
    def test_b(self): print("noise", file=sys.stderr); self.skipTest("no tea")
    def test_c(self): self.skipTest("")
    def test_d(self): pass
unittest.main()
"""
NODE = """
const test = require('node:test');
test('a', { skip: true }, () => {});
test('b', context => context.test('c', { skip: 'no tea' }, () => {}));
"""
WITH_REASON, WITHOUT_REASON = "skip: shop: no tea", f"skip: shop: {skips.NO_REASON}"


class Skips(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.folder)
        (self.folder / "support").mkdir()
        shutil.copy(skips.__file__, self.folder / "support")

    def report(self, *options, listed=""):
        (self.folder / "expected_skips.txt").write_text(listed)
        done = subprocess.run([sys.executable, "support/skips.py", *options, "Testing/Temporary/LastTest.log"],
                              cwd=self.folder, capture_output=True, text=True)
        return done.returncode, done.stdout.splitlines()

    def skips_of(self, *command):
        words = " ".join(f"[[{word}]]" for word in command)
        (self.folder / "CTestTestfile.cmake").write_text(
            f"add_test(first true)\nadd_test(shop {words})\nadd_test(last true)\n"
            "set_tests_properties(shop PROPERTIES SKIP_RETURN_CODE 77)")
        subprocess.run(["ctest", "--quiet", "-j2"], cwd=self.folder, check=True)
        code, lines = self.report()
        self.assertEqual(code, 0)
        return lines

    def test_googletest_gives_its_reasons(self):
        self.assertEqual(self.skips_of(os.environ["SKIPPING_TESTS"]), [WITHOUT_REASON, WITH_REASON, "2 skipped"])

    def test_unittest_gives_its_reasons_if_verbose_and_is_counted_anyway(self):
        self.assertEqual(self.skips_of(sys.executable, "-c", UNITTEST, "-v"),
                         [WITHOUT_REASON, "skip: shop: it's cold", WITH_REASON, "3 skipped"])
        self.assertEqual(self.skips_of(sys.executable, "-c", UNITTEST), [WITHOUT_REASON] * 3 + ["3 skipped"])

    @unittest.skipUnless(shutil.which("node"), "Node.js is absent")
    def test_both_reporters_of_node_give_their_reasons(self):
        (self.folder / "shop.cjs").write_text(NODE)
        for reporter in "tap", "spec":
            self.assertEqual(self.skips_of("node", f"--test-reporter={reporter}", "shop.cjs"),
                             [WITHOUT_REASON, WITH_REASON, "2 skipped"])

    def test_a_silent_exit_code_77_counts_in_its_own_run_only(self):
        self.assertEqual(self.skips_of("sh", "-c", "exit 77"), [WITHOUT_REASON, "1 skipped"])
        self.assertEqual(self.skips_of("printf", r"\377 warning skipped=3\n"), [])
        self.assertEqual(self.report("--strict"), (0, []))

    def test_strict_accepts_only_the_listed_reason_of_the_listed_test(self):
        self.skips_of("sh", "-c", "echo skipped: no tea && exit 77")
        self.assertEqual(self.report("--strict", listed="# Why.\nshop: no tea\n"), (0, [WITH_REASON, "1 skipped"]))
        self.assertEqual(self.report("--strict", listed="shop: no milk\nbar: no tea\n"),
                         (1, [f"UNEXPECTED {WITH_REASON}", "1 skipped, 1 not listed in tests/expected_skips.txt"]))

    def test_a_skip_without_a_reason_cannot_be_listed(self):
        self.skips_of("sh", "-c", "exit 77")
        self.assertEqual(self.report("--strict", listed=f"shop: {skips.NO_REASON}"),
                         (1, [f"UNEXPECTED {WITHOUT_REASON}", "1 skipped, 1 not listed in tests/expected_skips.txt"]))

    def test_a_missing_log_is_an_error(self):
        self.assertEqual(self.report(), (2, []))


if __name__ == "__main__":
    unittest.main(verbosity=2)
