"""cantools encodes the traffic of an invented car. Then it must decode Troupe's DBC files as Troupe does."""
import collections
import csv
import io
import math
import os
import pathlib
import random
import subprocess
import tempfile
import unittest

import cantools

CAR = """VERSION ""
BO_ 288 Motor: 8 Vector__XXX
 SG_ Count : 7|4@0+ (1,0) [0|0] "" Vector__XXX
 SG_ Torque : 3|11@0- (0.5,0) [0|0] "Nm" Vector__XXX
 SG_ Speed : 8|13@0+ (0.1,-40) [0|0] "km/h" Vector__XXX
BO_ 2566844693 Pack: 8 Vector__XXX
 SG_ Current : 3|13@1- (0.25,0) [0|0] "A" Vector__XXX
 SG_ Charge : 16|10@1+ (0.1,0) [0|0] "%" Vector__XXX
 SG_ Energy : 32|32@1- (2,1) [0|0] "" Vector__XXX
BO_ 1024 Cells: 8 Vector__XXX
 SG_ Page M : 0|2@1+ (1,0) [0|0] "" Vector__XXX
 SG_ First m0 : 8|14@1+ (0.001,0) [0|0] "V" Vector__XXX
 SG_ Second m1 : 20|14@1+ (0.001,0) [0|0] "V" Vector__XXX
 SG_ Serial m2 : 8|40@1+ (1,0) [0|0] "" Vector__XXX
BO_ 1280 Wide: 64 Vector__XXX
 SG_ Angle : 499|12@0- (0.1,0) [0|0] "" Vector__XXX
SIG_VALTYPE_ 2566844693 Energy : 1;
"""


def raw_value(signal, step):
    if signal.name in ("Count", "Page", "Serial"):
        return {"Count": step % 16, "Page": step % 3, "Serial": 0xf7ffbffe7f}[signal.name]
    half = 2 ** (signal.length - 1)
    return round((0 if signal.is_signed else half) + 0.9 * half * math.sin(step / (37 + signal.start % 23)))


class CantoolsTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.car = cantools.database.load_string(CAR, "dbc")
        self.frames = []
        noise = random.Random(1)
        lines = []
        for step in range(600):
            frames = [(0x7e0, noise.randbytes(8))]
            for message in self.car.messages:
                values = {s.name: raw_value(s, step) for s in message.signals if step % 3 in (s.multiplexer_ids or range(3))}
                frames.append((message.frame_id, message.encode(values, scaling=False, strict=False)))
            for identifier, data in frames:
                name = f"{identifier:08X}" if identifier > 0x7ff else f"{identifier:03X}"
                lines.append(f"({1700000000 + step / 10:.6f}) can0 {name}{'##0' if len(data) > 8 else '#'}{data.hex()}\n")
            self.frames += frames
        self.log = self.write("car.log", "".join(lines))

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return str(self.folder / name)

    def troupe(self, *arguments):
        done = subprocess.run([os.environ["TROUPE"], *arguments], capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def decoded_alike(self, *hints):
        """Returns Troupe's DBC file as cantools has loaded it, and Troupe's values by line."""
        text = self.troupe("discover", self.log, "--format", "dbc", *hints)
        written = cantools.database.load_string(text, "dbc", strict=True)
        ours = collections.defaultdict(dict)
        for row in csv.DictReader(io.StringIO(self.troupe("discover", self.log, "--format", "signals", *hints))):
            ours[int(row["source"])][row["signal"]] = float(row["value"])
        for line, (identifier, data) in enumerate(self.frames, 1):
            theirs = written.decode_message(identifier, data, decode_choices=False)
            self.assertTrue(theirs)
            self.assertEqual(theirs.keys(), ours[line].keys())
            self.assert_values(theirs, ours[line])
        return written, ours

    def assert_values(self, expected, actual):
        for name, value in expected.items():
            self.assertTrue(math.isclose(value, actual[name], rel_tol=1e-12, abs_tol=1e-12), (name, value, actual[name]))

    def test_inferred_signals_are_decoded_alike(self):
        written, _ = self.decoded_alike()
        self.assertTrue(written.get_message_by_frame_id(0x18fef115).is_extended_frame)
        self.assertTrue(written.get_message_by_frame_id(1024).is_multiplexed())

    def test_a_dbc_file_that_cantools_wrote_serves_as_hints(self):
        _, ours = self.decoded_alike("--hints", self.write("car.dbc", self.car.as_dbc_string()))
        for line, (identifier, data) in enumerate(self.frames, 1):
            if identifier != 0x7e0:
                self.assert_values(self.car.decode_message(identifier, data), ours[line])

    def test_located_signals_have_the_position_and_scale_of_the_original(self):
        steps = (30, 111, 204, 297, 390, 468, 540)
        wanted = {"Torque": 288, "Speed": 288, "Current": 0x18fef115, "First": 1024, "Angle": 1280}
        rows = ["time," + ",".join(wanted)]
        for step in steps:
            frames = dict(self.frames[5 * step:5 * step + 5])
            values = [self.car.decode_message(identifier, frames[identifier])[name] for name, identifier in wanted.items()]
            rows.append(",".join(f"{value:.3f}" for value in [step / 10 + 0.05, *values]))
        hints = str(self.folder / "car.hints")
        self.troupe("locate", self.log, "--values", self.write("readings.csv", "\n".join(rows)), "--save-hints", hints)
        written, _ = self.decoded_alike("--hints", hints)
        for name, identifier in wanted.items():
            original = self.car.get_message_by_frame_id(identifier).get_signal_by_name(name)
            found = written.get_message_by_frame_id(identifier).get_signal_by_name(name.lower())
            for key in ("start", "length", "byte_order", "is_signed", "scale", "offset", "multiplexer_ids"):
                self.assertEqual(getattr(found, key), getattr(original, key), (name, key))


if __name__ == "__main__":
    unittest.main()
