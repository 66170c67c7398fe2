"""Writes small captures, and runs the program that the variable TROUPE names."""
import json
import os
import struct
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
TROUPE = os.environ.get("TROUPE", str(ROOT / "build/release/bin/troupe"))
PCAP_HEADER = struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65535, 101)  # raw IP
CLIENT, SERVER = 0x0A000001, 0x0A000002


def ip(source, target, protocol, payload, fragment=0, serial=0):
    header = struct.pack(">BBHHHBBHII", 0x45, 0, 20 + len(payload), serial, fragment, 64, protocol, 0, source, target)
    return header + payload


def tcp(source, target, source_port, target_port, flags=2, payload=b""):
    return ip(source, target, 6, struct.pack(">HHIIBBHI", source_port, target_port, 1, 0, 0x50, flags, 1024, 0) + payload)


def pcap(packets, gap_us=1000):
    return PCAP_HEADER + b"".join(
        struct.pack("<IIII", *divmod(1_700_000_000 * 10**6 + i * gap_us, 10**6), len(packet), len(packet)) + packet
        for i, packet in enumerate(packets))


def troupe(*arguments, code=0):
    done = subprocess.run([TROUPE, *map(str, arguments)], capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == code, (done.returncode, done.stderr)
    return done


def alerts(*arguments, form="jsonl"):
    return [json.loads(line) for line in troupe("detect", "--format", form, *arguments).stdout.splitlines()]
