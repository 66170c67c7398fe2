"""Known messages in drawn layouts of columns, notations and remarks are read right, or with a warning.

TROUPE_LAYOUTS is the number of layouts, and TROUPE_SEED the seed of the first one.
"""
import base64
import collections
import json
import os
import random
import sys
import unittest

from harness import InFolder, troupe

COUNT = int(os.environ.get("TROUPE_LAYOUTS", 120))
SEED = int(os.environ.get("TROUPE_SEED", 1))

Row = collections.namedtuple("Row", "index seconds id is_response data")

NOTATIONS = {
    "spaced": lambda data: data.hex(" "),
    "capitals": lambda data: data.hex(" ").upper(),
    "prefixed": lambda data: " ".join(f"0x{byte:02X}" for byte in data),
    "listed": lambda data: ", ".join(f"0x{byte:02x}" for byte in data),
    "colons": lambda data: data.hex(":"),
    "dashes": lambda data: data.hex("-").upper(),
    "compact": lambda data: data.hex(),
    "unpadded": lambda data: " ".join(f"{byte:X}" for byte in data),
    "decimal": lambda data: " ".join(map(str, data)),
    "bits": lambda data: " ".join(f"{byte:08b}" for byte in data),
    "base64": lambda data: base64.b64encode(data).decode(),
}
# Each has its heading, its text, and whether the unit can be known.
TIMES = [
    ("Time", lambda seconds: f"{seconds:.6f}", True),
    ("Time", lambda seconds: f"({17e8 + seconds:.6f})", True),
    ("Time", lambda seconds: f"10:{int(seconds // 60):02}:{seconds % 60:06.3f}", True),
    ("Time", lambda seconds: f"[2024-03-05 10:{int(seconds // 60):02}:{seconds % 60:06.3f}]", True),
    ("Time [ms]", lambda seconds: str(round(1_700_000_000_000 + seconds * 1000)), True),
    ("Time [ms]", lambda seconds: str(round(81_000 + seconds * 1000)), False),
]
IDS = ["{:03X}", "0x{:03x}", "{:04X}", "{:08X}", "0x{:08X}", "ID: {:03X}", "id=0x{:X}"]
LENGTHS = ["{}", "{}", "[{}]", "DLC: {}", "len={}"]
DIRECTIONS = [("TX", "RX"), ("Tx", "Rx"), ("->", "<-"), ("sent", "received"), ("OUT", "IN"), ("T", "R")]
REMARKS = [
    lambda rng: rng.choice(["", "", "power on", "button pressed", "ok"]),
    lambda rng: rng.choice(["", "", f"{rng.randint(10, 99)} degrees", f"{rng.randint(10, 99)} %"]),
    lambda rng: f"{-rng.randint(30, 99)} dBm",
    lambda rng: f"rssi={-rng.randint(30, 99)}",
    lambda rng: f"# step {rng.randint(1, 99)}",
    lambda rng: f"({rng.randint(10, 300) / 10} V)",
    lambda rng: f"{rng.randint(10, 99)} visitors",
    lambda rng: str(rng.randint(5, 150)),
]
OTHER_LINES = ["connected", "retry 2 of 5", "battery low", "", "----"]


def draw_rows(rng, is_can):
    """Messages with constant bytes, small numbers and noise, as devices send them."""
    ids = rng.sample(range(0x80, 0x7ff), rng.randint(2, 6))
    sizes = [8, 8, 8, rng.randint(2, 8)] if is_can else [rng.randint(4, 24) for _ in range(rng.randint(1, 4))]
    kinds = []
    for _ in range(len(ids)):
        constants = [rng.choice([0, rng.randrange(256)]) for _ in range(rng.choice(sizes))]
        kinds.append([(constant, rng.choice([0, 0, 16, 256])) for constant in constants[:-1]] + [(0, 256)])
    rows, seconds = [], rng.randint(0, 3000) / 1000
    for index in range(rng.choice([8, 12, 30, 120])):
        seconds += rng.randint(2, 900) / 1000
        kind = index if index < len(ids) else rng.randrange(len(ids))
        data = bytes(rng.randrange(spread) if spread else constant for constant, spread in kinds[kind])
        rows.append(Row(index, seconds, ids[kind], index % 2 == 1, data))
    return rows


class Layout:
    def __init__(self, seed):
        rng = self.rng = random.Random(seed)
        self.is_can = rng.random() < 0.5
        self.rows = draw_rows(rng, self.is_can)
        self.notation = rng.choice([name for name in NOTATIONS if not self.is_can or name not in ("bits", "base64")])
        self.separator = rng.choice([" ", " ", "  ", "\t", ";", " | "] + ([] if self.notation == "listed" else [","]))
        self.has_heading = self.separator in "\t;," and rng.random() < 0.4
        self.has_times = self.has_directions = False
        self.columns = self.draw_columns(rng)

    def draw_columns(self, rng):
        def cell(forms):
            return rng.choice([form for form in forms if not self.has_heading or form[0] in "{0"])

        first, middle, start = [], [], rng.choice([0, 1, 1, 95, 4711])
        if rng.random() < 0.35:
            first.append(("No", lambda row: str(start + row.index)))
        if rng.random() < 0.75:
            heading, time, self.has_times = rng.choice(TIMES[::2] if self.has_heading else TIMES)
            first.append((heading, lambda row: time(row.seconds)))
        if rng.random() < 0.6:
            marks, self.has_directions = rng.choice(DIRECTIONS), not self.is_can
            middle.append(("Dir", lambda row: marks[row.is_response]))
        if rng.random() < 0.2:
            word = rng.choice(["can1" if self.is_can else "INFO", "[bus]"])
            middle.append(("Port", lambda _: word))
        if self.is_can:
            id_form = cell(IDS)
            middle.append(("ID", lambda row: id_form.format(row.id)))
        rng.shuffle(middle)
        if rng.random() < (0.8 if self.is_can else 0.3):
            length = cell(LENGTHS)
            middle.append(("Len", lambda row: length.format(len(row.data))))
        last = [("Data", lambda row: NOTATIONS[self.notation](row.data))]
        if rng.random() < 0.35:
            # Nothing can tell a bare number from the decimal bytes before it, unless they are counted.
            is_hidden = self.notation == "decimal" and self.separator == " " and not any(heading == "Len" for heading,
                                                                                         _ in middle)
            remark = rng.choice(REMARKS[:-1] if is_hidden else REMARKS)
            last.append(("Comment", lambda _: remark(rng)))
        return first + middle + last

    def text(self):
        lines = [self.separator.join(heading for heading, _ in self.columns)] * self.has_heading
        has_other_lines = not self.has_heading and self.rng.random() < 0.3
        for row in self.rows:
            lines.append(self.separator.join(write(row) for _, write in self.columns).rstrip())
            if has_other_lines and self.rng.random() < 0.15:
                lines.append(self.rng.choice(OTHER_LINES))
        return self.rng.choice(["\n", "\r\n"]).join(lines + [""])

    def mistake(self, messages):
        """Returns what is wrong with the messages that were read, or None."""
        if [message["hex"] for message in messages] != [row.data.hex() for row in self.rows]:
            return "bytes"
        for message, row in zip(messages, self.rows):
            if message["group"].startswith("CAN/") != self.is_can or (self.is_can and int(message["group"][4:],
                                                                                          16) != row.id):
                return "identifier"
            if self.has_directions and (message["direction"] == "s2c") != row.is_response:
                return "direction"
            if self.has_times and abs(message["t"] - messages[0]["t"] - row.seconds + self.rows[0].seconds) > 0.002:
                return "time"
        return None


class Layouts(InFolder):
    def test_no_layout_is_misread_in_silence_and_nearly_all_are_read_right(self):
        outcomes, silent = collections.Counter(), []
        for seed in range(SEED, SEED + COUNT):
            layout = Layout(seed)
            text = layout.text()
            done = troupe("messages", self.keep(f"layout {seed}", text))
            self.assertIn(done.returncode, [0, 1, 3], f"seed {seed}")
            mistake = layout.mistake(sorted(map(json.loads, done.stdout.splitlines()),
                                            key=lambda message: message["source"]))
            outcomes["wrong" if mistake else "right", "with a warning" if done.returncode else "in silence"] += 1
            if mistake and done.returncode == 0:
                silent.append(f"seed {seed}, {mistake}:\n{text[:300]}\n{done.stderr}")
        print(f"\nseeds {SEED} to {SEED + COUNT - 1}:",
              ", ".join(f"{count} {' '.join(key)}" for key, count in sorted(outcomes.items())), file=sys.stderr)
        self.assertFalse(silent, "\n".join(silent))
        self.assertGreaterEqual(outcomes["right", "in silence"] + outcomes["right", "with a warning"], 0.95 * COUNT)
        self.assertGreaterEqual(outcomes["right", "in silence"], 0.85 * COUNT)


if __name__ == "__main__":
    unittest.main()
