"""Runs a handler in the process of a test, without a node. Requests and results pass the code of a real worker."""
from __future__ import annotations

import asyncio
import atexit
import contextlib
import functools
import inspect
import os
import struct
import sys
import threading
import time
import uuid
from email.utils import quote
from typing import Any, Callable, Iterator, Mapping, Sequence

from . import payload, replies
from .answers import failure, response
from .calls import TEXTS, read_error, running
from .channel import CALL, CHUNK, ERROR, RESPONSE, U32, Channel, read_sized, sized, text
from .errors import Error
from .event_loop import cancel, event_loop
from .loading import adapt, find, is_own_code
from .replies import Reply
from .uploads import Form, Upload
from .worker import Worker

__all__ = ["Form", "Served"]

Services = Mapping[str, Callable[[Any], Any]]


def _frames(data: bytes) -> Iterator[tuple[int, int, bytes]]:
    while data:
        size, kind, identifier = struct.unpack_from("<IB3xQ", data)
        yield kind, identifier, data[16:16 + size]
        data = data[20 + size:]


@contextlib.contextmanager
def _outside_of_loop() -> Iterator[None]:
    """Lets another loop run while that of an async caller waits. A thread would break objects such as those of sqlite3."""
    loop = asyncio._get_running_loop()
    task = asyncio.current_task() if loop else None
    if loop and task:
        asyncio._leave_task(loop, task)
    asyncio._set_running_loop(None)
    try:
        yield
    finally:
        asyncio._set_running_loop(loop)
        if loop and task:
            asyncio._enter_task(loop, task)


def _call_service(service: Callable[[Any], Any], request: Any) -> Any:
    with _outside_of_loop():
        result = service(request)
        if not inspect.iscoroutine(result):
            return result
        with contextlib.closing(asyncio.new_event_loop()) as loop:
            return loop.run_until_complete(result)


_loops_of_callers: dict[str, asyncio.AbstractEventLoop] = {}


@contextlib.contextmanager
def _loop_of_caller(handler: Any, depth: int) -> Iterator[None]:
    """Its services may be other handlers, which cannot run in the loop that waits for them."""
    named = handler if hasattr(handler, "__qualname__") else type(handler)
    name = handler if isinstance(handler, str) else f"{named.__module__}:{named.__qualname__}"
    name += f" {depth}"
    if name not in _loops_of_callers:
        _loops_of_callers[name] = asyncio.new_event_loop()
        atexit.register(_loops_of_callers[name].close)
    shared = event_loop()
    asyncio.set_event_loop(_loops_of_callers[name])
    event_loop()
    try:
        yield
    finally:
        asyncio.set_event_loop(shared)
        event_loop()


class _LocalChannel(Channel):
    """Stands for the node: it keeps what the worker sends, and answers its calls at once."""

    def __init__(self, services: Services, max_chunks: int) -> None:
        self.cancelled, self.open_calls, self.credits = set(), {}, {}
        self.thread, self.is_forked, self.takes_metrics, self.may_run_twice = threading.get_ident(), False, False, True
        self.max_message_bytes, self.default_time_ns = 64 << 20, 10**10
        self.answers: dict[int, Reply | Error] = {}
        self.chunks: list[Reply] = []
        self._services, self._max_chunks = services, max_chunks

    def poll(self) -> None:
        pass

    def send(self, frames: bytes) -> None:
        for kind, identifier, body in _frames(frames):
            if kind == CALL:
                self._sort(*next(_frames(self._answer_call(identifier, body))))
            elif kind in (RESPONSE, ERROR):
                self.answers[identifier] = read_error(body) if kind == ERROR else replies.decode(body[4:])
            elif kind == CHUNK:
                self.chunks.append(replies.decode(body[4:]))
                if len(self.chunks) == self._max_chunks:
                    self.cancelled.add(identifier)

    def _answer_call(self, identifier: int, body: bytes) -> bytes:
        name, offset = read_sized(body, 0)
        for gap in 0, 0, TEXTS, 0, 0, 0:  # two types, the three texts of the context, and the payload
            content, offset = read_sized(body, offset + gap)
        try:
            if name.decode() not in self._services:
                raise Error("unavailable", f"the test has no service {name.decode()}; add it to `services`")
            value, has_tensors = payload.decode(content)
            return response(self, identifier, _call_service(self._services[name.decode()], value), has_tensors)
        except Error as error:
            return failure(identifier, error)


class _Neighbours:
    """The modules beside a handler's file. While it runs, they hide those of the same names from other folders."""

    def __init__(self, file: str) -> None:
        self._folder = os.path.dirname(os.path.realpath(file))
        self._names = {entry.partition(".")[0] for entry in os.listdir(self._folder)} - {__package__, "__main__"}
        self._own: dict[str, Any] = {}

    @contextlib.contextmanager
    def visible(self) -> Iterator[None]:
        foreign = {name.partition(".")[0] for name, each in _modules(self._names).items() if self._is_foreign(name, each)}
        hidden = {name: sys.modules.pop(name) for name in _modules(foreign)}
        sys.modules.update({name: module for name, module in self._own.items() if name not in sys.modules})
        sys.path.insert(0, self._folder)
        try:
            yield
        finally:
            sys.path.remove(self._folder)
            self._own = _modules(self._names)
            for name in _modules(foreign):
                del sys.modules[name]
            sys.modules.update(hidden)

    def _is_foreign(self, name: str, module: Any) -> bool:
        file, stem = getattr(module, "__file__", None) or "", os.path.join(self._folder, name.partition(".")[0])
        if not is_own_code(file) or os.path.realpath(file).startswith((stem + ".", stem + os.sep)):
            return False
        path = os.path.join(self._folder, *name.split("."))
        return os.path.isfile(path + ".py") or os.path.isfile(os.path.join(path, "__init__.py"))


def _modules(packages: set[str]) -> dict[str, Any]:
    return {name: module for name, module in list(sys.modules.items()) if name.partition(".")[0] in packages}


def _as_multipart(form: Mapping[str, Any]) -> Upload:
    boundary, body = uuid.uuid4().hex, b""
    for name, items in form.items():
        for item in items if isinstance(items, list) else [items]:
            head = f'--{boundary}\r\nContent-Disposition: form-data; name="{quote(name)}"'
            if isinstance(item, bytes):
                file = item if isinstance(item, Upload) else Upload(item)
                head += f'; filename="{quote(file.filename)}"\r\nContent-Type: {file.content_type}'
            body += b"%b\r\n\r\n%b\r\n" % (head.encode(), item if isinstance(item, bytes) else str(item).encode())
    return Upload(body + f"--{boundary}--".encode(), f"multipart/form-data; boundary={boundary}")


def _request(value: Any, *, headers: Mapping[str, str] = {}, timeout: float = 10, caller: str = "", method: str = "POST",
             path: str = "", path_parameters: Mapping[str, str] = {}) -> bytes:
    """The body of a frame, up to its credit."""
    if isinstance(value, Form) or method in ("GET", "DELETE"):
        value = _as_multipart(value or {})
    fields = {name.lower(): line for name, line in headers.items()}
    fields.update({":method": method, ":path": path})
    fields.update({"/" + name: part.encode().decode("latin-1") for name, part in path_parameters.items()})
    head = payload.encode_head(fields, value.content_type if isinstance(value, Upload) else "")
    return b"".join((struct.pack("<Q37xB", time.monotonic_ns() + int(timeout * 1e9), 1), text(caller),
                     text(fields.get("x-routing-key", "")), text(""), b"\0", sized(payload.encode(value, True) + head),
                     b"\1", text(fields.get("idempotency-key", "")), b"\0"))


@functools.lru_cache(maxsize=None)
def _cancel_tasks_at_exit(loop: Any) -> None:
    def cancel_tasks() -> None:
        if not loop.is_closed():
            asyncio.set_event_loop(loop)
            cancel(asyncio.all_tasks(loop))

    atexit.register(cancel_tasks)


class Served:
    """A handler, loaded as `troupe serve` would. Use it on one thread, and from tests that are no `async def`.

    `handler` is a function, a class, an object, or a text such as "model.py:Scorer". `arguments` and `typed` are those
    of the command. `services` has a plain or an async function for each service that the handler calls.

    Each method takes `headers`, `timeout` in seconds, `caller`, `method`, `path` and `path_parameters`.
    """

    def __init__(self, handler: Any, *, arguments: Mapping[str, object] = {}, typed: bool = False,
                 services: Services = {}) -> None:
        self._services = services
        callees = (getattr(service, "__self__", None) for service in services.values())
        self._depth: int = max((callee._depth + 1 for callee in callees if isinstance(callee, Served)), default=0)
        file = handler.rpartition(":")[0] if isinstance(handler, str) else ""
        self._imports: Any = _Neighbours(file).visible if os.path.isfile(file) else contextlib.nullcontext
        with self._channel(), _loop_of_caller(handler, self._depth) if services else contextlib.nullcontext():
            self._handler = adapt(find(handler, {key: str(value) for key, value in arguments.items()}), typed, False)
        single, loop = self._handler.single, self._handler.loop
        if loop is not None:
            _cancel_tasks_at_exit(loop)
        if self._handler.is_concurrent:
            self._handler = self._handler._replace(single=lambda value: loop.run_until_complete(single and single(value)))

    def call(self, request: Any, **attributes: Any) -> Any:
        """Returns the value that a caller gets, or raises its Error. The traceback of an exception is in the log."""
        return replies.value_of(self.send(request, **attributes))

    def send(self, request: Any, **attributes: Any) -> Reply:
        """The same with the status, the headers and the content type."""
        with self._channel() as channel:
            Worker(channel, self._handler).run([(1, _request(request, **attributes))], False)
        answer = channel.answers[1]
        if isinstance(answer, Error):
            raise answer
        return answer

    def stream(self, request: Any, *, max_chunks: int = 10_000, **attributes: Any) -> Iterator[Any]:
        """Yields the chunks, and then raises the Error of a stream that has failed. It leaves after `max_chunks`."""
        with self._channel(max_chunks) as channel:
            Worker(channel, self._handler).run([(1, _request(request, **attributes) + U32.pack(max_chunks + 1))], False)
        values = map(replies.value_of, channel.chunks)
        yield from (value for value in values if value != b"")
        answer = channel.answers[1]
        if isinstance(answer, Reply):
            value = replies.value_of(answer)
            yield from [] if self._handler.streams else [value]
        elif not (channel.cancelled and answer.code == "cancelled"):
            raise answer

    def batch(self, requests: Sequence[Any], **attributes: Any) -> list[Any]:
        """Runs the requests as one batch. Returns a value, an Error, or a Reply that is not 200, for each."""
        with self._channel() as channel:
            Worker(channel, self._handler).run(list(enumerate((_request(each, **attributes) for each in requests), 1)), True)
        answers = [channel.answers[number] for number in sorted(channel.answers)]
        return [each.body if isinstance(each, Reply) and each.status == 200 else each for each in answers]

    @contextlib.contextmanager
    def _channel(self, max_chunks: int = 0) -> Iterator[_LocalChannel]:
        outer = running.channel, running.requests  # A service may be another Served.
        channel = running.channel = _LocalChannel(self._services, max_chunks)
        try:
            with self._imports():
                yield channel
        finally:
            running.channel, running.requests = outer
