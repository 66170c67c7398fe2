"""Overloads a service with default options, and breaks one of its four workers, simulated and on real processes.

    python3 goodput.py PATH/TO/troupe-chaos
"""
import itertools
import json
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

CAPACITY = 80
SCENARIO = """workload: mixed
load: {{rate: {rate}/s, deadline: 500ms}}
time: {{before: 2s, during: 20s, after: 4s}}
expect: {{invariants: [goodput, innocents_succeed, full_recovery], capacity: {capacity}/s, goodput: 85%,
         recovery: 2s, {rules}}}
config: {{mixed.cost: 50ms, {config}}}
faults: [{{{fault}}}]
"""
WORKERS = {"blocking": "services.service.blocking: true",
           "isolated": "services.service.isolated: true, services.service.blocking: false"}
# The load before the fault as a fraction of the capacity, the fault, and further rules.
CASES = {f"{load} times the capacity": (0.5, f"fault: overload, factor: {2 * load}", f"grace: {3 if load > 1 else 0}s")
         for load in (0.7, 1.5, 3, 10)}
CASES["a broken worker"] = (0.6, "fault: sick_worker, target: '*/service/workers/*'",
                            "grace: 5s, tolerance: 1%, capacity_left: 75%")


def passes(command, workers, case):
    load, fault, rules = CASES[case]
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(SCENARIO.format(rate=load * CAPACITY, capacity=CAPACITY, rules=rules,
                                   config=WORKERS[workers], fault=fault))
        file.flush()
        run = subprocess.run([sys.argv[1], command, file.name, "--json"], capture_output=True, text=True, timeout=600)
    if run.returncode != 0:
        print(f"FAIL {command}, {workers}, {case}:\n{run.stdout}{run.stderr}", flush=True)
    else:
        print(f"PASS {command}, {workers}, {case}: {json.loads(run.stdout)['good_during']:.1%} succeed", flush=True)
    return run.returncode == 0


def main():
    with ThreadPoolExecutor(3) as pool:  # The workers sleep, so the runs hardly compete.
        runs = [pool.submit(passes, *each) for each in itertools.product(("simulate", "run"), WORKERS, CASES)]
    return int(not all(run.result() for run in runs))


if __name__ == "__main__":
    sys.exit(main() if len(sys.argv) == 2 else __doc__)
