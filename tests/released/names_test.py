"""Each name of names.txt still exists, or has an upgrade step.

Commands, keys, routes, rules and metrics are read from the reference pages, which other tests compare with the product.
"""
import functools
import re
import unittest

from programs import HERE, ROOT, run
from user_builds import BUILD


def page(name):
    return (ROOT / "docs/reference" / name).read_text("utf-8")


def section(text, heading):
    """All parts of a page whose heading of the second level matches."""
    return "".join(re.findall(rf"^## (?:{heading})\n(.*?)(?=^## |\Z)", text, re.M | re.S))


def first_cells(text):
    return set(re.findall(r"^\| `([^`]+)`", text, re.M))


def promised_names():
    """Yields each kind with a name. A line `COMMAND --a --b` stands for the command, and for it with each flag."""
    for kind, lines in re.findall(r"^\[(\w+)\]\n([^\[]*)", (HERE / "names.txt").read_text("utf-8"), re.M):
        for line in filter(None, lines.splitlines()):
            name, *flags = re.split(" (?=-)", line)
            yield from ((kind, each) for each in (name, *(f"{name} {flag}" for flag in flags)))


def commands_of_troupe():
    names = set()
    listing = section(page("command_line.md"), "All commands")
    for command, text in re.findall(r"^### (.*)\n((?:(?!### ).*\n)*)", listing, re.M):
        options = " ".join(re.findall(r"(?:^- |`, )`(-[^` ]+)", text, re.M))
        names |= {f"troupe {command}", *(f"troupe {command} {flag}" for flag in re.findall(r"-[\w-]+", options))}
    return names


def commands_of_chaos():
    def first_words(heading, *command):
        text = run(BUILD / "bin/troupe-chaos", *command, "--help").stdout
        return re.findall(r"^  (\S+)", re.search(rf"^{heading}:\n((?: .*\n)+)", text, re.M | re.I)[1], re.M)

    names = set()
    for command in first_words("subcommands"):
        flags = re.findall(r"--[\w-]+", " ".join(first_words("options", command)))
        names |= {f"troupe-chaos {command}", *(f"troupe-chaos {command} {flag}" for flag in flags)}
    return names


@functools.cache
def strings_of_runtime():
    sources = (file.read_text("utf-8") for file in (ROOT / "runtime").rglob("*.?pp"))
    return {string for source in sources for string in re.findall(r'"([\w/{}.-]+)"', source)}


def present_names():
    components = re.search(r"set\(troupe_components ([^)]*)", (ROOT / "cmake/components.cmake").read_text())[1].split()
    lists = "".join(file.read_text() for file in (ROOT / "runtime").rglob("CMakeLists.txt"))
    with_commands = [f"{name}_commands" for name in components if f"(troupe_{name}_commands" in lists]
    headers = ROOT / "runtime/include/troupe"
    return {
        "commands": commands_of_troupe(),
        "chaos": commands_of_chaos(),
        "keys": {name for name in first_cells(page("configuration.md")) if "." in name},
        "routes": {name for name in first_cells(section(page("http.md"), "Paths")) if " /" in name},
        "paths": strings_of_runtime(),  # Only some nodes have them, so no page is generated from them.
        "rules": set(re.findall(r"^\| `\w+` \| `(\w+)`", section(page("modules.md"), "Rules of alerts"), re.M)),
        "metrics": first_cells(page("metrics.md")) | strings_of_runtime(),  # Those of detection are in its guides.
        "headers": {f"<troupe/{file.relative_to(headers)}>" for file in headers.rglob("*.hpp")},
        "targets": {f"troupe::{name}" for name in components + with_commands}}


def without_step(missing, steps):
    """The names that `steps` do not have as a whole span of code. A command that has gone takes its flags with it."""
    spans = set(re.findall(r"`([^`\n]+)`", steps))
    explained = {name for name in missing
                 if spans & {name, name.removeprefix("troupe "), name.removeprefix("<troupe/").rstrip(">")}}
    return sorted(name for name in missing if name not in explained and name.split(" -")[0] not in explained)


class Names(unittest.TestCase):
    maxDiff = None

    def test_each_name_of_the_user_docs_of_0_7_exists_or_has_an_upgrade_step(self):
        promised, present = list(promised_names()), present_names()
        self.assertEqual({kind for kind, _ in promised}, set(present))
        steps = section((ROOT / "docs/upgrading.md").read_text("utf-8"), "From .*?")
        steps += section((ROOT / "CHANGELOG.md").read_text("utf-8"), "Unreleased")
        self.assertEqual(without_step({name for kind, name in promised if name not in present[kind]}, steps), [],
                         "keep these names, or write each as a span of code into a step of docs/upgrading.md")

    def test_a_step_explains_only_the_name_that_it_has_as_a_whole(self):
        missing = {"troupe a", "troupe a --x", "troupe b --x", "troupe b --y", "troupe c --x",
                   "<troupe/d.hpp>", "e.f", "e.f_g"}
        self.assertEqual(without_step(missing, "`troupe a`, `b --x`, `troupe c`, `d.hpp`, e.f and `e.f_g`"),
                         ["e.f", "troupe b --y", "troupe c --x"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
