"""Made-up devices with the checksums, readings and states that were once missed. The helpers are those of ../inputs."""
import binascii
import json
import random
import re
import struct
import unittest

from capped import write
from first_screen import hex_log
from reported import WithInputs, log_of, with_sum
from reported_devices import with_smbus_crc

USB_SETUP = [bytes.fromhex("8006000100001200"), bytes.fromhex("8006000200002200")]


def mirrored(data):
    return bytes(int(f"{byte:08b}"[::-1], 2) for byte in data)


class Reported(WithInputs):
    def setUp(self):
        super().setUp()
        self.rng = random.Random(1)

    def assert_rule(self, messages, name, count, row=lambda _, data: data.hex()):
        """`checksum` and `discover` must agree on it. Returns the rule."""
        self.assert_gives(log_of(row, messages), messages)
        [rule] = json.loads(self.output("checksum", "input", "--format", "json"))
        self.assertIn(name, rule["name"])
        self.assertEqual((rule["right"], rule["wrong"]), (count, []))
        report = self.output("discover", "input")
        self.assertEqual(re.findall(r"right in +(\d+ of \d+)", report), [f"{count} of {count}"], report)
        self.assertIn(name, " ".join(report.split()))
        return rule

    def test_a_sum_may_be_of_nibbles(self):
        texts = [f"b7{self.rng.getrandbits(20):05x}" for _ in range(40)]
        self.assert_rule([bytes.fromhex(f"{text}{sum(int(digit, 16) for digit in text) % 16:x}") for text in texts],
                         "4-bit sum of nibbles", 40)

    def test_a_sum_may_have_the_lowest_bit_first(self):
        bodies = [bytes([0x5a, 11, self.rng.randrange(16, 30), self.rng.randrange(256), index % 8]) for index in range(24)]
        self.assert_rule([mirrored(with_sum(body)) for body in bodies], "lowest bit first", 24)

    def test_a_sum_may_be_of_characters(self):
        texts = [b"25014%d00" % (index % 5) + b"".join(b"%04X" % self.rng.randrange(3200, 3400)
                                                       for _ in range(self.rng.randint(2, 5))) for index in range(24)]
        self.assert_rule([b"~%s%04X\r" % (text, -sum(text) % 65536) for text in texts], "SUM-16 negated", 24,
                         lambda index, data: f"[09:00:{index:02}][D][uart_debug:114]: <<< {data.hex(':').upper()}")

    def test_a_crc_may_cover_bytes_that_are_not_sent(self):
        bodies = [struct.pack("<BHxBx", index, self.rng.randrange(9999), self.rng.randrange(256)) for index in range(40)]
        crcs = [binascii.crc_hqx(body + b"\x63\x0b", 0xffff) for body in bodies]
        rule = self.assert_rule([struct.pack("<H", crc) + body for crc, body in zip(crcs, bodies)], "unsent bytes 63 0b", 40)
        code = {}
        exec(rule["python"], code)
        self.assertEqual(list(map(code["checksum"], bodies)), crcs)

    def test_a_flag_may_share_the_byte_of_a_sum(self):
        bodies = [bytes([0x28, 2, 0x45 + 3 * index]) for index in range(12)]
        self.assert_rule([body + bytes([sum(body) % 128 + 128 * (index in (3, 7))]) for index, body in enumerate(bodies)],
                         "7-bit sum", 12)

    def test_a_type_that_ends_with_zero_gets_no_checksum_of_nothing(self):
        reports = [with_smbus_crc(bytes([0x3f, 8 * index % 256]) + self.rng.randbytes(13)) for index in range(40)]
        self.assert_rule(USB_SETUP + reports, "CRC-8/SMBUS", 40)

    def test_a_reading_that_falls_slowly_and_then_stays_is_no_enumeration(self):
        messages = [with_sum(struct.pack("<BBBBHH", 0xd3, index % 256, 0x12, self.rng.randrange(70, 82),
                                         640 - 6 * min(index // 14, 40), 0x6601)) for index in range(2400)]
        self.assert_gives(hex_log(messages), messages)
        report = self.output("discover", "input")
        self.assertIn("2400 of 2400 messages", report)
        self.assertNotIn("Violations", report)
        self.assertRegex(report, r"(?m)^ +4 +2 +number_4 +u16 le")

    def test_a_state_is_found_among_polls_and_beside_a_counter(self):
        def session(name, colour, start):
            messages = [USB_SETUP[0], bytes.fromhex("1201000200000040cdab0100000101020001"),
                        bytes.fromhex("0009010000000000")]
            for count, (kind, body) in enumerate([(0, b"\xfd"), (4, colour * 9), (5, colour * 4), (0, b"\xfd")], start):
                messages += [bytes.fromhex("2109000200002000"),
                             bytes([0x3f, count << 3 | kind]) + body.ljust(29, b"\0") + self.rng.randbytes(1)]
            self.assert_gives(hex_log(messages), messages)
            return write(name, hex_log(messages))

        first = json.loads(self.output("compare", session("blue", b"\0\0\xff", 3), session("green", b"\0\xff\0", 20),
                                       "--format", "json"))["differences"][0]
        self.assertEqual((first["type"], first["offset"], first["condition"]),
                         ("type_3f", 3, "byte 1 & 0x07 is 0x04 or 0x05"))
        self.assertEqual([value[:8] for value in first["values"]], ["00 ff 00", "ff 00 00"])


if __name__ == "__main__":
    unittest.main()
