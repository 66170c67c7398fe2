"""Small files and request bodies that were once misread. The files are outside of the repository."""
import sys
import unittest

from capped import CHAOS, WithNode, capped
from harness import ROOT, TROUPE

FILES = ROOT.parent / "shared/data/reports/files"


class ReportedFiles(WithNode):
    def output(self, program, *arguments):
        code, text = capped(program, *arguments)
        self.assertEqual(code, 0, text)
        return text

    def test_true_in_capitals_is_a_boolean(self):
        self.assertRegex(self.output(TROUPE, "config", "show", "--config", FILES / "config-true/config.yaml"),
                         "http.enabled +true")

    def test_both_hints_apply(self):
        for folder in [FILES / "hints-bom", FILES / "hints-cr"]:
            text = self.output(TROUPE, "discover", folder / "device.pcap", "--hints", folder / "device.hints")
            self.assertRegex(text, "(?s)temperature.*power")

    def test_readings_are_located(self):
        for name in ["day-first", "empty-row", "other-script", "thousands", "utf16"]:
            folder = FILES / f"readings-{name}"
            text = self.output(TROUPE, "locate", folder / "device.pcap", "--values", folder / "readings.csv")
            first, second = ["column_2", "column_3"] if name == "other-script" else ["temperature", "power"]
            self.assertRegex(text, f'(?s)5:2 = {first} [a-z ]*le /10".*7:2 = {second}"')
            self.assertNotIn("troupe:", text)
            if name == "other-script":
                self.assertRegex(text, "(?s)Температура.*Мощность")

    def test_deep_json_is_rejected_by_its_depth(self):
        self.start_node()
        for body in ["[" * 4_000_000, "[" * 60_000_000, "[" + "[0," * 1_500_000]:
            status, text = self.call("/v1/discover", '{"messages":' + body)
            self.assertEqual(status, 400)
            self.assertIn("depth", text)
        self.node.terminate()
        self.assertEqual(self.node.wait(60), 0)

    def test_a_deep_scenario_is_rejected_by_its_depth(self):
        code, text = capped(CHAOS, "simulate", FILES / "scenario-deep/deep.yaml")
        self.assertEqual(code, 2)
        self.assertIn("nested too deep", text)

    def test_the_text_of_a_scenario_is_escaped(self):
        self.assertIn(r"plain \x1b[1mbold\x0aPASS", self.output(CHAOS, "simulate", FILES / "scenario-escape/scenario.yaml"))


if __name__ == "__main__":
    if not FILES.is_dir():
        sys.exit(77)
    unittest.main()
