"""Counts the instructions of both processes for one message with callgrind, for Troupe and for plain CAF."""
import re
import shutil
import sys
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from pair import KEYS, WORKLOADS, Pair, RunError
from shared import print_rows
from systems import NAMES, prepare

# The most that Troupe may take, as a multiple of plain CAF. The count of CAF depends on how many messages each wake-up
# finds, and has been a tenth lower for calls and a sixth for sends, so the limits leave that much room.
LIMITS = {
    "calls": 0.6,
    "calls_keys": 0.65,
    "sends": 0.7,
    "sends_key": 0.75,
    "sends_keys": 1.2,
}
WARM_UP_MESSAGES, MESSAGES, ROUNDS = 1000, 4000, 3
SLOWDOWN = 30  # of the clock; the nodes still need their timers to join


def dump(pair: Pair, folder: Path) -> dict[str, Path]:
    """Returns the profile of each role since the last dump."""
    profiles = {}
    for process in (pair.server, pair.client):
        process.execute("dump")
        profiles[process.role] = max(folder.glob(f"{process.role}.*"), key=lambda path: int(path.suffix[1:]))
    return profiles


def instructions_in(profile: Path) -> int:
    if not (total := re.search(r"^totals: ([1-9]\d*)", profile.read_text(), re.MULTILINE)):
        raise RunError(f"callgrind has counted nothing in {profile.name}")
    return int(total[1])


def count_workload(pair: Pair, name: str, folder: Path) -> tuple[float, dict[str, Path]]:
    """Returns the median of the rounds, and the profiles of the last."""
    pair.run(WORKLOADS[name], WARM_UP_MESSAGES)
    profiles, counts = dump(pair, folder), []
    for _ in range(ROUNDS):
        pair.run(WORKLOADS[name], MESSAGES)
        profiles = dump(pair, folder)
        counts.append(sum(map(instructions_in, profiles.values())) / MESSAGES)
    print(f"remote: {folder.name}, {name}:", *(f"{count:,.0f}" for count in counts), file=sys.stderr)
    return median(counts), profiles


def count_system(system: str, names: list[str], programs: Path, folder: Path, kept: Path | None) -> list[float]:
    slow_clock = programs.parent / "lib/libslow_clock.so"
    if not slow_clock.is_file() or not shutil.which("valgrind"):
        sys.exit(f"remote: counting needs valgrind on the PATH, and {slow_clock}")
    folder.mkdir()
    callgrind = ["env", f"LD_PRELOAD={slow_clock}", f"SLOW_CLOCK={SLOWDOWN}", "valgrind", "-q", "--tool=callgrind",
                 "--instr-atstart=no", "--vgdb=no"]
    counts = []
    print(f"remote: starting {NAMES[system]} under callgrind", file=sys.stderr)
    with ExitStack() as cleanup:
        pair = Pair(prepare(system, programs, folder), folder, cleanup,
                    wrapper=lambda role: [*callgrind, f"--callgrind-out-file={folder / role}"])
        pair.run(WORKLOADS["calls_keys"], KEYS)  # The first call to a key creates it.
        pair.server.execute("instrument")
        pair.client.execute("instrument")
        for name in names:
            count, profiles = count_workload(pair, name, folder)
            counts.append(count)
            if kept:
                kept.mkdir(parents=True, exist_ok=True)
                for role, profile in profiles.items():
                    shutil.copy(profile, kept / f"remote_{name}_{system}_{role}")
    return counts


def check_instructions(names: list[str], programs: Path, folder: Path, kept: Path | None) -> bool:
    """Prints the table, and returns whether all ratios are within their limits."""
    try:
        columns = [count_system(system, names, programs, folder / system, kept) for system in ("troupe", "caf")]
    except RunError as error:
        sys.exit(f"remote: {error}")
    rows = [[f"`{name}`: {WORKLOADS[name].title}", f"{troupe:,.0f}", f"{caf:,.0f}", f"{troupe / caf:.2f}",
             f"{'within' if troupe / caf <= LIMITS[name] else 'ABOVE'} {LIMITS[name]:.2f}"]
            for name, troupe, caf in zip(names, *columns)]
    print_rows(["instructions for one message", "Troupe", "CAF", "ratio", "limit"], rows)
    return all(troupe / caf <= LIMITS[name] for name, troupe, caf in zip(names, *columns))
