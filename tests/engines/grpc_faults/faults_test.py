"""Each test starts troupe-grpc-echo on a free loopback port, and talks to that process only."""

import contextlib
import gzip
import http.client
import os
import re
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
import zlib
from pathlib import Path

import grpc

TOKEN = "a-token-for-these-tests-only"
METADATA = [("authorization", "Bearer " + TOKEN)]
TEA = b"\x0a\x03tea"
MIB = 1 << 20


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


def head(stream, method="Call", more=(), flags=4):
    fields = [(":method", "POST"), (":scheme", "http"), (":path", "/bench.Echo/" + method), (":authority", "localhost"),
              ("content-type", "application/grpc"), *METADATA, *more]
    return frame(1, flags, stream, b"".join(
        bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode() for name, value in fields))


def data(stream, message, flag=0, end=1):
    body = bytes([flag]) + len(message).to_bytes(4, "big") + message
    return b"".join(frame(0, 0, stream, body[at:at + 16384]) for at in range(0, len(body), 16384)) + frame(0, end, stream)


def start(window=65535):
    return b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"\0\4" + window.to_bytes(4, "big"))


class Server(unittest.TestCase):
    def launch(self, tls=False):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        token, config = self.folder / "token", self.folder / "node.yaml"
        token.touch(0o600)
        token.write_text(TOKEN)
        keys = f"enabled: true, port: 0, token_file: {token}, body_limit_bytes: 4MiB, buffer_bytes: 32MiB"
        if tls:
            subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert "
                           "-subj /CN=localhost -addext subjectAltName=IP:127.0.0.1".split(),
                           cwd=self.folder, check=True, capture_output=True)
            keys += f", certificate_file: {self.folder}/cert, key_file: {self.folder}/key"
        config.write_text(f"log: {{level: error}}\nhttp: {{{keys}}}\n")
        self.node = self.enterContext(subprocess.Popen(
            [os.environ["TROUPE_PROGRAMS"] + "/troupe-grpc-echo", config], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.port = int(self.node.stdout.readline())
        target, options = f"127.0.0.1:{self.port}", [("grpc.enable_http_proxy", 0)]
        self.channel = self.enterContext(
            grpc.secure_channel(target, grpc.ssl_channel_credentials((self.folder / "cert").read_bytes()), options)
            if tls else grpc.insecure_channel(target, options))

    def tearDown(self):
        self.node.stdin.close()
        self.assertEqual(self.node.wait(60), 0)

    def call(self, message, method="Call", metadata=METADATA, **options):
        try:
            return self.channel.unary_unary("/bench.Echo/" + method)(message, timeout=30, metadata=metadata, **options)
        except grpc.RpcError as failure:
            return failure.code().name

    def test_grpcio_calls_and_streams_over_tls_and_proxies_get_http_2(self):
        self.launch(tls=True)
        large = b"\x0a\x80\x80\x40" + b"x" * MIB
        self.assertEqual(self.call(TEA), TEA)
        self.assertEqual(self.call(TEA, metadata=[]), "UNAUTHENTICATED")
        self.assertEqual(self.call(TEA, "Other"), "UNIMPLEMENTED")
        self.assertEqual(self.call(b"\x0a\x05"), "INVALID_ARGUMENT")
        messages = [str(number).encode() * 500 for number in range(2000)]
        chat = self.channel.stream_stream("/bench.Echo/Chat")
        for compression in None, grpc.Compression.Gzip, grpc.Compression.Deflate:
            self.assertEqual(self.call(large, compression=compression), large)
            self.assertEqual(self.call(large * 4, compression=compression), "RESOURCE_EXHAUSTED")
            self.assertEqual(list(chat(iter(messages), timeout=60, metadata=METADATA, compression=compression)), messages)
        browser = ssl.create_default_context(cafile=self.folder / "cert")
        browser.set_alpn_protocols(["h2", "http/1.1"])
        with browser.wrap_socket(socket.create_connection(("127.0.0.1", self.port)), server_hostname="127.0.0.1") as proxy:
            self.assertEqual(proxy.selected_alpn_protocol(), "h2")
        browser.set_alpn_protocols(["http/1.1"])
        with browser.wrap_socket(socket.create_connection(("127.0.0.1", self.port)), server_hostname="127.0.0.1") as page:
            self.assertIsNone(page.selected_alpn_protocol())
            page.sendall(b"GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n")
            self.assertIn(b" 200 ", page.recv(100))

    def test_a_stream_under_way_outlasts_the_goaway_of_a_stop(self):
        self.launch()
        has_begun = threading.Event()

        def messages():
            yield TEA
            has_begun.wait(30)
            self.node.stdin.close()
            while self.call(TEA) == TEA:
                pass
            yield b"last"

        responses = self.channel.stream_stream("/bench.Echo/Chat")(messages(), timeout=60, metadata=METADATA)
        self.assertEqual(next(responses), TEA)
        has_begun.set()
        self.assertEqual(list(responses), [b"last"])

    def misbehave(self, make_bytes, until):
        """Sends without ever reading, and keeps the latest connections open."""
        connections = []
        while time.monotonic() < until:
            connections.append(socket.create_connection(("127.0.0.1", self.port), timeout=0.5))
            with contextlib.suppress(OSError):  # The server ends such connections, or stops reading.
                connections[-1].sendall(make_bytes)
            if len(connections) > 50:
                connections.pop(0).close()
        for connection in connections:
            connection.close()

    def test_memory_is_bounded_and_the_node_lives_while_clients_misbehave(self):
        self.launch()
        self.assertEqual(self.call(TEA), TEA)  # An open connection outlasts the pause that floods bring to their address.
        streams = range(1, 256, 2)
        large = b"\x0a\x80\x80\xf0\x01" + b"x" * (4 * MIB - 256 * 1024)
        bombs = {"gzip": gzip.compress(large), "deflate": zlib.compress(large)}
        faults = {
            "never reads": start(0) + b"".join(head(n, "Chat") + data(n, b"x" * 16000, end=0) * 3 for n in streams),
            **{name: start(0) + b"".join(head(n, more=[("grpc-encoding", name)]) + data(n, bomb, 1) for n in streams)
               for name, bomb in bombs.items()},
            "endless headers": start() + head(1, flags=0) + frame(9, 0, 1, b"\0\1a\1b" * 3000) * 100,
            "resets": start() + b"".join(head(n) + data(n, TEA) + frame(3, 0, n, b"\0\0\0\x08") for n in range(1, 9999, 2)),
            "pings": start() + frame(6, 0, 0, b"12345678") * 100000}
        for name, sent in faults.items():
            client = threading.Thread(target=self.misbehave, args=(sent, time.monotonic() + 3))
            client.start()
            slowest = 0
            while client.is_alive():
                began = time.monotonic()
                with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)) as probe:
                    probe.request("GET", "/health/live")
                    self.assertEqual(probe.getresponse().status, 200, name)
                slowest = max(slowest, time.monotonic() - began)
                client.join(0.05)
            peak = int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.node.pid}/status").read_text())[1]) // 1024
            print(f"{name}: slowest probe {slowest * 1000:.0f} ms, peak so far {peak} MiB", flush=True)
            self.assertLess(peak, 256, name)
        self.assertEqual(self.call(TEA), TEA)


if __name__ == "__main__":
    unittest.main()
