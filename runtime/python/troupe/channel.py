"""The worker's end of docs/reference/worker-protocol.md: frames on a socket, and the status page."""
from __future__ import annotations

import collections
import faulthandler
import mmap
import os
import select
import socket
import struct
import threading
import time
from typing import Callable

VERSION = 1
START, HELLO, REQUEST, BATCH, RESPONSE, ERROR, CANCEL, LOG, SPAN, CALL, CRASH, CHUNK, CREDIT, METRIC = range(1, 15)
RUNNING, BEGUN, TURNS = range(3)  # the numbers on the status page
U32, U64 = struct.Struct("<I"), struct.Struct("<Q")

_SOCKET, _STATUS_PAGE = 3, 4
_HEAD = struct.Struct("<IB3sQ")
_END = b"END\n"
_READ_BYTES = 1 << 16


class Closed(BaseException):
    """The node has closed the socket. It is no Exception, so that it passes through the handlers of a program."""


def frame(kind: int, identifier: int, body: bytes) -> bytes:
    return _HEAD.pack(len(body), kind, b"TRP", identifier) + body + _END


def sized(content: bytes) -> bytes:
    return U32.pack(len(content)) + content


def text(value: str, max_bytes: int = 8192) -> bytes:
    """Cuts the text between two characters."""
    return sized(value[:max_bytes].encode(errors="replace")[:max_bytes].decode(errors="ignore").encode())


def shortened(value: str, max_length: int) -> str:
    """Leaves out the middle of a longer text."""
    return value if len(value) <= max_length else f"{value[:max_length // 2]} [...] {value[-(max_length // 2):]}"


def read_sized(body: bytes, offset: int) -> tuple[bytes, int]:
    """Returns the content, and the offset behind it."""
    end = offset + 4 + U32.unpack_from(body, offset)[0]
    return body[offset + 4:end], end


class Channel:
    """Reads the frames of the node, and sorts them. Only the thread that has made it may receive; any may send.

    It takes the `start` frame when it is made, and has its fields as members.
    """

    def __init__(self) -> None:
        self.waiting: collections.deque[tuple[int, int, bytes]] = collections.deque()  # kind, id, body
        self.cancelled: set[int] = set()
        self.open_calls: dict[int, Callable[[int, bytes], None]] = {}  # each takes the kind and body of its answer
        self.credits: dict[int, int] = {}  # the chunks that each open stream may send
        self.received_ns = 0
        self.on_frames: Callable[[], None] | None = None
        self.thread = threading.get_ident()
        self.is_forked = False
        self._socket = socket.socket(fileno=_SOCKET)
        self._socket.settimeout(None)
        self._input = select.poll()
        self._input.register(_SOCKET, select.POLLIN)
        self._unread = b""
        self._send_lock = threading.RLock()  # A finalizer may log on the thread that sends.
        self.status = memoryview(mmap.mmap(_STATUS_PAGE, 64)).cast("Q")
        for descriptor in _SOCKET, _STATUS_PAGE:
            os.set_inheritable(descriptor, False)
        faulthandler.enable(_STATUS_PAGE)
        os.register_at_fork(after_in_child=self._leave_to_parent)

        kind, _, start = self.next()
        if kind != START:
            raise ConnectionError(f"the first frame of the node has the kind {kind}, and not that of start")
        _, offset = read_sized(start, 4)
        version, offset = read_sized(start, offset)
        max_bytes, level, flags, default_time_ns = struct.unpack_from("<IBB16xQ", start, offset)
        self.max_message_bytes: int = max_bytes
        self.log_level: int = level
        self.may_run_twice = not flags & 1
        self.default_time_ns: int = default_time_ns
        self.version = version.decode()
        self.takes_metrics = len(start) > offset + 30 and bool(start[offset + 30] & 1)

    def fileno(self) -> int:
        return self._socket.fileno()

    def wait(self, seconds: float) -> None:
        """Returns when there is something to `poll`, and may return sooner than after `seconds`."""
        self._input.poll(1000 * min(max(seconds, 0), 3600))

    def send(self, frames: bytes) -> None:
        try:
            with self._send_lock:
                self._socket.sendall(frames)
        except OSError as error:
            if self.is_forked or isinstance(error, ConnectionError):
                raise Closed from None
            raise

    def next(self) -> tuple[int, int, bytes]:
        """Waits for the next frame that is neither a cancellation nor the answer to a call."""
        while not self.waiting:
            self._input.poll()  # Linux would also wake a `recv` that waits, each time the node reads a response.
            self.receive(0)
        return self.waiting.popleft()

    def poll(self) -> None:
        """Takes what has arrived. Does nothing on other threads."""
        if threading.get_ident() == self.thread:
            try:
                self.receive(socket.MSG_DONTWAIT)
            except BlockingIOError:
                self.received_ns = time.monotonic_ns()

    def receive(self, flags: int) -> None:
        """Waits for bytes. Once the head of a frame is there, it also waits for the rest."""
        data = self._unread + self._read(_READ_BYTES, flags)
        offset = 0
        while len(data) - offset >= 16:
            size, kind, mark, identifier = _HEAD.unpack_from(data, offset)
            if mark != b"TRP":
                raise ConnectionError("the node has sent something that is no frame")
            end = offset + size + 20
            while len(data) < end:
                data += self._read(end - len(data), socket.MSG_WAITALL)
            if data[end - 4:end] != _END:
                raise ConnectionError("a frame of the node lacks its end")
            body = data[offset + 16:end - 4]
            offset = end
            if kind == REQUEST:
                self.waiting.append((kind, identifier, body))
            else:
                self._sort(kind, identifier, body)
        self._unread = data[offset:]
        self.received_ns = time.monotonic_ns()
        if self.on_frames is not None:
            self.on_frames()

    def _sort(self, kind: int, identifier: int, body: bytes) -> None:
        if kind == CANCEL:
            self.cancelled.add(identifier)
        elif kind == RESPONSE or kind == ERROR:
            self.open_calls.pop(identifier)(kind, body)
        elif kind != CREDIT:
            self.waiting.append((kind, identifier, body))
        elif identifier in self.credits:
            self.credits[identifier] += U32.unpack_from(body)[0]

    def _read(self, max_bytes: int, flags: int) -> bytes:
        try:
            data = self._socket.recv(max_bytes, flags)
        except ConnectionError:
            raise Closed from None
        if not data:
            raise Closed
        return data

    def _leave_to_parent(self) -> None:
        """The child of a fork, such as one of multiprocessing, must neither speak for the worker nor keep it alive."""
        self.is_forked = True
        self.thread = 0
        self._send_lock = threading.RLock()
        self._socket.close()
        self.status = memoryview(bytearray(64)).cast("Q")
        faulthandler.enable()
