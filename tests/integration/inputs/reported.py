"""Forms of logs and exports that were once misread, filled with made-up messages."""
import base64
import json
import random
import struct
import unittest

from capped import write
from first_screen import hex_log, pcap, udp
from harness import InFolder, column, read, shell, troupe


def with_sum(body):
    return body + bytes([sum(body) % 256])


RNG = random.Random(1)
MESSAGES = [with_sum(struct.pack(">BHB", 0x6d, 190 + 7 * index, RNG.randrange(30, 70))) for index in range(12)]
CAN_FRAMES = [([0x11b, 0x2c6, 0x3e0][index % 3], struct.pack("<HxBxxBB", RNG.randrange(999), RNG.randrange(256), index, 9))
              for index in range(24)]


def log_of(row, messages=MESSAGES, end="\n"):
    return "".join(row(index, data) + end for index, data in enumerate(messages))


def can_log(row, end="\n"):
    return log_of(lambda index, frame: row(index, *frame), CAN_FRAMES, end)


def tab_columns(first_time):
    return "Ch\tCounter\tT/R\tTime\tCAN ID\tLen\tData\n" + can_log(lambda index, can_id, data: (
        f"1\t{70 + index}\tRX\t{first_time + 11 * index}\t0x{can_id:08x}\t8\t0x{data.hex(' ')} "))


def bits(data, separator=""):
    return separator.join(f"{byte:08b}" for byte in data)


def pulses(index, data):
    rng = random.Random(index)
    lengths = [3400, 1700, *(length for bit in bits(data) for length in (450, 1280 if bit == "1" else 420)), 450]
    return f"uint16_t rawData[{len(lengths)}] = {{{', '.join(str(each + rng.randint(-25, 25)) for each in lengths)}}};"


def vector_log(base, rows):
    date = "Fri Feb 7 09:00:00.000 am 2025"
    return (f"date {date}\nbase {base}  timestamps absolute\ninternal events logged\nBegin Triggerblock {date}\n"
            + log_of(lambda index, row: f"   {(index + 1) / 100:.6f} {row}", rows) + "End TriggerBlock\n")


class WithInputs(InFolder):
    def output(self, *arguments):
        done = troupe(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def assert_gives(self, content, messages=MESSAGES, group="input"):
        """Returns the rows of `troupe messages`, and leaves the content in the file "input"."""
        rows = read(write("input", content)).messages
        self.assertEqual([(row["group"], row["hex"]) for row in rows], [(group, data.hex()) for data in messages])
        return rows

    def assert_gives_can(self, content, frames=CAN_FRAMES):
        """Returns the times."""
        rows = read(write("input", content)).messages
        self.assertEqual([(row["group"], row["hex"]) for row in rows],
                         [(f"CAN/{can_id:#x}", data.hex()) for can_id, data in frames])
        return column(rows, "t")

    def assert_checksum(self, pattern, count):
        rules = json.loads(self.output("checksum", "--json", "input"))
        self.assertEqual((sum(column(rules, "right")), sum(column(rules, "wrong"), [])), (count, []))
        for rule in rules:
            self.assertRegex(rule["name"] + rule["parameters"], pattern)


class Reported(WithInputs):
    def test_bits_are_no_hex_digits(self):
        self.assert_gives(log_of(lambda _, data: f"[00] {{40}} {data.hex(' ')} : {bits(data, ' ')}"))
        self.assert_gives(log_of(lambda _, data: bits(data)))
        self.assert_checksum("SUM-8", len(MESSAGES))

    def test_quoted_base64_is_the_message_and_the_time_beside_it_is_none(self):
        messages = [data for _, data in CAN_FRAMES]
        self.assert_gives(log_of(lambda index, data: (
            f"report: {{ '17': '{base64.b64encode(data).decode()}', t: {1738900000 + 20 * index} }}"), messages), messages)

    def test_lengths_of_infrared_pulses_are_bits(self):
        self.assert_gives(log_of(pulses))

    def test_a_capture_may_be_packed_with_zstd(self):
        self.assert_gives(shell("zstd", pcap(udp(7300, data) for data in MESSAGES)), group="UDP/7300")

    def test_the_kernel_addresses_of_usbmon_are_no_messages(self):
        rows = self.assert_gives(log_of(lambda index, data: (
            f"ffff9c0412ab3c00 {520000100 + 9000 * index} S Ii:3:007:1 -115:8 5 <\n"
            f"ffff9c0412ab3c00 {520008000 + 9000 * index} C Ii:3:007:1 0:8 5 = {data.hex(' ', -4)}")), group="USB/3.7.1")
        self.assertEqual(set(column(rows, "direction")), {"s2c"})

    def test_a_notification_that_nrf_connect_logs_twice_counts_once(self):
        rows = self.assert_gives(log_of(lambda index, data: (
            "I\t{0}\tNotification received from 0000ffe1-0000-1000-8000-00805f9b34fb, value: {1}\n"
            'A\t{0}\t"{1}" received').format(f"16:30:{index:02}.125", "(0x) " + data.hex("-").upper())))
        self.assertEqual(set(column(rows, "direction")), {"s2c"})

    def test_a_trace_of_pcan_has_identifiers_and_milliseconds(self):
        times = self.assert_gives_can(";$FILEVERSION=1.1\n;$STARTTIME=45695.25\n;\n" + can_log(lambda index, can_id, data: (
            f"{index + 1:6}){2 + 5.3 * index:12.1f}  Rx         {can_id:04X}  8  {data.hex(' ').upper()} ")))
        self.assertAlmostEqual(times[1] - times[0], 0.0053, places=5)

    def test_the_only_byte_with_a_prefix_is_not_lost(self):
        self.assert_gives_can(tab_columns(6_400_000))

    def test_vector_logs_in_decimal_and_with_both_kinds_of_frames(self):
        values = [41, 210, 7, 42]
        self.assert_gives_can(vector_log("dec", [f"1  512             Rx   d 3 19 {value} 64" for value in values]),
                              [(0x200, bytes([19, value, 64])) for value in values])
        data = bytes(range(0x21, 0x2d))
        flexible = (f"CANFD   1 Rx        2A1 {'':33} 1 0 9 12 {data.hex(' ').upper()}   104000  220   303000 "
                    "b80012ef 46500250 4b140250 20011736 2001040d")
        self.assert_gives_can(vector_log("hex", [flexible] * 6), [(0x2a1, data)] * 6)
        self.assert_gives_can(vector_log("hex", ["1  200             Rx   d 2 13 05", flexible] * 2),
                              [(0x200, b"\x13\5"), (0x2a1, data)] * 2)

    def test_the_names_that_saleae_gives_to_characters_are_bytes(self):
        names = {" ": "' '", ",": "COMMA", "\0": "'0'", "\r": r"\r", "\n": r"\n"}
        texts = [f"GO X,{number}\0\r\n" for number in (4, 5, 6)]
        self.assert_gives("Time [s],Value,Parity Error,Framing Error\n" + "".join(
            f"{second + offset / 1000:.6f},{names.get(sign, sign)},,\n"
            for second, text in enumerate(texts) for offset, sign in enumerate(text)), map(str.encode, texts))

    def test_devices_on_i2c_are_apart(self):
        writes = [(0, "0x23", "0211"), (1, "0x5a", "e407"), (0, "0x23", "0213"), (1, "0x5a", "e409")]
        for heading, form in [
                ("Time [s],Packet ID,Address,Data,Read/Write,ACK/NAK\n",
                 "0.{0}00000,{0},{1},0x{2},Write,ACK\n0.{0}00100,{0},{1},0x{3},Write,ACK\n"),
                ('name,type,start_time,duration,"ack","address","read","data"\n',
                 '"I2C","start",0.{0}00000,2e-08,,,,\n"I2C","address",0.{0}00010,9e-05,true,{1},false,\n'
                 '"I2C","data",0.{0}00100,9e-05,true,,,0x{2}\n"I2C","data",0.{0}00200,9e-05,true,,,0x{3}\n'
                 '"I2C","stop",0.{0}00400,2e-08,,,,\n')]:
            table = "".join(form.format(index, device, data[:2], data[2:]) for index, (_, device, data) in enumerate(writes))
            rows = read(write("bus.csv", heading + table)).messages
            self.assertEqual([(row["flow"], row["address"], row["hex"]) for row in rows], writes)

    def test_the_days_of_a_spreadsheet_are_no_seconds(self):
        rows = self.assert_gives("time,direction,data,comment\n" + log_of(
            lambda index, data: f"{45695.375 + index / 86400:.10f},RX,{data.hex(' ')},the tank reports"))
        self.assertEqual(column(rows, "t")[:2], [1738918800, 1738918801])

    def test_a_number_in_a_remark_is_no_byte_or_is_in_doubt(self):
        log = log_of(lambda _, data: f"RX {data.hex(' ')}", MESSAGES[:3]).rstrip()
        self.assert_gives(log + " 41 degrees\n", MESSAGES[:3])
        self.assertIn("line 3: its last number may be data", troupe("messages", write("input", log + " 41 pears\n")).stderr)

    def test_pieces_of_a_frame_are_joined(self):
        rng = random.Random(2)
        frames = [with_sum(struct.pack(">I", 0xb44b032a) + struct.pack("<21H", *rng.choices(range(3800, 3850), k=21)))
                  for _ in range(10)]
        self.assert_gives("".join(
            f"[08:15:{2 * index:02}][D][ble:87]: Notification received: {piece.hex('.').upper()} ({len(piece)})\n"
            for index, frame in enumerate(frames) for piece in (frame[:20], frame[20:40], frame[40:])), frames)
        self.assert_checksum("SUM-8", 10)
        self.assert_gives(hex_log(frames), frames)


if __name__ == "__main__":
    unittest.main()
