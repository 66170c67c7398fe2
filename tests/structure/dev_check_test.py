"""Runs `./dev check` with trivial steps, in a small repository of its own."""
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# They are read after the functions of ./dev, so `setup` installs nothing.
STEPS = """
setup() { :; }
check_groups+=([pair]='good moody' [nested]='pair counts')
check_good() { echo good; }
check_moody() { echo moody; [[ ! -e $root/build/broken ]] || fail "it is broken"; }
check_editing() { echo editing; echo 1 >>"$root/source"; }
check_counts() { echo "$TROUPE_FULL_COUNTS"; }
"""


class DevCheck(unittest.TestCase):
    def setUp(self):
        self.tree = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.tree)}
        scripts = [script.relative_to(ROOT) for folder in ("bench", "tests") for script in (ROOT / folder).rglob("*.sh")]
        for name in ["dev", ".gitignore", ".python-version", *scripts]:
            (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, self.tree / name)
        with (self.tree / "tests/support/steps.sh").open("a") as steps:
            steps.write(STEPS)
        (self.tree / "build").mkdir()
        (self.tree / "source").write_text("1")
        self.git("init")
        self.commit()

    def git(self, *arguments):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments], cwd=self.tree,
                              env=self.environment, check=True, capture_output=True, text=True).stdout.strip()

    def commit(self):
        self.git("add", ".")
        self.git("commit", "-m", "Change")

    def check(self, *arguments, **variables):
        """Returns the exit status and the steps that have run."""
        run = subprocess.run([self.tree / "dev", "check", *arguments], env=self.environment | variables,
                             capture_output=True, text=True)
        self.table = re.findall(r"^  (\w+) +(\w+(?: earlier)?) +\d+  (\S+)$", run.stderr, re.M)
        return run.returncode, run.stdout.split()

    def test_a_resumed_check_runs_only_what_has_not_passed(self):
        commit = self.git("rev-parse", "--short", "HEAD")
        (self.tree / "build/broken").touch()
        self.assertEqual(self.check("moody", "good"), (1, ["moody", "good"]))
        self.assertEqual(self.table, [("moody", "FAILED", commit), ("good", "passed", commit)])
        (self.tree / "build/broken").unlink()
        self.assertEqual(self.check("--resume", "moody", "good"), (0, ["moody"]))
        self.assertEqual(self.table, [("moody", "passed", commit), ("good", "passed earlier", commit)])

    def test_without_resume_a_step_runs_again_and_its_failure_outweighs_the_pass(self):
        self.check("moody")
        (self.tree / "build/broken").touch()
        self.assertEqual(self.check("moody"), (1, ["moody"]))
        self.assertEqual(self.check("--resume", "moody"), (1, ["moody"]))

    def test_an_edited_a_new_or_a_deleted_file_makes_a_step_run_again_and_a_commit_does_not(self):
        self.check("good")
        for change in (lambda: (self.tree / "source").write_text("2"), (self.tree / "-a new file").touch,
                       (self.tree / "source").unlink):
            change()
            self.assertEqual(self.check("--resume", "good"), (0, ["good"]))
            self.assertTrue(self.table[0][2].endswith("+"))
            self.commit()
            self.assertEqual(self.check("--resume", "good"), (0, []))

    def test_a_pass_with_other_variables_does_not_count(self):
        self.check("good", TROUPE_FUZZ_SECONDS="1")
        self.assertEqual(self.check("--resume", "good"), (0, ["good"]))

    def test_a_pass_during_which_the_files_have_changed_does_not_count(self):
        self.check("editing")
        (self.tree / "source").write_text("1")
        self.assertEqual(self.check("--resume", "editing"), (0, ["editing"]))

    def test_nothing_is_skipped_outside_of_a_checkout(self):
        shutil.rmtree(self.tree / ".git")
        self.check("good")
        self.assertEqual(self.check("--resume", "good"), (0, ["good"]))

    def test_two_checks_at_once_both_count(self):
        with subprocess.Popen([self.tree / "dev", "check", "moody"], env=self.environment,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            self.check("good")
        self.assertEqual(self.check("--resume", "good", "moody"), (0, []))

    def test_steps_get_the_full_counts_and_an_unknown_one_stops_all(self):
        self.assertEqual(self.check("counts"), (0, ["1"]))
        self.assertEqual(self.check("good", "nothing"), (1, []))

    def test_groups_may_contain_groups_and_each_step_runs_once(self):
        self.assertEqual(self.check("moody", "nested"), (0, ["moody", "good", "1"]))

    def test_the_manual_names_each_step_and_the_default_has_all_that_belong_to_a_group(self):
        scripts = [ROOT / "dev", *ROOT.glob("tests/**/*.sh")]
        steps = {name for script in scripts for name in re.findall(r"^check_(\w+)\(\)", script.read_text(), re.M)}
        grouped, others = (ROOT / "docs/reference/checks.md").read_text().split("| none |")
        self.assertEqual({step for step in steps if f"`{step}`" not in grouped + others}, set())
        self.assertEqual(set(self.check("--list")[1]), {step for step in steps - {"trees"} if f"`{step}`" in grouped})


unittest.main()
