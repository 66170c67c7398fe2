"""Checks the answers for small logs of devices whose checksums, readings and states are known."""
import json
import re
import subprocess

import scoring

options = scoring.read_options(__doc__, 0)
logs = options.shared / "data/reports/logs"


def run(command, case, *arguments):
    files = sorted((path for path in (logs / case).iterdir() if path.suffix != ".md"), reverse=True)
    words = [options.troupe, command, *files, *arguments]
    return subprocess.run(words, check=True, capture_output=True, encoding="utf-8").stdout


for case, name, count in (("sum-of-nibbles", "4-bit sum of nibbles", 40), ("sum-lsb-first", "lowest bit first", 24),
                          ("sum-of-characters", "SUM-16 negated", 24), ("crc-with-unsent-id", "unsent bytes 47 0a", 40),
                          ("checksum-overstated", "7-bit sum", 12), ("checksum-of-nothing", "CRC-8/SMBUS", 40)):
    [rule] = json.loads(run("checksum", case, "--format", "json"))
    assert name in rule["name"] and (rule["right"], rule["wrong"]) == (count, []), (case, rule)
    report = run("discover", case)
    assert re.findall(r"right in +(\d+ of \d+)", report) == [f"{count} of {count}"], report
    assert name in " ".join(report.split()), report

code = {}
exec(json.loads(run("checksum", "crc-with-unsent-id", "--format", "json"))[0]["python"], code)
for message in map(bytes.fromhex, (logs / "crc-with-unsent-id/input.hex").read_text().split()):
    assert code["checksum"](message[2:]) == int.from_bytes(message[:2], "little"), message

report = run("discover", "reading-as-enumeration")
assert "2400 of 2400 messages fit" in report and re.search(r"^ +4 +2 +number_4 +u16 le", report, re.M), report

first = json.loads(run("compare", "compare-among-polls", "--format", "json"))["differences"][0]
assert (first["type"], first["offset"], first["condition"]) == ("type_2e", 3, "byte 1 & 0x07 is 0x04 or 0x05"), first
assert [value[:8] for value in first["values"]] == ["00 ff 00", "ff 00 00"], first
