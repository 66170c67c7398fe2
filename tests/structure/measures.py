#!/usr/bin/env python3
"""Measures how easily the code reads: forbidden names, the largest classes, cycles between folders.

    measures.py [--root .] [--list]

A forbidden name is a pronoun or a question word that names a variable, parameter, member, function, type or enumerator
(docs/style.md). It may stand inside a lambda or a loop of at most three lines. Universal Ctags finds the declarations;
structured bindings, which it does not know, are found here. `--list` prints every place. Exit code 1: there is a
forbidden name or a circle.
"""
import argparse
import collections
import pathlib
import re
import subprocess
import sys

FROZEN = ("tests/released/", "runtime/include/troupe/deprecated/")  # They have the names of old releases.
FORBIDDEN = {"one", "what", "which", "how", "why", "who", "whom", "whose", "given", "asked", "told", "made", "got", "here",
             "with"}
SOURCES = ("messages", "actors", "runtime", "chaos", "bench", "tests", "docs")
PRODUCT = ("messages", "actors", "runtime", "chaos")
# Each of these is compiled into the libraries of another folder, and counts as a part of it.
PARTS = {"runtime/grpc/server": "runtime/http",
         **{f"actors/cluster/{part}": "actors/cluster" for part in ("keys", "watches")},
         **{f"runtime/service/{part}": "runtime/service" for part in ("calls", "keys", "policies", "process", "worker")},
         **{f"runtime/cluster/{part}": "runtime/cluster" for part in ("actors", "keys", "links", "topics", "quarantine")}}
SHORT_LINES = 3
CLOSING = {"(": ")", "[": "]", "{": "}"}
NOT_CODE = re.compile(r"""//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\\n])+'""", re.DOTALL)


class Source:
    """One C++ file without its comments and literals."""

    def __init__(self, path):
        text = path.read_text(encoding="utf-8")
        self.code = NOT_CODE.sub(lambda match: re.sub(r"[^\n]", " ", match.group()), text)
        self.includes = re.findall(r'^#include "([^"]+)"', text, re.MULTILINE)
        self.line_starts = [0] + [match.end() for match in re.finditer("\n", self.code)]

    def line_of(self, offset):
        return self.code.count("\n", 0, offset) + 1

    def offsets(self, line, name):
        """Where `name` stands in a line, as offsets into the code."""
        begin = self.line_starts[line - 1]
        end = self.line_starts[line] if line < len(self.line_starts) else len(self.code)
        return [begin + match.start() for match in re.finditer(rf"\b{re.escape(name)}\b", self.code[begin:end])]


def opening_bracket(code, offset):
    """The offset of the bracket that encloses `offset`, or -1."""
    depth = 0
    for position in range(offset - 1, -1, -1):
        if code[position] in ")]}":
            depth += 1
        elif code[position] in "([{":
            if depth == 0:
                return position
            depth -= 1
    return -1


def closing_bracket(code, opening):
    """The offset of the bracket that closes the one at `opening`, or the end of the code."""
    depth = 0
    for position in range(opening, len(code)):
        if code[position] in "([{":
            depth += 1
        elif code[position] in ")]}":
            depth -= 1
            if depth == 0:
                return position
    return len(code)


def is_short_scope(source, offset):
    """Whether the declaration belongs to the head of a loop or lambda that is at most three lines long."""
    code = source.code
    bracket = opening_bracket(code, offset)
    if bracket >= 0 and code[bracket] == "[":  # a structured binding stands one bracket deeper
        bracket = opening_bracket(code, bracket)
    if bracket < 0 or code[bracket] != "(":
        return False
    before = code[:bracket].rstrip()
    if not before.endswith("]") and not re.search(r"\bfor$", before):
        return False
    head_end = closing_bracket(code, bracket) + 1
    body = code.find("{", head_end)
    statement_end = code.find(";", head_end)
    has_body = body >= 0 and (statement_end < 0 or body < statement_end)
    end = closing_bracket(code, body) if has_body else statement_end
    return code.count("\n", bracket, end) < SHORT_LINES


def tags(root, paths):
    """(path, line, name, kind, scope) of every declaration in the files."""
    command = ["ctags", "--languages=C++", "--kinds-C++=+lpxzN", "--fields=nKs", "--sort=no", "-f", "-", "-L", "-"]
    output = subprocess.run(command, input="\n".join(paths), capture_output=True, text=True, cwd=root, check=True).stdout
    for row in output.splitlines():
        name, path, rest = row.split("\t", 2)
        fields = rest.rsplit(';"\t', 1)[1].split("\t")
        kind = fields[0]
        named = dict(field.split(":", 1) for field in fields[1:] if ":" in field)
        scope = next((named[key] for key in ("class", "struct") if key in named), "")
        yield path, int(named["line"]), name, kind, scope


def structured_bindings(path, source):
    for match in re.finditer(r"\bauto\s*&{0,2}\s*\[([^\]]*)\]", source.code):
        for name in re.finditer(r"\w+", match.group(1)):
            yield path, source.line_of(match.start(1) + name.start()), name.group(), "binding", ""


def read_tree(root):
    """({path: Source}, [declaration]) of all C++ files below `root`."""
    paths = [str(path.relative_to(root)) for folder in SOURCES for path in sorted((root / folder).rglob("*.[ch]pp"))]
    paths = [path for path in paths if not path.startswith(FROZEN)]
    sources = {path: Source(root / path) for path in paths}
    declarations = list(tags(root, paths))
    for path, source in sources.items():
        declarations += structured_bindings(path, source)
    return sources, declarations


def forbidden_names(sources, declarations):
    found = set()
    for path, line, name, kind, _ in declarations:
        if name.strip("_") not in FORBIDDEN:
            continue
        source = sources[path]
        if not any(is_short_scope(source, offset) for offset in source.offsets(line, name)):
            found.add((path, line, name, kind))
    return sorted(found)


def class_sizes(declarations):
    """{class: (functions, members)}; special member functions and operators do not count."""
    functions = collections.defaultdict(set)
    members = collections.Counter()
    for path, line, name, kind, scope in declarations:
        if not scope or not path.startswith(PRODUCT) or not path.endswith(".hpp"):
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


def folder_circles(sources):
    """Groups of folders that include each other, directly or through others."""
    edges = collections.defaultdict(set)
    for path, source in sources.items():
        folder = folder_of(path)
        for target in source.includes:
            other = folder_of(target)
            if folder != other and path.startswith(PRODUCT) and target in sources:
                edges[folder].add(other)

    def reachable(start):
        seen, open_folders = set(), [start]
        while open_folders:
            for folder in edges[open_folders.pop()] - seen:
                seen.add(folder)
                open_folders.append(folder)
        return seen

    reach = {folder: reachable(folder) for folder in list(edges)}
    circles = {frozenset(other for other in reach[folder] if folder in reach.get(other, ())) for folder in reach}
    return sorted(sorted(circle) for circle in circles if circle)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--root", type=pathlib.Path, default=pathlib.Path(__file__).resolve().parents[2])
    parser.add_argument("--list", action="store_true", help="print every forbidden name with its place")
    arguments = parser.parse_args()
    sources, declarations = read_tree(arguments.root)
    names = forbidden_names(sources, declarations)
    sizes = class_sizes(declarations)
    circles = folder_circles(sources)
    if arguments.list:
        for path, line, name, kind in names:
            print(f"{path}:{line}: {kind} {name}")
    print(f"forbidden names: {len(names)} in {len({name[0] for name in names})} of {len(sources)} files")
    print("largest classes:  functions  members")
    for scope, (functions, members) in sorted(sizes.items(), key=lambda item: -sum(item[1]))[:12]:
        print(f"  {scope:60} {functions:3} {members:3}")
    print(f"cycles between folders: {len(circles)}")
    for circle in circles:
        print("  " + " <-> ".join(circle))
    return 1 if names or circles else 0


if __name__ == "__main__":
    sys.exit(main())
