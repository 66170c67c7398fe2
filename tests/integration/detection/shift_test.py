"""Features and incidents of real recordings stay the same when addresses, times and names of files change.

The argument is a folder of *.pcap.gz and *.conn.log.gz. Without TROUPE_ALL_RECORDINGS every fifth is used.
"""
import functools
import gzip
import ipaddress
import os
import struct
import sys
import tempfile
from decimal import Decimal
from pathlib import Path

from captures import alerts, troupe

SECONDS = 12_345_677
HOME = [ipaddress.ip_network(text) for text in
        ("10.0.0.0/8", "192.168.0.0/16", "172.16.0.0/12", "100.64.0.0/10", "169.254.0.0/16", "127.0.0.0/8")]
HOME_BOUNDS = [(int(each[0]), int(each[-1])) for each in HOME]


def is_home(number):
    return any(first <= number <= last for first, last in HOME_BOUNDS)


@functools.cache
def shifted_address(raw):
    """Maps unicast addresses of IPv4 one to one. Neighbours part, but each stays in the home network or outside."""
    if len(raw) != 4 or raw[0] >= 224:
        return raw
    number = int.from_bytes(raw, "big")
    side = is_home(number)
    while is_home(number := (number * 1_000_003 + 77) % (224 << 24)) != side:
        pass
    return number.to_bytes(4, "big")


def shifted_text(address):
    return str(ipaddress.ip_address(shifted_address(ipaddress.ip_address(address).packed)))


def shifted_log(content):
    rows = [line.split("\t") for line in content.decode().splitlines()]
    fields = next(row[1:] for row in rows if row[0] == "#fields")
    for row in rows:
        if not row[0].startswith("#"):
            row[0] = str(Decimal(row[0]) + SECONDS)
            for column in map(fields.index, ("id.orig_h", "id.resp_h")):
                row[column] = shifted_text(row[column])
    return "".join("\t".join(row) + "\n" for row in rows).encode()


def shifted_capture(content):
    data, offset = bytearray(content), 24
    link_bytes = {0: 4, 1: 14, 101: 0, 113: 16}[data[20]]
    while offset < len(data):
        seconds, _, size = struct.unpack_from("<III", data, offset)
        struct.pack_into("<I", data, offset, seconds + SECONDS)
        header = offset + 16 + link_bytes
        header += 4 * (data[header - 2:header] == b"\x81\0")
        offset += 16 + size
        if header + 20 <= offset and data[header] >> 4 == 4:
            for start in header + 12, header + 16:
                data[start:start + 4] = shifted_address(bytes(data[start:start + 4]))
            data[header + 10:header + 12] = bytes(2)
    return data


def incidents(path, address=str, seconds=0):
    return [(alert["kind"], address(alert["source"]), address(alert["target"]), int(alert["first_seen"]) + seconds,
             alert["flows"], alert["evidence"]) for alert in alerts(path)]


def main():
    paths = sorted(Path(sys.argv[1]).glob("*.gz"))[::1 if "TROUPE_ALL_RECORDINGS" in os.environ else 5]
    if not paths:
        print(f"skipped: {sys.argv[1]} has no recordings")
        sys.exit(77)
    with tempfile.NamedTemporaryFile() as copy:
        for path in paths:
            shift = shifted_capture if ".pcap" in path.suffixes else shifted_log
            Path(copy.name).write_bytes(shift(gzip.decompress(path.read_bytes())))
            assert troupe("features", path).stdout == troupe("features", copy.name).stdout, path
            assert incidents(path, shifted_text, SECONDS) == incidents(copy.name), path
    print(len(paths), "recordings give the same features and incidents")


if __name__ == "__main__":
    main()
