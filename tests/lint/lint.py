"""Runs the linters on the files that commit 6f3ceb9 did not have. `./dev check lint` installs them and calls this."""
import argparse
import os
import subprocess
import sys
from pathlib import Path

from deep_tidy import passes_deep_analysis
from new_files import new_files
from tidy import Tidy, flags_of

CPP = (".cpp", ".hpp")
ENDINGS = {"clang-format": CPP, "flake8": (".py",), "mypy": (".py",), "eslint": (".js", ".mjs"), "clang-tidy": CPP}
CLANG_VERSION = os.environ.get("TROUPE_CLANG_VERSION", "22")
FORMATTER_VERSION = os.environ.get("TROUPE_FORMATTER_VERSION", "14")


def passes(linter: str, files: list[str], tree: Path, build: Path) -> bool:
    if linter == "clang-tidy":
        (tree / "build").mkdir(exist_ok=True)
        findings = Tidy(tree, CLANG_VERSION, flags_of(build / "compile_commands.json"), files).findings()
        print(*findings, sep="\n", end="\n" if findings else "")
        return not findings
    commands = {
        "clang-format": [[f"clang-format-{FORMATTER_VERSION}", "--dry-run", "-Werror", *files]],
        "flake8": [["flake8", *files]],
        # Scripts of different folders may have the same name, which one run of mypy rejects.
        "mypy": [["mypy", "--strict", "--follow-imports=silent", "--no-error-summary", "--cache-dir=build/mypy", file]
                 for file in files],
        "eslint": [["/usr/bin/eslint", "--format=unix", "--max-warnings=0", *files]],
    }
    # Only Debian's own Node.js finds the modules of Debian's eslint by itself.
    environment = {**os.environ, "NODE_PATH": "/usr/share/nodejs"}
    return not any([subprocess.run(command, cwd=tree, env=environment).returncode for command in commands[linter]])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("paths", nargs="*", help="only the new files among these files and folders")
    parser.add_argument("--skip", action="append", default=[], choices=ENDINGS, help="leaves a linter out")
    parser.add_argument("--tree", type=Path, default=Path(__file__).parents[2])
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
