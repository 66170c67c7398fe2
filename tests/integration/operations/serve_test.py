"""Runs `troupe serve` and a node with declared models as a user does. TROUPE names the program."""
import concurrent.futures
import contextlib
import io
import json
import os
import pathlib
import pickle
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request
import zlib

import numpy

SCORER = """
import pathlib

class Scorer:
    def __init__(self, model=None, offset="0"):
        self.factor = int(pathlib.Path(model).read_text()) if model else 1
        self.offset = int(offset)

    def __call__(self, request):
        return request[::-1] if isinstance(request, bytes) else self.factor * sum(request["x"]) + self.offset
"""
SLOW_STREAM = """
import os, time

def score(request, model):
    time.sleep(0.2)
    yield os.getppid()
"""
CONFIGURATION = """
serving:
  services:
    scorer: {remote: true}
    own: {code: "model.py:Scorer", argument.offset: 100}
    trees: {model: lightgbm.txt}
services:
  own: {workers: 2, rate_limit.total: 1}
  trees: {isolated: true, batch.max_size: 4}
"""


def saved(write, *arrays):
    file = io.BytesIO()
    write(file, *arrays)
    return file.getvalue()


def call(url, name="scorer", body=b'{"x": [1, 2]}', kind="application/json"):
    request = urllib.request.Request(f"{url}/v1/services/{name}", body, {"Content-Type": kind})
    try:
        with urllib.request.urlopen(request, timeout=30) as response:
            return response.read(), response.headers["Troupe-Version"]
    except urllib.error.HTTPError as failure:
        return failure.code


def answers_to_a_burst(url):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        return set(pool.map(call, [url] * 12))


class Serve(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "model.py").write_text(SCORER)
        (self.folder / "tmp").mkdir()
        path = f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}"
        self.context = {"cwd": self.folder, "text": True,
                        "env": {"PATH": path, "HOME": self.folder, "TMPDIR": self.folder / "tmp"}}

    def troupe(self, *arguments):
        return subprocess.run([os.environ["TROUPE"], *arguments], capture_output=True, timeout=60, **self.context)

    @contextlib.contextmanager
    def node(self, *arguments):
        command = [os.environ["TROUPE"], *arguments, "--set", "http.port=0", "--set", "log.level=error"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, **self.context) as process:
            try:
                yield process, process.stdout.readline().split()[-1]
            finally:
                process.terminate()
                process.communicate(timeout=30)

    def add(self, url, content):
        (self.folder / "weights").write_bytes(content)
        return self.troupe("models", "add", "scorer", "weights", "--version", "2.0", "--key", "models.key", "--node", url)

    def activate(self, url, version):
        for command in (["activate", "scorer", version], ["watch", "scorer"]):
            run = self.troupe("rollout", *command, "--node", url)
            self.assertEqual(run.returncode, 0, run.stdout + run.stderr)

    def test_a_class_is_served_and_gets_signed_data_and_new_code_but_no_pickle(self):
        (self.folder / "code/scorer/3.0").mkdir(parents=True)
        (self.folder / "code/scorer/3.0/model.py").write_text(SCORER.replace("+ self.offset", "+ 1000"))
        with self.node("serve", "model.py:Scorer", "--name", "scorer", "--workers", "2", "--versions", "code") as (_, url):
            self.assertEqual(call(url), (b"3", "1.0"))
            self.assertEqual(call(url, body=b"abc", kind="application/octet-stream")[0], b"cba")
            self.assertEqual(call(url, body=b"{"), 400)
            self.assertEqual({call(url, body=b"null") for _ in range(40)}, {500})  # They open no breaker.
            self.troupe("models", "keygen")
            self.troupe("models", "trust", "models.pub", "--node", url)
            objects = numpy.array([{}])
            for content in [*(pickle.dumps(objects, protocol) for protocol in range(6)), zlib.compress(b"N."),
                            saved(numpy.save, objects), saved(numpy.savez, numpy.ones(2), objects)]:
                self.assertIn("The registry brings only data", self.add(url, content).stderr)
            self.assertIn("cannot be loaded: UnicodeDecodeError", self.add(url, saved(numpy.savez, numpy.ones(2))).stderr)
            self.assertEqual(self.add(url, b"10").returncode, 0)
            self.activate(url, "2.0")
            self.assertEqual(call(url), (b"30", "2.0"))
            self.activate(url, "3.0")
            self.assertEqual(call(url), (b"1030", "3.0"))
        self.assertEqual(list((self.folder / "tmp").iterdir()), [])

    def test_a_node_serves_what_it_declares_and_calls_the_models_of_its_cluster(self):
        (self.folder / "node.yaml").write_text(CONFIGURATION)
        shutil.copy(pathlib.Path(__file__).resolve().parents[2] / "fuzz/seeds/fuzz_trees/lightgbm.txt", self.folder)
        with self.node("serve", "model.py:Scorer", "--name", "scorer", "--cluster", "127.0.0.1:0") as (first, _):
            address = next(line for line in first.stdout if "--join" in line).split()[-1]
            with self.node("node", "--config", "node.yaml", "--join", address) as (_, url):
                self.assertEqual(call(url)[0], b"3")
                self.assertEqual(call(url, "own")[0], b"103")
                self.assertEqual(call(url, "trees", b"[]")[0], b'{"predictions":[]}')
                self.assertIn(429, [call(url, "own") for _ in range(20)])
                with urllib.request.urlopen(f"{url}/v1/services", timeout=30) as page:
                    self.assertEqual([(model["name"], model["platform"], model["ready"])
                                      for model in json.load(page)["services"]],
                                     [("own", "python", True), ("scorer", "remote", True), ("trees", "trees", True)])

    @contextlib.contextmanager
    def two_nodes(self, first_weights, second_weights):
        (self.folder / "slow.py").write_text(SLOW_STREAM)
        options = "serve", "slow.py:score", "--name", "scorer", "--workers", "1", "--set", "store.file=", "--model"
        with self.node(*options, first_weights, "--cluster", "127.0.0.1:0") as (first, url):
            address = next(line for line in first.stdout if "--join" in line).split()[-1]
            with self.node(*options, second_weights, "--join", address):
                yield url

    def wait_for(self, look, is_right):
        end = time.monotonic() + 60
        while not is_right(seen := look()):
            self.assertLess(time.monotonic(), end, seen)
            time.sleep(0.05)
        return seen

    def test_a_stream_that_spills_over_names_its_version(self):
        (self.folder / "weights").write_text("1")
        with self.two_nodes("weights", "weights") as url:
            answers = self.wait_for(lambda: answers_to_a_burst(url), lambda seen: len(seen) == 2)
        self.assertEqual([version for _, version in answers], ["1.0", "1.0"])

    def test_no_call_spills_over_to_other_weights_of_the_same_name_however_large_they_are(self):
        for size in 1, 257 << 20:
            for name in "a", "b":
                (self.folder / name / "weights").mkdir(parents=True, exist_ok=True)
                (self.folder / name / "weights/head").write_text(name)
                with open(self.folder / name / "weights/base", "w") as file:
                    file.truncate(size)
            with self.two_nodes("a/weights", "b/weights") as url:
                self.wait_for(lambda: urllib.request.urlopen(f"{url}/health", timeout=30).read(),
                              lambda page: b"different contents of scorer 1.0" in page)
                self.assertEqual(len(answers_to_a_burst(url)), 1)

    @contextlib.contextmanager
    def member(self, name, factor, *arguments):
        """Yields the URL and the address of a member that has its own weights and its own folder of code."""
        (self.folder / name / "code").mkdir(parents=True, exist_ok=True)
        (self.folder / name / "weights").write_text(factor)
        with self.node("serve", "model.py:Scorer", "--name", "scorer", "--model", f"{name}/weights", "--versions",
                       f"{name}/code", "--set", f"node.name={name}", "--set", "store.timeout=30s",
                       "--cluster", "127.0.0.1:0", *arguments) as (process, url):
            yield url, next(line for line in process.stdout if "--join" in line).split()[-1]

    def wait_for_health(self, url, text):
        self.wait_for(lambda: urllib.request.urlopen(f"{url}/health", timeout=30).read(), lambda page: text in page)

    def test_a_member_with_other_files_passes_its_calls_on_until_the_older_one_has_left(self):
        with contextlib.ExitStack() as older:
            _, address = older.enter_context(self.member("a", "1", "--set", "store.file=a.sqlite"))
            with self.member("b", "2", "--set", "store.file=b.sqlite", "--join", address) as (url, _):
                self.wait_for_health(url, b"it is not served by b")
                self.assertEqual(answers_to_a_burst(url), {(b"3", "1.0")})
                older.close()
                self.wait_for(lambda: call(url), lambda answer: answer == (b"6", "1.0"))

    def test_a_member_with_a_stale_copy_of_a_deployed_folder_does_not_serve_it(self):
        for folder, factor in ("next", "10"), ("b/code/scorer/2.0", "7"):
            (self.folder / folder).mkdir(parents=True)
            (self.folder / folder / "weights").write_text(factor)
        store = "--set", "store.file=store.sqlite"
        with self.member("a", "1", *store) as (first, address):
            run = self.troupe("deploy", "scorer", "next", "--version", "2.0", "--skip-analysis", "--node", first)
            self.assertEqual(run.returncode, 0, run.stderr)
            with self.member("b", "1", *store, "--join", address) as (url, _):
                self.wait_for_health(url, b"other files than were deployed as 2.0")
                self.assertNotIn((b"21", "2.0"), answers_to_a_burst(url))
            with self.member("c", "7", *store, "--version", "2.0", "--join", address) as (url, _):
                self.wait_for_health(url, b"it is not served by c")
                self.assertEqual(answers_to_a_burst(url), {(b"30", "2.0")})

    def test_what_cannot_start_is_named(self):
        (self.folder / "broken.py").write_text("import no_such_module\n")
        for arguments, reason in [(["broken.py:score"], "no_such_module"), (["absent.py:score"], "absent.py"),
                                  (["model.py"], "model.py:Scorer"), (["absent.txt"], "absent.txt"),
                                  (["model.py:Scorer", "--python", "no-python"], "--python")]:
            run = self.troupe("serve", *arguments, "--port", "0")
            self.assertEqual(run.returncode, 2, run.stderr)
            self.assertIn(reason, run.stderr.splitlines()[-1])


if __name__ == "__main__":
    unittest.main()
