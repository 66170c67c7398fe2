"""Gives messages in self-describing encodings to `discover`, `locate` and `compare`. The real protoc writes those of
Protocol Buffers, and reads them again with the exported schema."""
import json
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import unittest

SCHEMA = """syntax = "proto3";
message Cell { string name = 1; float volts = 2; uint32 cycles = 3; }
message Status { uint32 power = 1; sint32 current = 2; int64 balance = 3; repeated Cell cells = 4; double latitude = 5;
                 fixed32 clock = 6; bytes serial = 7; bool is_on = 8; sfixed32 drift = 9; string note = 300; }
"""


class InFolder(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.rng = random.Random(1)

    def run_program(self, *words, code=0, data=None):
        done = subprocess.run(words, cwd=self.folder, input=data, capture_output=True)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout

    def troupe(self, *words):
        return self.run_program(TROUPE, *words).decode()

    def save(self, messages, name="log.jsonl"):
        lines = (json.dumps({"hex": data.hex(), "direction": "c2s", "flow": 0, "t": 2 * index})
                 for index, data in enumerate(messages))
        (self.folder / name).write_text("\n".join(lines) + "\n")
        return name

    def locate(self, log, values, *words):
        """Takes a value for each message, of which every third was read."""
        rows = (f"{2 * index + 1},{values[index]}\n" for index in range(0, len(values), 3))
        (self.folder / "readings.csv").write_text("".join(rows))
        return json.loads(self.troupe("locate", log, "--values", "readings.csv", "--json", *words))["value"]


class ProtocolBuffers(InFolder):
    def setUp(self):
        super().setUp()
        (self.folder / "true.proto").write_text(SCHEMA)
        self.power = [self.rng.choice([0, self.rng.randint(1, 900)]) for _ in range(30)]
        self.current = [self.rng.randint(-300, 300) for _ in self.power]
        self.volts = [round(self.rng.uniform(3, 4), 2) for _ in self.power]
        self.bodies = [self.encode(index) for index in range(len(self.power))]
        self.log = self.save([b"\xa5\x5a" + bytes([len(body)]) + body + bytes([sum(body) % 256]) for body in self.bodies])

    def encode(self, index):
        cells = [f'cells {{ name: "left" volts: {self.volts[index]} cycles: 7 }}', 'cells { name: "right" volts: 3.5 }']
        self.rng.shuffle(cells)
        text = f"""power: {self.power[index]} current: {self.current[index]} balance: {index - 9} {" ".join(cells)}
                   latitude: 48.{index + 1} clock: {1700000000 + index} serial: "\\377\\001\\002"
                   is_on: {index % 2} drift: {index - 40} note: "all is well" """
        return self.run_program("protoc", "--encode=Status", "true.proto", data=text.encode())

    def test_protoc_decodes_the_same_values_with_the_exported_schema(self):
        self.troupe("discover", self.log, "--format", "proto", "-o", "found.proto")
        root = re.search(r"^message (\w+)", (self.folder / "found.proto").read_text(), re.M)[1]
        for body, current in zip(self.bodies, self.current):
            found = self.run_program("protoc", f"--decode={root}", "found.proto", data=body)
            self.assertEqual(self.run_program("protoc", f"--encode={root}", "found.proto", data=found), body)
            true = self.run_program("protoc", "--decode=Status", "true.proto", data=body).decode()
            # The wire does not show zigzag and booleans.
            true = true.replace(f"current: {current}\n", f"current: {2 * abs(current) - (current < 0)}\n")
            true = true.replace("true", "1")
            self.assertEqual(re.findall(r": (.*)", found.decode()), re.findall(r": (.*)", true))

    def test_the_reports_name_values_by_their_path_and_the_json_can_be_refined(self):
        self.assertRegex(self.troupe("discover", self.log),
                         r"(?s)Protocol Buffers from byte 3, before the last byte.*4\[1=left\]\.2 +float")
        self.troupe("discover", self.log, "--format", "json", "-o", "stored.json")
        [tree] = json.loads((self.folder / "stored.json").read_text())["results"][0]["encodings"]
        power = next(value for value in tree["values"] if value["path"] == "1")
        self.assertEqual((tree["encoding"], tree["decoded"], power["absent"], power["maximum"]),
                         ("protobuf", 30, self.power.count(0), str(max(self.power))))
        self.troupe("discover", self.log, "--refine", "stored.json")

    def test_locate_reads_an_absent_field_as_zero_and_follows_zigzag_and_named_items(self):
        for values, path in [(self.power, "1"), (self.current, "2"), (self.volts, "4[1=left].2")]:
            best = self.locate(self.log, values)[0]
            self.assertEqual((best["path"], best["factor"], best["match"]), (path, 1, "equal"))
            self.assertGreater(best["confidence"], 0.95)


class Others(InFolder):
    def test_there_is_no_schema_without_protocol_buffers(self):
        log = self.save([b'{"level": %d}' % level for level in range(9)])
        self.run_program(TROUPE, "discover", log, "--format", "proto", "-o", "found.proto", code=2)
        self.assertFalse((self.folder / "found.proto").exists())

    def test_a_decimal_of_cbor_is_one_number_and_an_unknown_tag_is_named(self):
        tenths = [self.rng.randint(2201, 2228) for _ in range(28)] + [2200, 2229]
        log = self.save([b"\xa2\x65volts\xc4\x82\x20\x19" + value.to_bytes(2, "big") + b"\x65ratio\xd8\x1e\x82\x01\x03"
                         for value in tenths])
        self.assertRegex(self.troupe("discover", log), r"(?s)volts +float +220\.0 to 222\.9.*not applied.*30 at\s+ratio")
        [tree] = json.loads(self.troupe("discover", log, "--json"))["results"][0]["encodings"]
        self.assertEqual(tree["unapplied_tags"], [{"path": "ratio", "tag": 30}])
        best = self.locate(log, [value / 10 for value in tenths])[0]
        self.assertEqual((best["path"], best["factor"]), ("volts", 1))

    def test_the_times_of_cbor_and_messagepack_are_dates_in_the_report_and_seconds_in_json(self):
        for head in [b"\xa2\x64unit\x64pump\x64seen\xc1\x1a", b"\x82\xa4unit\xa4pump\xa4seen\xd6\xff"]:
            log = self.save([head + (1700000000 + second).to_bytes(4, "big") for second in range(30)])
            self.assertRegex(self.troupe("discover", log), "seen +time +2023-11-14T22:13:20Z to 2023-11-14T22:13:49Z")
            [tree] = json.loads(self.troupe("discover", log, "--json"))["results"][0]["encodings"]
            self.assertEqual((tree["values"][1]["kind"], tree["values"][1]["minimum"]), ("time", "1700000000"))

    def test_messages_of_a_type_without_a_tree_are_counted(self):
        encoded = [b'\1{"level": %d}' % level for level in range(29)]
        log = self.save(encoded + [b"\2" + self.rng.randbytes(5) for _ in range(19)])
        self.assertIn("not decoded: 19 of 48 messages", self.troupe("discover", log))
        self.assertNotIn("not decoded", self.troupe("discover", self.save(encoded)))

    def test_compare_names_the_path_that_tells_the_states(self):
        for state in ["heat", "off"]:
            reports = [{"rssi": self.rng.randint(-110, -40), "unit": {"mode": state}} for _ in range(12)]
            self.save([json.dumps(report).encode() for report in reports], state + ".jsonl")
        [found] = json.loads(self.troupe("compare", "heat.jsonl", "off.jsonl", "--json"))["differences"]
        self.assertEqual((found["path"], found["values"]), ("unit.mode", ["heat", "off"]))

    def test_locate_tells_devices_apart_by_a_value_of_the_encoding(self):
        levels = [self.rng.randint(0, 999) for _ in range(60)]
        log = self.save([json.dumps({"id": "abc"[index % 3], "level": level}).encode()
                         for index, level in enumerate(levels)])
        (self.folder / "readings.csv").write_text("".join(f"{2 * index + 3},{levels[index]}\n" for index in range(0, 60, 3)))
        best = json.loads(self.troupe("locate", log, "--values", "readings.csv", "--max-shift", "0", "--json"))["value"][0]
        self.assertEqual((best["path"], best["condition"]), ("level", "id = a"))

    def test_a_number_within_a_tagged_value_is_located_and_keeps_its_hint(self):
        levels = [self.rng.randint(0, 999) for _ in range(40)]
        constants = b"".join(bytes([tag, 1 + tag % 3]) + bytes(1 + tag % 3) for tag in range(0x82, 0x90))
        log = self.save([b"\xfe\x81\x03\x04" + level.to_bytes(2, "little") + constants for level in levels])
        best = self.locate(log, levels, "--save-hints", "hints")[0]
        self.assertEqual((best["path"], best["offset_in_value"], best["width"]), ("81", 1, 2))
        self.assertIn("4:2 = value le", (self.folder / "hints").read_text())

    def test_a_value_that_only_moves_with_the_readings_is_not_sure(self):
        power = [self.rng.randint(0, 400) for _ in range(60)]
        for deviation, match, low, high in [(0, "equal", 0.95, 1), (5, "close", 0.85, 1), (30, "correlated", 0, 0.2)]:
            log = self.save([b"\x52" + round(500 + 3 * (watts + self.rng.gauss(0, deviation))).to_bytes(2, "big")
                             for watts in power])
            best = self.locate(log, power)[0]
            self.assertEqual(best["match"], match)
            self.assertTrue(low <= best["confidence"] <= high, best)
        self.assertIn("only moves with the readings", self.troupe("locate", log, "--values", "readings.csv"))

    def test_one_misread_value_leaves_a_match_equal(self):
        levels = [self.rng.randint(0, 400) for _ in range(60)]
        log = self.save([b"\x52" + level.to_bytes(2, "big") for level in levels])
        best = self.locate(log, [levels[0] + 90] + levels[1:])[0]
        self.assertEqual(best["match"], "equal")


if __name__ == "__main__":
    TROUPE = str(pathlib.Path(sys.argv.pop(1)).resolve())
    unittest.main()
