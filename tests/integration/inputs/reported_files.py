"""Small files and request bodies that were once misread."""
import unittest

from capped import CHAOS, WithNode, capped, write
from harness import TROUPE
from saved_files import LOG, table


class ReportedFiles(WithNode):
    def output(self, program, *arguments):
        code, text = capped(program, *arguments)
        self.assertEqual(code, 0, text)
        return text

    def test_true_in_capitals_is_a_boolean(self):
        config = write("config.yaml", "http:\n  enabled: TRUE\n")
        self.assertRegex(self.output(TROUPE, "config", "show", "--config", config), "http.enabled +true")

    def test_hints_apply_behind_a_byte_order_mark_and_between_carriage_returns(self):
        hints = "# the tank\n2:2 = depth be /10\n4:2 = inflow\n"
        for content in ["\ufeff" + hints, hints.replace("\n", "\r")]:
            text = self.output(TROUPE, "discover", write("tank.log", LOG), "--hints", write("tank.hints", content))
            self.assertRegex(text, "(?s)depth.*inflow")

    def locate(self, readings):
        text = self.output(TROUPE, "locate", write("tank.log", LOG), "--values", write("readings.csv", readings))
        self.assertNotIn("troupe:", text)
        return text

    def test_readings_are_located(self):
        top, row = "time,level,flow\n", "2025-02-07 09:{:02}:00,{},{}".format
        for readings in [table(top, "07.02.2025 09:{:02}:00,{},{}".format), table(top, row) + ",,\n",
                         table(top, '2025-02-07 09:{:02}:00,{},"{:,}"'.format), table(top, row).encode("utf-8-sig")]:
            self.assertRegex(self.locate(readings), '(?s)2:2 = level /10".*4:2 = flow"')
        self.assertRegex(self.locate(table("time,Уровень,Расход\n", row)),
                         '(?s)Уровень.*Расход.*2:2 = column_2 /10".*4:2 = column_3"')

    def test_deep_json_is_rejected_by_its_depth(self):
        self.start_node()
        for body in ["[" * 4_000_000, "[" * 60_000_000, "[" + "[0," * 1_500_000]:
            status, text = self.call("/v1/discover", '{"messages":' + body)
            self.assertEqual(status, 400)
            self.assertIn("depth", text)
        self.node.terminate()
        self.assertEqual(self.node.wait(60), 0)

    def test_a_deep_scenario_is_rejected_by_its_depth(self):
        code, text = capped(CHAOS, "simulate", write("deep.yaml", "about: " + "[" * 3000 + "]" * 3000))
        self.assertEqual(code, 2)
        self.assertIn("nested too deep", text)

    def test_the_text_of_a_scenario_is_escaped(self):
        scenario = write("scenario.yaml", 'about: "calm \\e[31mred\\nPASS"\nnodes: 1\nload: {rate: 10/s}\n'
                         "time: {before: 2s, during: 2s, after: 2s}\n")
        self.assertIn(r"calm \x1b[31mred\x0aPASS", self.output(CHAOS, "simulate", scenario))


if __name__ == "__main__":
    unittest.main()
