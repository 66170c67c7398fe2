#!/usr/bin/env python3
"""Checks that the first report in README.md is what its command prints, and that the hints beside it do what it says."""
import argparse
import pathlib
import re
import shlex
import subprocess

root = pathlib.Path(__file__).resolve().parents[3]
parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--troupe", default=root / "build/release/bin/troupe")
troupe = parser.parse_args().troupe


def report_of(arguments):
    return subprocess.run([troupe, *arguments], cwd=root, check=True, capture_output=True, encoding="utf-8").stdout


readme = (root / "README.md").read_text(encoding="utf-8")
command, shown = re.search(r"^\$ \./dev run (discover .*?)\n.*?^(Message types\n.*?)^\.\.\.$", readme, re.M | re.S).groups()
report = report_of(shlex.split(command))
assert shown in report, f"README.md does not show this report:\n{report}"

hints = shlex.split(re.search(r"`(--hint .*?)`", readme).group(1))
report = report_of(shlex.split(command) + hints)
header = re.findall(r"^ +(\d) +(\d) +(\w+)", re.search(r"^Every message.*?\n\n", report, re.M | re.S).group(), re.M)
# Modbus Messaging on TCP/IP Implementation Guide V1.0b, section 3.1.3, and the function code.
assert header[1:] == [("2", "2", "protocol"), ("4", "2", "length"), ("6", "1", "unit"), ("7", "1", "type")], report
