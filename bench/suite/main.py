"""Measures latency, throughput, accuracy, answers in time, processor time and memory of the modules,
saves the run with a page of HTML, and compares it with a saved one. docs/guides/benchmark-suite.md has the method."""
import argparse
import os
import platform
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import findings_workloads
import program_workloads
import service_workloads
import serving_workloads
from comparison import Comparison, compare
from measure import measure_round
from page import page_of
from report import printable, text_of
from saved_run import Run, read, save
from testbed import ROOT

ENTRIES = service_workloads.ENTRIES | program_workloads.ENTRIES | findings_workloads.ENTRIES | serving_workloads.ENTRIES
NOT_MEASURED = {"pipelines": "`./dev bench streams` measures it",
                "dead_letters": "it has no benchmark; only items that fail reach it",
                "grpc_pipelines": "it has no benchmark; `./dev bench streams` and `./dev bench grpc` measure what it joins",
                "grpc_client": "it has no benchmark"}
RUNS = ROOT / "build/suite"
EPILOG = """examples:
  ./dev bench suite --save before.json
  ./dev bench suite --compare before.json
  ./dev bench suite --quick --only discovery,store
  ./dev bench suite --only cluster --seconds 10 --rounds 5
  ./dev bench suite --show after.json --compare before.json

exit codes: 0 done, 1 a regression, 2 usage, 3 a measure has failed, 4 no regression, but not all could be compared"""


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("./dev bench suite", description=__doc__, epilog=EPILOG, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--list", action="store_true", help="print the modules with their workloads, and those that are not measured")
    add("--only", action="extend", nargs="+", metavar="MODULE", help="these modules, with spaces or commas")
    add("--quick", action="store_true", help="one round of 0.2 s: shows that all works, but is too short to compare speeds")
    add("--seconds", type=float, help="of each load in each round (0.75)")
    add("--rounds", type=int, help="each starts new processes (3)")
    add("--seed", type=int, default=1, help="of the inputs and the arrivals (1)")
    add("--save", type=Path, metavar="FILE.json", help="the page goes beside it (build/suite/TIME.json)")
    add("--compare", metavar="FILE.json", help="a saved run, or `last` for the latest in build/suite")
    add("--tolerance", type=float, default=25, metavar="PERCENT", help="the smallest change of speed that counts (25)")
    add("--show", type=Path, metavar="FILE.json", help="report a saved run and write its page anew, instead of measuring")
    add("--programs", type=Path, default=ROOT / "build/release/bin", metavar="FOLDER", help="to measure (build/release/bin)")
    parser.set_defaults(**({"seconds": 0.2, "rounds": 1} if parser.parse_args().quick else {"seconds": 0.75, "rounds": 3}))
    arguments = parser.parse_args()
    for name, low, high in ("seconds", 0.05, 60), ("rounds", 1, 100), ("seed", 0, 2**32), ("tolerance", 0, 1000):
        if not low <= getattr(arguments, name) <= high:
            parser.error(f"--{name}: expected {low} to {high}")
    arguments.only = ",".join(arguments.only).split(",") if arguments.only else []
    if unknown := [name for name in arguments.only if name not in ENTRIES]:
        if unknown[0] in NOT_MEASURED:
            parser.error(f"--only: the suite does not measure {unknown[0]}: {NOT_MEASURED[unknown[0]]}")
        parser.error(f"--only: there is no module {unknown[0]!r}; there are: {', '.join(ENTRIES)}")
    if arguments.save and arguments.show:
        parser.error("--show measures nothing, so there is nothing to --save")
    if (path := arguments.save or arguments.show) and (path.suffix != ".json" or path.is_dir()):
        parser.error(f"{path}: expected a file whose name ends in .json")
    return arguments


def found_in(path: Path, pattern: str) -> str:
    return " ".join(dict.fromkeys(re.findall(pattern, path.read_text() if path.exists() else ""))).strip() or "unknown"


def output_of(command: str) -> str:
    return subprocess.run(command, shell=True, cwd=ROOT, capture_output=True, text=True).stdout.strip() or "unknown"


def machine_of(programs: Path) -> dict[str, str]:
    return {"processor": f"{found_in(Path('/proc/cpuinfo'), r'(?:model name|CPU part).*: (.*)')} {platform.machine()}",
            "cores": str(len(os.sched_getaffinity(0))),
            "CPU quota": found_in(Path("/sys/fs/cgroup/cpu.max"), ".+"),
            "memory": f"{os.sysconf('SC_PHYS_PAGES') * os.sysconf('SC_PAGE_SIZE') / 2**30:.0f} GiB",
            "file system": output_of('stat -f -c %T "${TMPDIR:-/tmp}"'),
            "Linux": platform.release(), "Python": platform.python_version(),
            "build": found_in(programs.parent / "CMakeCache.txt", r"(?:CMAKE_BUILD_TYPE|TROUPE_SANITIZE):\w+=(.*)")}


def reference_ms() -> float:
    """Times the start of a process, work on its memory, and waits for the disk, in which Troupe has no part."""
    start = time.perf_counter()
    subprocess.run([sys.executable, "-IS", "-c", "sorted(str(i * 7919 % 300007) for i in range(80000))"], check=True)
    with tempfile.TemporaryFile(buffering=0) as file:
        for _ in range(200):
            file.write(b"row")
            os.fsync(file.fileno())
    return 1000 * (time.perf_counter() - start)


def measure(arguments: argparse.Namespace) -> Run:
    programs = arguments.programs.resolve()
    commit = output_of("git describe --always --dirty --exclude='*'") if programs.is_relative_to(ROOT) else "unknown"
    run = Run(time.strftime("%F %T UTC", time.gmtime()), commit, machine_of(programs), arguments.seconds, arguments.rounds,
              arguments.seed, {name: ENTRIES[name].empty_result() for name in arguments.only or ENTRIES})
    # The modules take turns, so that a slow minute of the machine shows as noise in all of them.
    steps, start = list(run.modules.items()) * run.rounds, time.monotonic()
    for index, (name, result) in enumerate(steps):
        if result.error:
            continue
        print(f"[{index + 1}/{len(steps)}, {time.monotonic() - start:.0f} s] {name}", file=sys.stderr)
        result.reference_ms.append(reference_ms())
        measure_round(ENTRIES[name], programs, run, result)
        if result.error:
            print(printable(f"FAILED: {name}: {result.error}"), file=sys.stderr)
    return run


def read_baseline(name: str) -> Run:
    if name != "last":
        return read(Path(name))
    if not (paths := list(RUNS.glob("*.json"))):
        raise ValueError(f"--compare last: there is no run in {RUNS} yet")
    return read(max(paths, key=os.path.getmtime))


def exit_code(run: Run, comparison: Comparison | None) -> int:
    if any(result.error for result in run.modules.values()):
        return 3
    if comparison and comparison.count("worse"):
        return 1
    return 4 if comparison and comparison.gaps else 0


def main() -> int:
    arguments = parse_arguments()
    saved = read_baseline(arguments.compare) if arguments.compare else None
    if arguments.list:
        for name in arguments.only or ENTRIES:
            print(f"{name:16}{ENTRIES[name].empty_result().workload}\n{'':16}right means: {ENTRIES[name].truth}")
        for name in () if arguments.only else NOT_MEASURED:
            print(f"{name:16}not measured by the suite: {NOT_MEASURED[name]}")
        return 0
    path = arguments.show or arguments.save or RUNS / time.strftime("%Y%m%d-%H%M%S.json", time.gmtime())
    if arguments.show:
        run = read(path)
        if missing := set(arguments.only) - set(run.modules):
            raise ValueError(f"{path} lacks {', '.join(sorted(missing))}")
        run.modules = {name: run.modules[name] for name in arguments.only or run.modules}
    else:
        path.parent.mkdir(parents=True, exist_ok=True)
        tempfile.TemporaryFile(dir=path.parent).close()  # It fails now, and not after minutes.
        run = measure(arguments)
        save(run, path)
    comparison = compare(saved, run, arguments.tolerance / 100) if saved else None
    print(text_of(run, comparison))
    path.with_suffix(".html").write_text(page_of(run, comparison), encoding="utf-8")
    print(f"The run is in {path}, and its page in {path.with_suffix('.html')}")
    return exit_code(run, comparison)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, ValueError) as error:
        print(f"suite: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        print("suite: interrupted", file=sys.stderr)
        sys.exit(130)
