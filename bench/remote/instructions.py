"""Counts the instructions for one message with callgrind: those of both processes for Troupe and plain CAF, and those of one
member for stored entities."""
import re
import shutil
import sys
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import median

from pair import KEYS, LARGE_BYTES, WORKLOADS, Pair, Process, RunError
from shared import print_rows
from stored import STORED_WORKLOADS, start_stored
from systems import NAMES, prepare

# The most that Troupe may take. A count depends on how many messages share a wake-up or a commit, so each leaves room.
LIMITS = {
    "calls": 21_000,
    "calls_keys": 22_000,
    "sends": 8_600,
    "sends_key": 8_400,
    "sends_keys": 13_000,
    "large": 6_500_000,
    "stored_calls": 88_000,
    "stored_outbox": 152_000,
}
MESSAGES, LARGE_MESSAGES, ROUNDS = 4096, 16, 3
# Of the clock. A handler must seem as quick as without callgrind, or it gets a timed turn, as a stored one always does.
SLOWDOWN, STORED_SLOWDOWN = 150, 30


def dump(processes: list[Process], folder: Path) -> dict[str, Path]:
    """Returns the profile of each role since the last dump."""
    profiles = {}
    for process in processes:
        process.execute("dump")
        profiles[process.role] = max(folder.glob(f"{process.role}.*"), key=lambda path: int(path.suffix[1:]))
    return profiles


def instructions_in(profile: Path) -> int:
    if not (total := re.search(r"^totals: ([1-9]\d*)", profile.read_text(), re.MULTILINE)):
        raise RunError(f"callgrind has counted nothing in {profile.name}")
    return int(total[1])


def count_workload(name: str, run: Callable[[int], object], processes: list[Process], folder: Path,
                   kept: Path | None) -> float:
    """Returns the median of the rounds, and keeps the profiles of the last."""
    messages = LARGE_MESSAGES if name in WORKLOADS and WORKLOADS[name].payload_bytes == LARGE_BYTES else MESSAGES
    run(messages // 4)
    profiles, counts = dump(processes, folder), []
    for _ in range(ROUNDS):
        run(messages)
        profiles = dump(processes, folder)
        counts.append(sum(map(instructions_in, profiles.values())) / messages)
    print(f"remote: {folder.name}, {name}:", *(f"{count:,.0f}" for count in counts), file=sys.stderr)
    if kept:
        kept.mkdir(parents=True, exist_ok=True)
        for role, profile in profiles.items():
            shutil.copy(profile, kept / f"remote_{name}_{folder.name}_{role}")
    return median(counts)


def callgrind(programs: Path, folder: Path, role: str, slowdown: int = SLOWDOWN) -> list[str]:
    slow_clock = programs.parent / "lib/libslow_clock.so"
    if not slow_clock.is_file() or not shutil.which("valgrind"):
        sys.exit(f"remote: counting needs valgrind on the PATH, and {slow_clock}")
    folder.mkdir(exist_ok=True)
    return ["env", f"LD_PRELOAD={slow_clock}", f"SLOW_CLOCK={slowdown}", "valgrind", "-q", "--tool=callgrind",
            "--instr-atstart=no", "--vgdb=no", f"--callgrind-out-file={folder / role}"]


def count_system(system: str, names: list[str], programs: Path, folder: Path, kept: Path | None) -> dict[str, float]:
    if not names:
        return {}
    print(f"remote: starting {NAMES[system]} under callgrind", file=sys.stderr)
    with ExitStack() as cleanup:
        pair = Pair(prepare(system, programs, folder), folder, cleanup, wrapper=partial(callgrind, programs, folder))
        pair.run(WORKLOADS["calls_keys"], KEYS)  # The first call to a key creates it.
        pair.server.execute("instrument")
        pair.client.execute("instrument")
        return {name: count_workload(name, partial(pair.run, WORKLOADS[name]), [pair.server, pair.client], folder, kept)
                for name in names}


def count_stored(names: list[str], programs: Path, folder: Path, kept: Path | None) -> dict[str, float]:
    if not names:
        return {}
    print("remote: starting the stored entities under callgrind", file=sys.stderr)
    with ExitStack() as cleanup:
        process = start_stored(programs, cleanup, callgrind(programs, folder, "member", STORED_SLOWDOWN))
        process.execute("instrument")
        return {name: count_workload(name, partial(process.query, STORED_WORKLOADS[name][0]), [process], folder, kept)
                for name in names}


def check_instructions(names: list[str], systems: list[str], programs: Path, folder: Path, kept: Path | None) -> bool:
    """Prints the table, and returns whether all counts are within their limits."""
    remote = [name for name in names if name in WORKLOADS]
    try:
        troupe = count_system("troupe", remote, programs, folder / "troupe", kept)
        troupe |= count_stored([name for name in names if name not in remote], programs, folder / "stored", kept)
        caf = count_system("caf", remote if "caf" in systems else [], programs, folder / "caf", kept)
    except RunError as error:
        sys.exit(f"remote: {error}")
    rows = [[f"`{name}`: {WORKLOADS[name].title if name in remote else STORED_WORKLOADS[name][1]}", f"{count:,.0f}",
             f"{caf[name]:,.0f}" if name in caf else "",
             f"{'within' if count <= LIMITS[name] else 'ABOVE'} {LIMITS[name]:,}"]
            for name, count in troupe.items()]
    print_rows(["instructions for one message", "Troupe", "CAF", "limit"], rows)
    return all(count <= LIMITS[name] for name, count in troupe.items())
