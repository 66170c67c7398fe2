"""Tries .ci/repeat_failed on the output of a real ctest."""
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / ".ci/repeat_failed"
CTEST = ["sh", "-c", "ctest --output-on-failure $TROUPE_CTEST_OPTIONS"]
FAILS_ONCE = "[ $run != 1 ]"


class RepeatFailed(unittest.TestCase):
    def repeat(self, *scripts):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "CTestTestfile.cmake").write_text("".join(
            f"add_test(t{index} sh -c [[echo >>runs{index} && run=$(wc -l <runs{index}) && {script} ]])\n"
            for index, script in enumerate(scripts)))
        options = {"cwd": folder, "env": {"PATH": "/usr/bin:/usr/local/bin"}, "text": True, "capture_output": True}
        (folder / "log").write_text(subprocess.run(CTEST, **options).stdout)
        return subprocess.run([SCRIPT, "log", *CTEST], **options)

    def test_three_tests_that_fail_once_pass_and_are_named(self):
        process = self.repeat("[ $run = 1 ]", *3 * [FAILS_ONCE])
        self.assertEqual(process.returncode, 0, process.stdout)
        self.assertRegex(process.stdout, r"UNSTEADY.* t1 .*\n.*UNSTEADY.* t2 .*\n.*UNSTEADY.* t3 ")

    def test_a_test_must_pass_both_repetitions(self):
        for script in ("false", "[ $run = 2 ]", "[ $run = 3 ]"):
            self.assertNotEqual(self.repeat(script).returncode, 0, script)

    def test_other_failures_are_final(self):
        for scripts, reason in [(4 * [FAILS_ONCE], "more than three"), (["true"], "not that of a test"),
                                ([f"{FAILS_ONCE} || kill -KILL $$"], "crashed"),
                                ([f"echo WARNING: ThreadSanitizer: data race && {FAILS_ONCE}"], "sanitizer")]:
            process = self.repeat(*scripts)
            self.assertEqual(process.returncode, 1)
            self.assertIn(reason, process.stderr)


if __name__ == "__main__":
    unittest.main()
