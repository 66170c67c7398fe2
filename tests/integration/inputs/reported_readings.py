"""Questions to `troupe locate` that were once answered wrongly or not at all, filled with made-up messages."""
import binascii
import json
import os
import pathlib
import random
import struct
import unittest
import unittest.mock

from capped import write
from first_screen import hex_log, pcap, udp
from harness import troupe
from reported import WithInputs

RNG = random.Random(1)
LEVELS = [RNG.randrange(100, 900) for _ in range(12)]
# Twelve readings of each load, in tenths
LOADS = [[RNG.randrange(level - 3, level + 4) if first <= row < first + 3 + first % 2 else 0 for row in range(12)]
         for first, level in enumerate([283, 147, 577, 325], 2)]


def timed(messages, period):
    return "".join(json.dumps({"hex": data.hex(), "direction": "c2s", "flow": 0, "t": period * index}) + "\n"
                   for index, data in enumerate(messages))


class Readings(WithInputs):
    def setUp(self):
        super().setUp()
        write("loads.csv", "time,a,b,c,d\n" + "".join(
            ",".join(map(str, [20 * row + 10, *(value / 10 for value in values)])) + "\n"
            for row, values in enumerate(zip(*LOADS))))

    def best(self, readings):
        answers = json.loads(troupe("locate", "input", "--values", readings, "--json").stdout)
        return [found[0] for found in answers.values() if found]

    def test_switched_loads_are_not_found_in_the_moves_of_a_mouse(self):
        rng = random.Random(2)
        write("input", timed([struct.pack("xbbx", rng.randint(-7, 7), rng.randint(-7, 7)) for _ in range(900)], 0.266))
        answers = self.best("loads.csv")
        self.assertTrue(answers)
        for found in answers:
            self.assertLess(found["confidence"], 0.5, found)
            self.assertGreater(found["p_value"], 0.01, found)

    def test_switched_loads_are_found_in_their_meter(self):
        write("input", timed([struct.pack("<BB4H", 0x44, index, *(load[index // 10] for load in LOADS))
                              for index in range(120)], 2))
        answers = self.best("loads.csv")
        self.assertEqual([(found["offset"], found["p_value"] < 0.05) for found in answers],
                         [(offset, True) for offset in (2, 4, 6, 8)])
        # Now and then a trial has the very level and length of a load.
        self.assertGreaterEqual(sum(found["confidence"] > 0.9 and not found["advice"] for found in answers), 3)

    def test_one_step_cannot_decide_and_the_answer_says_what_to_record(self):
        write("input", timed([bytes([0x44, index >= 50, 7]) for index in range(120)], 2))
        write("readings.csv", "time,lamp\n" + "".join(f"{10 * row + 5},{int(row >= 10)}\n" for row in range(24)))
        done = troupe("locate", "input", "--values", "readings.csv", "--save-hints", "hints")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertRegex(" ".join(done.stdout.split()),
                         r"with 1 step cannot decide.* in \d+ of 128 trials.*at uneven intervals")
        self.assertFalse(pathlib.Path("hints").exists())

    def test_many_uneven_steps_decide(self):
        states = [int(state) for state in "001110100001101111001000111101100010"]
        write("input", timed([bytes([0x44, states[index // 5], 7]) for index in range(5 * len(states))], 2))
        write("readings.csv", "time,lamp\n" + "".join(f"{10 * row + 5},{state}\n" for row, state in enumerate(states)))
        self.assertRegex(self.output("locate", "input", "--values", "readings.csv"), r"(?s) 0 of 128\n.*= lamp")

    def test_a_ramp_is_not_taken_for_a_counter(self):
        write("input", timed([struct.pack(">BH", 0x44, 900 + index) for index in range(120)], 2))
        write("readings.csv", "time,level\n" + "".join(f"{20 * row + 10},{31.4 + 1.37 * row:.2f}\n" for row in range(12)))
        [found] = self.best("readings.csv")
        self.assertGreater(found["p_value"], 0.05)
        self.assertIn("rises and falls", found["advice"])

    def test_a_quiet_device_is_searched_beside_a_busier_one(self):
        rng = random.Random(3)
        write("input", pcap([packet for level in LEVELS for packet in [
            udp(7001, struct.pack("<BBH", 0x31, 2, level)), *(udp(7002, rng.randbytes(6)) for _ in range(4))]]))
        write("readings.csv", "time,volts\n" + "".join(f"{5 * row + 1},{level / 100}\n" for row, level in enumerate(LEVELS)))
        self.assertRegex(self.output("locate", "input", "--values", "readings.csv"),
                         r"--group UDP/7001 .*2:2 = volts le /100")
        self.assertEqual(troupe("locate", "input", "--values", "readings.csv", "--group", "UDP/7002").returncode, 1)

    def by_line(self, first_line, *options):
        write("input", "# a thermometer\n" + hex_log(struct.pack(">BHB", 0x5c, level, 9) for level in LEVELS))
        write("readings.csv", "line,level\n" + "".join(f"{line},{level / 10}\n"
                                                       for line, level in enumerate(LEVELS, first_line)))
        return troupe("locate", "input", "--values", "readings.csv", *options)

    def test_readings_may_name_the_lines_of_their_messages(self):
        for options in [(), ("--time-unit", "ms")]:
            done = self.by_line(2, *options)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("1:2 = level /10", done.stdout)

    def test_a_line_without_a_message_is_named_and_lines_are_not_shifted(self):
        done = self.by_line(1)
        self.assertIn("not used: level: 1 reading for lines in which no message begins, such as line 1", done.stderr)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertEqual(self.by_line(100).returncode, 3)

    def test_beside_times_a_column_line_is_a_quantity(self):
        write("input", timed([struct.pack(">BH", 0x5c, level) for level in LEVELS], 2))
        write("readings.csv", "line,time\n" + "".join(f"{level},{2 * row + 1}\n" for row, level in enumerate(LEVELS)))
        self.assertIn("1:2 = line", self.output("locate", "input", "--values", "readings.csv"))

    def first_by_line(self, messages, values):
        write("input", hex_log(messages))
        write("readings.csv", "line,level\n" + "".join(f"{line},{value}\n" for line, value in enumerate(values, 1)))
        [found] = self.best("readings.csv")
        self.assertGreater(found["confidence"], 0.5, found)
        return found

    def test_a_button_that_looks_like_a_type_hides_no_number(self):
        rng = random.Random(4)
        messages = [bytes([rng.choice([1, 4, 8]), 0x6d, level // 4, rng.randrange(256)]) for level in LEVELS]
        self.assertEqual(self.first_by_line(messages, [level // 4 - 40 for level in LEVELS])["hint"], "2:1 = level -40")

    def test_a_number_is_found_across_the_types_of_text_lines(self):
        write("input", timed([f"{['UP', 'DOWN', 'HOLD'][row % 3]},{level},7\r\n".encode()
                              for row, level in enumerate(LEVELS)], 2))
        write("readings.csv", "line,level\n" + "".join(f"{line},{level / 10}\n" for line, level in enumerate(LEVELS, 1)))
        [found] = self.best("readings.csv")
        self.assertEqual((found["factor"], found["match"]), (0.1, "equal"))

    def test_a_constant_byte_belongs_to_a_number_only_if_it_explains_the_level(self):
        for high, bias, width in [(0x37, -70, 1), (2, 512, 2)]:
            messages = [bytes([0x5c, level // 4, high, 9]) for level in LEVELS]
            found = self.first_by_line(messages, [level // 4 + bias for level in LEVELS])
            self.assertEqual((found["offset"], found["width"]), (1, width), found)

    def test_a_number_in_bcd_is_found_with_all_its_digits(self):
        def in_hex(data):
            return b":" + data.hex().upper().encode() + b"\r\n"

        for high, step, form, offset, width in [("12", 1, bytes, 1, 3), ("123456", -1, bytes, 1, 5),
                                                ("12345678", 1, bytes, 1, 6), ("12", 1, in_hex, 3, 6)]:
            with self.subTest(high=high, width=width):
                numbers = [f"{high}{level:04}" for level in random.Random(7).sample(range(3000), 40)]
                write("input", timed([form(b"\xa8" + bytes.fromhex(number)[::step] + b"\xe5") for number in numbers], 2))
                write("readings.csv", "line,level\n" + "".join(f"{line},{int(number) / 100:.2f}\n"
                                                               for line, number in enumerate(numbers[:12], 1)))
                [found] = self.best("readings.csv")
                self.assertEqual([found[key] for key in ("offset", "width", "factor", "bias")], [offset, width, 0.01, 0])

    def test_a_message_without_a_value_hides_no_bcd(self):
        numbers = random.Random(8).sample(range(100_000, 999_999), 12)
        messages = [bytes.fromhex(f"a8{digits}e5") for digits in [*numbers, "ffffff"]]
        self.assertIn("1:3 = level bcd /100", self.first_by_line(messages, [number / 100 for number in numbers])["hint"])

    def test_a_number_may_have_its_lowest_bit_first_and_then_gets_no_hint(self):
        for shift in [0, 3]:
            messages = [b"\xc3" + int(f"{level << shift:016b}"[::-1], 2).to_bytes(2, "big") for level in LEVELS]
            found = self.first_by_line(messages, [level / 10 for level in LEVELS])
            self.assertEqual([found[key] for key in ("offset", "factor", "lowest_bit_first", "hint")], [1, 0.1, True, ""])
            text = self.output("locate", "input", "--values", "readings.csv")
            self.assertIn("reversed", text)
            self.assertNotIn("--hint", text)

    def write_clock(self, zone, stamp="2026-01-14 {}:00 RX ", heading="", period=240):
        """Writes a log with a level each minute from 09:00 to 12:59, and returns the levels."""
        self.enterContext(unittest.mock.patch.dict(os.environ, TZ=zone))
        levels = random.Random(5).sample(range(100, 900), period) * (240 // period)
        write("input", heading + "".join(
            stamp.format(f"{9 + minute // 60:02}:{minute % 60:02}") + f"a5 {level >> 8:02x} {level % 256:02x}\n"
            for minute, level in enumerate(levels)))
        return levels

    def write_hour(self, levels, hour, date="2026-01-14"):
        """Writes readings of the log's second hour."""
        write("readings.csv", "time,level\n" + "".join(f"{date} {hour}:{minute:02}:20,{levels[60 + minute] / 10}\n"
                                                       for minute in range(0, 60, 6)))

    def test_times_without_a_zone_are_local_or_share_that_of_the_log(self):
        for zone, hour, fitting in [("CET-1", 10, "shared"), ("CET-1", 11, "local"),
                                    ("JST-9", 10, "shared"), ("JST-9", 19, "local")]:
            self.write_hour(self.write_clock(zone), hour)
            [found] = self.best("readings.csv")
            self.assertEqual([found[key] for key in ("offset", "width", "zone", "fits_both_zones", "chance_matches")],
                             [1, 2, fitting, False, 0])
            text = self.output("locate", "input", "--values", "readings.csv")
            self.assertEqual("in the zone of the log" in text, fitting == "shared", text)

    def test_a_log_with_a_zone_shares_none(self):
        levels = self.write_clock("CET-1", "2026-01-14T{}:00Z RX ")
        self.write_hour(levels, 10)
        self.assertEqual(self.best("readings.csv"), [])
        self.write_hour(levels, 11)
        self.assertEqual([found["zone"] for found in self.best("readings.csv")], ["local"])

    def test_the_answer_says_if_both_zones_fit(self):
        self.write_hour(self.write_clock("CET-1", period=60), 11)
        self.assertEqual([found["fits_both_zones"] for found in self.best("readings.csv")], [True])
        self.assertIn("fit about as well in the zone of the log",
                      " ".join(self.output("locate", "input", "--values", "readings.csv").split()))

    def test_two_readings_of_many_do_not_make_the_zone_of_the_log_fit(self):
        levels = self.write_clock("JST-9")
        write("readings.csv", f"time,level\n2026-01-14 12:50:20,{levels[230]}\n2026-01-14 12:55:20,{levels[235]}\n"
              + "".join(f"2026-01-14 13:{minute}:20,{7 * minute}\n" for minute in range(10, 60, 10)))
        done = troupe("locate", "input", "--values", "readings.csv")
        self.assertEqual(done.returncode, 3, done.stdout)
        self.assertIn("7 readings outside of the capture", done.stderr)

    def test_the_order_of_dates_holds_for_the_log_unless_that_parts_it_from_the_readings(self):
        for log_date, date in [("03/05/2026", "03/05/2026"), ("03/05/2026", "2026-03-05"), ("05.03.2026", "03/05/2026"),
                               ("25/03/2026", "03/25/2026")]:
            self.write_hour(self.write_clock("UTC", log_date + " {}:00,", "time,data\n"), 10, date)
            text = self.output("locate", "input", "--values", "readings.csv", "--date-order", "mdy")
            self.assertIn("1:2 = level /10", text)

    def test_nothing_found_says_what_was_searched(self):
        write("input", timed([b"\x44\0\0"] * 120, 2))
        done = troupe("locate", "input", "--values", "loads.csv", "--max-shift", "5")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertRegex(" ".join(done.stdout.split()), "120 messages in 1 group.*both orders of bits.*within 5 s")

    def test_a_heading_has_one_name_in_both_unicode_forms(self):
        write("input", hex_log(struct.pack(">BH", 0x5c, level) for level in LEVELS))
        rows = "".join(f"{line},{level}\n" for line, level in enumerate(LEVELS, 1))
        composed, decomposed = (self.best(write("readings.csv", f"line,{heading}\n{rows}"))
                                for heading in ["H\u00f6he", "Ho\u0308he"])
        self.assertTrue(composed)
        self.assertEqual(composed, decomposed)

    def test_the_checksum_of_a_quiet_device_is_found_beside_a_busier_one(self):
        rng = random.Random(6)
        bodies = [rng.randbytes(6) for _ in range(12)]
        write("input", pcap([packet for body in bodies for packet in [
            udp(7001, body + struct.pack(">H", binascii.crc_hqx(body, 0))),
            *(udp(7002, rng.randbytes(9)) for _ in range(4))]]))
        self.assertRegex(self.output("checksum", "input"), r"(?s)^CRC-16/XMODEM.*group +UDP/7001")


if __name__ == "__main__":
    unittest.main()
