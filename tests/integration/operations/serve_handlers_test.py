"""Types, streams, uploads, headers and metrics of handlers in Python, through a real node. TROUPE names the program."""
import concurrent.futures
import contextlib
import gzip
import http.client
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

import troupe

HANDLERS = """
import asyncio, dataclasses, itertools, os, troupe

@dataclasses.dataclass
class Order:
    quantity: int

everybody, arrived = asyncio.Event(), []

async def double(order: Order) -> Order:
    arrived.append(order)
    if len(arrived) == 20:
        everybody.set()
    await everybody.wait()
    return Order(2 * order.quantity)

def count(ending):
    yield from itertools.count() if ending == "never" else range(40)
    if ending == "exit":
        os._exit(1)
    if ending == "raise":
        raise OSError("secret")

def speak(request):
    if "head" in request:
        yield troupe.Reply(**request["head"])
    yield from request.get("items", [b"a\\n", b"\\xff"])
    if request.get("fails"):
        raise OSError

def closed(request):
    return troupe.Reply([1], 403)

def site(request):
    context = troupe.context()
    if context.path == "/users/{id}":
        return [context.method, context.path_parameters, request]
    return request if isinstance(request, bytes) else troupe.Reply(**request)

def look(request):
    if request == "raise":
        raise OSError("secret")
    if request == "random":
        return os.urandom(8).hex()
    if request == "measure":
        troupe.Counter("rows_total").inc(3, table="a")
        troupe.Histogram("score", buckets=[1, 2]).observe(1.5)
        troupe.Gauge("users").set(7)
        return [troupe.worker_number(), os.environ["DEVICES"], os.environ["MODE"]]
    return [repr(request), getattr(request, "content_type", None), *map(troupe.context().header, ("X-Tenant", "X-Other"))]
"""
CONFIGURATION = """
log: {level: "off"}
serving:
  max_json_values: 30
  services:
    double: {code: "model.py:double", typed: true, concurrency: 20}
    count: {code: "model.py:count"}
    speak: {code: "model.py:speak", paths: [/speak, GET /speak]}
    closed: {code: "model.py:closed"}
    site: {code: "model.py:site", paths: [/reply, "GET /users/{id}", "PUT /users/{id}", DELETE /a], accept: [text/html]}
services:
  double: {deadline: 60s}
  count: {deadline: 120s}
  model: {cache.time_to_live: 1m}
"""


class Handlers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (folder / "model.py").write_text(HANDLERS)
        (folder / "node.yaml").write_text(CONFIGURATION)
        (folder / "code/model/2.0").mkdir(parents=True)
        (folder / "code/model/2.0/model.py").write_text("def look(request): yield 1")
        cls.folder = folder
        node = cls.enterClassContext(subprocess.Popen(
            [os.environ["TROUPE"], "serve", "model.py:look", "--config", "node.yaml", "--port", "0", "--accept", "image/*",
             "--accept", "multipart/form-data", "--header", "X-Tenant", "--env", "MODE=a=b",
             "--worker-env", "DEVICES=0,1;2", "--versions", "code", "--set", "store.timeout=30s",
             "--path", "/look", "--allow-origin", "https://shop.test", "--decompress"],
            stdout=subprocess.PIPE, text=True, cwd=folder,
            env={"PATH": os.path.dirname(sys.executable), "HOME": folder, "TMPDIR": folder}))
        cls.addClassCleanup(node.communicate, timeout=60)
        cls.addClassCleanup(node.terminate)
        cls.url = node.stdout.readline().split()[-1]
        cls.client = cls.enterClassContext(troupe.Client(cls.url))

    def fetch(self, path, body=None, content_type="application/json"):
        request = urllib.request.Request(self.url + path, body, {"Content-Type": content_type})
        with urllib.request.urlopen(request, timeout=60) as response:
            return response.read()

    def exchange(self, route, body=None, headers={}):
        """Returns the status, the type and the body, and keeps the headers."""
        with contextlib.closing(http.client.HTTPConnection(self.url.removeprefix("http://"), timeout=60)) as connection:
            connection.request(*route.split(), json.dumps(body) if isinstance(body, dict) else body,
                               {"Content-Type": "application/json", **headers})
            response = connection.getresponse()
            self.headers = response.headers
            return response.status, response.getheader("Content-Type"), response.read()

    def test_a_reply_has_its_status_headers_and_type_whether_it_is_returned_or_yielded(self):
        headers = [["Set-Cookie", "a=1"], ["Set-Cookie", "b=2"], ["Cache-Control", "max-age=9"], ["Retry-After", 7]]
        for reply, expected in (({"body": "a,b", "content_type": "text/csv", "status": 201}, (201, "text/csv", b"a,b")),
                                ({"body": [1], "status": 429}, (429, "application/json", b"[1]")),
                                ({"status": 204}, (204, None, b""))):
            reply["headers"] = headers
            for route, body in ("POST /reply", reply), ("POST /speak", {"head": reply, "items": []}):
                self.assertEqual(self.exchange(route, body), expected)
                self.assertEqual([self.headers.get_all(name) for name in (*dict(headers), "Troupe-Version")],
                                 [["a=1", "b=2"], ["max-age=9"], ["7"], ["1.0"]])
        self.assertEqual(self.exchange("POST /reply", b"<p>", {"Content-Type": "text/html"})[1], "application/octet-stream")

    def test_the_client_reads_replies_and_streams_of_bytes(self):
        self.assertEqual(self.client.call("site", {"body": "a", "content_type": "text/event-stream", "status": 201}), b"a")
        self.assertRaisesRegex(troupe.Error, "^bad_input: .*404: 5", self.client.call, "site", {"body": 5, "status": 404})
        self.assertEqual(b"".join(self.client.stream("speak", {})), b"a\n\xff")
        self.assertEqual(self.client.call("speak", {"head": {"status": 202}, "items": [1, 2]}), [1, 2])
        self.assertRaises(troupe.Error, list, self.client.stream("speak", {"fails": True}))

    def test_a_stream_of_bytes_has_no_frames_and_is_cut_off_if_it_fails(self):
        self.assertEqual(self.exchange("POST /speak", {"head": {"content_type": "audio/wav"}}),
                         (200, "audio/wav", b"a\n\xff"))
        with self.assertRaises(http.client.IncompleteRead) as caught:
            self.exchange("POST /speak", {"fails": True})
        self.assertEqual(caught.exception.partial, b"a\n\xff")

    def test_a_stream_with_a_head_and_no_item_is_still_a_stream(self):
        self.assertEqual(self.exchange("POST /speak", {"head": {"status": 202}, "items": []}),
                         (202, "application/x-ndjson", b""))

    def test_a_path_gives_its_parts_and_without_a_body_its_query(self):
        self.assertEqual(json.loads(self.exchange("GET /users/%C3%A9?q=a%26%2B%2541+%C3%A9&n=1&n=&deadline_ms=9000")[2]),
                         ["GET", {"id": "é"}, {"q": "a&+%41 é", "n": ["1", ""]}])
        self.assertEqual(self.exchange("GET /users/1")[2], b'["GET",{"id":"1"},{}]')
        self.assertEqual(self.exchange("PUT /users/1", b"2")[2], b'["PUT",{"id":"1"},2]')
        self.assertEqual(self.exchange("DELETE /a", {"only": 1})[0], 400)
        self.assertEqual(set(json.loads(self.fetch("/openapi.json"))["paths"]["/users/{id}"]), {"get", "put"})

    def test_a_refusal_is_no_result_of_the_open_inference_protocol(self):
        inputs = [{"name": "x", "datatype": "INT32", "shape": [1], "data": [1]}]
        status, _, body = self.exchange("POST /v2/models/closed/infer", {"inputs": inputs})
        self.assertEqual((status, json.loads(body)), (400, {"error": "the handler has answered with the status 403"}))

    def test_a_path_that_is_invalid_or_taken_stops_the_start(self):
        for path, reason in ("predict", "first part"), ("FETCH /a", "method must be"), ("GET /metrics", "exists already"):
            with tempfile.TemporaryDirectory() as home:
                run = subprocess.run([os.environ["TROUPE"], "serve", "builtins:len", "--port", "0", "--path", path],
                                     cwd=home, env={"PATH": os.environ["PATH"], "HOME": home},
                                     capture_output=True, text=True, timeout=60)
            self.assertEqual(run.returncode, 2)
            self.assertIn(reason, run.stderr)

    def test_only_a_page_of_an_allowed_origin_reads_events(self):
        headers = {"Accept": "text/event-stream", "Origin": "https://shop.test"}
        self.assertEqual(self.exchange("GET /speak?items=a", None, headers)[2], b'data: "a"\n\nevent: end\ndata: null\n\n')
        self.assertEqual(self.headers["Access-Control-Allow-Origin"], "https://shop.test")
        self.assertEqual(self.exchange("GET /speak", None, {"Origin": "https://other.test"})[0], 403)

    def test_compressed_json_is_always_decoded_and_bytes_on_request(self):
        packed, headers = gzip.compress(b'{"body":1}'), {"Content-Encoding": "gzip"}
        self.assertEqual(self.exchange("POST /reply", packed, headers)[2], b"1")
        headers["Content-Type"] = "application/octet-stream"
        self.assertEqual(self.exchange("POST /reply", packed, headers)[2], packed)
        self.assertEqual(json.loads(self.exchange("POST /look", packed, headers)[2])[0], repr(b'{"body":1}'))

    def test_a_body_that_a_gateway_has_inflated_is_read_despite_its_header(self):
        for encoding in "gzip", "deflate", "br":
            for word in "size", "größe":
                body = json.dumps({"body": [word]}, ensure_ascii=False).encode()
                self.assertEqual(json.loads(self.exchange("POST /reply", body, {"Content-Encoding": encoding})[2]), [word])
        packed = gzip.compress(b'{"body":1}')
        for encoding, body, status in ("gzip", packed[:15], 400), ("deflate", packed[10:-8], 400), ("br", packed, 415):
            self.assertEqual(self.exchange("POST /reply", body, {"Content-Encoding": encoding})[0], status)

    def test_typed_calls_wait_together_in_one_worker_and_openapi_has_their_schema(self):
        with concurrent.futures.ThreadPoolExecutor(20) as callers:
            orders = callers.map(lambda number: self.client.call("double", {"quantity": number}), range(20))
            self.assertEqual([order["quantity"] for order in orders], list(range(0, 40, 2)))
        self.assertRaisesRegex(troupe.Error, '^bad_input: field "quantity"', self.client.call, "double", {"quantity": "x"})
        document = json.loads(self.fetch("/openapi.json"))
        schema = document["paths"]["/v1/services/double"]["post"]["requestBody"]["content"]["application/json"]["schema"]
        while "$ref" in schema:
            schema = document["components"]["schemas"][schema["$ref"].removeprefix("#/components/schemas/")]
        self.assertEqual(schema["properties"], {"quantity": {"type": "integer"}})
        self.assertIn("text/event-stream", document["paths"]["/v1/services/count"]["post"]["responses"]["200"]["content"])

    def test_a_reader_that_leaves_a_stream_frees_its_worker(self):
        endless = self.client.stream("count", "never")
        self.assertEqual([next(endless) for _ in range(50)], list(range(50)))
        endless.close()
        self.assertEqual(self.client.send("count", None, timeout=60)[:2], (list(range(40)), "1.0"))
        self.assertEqual(self.fetch("/v1/services/count", b"null"), b"".join(b"%d\n" % number for number in range(40)))

    def test_a_stream_that_fails_is_an_error_and_is_not_begun_again(self):
        for ending in "raise", "exit":
            chunks = []
            with self.assertRaises(troupe.Error) as caught:
                chunks.extend(self.client.stream("count", ending))
            self.assertEqual(chunks, list(range(40)))
            self.assertNotIn("secret", str(caught.exception))

    def test_when_a_version_that_streams_is_gone_the_cache_works_again(self):
        for order in "start model 2.0", "abort model":
            subprocess.check_output([os.environ["TROUPE"], "rollout", *order.split(), "--node", self.url],
                                    env={"HOME": self.folder}, timeout=120)
        end = time.monotonic() + 60
        while self.client.call("model", "random") != self.client.call("model", "random"):
            self.assertLess(time.monotonic(), end)
            time.sleep(0.05)

    def test_only_the_named_types_are_uploaded(self):
        self.assertEqual(self.client.call("model", troupe.Upload(b"1", "Image/PNG"))[:2], ["b'1'", "Image/PNG"])
        form = b'--b\r\nContent-Disposition: form-data; name="f"; filename="a"\r\n\r\n12\r\n--b--\r\n'
        self.assertEqual(self.client.call("model", troupe.Upload(form, "multipart/form-data;boundary=b"))[0], "{'f': b'12'}")
        self.assertRaisesRegex(troupe.Error, "--accept", self.client.call, "model", troupe.Upload(b"1", "text/csv"))

    def test_only_chosen_headers_arrive_and_neither_a_cache_nor_a_message_supplies_them(self):
        for tenant in "ab":
            self.assertEqual(self.client.call("model", 1, headers={"x-tenant": tenant, "X-Other": "c"})[2:], [tenant, None])
        message = b"\x0a\x011" + b"\x22\x0d\x0a\x08x-tenant\x12\x01a"
        self.assertEqual(self.fetch("/v1/services/model", message, "application/x-protobuf")[2:], b'["1",null,null,null]')

    def test_a_worker_has_its_number_its_variables_and_its_metrics(self):
        self.assertEqual(self.client.call("model", "measure"), [1, "0,1", "a=b"])
        page = self.fetch("/metrics").decode()
        for line in r'rows_total\{.*table="a".*\} 3', r'score_bucket\{.*le="2.*\} 1', r"users\{.*worker=.*\} 7":
            self.assertRegex(page, "\n" + line)

    def test_the_guards_hide_an_exception_and_limit_the_values(self):
        self.assertRaisesRegex(troupe.Error, "^internal: [a-z ,]+ log of the node$", self.client.call, "model", "raise")
        self.assertEqual(self.client.call("model", [1] * 30)[0], str([1] * 30))
        self.assertRaisesRegex(troupe.Error, "^too_large: .*max_json_values", self.client.call, "model", [1] * 31)


if __name__ == "__main__":
    unittest.main()
