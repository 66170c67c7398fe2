"""Asks `troupe checksum`, `discover` and `compare` about drawn devices.

The checksums are computed here, without the product's code. TROUPE_DEVICES sets the number of devices of each kind, and
TROUPE_SEED their seed. The rates in docs/guides/checksums.md are printed.
"""
import binascii
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import unittest
import zlib

TROUPE = sys.argv.pop(1)
COUNT = int(os.environ.get("TROUPE_DEVICES", 2))
SEED = os.environ.get("TROUPE_SEED", "1")
print("seed", SEED)


def reverse(value, bits=8):
    return int(f"{value:0{bits}b}"[::-1], 2)


def nibbles(data):
    return [half for byte in data for half in divmod(byte, 16)]


def crc(data, bits, polynomial, value):
    """A reflected CRC, whose polynomial is given reflected too."""
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (value & 1) * polynomial
    return value.to_bytes(bits // 8, "little")


def digest(data, generator, key, mask=0):
    """The key shifts right. With the `mask` of its bits it shifts left, and the data is taken from its last bit."""
    bits, value = "".join(f"{byte:08b}" for byte in data), 0
    for bit in bits[::-1] if mask else bits:
        value ^= key * int(bit)
        key = (key << 1 & mask) ^ generator * (key > mask // 2) if mask else key >> 1 ^ generator * (key & 1)
    return value


def xor(values):
    result = 0
    for value in values:
        result ^= value
    return result


def bodies(rng, count, sizes=1):
    """Messages without a checksum: a mark, and counters, slow readings, codes, copies, complements and noise."""
    def column():
        value, codes, step = rng.randrange(256), rng.sample(range(256), 3), rng.choice([1, 1, 2, 8, 16])
        return rng.choice([
            lambda i, data: value, lambda i, data: (value + step * i) % 256,
            lambda i, data: (value + i // 5 + rng.randrange(3)) % 256,
            lambda i, data: rng.choice(codes), lambda i, data: rng.randrange(16), lambda i, data: rng.randrange(256),
            lambda i, data: data[-1] ^ 255, lambda i, data: data[1]])

    def noise(i, data):
        return rng.randrange(256)

    columns = [noise, *(column() for _ in range(rng.randint(1, 9))), noise, noise,
               *(column() for _ in range(rng.randint(0, 2)))]
    mark, messages = rng.randrange(1, 256), []
    for i in range(count):
        data = [mark]
        for next_byte in columns:
            data.append(next_byte(i, data))
        messages.append(bytes(data) + rng.randbytes(i % sizes))
    return messages


def with_nibble(data, value, shift=0):
    """Puts 4 bits into the last byte. `value` gets the message with zeros there."""
    data = data[:-1] + bytes([data[-1] & ~(15 << shift)])
    return data[:-1] + bytes([data[-1] | value(data) % 16 << shift])


def as_text(data):
    return data.hex().upper().encode()


# Each takes a message, a constant of the device, and random numbers.
KINDS = {
    "sum of nibbles": lambda d, k, rng: with_nibble(d, lambda d: sum(nibbles(d)) + k),
    "negated sum of nibbles": lambda d, k, rng: with_nibble(d, lambda d: k - sum(nibbles(d))),
    "xor of nibbles": lambda d, k, rng: with_nibble(d, lambda d: xor(nibbles(d))),
    "nibbles, lowest bit first": lambda d, k, rng: with_nibble(
        d, lambda d: reverse(sum(reverse(n, 4) for n in nibbles(d)) % 16, 4), 4),
    "nibbles in a whole byte": lambda d, k, rng: d + bytes([sum(nibbles(d)) % 256]),
    "seven bits and a flag": lambda d, k, rng: d + bytes([sum(d) % 128 + 128 * rng.randrange(2)]),
    "lowest bit first": lambda d, k, rng: d + bytes([reverse((sum(map(reverse, d)) + k) % 256)]),
    "lowest bit first, complemented": lambda d, k, rng: d + bytes([255 - reverse(sum(map(reverse, d)) % 256), 0x0D]),
    "characters of hex text": lambda d, k, rng: b":" + as_text(d) + b"%02X\r\n" % (sum(as_text(d)) % 256),
    "characters of a command": lambda d, k, rng: (
        (t := b"#01RD %d T%d" % (d[1] * 3, d[-1] + d[2])) + b"%02X\r" % (sum(t) % 256)),
    "CRC with an unsent id": lambda d, k, rng: binascii.crc_hqx(d + bytes([k, 7]), 0xFFFF).to_bytes(2, "little") + d,
    "CRC with an unsent byte": lambda d, k, rng: d + crc(d[1:] + bytes([k]), 16, 0x8408, 0xFFFF),
    "CRC behind an unsent address": lambda d, k, rng: d + crc(bytes([k]) + d, 8, 0x8C, 0),
    "sum before a signal level": lambda d, k, rng: d + bytes([sum(d) % 256, rng.randrange(60, 90)]),
    "CRC before a time": lambda d, k, rng: d + crc(d, 16, 0xA001, 0xFFFF) + rng.randbytes(4),
    "CRC of a header": lambda d, k, rng: d[:4] + crc(d[:4], 8, 0x8C, 0) + d[4:] + rng.randbytes(rng.randrange(9, 20)),
    "low byte of a CRC": lambda d, k, rng: d + bytes([zlib.crc32(d) % 256]),
    "high byte of a CRC": lambda d, k, rng: d + crc(d[1:], 16, 0xA001, 0xFFFF)[1:] + b"\r",
    "digest": lambda d, k, rng: d + bytes([digest(d, 0x98, k | 1) ^ k]),
    "digest from the last bit": lambda d, k, rng: d + bytes([digest(d, 0x31, k | 1, 0xFF)]),
    "digest before the data": lambda d, k, rng: (digest(d, 0x8810, 0xBA00 + k) ^ 0x6D00).to_bytes(2, "big") + d,
}


class Devices(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def log(self, messages, name="device"):
        path = self.folder / f"{name}.hex"
        path.write_text("".join(message.hex() + "\n" for message in messages))
        return path

    def troupe(self, *arguments):
        done = subprocess.run([TROUPE, *arguments], capture_output=True, encoding="utf-8")
        self.assertIn(done.returncode, (0, 1), done.stderr)
        return done.stdout

    def ask(self, *arguments):
        return json.loads(self.troupe(*arguments, "--format", "json"))

    def discover(self, *arguments):
        return self.ask("discover", *arguments)["results"][0]["result"]

    def assert_both_say_the_same(self, log):
        """Returns what `checksum` says before its code, which the report of `discover` must contain."""
        said = self.troupe("checksum", log).split("/* C;")[0]
        report = self.troupe("discover", log)
        for rule in said.strip().split("\n\n"):
            self.assertIn("".join(rule.split()), "".join(report.split()))
        return said

    def test_each_kind_of_checksum_is_found_and_holds_in_new_messages_once_it_is_stored(self):
        missed = []
        for name, kind in KINDS.items():
            for index in range(COUNT):
                rng = random.Random(f"{SEED} {name} {index}")
                constant = rng.randrange(256)
                messages = [kind(data, constant, rng) for data in bodies(rng, 60, 1 + index % 2)]
                stored = self.folder / "format.json"
                stored.write_text(self.troupe("discover", self.log(messages[:40]), "--format", "json"))
                report = self.troupe("discover", self.log(messages[40:]), "--refine", stored)
                if sum(map(int, re.findall(r"right in +(\d+) of \1 ", report))) != 20:
                    missed.append((name, index))
        print(f"found: {len(KINDS) * COUNT - len(missed)} of {len(KINDS) * COUNT}; missed: {missed}")
        self.assertLessEqual(len(missed), len(KINDS) * COUNT // 25)

    def test_discover_and_checksum_name_the_same_rule_and_the_same_damaged_line(self):
        for name, kind in KINDS.items():
            with self.subTest(name):
                rng = random.Random(f"{SEED} {name}")
                messages = [kind(data, 5, rng) for data in bodies(rng, 40)]
                damaged = bytearray(messages[6])
                if name.startswith("characters"):
                    damaged[6] = ord("2") if damaged[6] == ord("1") else ord("1")
                else:
                    damaged[3] ^= 1
                messages[6] = bytes(damaged)
                said = self.assert_both_say_the_same(self.log(messages))
                self.assertRegex(said, r"right in +39 of 40 messages\n +wrong in +line 7\n")

    def test_at_most_one_device_in_a_hundred_gets_a_checksum_that_it_has_not(self):
        false = []
        for index in range(10 * COUNT):
            rng = random.Random(f"{SEED} {index}")
            count, sizes = rng.choice([6, 12, 40, 100]), rng.choice([1, 1, 3])
            messages = [data for _ in range(rng.choice([1, 1, 3])) for data in bodies(rng, count, sizes)]
            false += [(index, rule["name"], rule["position"]) for rule in self.ask("checksum", self.log(messages))[:1]]
        print(f"false checksums: {len(false)} of {10 * COUNT}: {false}")
        self.assertLessEqual(len(false), COUNT // 10)

    def test_each_type_may_have_its_own_unsent_byte_or_its_own_offset_before_padding(self):
        rng = random.Random(SEED)
        data = [bytes([0xFE, 1 + i % 3]) + rng.randbytes(4 + 3 * (i % 3)) for i in range(60)]
        for messages in ([d + crc(d[1:] + bytes([50 * d[1]]), 16, 0x8408, 0xFFFF) for d in data],
                         [(d + crc(d, 16, 0xA001, 0xFFFF)).ljust(32, b"\0") for d in data]):
            said = self.assert_both_say_the_same(self.log(messages))
            self.assertEqual(sum(map(int, re.findall(r"right in +(\d+) of \1 ", said))), 60, said)

    def test_a_type_whose_last_byte_is_zero_gets_no_checksum_of_nothing(self):
        rng = random.Random(SEED)
        messages = [(d := b"\x55" + rng.randbytes(9)) + bytes([xor(d)]) for _ in range(30)]
        said = self.assert_both_say_the_same(self.log(messages + [bytes([0x81, i, 3, 0, 0]) for i in (1, 4, 9)]))
        self.assertRegex(said, r"right in +30 of 30 messages\n +absent in +3 other")
        self.assertEqual(said.count("right in"), 1)

    def test_a_format_is_written_in_a_later_version_only_if_its_checksum_needs_it(self):
        rng = random.Random(SEED)
        for version, kind in ((3, KINDS["sum of nibbles"]), (None, KINDS["sum before a signal level"]),
                              (4, KINDS["digest"]), (4, KINDS["low byte of a CRC"]),
                              (4, lambda d, k, rng: d + crc(d, 24, 0xDA6000, 0xAAAAAA))):
            messages = [kind(data, 0, rng) for data in bodies(rng, 40, 3)]
            self.assertEqual(self.discover(self.log(messages))["format"].get("file_version"), version)

    def test_a_slow_reading_is_a_number_and_a_code_is_an_enumeration(self):
        rng = random.Random(SEED)
        for readings in ([2310 - 7 * min(i // 40, 9) for i in range(600)], [5000 + 130 * (i // 25) for i in range(200)]):
            messages = [bytes([0xC4, i % 256, 0x21]) + value.to_bytes(2, "big") + bytes([0x66, rng.choice([2, 0x40, 0x91])])
                        for i, value in enumerate(readings)]
            kinds = [part["field"]["kind"] for part in self.discover(self.log(messages))["format"]["types"][0]["elements"]]
            self.assertNotIn("enumeration", kinds[:-1])
            self.assertEqual(kinds[-1], "enumeration")

    def test_a_format_accepts_values_that_its_sample_lacked_in_every_mode(self):
        messages = [bytes([0xC4, i % 256, 0x21, 9 if i in (1234, 3333) else 7, 0x66, i // 97, 200 if i == 77 else i % 5])
                    for i in range(6000)]
        for mode in ("fast", "balanced", "accurate"):
            self.assertEqual(self.discover(self.log(messages), "--mode", mode)["validation"]["valid"], "6000", mode)

    def test_compare_finds_a_state_that_only_the_commands_among_the_polls_carry(self):
        rng = random.Random(SEED)

        def session(level, commands, first):
            """Polls and commands have one size. A command has bit 0 of byte 1 set, and the other bits count."""
            return [bytes([0x5A, (first + i) * 2 % 256 + (i in commands), 0x10, 0, level if i in commands else 0, 0,
                           rng.randrange(256)]) for i in range(30)]

        for commands in ((11,), (3, 12, 20, 27)):
            found = self.ask("compare", self.log(session(0x20, commands, 0), "dim"),
                             self.log(session(0xE0, commands, 50), "bright"))
            first = found["differences"][0]
            self.assertEqual([first[key] for key in ("offset", "width", "values")], [4, 1, ["20", "e0"]], found)
        found = self.ask("compare", self.log(session(0x20, commands, 0), "dim"),
                         self.log(session(0x20, commands, 50), "same"))
        self.assertEqual([difference for difference in found["differences"] if difference["condition"]], [])


unittest.main()
