"""Plays the scenario all_modules: each seed twice in the simulator, and then on three processes with PostgreSQL."""
import argparse
import json
import os
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LONG_RUN = """about: All modules do their work for many days, under kills, partitions and a store that stalls.
workload: modules
nodes: 3
load: {{rate: 60/s, deadline: 1s}}
time: {{before: 4s, during: {seconds}s, after: 60s}}
expect: {{good: 50%, p99: 1s, good_during: 85%, recovery: 30s}}
faults:
  - {{fault: crash, how: kill, every: 2s}}
  - {{fault: node_crash, target: "n1/*", from: 4s, every: 74s, down: 3s}}
  - {{fault: node_crash, name: second, target: "n2/*", from: 41s, every: 74s, down: 3s}} # n3 lives on, to show leaks.
  - {{fault: partition, from: 19s, every: 101s, lasts: 7s}}
  - {{fault: store_stall, from: 9s, every: 131s, lasts: 5s}}
drills: [finished, watching, traffic]
sometimes: [restart, node_restart]
"""


def problem_of_seed(program, seed):
    reports = []
    for _ in range(2):
        done = subprocess.run([program, "simulate", "all_modules", "--json", "--seed", str(seed)], capture_output=True)
        if not done.stdout:
            return f"exit code {done.returncode}: {done.stderr.decode()[-500:]}"
        reports.append(json.loads(done.stdout))
        if reports[-1]["verdict"] != "PASS":
            return "; ".join(reports[-1]["reasons"])
    return "" if reports[0]["event_log_hash"] == reports[1]["event_log_hash"] else "two runs have two hashes"


def simulate(program, seeds, jobs):
    failures = 0
    with ThreadPoolExecutor(jobs) as pool:
        for seed, problem in zip(seeds, pool.map(lambda seed: problem_of_seed(program, seed), seeds)):
            failures += bool(problem)
            if problem or seed % 25 == 0:
                print(f"seed {seed}: {problem or 'PASS'}", flush=True)
    print(f"{len(seeds) - failures} of {len(seeds)} seeds pass, each with one hash")
    return failures == 0


def run_live(program, minutes, arguments):
    sys.path.append(str(ROOT / "tests/released"))
    from servers import postgresql
    with postgresql() as address, tempfile.NamedTemporaryFile("w", prefix="days_", suffix=".yaml") as scenario:
        print(LONG_RUN.format(seconds=60 * minutes), file=scenario, flush=True)
        command = [program, "run", scenario.name, "--set", f"store.postgresql={address}", *arguments]
        return subprocess.run(command).returncode == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, epilog="Further options go to `troupe-chaos run`.")
    parser.add_argument("program", help="troupe-chaos")
    parser.add_argument("--seeds", type=int, default=300)
    parser.add_argument("--first", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--minutes", type=int, default=20, help="of faults on real processes; 0 leaves that out")
    options, others = parser.parse_known_args()
    passed = simulate(options.program, range(options.first, options.first + options.seeds), options.jobs)
    if options.minutes > 0:
        passed &= run_live(options.program, options.minutes, others)
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
