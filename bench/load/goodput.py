"""Compares the goodput at ten times a node's best rate with that best rate.

The speed of a shared machine drifts, so the two take turns. The best rate is the goodput under a load that is just
high enough to keep the node busy.

Example: python3 bench/load/goodput.py build/release/bin/troupe-bench
"""
import argparse
import json
import statistics
import subprocess


def load(program: str, rate: float, seconds: float) -> dict[str, float]:
    command = [program, "load", "--rate", str(rate), "--seconds", str(seconds), "--deadline", "100ms", "--json"]
    result: dict[str, float] = json.loads(subprocess.run(command, capture_output=True, check=True).stdout)
    return result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="troupe-bench")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=4, help="of each run")
    chosen = parser.parse_args()
    rate = 400.0
    while (probe := load(chosen.program, rate, 1))["goodput"] > 0.9 * probe["rate"]:
        rate *= 2
    best, ratios = probe["goodput"], []
    print("| best | partial | at ten times | partial | ratio |\n|---|---|---|---|---|")
    for _ in range(chosen.rounds):
        busy = load(chosen.program, 1.25 * best, chosen.seconds)
        best = busy["goodput"]
        overloaded = load(chosen.program, 10 * best, chosen.seconds)
        ratios.append(overloaded["goodput"] / best)
        cells = [f"{run['goodput']:.0f}/s | {run['partial'] / run['in_time']:.0%}" for run in (busy, overloaded)]
        print(f"| {' | '.join(cells)} | {ratios[-1]:.2f} |", flush=True)
    print(f"median {statistics.median(ratios):.2f}")


if __name__ == "__main__":
    main()
