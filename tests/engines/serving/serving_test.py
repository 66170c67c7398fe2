"""`troupe serve` with real models, called through the installed package. The classes are those of docs/guides/python.md."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest

import huggingface_hub
import numpy
import skl2onnx
from sklearn.datasets import load_iris
from sklearn.linear_model import LogisticRegression

import troupe
from embedder import Embedder
from writer import Writer

TROUPE = os.environ["TROUPE"]
GUIDE = (pathlib.Path(__file__).resolve().parents[3] / "docs/guides/python.md").read_text()
FLOWERS, SPECIES = load_iris(return_X_y=True)
SIZES = """
import pathlib
def size(request, model):
    return sum(path.stat().st_size for path in pathlib.Path(model).rglob("*.bin"))
"""


def example(name):
    return re.search(rf"```python\n(# {name}\n.*?)```", GUIDE, re.DOTALL)[1]


class Serving(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {**os.environ, "HOME": str(self.folder), "XDG_STATE_HOME": str(self.folder / "state")}

    def write(self, name, text):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(text)

    def serve(self, *arguments, wrapper=()):
        self.node = self.enterContext(subprocess.Popen(
            [*wrapper, TROUPE, "serve", *arguments, "--port", "0", "--python", sys.executable,
             "--set", f"log.file={self.folder}/log"],
            cwd=self.folder, env=self.environment, stdout=subprocess.PIPE, text=True))
        self.addCleanup(self.node.terminate)
        self.url = re.search(r"http://[\d.:]+", self.node.stdout.readline())[0]
        self.client = self.enterContext(troupe.Client(self.url))

    def command(self, *arguments):
        subprocess.run([TROUPE, *arguments, "--node", self.url], cwd=self.folder, env=self.environment, check=True,
                       timeout=180)

    @contextlib.contextmanager
    def under_load(self, service, request):
        """Gives a list of the responses so far. It fails if a call does."""
        responses, end, client = [], threading.Event(), self.client

        def keep_calling():
            while not end.wait(0.002):
                responses.append(client.send(service, request, timeout=60))

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            callers = [pool.submit(keep_calling) for _ in range(4)]
            try:
                yield responses
            finally:
                end.set()
            for caller in callers:
                caller.result()

    def roll_out(self, service, version):
        self.command("rollout", "start", service, version, "--steps", "50,100", "--step-time", "1s", "--slow", "30s")
        self.command("rollout", "watch", service)

    def download(self, repository, files):
        for target, name in files.items():
            (self.folder / target).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(huggingface_hub.hf_hub_download(repository, name), self.folder / target)

    def megabytes(self, field):
        status = pathlib.Path(f"/proc/{self.node.pid}/status").read_text()
        return int(re.search(rf"{field}:\s*(\d+)", status)[1]) * 1024 / 1e6

    def test_two_nodes_roll_out_a_second_version_of_minilm_without_a_failed_call(self):
        graphs = {"1.0": ("weights", "model_quantized"), "2.0": ("next/weights", "model")}
        for folder, graph in graphs.values():
            self.download("Xenova/all-MiniLM-L6-v2", {f"{folder}/onnx/model.onnx": f"onnx/{graph}.onnx",
                                                      f"{folder}/tokenizer.json": "tokenizer.json"})
            shutil.copy(pathlib.Path(__file__).with_name("embedder.py"), (self.folder / folder).parent)
        (self.folder / "code").mkdir()
        arguments = "embedder.py:Embedder", "--model", "weights", "--versions", "code", "--warm-up", '"hello"'
        text = "A canary reads the answers."
        self.serve(*arguments, "--cluster", "127.0.0.1:0")
        address = next(line for line in self.node.stdout if "--join" in line).split()[-1]
        with self.under_load("embedder", text) as first:
            self.serve(*arguments, "--join", address)
            with self.under_load("embedder", text) as second:
                self.command("deploy", "embedder", "next", "--version", "2.0", "--python", sys.executable,
                             "--steps", "50,100", "--step-time", "2s", "--slow", "30s")
                self.command("rollout", "watch", "embedder")
                self.command("models", "add", "embedder", "next/weights", "--version", "3.0")
                self.roll_out("embedder", "3.0")
        expected = {version: Embedder(self.folder / folder)(text) for version, (folder, _) in graphs.items()}
        expected["3.0"] = expected["2.0"]
        self.assertFalse(numpy.allclose(expected["1.0"], expected["2.0"], atol=1e-4))
        for responses in first, second:
            self.assertEqual({response.version for response in responses}, set(expected))
            for response in responses:
                numpy.testing.assert_allclose(response.value, expected[response.version], atol=1e-5)
        print(f"MiniLM: {len(first)} and {len(second)} calls")

    def test_of_minilm_by_a_relative_path_only_an_equal_version_is_promoted(self):
        code = pathlib.Path(__file__).with_name("embedder.py").read_text().replace("self, model", "self, model='weights'")
        for folder in ".", "broken", "pooling", "equal":
            self.write(f"{folder}/embedder.py", code.replace(".mean(axis=0)", "[0]") if folder == "pooling" else code)
            self.download("Xenova/all-MiniLM-L6-v2", {f"{folder}/weights/onnx/model.onnx": "onnx/model_quantized.onnx",
                                                      f"{folder}/weights/tokenizer.json": "tokenizer.json"})
        self.write("broken/weights/onnx/model.onnx", "no model")
        (self.folder / "code").mkdir()
        self.serve("embedder.py:Embedder", "--versions", "code", "--run-in", "runs", "--shadow")
        shadow = "--shadow", "--criteria", "values=5%"
        with self.under_load("embedder", "A shadow compares each pair.") as responses:
            self.assertRaises(subprocess.CalledProcessError, self.command, "deploy", "embedder", "broken")
            self.command("deploy", "embedder", "pooling", "--version", "pooling", *shadow)
            self.assertRaises(subprocess.CalledProcessError, self.command, "rollout", "watch", "embedder")
            self.command("deploy", "embedder", "equal", "--version", "equal", *shadow)
            self.command("rollout", "watch", "embedder")
            self.roll_out("embedder", "equal")
        self.assertRegex((self.folder / "log").read_text(),
                         "(?s)INVALID_PROTOBUF.*shadow of pooling: 0 responses were the same")
        self.assertEqual({response.version for response in responses}, {"1.0", "equal"})
        for response in responses:
            numpy.testing.assert_allclose(response.value, responses[0].value, atol=1e-5)
        print(f"MiniLM by a relative path: {len(responses)} calls")

    def test_a_language_model_streams_its_tokens(self):
        self.download("distilbert/distilgpt2", {f"gpt/{name}": name for name in ("model.safetensors", "tokenizer.json")})
        self.serve(f"{pathlib.Path(__file__).resolve().with_name('writer.py')}:Writer", "--model", "gpt", "--deadline", "2m")
        request, start = {"text": "The president of the United", "tokens": 12}, time.monotonic()
        tokens, times = zip(*((token, time.monotonic() - start) for token in self.client.stream("writer", request)))
        print(f"distilgpt2: {''.join(tokens)!r}, from {times[0]:.2f} to {times[-1]:.2f} s")
        self.assertEqual(tokens, tuple(Writer(self.folder / "gpt")(request)))
        self.assertEqual(tokens[0], " States")
        self.assertLess(times[0], times[-1] * 0.8)

    def test_2_gb_of_data_grow_the_node_by_less_than_100_mb(self):
        for name, text in {"model.py": SIZES, "weights/a.bin": "", "next/weights/deep/a.bin": "", "code/.keep": ""}.items():
            self.write(name, text)
        with open(self.folder / "next/weights/deep/a.bin", "wb") as file:
            file.writelines([b"\0" + numpy.random.default_rng(1).bytes(2 ** 20 - 1)] * 2048)
        self.serve("model.py:size", "--model", "weights", "--versions", "code", "--set", "rollouts.ready_time=3m")
        before = self.megabytes("VmRSS")
        self.command("models", "add", "model", "next/weights", "--version", "2.0")
        self.command("rollout", "activate", "model", "2.0")
        self.assertEqual(self.client.call("model", 0), 2 ** 31)
        self.write("next/weights/b.bin", "1")
        self.command("deploy", "model", "next")
        self.command("rollout", "promote", "model")
        self.assertEqual(self.client.call("model", 0), 2 ** 31 + 1)
        print(f"2 GiB: the node had {before:.0f} MB, and {self.megabytes('VmHWM'):.0f} MB at its peak")
        self.assertLess(self.megabytes("VmHWM") - before, 100)

    def test_a_full_disk_is_named_and_a_read_only_volume_may_have_any_mode(self):
        for name, text in {"model.py": SIZES, "code/model/2.0/model.py": SIZES, "weights/a.bin": "1", "small/.keep": "",
                           "next/weights/a.bin": "1" * 2 ** 21}.items():
            self.write(name, text)
        mounts = "chmod -R 777 code && mount --bind -o ro code code && mount -t tmpfs -o size=1m none small"
        wrapper = "unshare", "-rm", "sh", "-c", f'{mounts} && exec "$@"', "sh"
        self.serve("model.py:size", "--model", "weights", "--versions", "code", "--set", "models.folder=small",
                   wrapper=wrapper)
        for line, reason in (("models add model next/weights --version 3.0", "is too full"),
                             ("deploy model next --versions small", "No space left")):
            run = subprocess.run([*wrapper, TROUPE, *line.split(), "--node", self.url, "--token-file", "state/troupe/token"],
                                 cwd=self.folder, env=self.environment, capture_output=True, text=True, timeout=60)
            self.assertIn(reason, run.stderr)
        self.command("rollout", "activate", "model", "2.0")
        self.assertEqual(self.client.send("model", 0).version, "2.0")

    def test_the_package_is_installed_with_its_types(self):
        self.assertTrue(troupe.__file__.startswith(sys.prefix))
        self.assertTrue(pathlib.Path(troupe.__file__).with_name("py.typed").exists())

    def test_a_model_of_scikit_learn_gets_new_code_without_a_failed_call(self):
        self.write("model.py", example("model.py"))
        self.write("code/iris/2.0/model.py", example("model.py").replace('"species"', '"kind"'))
        self.serve("model.py:Iris", "--name", "iris", "--workers", "2", "--batch", "32", "--versions", "code")
        printed = subprocess.check_output(["curl", "-sS", "-H", "Content-Type: application/json", "-d",
                                           '{"x": [5.1, 3.5, 1.4, 0.2]}', f"{self.url}/v1/services/iris"])
        self.assertEqual(json.loads(printed), {"species": 0})
        expected = LogisticRegression(max_iter=1000).fit(FLOWERS, SPECIES).predict(FLOWERS).tolist()
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            answers = pool.map(lambda flower: self.client.call("iris", {"x": flower.tolist()})["species"], FLOWERS)
            self.assertEqual(list(answers), expected)

        request = {"x": FLOWERS[149].tolist()}
        with self.under_load("iris", request) as responses:
            self.assertRaisesRegex(troupe.Error, "4 features", self.client.call, "iris", {"x": [1]})
            self.roll_out("iris", "2.0")
        self.assertEqual({(response.version, *response.value.items()) for response in responses},
                         {("1.0", ("species", 2)), ("2.0", ("kind", 2))})
        self.assertEqual(self.client.call("iris", request), {"kind": 2})

    def test_a_model_of_onnx_gets_new_data_from_the_registry_without_a_failed_call(self):
        rows = FLOWERS.astype(numpy.float32)
        models = {version: LogisticRegression(C=c, max_iter=1000).fit(rows, SPECIES)
                  for version, c in (("1.0", 1), ("2.0", 0.01))}
        for version, model in models.items():
            graph = skl2onnx.to_onnx(model, rows[:1], options={"zipmap": False})
            (self.folder / f"{version}.onnx").write_bytes(graph.SerializeToString())
        self.write("runner.py", example("runner.py"))
        self.serve("runner.py:Runner", "--name", "iris", "--model", "1.0.onnx")
        subprocess.run([TROUPE, "models", "keygen"], cwd=self.folder, env=self.environment, check=True)
        self.command("models", "trust", "models.pub")
        self.command("models", "add", "iris", "2.0.onnx", "--version", "2.0", "--key", "models.key")
        with self.under_load("iris", {"X": rows}) as responses:
            self.roll_out("iris", "2.0")
        latest = {response.version: response.value for response in responses}
        for version, model in models.items():
            numpy.testing.assert_array_equal(latest[version]["label"], model.predict(rows), strict=True)
            numpy.testing.assert_allclose(latest[version]["probabilities"], model.predict_proba(rows), atol=1e-5)
        self.assertEqual(self.client.send("iris", {"X": rows}).version, "2.0")

    def test_calls_logs_deadlines_and_crashes_cross_the_border(self):
        self.write("probe.py", """
import ctypes, logging, os, troupe
def probe(request):
    if request == "segfault":
        ctypes.string_at(0)
    if request == "nested":
        with troupe.context().span("lookup") as span:
            span.set("rows", 1)
            logging.warning("asking %s", "nobody")
            return troupe.context().call("nobody", 1)
    while request == "wait" and not troupe.context().expired():
        pass
    return os.getpid() if request == "pid" else request
""")
        self.serve("probe.py:probe", "--name", "probe", "--workers", "2")
        self.assertEqual(self.client.call("probe", b"\0\xff"), b"\0\xff")
        self.assertRaisesRegex(troupe.Error, "^deadline_exceeded", self.client.call, "probe", "wait", timeout=0.2)
        self.assertRaisesRegex(troupe.Error, "nobody", self.client.call, "probe", "nested",
                               headers={"traceparent": f"00-{1:032x}-{1:016x}-01"})
        with self.under_load("probe", 1):
            os.kill(self.client.call("probe", "pid"), signal.SIGKILL)
            self.assertRaisesRegex(troupe.Error, "^poisoned", self.client.call, "probe", "segfault", timeout=60)
        self.node.terminate()
        self.node.wait()
        for expected in "asking nobody", "SIGSEGV", "line 5 in probe":
            self.assertIn(expected, (self.folder / "log").read_text())


if __name__ == "__main__":
    unittest.main()
