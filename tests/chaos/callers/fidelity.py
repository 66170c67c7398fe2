"""Plays scenarios in a simulation and on real processes, and compares their fractions of successes.

    python3 fidelity.py PATH/TO/troupe-chaos
"""
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from statistics import mean

MAX_DIFFERENCE = 10  # percentage points
SEEDS = (1, 2, 3)  # Single runs of the slow stage differ by several points in either world.
SCENARIOS = {"mixed_slow_stage": "items", "mixed_overload": "requests", "mixed_sick_worker": "requests"}


def successes(program: str, command: str, scenario: str, seed: int) -> float:
    """The percentage of the accepted items with one effect, or of the good requests while the faults last."""
    run = subprocess.run([program, command, scenario, "--json", "--seed", str(seed)],
                         capture_output=True, text=True, timeout=600, check=False)
    if run.returncode not in (0, 1):  # A violation does not matter here.
        sys.exit(f"{command} {scenario} ended with {run.returncode}:\n{run.stdout}{run.stderr}")
    report = json.loads(run.stdout)
    if not all(report["faults"].values()):
        sys.exit(f"{command} {scenario}: a fault had no effect: {report['faults']}")
    if SCENARIOS[scenario] == "items":
        return float(100 * report["items"]["with_one_effect"] / report["items"]["accepted"])
    return float(100 * report["good_during"])


def main(program: str) -> int:
    with ThreadPoolExecutor(4) as pool:  # The workers sleep, so the runs hardly compete.
        live = {name: [pool.submit(successes, program, "run", name, seed) for seed in SEEDS] for name in SCENARIOS}
    failed = False
    for scenario, runs in live.items():
        real = mean(run.result() for run in runs)
        simulated = mean(successes(program, "simulate", scenario, seed) for seed in SEEDS)
        differs = abs(simulated - real) > MAX_DIFFERENCE
        failed |= differs
        print("FAIL" if differs else "PASS",
              f"{scenario}: {simulated:.1f} % of the {SCENARIOS[scenario]} succeed simulated, {real:.1f} % on processes")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]) if len(sys.argv) == 2 else __doc__)
