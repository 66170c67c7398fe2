"""The checks that plant bugs take hours. This finds at once a bug whose code has changed."""
import json
import runpy
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class PlantedBugs(unittest.TestCase):
    def test_the_code_that_a_bug_replaces_occurs_exactly_once(self):
        bugs = [bug[:3] for bug in runpy.run_path(str(ROOT / "tests/chaos/planted_bugs.py"))["BUGS"]]
        for path in ROOT.glob("tests/mutants/known_bugs_*.json"):
            bugs += [(bug["name"], bug["file"], bug["before"]) for bug in json.loads(path.read_bytes())]
        for name, file, original in bugs:
            with self.subTest(name, file=file):
                self.assertEqual((ROOT / file).read_text(encoding="utf-8").count(original), 1, original)


unittest.main()
