"""The client against a played HTTP server, and the payloads that it shares with the worker."""
import http.server
import os
import pathlib
import random
import runpy
import shutil
import socket
import tempfile
import threading
import unittest

import numpy

import troupe
from played_node import TestCase, as_json, field
from troupe import payload

try:
    import tomllib
except ModuleNotFoundError:  # before Python 3.11
    import tomli as tomllib


def tensor(name, datatype, shape, elements):
    return field(3, field(1, name) + field(2, datatype) + field(3, bytes(shape)) + field(4, elements))


class Payloads(TestCase):
    def test_a_tensor_is_little_endian_and_row_major_whatever_the_array_is(self):
        array = numpy.array([[1, 3], [2, 4]], ">i2").T
        self.assertEqual(payload.encode({"x": array}, True), tensor(b"x", b"INT16", [2, 2], b"\1\0\2\0\3\0\4\0"))
        self.assertEqual(payload.encode(numpy.array(["é", ""]), True),
                         tensor(b"", b"BYTES", [2], b"\2\0\0\0\xc3\xa9\0\0\0\0"))

    def test_arrays_keep_their_types_shapes_and_values(self):
        for dtype in "? i1 i2 i4 i8 u1 u2 u4 u8 f2 f4 f8".split():
            for shape in (), (0, 3), (2, 200):
                array = numpy.arange(numpy.prod(shape, dtype=int)).reshape(shape).astype(dtype)
                copy, has_tensors = payload.decode(payload.encode(array, True))
                numpy.testing.assert_array_equal(copy, array, strict=True)
                self.assertTrue(has_tensors and copy.flags.writeable and copy.flags.aligned)
        self.assertEqual(payload.decode(payload.encode({"s": numpy.array([[b"a", b""]])}, True))[0]["s"].tolist(),
                         [[b"a", b""]])

    def test_arrays_become_lists_for_json_and_beside_other_values(self):
        self.assertEqual(payload.encode({"y": numpy.float32([0.5])}, False), as_json({"y": [0.5]}))
        self.assertEqual(payload.encode({"y": numpy.int8([1]), "k": "a"}, True), as_json({"y": [1], "k": "a"}))

    def test_arrays_that_only_a_pickle_could_carry_are_rejected(self):
        for array in numpy.array([{}]), numpy.array([1j]), numpy.zeros(1, "M8[s]"), numpy.ma.array([1], mask=True):
            self.assertRaisesRegex(TypeError, "the array 'x' has", payload.encode, {"x": array}, True)

    def test_what_other_writers_of_protobuf_may_send_is_read(self):
        self.assertEqual(payload.decode(b""), (None, False))
        self.assertEqual(payload.decode(as_json(1) + b"\x20\x81\x01" + field(9, b"new")), (1, False))
        unpacked = field(3, b"\x18\1\x18\2" + field(4, b"\0\7") + field(2, b"BOOL"))
        self.assertEqual(payload.decode(unpacked)[0].view("u1").tolist(), [[0, 1]])

    def test_an_invalid_payload_is_named(self):
        one = tensor(b"x", b"UINT8", [1], b"a")
        for content, expected in ((tensor(b"x", b"FP32", [2], bytes(7)), r"'x' .* FP32 \[2\] takes 8 bytes, but it has 7"),
                                  (tensor(b"x", b"O", [1], bytes(8)), "its type 'O' is none of BOOL"),
                                  (tensor(b"x", b"INT8", [255] * 9 + [1], b"a"), "negative size"),
                                  (tensor(b"x", b"INT8", [1] * 33, b"a"), "more than 32 dimensions"),
                                  (tensor(b"x", b"BYTES", [1], b"\2\0\0\0a"), "last element is cut off"),
                                  (tensor(b"x", b"BYTES", [2], bytes(4)), "'x' is invalid"),
                                  (one * 2, "the same name"), (one + as_json(1), "several"), (one[:-1], "cut off")):
            self.assertRaisesRegex(ValueError, expected, payload.decode, content)

    def test_a_damaged_payload_raises_nothing_but_value_error(self):
        rng = random.Random(1)
        valid = payload.encode({"a": numpy.ones((2, 0, 1)), "b": numpy.array(["xy"]), "c": numpy.ones(2, bool)}, True)
        rejected = 0
        for _ in range(3000):
            damaged = bytearray(valid)
            for _ in range(2):
                damaged[rng.randrange(len(valid))] = rng.randrange(256)
            try:
                payload.decode(bytes(damaged))
            except ValueError:
                rejected += 1
        self.assertGreater(rejected, 1000)


class Echo(http.server.BaseHTTPRequestHandler):
    """Sends the request back, unless the name of the service says otherwise."""
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    failures = {"full": (503, b'{"error": {"code": "overloaded", "what": "too many wait"}}'), "proxy": (502, b"<html>")}

    def do_POST(self):
        self.server.requests.append(self)
        name = self.path.rpartition("/")[2]
        status, body = self.failures.get(name, (200, None))
        content = self.rfile.read(int(self.headers["Content-Length"]))
        if name == "drop":
            self.close_connection = True
            return
        self.send_response(status)
        for header in {"Content-Type": self.headers["Content-Type"], "Content-Length": len(body or content),
                       "Troupe-Version": "2.0", "Retry-After": 3, "X-Request-Id": 12}.items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(body or content)

    def log_message(self, *_):
        pass


class Client(TestCase):
    def setUp(self):
        self.server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Echo))
        self.requests = self.server.requests = []
        threading.Thread(target=self.server.serve_forever, args=[0.01]).start()
        self.addCleanup(self.server.shutdown)
        self.client = self.enterContext(troupe.Client(f"http://127.0.0.1:{self.server.server_port}/a/", token="secret\n"))

    def failure(self, service):
        with self.assertRaises(troupe.Error) as caught:
            self.client.call(service, 1)
        return caught.exception

    def test_json_bytes_and_arrays_travel_on_one_connection(self):
        self.assertEqual(self.client.send("echo", {"x": [1]}, timeout=59.9991, headers={"X-Routing-Key": "k"}),
                         ({"x": [1]}, "2.0", "12"))
        first = self.requests[0]
        self.assertEqual((first.path, first.headers["Authorization"], first.headers["X-Routing-Key"]),
                         ("/a/v1/services/echo?deadline_ms=60000", "Bearer secret", "k"))
        self.assertEqual(self.client.call("echo", b"\0"), b"\0")
        numpy.testing.assert_array_equal(self.client.call("echo", numpy.float16([1])), numpy.float16([1]), strict=True)
        self.assertEqual(self.requests, [first] * 3)

    def test_a_failure_has_its_code_and_is_not_sent_again(self):
        error = self.failure("full")
        self.assertEqual((error.code, error.reason, error.retry_after), ("overloaded", "too many wait", 3))
        self.assertRegex(str(self.failure("proxy")), "^unavailable: .* 502")
        self.assertRegex(str(self.failure("drop")), "^unavailable: there is no response from 127.0.0.1")
        self.assertEqual(len(self.requests), 3)

    def test_a_connection_that_the_node_has_closed_costs_no_call(self):
        self.client.call("echo", 1)
        self.requests[0].connection.shutdown(socket.SHUT_RDWR)
        self.assertEqual(self.client.call("echo", 2), 2)

    def test_a_token_travels_only_by_tls_or_to_loopback(self):
        for host in "192.0.2.7", "[2001:db8::7]", "node.example", "localhost.example", "127.0.0.1.example":
            self.assertRaisesRegex(ValueError, "only by https", troupe.Client, f"http://{host}:8080", token="secret")
            troupe.Client(f"https://{host}:8080", token="secret").close()
            troupe.Client(f"http://{host}:8080").close()
        for host in "127.0.0.2", "[::1]", "LOCALHOST":
            troupe.Client(f"http://{host}:8080", token="secret").close()

    def test_bad_settings_are_rejected_without_their_secrets(self):
        for url, token in ("localhost:1", None), ("http://me:secret@localhost:1", None), ("http://localhost:1", "secret\nx"):
            with self.assertRaises(ValueError) as caught:
                troupe.Client(url, token=token)
            self.assertNotIn("secret", str(caught.exception))
        self.assertRaisesRegex(ValueError, "above 0", self.client.call, "echo", 1, timeout=0)


class Package(TestCase):
    folder = pathlib.Path(troupe.__file__).parents[1]

    def version_in(self, folder):
        settings = tomllib.loads((folder / "pyproject.toml").read_text())
        self.assertNotIn("version", settings["project"])
        return runpy.run_path(str(folder / settings["tool"]["hatch"]["version"]["path"]))["__version__"]

    def test_it_has_the_version_of_troupe(self):
        self.assertEqual(self.version_in(self.folder), os.environ["TROUPE_VERSION"])

    def test_a_copy_outside_of_the_repository_has_an_unknown_version(self):
        copy = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "python"
        self.assertEqual(self.version_in(shutil.copytree(self.folder, copy)), "0+unknown")


if __name__ == "__main__":
    unittest.main()
