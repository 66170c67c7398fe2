"""Compares two builds of `troupe` by their results and by the instructions that valgrind counts.

    ./dev bench instructions OLD/troupe build/release/bin/troupe tests/captures/*.pcap
"""
import argparse
import json
import re
import subprocess
import sys

COMMANDS = {"discover": ["--format", "json", "--deadline", "10m"], "classify": ["--format", "jsonl"],
            "detect": ["--format", "jsonl"]}
VARYING_MEMBERS = re.compile(r"producer|.*_ms|.*Ms|request_?[iI]d|trace_?[iI]d")
MAX_RATIO = 1.05


def stable_members(members: dict[str, object]) -> dict[str, object]:
    return {name: value for name, value in members.items() if not VARYING_MEMBERS.fullmatch(name)}


def measure(program: str, command: str, files: list[str]) -> tuple[int, list[object]]:
    process = subprocess.run(["valgrind", "--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=/dev/null",
                              program, command, *COMMANDS[command], *files], capture_output=True, text=True)
    count = re.search(r"I +refs: +([\d,]+)", process.stderr)
    if not count or process.returncode not in (0, 1):
        sys.exit(f"{program} {command} has failed:\n{process.stderr}")
    documents = process.stdout.splitlines() if "jsonl" in COMMANDS[command] else [process.stdout]
    return int(count[1].replace(",", "")), [json.loads(text, object_hook=stable_members) for text in documents]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("old")
    parser.add_argument("new")
    parser.add_argument("files", nargs="+")
    parser.add_argument("--only", choices=COMMANDS)
    arguments = parser.parse_args()
    passes = True
    for command in [arguments.only] if arguments.only else COMMANDS:
        old_count, old_results = measure(arguments.old, command, arguments.files)
        new_count, new_results = measure(arguments.new, command, arguments.files)
        print(f"{command}: {old_count:,} and {new_count:,} instructions, ratio {new_count / old_count:.3f}; "
              f"{len(new_results)} documents, {'the same' if old_results == new_results else 'DIFFERENT'}", flush=True)
        passes &= old_results == new_results and new_count <= MAX_RATIO * old_count
    return 0 if passes else 1


if __name__ == "__main__":
    sys.exit(main())
