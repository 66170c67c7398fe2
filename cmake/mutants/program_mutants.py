#!/usr/bin/env python3
"""Tells which small changes of a program its test does not notice. `troupe_add_mutants` in CMake calls it.

It copies the project, compiles all mutants of the named files into one build of the test, and runs the test once for
each. The exit code is 1 if the test fails without a mutant, or notices fewer than --minimum asks for.
"""
import argparse
import pathlib
import shutil
import sys
import time

sys.dont_write_bytecode = True
import mutation  # noqa: E402
from mutant_builds import broken, draw, execute, one_line, run, say  # noqa: E402

INCLUDE = f'#include "{pathlib.Path(__file__).resolve().with_name("active_mutant.hpp")}"\n#line 1\n'


def copy_project(source, copy):
    def build_folders(folder, names):
        return [name for name in names if name == ".git" or (pathlib.Path(folder, name) / "CMakeCache.txt").exists()]
    shutil.copytree(source, copy, ignore=build_folders, dirs_exist_ok=True)


def build(copy, folder, target, texts, chosen):
    """Takes back the mutants that do not compile."""
    while True:
        for file, text in texts.items():
            numbered = [(number, change) for number, (place, change) in chosen.items() if place == file]
            (copy / file).write_text(INCLUDE + mutation.apply(text, numbered), encoding="utf-8")
        process = run(["cmake", "--build", str(folder), "--target", target])
        if process.returncode == 0:
            return
        wrong = broken(process.stdout + process.stderr, texts, chosen)
        if not wrong:
            sys.exit(f"mutants: the copy in {copy} does not build:\n{process.stdout}{process.stderr}")
        for number in wrong:
            del chosen[number]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--source", type=pathlib.Path, required=True, help="the folder of the project")
    parser.add_argument("--build", type=pathlib.Path, required=True, help="its build folder")
    parser.add_argument("--target", required=True, help="the CMake target of the test")
    parser.add_argument("--program", type=pathlib.Path, required=True, help="its file in the build folder")
    parser.add_argument("--count", type=int, default=200, help="how many mutants at most (200)")
    parser.add_argument("--minimum", type=float, default=0, help="the fraction that must be noticed (0)")
    parser.add_argument("--generator", required=True, help="that of the build folder")
    parser.add_argument("--define", action="append", default=[], help="a CMake variable for the copy")
    parser.add_argument("files", type=pathlib.Path, nargs="+", help="the files to change")
    arguments = parser.parse_args()
    work = arguments.build / f"{arguments.target}_mutants"
    copy, folder = work / "source", work / "build"
    copy_project(arguments.source, copy)
    texts = {str(file.relative_to(arguments.source)): file.read_text(encoding="utf-8") for file in arguments.files}
    chosen = draw(texts, 1, arguments.count)
    process = run(["cmake", "-S", str(copy), "-B", str(folder), "-G", arguments.generator,
                   *(f"-D{each}" for each in arguments.define)])
    if process.returncode != 0:
        sys.exit(f"mutants: the copy in {copy} cannot be configured:\n{process.stderr}")
    drawn = len(chosen)
    build(copy, folder, arguments.target, texts, chosen)
    if not chosen:
        sys.exit(f"mutants: these files have {drawn} places for a mutant, and none that compiles")
    say(f"{len(chosen)} of {drawn} mutants compile")

    command = [str(folder / arguments.program.relative_to(arguments.build))]
    start = time.monotonic()
    if run(command, cwd=copy).returncode != 0:
        sys.exit(f"mutants: {arguments.target} fails without a mutant")
    seconds = 3 + 10 * (time.monotonic() - start)  # a mutant that takes longer hangs
    noticed = 0
    for number, (file, change) in sorted(chosen.items(), key=lambda entry: (entry[1][0], entry[1][1].start)):
        ended = execute(command, copy, seconds, TROUPE_MUTANT=str(number))
        if ended is None or ended[0] != 0:
            noticed += 1
        else:
            say(f"{file}:{change.line}: not noticed: {one_line(change.before)} -> {one_line(change.after)}")
    say(f"{arguments.target} notices {noticed} of {len(chosen)} mutants")
    return 0 if noticed >= arguments.minimum * len(chosen) else 1


if __name__ == "__main__":
    sys.exit(main())
