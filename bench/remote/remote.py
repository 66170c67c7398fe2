"""Measures calls and sends between two processes with Troupe, plain CAF, Erlang/OTP and Apache Pekko, with and
without TLS, and stored entities beside the bare database. It prints Markdown tables.
A whole run takes about three minutes. bench/remote/README.md has the method.

examples:
  ./dev bench remote
  ./dev bench remote --systems troupe caf --workloads calls sends_key --tls off --rounds 5
  ./dev bench remote --workloads stored_calls stored_bare
  ./dev bench remote --instructions
  ./dev bench remote --instructions --workloads calls --profiles /tmp/profiles
"""
import argparse
import sys
import tempfile
import time
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median

from instructions import LIMITS, check_instructions
from pair import KEYS, LARGE_BYTES, ROUND_TRIP_SECONDS, WORKLOADS, Pair, Round, RunError, Workload
from shared import ROOT, machine, print_rows
from stored import STORED_WORKLOADS, print_stored
from systems import NAMES, System, make_certificates, prepare

ROUND_SECONDS, MIN_MESSAGES = 0.3, 16


@dataclass
class Contestant:
    """A system with or without TLS: one column of a table."""
    name: str
    has_tls: bool
    system: System | None  # None if this machine cannot have it
    problems: list[str] = field(default_factory=list)
    rounds: dict[str, list[Round]] = field(default_factory=dict)  # by workload

    @property
    def label(self) -> str:
        return f"{self.name} with TLS" if self.has_tls else self.name

    def record_failure(self, step: str, error: RunError) -> None:
        self.problems.append(f"{self.label} has failed at {step}: {error}")
        report(self.problems[-1])


def report(progress: str) -> None:
    print(f"remote: {progress}", file=sys.stderr)


def count_for_round(rate: float) -> int:
    return max(MIN_MESSAGES, round(rate * ROUND_SECONDS))


def calibrate(pair: Pair, workload: Workload) -> int:
    """Returns how many messages fill a round."""
    count = MIN_MESSAGES
    while count / (rate := pair.run(workload, count).rate) < ROUND_SECONDS / 4:
        count *= 3
    return count_for_round(rate)


def warm_up(pair: Pair, names: list[str], seconds: float) -> dict[str, int]:
    """Returns the messages of a round for each workload."""
    end = time.monotonic() + seconds
    pair.run(WORKLOADS["calls_keys"], KEYS if any(WORKLOADS[name].receivers > 1 for name in names) else 1)
    counts = {name: calibrate(pair, WORKLOADS[name]) for name in names}
    while time.monotonic() < end:
        counts = {name: count_for_round(pair.run(WORKLOADS[name], count).rate) for name, count in counts.items()}
    return counts


def measure(contestants: list[Contestant], names: list[str], rounds: int, folder: Path) -> None:
    """The workloads are all near or all distant. The contestants take turns, so that noise disturbs them alike."""
    is_distant = WORKLOADS[names[0]].is_distant
    with ExitStack() as cleanup:
        running: list[tuple[Contestant, Pair, dict[str, int]]] = []
        for contestant in contestants:
            if not (system := contestant.system):
                continue
            report(f"warming up {contestant.label}{' behind the relay' if is_distant else ''}")
            try:
                pair = Pair(system, folder, cleanup, contestant.has_tls, is_distant)
                # Behind the relay, the link matters more than the last work of a compiler.
                running.append((contestant, pair, warm_up(pair, names, system.warm_up_seconds / (3 if is_distant else 1))))
            except RunError as error:
                contestant.record_failure("its start or warm-up", error)
        for index, name in enumerate(names * rounds if running else []):
            rates = []
            for contestant, pair, counts in list(running):
                try:
                    result = pair.run(WORKLOADS[name], counts[name])
                except RunError as error:
                    contestant.record_failure(f"`{name}`", error)
                    running.remove((contestant, pair, counts))
                    continue
                contestant.rounds.setdefault(name, []).append(result)
                rates.append(f"{contestant.label} {result.rate:,.0f}/s")
            report(f"round {index // len(names) + 1} of {rounds}, {name}: {'; '.join(rates)}")


def figure(value: float) -> str:
    return f"{value:.1f}" if value < 10 else f"{float(f'{value:.3g}'):,.0f}"


def cell_of(workload: Workload, rounds: list[Round]) -> str:
    typical = Round._make(median(column) for column in zip(*rounds))
    if workload.background_bytes:
        return (f"p50 {figure(typical.p50_us)} us, p99 {figure(typical.p99_us)} us, "
                f"beside {figure(typical.background_rate * workload.background_bytes / 1e6)} MB/s")
    rates = [result.rate for result in rounds]
    is_large = workload.payload_bytes == LARGE_BYTES
    rate = f"{figure(typical.rate * LARGE_BYTES / 1e6)} MB/s" if is_large else f"{figure(typical.rate)}/s"
    parts = [f"{rate} ({(max(rates) - min(rates)) / typical.rate:.0%})", f"{figure(typical.processor_us)} us"]
    if workload.in_flight and not is_large:
        parts.append(f"p50 {figure(typical.p50_us)} us")
    if workload.is_distant and not workload.in_flight:
        parts.append(f"{figure(typical.rate * ROUND_TRIP_SECONDS)} per round trip")
    return ", ".join(parts)


def print_table(contestants: list[Contestant], names: list[str], rounds: int) -> None:
    def cell(contestant: Contestant, name: str) -> str:
        if not contestant.system:
            return "not available"
        results = contestant.rounds.get(name, [])
        return cell_of(WORKLOADS[name], results) if len(results) == rounds else "failed"

    print_rows(["with TLS" if contestants[0].has_tls else "without TLS", *(contestant.name for contestant in contestants)],
               [[WORKLOADS[name].title, *(cell(contestant, name) for contestant in contestants)] for name in names])


def compare(arguments: argparse.Namespace, names: list[str], folder: Path) -> bool:
    """Prints the tables, and returns whether each system that this machine can have has done all its work."""
    systems: dict[str, System | None] = {}
    notes = []
    make_certificates(folder)
    for key in dict.fromkeys(arguments.systems):
        try:
            system = systems[NAMES[key]] = prepare(key, arguments.programs.resolve(), folder)
            notes.append(f"{NAMES[key]}: {system.settings}.")
        except SystemExit as error:
            systems[NAMES[key]] = None
            notes.append(f"{NAMES[key]} is not available: {' '.join(str(error).split())[:500]}")
            report(notes[-1])
    modes = {"off": [False], "on": [True], "both": [False, True]}[arguments.tls]
    tables = [[Contestant(name, has_tls, system) for name, system in systems.items()] for has_tls in modes]
    contestants = [contestant for table in tables for contestant in table]
    for is_distant in (False, True):
        if part := [name for name in names if WORKLOADS[name].is_distant == is_distant]:
            measure(contestants, part, arguments.rounds, folder)
    print(f"{machine()}. Figures are medians of {arguments.rounds} round(s). A cell has the rate, its range as a "
          "fraction of it, and the processor time of both processes for one message.")
    for table in tables:
        print_table(table, names, arguments.rounds)
    problems = [problem for contestant in contestants for problem in contestant.problems]
    print("", *(f"- {note}" for note in notes + problems), sep="\n")
    return any(systems.values()) and not problems


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench remote", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--systems", nargs="+", choices=NAMES, default=list(NAMES))
    all_names = [*WORKLOADS, *STORED_WORKLOADS]
    parser.add_argument("--workloads", nargs="+", choices=all_names, metavar="NAME", help=", ".join(all_names))
    parser.add_argument("--tls", choices=("off", "on", "both"), default="both")
    parser.add_argument("--rounds", type=int, choices=range(1, 21), metavar="1..20", default=3)
    parser.add_argument("--instructions", action="store_true",
                        help=f"counts the instructions of {', '.join(LIMITS)} for Troupe and CAF without TLS, "
                             "and fails if one of Troupe is above its limit")
    parser.add_argument("--profiles", type=Path, metavar="FOLDER", help="keeps the files of callgrind")
    parser.add_argument("--programs", type=Path, metavar="FOLDER", default=ROOT / "build/release/bin",
                        help="the folder of remote-troupe, remote-stored and remote-caf; "
                             "counting needs ../lib/libslow_clock.so")
    arguments = parser.parse_args()
    names = list(dict.fromkeys(arguments.workloads or (list(LIMITS) if arguments.instructions else all_names)))
    if arguments.instructions:
        if not set(names) <= set(LIMITS):
            parser.error(f"--instructions counts only {', '.join(LIMITS)}")
        if any(getattr(arguments, option) != parser.get_default(option) for option in ("tls", "rounds")):
            parser.error("--instructions takes neither --tls nor --rounds")
    elif arguments.profiles:
        parser.error("--profiles needs --instructions")
    programs = arguments.programs.resolve()
    with tempfile.TemporaryDirectory() as folder:
        if arguments.instructions:
            return 0 if check_instructions(names, arguments.systems, programs, Path(folder), arguments.profiles) else 1
        remote = [name for name in names if name in WORKLOADS]
        passes = not remote or compare(arguments, remote, Path(folder))
    if stored := [name for name in names if name in STORED_WORKLOADS]:
        try:
            print_stored(stored, programs, arguments.rounds)
        except RunError as error:
            sys.exit(f"remote: {error}")
    return 0 if passes else 1


if __name__ == "__main__":
    sys.exit(main())
