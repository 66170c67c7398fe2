"""Runs two groups of actor programs, and prints Markdown tables. The group `savina` has 17 programs of the Savina suite
and two more, with Troupe, plain CAF, Erlang/OTP and Apache Pekko. The group `applications` has eight programs that
resemble applications, with Troupe and Pekko."""
import argparse
import select
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from statistics import geometric_mean, mean, median
from typing import NamedTuple

from main import BUILD, SOURCES, output_of, prepare_java, print_rows


class Group(NamedTuple):
    systems: tuple[str, ...]
    sizes: dict[str, int]  # by program


SYSTEMS = ("troupe", "caf", "erlang", "pekko")
GROUPS = {
    "savina": Group(SYSTEMS, {
        "ping_pong": 40_000, "ring": 100_000, "counting": 200_000, "fork_join": 40_000, "throughput": 2_500,
        "chameneos": 20_000, "big": 400,
        "dictionary": 2_000, "philosophers": 1_500, "banking": 20_000, "bounded_buffer": 750, "logistic_map": 2_500,
        "trapezoid": 100_000, "queens": 12, "sieve": 50_000, "quicksort": 500_000, "filter_bank": 4_000,
        "skynet": 100_000, "pairs": 52_000}),
    "applications": Group(("troupe", "pekko"), {
        "chat": 150, "checkout": 250, "gateway": 250, "search": 300, "telemetry": 25_000, "carts": 100,
        "word_count": 2_500, "downloads": 80})}
SIZES = {name: size for group in GROUPS.values() for name, size in group.sizes.items()}
PROGRAM_SOURCES = SOURCES.parent / "savina"
ROUND_SECONDS, JVM_WARM_UP_SECONDS, MAX_RUN_SECONDS = 0.15, 20, 90

Rounds = dict[str, dict[str, list[float]]]  # seconds of a run, by program and contestant


class Program(NamedTuple):
    name: str
    size: int
    result: int


class Contestant:
    """A process that runs programs on request, and is idle in between."""

    def __init__(self, name: str, command: list[str], cleanup: ExitStack) -> None:
        self.name = name
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        cleanup.enter_context(self.process)
        cleanup.callback(self.process.kill)

    def run(self, program: str, size: int) -> tuple[int, float]:
        assert self.process.stdout
        print(program, size, file=self.process.stdin, flush=True)
        has_output = select.select([self.process.stdout], [], [], MAX_RUN_SECONDS)[0]
        words = self.process.stdout.readline().split() if has_output else []
        if len(words) != 2:
            sys.exit(f"savina: {self.name} has no result for {program}. {' '.join(words)}")
        return int(words[0]), float(words[1])

    def repeat(self, program: Program, min_seconds: float) -> list[float]:
        """Runs a program at least once, checks each result, and returns the times."""
        times: list[float] = []
        while sum(times) <= min_seconds:
            result, seconds = self.run(program.name, program.size)
            if result != program.result:
                sys.exit(f"savina: {program.name} gives {result} with {self.name}, and not {program.result}")
            times.append(seconds)
        return times

    def warm_up(self, programs: list[Program]) -> None:
        elapsed = sum(sum(self.repeat(program, 0)) for program in programs)
        while self.name == "Pekko" and elapsed < JVM_WARM_UP_SECONDS:
            rounds = [self.repeat(program, ROUND_SECONDS) for program in programs]
            elapsed += sum(seconds for times in rounds for seconds in times)
            print(f"savina: after {elapsed:.0f} s, Pekko takes {geometric_mean(map(mean, rounds)) * 1000:.1f} ms",
                  file=sys.stderr)


def prepare_erlang() -> list[str]:
    """Compiles the modules, and returns the command that runs them, apart from the number of threads."""
    modules = BUILD / "savina-erlang"
    modules.mkdir(parents=True, exist_ok=True)
    output_of("erlc", "-Werror", "-o", modules, *PROGRAM_SOURCES.glob("*.erl"))
    # The default limit of processes is too low for Skynet with a million leaves.
    machine = ["env", "ERL_CRASH_DUMP_SECONDS=0", "erl", "-noshell", "+P", "2000000"]
    return [*machine, "-pa", str(modules), "-s", "savina", "main"]


def thread_arguments(contestant: str, threads: int) -> list[str]:
    return ["+S", f"{threads}:{threads}"] if contestant == "Erlang/OTP" else [str(threads)]


def commands_of(system: str, folder: Path) -> dict[str, list[str]]:
    if system == "troupe":
        return {"Troupe": [str(folder / "savina-troupe")]}
    if system == "caf":
        return {f"CAF, work {policy}": [str(folder / "savina-caf"), policy] for policy in ("stealing", "sharing")}
    if system == "erlang":
        return {"Erlang/OTP": prepare_erlang()}
    without_warnings = ["-Dslf4j.internal.verbosity=ERROR", "--sun-misc-unsafe-memory-access=allow"]
    return {"Pekko": [*prepare_java(PROGRAM_SOURCES, heap="2g"), *without_warnings, "Savina"]}


def measure(contestants: list[Contestant], programs: list[Program], count: int) -> Rounds:
    """The contestants take turns, so that a noisy machine disturbs them alike."""
    for contestant in contestants:
        contestant.warm_up(programs)
    rounds: Rounds = {program.name: {contestant.name: [] for contestant in contestants} for program in programs}
    for program in programs * count:
        for contestant in contestants:
            rounds[program.name][contestant.name].append(mean(contestant.repeat(program, ROUND_SECONDS)))
    return rounds


def check(contestants: list[Contestant], programs: list[Program], threads: int) -> None:
    for contestant in contestants:
        for program in programs:
            seconds = contestant.repeat(program, 0)[0]
            print(f"{contestant.name}, threads: {threads}, {program.name}: right after {seconds:.3f} s", flush=True)


def cell_of(times: list[float]) -> str:
    return f"{median(times) * 1000:,.1f} ms ({(max(times) - min(times)) / median(times):.0%})"


def label_of(threads: int) -> str:
    return "one thread" if threads == 1 else f"{threads} threads"


def means_of(rounds: Rounds, names: list[str]) -> list[float]:
    """For each contestant, the geometric mean of its times over all programs."""
    return [geometric_mean(median(row[name]) for row in rounds.values()) for name in names]


def rate_cells(means: list[float]) -> list[str]:
    """The rate of the first contestant against each other one."""
    return ["", *(f"{seconds / means[0]:.2f}" for seconds in means[1:])]


def print_table(group: str, rounds: Rounds, names: list[str], threads: int) -> None:
    means = means_of(rounds, names)
    print_rows([f"{group}, {label_of(threads)}", *names],
               [*([f"`{program}`", *map(cell_of, row.values())] for program, row in rounds.items()),
                ["geometric mean", *(f"{seconds * 1000:,.1f} ms" for seconds in means)],
                [f"rate of {names[0]} against it", *rate_cells(means)]])


def print_summary(group: str, rounds_by_threads: dict[int, Rounds], names: list[str]) -> None:
    rows = [[f"rate of {names[0]} against it on {label_of(threads)}, geometric mean", *rate_cells(means_of(rounds, names))]
            for threads, rounds in rounds_by_threads.items()]
    pairs = {threads: rounds["pairs"] for threads, rounds in rounds_by_threads.items() if "pairs" in rounds}
    if 1 in pairs:
        rows += [[f"`pairs`: its rate on {threads} threads against one",
                  *(f"{median(pairs[1][name]) / median(times[name]):.2f}" for name in names)]
                 for threads, times in pairs.items() if threads > 1]
    print_rows([f"{group}, summary", *names], rows)


def with_results(sizes: dict[str, int], folder: Path) -> list[Program]:
    with ExitStack() as cleanup:
        reference = Contestant("the reference", [str(folder / "savina-troupe"), "results"], cleanup)
        return [Program(name, size, reference.run(name, size)[0]) for name, size in sizes.items()]


def run_group(group: str, programs: list[Program], commands: dict[str, list[str]], arguments: argparse.Namespace) -> None:
    """Each group has its own processes, so that the JVM optimizes for that group alone."""
    rounds_by_threads: dict[int, Rounds] = {}
    for threads in arguments.threads:
        with ExitStack() as cleanup:
            contestants = [Contestant(name, [*command, *thread_arguments(name, threads)], cleanup)
                           for name, command in commands.items()]
            if arguments.quick:
                check(contestants, programs, threads)
            else:
                rounds_by_threads[threads] = measure(contestants, programs, arguments.rounds)
                print_table(group, rounds_by_threads[threads], list(commands), threads)
    if len(rounds_by_threads) > 1:
        print_summary(group, rounds_by_threads, list(commands))


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench savina", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="only checks the results, with one run of each program")
    parser.add_argument("--groups", nargs="+", choices=GROUPS, default=list(GROUPS))
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=SYSTEMS)
    parser.add_argument("--workloads", nargs="+", choices=SIZES, default=list(SIZES))
    parser.add_argument("--threads", nargs="+", type=int, choices=range(1, 257), metavar="1..256", default=[1, 2])
    parser.add_argument("--rounds", type=int, choices=range(1, 21), metavar="1..20", default=3)
    parser.add_argument("--leaves", type=int, choices=(100_000, 1_000_000), default=SIZES["skynet"], help="of Skynet")
    parser.add_argument("--programs", type=Path, default=BUILD.parent / "release" / "bin",
                        help="the folder of savina-troupe and savina-caf")
    arguments = parser.parse_args()
    folder, sizes = arguments.programs.resolve(), SIZES | {"skynet": arguments.leaves}
    plan = [(name, systems, workloads) for name, group in GROUPS.items() if name in arguments.groups
            if (systems := [system for system in arguments.systems if system in group.systems])
            if (workloads := [workload for workload in arguments.workloads if workload in group.sizes])]
    if not plan:
        parser.error("none of these groups has one of these workloads for one of these systems")
    prepared = {system: commands_of(system, folder) for system in {system for _, systems, _ in plan for system in systems}}
    for group, systems, workloads in plan:
        commands = {name: command for system in systems for name, command in prepared[system].items()}
        run_group(group, with_results({name: sizes[name] for name in workloads}, folder), commands, arguments)


if __name__ == "__main__":
    main()
