"""Measures five workloads with Troupe, plain CAF, Erlang/OTP and Apache Pekko, and prints Markdown tables."""
import argparse
import os
import platform
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from statistics import median

ERLANG_VERSION, JDK_VERSION, PEKKO_VERSION = "29.0.1", "25.0.2", "2.1.0"
SOURCES = Path(__file__).resolve().parent
BUILD = SOURCES.parents[1] / "build" / "peers"
WORKLOADS = {"request": "request and response", "fan_out": "fan-out to 8", "chain": "chain of 5", "keys": "100,000 keys",
             "crash": "recovery from crashes"}
SYSTEMS = ("troupe", "caf", "erlang", "pekko")
# CAF's work stealing can starve a client for a whole round, which must end before that client's timeout.
PROCESSES, ROUND_MS, QUICK_ROUND_MS = 3, 500, 50
CLIENTS = 8


@dataclass(frozen=True)
class Contestant:
    name: str
    command: list[str]
    last_arguments: tuple[str, ...] = ()
    workloads: tuple[str, ...] = tuple(WORKLOADS)
    warm_up_seconds: int = 1  # as long as a timeout, after which the timers of CAF begin to expire


def output_of(*command: str | Path) -> str:
    if not shutil.which(command[0]):
        sys.exit(f"peers: this needs {command[0]} on the PATH")
    process = subprocess.run(command, text=True, capture_output=True)
    if process.returncode != 0:
        sys.exit(f"peers: {command[0]} failed:\n{process.stdout}{process.stderr}")
    return process.stdout.strip()


def install(package: str, version: str) -> Path:
    """Returns the folder with the programs of a package from conda-forge."""
    prefix = BUILD / f"{package}-{version}"
    if not (prefix / "bin").is_dir():
        print(f"peers: installing {package} {version}", file=sys.stderr)
        output_of("micromamba", "create", "-q", "-y", "-p", prefix, "--override-channels", "-c", "conda-forge",
                  f"{package}={version}")
    return prefix / "bin"


def prepare_erlang() -> Contestant:
    programs = install("erlang", ERLANG_VERSION)
    output_of(programs / "erlc", "-Werror", "-o", BUILD, SOURCES / "otp.erl")
    return Contestant("Erlang/OTP", [str(programs / "erl"), "-noinput", "-pa", str(BUILD), "-run", "otp", "main"],
                      warm_up_seconds=2)


def prepare_java(sources: Path = SOURCES, heap: str = "1g") -> list[str]:
    """Compiles the classes of a folder, and returns the command of a JVM that has them and Pekko."""
    programs = install("openjdk", JDK_VERSION)
    jars = BUILD / f"pekko-{PEKKO_VERSION}"
    if not any(jars.glob("pekko-remote*")):
        print(f"peers: installing Pekko {PEKKO_VERSION}", file=sys.stderr)
        output_of("mvn", "-q", "-B", "-f", shutil.copy(SOURCES / "pom.xml", BUILD), f"-Dmaven.repo.local={BUILD}/maven",
                  f"-Dpekko.version={PEKKO_VERSION}", f"-DoutputDirectory={jars}",
                  "validate", "dependency:copy-dependencies")
    output_of(programs / "javac", "-cp", jars / "*", "-d", BUILD / "classes", *sources.glob("*.java"))
    return [str(programs / "java"), "-XX:+UseParallelGC", f"-Xms{heap}", f"-Xmx{heap}", "-cp", f"{BUILD}/classes:{jars}/*"]


def prepare_pekko() -> list[Contestant]:
    java = prepare_java()
    return [Contestant("Pekko", [*java, "Pekko"], warm_up_seconds=7),
            Contestant("Pekko, no timeout", [*java, "-Dtell=true", "Pekko"], workloads=("request",), warm_up_seconds=7)]


def prepare(system: str, programs: Path) -> list[Contestant]:
    if system == "troupe":
        return [Contestant("Troupe", [str(programs / "peers-troupe")])]
    if system == "caf":
        command = [str(programs / "peers-caf")]
        return [contestant for policy in ("stealing", "sharing") for contestant in (
            Contestant(f"CAF, work {policy}", command, (policy, "timeout")),
            Contestant(f"CAF, work {policy}, no timeout", command, (policy, "infinite"), ("request",)))]
    return [prepare_erlang()] if system == "erlang" else prepare_pekko()


def measure(contestant: Contestant, workload: str, threads: int, is_quick: bool) -> tuple[float, float]:
    """Runs one process, and returns the rate and the p99 of its last round."""
    warm_up, round_ms = (1, QUICK_ROUND_MS) if is_quick else (contestant.warm_up_seconds * 1000 // ROUND_MS, ROUND_MS)
    command = [*contestant.command, workload, str(threads), str(warm_up + 1), str(round_ms), *contestant.last_arguments]
    print(f"peers: {workload}, threads: {threads}, {contestant.name}:", end=" ", file=sys.stderr, flush=True)
    with tempfile.TemporaryDirectory() as folder:  # for crash dumps
        environment = {**os.environ, "ERL_FLAGS": f"+S {threads}:{threads}"}
        try:
            output = subprocess.check_output(command, cwd=folder, env=environment, stderr=subprocess.STDOUT, text=True,
                                             timeout=60)
        except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
            sys.exit(f"{error}\n{error.output}")
    results = [(float(rate), float(p99)) for rate, p99 in re.findall(r"^round (\S+) (\S+)$", output, re.MULTILINE)]
    print(*(f"{rate:.0f}" for rate, _ in results), file=sys.stderr)
    return results[-1]


def measure_column(contestants: list[Contestant], workload: str, threads: int, is_quick: bool) -> list[str]:
    """The contestants take turns, so that a noisy machine disturbs them alike."""
    results: dict[str, list[tuple[float, float]]] = {contestant.name: [] for contestant in contestants}
    for contestant in contestants * (1 if is_quick else PROCESSES):
        if workload in contestant.workloads:
            results[contestant.name].append(measure(contestant, workload, threads, is_quick))
    return [cell_of(samples) if samples else "-" for samples in results.values()]


def cell_of(samples: list[tuple[float, float]]) -> str:
    rates, p99s = zip(*samples)
    spread = (max(rates) - min(rates)) / median(rates)
    mean_us = CLIENTS / median(rates) * 1e6  # by Little's law
    mark = " (!)" if median(p99s) < mean_us else ""
    return f"{float(f'{median(rates):.3g}'):,.0f}/s ({spread:.0%}), {median(p99s):,.0f} us{mark}"


def print_rows(head: list[str], rows: list[list[str]]) -> None:
    print("", *(f"| {' | '.join(row)} |" for row in [head, ["---"] * len(head), *rows]), sep="\n", flush=True)


def machine() -> str:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return f"{model[1] if model else platform.machine()}, {len(os.sched_getaffinity(0))} cores"


def print_heading(is_quick: bool) -> None:
    caf_version = output_of("dpkg-query", "-W", "-f", "${Version}", "libcaf-dev")
    print(f"{machine()}. CAF {caf_version}, Erlang/OTP {ERLANG_VERSION}, Pekko {PEKKO_VERSION} on OpenJDK {JDK_VERSION}.")
    print("A quick run only checks the programs. Its figures mean nothing." if is_quick else
          f"A cell has the median rate of {PROCESSES} processes, their range as a fraction of it, and their median p99.")
    print("(!): The p99 is below the mean. It hides a few long waits, such as those of clients that starve.")


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench peers", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="only checks the programs, with short rounds on two threads")
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=SYSTEMS)
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=list(WORKLOADS))
    parser.add_argument("--threads", nargs="+", type=int, choices=(1, 2))
    parser.add_argument("--programs", type=Path, default=BUILD.parent / "release" / "bin",
                        help="the folder of peers-troupe and peers-caf")
    arguments = parser.parse_args()
    contestants = [entry for system in arguments.systems for entry in prepare(system, arguments.programs.resolve())]
    lines = []
    for threads in arguments.threads or ([2] if arguments.quick else [1, 2]):
        columns = [measure_column(contestants, workload, threads, arguments.quick) for workload in arguments.workloads]
        header = ["one thread" if threads == 1 else "two threads", *(WORKLOADS[name] for name in arguments.workloads)]
        rows = [header, ["---"] * len(header), *zip((contestant.name for contestant in contestants), *columns)]
        lines += ["", *(f"| {' | '.join(row)} |" for row in rows)]
    print_heading(arguments.quick)
    print(*lines, sep="\n")


if __name__ == "__main__":
    main()
