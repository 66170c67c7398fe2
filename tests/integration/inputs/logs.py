"""Real tools write known messages, and Troupe must read the same ones. It prints how each log was read."""
import csv
import io
import logging
import os
import pathlib
import socket
import subprocess
import sys
import unittest

import can
import serial

from harness import CAPTURES, InFolder, column, read, shell, troupe

# Some have text that looks like hex digits, rows that repeat, or the length of a full row.
BODIES = [b"\1\3", b"ab cd ef 01 23 45 67", bytes(70), b"\"'\\\n,\xff", bytes(range(100, 113)), b"\x10\x20\x30", b"cafe", b"\x80"]
MESSAGES = [b"\x55\xaa" + bytes([len(body)]) + body for body in BODIES]
DIRECTIONS = ["c2s", "s2c"] * 4
TIMES = [0.25 * index for index in range(8)]
ROWS = list(zip(MESSAGES, [0, 1] * 4, TIMES))


def each(command):
    return b"".join(shell(command, message) for message in MESSAGES)


def lines(write):
    return "".join(write(*row) + "\n" for row in ROWS)


def byte_rows(write):
    return "".join(write(byte, side, time + index / 960) + "\n" for data, side, time in ROWS for index, byte in enumerate(data))


def uart_samples():
    """Two wires with four samples for each bit."""
    samples = bytearray()
    for data, side, _ in ROWS:
        bits = [1] * 60 + [bit for byte in data for bit in [0, *(byte >> shift & 1 for shift in range(8)), 1]]
        samples += bytes(3 ^ (1 - bit) << side for bit in bits for _ in range(4))
    return bytes(samples) + b"\3" * 100


class Logs(InFolder):
    def check(self, title, content, messages=MESSAGES, directions=None, times=None):
        """`times` is True where the tool has taken them from its clock."""
        with self.subTest(title):
            found, remarks = read(self.keep(title, content))
            print(f"\n  {title}: {remarks.split('read as: ')[1].strip()}", end="", file=sys.stderr)
            self.assertEqual(column(found, "hex"), [message.hex() for message in messages])
            self.assertEqual(column(found, "direction"), directions or ["c2s"] * len(messages))
            self.assertIn("with times" if times else "no times", remarks)
            for message, time in zip(found, times if isinstance(times, list) else []):
                self.assertAlmostEqual(message["t"] - found[0]["t"], time - times[0], places=4)

    def test_dumps_of_single_messages_are_read(self):
        for command in ["xxd", "xxd -g1 -u", "xxd -c8 -g4", "xxd -p -c256", "hexdump -C", "hexdump", "od -Ax -tx1z", "od -tx1",
                        "od -An -tu1 -v -w256", "cat > frame; xxd -i frame"]:
            self.check(command, each(command))

    def test_a_log_in_wide_text_is_rejected_and_never_taken_for_a_recording(self):
        for encoding, named in [("UTF-16", "UTF-16"), ("UTF-32", "UTF-32"), ("UTF-16BE", "ENCODING"), ("UTF-32LE", "ENCODING")]:
            pathlib.Path("wide.log").write_bytes(shell(f"iconv -t {encoding}", each("xxd")))
            for command in ["messages"], ["messages", "--framing", "end=0a00"], ["detect"]:
                done = troupe(*command, "wide.log")
                self.assertEqual(done.returncode, 3, done.stderr)
                self.assertIn(f"wide.log: line 1 is not UTF-8; convert the file with `iconv -f {named} -t UTF-8`", done.stderr)
            self.check(f"{encoding}, converted", shell(f"iconv -f {encoding} -t UTF-8 wide.log"))

    def test_a_file_of_wide_text_in_a_folder_is_named_and_is_no_message(self):
        os.mkdir("folder")
        for index, message in enumerate(MESSAGES):
            pathlib.Path(f"folder/{index}.txt").write_text(message.hex(" "), encoding="utf-8" if index else "utf-16")
        done = troupe("messages", "folder")
        self.assertEqual(len(done.stdout.splitlines()), len(MESSAGES) - 1)
        self.assertIn("iconv -f", done.stderr)
        self.assertIn("iconv -f", troupe("detect", "folder", CAPTURES / "postgresql.pcap").stderr)

    def test_a_log_may_have_any_bytes_beside_its_messages(self):
        log = b"".join(b"K\xfchler RX " + message.hex(" ").encode() + b"\n" for message in MESSAGES)
        self.assertEqual(column(read(self.keep("stray bytes", log)).messages, "hex"), [message.hex() for message in MESSAGES])

    def test_a_dump_of_a_whole_recording_is_cut_at_its_start_mark(self):
        self.check("hexdump -C of a recording", shell("hexdump -C", b"".join(MESSAGES)))

    def test_dumps_of_packets_give_the_messages_of_their_capture(self):
        for capture, transport in [("modbus_poll", "tcp"), ("dns", "udp")]:
            shell(f"tshark -r {CAPTURES}/{capture}.pcap -c 30 -Y {transport} -w part.pcap")
            truth = read("part.pcap").messages
            table = f"tshark -T fields -E header=y -e frame.time_epoch -e {transport}.stream -e {transport}.srcport -e {transport}.payload"
            for command, has_times in [("tshark -x", False), ("tshark -x -P", True), ("tshark -T json", True), ("tshark -T json -x", True),
                                       ("tshark -T jsonraw", False), ("tshark -T ek -x", True), (table, True), ("tcpdump -n -X", True),
                                       ("tcpdump -n -tt -xx", True)]:
                self.check(f"{command[:19]} ({capture})", shell(command + " -r -", pathlib.Path("part.pcap").read_bytes()),
                           [bytes.fromhex(digits) for digits in column(truth, "hex")], column(truth, "direction"),
                           has_times and column(truth, "t"))

    def test_a_followed_stream_has_directions_by_indentation(self):
        truth = [message for message in read(CAPTURES / "modbus_poll.pcap").messages if message["flow"] == 0]
        self.check("tshark -z follow,tcp,hex", shell(f"tshark -r {CAPTURES}/modbus_poll.pcap -qz follow,tcp,hex,0"),
                   [bytes.fromhex(digits) for digits in column(truth, "hex")], column(truth, "direction"))

    def relay(self, command):
        """Sends the messages in turn through a program between its standard streams and a socket."""
        with socket.create_server(("127.0.0.1", 0)) as server:
            process = self.start("bash", "-c", command.format(server.getsockname()[1]), stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
            with server.accept()[0] as peer:
                for request, response in zip(MESSAGES[::2], MESSAGES[1::2]):
                    process.stdin.write(request)
                    peer.recv(256)
                    peer.sendall(response)
                    process.stdout.read(256)
        process.communicate(timeout=30)
        return pathlib.Path("log").read_bytes()

    def test_logs_of_relays_and_tracers_have_directions_and_times(self):
        for options in ["-x", "-x -v"]:
            self.check("socat " + options, self.relay(f"socat {options} - TCP:127.0.0.1:{{}} 2> log"), directions=DIRECTIONS, times=True)
        client = "import os, socket\ns = socket.create_connection((\"127.0.0.1\", {}))\nwhile d := os.read(0, 99): s.send(d); os.write(1, s.recv(99))"
        for options in ["-tt", "-ttt -xx", "-tt -e read=3 -e write=3"]:
            log = self.relay(f"strace -o log -s 99 -e trace=sendto,recvfrom {options} {sys.executable} -c '{client}'")
            self.check("strace " + options, log, directions=DIRECTIONS, times=True)

    def test_the_trace_of_curl_is_read(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            process = self.start("curl", "-so", "body", "--noproxy", "*", "--trace", "log", "--trace-time", f"127.0.0.1:{server.getsockname()[1]}")
            with server.accept()[0] as peer:
                messages = [peer.recv(999), b"HTTP/1.0 200 OK\r\n", b"\r\n", MESSAGES[1]]
                peer.sendall(b"".join(messages[1:]))
        process.wait(30)
        self.check("curl --trace", pathlib.Path("log").read_bytes(), messages, ["c2s"] + ["s2c"] * 3, True)

    def test_logs_of_python_are_read(self):
        self.check("Python bytes", lines(lambda data, *_: repr(data)))
        self.check("Python lists", repr([list(data) for data in MESSAGES]))
        formatter = logging.Formatter("%(asctime)s %(message)s")
        self.check("Python logging", lines(lambda data, side, time: formatter.format(logging.makeLogRecord(
            {"msg": f"{('sent', 'received')[side]} {data.hex(':')}", "created": 17e8 + time, "msecs": time % 1 * 1000}))), MESSAGES, DIRECTIONS, TIMES)
        table = io.StringIO()
        csv.writer(table).writerows([("Time", "Direction", "Data")] + [(time, ("OUT", "IN")[side], ", ".join(map(hex, data))) for data, side, time in ROWS])
        self.check("Python csv", table.getvalue(), MESSAGES, DIRECTIONS, TIMES)

    def test_the_spy_of_pyserial_is_read(self):
        device, terminal = os.openpty()
        with serial.serial_for_url(f"spy://{os.ttyname(terminal)}?file=log") as port:
            for request, response in zip(MESSAGES[::2], MESSAGES[1::2]):
                port.write(request)
                os.write(device, response)
                port.read(len(response))
        port.formatter.output.close()
        self.check("pySerial spy://", pathlib.Path("log").read_bytes(), MESSAGES, DIRECTIONS, True)

    def test_logs_of_can_are_grouped_by_identifier(self):
        frames = [data[:8] for data in MESSAGES]
        for name in ["can.log", "can.asc", "can.txt"]:
            with can.Logger(name) as writer:
                for data, side, time in ROWS:
                    writer(can.Message(17e8 + time, (0x123, 0x18feef00)[side], bool(side), data=data[:8]))
        for title, command in [("python-can candump", "cat can.log"), ("python-can ASC", "cat can.asc"), ("python-can Printer", "cat can.txt"),
                               ("can-utils log2long", "log2long < can.log"), ("can-utils log2asc", "log2asc vcan0 < can.log")]:
            self.check(title, shell(command + " | tee frames"), frames, None, TIMES)
            self.assertEqual(column(read("frames").messages, "group"), ["CAN/0x123", "CAN/0x18feef00"] * 4)

    def test_bytes_that_sigrok_decodes_are_joined(self):
        pathlib.Path("wires").write_bytes(uart_samples())
        sigrok = "sigrok-cli -i wires -I binary:samplerate=38400:numchannels=2 -P uart:baudrate=9600:"
        self.check("sigrok-cli with sample numbers", shell(sigrok + "tx=0 --protocol-decoder-samplenum"), MESSAGES[::2])
        self.check("sigrok-cli with data only", shell(sigrok + "tx=0:rx=1 -A uart=rx-data:tx-data"))
        self.check("sigrok-cli with two decoders", shell(sigrok + "rx=0 -P uart:baudrate=9600:rx=1 -A uart=rx-data --protocol-decoder-samplenum | sort -n"),
                   directions=DIRECTIONS)

    def test_documented_forms_of_tools_that_cannot_run_here_are_read(self):
        def escaped(byte):
            return chr(byte).replace('"', '""') if 32 <= byte < 127 else f"\\x{byte:02X}"

        for title, content, directions, times in [
            ("Saleae Logic 1", "Time [s],Value,Parity Error,Framing Error\n" + byte_rows(lambda byte, _, time: f"{time:.9f},0x{byte:02X},,"), None, TIMES),
            ("Saleae Logic 2", 'name,type,start_time,duration,"data"\n' + byte_rows(
                lambda byte, side, time: f'"Async Serial{" [1]" * side}","data",{time},0.001,"{escaped(byte)}"'), DIRECTIONS, TIMES),
            ("Saleae I2C", "Time [s],Packet ID,Address,Data,Read/Write,ACK/NAK\n" + byte_rows(
                lambda byte, side, time: f"{time},{int(time * 4)},0x40,0x{byte:02X},{('Write', 'Read')[side]},ACK"), DIRECTIONS, TIMES),
            ("PulseView", byte_rows(lambda byte, side, time: f"{int(time * 1e6)}-{int(time * 1e6) + 800} UART: {'TR'[side]}X data: {byte:02X}"), DIRECTIONS, None),
            ("ESPHome", lines(lambda data, side, time: f"\x1b[0;36m[10:20:{time:06.3f}][D][uart_debug:114]: {'><'[side] * 3} {data.hex(':')}\x1b[0m"), DIRECTIONS, TIMES),
            ("Arduino monitor", lines(lambda data, side, time: f"10:20:{time:06.3f} -> {'TR'[side]}x: " + " ".join(f"{byte:X}" for byte in data)), DIRECTIONS, TIMES),
            ("nRF Connect", lines(lambda data, side, time: f"I\t10:20:{time:06.3f}\t{('Data written to', 'Notification received from')[side]} "
                                  f"0000ffe1-0000-1000-8000-00805f9b34fb, value: (0x) {data.hex('-')}"), DIRECTIONS, TIMES),
            ("libmodbus", lines(lambda data, side, _: "".join(("[%02X]", "<%02X>")[side] % byte for byte in data)), DIRECTIONS, None),
            ("Wireshark C arrays", lines(lambda data, side, _: f"char peer{side}_0[] = {{ /* Packet 12 */\n{shell('xxd -i -c8', data).decode().rstrip()} }};"), DIRECTIONS, None),
        ]:
            self.check("documented: " + title, content, MESSAGES, directions, times)


if __name__ == "__main__":
    unittest.main()
