"""Overloads a service with default options, and breaks one of its four workers, simulated and on real processes.

    python3 goodput.py PATH/TO/troupe-chaos [blocking|isolated|shared|coroutine|remote]...
"""
import itertools
import json
import subprocess
import sys
import tempfile

CAPACITY = 80
SCENARIO = """workload: mixed
nodes: {nodes}
load: {{rate: {rate}/s, deadline: 500ms}}
time: {{before: 2s, during: 20s, after: 4s}}
expect: {{invariants: [goodput, innocents_succeed, full_recovery], capacity: {capacity}/s, goodput: 85%,
         recovery: 2s, {rules}}}
config: {{mixed.cost: 50ms, {config}}}
faults: [{{{fault}}}]
"""
WORKERS = {"blocking": "services.service.blocking: true",
           "isolated": "services.service.isolated: true, services.service.blocking: false",
           # The handlers hold four of the threads.
           "shared": "mixed.worker_kind: shared, node.scheduler_threads: 5",
           "coroutine": "mixed.worker_kind: coroutine, node.scheduler_threads: 5",
           "remote": "mixed.worker_kind: remote, mixed.workers: 1"}
# The load before the fault as a fraction of the capacity, the fault, and further rules.
CASES = {f"{load} times the capacity": (0.5, f"fault: overload, factor: {2 * load}", f"grace: {3 if load > 1 else 0}s")
         for load in (0.7, 1.5, 3, 10)}
CASES["a broken worker"] = (0.6, "fault: sick_worker, target: '*/service/workers/*'",
                            "grace: 5s, tolerance: 1%, capacity_left: 75%")


def passes(command, workers, case):
    load, fault, rules = CASES[case]
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(SCENARIO.format(rate=load * CAPACITY, capacity=CAPACITY, rules=rules,
                                   config=WORKERS[workers], fault=fault, nodes=5 if workers == "remote" else 1))
        file.flush()
        run = subprocess.run([sys.argv[1], command, file.name, "--json"], capture_output=True, text=True, timeout=600)
    if run.returncode != 0:
        print(f"FAIL {command}, {workers}, {case}:\n{run.stdout}{run.stderr}", flush=True)
    else:
        print(f"PASS {command}, {workers}, {case}: {json.loads(run.stdout)['good_during']:.1%} succeed", flush=True)
    return run.returncode == 0


def main(kinds):
    # One at a time, since the clients and the five nodes of one run can need a whole core.
    results = [passes(*each) for each in itertools.product(("simulate", "run"), kinds, CASES)]
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main(sys.argv[2:] or WORKERS) if len(sys.argv) >= 2 and set(sys.argv[2:]) <= set(WORKERS) else __doc__)
