"""Measures processor time and peak memory of `troupe detect` on generated files, beside ndpiReader if it is installed."""
import argparse
import os
import shutil
import struct
import subprocess
import tempfile
from collections.abc import Iterator

PCAP = struct.pack(">IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65535, 101)
HEADERS = struct.Struct(">IIII" "BxHIBBxxII" "HHIIBBHI")
REQUEST = b"GET /index.html HTTP/1.1\r\nHost: example.org\r\nAccept: */*\r\n\r\n"
RESPONSE = b"HTTP/1.1 200 OK\r\nServer: nginx\r\nContent-Length: 100\r\n\r\n" + b"x" * 100


def packet(time_us: int, ends: tuple[int, int, int, int], flags: int, payload: bytes = b"") -> bytes:
    size = 40 + len(payload)
    return HEADERS.pack(1_700_000_000 + time_us // 10**6, time_us % 10**6, size, size, 0x45, size, 0, 64, 6,
                        *ends, time_us, 0, 0x50, flags, 1024, 0) + payload


def sessions(count: int) -> Iterator[bytes]:
    """Connections of 20 packets between 5,000 clients and 47 servers, 1,000 a second."""
    yield PCAP
    steps = [(2, b""), (0x12, b"")] + [(0x18, REQUEST), (0x18, RESPONSE)] * 8 + [(0x11, b"")] * 2
    for i in range(count // len(steps)):
        client, server, port = 0x0A000000 + i % 5000, 0x0A010000 + i % 47, 32768 + i % 28000
        for step, (flags, payload) in enumerate(steps):
            ends = (server, client, 80, port) if step % 2 else (client, server, port, 80)
            yield packet(i * 1000 + step * 50, ends, flags, payload)


def records(count: int) -> Iterator[bytes]:
    yield (b"#separator \\x09\n#path\tconn\n" + b"#fields ts id.orig_h id.orig_p id.resp_h id.resp_p "
           b"proto service duration orig_bytes "
           b"resp_bytes conn_state history orig_pkts orig_ip_bytes resp_pkts resp_ip_bytes\n".replace(b" ", b"\t"))
    for i in range(count):
        yield (f"{1.7e9 + i / 1000:.6f} 10.0.{i % 5000 // 250}.{i % 250} {32768 + i % 28000} 10.1.0.{i % 47} "
               f"80 tcp http 0.2 {100 + i % 900} 5000 SF ShADadFf 10 {500 + i % 900} 10 5400\n").replace(" ", "\t").encode()


def spoofed(count: int) -> Iterator[bytes]:
    """A million sources a second, so that the table of flows is full."""
    yield PCAP
    for i in range(count):
        yield packet(i, (0x0A000002 + i, 0x0A000001, 40000, 80), 2)


def indicators(count: int) -> Iterator[bytes]:
    """Addresses, ports, networks, domains and URLs in equal parts, which none of the records has."""
    for i in range(count):
        host = f"{11 + (i >> 16)}.{i >> 8 & 255}.{i & 255}"
        forms = f"{host}.1", f"{host}.1:443", f"{host}.0/24", f"name-{i}.example", f"http://host-{i}.example/files/{i}.exe"
        yield f"{forms[i % 5]}\n".encode()


def usage_of(command: list[str]) -> tuple[float, float]:
    """Returns processor seconds and peak megabytes."""
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        raise SystemExit(f"{command} failed")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6


def measure(title: str, count: int, command: list[str], setup_seconds: float = 0) -> None:
    seconds, megabytes = usage_of(command)
    print(f"{title}: {count / (seconds - setup_seconds):,.0f} a second, {megabytes:.0f} MB")


def measure_indicators(count: int, troupe: str, log: str) -> None:
    with tempfile.NamedTemporaryFile() as listed, tempfile.NamedTemporaryFile() as one_record:
        for file, lines in (listed, indicators(1_000_000)), (one_record, records(1)):
            file.writelines(lines)
            file.flush()
        bare = usage_of([troupe, "detect", one_record.name])
        loaded = usage_of([troupe, "detect", one_record.name, "--indicators", listed.name])
        print(f"  loading a million indicators: {loaded[0] - bare[0]:.1f} s, {loaded[1] - bare[1]:.0f} MB")
        measure("  with them, after loading", count, [troupe, "detect", log, "--indicators", listed.name],
                loaded[0] - bare[0])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--sources", type=int, default=1_000_000)
    troupe = os.environ.get("TROUPE", "build/release/bin/troupe")
    for make, count in (sessions, 2_000_000), (records, 400_000), (spoofed, parser.parse_args().sources):
        with tempfile.NamedTemporaryFile() as file:
            file.writelines(make(count))
            file.flush()
            measure(f"{make.__name__} ({count:,})", count, [troupe, "detect", file.name])
            if make is records:
                measure_indicators(count, troupe, file.name)
            if make is sessions and shutil.which("ndpiReader"):
                measure("  ndpiReader", count, ["ndpiReader", "-q", "-i", file.name])


if __name__ == "__main__":
    main()
