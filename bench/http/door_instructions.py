"""Counts the instructions of a whole node for one service call over HTTP with JSON, and for one over gRPC.

It needs valgrind, h2load and the targets troupe-order-echo and slow_clock. It exits with 1 if a count is above its limit.
"""

import argparse
import os
import select
import struct
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

JSON = b'{"item":"Earl Grey, loose","count":12,"price":19.95,"customer":"adalove@example.org"}'
MESSAGE = b"\x0a\x10Earl Grey, loose\x10\x0c\x19" + struct.pack("<d", 19.95) + b"\x22\x13adalove@example.org"
CONFIG = "log: {level: warn}\nhttp: {enabled: true, port: 0}\n"
FEW_CALLS = 256
CLOCK_FACTOR = 300  # Without it, the count would include more timers on a slow or busy machine.


class Door(NamedTuple):
    name: str
    limit: int
    path: str
    body: bytes
    load: list[str]  # options of h2load


DOORS = [
    Door("http", 60_000, "/v1/services/orders", JSON, ["--h1", "-c16", "-H", "content-type: application/json"]),
    Door("grpc", 53_000, "/bench.Orders/Echo", struct.pack(">BI", 0, len(MESSAGE)) + MESSAGE,
         ["-c4", "-m16", "-H", "content-type: application/grpc", "-H", "te: trailers"]),
]


def send_calls(door: Door, port: int, calls: int, folder: Path) -> None:
    body = folder / "body"
    body.write_bytes(door.body)
    report = subprocess.check_output(["h2load", f"-n{calls}", "-d", body, *door.load, f"http://127.0.0.1:{port}{door.path}"],
                                     text=True, timeout=300)
    # A gRPC call that fails has status 200 as well, but no message.
    if f" {calls} 2xx" not in report or f"({calls * len(door.body)}) data" not in report:
        raise SystemExit(f"{door.name}: the node has not answered every call:\n{report}")


def read_port(node: subprocess.Popen[str]) -> int:
    assert node.stdout
    if not select.select([node.stdout], [], [], 300)[0] or not (line := node.stdout.readline()):
        raise SystemExit("troupe-order-echo has ended, or has not responded for 300 s")
    return int(line)


def count_instructions(runs: list[tuple[Door, int]], build: Path, folder: Path) -> list[int]:
    """Returns the count of all threads for each run of so many calls. One node serves them all, since its start is slow."""
    config, profile = folder / "node.yaml", folder / "callgrind.out"
    config.write_text(CONFIG)
    command = ["valgrind", "--quiet", "--vgdb=no", "--tool=callgrind", f"--callgrind-out-file={profile}",
               "--dump-before=print_port", str(build / "bin/troupe-order-echo"), str(config)]
    clock = {"LD_PRELOAD": str((build / "lib/libslow_clock.so").resolve(strict=True)), "SLOW_CLOCK": str(CLOCK_FACTOR)}
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=os.environ | clock, text=True) as node:
        try:
            port = read_port(node)
            for door, calls in runs:
                send_calls(door, port, calls, folder)
                print(file=node.stdin, flush=True)
                read_port(node)
        finally:
            node.kill()  # An orderly stop would wait by the slow clock.
    parts = (Path(f"{profile}.{index + 2}") for index in range(len(runs)))  # Part 1 is the start.
    return [int(part.read_text().rpartition("totals:")[2]) for part in parts]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, default=Path(__file__).resolve().parents[2] / "build/release")
    parser.add_argument("--calls", type=int, default=2048, help="by which the two runs of each protocol differ")
    parser.add_argument("--profiles", type=Path, help="a folder that keeps the files for callgrind_annotate")
    options = parser.parse_args()
    if options.calls < 1:
        parser.error("--calls must be at least 1")
    # The first run warms up. In the difference of the other two, the cost of connecting cancels out.
    runs = [(door, FEW_CALLS + more) for door in DOORS for more in (0, 0, options.calls)]
    with tempfile.TemporaryDirectory() as temporary:
        folder = options.profiles or Path(temporary)
        folder.mkdir(parents=True, exist_ok=True)
        totals = count_instructions(runs, options.build, folder)
    status = 0
    for door, few, many in zip(DOORS, totals[1::3], totals[2::3]):
        count = (many - few) // options.calls
        is_above = count > door.limit
        print(f"{door.name}: {count:,} instructions per call, {'ABOVE' if is_above else 'within'} the limit {door.limit:,}")
        status |= is_above
    return status


if __name__ == "__main__":
    raise SystemExit(main())
