"""Logs and exports that were once misread. They are outside of the repository."""
import json
import sys
import unittest

from harness import ROOT, InFolder, column, read, troupe

REPORTS = ROOT.parent / "shared/data/reports"


class Reported(InFolder):
    def test_each_gives_its_groups_and_its_first_message_without_a_warning(self):
        for path, groups, count, first in [
            ("logs/bits-plain/input.txt", ["input"], 10, "5c00d1305d"),
            ("logs/bits-radio-rows/input.txt", ["input"], 10, "b300be39aa"),
            ("logs/base64-in-log/input.txt", ["input"], 10, "0914000a14000251"),
            ("logs/infrared-timings/input.txt", ["input"], 8, "8e00d03c9a"),
            ("logs/capture-zstd/input.pcap.zst", ["UDP/7100"], 12, "4400d63751"),
            ("logs/usbmon-text/input.txt", ["USB/2.5.1"], 10, "0621000000c0230a"),
            ("logs/can-pcan-trace/input.trc", ["CAN/0x1a4", "CAN/0x2b0", "CAN/0x3c8"], 24, "a00000500000007f"),
            ("logs/can-tab-columns/input.log", ["CAN/0x132", "CAN/0x24e"], 20, "5d0100ce00000093"),
            ("logs/echo-nrf-connect/input.txt", ["input"], 12, "a70300e737c8"),
            ("files/asc-can-fd/only_fd.asc", ["CAN/0x123"], 6, "0102030405060708090a0b0c"),
            ("files/saleae-ascii/uart.csv", ["uart"], 3, "53455420412c31000d0a"),
        ]:
            with self.subTest(path):
                found = read(REPORTS / path).messages
                self.assertEqual((sorted(set(column(found, "group"))), len(found), found[0]["hex"]), (groups, count, first))
                self.assertEqual({len(digits) for digits in column(found, "hex")}, {len(first)})

    def test_vector_logs_in_decimal_and_with_both_kinds_of_frames(self):
        self.assertEqual([(message["group"], message["hex"])
                          for message in read(REPORTS / "files/asc-base-dec/bus.asc").messages],
                         [("CAN/0x100", digits) for digits in ["11223344", "11c83344", "11053344", "12233445"]])
        self.assertEqual([(message["group"], len(message["hex"]))
                          for message in read(REPORTS / "files/asc-can-fd/bus.asc").messages],
                         [("CAN/0x100", 4), ("CAN/0x123", 24)] * 2)

    def test_devices_on_i2c_are_apart(self):
        for name in ["logic1.csv", "logic2.csv"]:
            found = read(REPORTS / "files/saleae-i2c-devices" / name).messages
            self.assertEqual([(message["flow"], message["address"], message["hex"]) for message in found],
                             [(0, "0x48", "0160"), (1, "0x76", "f428"), (0, "0x48", "0162"), (1, "0x76", "f42a")])

    def test_times_directions_and_remarks(self):
        self.assertEqual(column(read(REPORTS / "files/csv-serial-date/messages.csv").messages, "t")[:2],
                         [1709640000, 1709640001])
        first, second = column(read(REPORTS / "logs/can-pcan-trace/input.trc").messages, "t")[:2]
        self.assertAlmostEqual(second - first, 0.0047, places=5)
        self.assertTrue(read(REPORTS / "files/log-trailing-number/serial.log").messages[2]["hex"].endswith("6f33"))
        for name in ["echo-nrf-connect", "usbmon-text"]:
            self.assertEqual(set(column(read(REPORTS / "logs" / name / "input.txt").messages, "direction")), {"s2c"})

    def test_the_checksum_is_found_in_bits_and_in_joined_pieces(self):
        self.assertEqual([len(digits)
                          for digits in column(read(REPORTS / "logs/frames-over-lines/input.txt").messages, "hex")],
                         [94] * 10)
        for name in ["bits-plain", "frames-over-lines"]:
            found = json.loads(troupe("checksum", "--format", "json", REPORTS / "logs" / name / "input.txt").stdout)
            self.assertEqual([(checksum["name"], checksum["right"]) for checksum in found], [("SUM-8", 10)], name)

    def test_lines_that_are_whole_messages_stay_as_they_are(self):
        for path in [*REPORTS.glob("logs/*/*.hex"), *REPORTS.parent.glob("field/*/input.hex")]:
            self.assertEqual(column(read(path).messages, "hex"),
                             [bytes.fromhex(line).hex() for line in path.read_text().splitlines()], path)


if __name__ == "__main__":
    if not REPORTS.exists():
        print(f"skipped: {REPORTS} is not here")
        sys.exit(77)
    unittest.main()
