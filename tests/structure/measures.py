#!/usr/bin/env python3
"""Lists the largest classes, which Universal Ctags finds, and the cycles between folders.

Exit code 1: there is a cycle.
"""
import argparse
import collections
import pathlib
import re
import subprocess
import sys

PRODUCT = ("messages", "actors", "runtime", "chaos")
# Each of these is compiled into the libraries of another folder, and counts as a part of it.
CLUSTER_PARTS = ("membership", "transport", "calls", "entities")
PARTS = {"runtime/grpc/server": "runtime/http",
         **{f"actors/cluster/{part}": "actors/cluster" for part in CLUSTER_PARTS},
         **{f"runtime/service/{part}": "runtime/service" for part in ("calls", "keys", "policies", "process", "worker")},
         **{f"runtime/cluster/{part}": "runtime/cluster" for part in (*CLUSTER_PARTS, "topics", "quarantine")}}


def tags(root, paths):
    """(path, line, name, kind, scope) of every declaration in the files."""
    command = ["ctags", "--languages=C++", "--kinds-C++=+p", "--fields=nKs", "--sort=no", "-f", "-", "-L", "-"]
    output = subprocess.run(command, input="\n".join(paths), capture_output=True, text=True, cwd=root, check=True).stdout
    for row in output.splitlines():
        name, path, rest = row.split("\t", 2)
        fields = rest.rsplit(';"\t', 1)[1].split("\t")
        kind = fields[0]
        named = dict(field.split(":", 1) for field in fields[1:] if ":" in field)
        scope = next((named[key] for key in ("class", "struct") if key in named), "")
        yield path, int(named["line"]), name, kind, scope


def read_tree(root):
    """{path: [what it includes in quotes]} of the product's C++ files below `root`."""
    return {str(path.relative_to(root)): re.findall(r'^#include "([^"]+)"', path.read_text(encoding="utf-8"), re.MULTILINE)
            for folder in PRODUCT for path in sorted((root / folder).rglob("*.[ch]pp"))}


def class_sizes(root, sources):
    """{class: (functions, members)}; special member functions and operators do not count."""
    functions = collections.defaultdict(set)
    members = collections.Counter()
    for path, line, name, kind, scope in tags(root, [path for path in sources if path.endswith(".hpp")]):
        if not scope:
            continue
        if kind == "member":
            members[scope] += 1
        special = name == scope.rsplit("::", 1)[-1] or name.startswith(("~", "operator"))
        if kind in ("function", "prototype") and not special:
            functions[scope].add((path, line))
    return {scope: (len(functions[scope]), members[scope]) for scope in functions.keys() | members.keys()}


def folder_of(path):
    folder = path.rsplit("/", 1)[0]
    return PARTS.get(folder, folder)


def folder_cycles(sources):
    """Groups of folders that include each other, directly or through others."""
    edges = collections.defaultdict(set)
    for path, includes in sources.items():
        folder = folder_of(path)
        for target in includes:
            other = folder_of(target)
            if folder != other and target in sources:
                edges[folder].add(other)

    def reachable(start):
        seen, open_folders = set(), [start]
        while open_folders:
            for folder in edges[open_folders.pop()] - seen:
                seen.add(folder)
                open_folders.append(folder)
        return seen

    reach = {folder: reachable(folder) for folder in list(edges)}
    cycles = {frozenset(other for other in reach[folder] if folder in reach.get(other, ())) for folder in reach}
    return sorted(sorted(cycle) for cycle in cycles if cycle)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--root", type=pathlib.Path, default=pathlib.Path(__file__).resolve().parents[2])
    root = parser.parse_args().root
    sources = read_tree(root)
    sizes = class_sizes(root, sources)
    cycles = folder_cycles(sources)
    print("largest classes:  functions  members")
    for scope, (functions, members) in sorted(sizes.items(), key=lambda item: -sum(item[1]))[:12]:
        print(f"  {scope:60} {functions:3} {members:3}")
    print(f"cycles between folders: {len(cycles)}")
    for cycle in cycles:
        print("  " + " <-> ".join(cycle))
    return 1 if cycles else 0


if __name__ == "__main__":
    sys.exit(main())
