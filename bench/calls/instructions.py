"""Counts the instructions of one call of each kind and the bytes of an idle key, and fails if a count is above its limit.

    ./dev bench calls
    ./dev bench calls chain --profiles /tmp/profiles && callgrind_annotate /tmp/profiles/chain
"""
import argparse
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

BUILD = Path(__file__).resolve().parents[2] / "build/release"
CALLERS = 8


class Workload(NamedTuple):
    limit: int
    calls: int  # of each caller
    slowdown: int = 300  # of the clock
    program: str = "call-workloads"
    unit: str = "instructions"


WORKLOADS = {
    "call": Workload(2_860, 1000),
    "cancellable": Workload(3_200, 1000),
    "traced_canary": Workload(8_000, 4000, slowdown=10),  # The collector of spans needs its timer.
    "await": Workload(5_000, 1000),
    "chain": Workload(37_000, 200),
    "fan_out": Workload(57_000, 200),
    "key": Workload(11_000, 500),
    "remote": Workload(49_500, 400, slowdown=30),  # The nodes need their timers to join.
    "pipeline": Workload(10_450, 1024),
    "send": Workload(3_700, 1000, program="actor-workloads"),
    "send_to_key": Workload(280, 1000, program="actor-workloads"),
    "send_between_classes": Workload(340, 1000, program="actor-workloads"),
    "send_in_burst": Workload(300, 5000, program="actor-workloads"),
    "send_when_ready": Workload(400, 5000, program="actor-workloads"),
    "send_from_outside": Workload(900, 5000, program="actor-workloads"),
    "send_on_member": Workload(2_400, 1000),
    "read_on_member": Workload(2_200, 1000),
    "call_on_member": Workload(5_500, 1000),
    "send_validated": Workload(900, 1000, program="actor-workloads"),
    "send_with_objective": Workload(1_200, 1000, program="actor-workloads"),
    "send_traced": Workload(400, 1000, program="actor-workloads"),
    "send_all_traced": Workload(5_600, 1000, program="actor-workloads"),
    "send_by_name": Workload(1_250, 1000, program="actor-workloads"),
    "send_with_save": Workload(2_500, 1000, program="actor-workloads"),
    "key_to_key": Workload(1_100, 1000, program="actor-workloads"),
    "logistic_term": Workload(2_400, 5000, program="actor-workloads"),
    "local_key": Workload(4_800, 1000, program="actor-workloads"),
    "large_key": Workload(4_800, 1000, program="actor-workloads"),
    "spawn": Workload(2_500, 1000, program="actor-workloads"),
    "ended_actor": Workload(1, 125_000, program="actor-workloads", unit="bytes"),
    "idle_key": Workload(300, 12_500, program="actor-workloads", unit="bytes"),
}


def count_instructions(name: str, profiles: Path | None) -> float:
    workload = WORKLOADS[name]
    environment = os.environ | {"LD_PRELOAD": str(BUILD / "lib/libslow_clock.so"), "SLOW_CLOCK": str(workload.slowdown)}
    output = profiles.resolve() / name if profiles else os.devnull
    with tempfile.TemporaryDirectory() as folder:
        process = subprocess.run(["valgrind", "--tool=callgrind", "--instr-atstart=no", f"--callgrind-out-file={output}",
                                  str(BUILD / "bin" / workload.program), name, str(workload.calls)],
                                 cwd=folder, env=environment, capture_output=True, text=True, timeout=300)
    count = re.search(r"Collected : ([1-9]\d*)", process.stderr)
    if process.returncode != 0 or not count:
        sys.exit(f"{name} has failed:\n{process.stderr}")
    return int(count[1]) / (CALLERS * workload.calls)


def count_bytes(name: str) -> float:
    workload = WORKLOADS[name]
    output = subprocess.check_output([BUILD / "bin" / workload.program, name, str(workload.calls)], timeout=300)
    return int(output) / (CALLERS * workload.calls)


def lowest_count(name: str, profiles: Path | None) -> float:
    """A busy machine can only add instructions, those of timers, and bytes that are no key's. So a count above the limit is
    taken up to three times, and one of bytes five times."""
    def count() -> float:
        return count_bytes(name) if WORKLOADS[name].unit == "bytes" else count_instructions(name, profiles)

    max_counts = 5 if WORKLOADS[name].unit == "bytes" else 3
    counts = [count()]
    while len(counts) < max_counts and min(counts) > WORKLOADS[name].limit:
        counts.append(count())
    return min(counts)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("workloads", nargs="*", default=WORKLOADS, help=", ".join(WORKLOADS))
    parser.add_argument("--profiles", type=Path, metavar="FOLDER", help="keeps the files of callgrind")
    arguments = parser.parse_args()
    if unknown := set(arguments.workloads) - set(WORKLOADS):
        parser.error(f"there is no workload {unknown.pop()}; see --help")
    if arguments.profiles:
        arguments.profiles.mkdir(parents=True, exist_ok=True)
    passes = True
    for name in arguments.workloads:
        count, limit = lowest_count(name, arguments.profiles), WORKLOADS[name].limit
        verdict = "within" if count <= limit else "ABOVE"
        print(f"{name:20}{count:8,.0f} {WORKLOADS[name].unit}, {verdict} {limit:,}", flush=True)
        passes &= count <= limit
    return 0 if passes else 1


if __name__ == "__main__":
    sys.exit(main())
