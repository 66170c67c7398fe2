"""Checks that keys and services use all threads, and that an idle node rests. It needs two idle cores.

    ./dev bench cores

Other programs can disturb a run. So a result that misses its limit is taken up to three times, and each is printed.
"""
import argparse
import os
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

BUILD = Path(__file__).resolve().parents[2] / "build/release"
EMULATION = {"LD_PRELOAD": str(BUILD / "lib/libslow_clock.so"), "SLOW_CLOCK": "1000"}


class Result(NamedTuple):
    rate: float
    handlers: float  # at once
    processors: float


def run(kind: str, threads: int, microseconds: int, calls: int, is_emulated: bool = False) -> Result:
    command = [str(word) for word in (BUILD / "bin/call-scaling", kind, threads, microseconds, calls)]
    output = subprocess.check_output(command, env=os.environ | (EMULATION if is_emulated else {}), text=True, timeout=300)
    return Result(*map(float, output.split()))


def gain_of_second_thread(best_rates: dict[int, float]) -> float:
    """The best rates outlast a try, since a disturbed run on one thread would raise the gain."""
    for threads in (1, 2) * 3:
        best_rates[threads] = max(best_rates.get(threads, 0), run("keys", threads, 100, 8000).rate)
    return best_rates[2] / best_rates[1]


def holds(name: str, measure: Callable[[], float], limit: float, is_upper: bool = False) -> bool:
    for _ in range(3):
        value = measure()
        passes = value <= limit if is_upper else value >= limit
        print(f"{name:56}{value:6.2f}, {'meets' if passes else 'MISSES'} {limit}", flush=True)
        if passes:
            return True
    return False


def main() -> int:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter).parse_args()
    results = [
        holds("keys, 100 us: rate on two threads over that on one", partial(gain_of_second_thread, {}), 1.7),
        holds("keys, 10 us: busy of 32 emulated cores", lambda: run("keys", 32, 10, 7680, True).handlers, 20),
        holds("a service, 10 us: busy of 32 emulated cores", lambda: run("service", 32, 10, 7680, True).handlers, 20),
        # With a single thread that steals, this node of 130 services takes 0.8 to 0.9.
        holds("32 idle threads: percent of a processor", lambda: 100 * run("idle", 32, 0, 0).processors, 0.9, True),
    ]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
