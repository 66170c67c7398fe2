"""Plays the node of docs/reference/worker-protocol.md for a real worker process. It shares no code with the package."""
import contextlib
import json
import os
import pathlib
import socket
import struct
import sys
import tempfile
import textwrap
import unittest

START, HELLO, REQUEST, BATCH, RESPONSE, ERROR, CANCEL, LOG, SPAN, CALL, CRASH, CHUNK, CREDIT, METRIC = range(1, 15)
FAR = 1 << 62


def sized(content):
    content = content.encode() if isinstance(content, str) else content
    return struct.pack("<I", len(content)) + content


def field(number, content):
    size = len(content)
    digits = [size >> shift & 0x7F | 0x80 for shift in range(0, max(size.bit_length(), 1), 7)]
    return bytes([number << 3 | 2, *digits[:-1], digits[-1] & 0x7F]) + content


def as_json(value):
    return field(1, json.dumps(value, separators=(",", ":")).encode())


def frame(kind, identifier, body=b""):
    return struct.pack("<IB3sQ", len(body), kind, b"TRP", identifier) + body + b"END\n"


def context(deadline=FAR, span=9, flags=0):
    return struct.pack("<QQQQQfBB", deadline, 77, 5, 6, span, 0.5, flags, 2) + sized("shop") + sized("key") + sized("a=b")


def request(identifier, value, fault=0, credit=None, **settings):
    """Bytes are the payload itself, and other values become JSON."""
    payload = value if isinstance(value, bytes) else as_json(value)
    stream = b"" if credit is None else b"\1" + sized("") + struct.pack("<BI", 0, credit)
    return frame(REQUEST, identifier, context(**settings) + bytes([fault]) + sized(payload) + stream)


def batch(*values):
    return frame(BATCH, 1, struct.pack("<I", len(values))) + b"".join(request(*pair) for pair in enumerate(values, 1))


class TestCase(unittest.TestCase):
    def enterContext(self, manager):  # Python has it from 3.11 on.
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        return stack.enter_context(manager)


class Body:
    def __init__(self, content):
        self.rest = content

    def take(self, layout):
        values = struct.unpack_from("<" + layout, self.rest)
        self.rest = self.rest[struct.calcsize("<" + layout):]
        return values if len(values) > 1 else values[0]

    def sized(self):
        return self.take(f"{self.take('I')}s")

    def text(self):
        return self.sized().decode()


class PlayedNode(contextlib.ExitStack):
    def __init__(self, source, target="model.py:handle", *arguments, flags=0, max_bytes=1 << 24, options="", files={},
                 shows_exceptions=True):
        super().__init__()
        folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        (folder / "model.py").write_text(textwrap.dedent(source))
        (folder / "neighbour.py").write_text("FACTOR = 3")
        for name, content in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(content)
        self.output = folder / "output"
        self.page = self.enter_context(open(folder / "page", "w+b", buffering=0))
        self.page.truncate(16384)
        self.page.seek(64)
        self.socket, other_end = socket.socketpair()
        self.socket.settimeout(60)
        self.enter_context(self.socket)
        self.stream = self.enter_context(self.socket.makefile("rb"))
        self.logs = []
        self.exit_code = None
        self.pid = os.fork()
        if self.pid == 0:
            os.chdir(folder)
            output = os.open(self.output, os.O_WRONLY | os.O_CREAT)
            for old, new in ((output, 1), (output, 2), (other_end.fileno(), 100), (self.page.fileno(), 4), (100, 3)):
                os.dup2(old, new, inheritable=new != 100)
            os.set_inheritable(4, True)
            os.execve(sys.executable, [sys.executable, "-B", "-m", "troupe.worker", target, *arguments],
                      {**os.environ, "TROUPE_WORKER": "scorer", "PYTHONUNBUFFERED": "",
                       "TROUPE_HANDLER": options + " show_exceptions" * shows_exceptions})
        other_end.close()
        self.callback(self.kill)
        self.send(frame(START, 0, struct.pack("<I", 1) + sized("scorer") + sized("1.0") +
                        struct.pack("<IBBQQQ", max_bytes, 2, flags, 1, 1, 3600 * 10**9) + b"\1of a later version"))

    def kill(self):
        if self.exit_code is None:
            os.kill(self.pid, 9)
            self.wait()

    def wait(self):
        self.exit_code = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
        return self.exit_code

    def send(self, *frames):
        self.socket.sendall(b"".join(frames))

    def read(self):
        """The kind, the id and the body of the next frame that is no log."""
        size, kind, mark, identifier = struct.unpack("<IB3sQ", self.stream.read(16))
        body = Body(self.stream.read(size))
        assert mark + self.stream.read(4) == b"TRPEND\n"
        if kind != LOG:
            return kind, identifier, body
        assert size <= 65536
        self.logs.append((body.take("B"), body.text(), body.take("QQQ"),
                          {body.text(): body.text() for _ in range(body.take("I"))}))
        return self.read()

    def expect(self, expected_kind):
        kind, identifier, body = self.read()
        assert kind == expected_kind, (kind, body.rest, self.logs)
        return identifier, body

    def answers(self, count):
        """By their ids: the payload of a response, or "code: reason"."""
        frames = [self.read() for _ in range(count)]
        assert all(kind in (RESPONSE, ERROR) for kind, _, _ in frames), [body.rest for _, _, body in frames]
        return {identifier: body.sized() if kind == RESPONSE else f"{body.text()}: {body.text()}"
                for kind, identifier, body in frames}

    def call(self, value):
        self.send(request(1, value))
        return self.answers(1)[1]

    def status(self):
        """The running and the last begun request, and the stack."""
        page = os.pread(self.page.fileno(), 16384, 0)
        return (*struct.unpack_from("<QQ", page), page[64:].partition(b"\0")[0].decode())
