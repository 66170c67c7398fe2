"""Plays scenario files with live_program.cpp, in a simulation and on real processes."""
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from itertools import product
from pathlib import Path

PROGRAM = sys.argv.pop(1)
HEAD = """about: a test
nodes: 3
load: {rate: 20/s, deadline: 10s}
expect: {good: 0%, p99: 60s, recovery: 60s}
"""


def play(command, text, *arguments):
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "a.yaml").write_text(HEAD + text)
        done = subprocess.run([PROGRAM, command, "a.yaml", *arguments], cwd=folder, capture_output=True, text=True)
        logs = "".join(log.read_text() for log in Path(folder).glob("kept/n*.log"))
        return done.returncode, done.stdout + done.stderr, logs


class OneScenarioFile(unittest.TestCase):
    def test_passes_in_both_worlds_while_actors_are_killed(self):
        text = """time: {before: 2s, during: 3s, after: 2s}
faults: [{fault: crash, how: kill, target: "*/members/workers/*", every: 500ms}]
drills: [roles]
sometimes: [restart]
"""
        self.assertEqual([play(command, text)[0] for command in ("validate", "simulate")], [0, 0])
        self.assertEqual(play("validate", text.replace("roles", "rules"))[0], 2)
        code, output, logs = play("run", text, "--keep", "kept")
        self.assertEqual(code, 0, output)
        self.assertIn("services/members/workers/worker-1", logs)

    def test_breaks_a_rule_in_both_worlds_by_each_fault_that_hides_a_member(self):
        def outcome(case):
            times = "time: {before: 1s, during: 5s, after: 2s}"
            return play(case[0], f"workload: strict\n{times}\nfaults: [{{fault: {case[1]}}}]")

        faults = ("partition", "pause, target: 'n2/*'", "node_crash, down: 4s, target: 'n2/*'",
                  "node_crash, how: stop, down: 4s, target: 'n2/*'")
        cases = list(product(("simulate", "run"), faults))
        with ThreadPoolExecutor(4) as pool:
            for case, (code, output, _) in zip(cases, pool.map(outcome, cases)):
                with self.subTest(case):
                    self.assertEqual(code, 1, output)
                    self.assertRegex(output, r"restarts\n  ! [^\n]*no member is ever missed\n(?!  !)")

    def test_is_inconclusive_live_if_a_fault_needs_the_simulator(self):
        code, output, _ = play("run",
                               "time: {before: 1s, during: 1s, after: 2s}\nfaults: [{fault: hang}, {fault: clock_jump}]")
        self.assertEqual(code, 3, output)
        self.assertIn("live, only these have an effect", output)
        self.assertIn("live, hang happens only to isolated workers", output)

    def test_is_rejected_with_a_wrong_key_or_a_database_on_another_machine(self):
        for setting, words in (("no.such=1", "no.such"), ("store.postgresql=host=db.invalid", "on this machine")):
            code, output, _ = play("run", "faults: []", "--set", setting)
            self.assertEqual(code, 2, output)
            self.assertIn(words, output)


if __name__ == "__main__":
    unittest.main()
