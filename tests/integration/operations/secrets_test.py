"""What callers and viewers can get from a node: no exception, no personal data without a token, and no replaced version.

TROUPE names the program of throwing_node.cpp. The routes are read from the node, so a new one is covered.
"""
import http.client
import itertools
import json
import os
import pathlib
import re
import struct
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.parse
from collections.abc import Callable, Iterator
from typing import Any

CALLED = ["isolated", "plain", "blocking", "batch", "coroutine", "timer", "constructor", "interceptor", "passed_on",
          "fallback", "entity", "saved_entity", "python", "generator"]
KINDS = [*CALLED, "stage", "map", "sink", "subscriber", "task", "job", "route", "grpc", "init"]
GUESTS = ["stranger", "viewer", "limited"]
HANDLERS = """
import os, troupe

def who(request):
    return [troupe.context().caller, os.urandom(8).hex()]

def python(request):
    raise ConnectionError("SECRET_python")

def generator(request):
    yield 1
    raise ConnectionError("SECRET_generator")

class Model:
    def __call__(self, request):
        return {"output": [1]}
"""
BROKEN = """
class Model:
    def __init__(self):
        print("SECRET in the output")
        raise KeyError("SECRET_init")
"""
# All else that a stranger may read on loopback must be added here on purpose.
OPEN = re.compile(r"/(page/.*|health.*|livez|readyz?|metrics|openapi.json|throws|v2(/.*)?|"
                  r"v1/(caller|tree|sla|breakers|chaos|workers|cluster|versions|rollouts|models|past|services))?")
INFER = '{"inputs": [{"name": "x", "datatype": "INT32", "shape": [1], "data": [1]}]}'
INPUT = b"*\x12\n\x01x\x12\x05INT32\x1a\x01\x01*\x03\x12\x01\x01"  # The same tensor, as a field of ModelInferRequest.


class Secrets(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, code in {"model.py": HANDLERS, "code/model/2.0/model.py": HANDLERS, "code/model/3.0/model.py": BROKEN,
                           "code/open/2.0/model.py": HANDLERS}.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(code)
        served = {"python": "python", "generator": "generator", "model": "Model", "open": "Model", "who": "who"}
        settings = [f"--set={each}" for each in (
            "http.port=0", "log.file=log", "http.token_file=token", "rollouts.code_folders=[code]", "store.timeout=30s",
            "cluster.listen=127.0.0.1:0", "alerts.interval=200ms", "services.who.cache.time_to_live=1h",
            f"serving.python={sys.executable}", "services.open.public_versions=0.9, 1.0",
            *(f"serving.services.{name}.code=model.py:{code}" for name, code in served.items()),
            *(f"services.{name}.deadline=30s" for name in served))]
        environment = {"HOME": str(self.folder), "TMPDIR": str(self.folder)}
        roles = {"viewer": ["viewer"], "operator": ["operator"], "limited": ["operator", "--project=lab"]}
        self.tokens = {name: subprocess.check_output([os.environ["TROUPE"], "token", role, name, *limit, *settings],
                                                     cwd=self.folder, env=environment, text=True).strip()
                       for name, (role, *limit) in roles.items()}
        node = self.enterContext(subprocess.Popen([os.environ["TROUPE"], "node", *settings, "--set=node.drain_time=1s"],
                                                  stdout=subprocess.PIPE, text=True, cwd=self.folder, env=environment))
        self.addCleanup(node.terminate)
        self.address = next(found[1] for line in node.stdout or [] if (found := re.search(r"http://(\S+)", line)))
        self.paths = self.read("/openapi.json")["paths"]

    def headers(self, caller: str) -> dict[str, str]:
        return {"Authorization": "Bearer " + self.tokens[caller]} if caller in self.tokens else {}

    def send(self, caller: str, method: str, path: str, body: str | None = None, **headers: str) -> tuple[int, str]:
        """The status, and the headers with the body."""
        connection = http.client.HTTPConnection(self.address, timeout=60)
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        connection.request(method.upper(), path, body, {"Content-Type": "application/json", **self.headers(caller), **named})
        response = connection.getresponse()
        try:
            content = response.read()
        except http.client.IncompleteRead as cut:  # A stream that fails ends so.
            content = cut.partial
        connection.close()
        return response.status, f"{response.headers}{content.decode(errors='replace')}"

    def read(self, path: str) -> Any:
        status, response = self.send("operator", "get", path)
        self.assertEqual(status, 200, response)
        return json.loads(response.partition("\n\n")[2])

    def call(self, caller: str, method: str, message: bytes = b"") -> str:
        """All that a client of gRPC receives."""
        headers = [f"-H{name}: {value}" for name, value in self.headers(caller).items()]
        done = subprocess.run(["curl", "-sv", "-m", "60", "--noproxy", "*", "--http2-prior-knowledge", *headers,
                               "-Hcontent-type: application/grpc", "--data-binary", "@-", f"http://{self.address}/{method}"],
                              input=struct.pack(">BI", 0, len(message)) + message, capture_output=True)
        self.assertIn(b"grpc-status: ", done.stderr)
        return urllib.parse.unquote((done.stderr + done.stdout).decode(errors="replace"))

    def until(self, condition: Callable[[], object]) -> None:
        end = time.monotonic() + 90
        while not condition():
            self.assertLess(time.monotonic(), end, (self.folder / "log").read_text()[-3000:])
            time.sleep(0.05)

    def activate(self, service: str, version: str) -> None:
        order = f"/v1/rollouts/activate?service={service}&version={version}"
        self.until(lambda: self.send("operator", "post", order)[0] == 200)

    def failing_calls(self, caller: str) -> Iterator[str]:
        for name in CALLED:
            yield self.send(caller, "post", f"/v1/services/{name}", '""')[1]
        yield self.send(caller, "post", "/v1/services/generator", "1", Accept="text/event-stream")[1]
        yield self.send(caller, "post", "/v2/models/python/infer", INFER)[1]
        yield self.send(caller, "get", "/throws")[1]
        for method in "Plain", "Method", "Quote":
            yield self.call(caller, "test.Throwers/" + method)
        yield self.call(caller, "inference.GRPCInferenceService/ModelInfer", b"\n\x06python" + INPUT)

    def requests(self) -> Iterator[tuple[str, str]]:
        """Each route of the node, with each value that makes a parameter name something that has failed."""
        traces = [trace["id"] for trace in self.read("/v1/traces?failed=true")["traces"]]
        self.assertTrue(traces)
        values = {"id": ["1", *traces], "name": ["job"], "service": ["model", "plain", "constructor"],
                  "pipeline": ["by_stage", "by_map", "by_sink"], "model": ["model"], "version": ["3.0"], "deep": ["true"]}
        for template, operations in self.paths.items():
            path = re.sub(r"{(\w+)}", lambda part: values.get(part[1], ["1"])[0], template)
            for method, operation in operations.items():
                names = [each["name"] for each in operation.get("parameters", []) if each.get("in") == "query"]
                choices = [[None, *((name, value) for value in values[name])] for name in names if name in values]
                for chosen in itertools.product(*choices):
                    yield method, f"{path}?{urllib.parse.urlencode([each for each in chosen if each])}"

    def test_no_caller_and_no_viewer_gets_the_text_of_an_exception_but_operators_do(self) -> None:
        for caller in "stranger", "operator":
            for response in self.failing_calls(caller):
                self.assertNotIn("SECRET", response)
        self.assertEqual(self.send("stranger", "post", "/v1/services/background", '""')[0], 200)
        self.assertLess(self.send("operator", "post", "/v1/jobs/run?name=job")[0], 300)
        self.activate("model", "3.0")
        for kind in KINDS:
            with self.subTest("the log has it", kind=kind):
                self.until(lambda: f"SECRET_{kind}" in (self.folder / "log").read_text())
        shown = {"/v1/tree": "plain", "/health": "constructor", "/v1/rollouts": "init", "/v1/jobs": "job"}
        for path, kind in shown.items():
            with self.subTest("an operator sees it", path=path):
                self.until(lambda: f"SECRET_{kind}" in self.send("operator", "get", path)[1])
        self.until(lambda: "[hidden]" in self.send("viewer", "get", "/v1/alerts/history")[1])
        self.assertIn("crashed: [hidden]", self.send("viewer", "get", "/v1/tree")[1])

        for (method, path), caller in itertools.product(list(self.requests()), GUESTS):
            with self.subTest(method=method, path=path, caller=caller):
                self.assertNotIn("SECRET", self.send(caller, method, path)[1])

    def test_without_a_token_only_the_status_can_be_read_and_nothing_through_a_proxy(self) -> None:
        readable = [path for path, operations in self.paths.items() if "get" in operations
                    and self.send("stranger", "get", re.sub(r"{\w+}", "1", path))[0] != 401]
        self.assertEqual([path for path in readable if not OPEN.fullmatch(path)], [])
        self.assertLessEqual({"/health", "/metrics", "/v1/tree"}, set(readable))
        self.assertEqual(self.send("stranger", "post", "/v1/services/model", "1")[0], 200)
        self.assertEqual(self.send("stranger", "post", "/v1/services/model", "1", X_Real_IP="192.0.2.1")[0], 401)

    def test_each_token_has_its_own_cached_responses_although_the_route_needs_none(self) -> None:
        def ask() -> list[Any]:
            return [json.loads(self.send(caller, "post", "/v1/services/who", "1")[1].partition("\n\n")[2])
                    for caller in ("stranger", "viewer", "operator")]

        first = ask()
        self.assertEqual([caller for caller, _ in first], ["127.0.0.1", "viewer", "operator"])
        self.assertEqual(ask(), first)

    def test_only_an_operator_pins_a_replaced_version_unless_it_is_public(self) -> None:
        def pin(caller: str, service: str, version: str) -> list[bool]:
            message = b"\n%c%b\x12%c%b" % (len(service), service.encode(), len(version), version.encode())
            return ["only an operator may pin" not in response for response in (
                self.send(caller, "post", f"/v1/services/{service}", "1", Troupe_Version=version)[1],
                self.send(caller, "post", f"/v2/models/{service}/versions/{version}/infer", INFER)[1],
                self.send(caller, "post", f"/v2/models/{service}/versions/{version[0]}/infer", INFER)[1],
                self.call(caller, "inference.GRPCInferenceService/ModelInfer", message + INPUT))]

        for service in "model", "open":
            self.activate(service, "2.0")
            self.until(lambda: "Troupe-Version: 2.0" in self.send("stranger", "post", f"/v1/services/{service}", "1")[1])
        for caller in "stranger", "viewer":
            self.assertEqual(pin(caller, "model", "1.0"), [False] * 4, caller)
        for caller, service, version in [("operator", "model", "1.0"), ("stranger", "model", "2.0"),
                                         ("stranger", "open", "1.0")]:
            self.assertEqual(pin(caller, service, version), [True] * 4, caller)
            self.assertIn(f"Troupe-Version: {version}",
                          self.send(caller, "post", f"/v1/services/{service}", "1", Troupe_Version=version)[1])


if __name__ == "__main__":
    unittest.main()
