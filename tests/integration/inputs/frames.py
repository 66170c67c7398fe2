"""Logs of pieces, raw recordings and TCP streams are cut into the same frames."""
import binascii
import json
import pathlib
import random
import re
import shlex
import struct
import unittest

from harness import InFolder, column, troupe


def with_crc(body):
    return body + struct.pack(">H", binascii.crc_hqx(body, 0xffff))


def capture(pieces):
    """Returns a pcap of raw IP, in which (is from the server, bytes) follow each other by a millisecond."""
    records, sequence = [struct.pack("<IHHiIII", 0xa1b2c3d4, 2, 4, 0, 0, 65535, 101)], [1, 1]
    for index, (side, data) in enumerate(pieces):
        hosts, ports = [bytes([192, 0, 2, 1]), bytes([192, 0, 2, 2])], [50000, 4001]
        packet = (struct.pack(">BBHHHBBH", 0x45, 0, 40 + len(data), index, 0, 64, 6, 0) + hosts[side] + hosts[1 - side]
                  + struct.pack(">HHIIBBHHH", ports[side], ports[1 - side], sequence[side], sequence[1 - side], 0x50, 0x18,
                                8192, 0, 0) + data)
        sequence[side] += len(data)
        records.append(struct.pack("<IIII", 1000, 1000 * index, len(packet), len(packet)) + packet)
    return b"".join(records)


RNG = random.Random(1)
FRAMES = [with_crc(b"\xa5\x5a" + bytes([size]) + RNG.randbytes(size)) for size in RNG.choices(range(2, 24), k=80)]
# It begins with the last 4 bytes of a frame, and has 5 bytes of noise.
STREAM = FRAMES[-1][-4:] + b"".join(FRAMES[:30]) + b"\x13\x00\xfe\x77\x01" + b"".join(FRAMES[30:])
PIECES = [STREAM[offset:offset + 23] for offset in range(0, len(STREAM), 23)]
INPUTS = {"recording": STREAM, "log": "".join(f"RX {piece.hex(' ')}\n" for piece in PIECES), "dump": STREAM.hex() + "\n",
          "capture": capture([(1, piece) for piece in PIECES])}


class Frames(InFolder):
    def messages(self, content, *options, code=0):
        done = troupe("messages", self.keep("input", content), *options)
        self.assertEqual(done.returncode, code, done.stderr)
        self.remarks = done.stderr
        return [bytes.fromhex(json.loads(line)["hex"]) for line in done.stdout.splitlines()]

    def discover(self, content, *options):
        return json.loads(troupe("discover", "--json", "--mode", "fast", self.keep("input", content),
                                 *options).stdout)["results"][0]

    def test_every_carrier_gives_the_frames_and_a_rule_that_gives_them_again(self):
        for name, content in INPUTS.items():
            with self.subTest(name):
                self.assertEqual(self.messages(content), FRAMES)
                option = shlex.split(re.search(r"\((--framing [^)]*)\)", self.remarks)[1])
                self.assertEqual(self.messages(content, *option), FRAMES)
                group = self.discover(content)["group"]
                self.assertEqual((group["framing_rule"], int(group["skipped_bytes"])), (option[1], 9))
                self.assertAlmostEqual(group["framing_confidence"], 1 - 9 / len(STREAM))

    def test_frames_that_stay_with_a_wrong_checksum_are_counted(self):
        frames = [with_crc(b"\xa5\x5a" + random.Random(index).randbytes(6 + index % 9)) for index in range(80)]
        rule = ("--framing", "start=a55a,checksum=crc-16/ccitt-false")
        self.messages(b"".join(frames), *rule)
        self.assertNotIn("wrong checksum", self.remarks)
        frames[20], frames[50] = frames[20][:5], frames[50][:6]
        self.assertEqual(self.messages(b"".join(frames), *rule), frames)
        self.assertRegex(self.remarks, f"2 frames with a wrong checksum.*first at byte {sum(map(len, frames[:20]))}\n")

    def test_the_directions_of_a_connection_may_have_different_rules(self):
        turns = [turn for index, piece in enumerate(PIECES) for turn in [(0, b"\5poll%d" % index), (1, piece)]]
        found = self.messages(capture(turns))
        self.assertEqual([data for data in found if not data.startswith(b"\5poll")], FRAMES)
        self.assertEqual(len(found), len(FRAMES) + len(PIECES))
        self.assertIn("--framing s2c:", self.remarks)

    def test_a_doubtful_checksum_is_named_if_its_frames_cross_the_turns_of_tcp(self):
        frames = [frame[:-1] + bytes([frame[-1] ^ (index % 8 == 4)]) for index, frame in enumerate(FRAMES)]
        stream = b"".join(frames)
        whole = [b"".join(frames[at:at + 4]) for at in range(0, len(frames), 4)]
        for pieces, code in [(whole, 0), ([stream[at:at + 53] for at in range(0, len(stream), 53)], 1)]:
            turns = [turn for piece in pieces for turn in [(0, b"\5poll"), (1, piece)]]
            self.assertEqual(self.messages(capture(turns), code=code)[1::2], pieces)
        self.assertIn("may have the framing start=a55a,length=u8@2+5,checksum=crc-16", self.remarks)

    def test_random_bytes_are_refused_unless_their_framing_is_stated(self):
        noise = RNG.randbytes(4000)
        self.messages(noise, code=3)
        self.assertIn("--framing", self.remarks)
        self.assertEqual(self.messages(noise, "--framing", "size=1000"),
                         [noise[at:at + 1000] for at in range(0, 4000, 1000)])
        self.assertEqual(self.messages(noise.hex(), code=1), [noise])
        self.assertIn("no framing was found", self.remarks)

    def test_a_recording_may_begin_like_wide_text(self):
        self.assertEqual(self.messages(b"\xff\xfe" + STREAM), FRAMES)

    def test_more_than_a_tenth_of_skipped_bytes_is_a_warning(self):
        frames = [b"\xa5\x5a" + bytes([index] * 7) for index in range(10)]
        for size, code in [(10, 0), (11, 1)]:
            found = self.messages(bytes(size) + b"".join(frames), "--framing", "start=a55a,size=9", code=code)
            self.assertEqual(found, frames)
        self.assertIn("11 of 101 bytes fit no frame", self.remarks)

    def test_noise_behind_the_sample_is_a_warning_if_frames_have_no_length(self):
        frames = [with_crc(b"\xa5\x5a\x0d" + RNG.randbytes(size)) for size in RNG.choices([20, 41], k=2400)]
        for noise, code in [(b"", 0), (b"\x13\xfe\x77", 1)]:
            stream = b"".join(frames[:-9]) + noise + b"".join(frames[-9:])
            for content in [stream, capture([(1, stream[at:at + 100]) for at in range(0, len(stream), 100)])]:
                self.assertEqual(self.messages(content, code=code), frames)
        self.assertIn("frames state no length", self.remarks)

    def test_a_length_that_fails_behind_the_sample_of_tcp_is_a_warning(self):
        good = [(index % 2, struct.pack(">I", 60000 + index) + b"\xee" * (60000 + index)) for index in range(72)]
        for count, code in [(7, 0), (9, 1)]:
            found = self.messages(capture(good + [(0, b"\xff" * 60000)] * count), code=code)
            self.assertEqual(len(found), 72)
        self.assertRegex(self.remarks, r"in doubt: 540000 of \d+ bytes fit no frame")

    def test_a_length_that_overruns_short_packets_four_times_is_a_warning(self):
        def message(size):
            return struct.pack(">H", size - 2) + b"\xee" * (size - 2)

        def overrun(size, count, packet_bytes):
            stream = message(size) * count + message(1000)
            return [(0, stream[at:at + packet_bytes]) for at in range(0, len(stream), packet_bytes)]

        good = [(index % 2, message(20 + 7 * index)) for index in range(70)]
        for late, code in [(overrun(4096, 3, 535) * 2, 0), (overrun(4095, 4, 535), 0), (overrun(4096, 4, 536), 0),
                           (overrun(4096, 4, 300), 1)]:
            self.messages(capture(good + late), code=code)
        self.assertIn("with length=u16be@0+2, long messages stop ending with the packets", self.remarks)
        self.messages(capture(good + late), "--framing", "length=u16be@0+2")

    def test_checksum_locate_and_compare_see_the_frames_in_every_carrier(self):
        def inputs(state):
            stream = b"".join(with_crc(b"\xa5\x5a" + bytes([5 + index % 3, state]) + struct.pack(">H", 51000 + 7 * index)
                                       + RNG.randbytes(2 + index % 3)) for index in range(60))[3:]
            pieces = [stream[at:at + 17] for at in range(0, len(stream), 17)]
            carriers = [stream, "".join(piece.hex(" ") + "\n" for piece in pieces),
                        capture([(1, piece) for piece in pieces])]
            return [self.keep(f"input{state}{index}", content) for index, content in enumerate(carriers)]

        def ask(*arguments):
            return json.loads(troupe(*arguments, "--json").stdout)

        for off, on in zip(inputs(1), inputs(9)):
            with self.subTest(off):
                found = ask("checksum", off)
                self.assertEqual((sum(column(found, "right")), sum(column(found, "wrong"), [])), (59, []))
                self.assertEqual(ask("compare", off, on)["differences"][0]["offset"], 3)
                self.assertIn(4, column(ask("locate", off, "--value", "51140")["value"], "offset"))

    def test_a_frame_has_at_most_65600_bytes(self):
        for size, count in [(65600, 21), (65601, 20)]:
            long = b"\xa5\x5a" + struct.pack(">I", size) + bytes(size - 6)
            done = troupe("messages", self.keep("input", b"\xa5\x5a\0\0\0\7\1" * 20 + long), "--framing",
                          "start=a55a,length=u32be@2")
            self.assertEqual(len(done.stdout.splitlines()), count)

    def test_a_constant_request_is_not_joined_with_the_data_behind_it(self):
        lines = [line for _ in range(30) for line in [bytes.fromhex("2109000200002000"), with_crc(b"." + RNG.randbytes(29))]]
        self.assertEqual(self.messages("".join(line.hex() + "\n" for line in lines)), lines)

    def test_a_wrong_rule_is_an_error_of_usage(self):
        for options in [["size=none"], ["size=4 size=5"], ["size=4", "--keep-lines"]]:
            self.messages(STREAM, "--framing", *options, code=2)
            self.assertIn("--framing", self.remarks)

    def test_the_confidence_of_a_format_includes_that_of_its_framing(self):
        clean, noisy = (self.discover(padding + b"".join(FRAMES), "--framing", "start=a55a,length=u8@2+5")
                        for padding in [b"", bytes(len(b"".join(FRAMES)))])
        self.assertEqual([clean["group"]["framing_confidence"], noisy["group"]["framing_confidence"]], [1, 0.5])
        self.assertAlmostEqual(noisy["result"]["format"]["confidence"], clean["result"]["format"]["confidence"] / 2)

    def test_packets_that_only_the_push_flag_separates_are_less_sure_than_turns(self):
        payloads = [RNG.randbytes(RNG.randrange(10, 60)) for _ in range(20)]
        self.assertEqual([self.discover(capture(zip(sides, payloads)))["group"]["framing_confidence"]
                          for sides in [[0, 1] * 10, [0] * 20]], [1, 0.525])

    def test_one_chance_byte_is_no_escape_but_one_that_the_checksum_confirms_is(self):
        bodies = [with_crc(bytes([0xa0, index, 3, index * 7 % 100, 9])) for index in range(60)]
        plain = [body for body in bodies if not {0x7d, 0x7e} & set(body)]
        rare = with_crc(b"\xa0\x7d\x32\1\x09")
        for last in [rare, rare.replace(b"\x7d", b"\x7d\x5d")]:
            pathlib.Path("input").write_text("".join(f"7e{body.hex()}7e\n" for body in plain + [last]))
            found = json.loads(troupe("checksum", "--json", "input").stdout)
            self.assertEqual((sum(column(found, "right")), sum(column(found, "wrong"), [])), (len(plain) + 1, []))

    def test_a_doubled_dle_counts_as_often_as_the_checksum_counts_it(self):
        def doubled(data):
            return data.replace(b"\x10", b"\x10\x10")

        rng = random.Random(4)
        bodies = [bytes([65 + index] + [rng.choice([16, *rng.randbytes(4)]) for _ in range(9)]) for index in range(60)]
        for covered in [bytes, doubled]:
            log = "".join(f"10{doubled(body + bytes([-sum(covered(body)) % 256])).hex()}1003\n" for body in bodies
                          if -sum(covered(body)) % 256 != 16)
            found = json.loads(troupe("checksum", "--json", self.keep("input", log)).stdout)
            self.assertEqual([("8" in rule["name"].split()[0], rule["right"]) for rule in found],
                             [(True, log.count("\n"))])

    def test_bytes_of_one_digit_are_read_from_lines_of_their_own(self):
        log = "".join(f"{byte:X}\r\n" for byte in b"".join(FRAMES)).replace("\nE\r", "\n0E\r")
        for options in [[], ["--encoding", "hex", "--columns", "data"], ["--framing", "start=a55a,length=u8@2+5"]]:
            self.assertEqual(self.messages(log, *options), FRAMES)

    def test_more_than_a_quarter_of_unused_lines_is_a_warning(self):
        for good, bad, warns in [(24, 8, False), (23, 8, True), (9, 7, False)]:
            self.messages("".join(frame.hex() + "\n" for frame in FRAMES[:good]) + "a55\n" * bad, code=1)
            self.assertEqual(f"warning: {bad} of {good + bad} lines were not used" in self.remarks, warns)

    def test_a_rule_that_fits_no_line_is_blamed_for_the_refusal(self):
        for rule in ["start=c3c3c3", "end=0d0d0a"]:
            self.messages("".join(frame.hex() + "\r\r\n" for frame in FRAMES) + "a55\n", "--framing", rule, code=3)
            self.assertIn("bytes fit no frame", self.remarks)

    def test_text_with_numbers_is_a_recording_if_the_stated_rule_fits_only_the_text(self):
        blocks = [b"$UNIT pump\nMODE on\nVALVE up\nALARM none\nTOTAL\t-%d\n" % (731204 + 37 * index) for index in range(40)]
        self.messages(b"".join(blocks), code=1)
        self.assertIn("--framing end=0a", self.remarks)
        self.assertEqual(self.messages(b"".join(blocks), "--framing", "start=24554e"), blocks)
        self.assertEqual(b"".join(self.messages(b"".join(blocks), "--framing", "end=0a")), b"".join(blocks))
        self.assertEqual(self.messages("52 01 f2\n52 03 e4\n" * 9, "--framing", "start=52/35"), [b"R\1\xf2", b"R\3\xe4"] * 9)

    def test_the_refusal_of_a_recording_names_the_doubtful_rule(self):
        rng = random.Random(5)
        frames = [b"\xe7" + bytes([index % 50, 0, 1]) + rng.randbytes(9) for index in range(300)]
        self.messages(b"".join(frames), code=3)
        rule = re.search(r"no sure framing: the best is --framing (\S+)", self.remarks)[1]
        self.assertGreaterEqual(len(self.messages(b"".join(frames), "--framing", rule)), 299)

    def test_comments_before_a_recording_are_no_second_protocol(self):
        stream, rule = b"".join(FRAMES) * 3, ["--framing", "start=a55a,length=u8@2+5"]
        for line, code in [(b"# taken at the pump in May\n#\n", 0), (b"#STATUS,pump,running,17\n", 1)]:
            self.assertEqual(self.messages(line * 5 + stream, *rule, code=code), FRAMES * 3)
        self.messages(stream + b"\x13\xfe" + stream, *rule)
        self.assertIn(f"2 bytes that fit no frame, first at byte {len(stream)}", self.remarks)

    def test_the_offsets_of_a_dump_need_no_reason(self):
        self.messages("".join(f"{9 * index:08X}  a7 {index:02x} c4 09 e1 00 3b 9f d2\n\n>\n" for index in range(20)))
        self.assertNotIn("not taken", self.remarks)


if __name__ == "__main__":
    unittest.main()
