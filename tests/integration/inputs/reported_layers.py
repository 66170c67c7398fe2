"""Layers and self-describing encodings that were once misread, filled with made-up messages."""
import functools
import itertools
import json
import math
import operator
import pathlib
import random
import re
import struct
import unittest
import zlib

from capped import write
from device_logs import with_modbus_crc
from first_screen import btsnoop, hex_log, notification, pcap, tcp
from harness import column, troupe
from inner_groups import with_secrets
from layers import CONNECT, counted, in_tls, packet, write_capture
from reported import WithInputs, log_of

RNG = random.Random(1)
MESSAGES = [with_modbus_crc(struct.pack("<HBBHH", 0x06b9, 1, index, RNG.randrange(999), RNG.randrange(180, 260)))
            for index in range(30)]
LEVELS = [max(0, round(190 + 220 * math.sin(index / 5)) + RNG.randrange(20)) for index in range(60)]  # one each second


def varint(value):
    return bytes([value]) if value < 128 else bytes([value % 128 + 128]) + varint(value // 128)


def field(number, value):
    """A field of Protocol Buffers, which leaves out a zero."""
    if isinstance(value, bytes):
        return varint(number << 3 | 2) + varint(len(value)) + value
    return varint(number << 3) + varint(value) if value else b""


def timed_log(messages_of):
    return log_of(lambda second, level: "\n".join(f"2025-02-07 09:00:{second:02}.0{index}0 {data.hex(' ')}"
                                                  for index, data in enumerate(messages_of(second, level))), LEVELS)


def masked(data):
    mask = random.Random(data).randbytes(4)
    return bytes([0x82, 0x80 + len(data)]) + mask + bytes(map(operator.xor, data, itertools.cycle(mask)))


class Reported(WithInputs):
    def first_screen(self, *options):
        return " ".join(" ".join(self.output("discover", "input", *options).splitlines()[:24]).split())

    def assert_opened(self, layer, *options):
        rows = map(json.loads, self.output("messages", "input", *options).splitlines())
        self.assertEqual([row["hex"] for row in rows if f" / {layer}" in row["group"]], [data.hex() for data in MESSAGES])
        [rule] = json.loads(self.output("checksum", "--json", "input", *options))
        self.assertEqual((rule["name"], rule["wrong"]), ("CRC-16/MODBUS", []))
        self.assertRegex(self.first_screen(*options), f" / {layer}.* checksum: CRC-16/MODBUS")

    def assert_located(self, path, period=1):
        """Returns the candidates for LEVELS."""
        write("readings.csv", "time,level\n" + "".join(f"{period * row},{LEVELS[row]}\n" for row in range(3, 60, 4)))
        [candidates] = json.loads(self.output("locate", "input", "--values", "readings.csv", "--json")).values()
        self.assertEqual((candidates[0]["path"], candidates[0]["match"]), (path, "equal"))
        self.assertAlmostEqual(candidates[0]["error"], 0, places=4)
        return candidates

    def assert_named(self, encoding):
        self.assertIn(encoding, self.first_screen())
        self.assertNotIn("confidence", self.output("discover", "input"))

    def test_masked_messages_of_a_websocket_are_opened(self):
        upgrade = b"Upgrade: websocket\r\nConnection: Upgrade\r\n\r\n"
        write_capture("input", [(0, b"GET /live HTTP/1.1\r\nHost: pump.example\r\n" + upgrade),
                                (1, b"HTTP/1.1 101 Switching Protocols\r\n" + upgrade),
                                *((0, masked(data)) for data in MESSAGES)])
        self.assert_opened("WebSocket")

    def test_payloads_of_mqtt_are_opened_also_if_they_share_a_segment(self):
        packets = [packet(0x30, counted(b"pump/state") + data) for data in MESSAGES]
        write_capture("input", [(0, CONNECT), (1, packet(0x20, bytes(2))),
                                *((0, first + second) for first, second in zip(packets[::2], packets[1::2]))])
        self.assert_opened("MQTT")

    def test_an_opened_carrier_gives_no_schema(self):
        write_capture("input", [(0, CONNECT), *(
            (0, packet(0x30, counted(b"plant/pump/%d" % (index % 3)) + field(1, b"pump") + field(2, 1 + level)
                       + field(3, 1 + index) + field(4, 300 + index))) for index, level in enumerate(LEVELS))])
        schema = self.output("discover", "input", "--format", "proto")
        self.assertEqual(set(re.findall(r"= (\d+);", schema)), set("1234"))
        self.assertEqual(len(re.findall(r"(?m)^message ", schema)), 3)

    def test_an_option_leaves_layers_closed(self):
        write_capture("input", [(0, CONNECT), *((0, packet(0x30, counted(b"pump/state") + data)) for data in MESSAGES)])
        for command in ["messages", "discover", "assess", "checksum"]:
            for options in [[], ["--no-layers"]]:
                done = troupe(command, "input", *options)
                self.assertIn(done.returncode, [0, 1], done.stderr)
                self.assertEqual("MQTT pump/state" in done.stdout + done.stderr, not options, command)

    def test_bodies_of_http_are_opened(self):
        head = (b"POST /state HTTP/1.1\r\nHost: pump.example\r\nContent-Type: application/octet-stream\r\n"
                b"Content-Length: 10\r\n\r\n")
        write_capture("input", [turn for data in MESSAGES
                                for turn in [(0, head + data), (1, b"HTTP/1.1 204 No Content\r\n\r\n")]])
        self.assert_opened("HTTP")

    def test_tls_is_called_encrypted_unless_a_key_log_or_the_capture_has_its_keys(self):
        write_capture("input", in_tls(MESSAGES))
        self.assertRegex(self.first_screen(), "encrypted.*--tls-keys")
        self.assertNotRegex(self.output("discover", "input"), "fields|compressed")
        self.assert_opened("TLS", "--tls-keys", "keys.log")
        write("input", with_secrets("input", pathlib.Path("keys.log").read_bytes()))
        self.assert_opened("TLS")

    def test_nested_protocol_buffers_are_named_and_searched(self):
        units = field(40, field(1, b"PUMP-0000-0042") + field(3, 61)) * 4
        write("input", timed_log(lambda second, level: [
            field(1, field(1, field(12, field(2, level) + field(4, 415)) + units) + field(2, 2) + field(14, second))]))
        self.assert_named("Protocol Buffers from byte 0")
        self.assert_located("1.1.12.2")

    def test_messagepack_with_numbers_as_keys_is_named_and_searched(self):
        def message(second, level):
            number = bytes([level]) if level < 128 else bytes([0xcc, level]) if level < 256 else b"\xcd" + level.to_bytes(2)
            name = b"\xa4tank" if second % 3 else b"\xa5basin"
            body = b"\x83\5\xcd" + (700 + second).to_bytes(2) + b"\6\x11\x09\x83\1" + name + b"\2" + number + b"\3\xc3"
            return [struct.pack("<HBB", len(body), 0x1c, second) + body]

        write("input", timed_log(message))
        self.assert_named("MessagePack from byte 4")
        self.assert_located("9.2")

    def test_a_reading_is_found_in_json_inside_of_zlib(self):
        def frame(body):
            return b"KP" + struct.pack("<H", len(body)) + body

        def turns(index, level):
            state = json.dumps({"id": index, "tank": {"name": "north", "level": level, "alarm": False}})
            return [(1, frame(b"ZD" + zlib.compress(state.encode()))), (0, frame(b'JD{"id": %d, "get": "tank"}' % index))]

        write("input", pcap(tcp(4700, [turn for index, level in enumerate(LEVELS) for turn in turns(index, level)])))
        self.assert_located("tank.level", period=2)

    def test_a_value_that_only_moves_with_the_reading_is_not_taken_for_it(self):
        write("input", timed_log(lambda second, level: [bytes([0x63, len(body) + 2, 0x44, kind]) + body for kind, body in [
            (0x21, field(1, 700 + 3 * level + second * 97 % 300) + field(2, 1)), (0x35, field(1, level)), (9, b"\x08\1")]]))
        best, *others = self.assert_located("1")
        self.assertEqual(best["type"], "type_35")
        self.assertLess(max(column(others, "confidence"), default=0), 0.5)

    def test_tagged_values_have_their_tree_and_one_checksum(self):
        rng = random.Random(2)
        values = {tag: bytes(rng.choices([0, 0, 1, 7, 80], k=rng.randrange(3, 26))) for tag in range(0xa1, 0xb3)}

        def message(index):
            values.update({0xa6: struct.pack("<H5x", LEVELS[index]), 0xa7: struct.pack("<xH2x", rng.randrange(500)),
                           0xb2: struct.pack("<I", 1738918800 + 3 * index)})
            body = b"".join(bytes([tag, len(value) + 1, 4]) + value for tag, value in values.items())
            data = b"\xfd\x08" + struct.pack("<H", len(body) + 7) + b"\3\x12" + body
            return data + bytes([functools.reduce(operator.xor, data, 0x4e)])

        [rule] = json.loads(self.output("checksum", "--json", write("input", hex_log(map(message, range(40))))))
        self.assertRegex(rule["name"] + rule["parameters"], "(?i)xor.*0x4e")
        screen = self.first_screen()
        self.assertIn(f"checksum: {rule['name']} ", screen)
        self.assertIn("varies: values a6, a7, b2 ", screen)
        self.assertRegex(self.output("discover", "input"), "(?s)6 bytes of header.*18 values")

    def test_the_attribute_comes_before_the_controller(self):
        rng = random.Random(3)
        advertisement = bytes.fromhex("043e17 02010001 0a0b0c0d0ec1 0b 020106 07ffffff")
        write("input", btsnoop(each for data in MESSAGES
                               for each in [notification(data), *(advertisement + rng.randbytes(5) for _ in range(5))]))
        self.assertTrue(self.output("checksum", "input").startswith("CRC-16/MODBUS"))
        self.assertRegex(self.first_screen(), "ATT 0x0011 .* checksum: CRC-16/MODBUS .*/HCI")
        self.assertEqual(self.output("discover", "input").count("/HCI"), 1)


if __name__ == "__main__":
    unittest.main()
