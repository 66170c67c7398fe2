"""What a reader leaves over is said: other bytes, shortened values, and times that were guessed."""
import json
import os
import pathlib
import random
import re
import subprocess
import unittest

from columns import HEXES, MESSAGES, Log, b64, bits, lines
from harness import TROUPE, column, troupe

SEED = int(os.environ.get("TROUPE_SEED", "1"))
RNG = random.Random(11)
LONG = [b"\xc4\x09" + RNG.randbytes(size) for size in [18, 43, 29, 50, 18, 37, 29, 43]]
LONG_HEXES = [message.hex() for message in LONG]


def text(data, filler="."):
    return "".join(chr(byte) if 32 <= byte < 127 else filler for byte in data)


def rows(data, size):
    return [data[offset:offset + size].hex(" ") for offset in range(0, len(data), size)]


class LeftOver(Log):
    def test_a_reader_that_explains_little_gives_way(self):
        frames = [((0x311, 0x4c2)[index % 2], b"Fe\x91" + bytes([128 + index, 0, 0, 0xe1, 0])) for index in range(12)]
        self.check_frames(lines(lambda index, frame: f"3,{index:02}1\t2\t{frame[0]:X}\t8\t{frame[1].hex(' ')}\t00000000\t"
                                + text(frame[1], " "), frames), frames=frames)

    def test_bytes_that_were_not_read_are_named_until_columns_settle_it(self):
        for log, columns in [("Value,Info\n" + lines(lambda index, data: f"c{index:x}01,{data.hex()}"), "remark,data"),
                             (lines(lambda _, data: f"sha={RNG.randbytes(16).hex()} data={data.hex()}"), "number,data")]:
            self.messages(log, code=1)
            self.assertRegex(self.remarks, r'warning: line \d: "a703\w+" looks like bytes too')
            self.check(log, "--columns", columns)

    def test_a_line_with_bytes_is_listed_whatever_the_reader(self):
        for write in [lambda index, data: f"({index}.5) can0 123#{data[:4].hex()}", lambda _, data: f"uart-1: {data[2]:02X}",
                      lambda _, data: " ".join(f"{byte:08b}" for byte in data)]:
            self.messages(lines(write) + "reply c1 9e 00 4b 7f (late)\n", code=1)
            self.assertIn("line 13", self.remarks)

    def test_a_column_of_text_ends_the_doubt_that_bytes_are_decimal(self):
        messages = [bytes([0x41 + index % 9, 0x52, 0x33, 0x64 + index % 5, 0x78]) for index in range(12)]
        hexes = [data.hex() for data in messages]
        self.check(lines(lambda _, data: f"RX {data.hex(' ')}", messages), hexes=hexes, code=1)
        self.check(lines(lambda _, data: f"RX {data.hex(' ')}   {text(data)}", messages), hexes=hexes)

    def test_a_column_of_text_is_no_remark_no_byte_and_no_clock(self):
        messages = [b"K", b"\x9c\1\2\3", b"7", b"at 10:20:30", b"ab", b"\x80"]
        self.check(lines(lambda index, data: f"{('Written', 'Read')[index % 2]}\n  {data.hex(' '):<34}{text(data):<16}",
                         messages), hexes=[data.hex() for data in messages])
        self.assertIn("no times", self.remarks)

    def test_cells_may_end_in_a_zero_byte(self):
        self.check(lines(lambda _, data: f"RX  \0 {len(data)}\0  \0{data.hex(' ')}\0"))


class Tokens(Log):
    def test_short_tokens_get_a_reason_from_every_reader_and_no_warning(self):
        for write in [lambda _, data: f"data={data.hex()}", lambda _, data: f"data={b64(data)}", lambda _, data: bits(data),
                      lambda _, data: f"RX {list(data)}", lambda _, data: f"RX {data!r}",
                      lambda index, data: f"({index}.5) can0 123#{data[:4].hex()}"]:
            with self.subTest(write(0, LONG[0])):
                self.messages(lines(lambda index, data: f"{write(index, data)} cmd=a{index % 3}"))
                self.assertIn('line 1: not taken for data: "cmd=a0" (has a label of its own, 12 x)\n', self.remarks)

    def test_each_kind_of_token_has_its_reason_in_json_too(self):
        log = lines(lambda index, data: f"[{700 + index}] seq=03 <c{index % 2}> RX {data.hex(' ')}") + "got 7f\n# 55 aa\n"
        notes = json.loads(self.run_on(log, "--json", command="discover").stdout)["notes"]
        self.assertIn('line 1: not taken for data: "700" (is a decimal number, 12 x), '
                      '"seq=03" (has a label of its own, 12 x), "c0" (stands apart from the data, 12 x), '
                      '"7f" (line 13, stands in a line without a message, 1 x), '
                      '"# 55 aa" (line 14, is a comment, 1 x)', notes)

    def test_what_was_used_needs_no_reason(self):
        for write in [lambda index, data: f"2024-06-01 12:00:{index:02}.2 RX len={len(data)} {data.hex(' ')}  {text(data)}",
                      lambda index, data: f"{81000 + index * 37} {('1A4', '2B0')[index % 2]} 6 {data[:6].hex(' ')}",
                      lambda _, data: "\n".join(f"{8 * row:04x}: {digits}" for row, digits in enumerate(rows(data, 8)))]:
            self.messages(lines(write))
            self.assertNotIn("not taken", self.remarks)

    def test_titles_of_a_table_and_short_trains_of_pulses_are_counted(self):
        self.messages("Pump test\ntime [s],data\n" + lines(lambda index, data: f"{index}.5,{data.hex()}"))
        self.assertIn("14 lines (1 without bytes)", self.remarks)
        self.messages(lines(lambda _, data: "9000, -4500, "
                            + "".join(f"560, -{(560, 1690)[int(bit)]}, " for bit in bits(data)) + "560\n9000, -2250, 560"))
        self.assertIn("trains of fewer than 16 pulse lengths", self.remarks)


class Late(Log):
    """The sample ends at about line 110 of these 150."""
    EARLY = [b"\xc4\x09" + RNG.randbytes(198) for _ in range(150)]

    def check_late(self, write, pattern, code=1, early=lambda _, data: f"RX {data.hex(' ')}"):
        with self.subTest(write(1, LONG[0])):
            self.messages(lines(early, self.EARLY) + lines(write, LONG * 3), "--keep-lines", code=code)
            self.assertRegex(self.remarks, pattern)

    def test_leftovers_behind_the_sample_count_as_in_it(self):
        self.check_late(lambda index, data: f"RX {data.hex(' ')} then c{index % 9} 0d 9e 4b", 'warning: line 151: "c0 0d 9e')
        self.check_late(lambda _, data: f"RX {data.hex(' ')} crc=7f", 'line 151: not taken for data: "crc=7f"', code=0)
        self.check_late(lambda _, data: f"Received {len(data) + 9} bytes\n{data.hex(' ')}",
                        "line 302: it counts 29 bytes",
                        early=lambda _, data: f"Received {len(data)} bytes\n{data.hex(' ')}")

    def test_two_runs_are_a_doubt_however_far_apart(self):
        for indexes, code in [({3}, 0), ({3, 149}, 1)]:
            log = lines(lambda index, data: f"RX {data.hex(' ')}" + f" then e{index % 9} 0d 9e 4b" * (index in indexes),
                        self.EARLY)
            self.messages(log, "--keep-lines", code=code)
            self.assertIn('line 4: "e3 0d 9e 4b" looks like bytes', self.remarks)

    def test_a_change_of_form_is_a_doubt(self):
        for write in [lambda _, data: b64(data), lambda index, data: f"{5000 + index * 37} {len(data)} {data.hex(' ')}",
                      lambda _, data: f"RX {list(data)}"]:
            self.check_late(write, "warning: line 151: the form of the log changes")
        self.check_late(lambda _, data: b64(data), "warning: line 151: the form of the log changes",
                        early=lambda index, data: f"({1700000000 + index}.500000) can0 123##0{data[:64].hex()}" + " " * 400)

    def test_rows_of_a_dump_behind_whole_messages_are_a_change_of_form(self):
        for first in [0, 3]:
            self.check_late(lambda index, data: f"RX {data.hex(' ')} pump is on" if index < first
                            else f"{16 * index:08x}: {(data * 3)[:16].hex(' ')}",
                            f"warning: line {151 + first}: the form of the log changes, .* dump")

    def test_other_words_and_prose_are_no_change_of_form(self):
        for write in [lambda _, data: f"pump (left) RX {data.hex(' ')}", lambda index, _: f"waiting for pump, try {index}"]:
            self.check_late(write, "174 lines", code=0)


class Marks(Log):
    def test_frequent_errors_of_an_analyser_get_a_warning_and_rare_ones_a_note(self):
        for heading, yes, no in [("Parity Error", "Error", ""), ("error", "framing", ""), ("RxErr", "true", "false")]:
            for marked, code in [(2, 0), (30, 1)]:
                table = f"Time [s],Value,{heading}\n" + lines(
                    lambda index, byte: f"{index // 6 + index % 6 / 1000},0x{byte:02X},{yes if index < marked else no}",
                    b"".join(MESSAGES))
                self.messages(table, code=code)
                self.assertIn(f'line 2: "{heading}" marks {marked} of 118 lines', self.remarks)
        self.messages(table, "--columns", "time,data,remark")
        self.messages(lines(lambda _, data: f"uart-1: {data[2]:02X}\nuart-1: {data[3]:02X}\nuart-1: Frame error"), code=1)
        self.assertIn('"Frame error" marks 12 of 36 lines', self.remarks)

    @staticmethod
    def tagged(tags, messages=MESSAGES, mark="RX "):
        return lines(lambda index, data: f"09:00:{index:02}.250 {tags[index % len(tags)]} {mark}{data.hex(' ')}", messages)

    def test_tags_that_may_name_wires_get_a_warning_until_columns_settle_it(self):
        for tags in [("[meter]", "[pump]"), ("uart1", "uart2", "uart3"), ("line_x", "line_y"), ("[Thread1]", "[Thread2]")]:
            devices = [bytes([0xa7 + index % len(tags)]) + data[1:] for index, data in enumerate(MESSAGES)]
            pieces = [data[2:] if index % 4 > 1 else data for index, data in enumerate(MESSAGES)]
            for messages in devices, pieces:
                log, hexes = self.tagged(tags, messages), [data.hex() for data in messages]
                self.check(log, hexes=hexes, code=1)
                self.assertIn(f'"{tags[-1].strip("[]")}" may name wires', self.remarks)
                self.check(log, "--columns", "time,remark,data", hexes=hexes)

    def test_tags_get_only_a_note_if_their_lines_have_directions_and_begin_alike(self):
        for tags in [("[INFO]", "[DEBUG]"), ("[MainThread]", "[ReaderThread]"), ("[worker1]", "[worker2]"),
                     ("status", "reading")]:
            self.check(self.tagged(tags))
            self.assertIn(f'"{tags[0].strip("[]")}" (line 1, 6 x)', self.remarks)
        self.check(self.tagged(("uart1", "uart2", "uart3"), mark=""), code=1)

    def test_tags_whose_lines_begin_alike_get_a_warning_if_a_framing_joins_them(self):
        frames = [b"\xaa\x55\x07\x10" + random.Random(index).randbytes(5) for index in range(60)]
        frames = [data + bytes([sum(data) % 256]) for data in frames]
        pieces = [piece for data in frames for piece in (data[:3], data[3:])]
        log = lines(lambda index, data: f"09:00:00.{index:03} [uart{index // 2 % 2 + 1}] RX {data.hex(' ')}", pieces)
        for options in [(), ("--framing", "start=aa55,length=u8@2+3")]:
            with self.subTest(options):
                self.assertEqual(column(self.messages(log, *options, code=1), "hex"), [data.hex() for data in frames])
                self.assertIn('"uart1" and "uart2" may name wires', self.remarks)
                self.messages(log, *options, "--columns", "time,direction,remark,data")
        self.check(log, "--keep-lines", hexes=[data.hex() for data in pieces])

    def test_words_that_all_lines_of_a_direction_have_are_not_named(self):
        self.check(lines(lambda index, data: f"[pump] {('TX command', 'RX reply')[index % 2]} {data.hex(' ')}"))
        self.assertNotIn("vary", self.remarks)

    def test_rows_of_bits_among_hex_get_a_warning_until_the_encoding_is_stated(self):
        log = lines(lambda _, data: f"{data[:4].hex()}\n{bits(data[:4])}")
        self.messages(log, code=1)
        self.assertRegex(self.remarks, "warning: line 2: 12 x lines of bits .*--encoding")
        self.check(log, "--encoding", "bits", hexes=[digits[:8] for digits in HEXES])

    def test_the_marks_of_downloads_are_no_messages_and_late_names_give_directions(self):
        os.mkdir("saved")
        for index in range(140):
            name = f"saved/{('request', 'response')[index // 70]}_{index}.bin"
            pathlib.Path(name).write_bytes(MESSAGES[index % 12])
            pathlib.Path(name + ":Zone.Identifier").write_text("[ZoneTransfer]\r\nZoneId=3\r\n")
        found = map(json.loads, troupe("messages", "saved").stdout.splitlines())
        self.assertEqual(sorted(column(found, "direction")), ["c2s"] * 70 + ["s2c"] * 70)


FLOW = {"ts": 1700000000, "id.orig_h": "10.0.0.1", "id.orig_p": 40000, "id.resp_h": "192.0.2.7", "id.resp_p": 443,
        "proto": "tcp", "conn_state": "SF"}


class Anywhere(Log):
    """Each file is larger than the sample of its reader. `write` gets an index, bytes, and whether the entry is rare."""
    COUNT = 1500
    DETECT = ("detect", "--only", "indicators", "flows", "--indicators")

    def setUp(self):
        super().setUp()
        pathlib.Path("flows").write_text(json.dumps(FLOW) + "\n")

    def check_account(self, write, named, frame="{}", separator="\n", command=("messages", "--keep-lines")):
        rng = random.Random(SEED)
        payloads = [b"\xc4\x09" + rng.randbytes(30) for _ in range(self.COUNT)]
        accounts = {}
        for position in [1, rng.randrange(2, self.COUNT - 1), self.COUNT - 1]:
            entries = (write(index, data, index == position) for index, data in enumerate(payloads))
            pathlib.Path("input").write_text(frame.replace("{}", separator.join(entries)) + "\n")
            done = troupe(*command, "input")
            accounts[position] = done.returncode, done.stdout.count("\n"), re.sub(r"line \d+", "line N", done.stderr)
            self.assertIn(named, done.stderr, f"seed {SEED}, position {position}")
        self.assertEqual(len(set(accounts.values())), 1, f"seed {SEED}: {accounts}")

    def test_a_rare_word_of_a_log(self):
        self.check_account(lambda _, data, is_rare: f"RX {data.hex(' ')}{' retry' * is_rare}", '"retry"')

    def test_a_rare_mark_of_a_table(self):
        self.check_account(lambda _, data, is_rare: f"{data.hex()},{'yes' * is_rare}", '"Resent"', "data,Resent\n{}")

    def test_a_rare_time_that_cannot_be_read(self):
        self.check_account(lambda index, data, is_rare: f"{'n/a' if is_rare else index + 0.5},{data.hex()}",
                           'could not be read: "time [s]"', "time [s],data\n{}")

    def test_a_rare_key_of_json(self):
        for value in [False, 7, "b4" * 9]:
            def write(_, data, is_rare):
                return json.dumps({"payload": data.hex()} | ({"valid": value} if is_rare else {}))

            self.check_account(write, '"valid"', "[{}]", ",\n")
        self.check_account(write, '"valid"')

    def test_a_rare_key_of_our_own_jsonl(self):
        for value in [False, 4711, "late", {"checks": [4711]}]:
            def write(index, data, is_rare):
                return json.dumps({"hex": data.hex(), "direction": "c2s", "t": index, "flow": 0, "site": "north"}
                                  | ({"valid": value} if is_rare else {}))

            self.check_account(write, 'keys that vary and were not read: "valid" (line ')
            self.assertNotIn("site", troupe("messages", "input").stderr)

    def test_the_output_of_messages_is_read_without_a_note(self):
        printed = self.messages(lines(lambda _, data: data.hex(" ")))
        self.check("".join(json.dumps(each) + "\n" for each in printed))
        self.assertNotIn("not read", self.remarks)

    def test_a_rare_response_of_json(self):
        self.check_account(lambda _, data, is_rare: json.dumps({("tx", "rx")[is_rare]: data.hex()}),
                           'bytes in "tx" and "rx"', "[{}]", ",\n")

    def test_a_rare_field_of_flow_records(self):
        self.check_account(lambda index, _, is_rare: json.dumps(FLOW | {"ts": 1700000000 + 999 * index}
                                                                | ({"vlan": 7} if is_rare else {})),
                           '"vlan"', command=("detect", "--format", "jsonl"))

    def test_a_rare_mark_of_a_table_of_flows(self):
        self.check_account(lambda index, _, is_rare: f"{1700000000 + 999 * index} 10.0.0.1 192.0.2.7 17 "
                                                     + ("ACCEPT", "DROP")[is_rare],
                           '"action=DROP"', "start srcaddr dstaddr protocol action\n{}",
                           command=("detect", "--format", "jsonl"))

    def test_a_rare_mark_or_indicator_of_a_list(self):
        for heading, cell, named in [("revoked", "soon", '"revoked=soon"'), ("relay", "192.0.2.7", '"relay" are not')]:
            self.check_account(lambda index, _, is_rare: f"host{index}.example,{cell * is_rare}", named,
                               f"domain,{heading}\n{{}}", command=self.DETECT)

    def test_a_side_that_begins_behind_the_sample_is_read_and_other_bytes_get_a_warning(self):
        first, second = ([RNG.randbytes(32).hex() for _ in range(self.COUNT)] for _ in range(2))
        for keys, sides in [(("tx", "rx"), ["c2s", "s2c"]), (("responses", "requests"), ["s2c", "c2s"])]:
            found = self.messages(json.dumps(dict(zip(keys, [first, second])), indent=1), "--keep-lines")
            self.assertEqual(column(found, "hex"), first + second)
            self.assertEqual(column(found[::self.COUNT], "direction"), sides)
        self.messages(json.dumps({"frames": first, "later": second}, indent=1), code=1)
        self.assertIn('"later" looks like bytes too', self.remarks)

    def peak_kibibytes(self, *arguments):
        process = self.start(TROUPE, *arguments, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        return os.wait4(process.pid, 0)[2].ru_maxrss

    @unittest.skipIf(os.environ.get("TROUPE_SANITIZE"), "sanitizers keep freed memory")
    def test_an_attachment_in_a_list_costs_no_memory(self):
        peaks = []
        for blocks in [0, 24]:
            with open("event", "w") as event:
                event.write('{"Event": {"Attribute": [{"type": "attachment", "value": "a.bin", "data": "')
                event.writelines("QUJD" * 250_000 for _ in range(blocks))
                event.write('"}, {"type": "ip-dst", "to_ids": true, "value": "192.0.2.7"}]}}')
            peaks.append(self.peak_kibibytes(*self.DETECT, "event"))
        self.assertLess(peaks[1] - peaks[0], 24_000)
        self.assertIn("192.0.2.7", troupe(*self.DETECT, "event").stdout)

    def test_an_oversized_list_is_rejected_before_it_is_read(self):
        with open("list", "wb") as sparse:
            sparse.truncate((2 << 30) + 1)  # Its zeros would be another error.
        self.assertIn("list: it has more than 2 GiB", troupe(*self.DETECT, "list").stderr)


class Shortened(Log):
    def test_each_mark_of_missing_bytes_costs_its_line(self):
        for mark in ["...", " ...", "…", r"\342\200\246", " [truncated]", " (+9 more)"]:
            self.check(lines(lambda index, data: f"RX {data.hex()}{mark * (index == 3)}"),
                       hexes=HEXES[:3] + HEXES[4:], code=1)
        self.messages(lines(lambda index, data: f'sendto(3, "\\x{data[:6].hex(":")}"{"..." * (index == 3)}, 9, 0, NULL)'
                            .replace(":", "\\x")), code=1)
        self.assertIn("shortened", self.remarks)

    def test_a_shortened_column_is_refused_with_advice(self):
        self.messages("Source,Value\n" + lines(lambda _, data: f"host,{data.hex()}…"), code=3)
        self.assertRegex(self.remarks, "the column Value is shortened.*tshark")

    def test_a_count_shows_that_bytes_are_missing(self):
        for limit, code in [(16, 1), (32, 1), (52, 0)]:
            self.messages(lines(lambda _, data: f"Received {len(data)} bytes\n{data[:limit].hex(' ')}", LONG), code=code)
            self.assertEqual("may be shortened" in self.remarks, code == 1)


class Wrapped(Log):
    def test_rows_of_any_width_are_joined(self):
        for write in [lambda _, data: "> " + "\n  ".join(rows(data, 20)),
                      lambda index, data: f"packet {index}\n" + "\n".join(rows(data, 12))]:
            self.check(lines(write, LONG), hexes=LONG_HEXES)

    def test_a_request_and_its_shorter_response_stay_apart(self):
        self.check(lines(lambda _, data: f"{data[:8].hex(' ')}\n{data[8:15].hex(' ')}\n", LONG), "--keep-lines",
                   hexes=[part for digits in LONG_HEXES for part in (digits[:16], digits[16:30])])


class Times(Log):
    def check_step(self, write, milliseconds, *options):
        with self.subTest(write(1)):
            times = column(self.messages(lines(lambda index, data: f"{write(index)} RX {data.hex(' ')}"), *options), "t")
            self.assertEqual([round((time - times[0]) * 1000) for time in times], [i * milliseconds for i in range(12)])

    def test_unusual_clocks_are_read_if_they_rise(self):
        for form in ["9:7:{}.{}", "09:17:2{}:{}", "2024-06-01 09.07.{:02}.{:03}", "2024-06-01_09-07-{:02}.{:03}",
                     "[09.07.{:02}.{:03}]"]:
            self.check_step(lambda index: form.format(*divmod(80 + index * 335, 1000)), 335)

    def test_the_basic_format_of_iso_8601_is_read_with_its_fraction_and_zone(self):
        for form, first in [("20250518T0823{}", 0), ("[20250518T0823{}Z]", 0), ("20250518T0823{}.250", 0.25),
                            ("pump 20250518T0823{}.250000Z", 0.25), ("20250518T1023{}+0200", 0),
                            ("20250518T1023{}.5+02", 0.5), ("20250518T0453{}-03:30", 0)]:
            for write in [lambda data: f"RX {data.hex(' ')}", bytes.hex, b64]:
                with self.subTest(form, data=write(LONG[0])):
                    found = self.messages(lines(lambda index, data: f"{form.format(20 + index)} {write(data)}"))
                    self.assertEqual(column(found, "hex"), HEXES)
                    self.assertEqual(column(found, "t"), [1747556600 + first + index for index in range(12)])
                    self.assertNotIn("not taken", self.remarks)

    def check_times(self, write, first, *options, messages=MESSAGES, code=0):
        """`write` gets seconds from 20 on."""
        with self.subTest(write(20, messages[0]), options=options):
            found = self.messages(lines(lambda index, data: write(20 + index, data), messages), *options, code=code)
            self.assertEqual(column(found, "hex"), [data.hex() for data in messages])
            self.assertEqual(column(found, "t"), [first + index for index in range(len(messages))])

    def test_a_compact_stamp_counts_only_where_the_line_has_no_other_time(self):
        for form, first in [("[20250518T082320] 2025-05-18 12:00:{}.250 TX {}", 1747569620.25),
                            ("run-20250518T082320.log:12:00:{}.250 TX {}", 43220.25),
                            ("{}.500 TX {} # session 20250518T082320", 20.5),
                            ("I ({}000) 20250518T082320: TX {}", 20),
                            ("20250518T0823{} TX {} # since 07:00:00", 1747556600)]:
            self.check_times(lambda second, data: form.format(second, data.hex(" ")), first)

    def test_a_compact_stamp_in_the_name_of_a_file_is_no_time(self):
        self.check(lines(lambda _, data: f"run-20250518T082320.log: TX {data.hex(' ')}"))
        self.assertIn("no times", self.remarks)

    def test_the_first_bytes_are_no_zone(self):
        for stamp in ["20250518T0823{}-", "2025-05-18T08:23:{}-"]:
            for start, gap in [("55aa", "-"), ("05aa", "-"), ("1400", "-"), ("0530", ":")]:
                self.check_times(lambda second, data: stamp.format(second) + data.hex(gap), 1747556600,
                                 messages=[bytes.fromhex(start) + data for data in MESSAGES])

    def test_a_zone_of_up_to_14_hours_may_stand_before_the_bytes(self):
        for stamp in ["20250518T2223{}+14 ", "20250518T1023{}+02-", "20250518T0323{}-0500-", "2025-05-18T04:53:{}-03:30-"]:
            self.check_times(lambda second, data: stamp.format(second) + data.hex("-"), 1747556600)
        for stamp in ["20250518T0823{}-15 RX ", "2025-05-18T08:23:{}-1500 RX "]:
            self.check_times(lambda second, data: stamp.format(second) + data.hex(" "), 1747556600)

    def test_a_zone_may_end_in_a_colon_or_dash_that_does_not_join_the_bytes(self):
        for stamp in ["2025-05-18T03:23:{}-05:00:", "2025-05-18T10:23:{}+02:00:", "20250518T0323{}-05:00:",
                      "20250518T0323{}-05-"]:
            for write in [lambda data: data.hex(" "), bytes.hex]:
                self.check_times(lambda second, data: stamp.format(second) + write(data), 1747556600)

    def test_a_zone_before_a_colon_holds_for_short_messages_and_for_bytes_that_could_be_seconds(self):
        for stamp in ["2025-05-18T03:23:{}-05:00:", "2025-05-18 03:23:{}-05:00:", "20250518T0323{}-05:00:",
                      "20250518T1023{}+02:00:"]:
            for messages in [[b"\x01" + data for data in MESSAGES], [*MESSAGES, b"\xaa\x55", b"\x06", b"\xe5"]]:
                self.check_times(lambda second, data: stamp.format(second) + data.hex(" "), 1747556600, messages=messages)

    def test_a_clock_behind_a_dash_is_no_zone(self):
        for form in ["12:00:{0}-12:00:{0} TX {1}", "run 20250518T082320-12:00:{} TX {}"]:
            self.check_times(lambda second, data: form.format(second, data.hex(" ")), 43220)

    def test_a_compact_stamp_counts_if_it_changes_more_often_than_the_other_time(self):
        short = [*MESSAGES, b"\xaa\x55\x01"]
        for stamp in ["20250518T0823{}", "20250518T1023{}+02"]:
            self.check_times(lambda second, data: f"{stamp.format(second)} TX {data.hex()} (timeout 00:00:05)", 1747556600,
                             messages=short)
            self.check_times(lambda second, data: f"{stamp.format(second)} TX {data.hex(':')}", 1747556600,
                             messages=[*MESSAGES, b"\x01\x03\x10"])

    def test_a_compact_stamp_that_counts_may_end_in_a_colon(self):
        self.check_times(lambda second, data: f"20250518T0823{second}:DEBUG:timeout 00:00:05 TX {data.hex(' ')}", 1747556600)

    def test_the_names_of_two_runs_give_way_to_a_clock_that_few_lines_lack(self):
        runs = ["[20250518T082320]", "[20250518T091500]"]
        log = lines(lambda index, data: f"{runs[index // 6]} 12:00:{20 + index}.250 TX {data.hex(' ')}")
        found = self.messages(f"{runs[0]} started\n{log}")
        self.assertEqual(column(found, "t"), [43220.25 + index for index in range(len(MESSAGES))])

    def test_a_zone_in_the_data_keeps_its_colon(self):
        messages = [f"\x02 2025-05-18T03:23:{20 + index}-05:00:1234\x03".encode() for index in range(12)]
        for front in ["09:00:00 RX", "RX"]:
            self.check(lines(lambda _, data: f"{front} {data!r}", messages), hexes=[data.hex() for data in messages])

    def test_a_compact_stamp_in_the_data_stays_as_it_is(self):
        messages = [f"\x02 20250518T0823{20 + index} 12:00:00\x03".encode() for index in range(12)]
        self.check(lines(lambda _, data: f"09:00:00 RX {data!r}", messages), hexes=[data.hex() for data in messages])

    def test_a_clock_behind_the_data_gives_way_to_a_compact_stamp(self):
        for write in [lambda data: data.hex(" "), bytes.hex, lambda data: ",".join(map(str, data))]:
            self.check_times(lambda second, data: f"20250518T0823{second} TX {write(data)} (timeout 00:00:05)", 1747556600)

    def test_three_bytes_behind_a_name_with_a_point_are_no_clock(self):
        self.check_times(lambda second, data: f"{second}.5 dev.rx:{data.hex(':')}", 20.5,
                         messages=[b"\x10\x20\x30", *MESSAGES])

    def test_a_number_behind_a_comma_is_a_byte_only_if_it_does_not_always_have_three_digits(self):
        for stamp in ["20250518T0823{},", "2025-05-18 08:23:{},"]:
            def write(second, data, before=""):
                return stamp.format(second) + before + ",".join(map(str, data))

            self.check_times(write, 1747556600, messages=[bytes([255 - 20 * i]) + data for i, data in enumerate(MESSAGES)])
            self.check_times(lambda second, data: write(second, data, "125,"), 1747556600.125, code=1)
            self.assertIn("taken for its milliseconds; give --columns time,data if that is right, or put a space",
                          self.remarks)
            self.check_times(lambda second, data: write(second, data, "125,"), 1747556600.125, "--columns", "time,data")
            self.check_times(lambda second, data: write(second, data, " "), 1747556600)
            for options in [(), ("--columns", "time,data")]:
                for fraction in ["000", "013", "256"]:
                    self.check_times(lambda second, data: write(second, data, fraction + ","),
                                     float(f"1747556600.{fraction}"), *options)
            self.check_times(lambda second, data: stamp.format(second) + f"250,{data.hex(',')}", 1747556600.25)

    def test_milliseconds_before_other_columns_are_no_byte(self):
        for options in [(), ("--columns", "time,number,length,direction,data")]:
            self.check_times(lambda second, data: f"08:23:{second},125,1,{len(data)},TX,{data.hex(' ')}", 30200.125,
                             *options)

    def test_a_fraction_without_its_last_zeros_stays_a_fraction(self):
        self.check_step(lambda index: f"09:07:{10 + index * 0.125}", 125)

    def test_a_guessed_unit_gets_a_note_and_the_option_changes_it(self):
        for write, unit, milliseconds, option in [(lambda index: f"{index * 2}.5", "seconds", 2000, "ms"),
                                                  (lambda index: 1_050_000_000 + index * 3000, "milliseconds", 3000, "us")]:
            self.check_step(write, milliseconds)
            self.assertIn(f"times were taken for {unit}; --time-unit", self.remarks)
            self.check_step(write, milliseconds // 1000, "--time-unit", option)
            self.assertNotIn("--time-unit", self.remarks)
        for heading, has_note in [("time", True), ("time [s]", False)]:
            self.messages(f"{heading},data\n" + lines(lambda index, data: f"{index}.5,{data.hex()}"))
            self.assertEqual("times were taken for seconds" in self.remarks, has_note)

    def test_a_clock_that_was_not_read_gets_a_note(self):
        self.check(lines(lambda index, data: f"12:{index + 10} {data.hex(' ')}"))
        self.assertIn('"12:21" may be a time', self.remarks)


if __name__ == "__main__":
    unittest.main()
