#!/usr/bin/env python3
"""Checks that below its limits, ten times the input costs a parser at most twelve times the time and memory.

Each input is read at two sizes by the real programs. What an input of one unit costs is subtracted from both, so that
the start of a program hides nothing. Times are processor times, and each figure is the lowest of `--runs`. The exit code
is 1 if a ratio is above 12.
"""
import argparse
import dataclasses
import gzip
import http.client
import os
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Callable

MAX_RATIO = 12
# Differences below these are the noise of a process and the steps of its allocator.
MIN_SECONDS, MIN_KIBIBYTES = 0.01, 4096
LINE = b"12:00:01 TX 55 aa 02 01 03\n"


@dataclasses.dataclass
class Case:
    name: str
    units: int  # of the larger input
    content: Callable[[int], bytes]
    command: str = ""  # The file is its last argument.
    content_type: str = ""  # of a request to /v1/discover


def rows(count: int) -> bytes:
    return b"time;a;b\n" + b"".join(b"5/3/2024 12:00:%02d;%d,5;1.651\n" % (n % 60, n) for n in range(count))


def level(number: int) -> int:
    return number ** 3 * 7919 % 1009


def levels(count: int) -> bytes:
    """Returns a log of three message types, whose first twelve lines have the values of levels.csv."""
    return b"".join(b"a5%02x%04x%04x\n" % (n % 3, level(n), level(n + 500)) for n in range(1, 12 + count))


# Each input but the first ends in something that is rejected, or names no group, so that only its reading is measured.
CASES = [
    Case("search of locate", 50_000, levels, "troupe locate --values levels.csv"),
    Case("readings", 100_000, rows, "troupe locate one.log --values"),
    Case("hints", 4000, lambda n: (b"0:1 = a" + b" +1" * 300 + b"\n") * n + b"!", "troupe discover one.log --hints"),
    Case("configuration", 4000, lambda n: b"a:\n" + b"".join(b" k%d: 1\n" % k for k in range(n)), "troupe config check"),
    Case("scenario", 3000, lambda n: b"faults:\n" + b"".join(b"- {fault: crash, name: f%d}\n" % k for k in range(n)),
         "troupe-chaos validate"),
    Case("report, JSON", 2_000_000, lambda n: b"[" + b"{}," * n + b"0]", "troupe sla report"),
    Case("stored format, JSON", 500_000, lambda n: b'{"results":[' + b"{}," * n + b"{}]}",
         "troupe discover one.log --refine"),
    Case("log, gzip", 100_000, lambda n: gzip.compress(LINE * n), "troupe discover --group none"),
    Case("request, JSON", 99_000, lambda n: b'{"messages":[' + b'{"hex":"0102","t":1.5},' * n + b"{}]}",
         content_type="application/json"),
    Case("request, Protobuf", 99_000, lambda n: (b"\x12\x66\x12\x64" + bytes(100)) * n + b"\x12\x00",
         content_type="application/x-protobuf")]


def measure(case: Case, units: int, programs: pathlib.Path) -> tuple[float, int]:
    """Returns the processor time and the peak of memory in KiB, as GNU time reports them."""
    pathlib.Path("input").write_bytes(case.content(units))
    program, *arguments = (case.command + " input" if case.command else "troupe node --set http.port=0").split()
    # A child of this process would inherit its peak of memory.
    with subprocess.Popen(["/usr/bin/time", "-q", "-o", "usage", "-f", "%M", str(programs / program), *arguments], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, start_new_session=True,
                          env={"HOME": os.getcwd(), "TZ": "UTC"}) as process:
        assert process.stdout
        if case.content_type:
            try:
                connection = http.client.HTTPConnection(process.stdout.readline().split("//")[-1].strip())
                connection.request("POST", "/v1/discover?deadline_ms=60000", pathlib.Path("input").read_bytes(),
                                   {"Content-Type": case.content_type})
                assert b"is missing" in connection.getresponse().read()
                connection.close()
            finally:
                os.killpg(process.pid, 2)  # SIGINT ends the node, and time waits for that.
        process.stdout.read()
        usage = os.wait4(process.pid, 0)[2]
    return usage.ru_utime + usage.ru_stime, int(pathlib.Path("usage").read_text())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--programs", type=pathlib.Path, default=pathlib.Path(__file__).parents[2] / "build/release/bin")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    programs = options.programs.resolve()
    ratios = []
    print(f"{'input':22}{'seconds':>9}{'ratio':>7}{'MiB':>7}{'ratio':>7}")
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        pathlib.Path("one.log").write_bytes(LINE * 9)
        pathlib.Path("levels.csv").write_text("line,level\n" + "".join(f"{n},{level(n)}\n" for n in range(1, 13)))
        for case in CASES:
            sizes = (1, case.units // 10, case.units)
            costs = [[measure(case, units, programs) for _ in range(options.runs)] for units in sizes]
            seconds, kibibytes = ([min(run[kind] for run in runs) for runs in costs] for kind in (0, 1))
            for (base, small, large), noise in [(seconds, MIN_SECONDS), (kibibytes, MIN_KIBIBYTES)]:
                ratios.append((large - base) / max(small - base, noise))
            print(f"{case.name:22}{seconds[2]:9.2f}{ratios[-2]:7.1f}{kibibytes[2] / 1024:7.0f}{ratios[-1]:7.1f}", flush=True)
    return 1 if max(ratios) > MAX_RATIO else 0


if __name__ == "__main__":
    sys.exit(main())
