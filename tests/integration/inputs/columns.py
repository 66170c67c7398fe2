"""Logs whose bytes stand beside other numbers, other encodings, and lines that are no messages."""
import base64
import binascii
import json
import pathlib
import random
import struct
import unittest

import can

from harness import CAPTURES, InFolder, column, read, shell, troupe

RNG = random.Random(7)
MESSAGES = [b"\xa7\x03" + RNG.randbytes(size) for size in [4, 9, 4, 11, 6, 9, 14, 4, 10, 6, 12, 5]]
HEXES = [message.hex() for message in MESSAGES]
FRAMES = [((0x1a4, 0x2b0, 0x18feef00)[index % 3], message[:8]) for index, message in enumerate(MESSAGES)]


def lines(write, messages=MESSAGES):
    return "".join(write(index, message) + "\n" for index, message in enumerate(messages))


def bits(data):
    return "".join(f"{byte:08b}" for byte in data)


def b64(data):
    return base64.b64encode(data).decode()


class Log(InFolder):
    def run_on(self, content, *options, command="messages"):
        return troupe(command, *options, self.keep(self.id().split(".")[-1], content))

    def messages(self, content, *options, code=0):
        done = self.run_on(content, *options)
        self.assertEqual(done.returncode, code, done.stderr)
        self.remarks = done.stderr
        return sorted(map(json.loads, done.stdout.splitlines()), key=lambda message: message["source"])

    def check(self, content, *options, hexes=HEXES, code=0):
        with self.subTest(content[:100]):
            self.assertEqual(column(self.messages(content, *options, code=code), "hex"), hexes)

    def check_frames(self, content, *options, frames=FRAMES):
        with self.subTest(content[:100]):
            found = self.messages(content, *options)
            self.assertEqual([(int(message["group"].removeprefix("CAN/"), 16), message["hex"]) for message in found],
                             [(identifier, data.hex()) for identifier, data in frames])


class Columns(Log):
    def test_numbers_that_look_like_bytes_are_known_by_all_lines_together(self):
        for write in [lambda index, data: f"{index + 1} {data.hex(' ')}", lambda _, data: f"RX {len(data)} {data.hex(' ')}",
                      lambda index, data: f"{81000 + index * 37} {data.hex()}", lambda _,
                      data: f"{data.hex(' ')} {len(data)}",
                      lambda index, data: f"RX {data.hex(' ')} {20 + index} degrees", lambda index,
                      data: f"RX {data.hex(' ')} {20 + index}.5",
                      lambda index, data: f"len: {len(data):02} {data.hex(' ')}", lambda index,
                      data: f"{index + 5};{index},5;{data.hex(' ')}"]:
            self.check(lines(write))

    def test_can_frames_are_found_in_the_lines_of_any_program(self):
        for write in [lambda id, data: f"ID: {id:X} Data: " + " ".join(f"{byte:X}" for byte in data),
                      lambda id, data: f"Standard ID: 0x{id:03X}       DLC: {len(data)}  Data: "
                      + " ".join(f"0x{byte:02X}" for byte in data),
                      lambda id, data: f"{id:08X} {len(data):02} {data.hex(' ')}", lambda id, data: f"{id},{len(data)},"
                      + ",".join(map(str, data)),
                      lambda id, data: f"1\tRX\t0x{id:08x}\t{len(data)}\t0x{data.hex(' ')}", lambda id,
                      data: f"{id:03X};{len(data)};{data.ljust(8, bytes(1)).hex(';')}",
                      lambda id,
                      data: f"[D][canbus:069]: received can message id=0x{id:x} size={len(data)} data={data.hex('.')}"]:
            self.check_frames(lines(lambda _, frame: write(*frame), FRAMES))

    def test_a_table_with_identifiers_has_can_frames(self):
        self.check_frames("Time,ID,Length,Data\n"
                          + lines(lambda index, frame: f"{index}.5,{frame[0]:X},{len(frame[1])},{frame[1].hex(' ')}",
                                  FRAMES))
        self.check_frames("Zeit;CAN ID (dec);Daten\n"
                          + lines(lambda index, frame: f"{index},5;{frame[0]};{frame[1].hex()}", FRAMES))
        self.check("id,data\n" + lines(lambda index, data: f"{index + 100},{data.hex()}"))

    def test_the_report_shows_what_was_taken_for_what(self):
        self.messages(lines(lambda index,
                            frame: f"{index + 7} {index}.25 {frame[0]:03X} {len(frame[1])} {frame[1].hex(' ')}", FRAMES))
        self.assertIn(f"has number 7, time 0.25, id 1A4, length 6, data {FRAMES[0][1].hex(' ')}\n", self.remarks)

    def test_a_line_whose_length_does_not_count_its_bytes_is_not_used(self):
        self.check(lines(lambda index, data: f"RX {len(data) + 2 * (index == 5)} {data.hex(' ')}"), hexes=HEXES[:5]
                   + HEXES[6:], code=1)
        self.assertIn("its length does not count its bytes", self.remarks)
        self.assertIn("line 6", self.remarks)

    def test_a_length_beyond_64_bits_costs_only_its_line(self):
        self.messages("".join(f"Timestamp: {index}.0    ID: 0122    S Rx    DL:  {length}    55 0{index}\n"
                              for index, length in enumerate([2] * 5 + [2 ** 64 + 2] + [2] * 4)), code=1)
        self.assertIn("its length does not count its bytes", self.remarks)
        self.assertIn("line 6", self.remarks)

    def test_a_doubt_gives_exit_code_1_and_names_the_option_that_settles_it(self):
        values = [23, 87, 45, 61, 38, 92, 17, 74, 56, 29, 83, 41]
        decimals = [bytes(random.Random(index).sample(values, 12)) for index in range(12)]
        for log, option, hexes in [
            (lines(lambda index, data: f"{values[index]} {data.hex(' ')}"), "--columns number,data", HEXES),
            (lines(lambda index, data: f"{data.hex(' ')} {values[index]}"), "--columns data,number", HEXES),
            (lines(lambda index, data: f"{values[index]}.5 RX {data.hex(' ')}"), "--columns number,data", HEXES),
            (lines(lambda index, data: f"{values[index] * 7:X}F RX {data.hex(' ')}"), "--columns number,data", HEXES),
            (lines(lambda _, data: " ".join(map(str, data)), decimals), "--encoding decimal",
             [data.hex() for data in decimals]),
        ]:
            self.messages(log, code=1)
            self.assertRegex(self.remarks, f"warning: .*{option}")
            self.check(log, *option.split(), hexes=hexes)

    def test_a_second_run_of_bytes_and_a_number_before_a_word_are_doubts(self):
        for log in [lines(lambda _, data: f"raw: {data.hex(' ')} key: {data[:1:-1][:4].hex(' ')}"),
                    lines(lambda index, data: f"{data.hex(' ')} {20 + 3 * index} visitors")]:
            self.messages(log, code=1)
            self.assertIn("--columns", self.remarks)

    def test_stated_columns_give_senders_times_and_flows(self):
        log = lines(lambda index, data: f"{500 * index} INFO {('pc', 'pump')[index % 2]} {index % 3} {data.hex(' ')}")
        found = self.messages(log, "--columns", "time,remark,direction,id,data", "--time-unit", "us")
        self.assertEqual(column(found, "hex"), HEXES)
        self.assertEqual(column(found, "direction"), ["c2s", "s2c"] * 6)
        self.assertEqual(column(found, "address"), ["0", "1", "2"] * 4)
        self.assertEqual(found[2]["t"], 0.001)
        self.check("a,raw,data\n" + lines(lambda _, data: f"x,{data.hex()},0102"), "--columns", "remark,data")


class Addresses(Log):
    def test_no_part_of_an_address_or_a_date_becomes_a_byte(self):
        for name in ["A4:C1:38:12:34:5F", "a4-c1-38-12-34-50", "10.0.0.17", "fe80::1a2b", "2024-03-15", "15/03/24"]:
            self.check(lines(lambda _, data: f"seen {name} {data.hex()}"))
            self.check(lines(lambda _, data: f"seen {data.hex(' ')} {name}"))
        self.check(lines(lambda _, data: f"{data.hex()} A4:C1:38:12:34:5F"))
        self.check(lines(lambda _, data: f"from 192.168.1.20:5020 {data.hex()}"))

    def test_a_number_that_may_end_a_name_gets_a_warning_that_columns_settle(self):
        for form, columns in [("sensor-12 {}", "data"), ("home/node/17 {}", "data"), ("10.0.0.17:23 {}", "number,data")]:
            content = lines(lambda _, data: form.format(data.hex()))
            self.messages(content, code=1)
            self.check(content, "--columns", columns)

    def test_bytes_that_resemble_an_address_or_follow_a_hyphen_stay(self):
        for separator in ":-":
            self.check(lines(lambda _, data: f"RX {data[:6].hex(separator)}"), hexes=[each[:12] for each in HEXES])
        self.check(lines(lambda _, data: f"Send-55 {data.hex(' ')}"), hexes=["55" + each for each in HEXES])


class Commands(Log):
    def test_every_command_says_a_doubt_and_takes_the_option(self):
        log = lines(lambda index, data: f"{11 + index * 7} {(data + bytes([sum(data) % 256])).hex(' ')}")
        for command in ["discover", "checksum"]:
            doubtful = self.run_on(log, command=command)
            self.assertEqual(doubtful.returncode, 1, command)
            self.assertIn("--columns number,data", doubtful.stderr)
            settled = self.run_on(log, "--columns", "number,data", command=command)
            self.assertEqual((settled.returncode, settled.stderr), (0, ""), command)
        self.assertIn("SUM-8", settled.stdout)
        self.assertIn("warning: line 1", self.run_on(log, "--format", "json", command="discover").stdout)

    def test_a_wrong_option_is_an_error_of_usage(self):
        for option, value, text in [("--columns", "time,bytes", "is not one of time, id"),
                                    ("--columns", "time", "exactly one must be data"),
                                    ("--encoding", "morse", "is not one of hex"), ("--time-unit", "weeks", "expected ns")]:
            done = self.run_on("55 aa\n", option, value)
            self.assertEqual(done.returncode, 2)
            self.assertIn(text, done.stderr)


class KnownForms(Log):
    def test_the_writers_of_python_can_are_read(self):
        for name, frames in [("a.trc", FRAMES), ("a.csv", FRAMES),
                             ("a.asc", FRAMES + [(0x123, bytes(range(200, 212))), (0x124, bytes(64))])]:
            with can.Logger(name) as writer:
                for index, (identifier, data) in enumerate(frames):
                    writer(can.Message(index / 4, identifier, identifier > 0x7ff, data=data, is_fd=len(data) > 8, channel=1))
            self.check_frames(pathlib.Path(name).read_text(), frames=frames)
            found = read(name).messages
            self.assertAlmostEqual(found[2]["t"] - found[0]["t"], 0.5, places=4)

    def test_can_fd_from_can_utils_is_read(self):
        frames = [(0x123, bytes(range(size))) for size in [3, 12, 64]]
        log = lines(lambda index, frame: f"(1700000000.{index}00000) can0 123##1{frame[1].hex()}", frames)
        self.check_frames(shell("log2asc can0", log.encode()).decode(), frames=frames)

    def test_documented_forms_of_can_logs_are_read(self):
        for header, form in [(";$FILEVERSION=1.1\n", "{n:6}) {n:9.1f}  Rx  {id}  {size}  {hex} "),
                             (";$FILEVERSION=1.3\n", "{n:6}) {n:9.3f} 1  Tx  {id} -  {size}  {hex}"),
                             (";$FILEVERSION=2.0\n1 0.500 ST Rx 00 00 00 08\n", "{n:6} {n:9.3f} DT {id} Rx {size}  {hex}"),
                             (";---+- --\n", "{n:6}) {n:7} {id} {size} {hex}"),
                             ("100.5 CXX Info 12 34\n", "170000000{n}.020305 2R{bits} {id} {hex}"),
                             ("base dec  timestamps absolute\n",
                              "  {n}.010000 1  {decimal_id}  Rx   d {size} {decimal}  Length = 240000 BitCount = 124")]:
            self.check_frames(header + lines(lambda index, frame: form.format(
                n=index + 1, id=f"{frame[0]:04X}", size=len(frame[1]), hex=frame[1].hex(" ").upper(),
                bits=29 if frame[0] > 0x7ff else 11,
                decimal_id=f"{frame[0]}{'x' * (frame[0] > 0x7ff)}", decimal=" ".join(map(str, frame[1]))), FRAMES))

    def test_relative_times_of_asc_add_up(self):
        found = self.messages("base hex timestamps relative\n" + " 0.25 1 100 Rx d 1 11\n 0.5 1 ErrorFrame\n" * 2)
        self.assertEqual(column(found, "t"), [0.25, 1])

    def test_usb_as_text_and_as_json_gives_the_messages_of_its_capture(self):
        def packet(index, event, kind, endpoint, setup, data):
            body = struct.pack("<Q4BH2BqiiII8s16x", 1, ord(event), kind, endpoint, 5, 2, 0 if setup else 45, 0, 0, index, 0,
                               len(data), len(data), setup) + data
            return struct.pack("<4I", 0, index, len(body), len(body)) + body

        events = [("C", 1, 0x81, b"", MESSAGES[0]), ("S", 3, 2, b"", MESSAGES[1]), ("C", 3, 2, b"", b""),
                  ("S", 2, 0, bytes.fromhex("4009000201000300"), b"\4\5\6")]
        capture = struct.pack("<I2Hi3I", 0xa1b2c3d4, 2, 4, 0, 0, 65535, 220) + b"".join(packet(index, *event) for index,
                                                                                        event in enumerate(events))
        text = (f"d5ea89a0 0 C Ii:2:005:1 0:8 6 = {MESSAGES[0].hex(' ', -4)}\n"
                f"d5ea89a0 1 S Bo:2:005:2 -115 11 = {MESSAGES[1].hex(' ', -4)}\n"
                "d5ea89a0 2 C Bo:2:005:2 0 11 >\nd5ea89a0 3 S Co:2:005:0 s 40 09 0200 0001 0003 3 = 040506\n")
        truth = self.messages(capture)
        self.assertEqual(len(truth), 4)
        for log in [text, shell("tshark -r - -T json", capture), shell("tshark -r - -T ek", capture)]:
            found = self.messages(log)
            for key in ["group", "t", "direction", "hex"]:
                self.assertEqual(column(found, key), column(truth, key))

    def test_usbhid_dump_has_reports_of_several_rows_and_a_descriptor(self):
        report = bytes(range(20))
        self.check("001:008:000:DESCRIPTOR         1430239018.04\n 05 01 09 06\n\n"
                   "001:008:002:STREAM             1430239018.043838\n"
                   f" {report[:16].hex(' ')}\n {report[16:].hex(' ')}\n\n"
                   ".001:008:002:STREAM             1430239019.5\n 01 02\n", hexes=[report.hex(), "0102"])

    def test_saleae_spells_characters_and_has_devices(self):
        cells = ["'170'", "'10'", "4", "COMMA", "' '", '"', "'", r"\r", "#"]
        self.check("Time [s],Value,Parity Error,Framing Error\n" + lines(lambda index, cell: f"0.00{index},{cell},,", cells),
                   hexes=["aa0a342c2022270d23"])
        rows = ["0xA0,0x01,Write", "0xA1,0x02,Read", "0xA1,0x03,Read", "0x90,0x04,Write"]
        found = self.messages("Time [s],Packet ID,Address,Data,Read/Write,ACK/NAK\n"
                              + lines(lambda index, row: f"0.00{index},,{row},ACK", rows))
        self.assertEqual([(message["address"], message["hex"]) for message in found],
                         [("0xa0", "01"), ("0xa0", "0203"), ("0x90", "04")])

    def test_a_table_is_read_as_spreadsheets_save_it(self):
        table = "Export of the meter\n\nZeit;Richtung;Daten;Notiz\n" + lines(
            lambda index, data: f"{45356.5 + index / 86400:.10f};{'TR'[index % 2]}X;{data.hex(' ')};\"two\nlines\""
        ).replace(".", ",")
        for content in [table, table.replace("\n", "\r"), table.replace("\n", "\r\n"), table.encode("utf-8-sig")]:
            found = self.messages(content)
            self.assertEqual(column(found, "hex"), HEXES)
            self.assertEqual(column(found, "t")[:2], [1709640000, 1709640001])
        self.check(lines(lambda index, data: data.hex() + "\r" * (index % 2)).replace("\r\n", "\r", 1))

    def test_a_date_with_two_readings_is_a_doubt_if_it_changes(self):
        table = "time,data\n" + lines(lambda index, data: f"3/{index + 1}/2024 12:00:00,{data.hex()}")
        self.check(table, code=1)
        self.assertIn("--date-order", self.remarks)
        self.assertEqual(self.messages(table, "--date-order", "mdy")[4]["t"], 1709640000)


class Encodings(Log):
    def test_bits_are_packed(self):
        for write in [lambda _, data: bits(data), lambda index, data: f"{index} " + " ".join(f"{byte:08b}" for byte in data),
                      lambda _, data: f"10:11:01 Received RCSwitch: protocol=1 data='{bits(data)}'", lambda _,
                      data: ", ".join(f"0b{byte:08b}" for byte in data),
                      lambda _, data: f"codes     : {{{8 * len(data)}}}{data.hex()}"]:
            self.check(lines(write))
        self.check("time,data\n" + lines(lambda index, data: f"{index},{bits(data)}"))
        self.check(lines(lambda _, data: f"RX {data.hex(' ')} flags {data[2]:08b}"))

    def test_bits_that_do_not_fill_a_byte_get_zeros(self):
        for log in ["1010111111101\n0000000000011\n", "[00] {13} af e8 : 10101111 11101\n[01] {13} 00 18 : 00000000 00011\n",
                    "{13}afe8, {13}0018\n"]:
            self.check(log, hexes=["afe8", "0018"])
            self.assertIn("13 bits", self.remarks)

    def test_base64_is_found_among_other_values(self):
        for write in [lambda _, data: b64(data), lambda index,
                      data: f"10:11:{index:02} {'TR'[index % 2]}X data={b64(data)} rssi=-67",
                      lambda index,
                      data: json.dumps({"dev_eui": f"70B3D57ED000123{index % 2}", "frm_payload": b64(data),
                                        "f_cnt": index}).replace("/", "\\/")]:
            self.check(lines(write))
        self.check(lines(lambda _, data: base64.urlsafe_b64encode(data).decode().rstrip("=")), "--encoding", "base64")
        self.check(lines(lambda index, data: f"session={b64(bytes([index]) * 2 + data[:7].ljust(7))} RX {data.hex(' ')}"))

    def test_pulse_lengths_give_bits(self):
        def train(data, leader, zero, one, end):
            exact = leader + [length for bit in bits(data) for length in (one if bit == "1" else zero)] + end
            return [round(length * RNG.uniform(0.9, 1.1)) for length in exact]

        def signed(lengths, first=1):
            return [str(length * first * (-1) ** index) for index, length in enumerate(lengths)]

        def esphome(texts):
            return (f"[10:00:01][D][remote.raw:028]: Received Raw: {', '.join(texts[:41])}, \n"
                    f"[10:00:01][D][remote.raw:041]:   {', '.join(texts[41:])}")

        distance, width, both = ([9000, 4500], [560, 560], [560, 1690], [560]), ([2400, 600], [600, 600], [1200, 600],
                                                                                 []), ([9300], [300, 900], [900, 300], [])
        for write in [lambda _,
                      data: f"uint16_t rawData[99] = {{{str(train(data, *distance))[1:-1]}}};  // UNKNOWN 1A2B3C4D",
                      lambda _, data: esphome(signed(train(data, *distance))), lambda _,
                      data: esphome(signed(train(data, *distance), -1)),
                      lambda _, data: "data: " + " ".join(map(str, train(data, *width)[:-1])), lambda _, data: "Raw data: "
                      + ",".join(map(str, train(data, *both))),
                      lambda _,
                      data: "".join(f"{('pulse', 'space')[index % 2]} {length}\n" for index,
                                    length in enumerate(train(data, *distance))) + "space 90000"]:
            self.check(lines(write))

    def test_pulses_of_another_code_are_named_and_not_guessed(self):
        self.messages(lines(lambda *_: str([RNG.choice([889, 1778]) for _ in range(40)])), code=3)
        self.assertIn("pulse lengths", self.remarks)

    def test_zstd_and_xz_are_unpacked_and_their_damage_is_said(self):
        capture = (CAPTURES / "dns.pcap").read_bytes()
        truth = self.messages(capture)
        for tool in ["zstd", "xz"]:
            packed = shell(tool, capture[:1000]) + shell(tool, capture[1000:])
            self.assertEqual(self.messages(packed), truth)
            self.assertIn(f"read as: {tool}, pcap", self.remarks)
            for damaged, text in [(packed[:-2], "ends in the middle"), (packed + b"something else than that", "is damaged")]:
                self.messages(damaged, code=1)
                self.assertIn(text, self.remarks)
        self.messages(shell("zstd --long=28", capture), code=3)
        self.assertIn("128 MiB, the limit", self.remarks)

    def test_a_file_may_unpack_to_8_mib_or_to_1000_times_its_size(self):
        line = b"55aa0102\n# " + b"-" * (2 ** 16 - 12) + b"\n"
        for tool in ["zstd", "xz -1"]:
            self.assertEqual(len(self.messages(shell(tool, line * 128))), 128)
            self.messages(shell(tool, line * 128 + b"55\n"), code=1)
            self.assertIn("the limit of expansion", self.remarks)
        self.assertEqual(len(self.messages(shell("gzip -1", line * 129))), 129)


class Framing(Log):
    @staticmethod
    def pieces(data, size):
        return [data[offset:offset + size] for offset in range(0, len(data), size)]

    def test_pieces_are_joined_and_frames_are_split(self):
        bodies = [RNG.randbytes(size) for size in [30, 4, 51, 30, 17, 44, 9, 30, 62, 25]]
        with_length = [b"\x55\xaa\1" + struct.pack("<H", len(body)) + body + b"\x16" for body in bodies]
        with_crc = [b"\xeb\x90" + body + struct.pack(">H", binascii.crc_hqx(body, 0xffff)) for body in bodies]
        with_sum = [b"\x68" + bytes([len(body)]) + body + bytes([sum(body) % 256]) for body in bodies]
        for frames in [with_length, with_crc, with_sum]:
            for pieces in [[piece for frame in frames for piece in self.pieces(frame, 20)],
                           self.pieces(b"".join(frames), 32),
                           [b"".join(frames[index:index + 2]) for index in range(0, 10, 2)],
                           self.pieces(b"".join(frames), 1)]:
                log = lines(lambda _, piece: "RX: " + piece.hex(" "), pieces)
                self.check(log, hexes=[frame.hex() for frame in frames])
                self.check(log, "--keep-lines", hexes=[piece.hex() for piece in pieces])

    def test_a_lost_piece_spoils_only_its_frame(self):
        frames = [b"\x55\xaa" + bytes([size]) + RNG.randbytes(size) for size in range(41, 51)]
        pieces = [piece for frame in frames for piece in self.pieces(frame, 20)]
        del pieces[4]
        self.check(lines(lambda _, piece: piece.hex(), pieces),
                   hexes=[data.hex() for data in frames[:1] + pieces[3:5] + frames[2:]])
        self.assertIn("2 x bytes that fit no frame", self.remarks)

    def test_whole_messages_that_take_turns_are_not_joined(self):
        def with_xor(data):
            return data + bytes([data[0] ^ data[1] ^ data[2] ^ data[3]])

        turns = [with_xor(bytes([*(b"\xaa\x55", b"\xbb\x66")[index % 2], 6, RNG.randrange(256)])) for index in range(40)]
        self.check(lines(lambda _, data: data.hex(), turns), hexes=[data.hex() for data in turns])

    def test_a_message_that_is_logged_twice_counts_once(self):
        def nrf_connect(index, data):
            first, second = [("Data written to", "sent"), ("Notification received from", "received")][index % 2]
            return (f"I\t09:14:{index:02}.250\t{first} 0000fff4-0000-1000-8000-00805f9b34fb, "
                    f"value: (0x) {data.hex('-')}\nA\t09:14:{index:02}.251\t\"(0x) {data.hex('-')}\" {second}")

        for write in [nrf_connect, lambda index, data: f"queue {data.hex(' ')}\n{'TR'[index % 2]}X {data.hex(' ')}",
                      lambda index, data: "\n".join([f"10:00:{index:02}.125 {'TR'[index % 2]}X {data.hex(' ')}"] * 2)]:
            self.check(lines(write))
            self.assertIn("12 x a message that was logged twice", self.remarks)
            self.assertEqual(column(self.messages(lines(write)), "direction"), ["c2s", "s2c"] * 6)

    def test_a_repetition_by_the_device_and_an_equal_response_stay(self):
        for form in ["TX {0}\nRX {0}", "RX {0}\nRX {0}"]:
            self.check(lines(lambda _, data: form.format(data.hex(" "))),
                       hexes=[digits for digits in HEXES for _ in range(2)])


if __name__ == "__main__":
    unittest.main()
