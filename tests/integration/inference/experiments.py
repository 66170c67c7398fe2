"""Asks `troupe compare` about made-up experiments. TROUPE_SEED sets the seed."""
import json
import os
import pathlib
import random
import struct
import subprocess
import sys
import tempfile
import unittest

TROUPE = os.path.abspath(sys.argv.pop(1))
SEED = os.environ.get("TROUPE_SEED", "1")
print("seed", SEED)


def frame(counter, *rest):
    """Eight bytes that begin with a counter of four bits and end with their sum."""
    body = bytes([counter % 16, *rest]).ljust(7, b"\0")
    return body + bytes([sum(body) % 256])


class Experiments(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder, self.rng, self.seconds = pathlib.Path(folder.name), random.Random(SEED), 1_700_000_000

    def bus(self, name, count=60, **senders):
        """Writes a CAN log. A sender such as x2b0 returns its frame of a round, or None. The busiest sends noise."""
        lines = []
        for index in range(count):
            frames = [("118", frame(2 * index + half, 0, self.rng.randrange(256))) for half in (0, 1)]
            frames += [(key[1:], data) for key, sender in senders.items() if (data := sender(index))]
            lines += [f"({self.seconds + index / 10:.6f}) can0 {key}#{data.hex()}\n" for key, data in frames]
        self.seconds += 60
        (self.folder / name).write_text("".join(lines))
        return name

    def log(self, name, messages):
        (self.folder / name).write_text("".join(message.hex() + "\n" for message in messages))
        return name

    def capture(self, name, port, setting):
        """Writes the UDP datagrams of a device, as raw IPv4."""
        packets = [struct.pack(">BxHxxxxBBxx4s4sHHHxx", 0x45, 36, 64, 17, b"\n\0\0\1", b"\n\0\0\2", 60000, port, 16)
                   + bytes([index, 0, setting, 1, 2, 3, 4, 5]) for index in range(60)]
        records = [struct.pack("<IIII", self.seconds + index, 0, 36, 36) + data for index, data in enumerate(packets)]
        self.seconds += 60
        (self.folder / name).write_bytes(struct.pack("<IHH8xII", 0xa1b2c3d4, 2, 4, 65535, 101) + b"".join(records))
        return name

    def run_compare(self, *words):
        return subprocess.run([TROUPE, "compare", *words], cwd=self.folder, capture_output=True, text=True)

    def ask(self, *words):
        done = self.run_compare(*words, "--json")
        answer = json.loads(done.stdout)
        self.assertIn(done.returncode, [0] if answer["sure"] else [0, 1] if answer["differences"] else [1], done.stderr)
        return answer

    def assert_sure_of(self, answer, **wanted):
        first = answer["differences"][0]
        self.assertEqual({key: first[key] for key in wanted}, wanted, answer)
        self.assertTrue(answer["sure"], answer)

    def test_a_bit_beside_a_counter_is_found_in_a_quiet_identifier_and_the_checksum_is_set_aside(self):
        answer = self.ask(self.bus("off.log", x2b0=lambda i: frame(i, 7)),
                          self.bus("on.log", 90, x2b0=lambda i: bytes([0x40 | i % 16, 7]).ljust(7, b"\0")
                                   + bytes([0x47 + i % 16])))
        self.assert_sure_of(answer, group="CAN/0x2b0", offset=0, width=1, mask=0x40, change="differs")
        self.assertIn((7, "checksum"), [(found["offset"], found["role"]) for found in answer["set_aside"]])

    def test_a_pedal_that_is_pressed_now_and_then_is_found_with_the_number_of_presses(self):
        answer = self.ask(self.bus("rest.log", x1a4=frame),
                          self.bus("pedal.log", x1a4=lambda i: frame(i, 0, 30 + i if i % 20 > 11 else 0)))
        self.assert_sure_of(answer, group="CAN/0x1a4", offset=2, width=1, change="moves", state="pedal", times=3)

    def test_an_identifier_that_only_one_recording_has_is_found(self):
        answer = self.ask(self.bus("rest.log"), self.bus("horn.log", x3c1=lambda i: b"\1\2" if i % 4 == 0 else None))
        self.assert_sure_of(answer, group="CAN/0x3c1", change="only in", state="horn", values=["never sent", "15 sent"])

    def test_one_changed_page_of_a_hundred_is_shown_beside_its_neighbour(self):
        pages = [bytes([0x2c, index // 25, index % 25, *self.rng.choices([0, 1, 0x20, 0x47, 0xff], k=9)])
                 for index in range(100)]
        changed = pages[33][:8] + b"\x64" + pages[33][9:]
        answer = self.ask(self.log("dim.hex", pages), self.log("bright.hex", [*pages[:33], changed, *pages[34:]]))
        self.assert_sure_of(answer, offset=8, width=1)
        first = answer["differences"][0]
        self.assertEqual({first["message"], first["neighbour"]}, {changed.hex(), pages[33].hex()})

    def test_the_few_codes_of_a_remote_control_show_the_byte_of_the_key(self):
        files = [self.log(f"{key}.hex", [bytes([0x20, 0xdf, code, 0x55])] * 3)
                 for key, code in (("up", 0x40), ("down", 0xc0), ("mute", 0x90))]
        self.assert_sure_of(self.ask(*files), offset=2, values=["0x40", "0xc0", "0x90"])

    def test_one_message_of_each_state_gives_the_hint_of_the_setting_and_not_of_its_checksum(self):
        done = self.run_compare(*(self.log(f"{degrees}.hex", [frame(1, 0xda, 0x27, degrees)]) for degrees in (21, 22)))
        self.assertEqual((done.returncode, done.stdout[:8]), (0, "Not sure"))
        self.assertIn('3:1 = state', done.stdout)

    def test_two_candidates_are_not_sure_until_the_advised_recording_tells_them_apart(self):
        def record(name, lamp, temperature):
            return self.bus(name, x2b0=lambda i: frame(i, 0, lamp), x300=lambda i: frame(i, 0, temperature))

        files = record("off.log", 0, 50), record("on.log", 8, 54)
        done = self.run_compare(*files, "--save-hints", "unsure")
        self.assertEqual((done.returncode, done.stdout[:8]), (0, "Not sure"))
        self.assertIn("troupe compare off=off.log on=on.log off=NEW_FILE", done.stdout.replace("'", ""))
        self.assertIn("not sure", done.stderr)
        self.assertIn("2:1 = state", (self.folder / "unsure").read_text())
        answer = self.ask(*files, "off=" + record("again.log", 0, 58), "--save-hints", "saved")
        self.assert_sure_of(answer, group="CAN/0x2b0", offset=2)
        self.assertNotIn("CAN/0x300", [found["group"] for found in answer["differences"]])
        self.assertIn("2:1 = state", (self.folder / "saved").read_text())

    def test_a_state_that_shows_in_two_places_is_sure_after_each_state_was_recorded_twice(self):
        files = [f"{state}=" + self.bus(f"{index}.log", x2b0=lambda i: frame(i, 0, bit), x300=lambda i: frame(i, 0, bit))
                 for index, (state, bit) in enumerate([("off", 0), ("on", 8)] * 2)]
        self.assertEqual([self.ask(*files[:count])["sure"] for count in (2, 3, 4)], [False, False, True])

    def test_noise_is_never_sure_and_nothing_found_says_what_was_searched(self):
        files = self.bus("a.log", x1a4=frame), self.bus("b.log", 40, x1a4=frame)
        self.assertFalse(self.ask(*files)["sure"])
        self.assertEqual(self.run_compare(*files, "--save-hints", "saved").returncode, 1)
        self.assertFalse((self.folder / "saved").exists())
        done = self.run_compare(*files, "--group", "CAN/0x1a4")
        self.assertEqual((done.returncode, done.stdout[:13]), (1, "Nothing found"))
        self.assertIn("60 and 40 messages in 1 group", done.stdout)

    def test_a_repeat_in_which_the_device_is_silent_does_not_make_drift_sure(self):
        files = [f"{state}=" + self.bus(f"{level}.log", x123=lambda i: frame(i, 0, level))
                 for state, level in [("off", 100), ("on", 105)]]
        self.assertFalse(self.ask(*files, "off=" + self.bus("silent.log"))["sure"])
        again = self.bus("again.log", x123=lambda i: frame(i, 0, 100))
        self.assert_sure_of(self.ask(*files, "off=" + again), group="CAN/0x123", offset=2)

    def test_a_device_whose_port_changes_with_the_state_is_followed_with_a_note(self):
        files = [f"{state}=" + self.capture(f"{index}.pcap", port, bit)
                 for index, (state, port, bit) in enumerate([("off", 5001, 0), ("on", 5002, 8), ("off", 5001, 0)])]
        self.assert_sure_of(self.ask(*files), offset=2)
        self.assertIn("UDP/5001 and UDP/5002 are taken as one device", self.run_compare(*files[:2]).stderr)

    def test_the_advised_command_keeps_the_options(self):
        files = [self.bus(f"{level}.log", x123=lambda i: frame(i, 0, level)) for level in (100, 105)]
        text = self.run_compare(*files, "--group", "CAN/0x123", "--name", "lamp").stdout
        self.assertIn("100=NEW_FILE --group CAN/0x123 --name lamp", text.replace("'", ""))

    def test_a_named_group_is_the_only_one_that_is_searched(self):
        files = self.bus("off.log", x2b0=frame), self.bus("on.log", x2b0=lambda i: frame(i, 8))
        self.assertFalse(self.ask(*files, "--group", "CAN/0x118")["sure"])


unittest.main()
