"""Forms of inputs of people with a device that were once misread, filled with made-up messages."""
import binascii
import json
import math
import os
import random
import struct
import unittest

import structured
from capped import write
from first_screen import hex_log
from frames import capture
from harness import column, read, troupe
from reported import CAN_FRAMES, MESSAGES, WithInputs, can_log, log_of, tab_columns


def with_smbus_crc(body):
    value = 0
    for byte in body:
        value ^= byte
        for _ in range(8):
            value = value << 1 ^ 0x107 * (value >> 7)
    return body + bytes([value])


def with_x25_crc(body):
    value = 0xffff
    for byte in body:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ 0x8408 * (value & 1)
    return body + struct.pack("<H", value ^ 0xffff)


def with_digest(body):
    value, key = 0, 0x71a5
    for bit in "".join(f"{byte:08b}" for byte in body):
        value ^= key * int(bit)
        key = key >> 1 ^ 0x8810 * (key & 1)
    return body + struct.pack(">H", value)


def as_text(data):
    return "".join(chr(byte) if 32 < byte < 127 else "." for byte in data)


def steps_of(times):
    return {round(later - earlier, 4) for earlier, later in zip(times, times[1:])}


class Reported(WithInputs):
    def setUp(self):
        super().setUp()
        self.rng = random.Random(1)

    def typed_frames(self, count):
        """They have no common mark, and their CRC also holds over several whole frames."""
        return [with_smbus_crc(bytes([kind, size, self.rng.randrange(40, 60), self.rng.randrange(4)]) + bytes(size - 2))
                for kind, size in self.rng.choices([(0xc1, 13), (0xa6, 8), (0xc2, 4)], k=count)]

    def test_indented_lines_continue_a_message(self):
        messages = [bytes([4, 0x3e, size, 2, 1]) + self.rng.randbytes(size - 2) for size in self.rng.choices([33, 42], k=16)]
        self.assert_gives(log_of(lambda _, data: "> " + "\n  ".join(
            data[offset:offset + 20].hex(" ").upper() + " " for offset in range(0, len(data), 20)), messages), messages)

    def test_frames_need_no_common_mark(self):
        frames = self.typed_frames(90)
        self.assert_gives(b"".join(frames).hex(" ") + "\n", frames)

    def test_the_segments_of_a_serial_bridge_are_no_frames(self):
        frames = self.typed_frames(300)
        stream = b"".join(frames)
        cuts = [0, *sorted(self.rng.sample(range(1, len(stream)), 399)), len(stream)]
        self.assert_gives(capture([(1, stream[start:end]) for start, end in zip(cuts, cuts[1:])]), frames, "TCP/4001")
        self.assert_checksum("CRC-8/SMBUS", 300)

    def test_a_start_mark_may_have_eight_bytes(self):
        frames = [with_x25_crc(b"\x3d" * 4 + b"\5" * 4 + b"".join(
            bytes([0x72, index, 3, 3, 0x54]) + struct.pack(">H", 200 * index + self.rng.randrange(99))
            for index in range(12))) for _ in range(16)]
        self.assert_gives(b"".join(frames).hex() + "\n", frames)

    def test_a_raw_recording_is_split(self):
        frames = [with_smbus_crc(b"\x6e\x31\x0c" + struct.pack("<HhB7x", 41000 - 9 * index, -self.rng.randrange(800), 75))
                  for index in range(40)]
        self.assert_gives(b"".join(frames), frames)

    def test_a_single_byte_is_kept_if_its_text_is_a_letter(self):
        messages = [b"\x91", b"\x15", MESSAGES[0], b"\6", b"S", b"\x15", MESSAGES[1], b"K"] * 4
        self.assert_gives(log_of(lambda index, data: (
            f"[07/02/2025 09:00:{index:02}] {'Read' if index % 2 else 'Written'} data (COM3) \n"
            f"    {data.hex(' '):50}{as_text(data):17}"), messages), messages)

    def test_the_times_and_notes_of_json_are_no_bytes(self):
        frames = [{"ts": 1738918800.765625 + 7 * index, "topic": "pump/state", "size": len(data), "hex": data.hex()}
                  for index, data in enumerate(MESSAGES)]
        rows = self.assert_gives(json.dumps({"note": "Pump AC 2400, from its app", "frames": frames}, indent=2))
        self.assertEqual(column(rows, "t"), column(frames, "ts"))

    def test_json_lines_need_no_direction_and_no_flow(self):
        self.assert_gives(log_of(lambda index, data: json.dumps({"t": index / 2, "hex": data.hex()})))

    def test_each_file_of_a_folder_is_a_message(self):
        os.mkdir("saved")
        for index, data in enumerate(MESSAGES):
            write(f"saved/{index}.bin", data)
        self.assertEqual(column(read("saved").messages, "hex"), [data.hex() for data in MESSAGES])

    def test_levels_of_wires_are_decoded(self):
        self.assert_gives(structured.uart_changes([0] * 10, 9600), structured.MESSAGES[:10])

    def test_named_senders_are_the_two_sides(self):
        rows = self.assert_gives(log_of(
            lambda index, data: f"{'boiler' if index % 2 else 'remote'} {1738918800 + index} - {data.hex(' ')}"))
        self.assertEqual(column(rows, "direction"), ["c2s", "s2c"] * 6)
        self.assertEqual(column(rows, "t")[:2], [1738918800, 1738918801])

    def test_a_dbc_file_of_j1939_is_used_for_another_source_address(self):
        write("bus.dbc", f'VERSION ""\n\nBO_ {0x98fef1fe} Drive: 8 Vector__XXX\n'
              ' SG_ Speed : 8|16@1+ (0.25,0) [0|250] "km/h" Vector__XXX\n\n'
              'BA_DEF_ BO_ "VFrameFormat" ENUM "StandardCAN","ExtendedCAN","reserved","J1939PG";\n'
              f'BA_ "VFrameFormat" BO_ {0x98fef1fe} 3;\n')
        write("bus.log", "".join(f"({1738918800 + speed}.000000) can0 18FEF117#FF{struct.pack('<H', 4 * speed).hex()}"
                                 "FFFFFFFFFF\n" for speed in range(50, 90)))
        rows = self.output("discover", "bus.log", "--hints", "bus.dbc", "--format", "signals").splitlines()
        self.assertEqual([float(row.split(",")[-1]) for row in rows if ",Speed," in row], list(range(50, 90)))

    def test_cells_may_end_with_a_zero_byte(self):
        self.assert_gives_can("NO    Direction  Time    Frame ID    Length    Data\r\n" + can_log(
            lambda index, can_id, data: "    \0".join(
                [str(index), "Receive", f" 09:12:30:{10 * index:03}", f"{can_id:08x}", " 8", data.hex(" ")]), " \r\n"))

    def test_a_column_of_text_is_no_data(self):
        frames = [(can_id, b"Fe\x90" + bytes(5) if can_id == 0x2c6 else data) for can_id, data in CAN_FRAMES]
        times = self.assert_gives_can("@ TEXT @ 3 @ 64 @ 0 @ 24 @ 240 @ 00:00:00.240 @\r" + "".join(
            f"31,{250000 + 10017 * index}\t1\t00000004\t{can_id:X}\t8\t{data.hex(' ').upper()}\t00000000\t"
            f"{'Fe' * (can_id == 0x2c6):8}\t\r" for index, (can_id, data) in enumerate(frames)), frames)
        self.assertEqual(times[0], 31.25)

    def test_a_clock_may_lack_leading_zeros(self):
        def row(index, can_id, data):
            seconds, milliseconds = divmod(56_000 + 260 * index, 1000)
            clock = f"11:{41 + seconds // 60}:{seconds % 60}.{milliseconds}:0.00"
            return f"> {index + 1} {clock} St 0x{can_id:X} 0 8 {data.hex(' ').upper()}".replace(" ", "\t")

        self.assertEqual(steps_of(self.assert_gives_can(can_log(row))), {0.26})

    def test_a_clock_may_have_dots(self):
        times = column(self.assert_gives(log_of(lambda index, data: (
            f"[2025-02-07 09.00.{3 * index:02}.500 - Received 5 bytes]\n{data.hex(' ').upper()}\n"))), "t")
        self.assertEqual((times[0], steps_of(times)), (1738918800.5, {3}))

    def test_large_numbers_are_milliseconds_or_their_unit_is_named(self):
        times = self.assert_gives_can(tab_columns(1_200_300_400))
        self.assertTrue(steps_of(times) == {0.011} or "--time-unit" in read("input").remarks, times)

    def test_shortened_values_are_named(self):
        table = '"No.","Time","Source","Destination","Protocol","Length","Value","Info"\n' + log_of(lambda index, data: (
            f'"{index + 1}","09:00:{index:02}.250000","localhost ()","Fan_0a:0b:0c (FAN)","ATT","48",'
            f'"{data.hex():0<72}\xe2\\200\\246","Sent Write Request, Handle: 0x0014 (Unknown)"'))
        done = troupe("messages", write("export.csv", table.encode("latin-1")))
        self.assertIn(done.returncode, [1, 3])
        self.assertRegex(done.stderr, "(?s)Wireshark.*shortened|shortened.*Wireshark")

    def test_a_checksum_may_be_one_byte_of_a_crc_or_a_digest(self):
        bodies = [self.rng.randbytes(4) for _ in range(60)]
        write("input", hex_log(body + bytes([binascii.crc_hqx(body, 0) % 256]) for body in bodies))
        self.assert_checksum("CRC-16/XMODEM", 60)
        write("input", hex_log(map(with_digest, bodies)))
        self.assert_checksum("8810", 60)

    def test_one_crc_that_begins_with_7d_is_no_escape(self):
        frames = [with_x25_crc(b"\xa0\x0c\5\x21\1" + struct.pack(">BI", index % 120, self.rng.randrange(900, 1500)))
                  for index in range(2000)]
        plain = [frame for frame in frames if not {0x7d, 0x7e} & set(frame)][:120]
        plain[60] = next(frame for frame in frames if frame[-2] == 0x7d)
        write("input", hex_log(b"\x7e" + frame + b"\x7e" for frame in plain))
        self.assert_checksum("CRC-16/(X-25|IBM-SDLC)", 120)

    def test_a_signal_is_found_within_bytes(self):
        levels = [round(510 + 440 * math.sin(index / 50)) for index in range(600)]
        write("bus.log", log_of(lambda index, level: "({:.6f}) can0 3A2#{:08X}0233".format(
            1738918800 + index / 10, index % 16 << 28 | level << 18 | round(2000 + 1800 * math.cos(index / 23)) << 6),
            levels))
        write("readings.csv", "time,voltage\n" + "".join(f"{row / 10},{levels[row] / 2}\n" for row in range(25, 600, 50)))
        self.output("locate", "bus.log", "--values", "readings.csv", "--save-hints", "hints")
        self.assertIn("3|10@0+ (0.5,0)", self.output("discover", "bus.log", "--hints", "hints", "--format", "dbc"))


if __name__ == "__main__":
    unittest.main()
