"""JSON files, folders of messages, levels of wires, named senders, and how all commands open files."""
import base64
import gzip
import json
import lzma
import os
import pathlib
import random
import subprocess
import unittest

from harness import TROUPE, InFolder, column, read, shell, troupe

SEED = int(os.environ.get("TROUPE_SEED", "1"))
RNG = random.Random(SEED)
MESSAGES = [bytes([0xb4, index]) + RNG.randbytes(RNG.randrange(4, 12)) for index in range(20)]
HEXES = [data.hex() for data in MESSAGES]
TIMES = [1750000000.25 + 3 * index for index in range(20)]
SIDES = ["c2s", "s2c"] * 10


def entries(make):
    return [make(data, time, index % 2) for index, (data, time) in enumerate(zip(MESSAGES, TIMES))]


def json_lines(items):
    return "".join(json.dumps(item) + "\n" for item in items)


def b64(data):
    return base64.b64encode(data).decode()


class Inputs(InFolder):
    def check(self, path, hexes=HEXES, times=None, sides=None):
        found = read(path)
        self.assertEqual(column(found.messages, "hex"), hexes, f"seed {SEED}: {found.remarks}")
        if times:
            self.assertEqual([round(time, 3) for time in column(found.messages, "t")], times)
        if sides:
            self.assertEqual(column(found.messages, "direction"), sides)
        return found

    def complains(self, path, text, *options):
        done = troupe("messages", path, *options)
        self.assertNotEqual(done.returncode, 0, done.stderr)
        self.assertIn(text, done.stderr)
        return [json.loads(line)["hex"] for line in done.stdout.splitlines()]


class Json(Inputs):
    def test_an_entry_gives_its_bytes_time_and_direction_however_the_file_is_laid_out(self):
        shapes = {
            "hex": lambda data, time, side: {"ts": time, "dir": ["tx", "rx"][side], "size": len(data), "hex": data.hex()},
            "spaced": lambda data, time, side: {"data": data.hex(" "), "type": ["write", "notify"][side], "timestamp": time},
            "base64": lambda data, time, side: {"id": f"{RNG.getrandbits(128):032x}", "timeMs": round(time * 1000),
                                                "from": ["app", "lamp"][side], "uplink": {"frm_payload": b64(data)}},
            "numbers": lambda data, time, side: {"t": time, "direction": SIDES[side], "bytes": list(data)},
            "signed": lambda data, time, side: {"t": time, "direction": SIDES[side],
                                                "value": [byte - 256 * (byte > 127) for byte in data]},
            "strings": lambda data, time, side: {"t": time, "direction": SIDES[side], "raw": [hex(byte) for byte in data]},
            "sides": lambda data, time, side: {"time": time, ["request", "response"][side]: data.hex()}}
        layouts = {
            "lines": json_lines,
            "one line": lambda items: json.dumps({"note": "Pump AC 2300", "log": items}),
            "indented": lambda items: json.dumps({"log": {"items": items}, "version": "10.20.30"}, indent=2),
            "in a row": lambda items: "".join(json.dumps(item, indent=1) for item in items),
            "a map": lambda items: json.dumps({f"n{index}": item for index, item in enumerate(items)}, indent=1),
            "edited": lambda items: "```json\n// a note\n" + json.dumps(items, indent=1)[:-2] + ", # last\n]\n```\n",
            "Windows": lambda items: json.dumps(items, indent=4).replace("\n", "\r\n").encode("utf-8-sig")}
        for shape, make in shapes.items():
            for layout, write in layouts.items():
                if (shape, layout) != ("base64", "a map"):
                    with self.subTest(shape=shape, layout=layout):
                        self.check(self.keep(f"JSON {shape} {layout}", write(entries(make))), times=TIMES, sides=SIDES)

    def test_the_bytes_are_enough(self):
        for text in [json_lines({"hex": digits} for digits in HEXES), json.dumps(HEXES), json.dumps({"a": HEXES}, indent=1),
                     json.dumps([list(data) for data in MESSAGES], indent=1),
                     json.dumps({f"set_time_{index}": digits for index, digits in enumerate(HEXES)}, indent=1),
                     json.dumps([{"blob": b64(data)} for data in MESSAGES])]:
            with self.subTest(text[:40]):
                self.assertIn("no times", self.check(self.keep("bytes", text)).remarks)
        self.check(self.keep("one", '{"hex": "0102"}'), ["0102"])

    def test_rows_without_keys_are_read_by_their_columns(self):
        rows = entries(lambda data, time, side: [time, ["TX", "RX"][side], data.hex()])
        self.check(self.keep("rows", json.dumps({"rows": rows})), times=TIMES, sides=SIDES)

    def test_frames_of_can_are_grouped_by_their_identifiers(self):
        for write in [int, hex]:
            frames = [{"can_id": write(0x1a0 + index % 2), "data": data[:6].hex()} for index, data in enumerate(MESSAGES)]
            found = read(self.keep("can", json.dumps(frames, indent=1))).messages
            self.assertEqual(column(found, "group"), ["CAN/0x1a0", "CAN/0x1a1"] * 10)

    def test_two_keys_with_bytes_get_a_warning_that_an_option_settles(self):
        items = entries(lambda data, *_: {"plain": data.hex(), "sealed": (data[::-1] * 2).hex()})
        path = self.keep("two", json.dumps(items))
        self.complains(path, "--data-key")
        done = troupe("messages", path, "--data-key", "plain")
        self.assertEqual((done.returncode, [json.loads(line)["hex"] for line in done.stdout.splitlines()]), (0, HEXES))
        self.complains(path, 'no JSON with bytes in "absent"', "--data-key", "absent")

    def test_lists_among_decoded_values_get_a_warning_that_an_option_settles(self):
        for names in [["cells"], [f"cells{index}" for index in range(8)]]:
            states = [{**{f"value{key}": 300 * key + index for key in range(40)},
                       **{name: [21, 22, 20 + index, 23] for name in names}} for index in range(4)]
            path = self.keep("states", json.dumps({"states": states}, indent=1))
            self.complains(path, "may be a list of values")
            self.assertEqual(troupe("messages", path, "--data-key", names[0]).returncode, 0)
        frames = entries(lambda data, time, _: {"ts": time, "rssi": -70, "blob": list(data)})
        self.check(self.keep("lists", json.dumps(frames)))

    def test_a_value_that_is_damaged_is_listed_and_the_others_are_read(self):
        for wrong in [{"data": "b4zz0102"}, {"data": "b4010203..."}, {"data": [1, 2, 300]}, {"data": "b401", "len": 9}]:
            items = entries(lambda data, *_: {"data": data.hex(), "len": len(data)})
            with self.subTest(wrong):
                self.assertEqual(self.complains(self.keep("bad", json_lines(items + [wrong])), "line 21"), HEXES)

    def test_a_damaged_code_among_named_ones_is_listed(self):
        codes = {mode: {f"speed{index}": b64(data * 8) for index, data in enumerate(MESSAGES[:5])} for mode in "ab"}
        path = self.keep("codes", json.dumps(codes | {"maker": "Acme", "off": "A" * 33}))
        self.assertEqual(self.complains(path, "1 x its bytes"), [digits * 8 for digits in HEXES[:5]] * 2)

    def test_what_is_no_json_or_has_no_key_of_bytes_is_never_read_in_silence(self):
        text = json.dumps(entries(lambda data, time, _: {"hex": data.hex(), "ts": time}), indent=1)
        self.assertEqual(self.complains(self.keep("cut", text[:-12]), "breaks off"), HEXES)
        self.complains(self.keep("typo", text.replace('"ts": 1750000030', "ts: 1750000030")), "line 44: this is no JSON")
        without_comma = self.keep("comma", text.replace("},", "}", 1))
        self.assertEqual(self.complains(without_comma, "line 6: this is no JSON, since a comma or ]"), [])
        self.complains(self.keep("wide", text.encode("utf-16")), "iconv")
        self.complains(self.keep("prose", text.replace('"hex": "', '"msg": "we got ')), "no key of this JSON")

    def test_a_document_is_read_past_its_sample_up_to_its_limits(self):
        start = json.dumps([{"hex": f"b4{index:06x}"} for index in range(20_000)])[:-1]
        self.assertEqual(len(read(self.keep("deep", start + "," + "[" * 199 + "]" * 200)).messages), 20_000)
        for rest, text in [("[" * 200, "depth of more than 200"), ('"' + "a" * (5 << 20), "more than 4 MiB"),
                           (json.dumps([{"other": "b4" * 8}] * 3) + "]", '"other" looks like bytes too')]:
            self.assertEqual(len(self.complains(self.keep("large", start + "," + rest), text)), 20_000)


class Folders(Inputs):
    @staticmethod
    def folder(name, files):
        os.mkdir(name)
        for file, content in files.items():
            pathlib.Path(name, file).write_bytes(content)
        return name

    def test_each_file_is_a_message_in_the_order_of_the_numbers_in_the_names(self):
        files = {f"{index}_{['tx', 'rx'][index % 2]}.bin": data for index, data in enumerate(MESSAGES)}
        found = self.check(self.folder("pump", files | {"README.md": b"# Pump", ".hidden": b"x"}) + "/", sides=SIDES)
        self.assertEqual(set(column(found.messages, "group")), {"pump"})

    def test_files_may_be_hex_or_packed(self):
        texts = {f"{index}.txt": data.hex(" ").encode() + b"\r\n" for index, data in enumerate(MESSAGES)}
        self.check(self.folder("hex", texts))
        self.check(self.folder("packed", {f"{index}.gz": gzip.compress(data) for index, data in enumerate(MESSAGES)}))

    def test_what_is_no_message_is_named(self):
        self.complains(self.folder("empty", {}), "without files")
        self.complains(self.folder("captures", {"a.pcap": bytes.fromhex("d4c3b2a1") + bytes(20)}), "a capture")
        self.complains(self.folder("lists", {"a.hex": "\n".join(HEXES).encode()}), "looks like a log")
        log = "".join(f"RX {digits}\n" for digits in HEXES)
        self.complains(self.folder("logs", {"a.log": log.encode()}), "looks like a log")
        sizes = self.folder("sizes", {"1": bytes(1 << 20), "2": bytes((1 << 20) + 1), "3": b""})
        self.assertEqual(len(self.complains(sizes, "more than 1 MiB")), 1)
        self.complains(sizes, "an empty file")


def uart_changes(sides, baud, parity=None, idle=1):
    """Returns a table of the changes of three wires, of which the first is unused, sampled at 2 MHz."""
    levels, time, rows = [1, idle, idle], 0.001, [f"Time [s],Channel 0,Channel 1,TX\n0.0,1,{idle},{idle}\n"]
    for data, side in zip(MESSAGES, sides):
        for byte in data:
            check = [] if parity is None else [(byte.bit_count() + parity) % 2]
            for bit in [0, *(byte >> index & 1 for index in range(8)), *check, 1]:
                if levels[1 + side] != bit ^ idle ^ 1:
                    levels[1 + side] ^= 1
                    rows.append(f"{round(time * 2e6) / 2e6:.9f},{','.join(map(str, levels))}\n")
                time += 1 / baud
        time += 0.05
    return "".join(rows)


class Wires(Inputs):
    def test_uart_is_decoded_with_its_rate_parity_and_polarity(self):
        for baud, parity, idle, text in [(9600, None, 1, "9600 baud, 8N1"), (115200, 0, 1, "115200 baud, 8E1"),
                                         (2400, 1, 0, "2400 baud, 8O1, inverted")]:
            with self.subTest(text):
                path = self.keep(f"levels {text}", uart_changes([0, 1] * 10, baud, parity, idle))
                self.assertIn(text, self.check(path, sides=SIDES).remarks)

    def test_further_columns_and_quotes_change_nothing(self):
        rows = [["note", *row.split(",")[::-1], ""] for row in uart_changes([0] * 20, 9600).splitlines()]
        self.check(self.keep("saved", "".join(";".join(f'" {cell}"' for cell in row) + "\n" for row in rows)))

    def test_a_bus_with_a_clock_is_named_and_gives_no_messages(self):
        bits = [byte >> index & 1 for byte in b"".join(MESSAGES) for index in range(8)]
        rows = [f"{(2 * index + clock) * 1e-6:.6f},{clock},{bit}\n" for index, bit in enumerate(bits) for clock in (0, 1)]
        path = self.keep("spi", "Time[s], Channel 0, Channel 1\n" + "".join(rows))
        self.assertEqual(self.complains(path, "levels of wires"), [])


class Senders(Inputs):
    def log(self, names, form="{name} {time:.0f} - {data}\n"):
        return self.keep("senders", "".join(entries(
            lambda data, time, side: form.format(name=names[side], time=time, data=data.hex(" ")))))

    def test_two_names_that_take_turns_are_the_sides_and_the_number_behind_them_is_the_time(self):
        self.check(self.log(["remote", "boiler"]), times=[int(time) for time in TIMES], sides=SIDES)
        self.check(self.log(["remote", "boiler"], "{time} {name}: {data}\n"), times=TIMES, sides=SIDES)

    def test_levels_of_logging_and_captions_are_no_senders(self):
        self.check(self.log(["INFO", "DEBUG"]), sides=["c2s"] * 20)
        self.check(self.log(["warmer", "cooler"], "{name}: {data}\n"), sides=["c2s"] * 20)


class Opening(InFolder):
    def test_commands_take_each_packing_from_a_file_and_from_standard_input(self):
        series = "time,load\n" + "".join(f"{1750000000 + 60 * index},{index % 7}\n" for index in range(50))
        log = self.keep("log", "\n".join(digits[:12] for digits in HEXES))
        for command, text, want in [(["anomalies"], series, "in 1 series"),
                                    (["discover", log, "--format", "signals", "--hints"], "8|8@1+ = turn\n", ",turn,19"),
                                    (["findings", "import", "--again"], '{"rule": "a", "severity": "high"}\n',
                                     "1 (new|rep)")]:
            plain = text.encode()
            for content in [gzip.compress(text.encode("utf-8-sig")), lzma.compress(plain), shell("zstd", plain)]:
                for name in [self.keep("packed", content), "-"]:
                    with self.subTest(command=command[0], magic=content[:2].hex(), name=name):
                        done = subprocess.run([TROUPE, *command, name], input=content, capture_output=True, timeout=60)
                        self.assertRegex((done.stdout + done.stderr).decode(), want)

    def test_a_small_file_that_unpacks_without_end_or_is_cut_off_is_rejected(self):
        log = self.keep("log", "\n".join(HEXES))
        full = b" " * (4 << 20)
        self.assertEqual(troupe("discover", log, "--hints", self.keep("full", gzip.compress(full))).returncode, 0)
        for content, text in [(gzip.compress(full + b" "), "more than 4 MiB"), (lzma.compress(b"# a")[:-4], "cut off")]:
            self.assertIn(text, troupe("discover", log, "--hints", self.keep("hints", content)).stderr)


if __name__ == "__main__":
    unittest.main()
