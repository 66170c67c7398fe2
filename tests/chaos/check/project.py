"""A folder with a model and its samples, in which `troupe-chaos check` runs. It is also the home and the TMPDIR."""
import contextlib
import os
import subprocess
import tempfile
import time
from pathlib import Path
from xml.etree import ElementTree

MODEL = """import time


def score(request):
    time.sleep(request["seconds"])
    return {"score": 1}
"""
SERVE = ("troupe", "serve", "model.py:score")


def eventually(condition, seconds=120):
    end = time.monotonic() + seconds
    while not condition() and time.monotonic() < end:
        time.sleep(0.1)
    return condition()


class Project(contextlib.ExitStack):
    def __init__(self, programs, samples='{"seconds": 0.1}\n'):
        super().__init__()
        self.path = Path(self.enter_context(tempfile.TemporaryDirectory())).resolve()
        self.home = self.path / "home"
        self.home.mkdir()
        self.environment = dict(os.environ, PATH=f"{Path(programs).resolve()}:{os.environ['PATH']}",
                                HOME=str(self.home), XDG_STATE_HOME=str(self.home), TMPDIR=str(self.home))
        self.written = {"home", "troupe-check.html", "troupe-check.xml"}
        self.write("model.py", MODEL)
        self.write("samples.jsonl", samples)

    def write(self, name, text):
        self.written.add(name)
        (self.path / name).write_text(text)

    def spawn(self, *command):
        process = self.enter_context(subprocess.Popen(command, cwd=self.path, env=self.environment, text=True,
                                                      stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.callback(process.kill)
        return process

    def start(self, *arguments):
        return self.spawn("troupe-chaos", "check", "--requests", "samples.jsonl", *arguments)

    def check(self, *arguments):
        process = self.start(*arguments)
        output = process.communicate()[0]
        return process.returncode, output

    def broken_rules(self):
        """By fault, as the JUnit XML has them."""
        cases = ElementTree.parse(self.path / "troupe-check.xml").iter("testcase")
        return {case.get("name"): set(case[0].get("type", "").split()) for case in cases}

    def processes(self):
        found = []
        for folder in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (folder / "cwd").readlink() == self.path:
                    found.append(int(folder.name))
        return found

    def leftovers(self):
        def find():
            return self.processes() + list(self.home.iterdir()) + sorted(set(os.listdir(self.path)) - self.written)

        eventually(lambda: not find(), 30)
        return find()
