#!/usr/bin/env python3
"""Makes small changes to the runtime by rule, and tells which of them tests and simulations notice.

    mutants.py --tree . --work build/mutants [--seed 1] [--count 1000]

All mutants are compiled into one build. Each test, each shipped scenario and each seed of the swarm is played once
without a mutant, to learn which mutants it reaches. Then each mutant is tried by the tests, by the scenarios and by the
swarm, apart from each other. A finder plays only what reaches the mutant, and stops at its first failure.

--planted adds bugs that people have written without knowing the tests (tests/mutants/blind_bugs.json). They are tried in
the same way, with more seeds, and reported apart.

The report names every mutant that nothing has noticed. If one does not change what the program does, add it to
tests/mutants/equivalent.txt with the reason. The exit code is 1 if fewer were found than --minimum asks for.
"""
import argparse
import collections
import concurrent.futures
import json
import os
import pathlib
import re
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "cmake" / "mutants"))
import mutation  # noqa: E402
from mutant_builds import broken, draw, execute, one_line, run, say  # noqa: E402

FOLDERS = ["runtime/supervision", "runtime/routing", "runtime/node", "runtime/service", "runtime/discovery",
           "actors/base", "actors/resilience", "actors/sla", "actors/discovery/cache", "actors/discovery/coordinator",
           "actors/discovery/breaker", "actors/discovery/deadlines", "runtime/include/troupe/module",
           "runtime/include/troupe/resilience"]
# The decisions of HTTP.
FILES = [f"runtime/http/{name}" for name in (
    "access_log.hpp", "access_policy.cpp", "connection.cpp", "connection_table.cpp", "http_rules.cpp", "request_reader.cpp",
    "request_slots.hpp", "responses.cpp", "route_table.cpp", "server_state.cpp")]
INCLUDE = '#include "cmake/mutants/active_mutant.hpp"\n#line 1\n'
TABLE = "docs/scenario_results.md"
SIMULATIONS = {"scenarios": "the rules in shipped scenarios", "table": f"other results in {TABLE}",
               "swarm": "random scenarios", "services": "random services"}
RULES = [finder for finder in SIMULATIONS if finder != "table"]  # the table notices changes, not errors
FINDERS = ("tests", *SIMULATIONS)
FIRST_PLANTED = 10_001  # the number of the first bug that a person has written
LONGEST_TEST = 3.0  # seconds; longer ones are left out
LIMIT = 4.0  # a run that takes so many times as long as without a mutant hangs


def prepare_copy(tree, work):
    """Creates or updates a git worktree at the last commit of `tree`. Returns the mutated files of the last time, with
    their times."""
    if not (work / ".git").exists():
        run(["git", "-C", str(tree), "worktree", "prune"])
        process = run(["git", "-C", str(tree), "worktree", "add", "--detach", "--force", str(work), "HEAD"])
        if process.returncode != 0:
            sys.exit(f"mutants: {process.stderr}")
    head = run(["git", "-C", str(tree), "rev-parse", "HEAD"]).stdout.strip()
    changed = run(["git", "-C", str(work), "diff", "--name-only"]).stdout.split()
    previous = {file: ((work / file).read_text(encoding="utf-8"), (work / file).stat().st_mtime_ns)
                for file in changed if (work / file).exists()}
    if run(["git", "-C", str(work), "checkout", "--force", "--detach", head]).returncode != 0:
        sys.exit(f"mutants: {work} cannot be updated; delete it and try again")
    return previous


def original(work, file):
    return run(["git", "-C", str(work), "show", f"HEAD:{file}"]).stdout


def choose(work, seed, count, only, planted, endings):
    """Returns the texts of all files, and by their numbers the planted bugs and `count` mutants that do not overlap."""
    files = [file for folder in FOLDERS for file in run(["git", "-C", str(work), "ls-files", folder]).stdout.split()
             if file.endswith((".cpp", ".hpp")) and "/wire/" not in file]  # conversions only
    texts = {file: original(work, file) for file in files + FILES if file.startswith(only)}
    chosen = {}
    for number, bug in enumerate(planted, FIRST_PLANTED):
        text = texts.get(bug["file"], "")
        if text.count(bug["before"]) != 1:
            sys.exit(f"mutants: bug {number - FIRST_PLANTED + 1} cannot be planted, because {bug['file']} has changed")
        start = text.index(bug["before"])
        chosen[number] = (bug["file"], mutation.Change("planted", start, start + len(bug["before"]),
                                                       bug["after"].replace("PLANTED", mutation.ON),
                                                       text.count("\n", 0, start) + 1, bug["before"], bug["name"]))
    return texts, draw({file: text for file, text in texts.items() if file.endswith(endings)}, seed, count, chosen)


def write(work, texts, chosen, previous):
    """Writes the mutated files. Those that are as they were the last time are not built again."""
    for file, text in texts.items():
        numbered = [(number, change) for number, (place, change) in chosen.items() if place == file]
        mutated = INCLUDE + mutation.apply(text, numbered) if numbered else text
        path = work / file
        if path.read_text(encoding="utf-8") != mutated:
            path.write_text(mutated, encoding="utf-8")
            old_text, old_time = previous.get(file, (None, 0))
            if mutated == old_text:
                os.utime(path, ns=(old_time, old_time))


def build(work, jobs, texts, chosen, previous, finders, only):
    """Builds the copy. Takes back the mutants that do not compile."""
    folder = work / "build" / "release"
    if not (folder / "build.ninja").exists():
        process = run(["cmake", "--preset", "release", "-DTROUPE_BUILD_TESTS=ON", "-DTROUPE_BUILD_BENCH=OFF",
                       "-DCMAKE_CXX_FLAGS=-w"], cwd=work)
        if process.returncode != 0:
            sys.exit(f"mutants: {process.stdout}{process.stderr}")
    # What can notice a mutant. The other tests do not execute the code of these folders.
    known = re.findall(r"^(\S+/all):", run(["ninja", "-C", str(folder), "-t", "targets", "all"]).stdout, re.MULTILINE)
    tested = tuple(f"tests/{part}/" for part in [*FOLDERS, "runtime/http", "chaos"] if part.startswith(only))
    targets = [target for target in known if "tests" in finders and target.startswith(tested)]
    if finders != ["tests"]:
        targets.append("troupe-chaos")
    while True:
        write(work, texts, chosen, previous)
        process = run(["ninja", "-C", str(folder), "-j", str(jobs), "-k", "0", *targets],
                      env={**os.environ, "CCACHE_IGNOREOPTIONS": "-w"})  # so that it shares the objects of other builds
        if process.returncode == 0:
            return
        (work / "build" / "errors.txt").write_text(process.stdout, encoding="utf-8")
        wrong = broken(process.stdout, texts, chosen)
        if not wrong:
            sys.exit(f"mutants: the build failed for another reason; see {work / 'build' / 'errors.txt'}")
        say(f"{len(wrong)} mutants do not compile")
        if max(wrong) >= FIRST_PLANTED > min(wrong):  # a neighbour in the same line is to blame
            wrong = {number for number in wrong if number < FIRST_PLANTED}
        for number in wrong:
            del chosen[number]


class Play:
    """One test, scenario or seed."""

    def __init__(self, finder, program, name, command, folder):
        self.finder, self.program, self.name, self.command, self.folder = finder, program, name, command, folder
        self.seconds = 0.0
        self.reached = frozenset()

    def learn(self):
        """Plays without a mutant. Returns whether that succeeded."""
        with tempfile.NamedTemporaryFile() as file:
            start = time.monotonic()
            ended = execute(self.command, self.folder, 60, TROUPE_MUTANTS_REACHED=file.name)
            self.seconds = time.monotonic() - start
            self.reached = frozenset(int(line) for line in pathlib.Path(file.name).read_text().split())
        return ended is not None and ended[0] == 0


def all_plays(work, seeds):
    folder = work / "build" / "release"
    tests = json.loads(run(["ctest", "--test-dir", str(folder), "--show-only=json-v1"]).stdout)["tests"]
    for test in tests:
        properties = {each["name"]: each["value"] for each in test["properties"]}
        labels = properties.get("LABELS", [])
        command = test.get("command", [])
        if not command or not {"unit", "integration"} & set(labels) or "/bin/" not in command[0]:
            continue
        if not any(part.startswith("--gtest_filter=") for part in command) or "structure" in command[0]:
            continue
        yield Play("tests", command[0], test["name"], command, properties.get("WORKING_DIRECTORY", str(work)))
    program = str(folder / "bin" / "troupe-chaos")
    for scenario in sorted((work / "chaos" / "scenarios").glob("*.yaml")):
        yield Play("scenarios", program, scenario.stem, table_command(program, [scenario.stem]), str(work))
    for seed in range(1, seeds + 1):
        for finder in ("swarm", "services"):
            yield Play(finder, program, f"seed {seed}", swarm_command(program, finder, seed, 1), str(work))


def table_command(program, scenarios):
    return [program, "table", "--compare", TABLE, *scenarios]


def swarm_command(program, finder, first, count):
    kind = ["--services"] if finder == "services" else []
    return [program, "swarm", *kind, "--stop-at-failure", "--first", str(first), "--seeds", str(count)]


def combined(plays):
    """Tests of one program run in one process."""
    programs = collections.defaultdict(list)
    for play in plays:
        programs[play.program].append(play)
    for program, group in programs.items():
        filters = ":".join(part.split("=", 1)[1] for play in group for part in play.command
                           if part.startswith("--gtest_filter="))
        yield ([program, "--gtest_fail_fast", f"--gtest_filter={filters}"], group[0].folder,
               sum(play.seconds for play in group), program.rsplit("/", 1)[1])


def runs_of_seeds(plays):
    """Seeds that follow each other run in one process."""
    groups = []
    for play in plays:
        seed = int(play.name.removeprefix("seed "))
        if groups and groups[-1][0] + len(groups[-1][1]) == seed:
            groups[-1][1].append(play)
        else:
            groups.append((seed, [play]))
    return [(swarm_command(group[0].program, group[0].finder, first, len(group)), group[0].folder,
             sum(play.seconds for play in group), group[0].finder) for first, group in groups]


def first_failure(number, runs):
    """Returns what noticed the mutant, or None."""
    for command, folder, seconds, name in runs:
        ended = execute(command, folder, 3 + LIMIT * seconds, TROUPE_MUTANT=str(number))
        if ended is None:
            return f"{name} (hangs)"
        code, output = ended
        if code != 0:
            failed = re.search(r"(?:\[  FAILED  \]|^FAIL) (seed \d+|\w+[./][\w./]+)", output, re.MULTILINE)
            return failed[1] if failed else name
    return None


def find(number, plays):
    """Returns, by finder, what noticed the mutant."""
    reaching = collections.defaultdict(list)
    for play in plays:
        if number in play.reached:
            reaching[play.finder].append(play)
    return {"tests": first_failure(number, sorted(combined(reaching["tests"]), key=lambda each: each[2])),
            **find_in_scenarios(number, sorted(reaching["scenarios"], key=lambda play: play.seconds)),
            "swarm": first_failure(number, runs_of_seeds(reaching["swarm"])),
            "services": first_failure(number, runs_of_seeds(reaching["services"]))}


def find_in_scenarios(number, plays):
    """One run tells both whether a rule is broken and whether a row of the table differs."""
    if not plays:
        return {"scenarios": None, "table": None}
    ended = execute(table_command(plays[0].program, [play.name for play in plays]), plays[0].folder,
                    3 + LIMIT * sum(play.seconds for play in plays), TROUPE_MUTANT=str(number))
    code, output = ended or (None, "")
    failed = re.search(r"^FAIL (\w+)", output, re.MULTILINE)
    row = re.search(r"^\| (\w+)", output, re.MULTILINE)
    has_crashed = code != 0 and not failed and (code != 1 or not row)
    return {"scenarios": failed[1] if failed else "hangs" if code is None else "crashes" if has_crashed else None,
            "table": row[1] if row else None}


def find_with_further_seeds(number, plays, arguments):
    """These seeds have not been played without a mutant, so one that fails must show that it passes without it."""
    program, finder, folder = plays[0].program, plays[0].finder, plays[0].folder
    seconds_per_seed = sum(play.seconds for play in plays) / len(plays)
    first = arguments.swarm_seeds + 1
    while (count := arguments.planted_seeds + 1 - first) > 0:
        command = swarm_command(program, finder, first, count)
        found = first_failure(number, [(command, folder, count * seconds_per_seed, finder)])
        if found is None:
            return None
        seed = int(found.split()[1]) if found.startswith("seed ") else None
        control = swarm_command(program, finder, seed, 1) if seed else command
        ended = execute(control, folder, 3 + LIMIT * count * seconds_per_seed)
        if ended is not None and ended[0] == 0:
            return found
        say(f"left out, because it fails without a mutant: {found}")
        first = (seed or arguments.planted_seeds) + 1
    return None


def equivalent_mutants(tree):
    """Lines of `file: code -> changed code: reason`."""
    path = tree / "tests" / "mutants" / "equivalent.txt"
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    return {line.rsplit(": ", 1)[0] for line in lines if line and not line.startswith("#")}


def describe(file, change):
    return f"{file}: {one_line(change.before)} -> {one_line(change.after)}"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tree", type=pathlib.Path, required=True, help="the source tree; its last commit is used")
    parser.add_argument("--work", type=pathlib.Path, required=True, help="the folder for the copy and its build")
    parser.add_argument("--seed", type=int, default=1, help="chooses the mutants (1)")
    parser.add_argument("--count", type=int, default=1000, help="how many mutants (1000)")
    parser.add_argument("--swarm-seeds", type=int, default=60, help="how many random scenarios and services (60)")
    parser.add_argument("--planted", type=pathlib.Path, help="a file of bugs that are tried as well")
    parser.add_argument("--planted-seeds", type=int, default=300, help="how many seeds for each of these (300)")
    parser.add_argument("--without-headers", action="store_true",
                        help="draw no mutants in headers, which make the build several times as long")
    parser.add_argument("--try", type=int, dest="tried", help="try only the first of them (all)")
    parser.add_argument("--only", choices=[*FOLDERS, "runtime/http"], default="", metavar="FOLDER",
                        help="change only this folder, and build only its own tests")
    parser.add_argument("--minutes", type=float, default=float("inf"), help="begin no further mutant after this time")
    parser.add_argument("--finders", default="tests,scenarios,swarm,services", help="who tries them (%(default)s)")
    parser.add_argument("--jobs", type=int, default=2, help="how many processes at the same time (2)")
    parser.add_argument("--minimum", type=float, default=0, help="the share that must be found (0)")
    arguments = parser.parse_args()
    finders = arguments.finders.split(",")
    tree, work = arguments.tree.resolve(), arguments.work.resolve()
    start = time.monotonic()
    previous = prepare_copy(tree, work)
    planted = json.loads(arguments.planted.read_text(encoding="utf-8")) if arguments.planted else []
    endings = (".cpp",) if arguments.without_headers else (".cpp", ".hpp")
    texts, chosen = choose(work, arguments.seed, arguments.count, arguments.only, planted, endings)
    build(work, arguments.jobs, texts, chosen, previous, finders, arguments.only)
    say(f"{len(chosen)} mutants built after {time.monotonic() - start:.0f} s")

    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        plays = [play for play in all_plays(work, arguments.swarm_seeds) if play.finder in finders]
        passed = list(pool.map(Play.learn, plays))
        for play, success in zip(plays, passed):
            if not success:
                say(f"left out, because it fails without a mutant: {play.name}")
        plays = [play for play, success in zip(plays, passed) if success and play.seconds <= LONGEST_TEST]
        say(f"{len(plays)} tests, scenarios and seeds after {time.monotonic() - start:.0f} s")

        chosen = {number: place for number, place in chosen.items() 
                  if number <= (arguments.tried or number) or number >= FIRST_PLANTED}

        def try_mutant(number):
            """Mutants are numbered in random order, so those that fit into the time are a fair sample."""
            if time.monotonic() - start > 60 * arguments.minutes:
                return None
            if number % 100 == 0:
                say(f"mutant {number} after {time.monotonic() - start:.0f} s")
            found = find(number, plays)
            for finder in ("swarm", "services") if number >= FIRST_PLANTED else ():
                of_finder = [play for play in plays if play.finder == finder]
                if not any(found[each] for each in RULES) and any(number in play.reached for play in of_finder):
                    found[finder] = find_with_further_seeds(number, of_finder, arguments)
            return found

        results = {number: found for number, found in zip(chosen, pool.map(try_mutant, chosen)) if found}
        say(f"{len(results)} of {len(chosen)} mutants tried after {time.monotonic() - start:.0f} s")
        chosen = {number: chosen[number] for number in results}
    reached = {finder: set().union(*(play.reached for play in plays if play.finder == finder)) for finder in FINDERS}
    equivalent = equivalent_mutants(tree)
    return report(work, chosen, results, reached, equivalent, arguments.minimum)


def report_planted(chosen, results):
    planted = [number for number in chosen if number >= FIRST_PLANTED]
    for number in planted:
        finds = ", ".join(f"{finder} ({found})" for finder, found in results[number].items() if found)
        say(f"bug {number - FIRST_PLANTED + 1}: {chosen[number][1].after} Found by: {finds or 'NOTHING'}")
    for name, finders in (("the rules of simulations", RULES), ("simulation", SIMULATIONS), ("anything", FINDERS)):
        found = sum(any(results[number][finder] for finder in finders) for number in planted)
        if planted:
            say(f"planted bugs found by {name}: {found} of {len(planted)}")


def report(work, chosen, results, reached, equivalent, minimum):
    drawn = [number for number in chosen if number < FIRST_PLANTED]
    harmful = [number for number in drawn if describe(*chosen[number]) not in equivalent]
    (work / "build" / "mutants.json").write_text(json.dumps(
        [{"number": number, "rule": chosen[number][1].rule, "mutant": describe(*chosen[number]),
          "line": chosen[number][1].line, "reached_by": [finder for finder in FINDERS if number in reached[finder]],
          **results[number]} for number in chosen],
        indent=1), encoding="utf-8")
    survivors = collections.defaultdict(list)
    for number in harmful:
        file, change = chosen[number]
        if not any(results[number].values()):
            note = "" if any(number in numbers for numbers in reached.values()) else "  (never executed)"
            survivors[file].append((change.line, f"{one_line(change.before)} -> {one_line(change.after)}{note}"))
    for file, places in sorted(survivors.items()):
        say(file)
        for line, text in sorted(places):
            say(f"  {line}: {text}")

    def share(finders):
        found = sum(any(results[number][finder] for finder in finders) for number in harmful)
        return found, f"{found} of {len(harmful)} ({100 * found / max(1, len(harmful)):.1f} %)"

    say(f"found by tests: {share(['tests'])[1]}")
    for finder, description in SIMULATIONS.items():
        say(f"found by {description}: {share([finder])[1]}")
    say(f"found by simulation, without the table: {share(RULES)[1]}")
    say(f"found by simulation: {share(SIMULATIONS)[1]}")
    found, text = share(FINDERS)
    say(f"found by anything: {text}; {len(drawn) - len(harmful)} more change nothing")
    for finder in ("swarm", "services"):
        seeds = sorted(int(results[number][finder].split()[1]) for number in harmful
                       if (results[number][finder] or "").startswith("seed "))
        if seeds:
            say(f"{SIMULATIONS[finder]} found half of theirs by seed {seeds[len(seeds) // 2]}, and all by seed {seeds[-1]}")
    report_planted(chosen, results)
    return 0 if found >= minimum * len(harmful) else 1


if __name__ == "__main__":
    sys.exit(main())
