"""aggregates.py INCLUDE_FOLDER: prints each public aggregate with the members that a structured binding names.

Its output for a release is that release's installed/aggregates.txt. It needs Universal Ctags.
"""
import json
import os
import re
import sys
import tempfile
from pathlib import Path

from programs import run

PROBE = """
template <class Struct> void print_size(std::size_t members) {
  if constexpr (requires { std::tuple_size<Struct>::value; }) members = std::tuple_size_v<Struct>;
  std::printf("%zu\\n", std::is_aggregate_v<Struct> ? members : 0);
}
"""


def headers_in(include):
    return sorted(file for file in include.rglob("*.hpp") if "deprecated" not in file.parts)  # That redefines `troupe`.


def output_of(include, definitions, statements):
    """Builds and runs a program that has all headers. Raises AssertionError with the compiler's errors."""
    lines = [f"#include <{file.relative_to(include)}>" for file in headers_in(include)]
    lines += ["#include <cstdio>", definitions, "int main() {", *statements, "}"]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "main.cpp").write_text("\n".join(lines))
        run(os.environ.get("CXX", "c++"), "-std=c++20", "-w", "-I", include.resolve(), "main.cpp", "-lcaf_core",
            "-ffunction-sections", "-Wl,--gc-sections", cwd=folder)  # GCC emits inline coroutines that nothing calls.
        return run(Path(folder, "a.out")).stdout


def tags_in(sources):
    with tempfile.TemporaryDirectory() as folder:
        files = [Path(folder, f"{index}.hpp") for index in range(len(sources))]
        for file, source in zip(files, sources):
            file.write_text(re.sub(r" = [\w:]+\{\w*\}", " = 0", source))  # Ctags misses a member with `= type{}`.
        listed = run("ctags", "--output-format=json", "--sort=no", "--kinds-c++=csm", "--fields=+ai",
                     "--fields-c++=+{properties}{template}", "-D", "TROUPE_BINDS(...)=", *files)
    return map(json.loads, listed.stdout.splitlines())


def declared_structs(include):
    """Returns the data members of each public struct by its name. A template gets `int` for each parameter."""
    sources = [file.read_text() for file in headers_in(include)]
    exported = re.findall(r"^using (?:\w+ = )?(detail::\w+);", "".join(sources), re.MULTILINE)
    spellings, members, bases, class_templates = {}, {}, {}, set()
    for tag in tags_in(sources):
        scope = tag.get("scope", "")
        name = f"{scope}::{tag['name']}"
        if tag["kind"] == "member":
            if "static" not in tag.get("properties", ""):
                members.setdefault(scope, []).append(tag["name"])
            continue
        if tag.get("scopeKind") == "namespace":
            is_public = "detail" not in scope or name.removeprefix("troupe::") in exported
        else:
            is_public = scope in spellings and tag.get("access", "public") == "public"
        if tag["kind"] == "class" and "template" in tag:  # None is an aggregate, and most do not take `int`.
            class_templates.add(name)
        if is_public:
            arguments = f"<{','.join('int' for _ in tag['template'].split(','))}>" if "template" in tag else ""
            spellings[name] = f"{spellings.get(scope, scope)}::{tag['name']}{arguments}"
            bases[name] = f"{scope}::{tag.get('inherits')}"
    # A binding needs all members in one class.
    return {spelling: members.get(name) or members[bases[name]] for name, spelling in spellings.items()
            if name not in class_templates and (name in members) != (bases[name] in members)}


def main():
    include = Path(sys.argv[1])
    structs = sorted(declared_structs(include).items())
    sizes = output_of(include, PROBE, [f"print_size<struct {name}>({len(members)});" for name, members in structs])
    for (name, members), size in zip(structs, map(int, sizes.split()), strict=True):
        if size > 0:
            print(name, *members[:size])


if __name__ == "__main__":
    main()
