#!/usr/bin/env python3
"""Makes small changes to the runtime by rule, and tells which of them tests and simulations notice.

    mutants.py --tree . --work build/mutants [--seed 1] [--count 1000]

All mutants are compiled into one build. Each suite of tests, each shipped scenario and each seed of the swarm is played once
without a mutant, to learn which mutants it reaches. Then the tests, the scenarios and the swarm search for the mutants,
apart from each other (group_search.py). A finder tries only what it reaches, and leaves a mutant at its first failure.

--planted adds bugs that a model has written without knowing the tests (tests/mutants/known_bugs_*.json). They are tried in
the same way, with more seeds, and reported apart.

The report names every mutant that nothing has noticed. If one does not change what the program does, add it to
tests/mutants/equivalent.txt with the reason. The exit code is 1 if fewer were found than --minimum asks for.
"""
import argparse
import collections
import concurrent.futures
import hashlib
import json
import os
import pathlib
import re
import shutil
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "cmake" / "mutants"))
import mutation  # noqa: E402
from group_search import search  # noqa: E402
from mutant_builds import broken, draw, execute, one_line, run, say  # noqa: E402

FOLDERS = ["runtime/supervision", "runtime/routing", "runtime/node", "runtime/service", "runtime/apps/discovery",
           "actors/base", "actors/resilience", "actors/sla", "actors/apps/discovery/cache", "actors/apps/discovery/coordinator",
           "actors/breaker", "actors/apps/discovery/deadlines", "runtime/include/troupe/module",
           "runtime/include/troupe/resilience", "runtime/include/troupe/cache", "runtime/interceptors", "runtime/redis"]
# The folders of cluster, store, rollouts and alerts, with the programs that test them.
PROGRAMS = {"actors/cluster": ["cluster_core_test", "cluster_rounds_test", "simulated_cluster_test"],
            "runtime/cluster": ["cluster_node_test", "simulated_cluster_test"],
            "runtime/store": ["store_test", "simulation_kit_test", "modules_program_test"],
            "actors/modules/rollouts": ["rollouts_core_test", "rollouts_test"],
            "runtime/modules/rollouts": ["rollouts_test", "simulated_cluster_test"],
            "actors/modules/alerts": ["alerts_core_test", "alerts_test"],
            "runtime/modules/alerts": ["alerts_test"]}
CHOICES = [*FOLDERS, "runtime/http", *PROGRAMS]
# The tests of the other folders are in tests/FOLDER, except for these.
TESTS_OF = {"runtime/apps/discovery": "runtime/discovery", "runtime/redis": "runtime/discovery/cache",
            "runtime/include/troupe/module": "runtime/modules", "runtime/include/troupe/resilience": "actors/resilience",
            "runtime/include/troupe/cache": "actors/apps/discovery/cache", "actors/breaker": "actors/apps/discovery/breaker"}
SHARED_TESTS = ["runtime/assessment", "runtime/cli", "runtime/cluster", "runtime/tracing", "chaos"]  # of several folders
# Conversions, and commands, which only tests with real processes run.
LEFT_OUT = re.compile("/wire/|^(" + "|".join(PROGRAMS) + ")/cli/")
# The scenarios are tried apart from the tests, and live runs take too long.
PROGRAMS_LEFT_OUT = ("chaos_scenarios_test", "live_integration_test")
# The decisions of HTTP.
FILES = [f"runtime/http/{name}" for name in (
    "access_log.hpp", "access_policy.cpp", "connection.cpp", "connection_table.cpp", "http_rules.cpp", "request_reader.cpp",
    "path_pattern.cpp", "request_slots.hpp", "responses.cpp", "route_request.cpp", "route_table.cpp", "server_state.cpp")]
INCLUDE = '#include "cmake/mutants/active_mutant.hpp"\n#line 1\n'
TEST_COMPILER = "clang++-22"  # as in ./dev, so that ccache has the tests
# ccache and cmake/with_checksum ignore it, so the objects of other builds fit. Some targets have -w in their hash.
NO_WARNINGS = "--no-warnings"
TABLE = "chaos/scenario_results.md"
SIMULATIONS = {"scenarios": "the rules in shipped scenarios", "table": f"{TABLE} alone",
               "swarm": "random scenarios", "cluster": "random clusters"}
RULES = [finder for finder in SIMULATIONS if finder != "table"]  # the table notices changes, not errors
FINDERS = ("tests", *SIMULATIONS)
FIRST_PLANTED = 10_001  # the number of the first bug that a model has written
LONGEST_PLAY = 8.0  # seconds; longer ones are left out
LONGEST_SUITE = 0.3  # seconds; the tests of a longer one are played one by one
SURPLUS = 1.2  # so many more mutants are drawn, because some do not compile
HANG_FACTOR = 4.0  # a run that takes so many times as long as without a mutant hangs
HANGS = " (hangs)"
INCONCLUSIVE = 3  # the exit code of a scenario that breaks no rule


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
    files = [file for folder in [*FOLDERS, *PROGRAMS]
             for file in run(["git", "-C", str(work), "ls-files", folder]).stdout.split()
             if file.endswith((".cpp", ".hpp")) and not LEFT_OUT.search(file)]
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
    # A mutant gives way to a planted bug, and no other is drawn for it. So the rest of the sample stays the same.
    drawn = draw({file: text for file, text in texts.items() if file.endswith(endings)}, seed, count)
    return texts, chosen | {number: (file, change) for number, (file, change) in drawn.items() if not any(
        file == bug_file and change.start < bug.end and bug.start < change.end for bug_file, bug in chosen.values())}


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


def test_folders(only):
    """The folders whose tests take part. Tests that start whole programs, such as real clusters, are too slow."""
    folders = [TESTS_OF.get(part, part) for part in CHOICES if part.startswith(only) and part not in PROGRAMS]
    return tuple(f"tests/{part}/" for part in [*folders, *(SHARED_TESTS if len(folders) > 1 else [])])


def test_programs(only):
    """The single programs that take part."""
    return sorted({program for part in only for program in PROGRAMS.get(part, [])})


def library_commands(folder, only):
    """The commands that check the syntax of the libraries with mutants."""
    parts = tuple(f"{folder}/{part}/" for part in CHOICES if part.startswith(only))
    entries = json.loads((folder / "compile_commands.json").read_text(encoding="utf-8"))
    return [re.sub(r" -include \S+| -o \S+", "", entry["command"]) + " -fsyntax-only" for entry in entries
            if entry["file"].startswith(parts) and "cmake_pch" not in entry["file"] and pathlib.Path(entry["file"]).exists()]


def check_syntax(folder, jobs, commands):
    """Returns the errors of the commands that fail, by command."""
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        processes = pool.map(lambda command: run(command, shell=True, cwd=folder), commands)
        return {command: process.stderr for command, process in zip(commands, processes) if process.returncode != 0}


def build(work, jobs, texts, chosen, previous, finders, only):
    """Builds the copy. Takes back the mutants that do not compile."""
    folder = work / "build" / "release"
    if not (folder / "build.ninja").exists():
        test_compiler = TEST_COMPILER if shutil.which(TEST_COMPILER) else ""
        process = run(["cmake", "--preset", "release", "-DTROUPE_BUILD_TESTS=ON", "-DTROUPE_BUILD_BENCH=OFF",
                       f"-DCMAKE_CXX_FLAGS={NO_WARNINGS}", f"-DTROUPE_TEST_COMPILER={test_compiler}"], cwd=work)
        if process.returncode != 0:
            sys.exit(f"mutants: {process.stdout}{process.stderr}")
    all_targets = run(["ninja", "-C", str(folder), "-t", "targets", "all"]).stdout
    known = re.findall(r"^(\S+/all):", all_targets, re.MULTILINE)
    if missing := [tests for tests in test_folders(only) if not (work / tests).is_dir()]:
        sys.exit(f"mutants: there is no folder {missing[0]}; say in TESTS_OF where these tests are")
    targets = []
    if "tests" in finders:
        targets += [target for target in known if target.startswith(test_folders(only))] + test_programs(only)
    if finders != ["tests"]:
        targets.append("troupe-chaos")
    # A mutant that is taken back from a header lets nearly everything be built again. So the syntax of the libraries
    # is checked before the first build.
    run(["ninja", "-C", str(folder), *re.findall(r"^(generated/\S+\.h):", all_targets, re.MULTILINE)])
    has_headers = any(file.endswith(".hpp") for file, change in chosen.values())
    unchecked = library_commands(folder, only) if has_headers else []
    # The mutants that did not compile the last time are not tried again, unless their file has changed.
    memory = work / "build" / "uncompilable.txt"
    keys = {number: hashlib.sha256(f"{texts[file]} {change}".encode()).hexdigest() for number, (file, change) in chosen.items()}
    if memory.exists():
        uncompilable = set(memory.read_text(encoding="utf-8").split())
        for number in [number for number in chosen if keys[number] in uncompilable]:
            del chosen[number]
    while True:
        write(work, texts, chosen, previous)
        errors = check_syntax(folder, jobs, unchecked)
        unchecked = list(errors)
        output = "".join(errors.values())
        if not errors:
            # An object from here would hide its warnings from other builds, so the cache is only read.
            process = run(["ninja", "-C", str(folder), "-j", str(jobs), "-k", "0", *targets],
                          env={**os.environ, "CCACHE_IGNOREOPTIONS": NO_WARNINGS, "CCACHE_READONLY": "1"})
            if process.returncode == 0:
                return
            output = process.stdout
        (work / "build" / "errors.txt").write_text(output, encoding="utf-8")
        wrong = broken(output, texts, chosen)
        if not wrong:
            sys.exit(f"mutants: the build failed for another reason; see {work / 'build' / 'errors.txt'}")
        say(f"{len(wrong)} mutants in {len({chosen[number][0] for number in wrong})} files do not compile")
        if min(wrong) >= FIRST_PLANTED:
            sys.exit(f"mutants: bug {min(wrong) - FIRST_PLANTED + 1} does not compile; see {work / 'build' / 'errors.txt'}")
        for number in wrong:
            if number < FIRST_PLANTED:  # otherwise a neighbour in the same line is to blame
                del chosen[number]
                with memory.open("a", encoding="utf-8") as file:
                    print(keys[number], file=file)


class Play:
    """One test or suite of tests, one scenario or one seed."""

    def __init__(self, finder, name, command, folder):
        self.finder, self.name, self.command, self.folder = finder, name, command, folder
        self.seconds = 0.0
        self.reached = frozenset()

    def execute(self, seconds, **environment):
        """A run that crashes leaves its files behind. A PostgreSQL that it has started ends when they are gone."""
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as files:
            os.chmod(files, 0o755)  # PostgreSQL runs as another user.
            return execute(self.command, self.folder, seconds, TMPDIR=files, **environment)

    def learn(self, seconds=LONGEST_PLAY):
        """Plays without a mutant. Returns whether that succeeded in time."""
        with tempfile.NamedTemporaryFile() as file:
            start = time.monotonic()
            ended = self.execute(seconds, TROUPE_MUTANTS_REACHED=file.name)
            self.seconds = time.monotonic() - start
            self.reached = frozenset(int(line) for line in pathlib.Path(file.name).read_text().split())
        return ended is not None and ended[0] == 0

    def fails(self, numbers):
        """Returns what has noticed these mutants, or None."""
        seconds = 2 + HANG_FACTOR * self.seconds
        failure = self.run_with(numbers, seconds)
        # Real threads and time limits can fail by chance.
        if len(numbers) == 1 and failure and (self.finder == "tests" or failure.endswith(HANGS)):
            return self.run_with(numbers, 1.5 * seconds)
        return failure

    def run_with(self, numbers, seconds):
        ended = self.execute(seconds, TROUPE_MUTANT=",".join(map(str, numbers)))
        if ended is None:
            return self.name + HANGS
        code, output = ended
        if code == 0 or (code == INCONCLUSIVE and self.finder == "scenarios"):
            return None
        failed_test = re.search(r"\[  FAILED  \] (\w+[./][\w./]+)", output)
        return failed_test[1] if failed_test else self.name


def test_plays(folder, only, pool):
    """The suites that pass quickly without a mutant, and the single tests of the others."""
    built = tuple(f"{folder}/{tests}" for tests in test_folders(only))  # Others may have the mutants of an earlier build.
    tests_of = collections.defaultdict(list)
    for test in json.loads(run(["ctest", "--test-dir", str(folder), "--show-only=json-v1"]).stdout)["tests"]:
        properties = {each["name"]: each["value"] for each in test["properties"]}
        command, directory = test.get("command", []), properties.get("WORKING_DIRECTORY")
        names = [part.removeprefix("--gtest_filter=") for part in command if part.startswith("--gtest_filter=")]
        program = pathlib.Path(command[0]).name if names else ""
        is_built = program in test_programs(only) or f"{directory}/".startswith(built)
        if names and is_built and program not in PROGRAMS_LEFT_OUT:
            tests_of[(command[0], directory, names[0].split(".")[0])].append(names[0])

    def play_of(program, directory, name):
        return Play("tests", name, [program, "--gtest_fail_fast", f"--gtest_filter={name}"], directory)

    suites = {key: play_of(key[0], key[1], f"{key[2]}.*") for key in tests_of}
    is_quick = dict(zip(suites, pool.map(lambda play: play.learn(LONGEST_SUITE), suites.values())))
    singles = [play_of(key[0], key[1], name) for key in suites if not is_quick[key] for name in tests_of[key]]
    return sorted([suites[key] for key in suites if is_quick[key]] + passing_plays(singles, pool), key=lambda play: play.seconds)


def simulation_plays(work, seeds):
    program = str(work / "build" / "release" / "bin" / "troupe-chaos")
    for scenario in sorted((work / "chaos" / "scenarios").glob("*.yaml")):
        yield Play("scenarios", scenario.stem, [program, "simulate", "--no-control", scenario.stem], str(work))
    for seed in range(1, seeds + 1):
        command = [program, "swarm", "--stop-at-failure", "--first", str(seed), "--seeds", "1"]
        yield Play("swarm", f"seed {seed}", command, str(work))
        yield Play("cluster", f"seed {seed}", [program, "cluster", "--first", str(seed), "--seeds", "1"], str(work))


def table_plays(scenarios):
    """The same scenarios, compared with their rows in the table."""
    for scenario in scenarios:
        yield Play("table", scenario.name, [scenario.command[0], "table", "--compare", TABLE, scenario.name], scenario.folder)


def passing_plays(plays, pool):
    """The plays that pass without a mutant. Tests and scenarios are sorted by their time, and seeds keep their order."""
    plays = list(plays)
    passed = list(pool.map(Play.learn, plays))
    for play, success in zip(plays, passed):
        if not success:
            say(f"left out, because it fails or is too slow without a mutant: {play.name}")
    return sorted((play for play, success in zip(plays, passed) if success),
                  key=lambda play: 0 if play.name.startswith("seed ") else play.seconds)


def try_mutants(work, numbers, arguments, start):
    """Returns by finder the mutants that it has found, with their failures, and those that it reaches."""
    planted = {number for number in numbers if number >= FIRST_PLANTED}
    seeds = max(arguments.swarm_seeds, arguments.planted_seeds if planted else 0)
    # Tests with real threads wait most of the time, so they have processes of their own.
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool, \
            concurrent.futures.ThreadPoolExecutor(arguments.jobs) as test_pool:
        plays = passing_plays((play for play in simulation_plays(work, seeds) if play.finder in arguments.finders), pool)
        if "tests" in arguments.finders:
            plays += test_plays(work / "build" / "release", arguments.only, test_pool)
        say(f"{len(plays)} tests, scenarios and seeds after {time.monotonic() - start:.0f} s")
        for play in plays:
            if play.name.startswith("seed ") and int(play.name.split()[1]) > arguments.swarm_seeds:
                play.reached &= planted
        plays_of = {finder: [play for play in plays if play.finder == finder] for finder in FINDERS}

        def search_with(finder, wanted):
            finds = search(plays_of[finder], wanted, test_pool if finder == "tests" else pool)
            say(f"{finder}: {len(finds)} found after {time.monotonic() - start:.0f} s")
            return finds

        # The simulations share one pool, so that no core idles at the end of a play.
        with concurrent.futures.ThreadPoolExecutor() as finders:
            searches = {finder: finders.submit(search_with, finder, numbers) for finder in ("tests", *RULES)}
            found = {finder: finds.result() for finder, finds in searches.items()}
        plays_of["table"] = passing_plays(table_plays(plays_of["scenarios"]), pool)
        found["table"] = search_with("table", numbers - {number for finder in RULES for number in found[finder]})
    return found, {finder: set().union(*(play.reached for play in plays_of[finder])) for finder in FINDERS}


def equivalent_mutants(tree):
    """Lines of `file: line of code: code -> changed code # reason`."""
    path = tree / "tests" / "mutants" / "equivalent.txt"
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    return {line.rsplit(" # ", 1)[0] for line in lines if line and not line.startswith("#")}


def describe(texts, file, change):
    """Has the text of the line and not its number, so that it stays the same when the file changes."""
    line = texts[file].split("\n")[change.line - 1]
    return f"{file}: {one_line(line)}: {one_line(change.before)} -> {one_line(change.after)}"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tree", type=pathlib.Path, required=True, help="the source tree; its last commit is used")
    parser.add_argument("--work", type=pathlib.Path, required=True, help="the folder for the copy and its build")
    parser.add_argument("--seed", type=int, default=1, help="chooses the mutants (1)")
    parser.add_argument("--count", type=int, default=1000, help="how many mutants that compile (1000)")
    parser.add_argument("--half", type=int, choices=(1, 2),
                        help="build all, but try only this half: the first to find gaps, the second to measure afterwards")
    parser.add_argument("--swarm-seeds", type=int, default=60, help="how many random scenarios and clusters (60)")
    parser.add_argument("--planted", type=pathlib.Path, help="a file of bugs that are tried as well")
    parser.add_argument("--planted-seeds", type=int, default=300, help="how many seeds for each of these (300)")
    parser.add_argument("--without-headers", action="store_true",
                        help="draw no mutants in headers, which make the build several times as long")
    parser.add_argument("--only", choices=CHOICES, nargs="+", default=[*FOLDERS, "runtime/http"], metavar="FOLDER",
                        help="change only these folders, and build only their own tests; with several, the shared ones too "
                             f"(default: all but {', '.join(PROGRAMS)})")
    parser.add_argument("--finders", type=lambda text: text.split(","), default="tests,scenarios,swarm",
                        help="who tries them (%(default)s); there is also cluster")
    parser.add_argument("--jobs", type=int, default=2, help="how many processes at the same time (2)")
    parser.add_argument("--minimum", type=float, default=0, help="the share that must be found (0)")
    arguments = parser.parse_args()
    arguments.only = tuple(arguments.only)
    tree, work = arguments.tree.resolve(), arguments.work.resolve()
    start = time.monotonic()
    previous = prepare_copy(tree, work)
    planted = json.loads(arguments.planted.read_text(encoding="utf-8")) if arguments.planted else []
    endings = (".cpp",) if arguments.without_headers else (".cpp", ".hpp")
    texts, chosen = choose(work, arguments.seed, int(arguments.count * SURPLUS), arguments.only, planted, endings)
    build(work, arguments.jobs, texts, chosen, previous, arguments.finders, arguments.only)
    say(f"{len(chosen)} mutants built after {time.monotonic() - start:.0f} s")

    # Mutants are numbered in random order, so the first ones are a fair sample.
    sample = sorted(number for number in chosen if number < FIRST_PLANTED)[:arguments.count]
    sample = {None: sample, 1: sample[:len(sample) // 2], 2: sample[len(sample) // 2:]}[arguments.half]
    chosen = {number: place for number, place in chosen.items() if number in sample or number >= FIRST_PLANTED}
    found, reached = try_mutants(work, set(chosen), arguments, start)
    results = {number: {finder: found[finder].get(number) for finder in FINDERS} for number in chosen}
    equivalent = equivalent_mutants(tree)
    return report(work, texts, chosen, results, reached, equivalent, arguments.minimum)


def report_planted(chosen, results):
    planted = [number for number in chosen if number >= FIRST_PLANTED]
    for number in planted:
        finds = ", ".join(f"{finder} ({found})" for finder, found in results[number].items() if found)
        say(f"bug {number - FIRST_PLANTED + 1}: {chosen[number][1].after} Found by: {finds or 'NOTHING'}")
    for name, finders in (("the rules of simulations", RULES), ("simulation", SIMULATIONS), ("anything", FINDERS)):
        found = sum(any(results[number][finder] for finder in finders) for number in planted)
        if planted:
            say(f"planted bugs found by {name}: {found} of {len(planted)}")


def report(work, texts, chosen, results, reached, equivalent, minimum):
    drawn = [number for number in chosen if number < FIRST_PLANTED]
    harmful = [number for number in drawn if any(results[number].values())
               or describe(texts, *chosen[number]) not in equivalent]
    (work / "build" / "mutants.json").write_text(json.dumps(
        [{"number": number, "rule": chosen[number][1].rule, "mutant": describe(texts, *chosen[number]),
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
    failures = [[failure for failure in results[number].values() if failure] for number in harmful]
    say(f"found only by a time limit: {sum(bool(each) and all(text.endswith(HANGS) for text in each) for each in failures)}")
    for finder in ("swarm", "cluster"):
        seeds = sorted(int(results[number][finder].split()[1]) for number in harmful
                       if (results[number][finder] or "").startswith("seed "))
        if seeds:
            say(f"{SIMULATIONS[finder]} found half of theirs by seed {seeds[len(seeds) // 2]}, and all by seed {seeds[-1]}")
    report_planted(chosen, results)
    return 0 if found >= minimum * len(harmful) else 1


if __name__ == "__main__":
    sys.exit(main())
