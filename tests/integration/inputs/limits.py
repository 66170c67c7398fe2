"""Past each limit of docs/reference/limits.md, the rejection names it, within 1 GB and 5 s. Also what commands give away."""
import gzip
import http.server
import json
import os
import pathlib
import re
import ssl
import subprocess
import threading
import unittest
import unittest.mock

from capped import CHAOS, WithNode, capped, write
from harness import TROUPE

PROTOBUF = "application/x-protobuf"
CAPTURE = "application/octet-stream"
LOG = "".join(f"12:00:{second:02} TX 55 aa 02 {second:02x} {3 * second:02x}\n" for second in range(40))
ESCAPE = "\x1b]0;x\x07\x9b"


def delimited(field, content):
    size, prefix = len(content), bytes([field << 3 | 2])
    while size > 127:
        size, prefix = size >> 7, prefix + bytes([size & 127 | 128])
    return prefix + bytes([size]) + content


def aliases(first, levels):
    return f"a0: &a0 {first}\n" + "".join(f"a{n + 1}: &a{n + 1} [{', '.join([f'*a{n}'] * 9)}]\n" for n in range(levels))


class Files(WithNode):
    def check(self, command, cases):
        write("a.log", LOG)
        for limit, content in cases:
            with self.subTest(command=command[1], limit=limit):
                code, text = capped(*command, "/dev/zero" if content is None else write("input", content))
                self.assertIn(code, [2, 3], text)
                self.assertIn(limit, text)
                self.assertLess(len(text), 2000)

    def test_readings_and_hints(self):
        self.check([TROUPE, "locate", "a.log", "--values"], [
            ("4 MiB, the size limit", None), ("limit of columns", "1," * 2_000_000),
            ("limit of quantities", "1," * 258),
            ("limit of cells", "1," * 1000 + "\n" + "1,1\n" * 1_000_000), ("never closed", '1,2\n3,"' + "4\n" * 2_000_000)])
        self.check([TROUPE, "discover", "a.log", "--hints"],
                   [("4 MiB, the size limit", None), ("limit of hints", "0:1 = a\n" * 4097)])

    def test_configuration(self):
        self.check([TROUPE, "config", "check"], [
            ("256KiB, the size limit", None), ("a list stands where a value belongs", "[" * 250_000),
            ("aliases", "node: {name: &a x, seed: *a}"),
            ("4096 keys", "a:\n" + "".join(f" k{n}: 1\n" for n in range(4097)))])

    def test_scenarios(self):
        self.check([CHAOS, "validate"], [
            ("1 MiB, the size limit", None), ("32 levels", "about: " + "[" * 1_000_000), ("32 levels", "- " * 33 + "a"),
            ("16384 values", aliases("x", 20)), ("16384 values", "drills: [" + "a," * 400_000 + "]"),
            ("1048576 bytes", aliases("x" * 500_000, 1)), ("inside of what it stands for", "config: &a {key: *a}")])
        self.assertNotIn("levels", capped(CHAOS, "validate", write("edge.yaml", "- " * 32 + "a"))[1])
        self.check([CHAOS, "simulate", "busy_machine", "--costs"], [("1 MiB, the size limit", None)])
        self.check([CHAOS, "table", "--compare"], [("1 MiB, the size limit", None)])

    def test_json_files(self):
        deep = ("depth of more than 200", "[" * 4_000_000)
        self.check([TROUPE, "sla", "report"],
                   [("64 MiB, the size limit", None), deep, ("more than 4194304 values", "[" + "{}," * 4_200_000)])
        self.check([TROUPE, "discover", "a.log", "--refine"],
                   [("256 MiB, the size limit", None), deep, ("more than 16777216 values", "[" + "0," * 16_800_000)])

    def test_labelled_messages(self):
        pathlib.Path("labelled").mkdir()
        write("labelled/a.jsonl.gz", gzip.compress(bytes(1 << 20)) * 2000)
        code, text = capped(TROUPE, "train", "grammar", "labelled", "--output", "a.model")
        self.assertEqual(code, 3, text)
        self.assertIn("256 MiB, the size limit", text)


class Requests(WithNode):
    def test_a_body_past_a_limit_is_rejected_and_the_node_goes_on(self):
        self.start_node()
        message = delimited(2, delimited(2, b"ab"))
        for status, limit, content_type, body in [
                (400, "depth of more than 16", "application/json", b'{"groups":' + b'{"a":' * 12_000_000),
                (413, "more than 800064 values", "application/json", b'{"messages":[' + b"{}," * 20_000_000),
                (413, "limit of a name", "application/json", b'{"name":"' + b"n" * 8193 + b'"}'),
                (400, "does not hold", "application/json", b'{"' + b"k" * 1_000_000 + b'":1}'),
                (413, "ingest.group_budget_messages", PROTOBUF, b"\x12\x00" * 30_000_000),
                (413, "ingest.group_budget_messages", PROTOBUF, message * 100_001),
                (413, "limit of fields", PROTOBUF, b"\xfb\x07" + b"\x0b\x0c" * 30_000_000 + b"\xfc\x07"),
                (400, "limit of depth", PROTOBUF, b"\xfb\x07" * 30_000_000),
                (413, "limit of packed numbers", PROTOBUF, delimited(11, b"\x01" * 60_000_000)),
                (413, "ingest.message_limit_bytes", PROTOBUF, delimited(2, delimited(2, bytes(65_537))))]:
            with self.subTest(limit=limit):
                answer = self.call("/v1/discover?deadline_ms=60000", body, content_type)
                self.assertEqual(answer[0], status, answer[1][:300])
                self.assertIn(limit, answer[1])
                self.assertLess(len(answer[1]), 2000)
        self.assertEqual(self.call("/v1/discover?deadline_ms=60000", LOG, CAPTURE)[0], 200)

    def test_reading_ends_at_the_deadline(self):
        self.start_node()
        for content_type, body in [
                (CAPTURE, gzip.compress(LOG.encode() * 1000) * 200),
                (CAPTURE, gzip.compress(LOG.encode() * 100) + gzip.compress(b"no bytes\n" * 100_000) * 200),
                ("application/json", b'{"messages":[' + b'{"hex":"0102","t":1.5,"flow":1},' * 99_000 + b'{"hex":"01"}]}')]:
            status, text = self.call("/v1/discover?deadline_ms=20", body, content_type)
            if status != 503:  # On a busy machine, the time may be over before reading begins.
                self.assertEqual(status, 504, text[:300])
                self.assertIn("the deadline passed while", text)

    def test_tiny_deadlines_spend_no_error_budget(self):
        self.start_node()
        for number in range(40):
            body = json.dumps({"messages": [{"hex": f"{number:04x}{index:04x}"} for index in range(200)]})
            deadline_ms = [0.001, 0.3][number % 2]
            self.assertNotEqual(self.call(f"/v1/discover?deadline_ms={deadline_ms}&fallback=none", body)[0], 400)
        self.assertEqual(self.call("/v1/discover?deadline_ms=60000", LOG, CAPTURE)[0], 200)

        def count(series):
            return float(re.search(f"^{series} (.*)$", self.call("/metrics")[1], re.M)[1])

        while count('troupe_sla_answers_total{in_time="yes"}') == 0:  # Counts are passed on in batches.
            pass
        self.assertGreater(count('troupe_requests_total{outcome="short_deadline"}'), 0)
        self.assertEqual(count('troupe_requests_total{outcome="failed"}'), 0)
        self.assertEqual(count('troupe_sla_answers_total{in_time="no"}'), 0)


class Commands(WithNode):
    def start_stranger(self, page, tls=None):
        """Starts a server that is no node. Returns its URL, and the list of the tokens that it gets."""
        tokens = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                tokens.append(self.headers["Authorization"])
                self.send_response(200)
                self.end_headers()
                self.wfile.write(page.encode())

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Handler))
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}", tokens

    def test_the_default_token_goes_only_to_a_node_of_the_user(self):
        self.start_node("http.trust_loopback=false")
        token = pathlib.Path("troupe/token").read_text().strip()
        stranger, tokens = self.start_stranger("{}")
        for command in [["sla", "report"], ["cluster", "status", "--node"], ["cache", "save", "--to", "saved"]]:
            self.assertEqual(capped(TROUPE, *command, self.url)[0], 0, command)
            self.assertIn("your token is not sent", capped(TROUPE, *command, stranger)[1])
        self.assertIn(token, capped(TROUPE, "open", "--print", self.url)[1])
        self.assertNotIn(token, capped(TROUPE, "open", "--print", stranger)[1])
        self.assertNotIn(token, capped(TROUPE, "open", "--print", "--set", "http.port=" + stranger.split(":")[-1])[1])
        self.assertEqual(tokens, [None] * 3)
        capped(TROUPE, "sla", "report", stranger, "--token-file", "troupe/token")
        self.assertEqual(tokens[-1], "Bearer " + token)

    def test_a_token_goes_to_another_host_only_by_tls(self):
        # libcurl itself resolves this name to loopback. To Troupe it is the name of any other host.
        host, token = "node.localhost", "t" * 32
        self.enterContext(unittest.mock.patch.dict(os.environ, no_proxy="*"))
        write("token", token)
        plain, tokens = self.start_stranger("{}")
        plain = plain.replace("127.0.0.1", host)
        for command in [["sla", "report"], ["cluster", "status", "--node"], ["cache", "save", "--to", "saved"],
                        ["open", "--print"]]:
            code, text = capped(TROUPE, *command, plain, "--token-file", "token")
            self.assertNotEqual(code, 0)
            self.assertIn("only by https", text)
        self.assertEqual(tokens, [])
        capped(TROUPE, "sla", "report", plain)
        self.assertEqual(tokens, [None])

        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=node", "-addext",
                        f"subjectAltName=DNS:{host}", "-keyout", "key", "-out", "ca"], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain("ca", "key")
        secure, tokens = self.start_stranger("{}", tls)
        command = [TROUPE, "sla", "report", secure.replace("http://127.0.0.1", f"https://{host}"), "--token-file", "token"]
        self.assertIn("certificate", capped(*command)[1])
        with unittest.mock.patch.dict(os.environ, SSL_CERT_FILE="ca"):
            capped(*command)
        self.assertEqual(tokens, ["Bearer " + token])

    def test_no_command_prints_the_escape_characters_of_its_input(self):
        self.start_node()
        report = json.loads(self.call("/v1/sla")[1])
        report["node"] = report["objectives"][0]["name"] = ESCAPE
        member = {"name": ESCAPE, "state": ESCAPE, "address": ESCAPE, "version": ESCAPE, "services": [ESCAPE], "load": 0,
                  "draining": False}
        cluster, _ = self.start_stranger(json.dumps({"self": ESCAPE, "problem": ESCAPE, "partitioned": False,
                                                     "members": [member]}))
        log, other = write(f"a{ESCAPE}.log", LOG), write(f"b{ESCAPE}.log", LOG.replace("aa 02", "aa 03"))
        values = write("values.csv", f"time,{ESCAPE},温度温度温度{ESCAPE}\n" +
                       "".join(f"{n},{3 * n},{n}\n" for n in range(1, 40, 3)))
        quoted = json.dumps(ESCAPE)
        scenario = write(f"{ESCAPE}.yaml", f"about: {quoted}\ntime: {{before: 1s, during: 1s, after: 1s}}\n"
                         f"faults: [{{fault: latency, name: {quoted}, target: '*'}}]")
        for command in [
                [TROUPE, "discover", log], [TROUPE, "classify", log], [TROUPE, "messages", log], [TROUPE, "checksum", log],
                [TROUPE, "discover", log, "--hint", f"{ESCAPE} 3:1 = a"], [TROUPE, "compare", log, other],
                [TROUPE, "locate", log, "--values", values, "--save-hints", ESCAPE], [TROUPE, "diff", log, other],
                [TROUPE, "sla", "report", write("report.json", json.dumps(report))], [TROUPE, ESCAPE],
                [TROUPE, "cluster", "status", "--node", cluster], [TROUPE, "open", "--print", f"http://{ESCAPE}"],
                [TROUPE, "cache", "save", self.url, "--to", f"{ESCAPE}.cache"],
                [TROUPE, "config", "check", write("a.yaml", f"node: {{{quoted}: 1}}")],
                [TROUPE, "config", "show", "--set", "node.name=\x9b"],
                [TROUPE, "token", "viewer", "a", "--set", "http.token_file=\x9b"],
                [CHAOS, "simulate", scenario], [CHAOS, "validate", scenario], [CHAOS, "explain", ESCAPE], [CHAOS, ESCAPE],
                [CHAOS, "list", ESCAPE], [CHAOS, "validate", write("b.yaml", f"{quoted}: 1")]]:
            with self.subTest(command=command[1:3]):
                text = capped(*command)[1]
                self.assertTrue(text)
                self.assertNotRegex(text, "[\x1b\x07\x9b]")


if __name__ == "__main__":
    unittest.main()
