"""Readings, hints, configuration and scenarios give the same result however they were saved."""
import json
import pathlib
import random
import unittest

from capped import CHAOS, capped, write
from harness import TROUPE, InFolder, column, read

RANDOM = random.Random(7)
SAMPLES = [(minute, RANDOM.randrange(100, 900), RANDOM.randrange(1000, 9000)) for minute in range(30)]
LOG = "".join(f"2025-02-07 09:{minute:02}:00 RX 55 aa {(level << 16 | flow).to_bytes(4, 'big').hex(' ')}\n"
              for minute, level, flow in SAMPLES)
HINTS = ["2:2 = level /10", "4:2 = flow"]
SAVINGS = {
    "as it is": lambda text: text.encode(),
    "by Notepad": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "on an old Mac": lambda text: text.replace("\n", "\r").encode()}


def table(top, row):
    return top + "".join(row(minute, level / 10, flow) + "\n" for minute, level, flow in SAMPLES[::2])


class SavedFiles(InFolder):
    def locate(self, content, *options):
        """Returns the best hint for each quantity without its type, and the warnings."""
        code, text = capped(TROUPE, "locate", write("tank.log", LOG), "--values", write("readings.csv", content),
                            "--format", "json", *options)
        self.assertEqual(code, 0, text)
        warnings, brace, rest = text.partition("{\n")
        return [" ".join(found[0]["hint"].split()[1:]) for found in json.loads(brace + rest).values()], warnings

    def test_a_table_of_messages_may_have_dates_of_bare_digits(self):
        rows = "".join(f"20240305120{minute},55aa010{minute}\n" for minute in range(3))
        messages = read(write("digits.csv", "time,hex\n" + rows)).messages
        self.assertEqual(column(messages, "t"), [1709640000, 1709640060, 1709640120])

    def test_readings_however_they_were_saved(self):
        text = table("Tank für Öl\n\ntime,level,flow\n,°,l/h\n", "2025-02-07 09:{:02},{},{}".format)
        for name, save in SAVINGS.items():
            self.assertEqual(self.locate(save(text)), (HINTS, ""), name)

    def test_readings_in_each_spelling(self):
        for text in [
                table("time,level,flow\n", '2/7/2025 9:{:02} AM,{},"{:,}"'.format) + ",,\n",
                table("time\tlevel\tflow\n", "07/02/25 09:{:02}\t{} cm\t{}".format),
                table("Datum;Uhrzeit;Level;Flow\n",
                      lambda *row: "07_02_2025;09:{:02};{};{:_}".format(*row).replace(".", ",").replace("_", ".")),
                table("level,flow,time\n", "{1},{2},7 Feb 2025 09:{0:02}".format),
                table("time,level,flow\n", lambda minute, *row: "{:.10f},{},{}".format(45695.375 + minute / 1440, *row))]:
            self.assertEqual(self.locate(text), (HINTS, ""), text)

    def test_headings_in_another_script_stay_apart(self):
        self.assertEqual(self.locate(table("时间,液位,流量\n", "09:{:02},{},{}".format))[0],
                         ["2:2 = column_2 /10", "4:2 = column_3"])

    def test_an_ambiguous_number_is_named_with_the_option_that_settles_it(self):
        text = table("time;flow\n", lambda minute, _, flow: f"09:{minute:02};{flow:,}")
        self.assertRegex(self.locate(text)[1], r'readings.csv: line 2: "\d,\d{3}" is ambiguous.*--decimal-mark point')
        self.assertEqual(self.locate(text, "--decimal-mark", "point"), (["4:2 = flow"], ""))
        self.assertEqual(self.locate(text, "--decimal-mark", "comma"), (["4:2 = flow /1000"], ""))

    def test_hints_however_they_were_saved_can_be_read_and_added_to(self):
        for name, save in SAVINGS.items():
            hints = write("tank.hints", save("  # Öltank\n2:2\u00a0= depth BE /10  # from the display\n"))
            self.locate(table("time,flow\n", lambda minute, _, flow: f"09:{minute:02},{flow}"), "--save-hints", hints)
            code, text = capped(TROUPE, "discover", "tank.log", "--hints", hints, "--format", "json", "--deadline", "1m")
            self.assertEqual(code, 0, name + text[:300])
            self.assertRegex(text, r'(?s)"name": ?"depth".*"name": ?"flow"', name)

    def test_yaml_however_it_was_saved_and_with_booleans_in_capitals(self):
        for name, save in SAVINGS.items():
            settings = "node:\n  name: Küche\nhttp:\n  enabled: TRUE\nobjectives:\n  memory:\n    enabled: False\n"
            code, text = capped(TROUPE, "config", "show", "--config", write("a.yaml", save(settings)))
            self.assertEqual(code, 0, name + text[:300])
            self.assertRegex(text, r"(?s)node.name +Küche.*http.enabled +true", name)
            scenario = write("b.yaml", save("# Küche\nfaults:\n  - fault: crash\nexpect:\n  predictable: FALSE\n"))
            self.assertEqual(capped(CHAOS, "validate", scenario), (0, "b.yaml: holds, 1 faults\n"), name)

    def test_another_encoding_is_rejected_with_its_file_its_line_and_the_way_to_convert_it(self):
        log = write("tank.log", LOG)
        readings = write("readings.csv", table("time,level,flow\n", "2025-02-07 09:{:02},{},{}".format))
        for encoding, line, named in [("cp1251", 2, "ENCODING"), ("utf-16", 1, "UTF-16"), ("utf-16-be", 1, "ENCODING"),
                                      ("utf-32", 1, "UTF-32")]:
            content = "# the second tank\n# Уровень\n".encode(encoding)
            saved = write("saved.yaml", content)
            for command in [(TROUPE, "locate", log, "--values", saved), (TROUPE, "discover", log, "--hints", saved),
                            (TROUPE, "locate", log, "--values", readings, "--save-hints", saved),
                            (TROUPE, "config", "check", saved), (CHAOS, "validate", saved)]:
                with self.subTest(encoding=encoding, command=command[1:]):
                    code, text = capped(*command)
                    self.assertNotEqual(code, 0, text)
                    self.assertIn(f"saved.yaml: line {line} is not UTF-8; convert the file with "
                                  f"`iconv -f {named} -t UTF-8`", text)
                    self.assertEqual(pathlib.Path(saved).read_bytes(), content)

    def test_a_cause_that_is_hard_to_see_is_named(self):
        for cause, text in [("tabs", "log:\n\tlevel: warn\n"), ("code fence", "```yaml\nlog:\n"),
                            ("no-break", "log:\n  level:\u00a0warn\n  format: json\n")]:
            self.assertIn(cause, capped(TROUPE, "config", "check", write("a.yaml", text))[1])
        self.assertEqual(capped(TROUPE, "config", "check", write("a.yaml", "log: {level: WARN}"))[0], 0)

    def test_a_workbook_is_named(self):
        pathlib.Path("readings.xlsx").write_bytes(b"PK\3\4" + bytes(99))
        code, text = capped(TROUPE, "locate", write("tank.log", LOG), "--values", "readings.xlsx")
        self.assertEqual(code, 3)
        self.assertIn("save it as CSV", text)


if __name__ == "__main__":
    unittest.main()
