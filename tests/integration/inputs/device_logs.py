"""Kinds of logs and recordings that real devices give, each drawn anew here."""
import base64
import json
import random
import struct
import unittest

from frames import capture, with_crc
from harness import InFolder, troupe


def with_modbus_crc(body):
    crc = 0xffff
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (crc & 1) * 0xa001
    return body + struct.pack("<H", crc)


def btsnoop(values):
    """Returns a log of Android, in which the attribute 0x21 notifies these values."""
    records = [b"btsnoop\0" + struct.pack(">II", 1, 1002)]
    for index, value in enumerate(values):
        packet = struct.pack("<BHHHHBH", 2, 0x2040, len(value) + 7, len(value) + 3, 4, 0x1b, 0x21) + value
        records.append(struct.pack(">IIIIQ", len(packet), len(packet), 1, 0, 0xe2d0fd13efd27c + 10000 * index) + packet)
    return b"".join(records)


class DeviceLogs(InFolder):
    def setUp(self):
        super().setUp()
        self.rng = random.Random(2)

    def messages(self, content, *options, code=0):
        done = troupe("messages", self.keep("input", content), *options)
        self.assertEqual(done.returncode, code, done.stderr)
        self.remarks = done.stderr
        return [bytes.fromhex(json.loads(line)["hex"]) for line in done.stdout.splitlines()]

    def payloads(self, count=60, sizes=range(6, 30)):
        return [self.rng.randbytes(size) for size in self.rng.choices(sizes, k=count)]

    def counted_frames(self):
        return [with_crc(b"\xa5\x5a" + bytes([len(data)]) + data) for data in self.payloads()]

    def test_a_line_end_stays_whole_at_the_end_of_its_frame(self):
        frames = [b"#DAT\1\0" + struct.pack("<H", len(data)) + data + b"\r\n" for data in self.payloads()]
        self.assertEqual(self.messages(b"".join(frames)[5:]), frames[1:])

    def test_a_checksum_may_cover_only_the_payload(self):
        frames = [b"\xa5\x5a" + self.rng.randbytes(4) + struct.pack("<H", len(data)) + with_crc(data)
                  for data in self.payloads()]
        self.assertEqual(self.messages(b"".join(frames)), frames)
        self.assertIn("checksum=crc-16/ccitt-false@8", self.remarks)

    def test_constant_bytes_between_frames_go_with_the_beginning_of_the_recording_or_are_in_doubt(self):
        frames = [b"\0\0\x61\x9c\x44" + bytes([len(data)]) + data for data in self.payloads()]
        self.assertEqual(self.messages(b"".join(frames)), frames)
        self.messages(b"".join(frames)[7:], code=1)
        self.assertIn("may belong to the next", self.remarks)

    def test_a_length_may_leave_out_40_bytes(self):
        frames = [b"\xc3\x3c" + struct.pack("<H", len(data)) + self.rng.randbytes(36) + data for data in self.payloads()]
        self.assertEqual(self.messages(b"".join(frames)), frames)

    def test_a_mark_may_be_rarer_than_the_records_in_its_frames(self):
        records = [bytes([kind, kind + 1, kind, 0]) for kind in range(1, 20, 2)]
        bodies = [b"".join(self.rng.choices(records, k=self.rng.randrange(40, 90))) for _ in range(40)]
        frames = [with_crc(b"\xe7\x9b" + struct.pack("<H", len(body)) + body) for body in bodies]
        self.assertEqual(self.messages(b"".join(frames)[9:]), frames[1:])

    def test_skipped_lines_of_text_are_a_warning_from_four_on(self):
        frames = self.counted_frames()
        for count, code in [(3, 0), (4, 1)]:
            stream = b"".join(frames[:30]) + b"$STATUS,ready,17\n" * count + b"".join(frames[30:])
            self.assertEqual(self.messages(stream, code=code), frames)
        self.assertIn("4 lines of text", self.remarks)

    def test_modbus_may_have_long_sparse_broadcasts(self):
        frames = [with_modbus_crc(body) for index in range(40) for body in
                  [b"\7\3\0\x20\0\4", b"\0\x10\0\x40\0\x3c\x78" + (b"\0\0\0\1\0\1" + bytes(6)) * 9 + bytes([index] * 12)]]
        self.assertEqual(self.messages(b"".join(frames)), frames)

    def test_the_lines_of_several_devices_are_not_joined_by_the_checksum_of_one(self):
        summed = [b"\x51\x15" + data for data in self.payloads(40, range(8, 16))]
        lines = [body + struct.pack(">H", sum(body)) for body in summed]
        lines[20:20] = [b"\xee\x01" + data for data in self.payloads(45, [7])]
        self.assertEqual(self.messages("".join(line.hex() + "\n" for line in lines)), lines)

    def test_a_payload_that_is_logged_again_is_no_message(self):
        frames = self.counted_frames()
        for opening in ["got ", "next one\n"]:
            log = "".join(f"{opening}{frame.hex(' ')}\n  payload: {frame[3:-2].hex(' ')}\n" for frame in frames)
            self.assertEqual(self.messages(log), frames)

    def test_the_name_of_a_sentence_is_no_base64(self):
        payloads = self.payloads()
        log = "".join(f"!GWRX,{index},{base64.b64encode(data).decode()}\n" for index, data in enumerate(payloads))
        self.assertEqual(self.messages(log + "!GWRX,7\n"), payloads)

    def test_a_clock_before_each_byte_is_no_data(self):
        frames = self.counted_frames()
        for form in ["02X", "X"]:
            log = "".join(f"{20000000 + 87 * index} {byte:{form}}\n" for index, byte in enumerate(b"".join(frames)))
            self.assertEqual(self.messages(log), frames)

    def test_a_single_byte_with_a_column_of_text_is_data(self):
        frames = self.counted_frames()
        rows = [frame[at:at + 8] for frame in frames for at in range(0, len(frame), 8)]
        self.assertIn(1, map(len, rows))
        texts = ["".join(chr(byte) if 32 <= byte < 127 else "." for byte in row) for row in rows]
        log = "".join(f"2024/03/01 10:00:00 port {row.hex(' '):24} |{text}|\n" for row, text in zip(rows, texts))
        self.assertEqual(self.messages(log), frames)

    def test_constant_bytes_are_no_length_of_packets_that_all_begin_alike(self):
        packets = [b"\x7b\x41\x09\x22\0\0\1" + self.rng.randbytes(5 if index % 16 == 3 else 4) for index in range(48)]
        self.assertEqual(self.messages(capture([(1, packet) for packet in packets])), packets)

    def test_texts_between_control_characters_are_split_with_and_without_a_checksum(self):
        texts = [b"R%d,%d" % (self.rng.randrange(10 ** (index % 5 + 1)), index) for index in range(60)]
        for has_checksum in [False, True]:
            frames = [b"\1" + text + b"%02X" % (sum(text) % 256) * has_checksum + b"\4" for text in texts]
            packets = frames[:20] + [b"".join(frames[20:40])] + frames[40:]
            self.assertEqual(self.messages(capture([(1, packet) for packet in packets])), frames)
            self.assertEqual("checksum=" in self.remarks, has_checksum)

    def test_the_values_of_a_bluetooth_attribute_are_joined_only_if_they_are_pieces(self):
        frames = [b"\xc5\x5c" + bytes([index]) + struct.pack("<H", size) + bytes(size - 1) + b"\1"
                  for index, size in enumerate([4, 35, 70, 90, 55] * 6)]
        log = btsnoop(frame[at:at + 20] for frame in frames for at in range(0, len(frame), 20))
        self.assertEqual(self.messages(log), frames)
        self.assertEqual(self.messages(log, "--framing", "start=c55c,length=u8@3+5"), frames)
        values = [b"\x16" + data for data in self.payloads(60, [19])]
        self.assertEqual(self.messages(btsnoop(values)), values)


if __name__ == "__main__":
    unittest.main()
