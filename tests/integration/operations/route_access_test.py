"""Who may use the routes of a node with a served model. They are read from the node, so a new one is covered."""
import http.client
import json
import os
import pathlib
import re
import struct
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator

RANKS = {"anybody": 0, "local": 1, "viewer": 1, "operator": 2, "admin": 3}
# What docs/reference/http.md allows a token that is limited to projects: status, analyses and findings.
FOR_PROJECTS = re.compile(r"/(health(/learning)?|metrics|openapi.json|v1/(caller|tree|sla|breakers|cluster|"
                          r"discover(/batch)?|detect|findings.*|feedback|insights|learning/.*)|"
                          r"troupe.wire.(Discovery|Detection)/.*|grpc.reflection.*|grpc.health.v1.Health/List)")
OPEN_METHODS = re.compile(r"/(grpc.health.v1.Health/(Check|Watch)|inference.GRPCInferenceService/Server(Live|Ready))")
PERMISSION_DENIED, UNAUTHENTICATED = 7, 16


def take_varint(stream: Iterator[int]) -> int:
    byte = next(stream, 0)
    return byte if byte < 128 else byte - 128 + 128 * take_varint(stream)


def fields(message: bytes, number: int, *inner: int) -> Iterator[bytes]:
    """The strings or messages at a path of field numbers."""
    stream = iter(message)
    while tag := take_varint(stream):
        size = take_varint(stream)
        content = bytes(next(stream) for _ in range(size if tag & 7 == 2 else 0))
        if tag >> 3 == number:
            yield from fields(content, *inner) if inner else [content]


class RouteAccess(unittest.TestCase):
    def setUp(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "model.py").write_text("def handle(request):\n    return 1\n")
        environment = {"HOME": str(folder), "TMPDIR": str(folder)}
        settings = [f"--set={each}" for each in (
            "http.port=0", "log.file=log", "http.token_file=token", "http.trust_loopback=false",
            "serving.services.model.code=model.py:handle", "serving.services.model.access=operator",
            f"serving.services.model.python={sys.executable}")]
        roles = {"viewer": ["viewer"], "operator": ["operator"], "limited": ["operator", "--project=lab"]}
        self.tokens = {name: subprocess.check_output([os.environ["TROUPE"], "token", role, name, *limit, *settings],
                                                     cwd=folder, env=environment, text=True).strip()
                       for name, (role, *limit) in roles.items()}
        node = self.enterContext(subprocess.Popen([os.environ["TROUPE"], "node", *settings], stdout=subprocess.PIPE,
                                                  text=True, cwd=folder, env=environment))
        self.addCleanup(node.terminate)
        self.address = next(found[0] for line in node.stdout or [] if (found := re.search(r"127.0.0.1:\d+", line)))

    def headers(self, caller: str) -> dict[str, str]:
        return {"Authorization": "Bearer " + self.tokens[caller]} if caller in self.tokens else {}

    def send(self, caller: str, method: str, path: str) -> tuple[int, bytes]:
        connection = http.client.HTTPConnection(self.address, timeout=60)
        connection.request(method.upper(), re.sub(r"{\w+}", "1", path), headers=self.headers(caller))
        response = connection.getresponse()
        body = response.read()
        connection.close()
        return response.status, body

    def call(self, caller: str, path: str, message: bytes = b"") -> tuple[int, bytes]:
        headers = [f"-H{name}: {value}" for name, value in self.headers(caller).items()]
        # Old versions of curl lose a rejection that comes before they have sent their body.
        body = ["--data-binary", "@-"] if message else ["-XPOST"]
        done = subprocess.run(["curl", "-sv", "-m", "60", "--noproxy", "*", "--http2-prior-knowledge", *headers,
                               "-Hcontent-type: application/grpc", *body, f"http://{self.address}{path}"],
                              input=struct.pack(">BI", 0, len(message)) + message, capture_output=True)
        status = re.search(rb"grpc-status: (\d+)", done.stderr)
        assert status, done.stderr
        return int(status[1]), done.stdout[5:]

    def methods(self) -> Iterator[str]:
        def reflect(number: int, text: bytes) -> bytes:
            return self.call("viewer", "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                             bytes([number << 3 | 2, len(text)]) + text)[1]

        for name in fields(reflect(7, b""), 6, 1, 1):
            for service in fields(reflect(4, name), 4, 1, 6):
                if name.endswith(b"." + next(fields(service, 1))):
                    yield from (f"/{name.decode()}/{method.decode()}" for method in fields(service, 2, 1))

    def check_route(self, method: str, path: str, needed: int) -> None:
        for rank, caller in enumerate(("stranger", "viewer", "operator")[:needed]):
            self.assertEqual(self.send(caller, method, path)[0], 403 if rank else 401, caller)
        is_allowed = needed == 0 or bool(FOR_PROJECTS.fullmatch(path))
        self.assertEqual(self.send("limited", method, path)[0] != 403, is_allowed)

    def test_each_route_and_method_rejects_strangers_and_what_a_limited_token_may_not_do(self) -> None:
        paths = json.loads(self.send("viewer", "get", "/openapi.json")[1])["paths"]
        self.assertLessEqual({"/v1/services/model", "/v2/models/model/infer"}, set(paths))
        for path, operations in paths.items():
            for method, operation in operations.items():
                with self.subTest(method=method, path=path):
                    self.check_route(method, path, RANKS[operation["x-access"]])
        methods = [path for path in self.methods() if not OPEN_METHODS.fullmatch(path)]
        self.assertIn("/inference.GRPCInferenceService/ModelInfer", methods)
        for path in methods:
            with self.subTest(path=path):
                self.assertEqual(self.call("stranger", path)[0], UNAUTHENTICATED)
                self.assertEqual(self.call("limited", path)[0] != PERMISSION_DENIED, bool(FOR_PROJECTS.fullmatch(path)))
                self.assertNotIn(self.call("operator", path)[0], (PERMISSION_DENIED, UNAUTHENTICATED))


if __name__ == "__main__":
    unittest.main()
