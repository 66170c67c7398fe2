"""Runs the linters on the files that commit 6f3ceb9 did not have. `./dev check lint` calls this."""
import argparse
import subprocess
import sys
from pathlib import Path

from deep_tidy import passes_deep_analysis
from new_files import new_files
from tidy import Tidy, flags_of
from tools import ROOT, program

CPP = (".cpp", ".hpp")
ENDINGS = {"clang-format": CPP, "flake8": (".py",), "mypy": (".py",), "eslint": (".js", ".mjs"), "clang-tidy": CPP}
CLANG_VERSION = "22"


def commands_of(linter: str, files: list[str]) -> list[list[str | Path]]:
    if linter == "clang-format":
        return [[f"clang-format-{CLANG_VERSION}", "--dry-run", "-Werror", *files]]
    if linter == "eslint":
        return [[program(linter), "--config", ROOT / "eslint.config.mjs", "--max-warnings=0", *files]]
    if linter == "flake8":
        return [[program(linter), *files]]
    # Scripts of different folders may have the same name, which one run of mypy rejects.
    folders: dict[Path, list[str]] = {}
    for file in files:
        folders.setdefault(Path(file).parent, []).append(file)
    mypy = [program(linter), "--strict", "--follow-imports=silent", "--no-error-summary", "--cache-dir=build/mypy"]
    return [[*mypy, *scripts] for scripts in folders.values()]


def passes(linter: str, files: list[str], tree: Path, build: Path) -> bool:
    if linter == "clang-tidy":
        (tree / "build").mkdir(exist_ok=True)
        findings = Tidy(tree, CLANG_VERSION, flags_of(build / "compile_commands.json"), files).findings()
        print(*findings, sep="\n", end="\n" if findings else "")
        return not findings
    return not any([subprocess.run(command, cwd=tree).returncode for command in commands_of(linter, files)])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("paths", nargs="*", help="only the new files among these files and folders")
    parser.add_argument("--skip", action="append", default=[], choices=ENDINGS, help="leaves a linter out")
    parser.add_argument("--tree", type=Path, default=ROOT)
    parser.add_argument("--build", default="build/lint", help="the folder with compile_commands.json, from the tree")
    parser.add_argument("--base", default="6f3ceb9", help="the commit whose files are left alone")
    parser.add_argument("--deep", action="store_true", help="only runs clang-tidy's deep analysis of the product's sources")
    parser.add_argument("--list-cpp", action="store_true", help="only prints the new C++ files")
    arguments = parser.parse_args()
    tree = arguments.tree.resolve()
    if subprocess.run(["git", "-C", str(tree), "cat-file", "-e", arguments.base + "^{commit}"]).returncode != 0:
        sys.exit(f"lint: the history lacks commit {arguments.base}. In a shallow clone, run: git fetch --unshallow")
    paths = [Path(path).resolve(strict=True) for path in arguments.paths] or [tree]
    new = [file for file in new_files(tree, arguments.base) if any(map((tree / file).is_relative_to, paths))]
    cpp_files = [file for file in new if file.endswith(CPP)]
    if arguments.list_cpp:
        print("\n".join(cpp_files))
        return 0
    if arguments.deep:
        flags = flags_of(tree / arguments.build / "compile_commands.json")
        return 0 if passes_deep_analysis(Tidy(tree, CLANG_VERSION, flags, cpp_files)) else 1
    failed = []
    for linter, endings in ENDINGS.items():
        files = [file for file in new if file.endswith(endings) and not (linter == "mypy" and file.startswith("tests/"))]
        if files and linter not in arguments.skip:
            print(f"lint: {linter}, new files: {len(files)}", flush=True)
            if not passes(linter, files, tree, tree / arguments.build):
                failed.append(linter)
    print(f"lint: failed: {' '.join(failed)}" if failed else "lint: no findings")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
