"""Answers come while a pipe is still open. bench/inputs/large_inputs.py measures rates and memory."""
import json
import os
import select
import signal
import socket
import unittest
from subprocess import PIPE

from harness import CAPTURES, TROUPE, InFolder, read, shell, troupe


class Streams(InFolder):
    def feed(self, content, *arguments):
        process = self.start(TROUPE, *arguments, "-", stdin=PIPE, stdout=PIPE, bufsize=0)
        process.stdin.write(content)
        return process

    def test_a_flow_is_named_once_and_before_the_stream_ends(self):
        first = shell(f"editcap -F pcap -r {CAPTURES}/modbus_poll.pcap - 1-10")
        rest = shell(f"editcap -F pcap -r {CAPTURES}/modbus_poll.pcap - 11-30")[24:]
        process = self.feed(first, "classify", "--format", "jsonl")
        self.assertEqual(json.loads(process.stdout.readline())["label"], "Modbus")
        self.assertEqual(process.communicate(rest)[0], b"")
        self.assertEqual(process.returncode, 0)

    def test_a_signal_ends_a_live_stream_with_a_report_of_everything(self):
        log = "".join(f"Tx: 55 aa {index:02x} 01\nRx: 55 aa {index:02x} 81 00\n" for index in range(10))
        for content, summary in [((CAPTURES / "ntp.pcap").read_bytes(), b"read as: pcap"), (log.encode(), b"read as: hex log, 20 lines")]:
            process = self.feed(content, "discover")
            self.assertTrue(any(b"So far" in line for line in process.stdout))
            process.send_signal(signal.SIGINT)
            self.assertIn(summary, process.stdout.read())
            self.assertEqual(process.wait(), 0)

    def test_a_file_with_more_flows_than_fit_into_memory_is_named_whole(self):
        capture = shell(f"editcap -F pcap -r {CAPTURES}/ntp.pcap - 1")
        with open("many.pcap", "wb") as file:
            file.writelines([capture[:24]] + [capture[24:].replace(b"\x7f\0\0\1", host.to_bytes(4), 1) for host in range(70_000)])
        self.assertEqual(troupe("classify", "--format", "jsonl", "many.pcap").stdout.count('"label":"NTP"'), 70_000)

    def test_a_stream_that_is_no_capture_is_rejected(self):
        process = self.feed(bytes(100), "classify")
        process.communicate()
        self.assertEqual(process.returncode, 3)

    @unittest.skipUnless(os.geteuid() == 0, "capturing needs root")
    def test_an_interface_is_captured_until_a_signal(self):
        query = bytes.fromhex(read(CAPTURES / "dns.pcap").messages[0]["hex"])
        with socket.socket(type=socket.SOCK_DGRAM) as sender:
            sender.bind(("127.0.0.1", 0))
            process = self.start(TROUPE, "classify", "--interface", "lo", "--filter", f"udp port {sender.getsockname()[1]}", stdout=PIPE)
            while not select.select([process.stdout], [], [], 0.05)[0]:
                sender.sendto(query, sender.getsockname())
        process.send_signal(signal.SIGINT)
        self.assertRegex(process.stdout.read().decode(), r"(?s) DNS .*read as: live capture")
        self.assertEqual(process.wait(), 0)
        self.assertIn("pcap-filter", troupe("classify", "-i", "lo", "--filter", "no such words").stderr)
        self.assertIn("ip link", troupe("classify", "-i", "nowhere0").stderr)


if __name__ == "__main__":
    unittest.main()
