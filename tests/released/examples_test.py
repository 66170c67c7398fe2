"""The examples and tutorials of 0.7.0 work, with no other change than upgrade_steps.patch.

They are taken from the history of git. What still equals today's example is proven by the tests of that one
(`embed.*` and `docs.tutorial_*`), so only what differs is built and run here.
"""
import ast
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from programs import HERE, MAX_SECONDS, PROMISED, ROOT, Programs, run
from user_builds import BUILD, WORK, build

TREE = WORK / "released"
OLD, NEW = TREE / "docs/examples", ROOT / "docs/examples"
TUTORIAL, STOCK_CHECK = "tests/integration/docs/tutorial.py", "tests/structure/stock_example.py"
EXPORTED = "docs/examples", "docs/tutorials", "tests/captures", "tests/support/free_port.py", TUTORIAL, STOCK_CHECK
# A pattern for the output of each program, and its arguments.
RUNS = {
    "first_service": ["two teas cost 5"],
    "nested_calls": ["tea is on its way\ncoffee is sold out"],
    "chat": ["Ann: Hello\nBob has joined\nBob has left: timed out\nBob is too late: the actor has ended"],
    "caf_actors": ["sum after the restart: 6"],
    "module": ["the empty word is poisoned, troupe has 6 letters"],
    "pricing_test": ["PASSED  . 1 test"],
    "jobs": ["succeeded: the first report", "jobs.sqlite"],
    "orders": ["vase goes to alice\nsold out\nsold out", "orders.sqlite"],
    "orders_test": ["PASSED  . 2 tests"],
    "discovery": ["Modbus, [1-9]", TREE / "tests/captures/modbus_poll.pcap"]}
TUTORIALS = {"analyst": [], "service": ["teashop", "teashop_test"],
             "caf": ["back_office", "till", "pricing_node", "pricing_node_test"]}


def setUpModule():
    shutil.rmtree(TREE, ignore_errors=True)
    TREE.mkdir(parents=True)
    if run("git", "-C", ROOT, "cat-file", "-e", PROMISED, codes=(0, 1, 128)).returncode:
        sys.exit(f"the history lacks commit {PROMISED}. In a shallow clone, run: git fetch --unshallow")
    run("git", "-C", ROOT, "archive", "--output", TREE / "files.tar", PROMISED, *EXPORTED)
    run("tar", "-xf", "files.tar", cwd=TREE)
    run("git", "apply", "--allow-empty", HERE / "upgrade_steps.patch", cwd=TREE,
        env=os.environ | {"GIT_CEILING_DIRECTORIES": str(WORK)})  # Git would skip all paths inside of another work tree.


def content_of(file):
    """What the file means, without its comments and its layout. It is None if the file is missing."""
    if not file.exists():
        return None
    text = file.read_text("utf-8")
    if file.suffix == ".py":
        return ast.dump(ast.parse(text))
    if file.suffix == ".md":
        text = re.sub(r"^\$ pip install .*", "", text, flags=re.M)  # The pins of other packages are no part of Troupe.
        return re.findall(r"^(?:<!-- test: [^\n]*\n)*```(?:console|python)\n.*?^```", text, re.M | re.S)
    if file.suffix in (".cpp", ".hpp", ".proto"):
        return [token for token in re.findall(r'"(?:\\.|[^"\\\n])*"|//.*|\w+|\S', text) if not token.startswith("//")]
    return [line for line in text.splitlines() if line.strip() and not line.lstrip().startswith("#")]


def differs(file):
    """Whether today's tree has this file of the release, or one that it includes, in another form."""
    if content_of(file) != content_of(ROOT / file.relative_to(TREE)):
        return True
    names = re.findall(r'^#include "(.+)"', file.read_text("utf-8"), re.M)
    return any(differs(OLD / name.replace(".pb.h", ".proto") if name.endswith(".pb.h") else file.parent / name)
               for name in names)


def links_of(project):
    return set(re.findall(r"target_link_libraries\([^)]*\)", (project / "CMakeLists.txt").read_text()))


def is_changed(program):
    source, = [OLD / "teashop/main.cpp"] if program == "teashop" else OLD.rglob(f"{program}.cpp")
    return differs(source) or not links_of(OLD) <= links_of(NEW)


class Examples(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def build(self, project, *targets):
        return Programs(build(project, *targets), self.folder)

    def test_each_program_prints_what_it_did(self):
        """The first is always built, which checks the project with its components and targets."""
        for program, (pattern, *arguments) in RUNS.items():
            if program == "first_service" or is_changed(program):
                with self.subTest(program):
                    self.assertRegex(self.build(OLD, program).run(program, *arguments).stdout, pattern)

    def test_the_programs_that_need_servers_build(self):
        changed = list(filter(is_changed, ("bank", "scoring")))
        if not changed:
            self.skipTest("they equal today's examples")
        build(OLD, *changed)

    def test_two_processes_form_a_cluster(self):
        if not is_changed("cluster"):
            self.skipTest("it equals today's example")
        built = self.build(OLD, "cluster")
        with subprocess.Popen([built.binaries / "cluster", "serve", "127.0.0.1:0"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True, **built.options) as server:
            address = server.stdout.readline().split()[-1]
            self.assertIn("asks 5, and alice owes 5", built.run("cluster", "call", address).stdout)
            server.communicate("\n", MAX_SECONDS)

    def test_the_module_passes_its_test_and_serves(self):
        if not any(map(differs, (OLD / "stock").iterdir())):
            self.skipTest("it equals today's example")
        built = self.build(OLD / "stock")
        self.assertRegex(built.run("stock_test").stdout, "PASSED  . 2 tests")
        run(sys.executable, "-B", TREE / STOCK_CHECK, built.binaries / "shop")

    def test_the_commands_of_each_tutorial_print_what_it_shows(self):
        for name, programs in TUTORIALS.items():
            page = TREE / f"docs/tutorials/{name}.md"
            files = [page, OLD / "teashop/teashop.yaml"] if name == "service" else [page]
            with self.subTest(name):
                if not any(map(differs, files)) and not any(map(is_changed, programs)):
                    self.skipTest("it equals today's tutorial")
                built = [build(OLD if is_changed(program) else NEW, program) / program for program in programs]
                run(sys.executable, "-B", TREE / TUTORIAL, page, BUILD / "bin/troupe", *built)

    def test_the_handlers_in_python_are_those_of_today(self):
        """They need packages and models from the network, so only today's are run, by `./dev check`."""
        files = [TREE / "docs/tutorials/model.md", OLD / "openai_api/node.yaml", *OLD.rglob("*.py")]
        self.assertEqual([str(file.relative_to(TREE)) for file in files if differs(file)], [],
                         "add the change to upgrade_steps.patch, once you have tried that users need no other")

    def test_no_program_of_the_release_is_left_out(self):
        sources = {file.stem for file in OLD.rglob("*.cpp") if file.parent.name != "stock"}
        self.assertEqual(sources - {"main"} | {"teashop"}, {"bank", "cluster", "scoring", *RUNS}.union(*TUTORIALS.values()))


if __name__ == "__main__":
    unittest.main(verbosity=2)
