"""What a handler knows about its request, and its calls to other services."""
from __future__ import annotations

import contextvars
import functools
import importlib
import itertools
import os
import struct
import threading
import time
from typing import Any, Awaitable, Callable, Generator, Sequence

from . import payload, replies
from .channel import CALL, CANCEL, ERROR, U32, U64, Channel, frame, read_sized, sized, text
from .errors import Error
from .spans import RANDOM, SAMPLED, Span, Trace

# The offsets in the context of a frame, which begins with the deadline.
_REQUEST_ID, _TRACE, _PRIORITY, TEXTS = 8, 16, 45, 46
_call_ids = itertools.count(1)
OPEN_TELEMETRY_SDK = "opentelemetry.sdk.trace"  # Many libraries import only the API, which records nothing.


class Running:
    """What this process works on. The worker notes it for each request; a Context is made only on demand."""

    channel: Channel | None = None
    requests: Sequence[tuple[int, bytes]] = ()  # the id and the body of each frame
    context: Context | None = None
    hides_exceptions = False  # A worker sets it, unless its node runs with --reload. `troupe.testing` does not.
    # In a concurrent worker, it waits until a frame of the node has made a condition true.
    until: Callable[[Callable[[], bool]], Awaitable[None]] | None = None


running = Running()
# A concurrent worker has this in place of `running.requests`.
task_context: contextvars.ContextVar[Context | None] = contextvars.ContextVar("troupe.context", default=None)


def worker_number() -> int:
    """1 for the first worker of a version, and so on. It is 0 in a process that is none of them, or may be a spare."""
    return int(os.environ.get("TROUPE_WORKER_NUMBER", 0))


def context() -> Context:
    """The context of the request or batch that runs now. Before and between requests it has the service's deadline."""
    channel = running.channel
    if channel is None:
        raise RuntimeError("troupe.context() exists only in a worker; other programs call services with troupe.Client")
    if not running.requests:
        deadline_ns = time.monotonic_ns() + channel.default_time_ns
        return task_context.get() or Context(channel, [(0, struct.pack("<Q37xB12x", deadline_ns, 1))])
    if running.context is None or running.context._requests is not running.requests:
        running.context = Context(channel, running.requests)
    return running.context


class Context:
    """The deadline, the attributes and the trace of a request. A copy of them goes with each of its calls.

    That of a batch has the latest deadline of its requests, is cancelled when all are, and otherwise stands for the first.
    """

    def __init__(self, channel: Channel, requests: Sequence[tuple[int, bytes]]) -> None:
        self._channel = channel
        self._requests = requests
        self._body = body = requests[0][1]
        self._deadline_ns: int = max(U64.unpack_from(request)[0] for _, request in requests)
        self._trace = Trace(body, _TRACE)
        caller, offset = read_sized(body, TEXTS)
        routing_key, offset = read_sized(body, offset)
        self._trace_state, self._end = read_sized(body, offset)
        self.request_id: int = U64.unpack_from(body, _REQUEST_ID)[0]
        self.priority = ("background", "normal", "urgent")[body[_PRIORITY]]
        self.caller = caller.decode(errors="surrogateescape")
        self.routing_key = routing_key.decode(errors="surrogateescape")

    @property
    def idempotency_key(self) -> str:
        """The identity that the caller has given the request, or an empty text. Calls do not inherit it."""
        body = self._body
        if len(self._requests) > 1 or len(body) == self._end:
            return ""
        offset = self._end + 6 + U32.unpack_from(body, self._end + 1)[0]  # after the fault, the payload and a flag
        return read_sized(body, offset)[0].decode(errors="surrogateescape") if offset < len(body) else ""

    def header(self, name: str, default: str | None = None) -> str | None:
        """A header of the request, if the model lists it in `headers`. In a batch, ask the `members`."""
        return self._headers().get(name.lower(), default)

    @property
    def method(self) -> str:
        return self._headers().get(":method", "POST")

    @property
    def path(self) -> str:
        """The entry of `paths` by which the request came, such as "/users/{id}". It is empty for any other way."""
        return self._headers().get(":path", "")

    @property
    def path_parameters(self) -> dict[str, str]:
        """The values of the parts such as {id}."""
        return {name[1:]: value.encode("latin-1").decode(errors="replace")
                for name, value in self._headers().items() if name.startswith("/")}

    @property
    def members(self) -> list[Context]:
        """One context for each request of a batch, in their order."""
        return [Context(self._channel, [request]) for request in self._requests]

    def remaining(self) -> float:
        """The seconds until the deadline. They are negative afterwards."""
        return (self._deadline_ns - time.monotonic_ns()) / 1e9

    def cancelled(self) -> bool:
        """Whether the caller has withdrawn the request. Only the thread of the handler looks for news."""
        self._channel.poll()
        return self._is_known_cancelled()

    def expired(self) -> bool:
        """Whether nobody waits any more: the deadline has passed, or the request was cancelled."""
        return self.remaining() <= 0 or self.cancelled()

    def span(self, name: str) -> Span:
        """For `with`. The calls and spans inside it are its children."""
        return Span(self._channel, self._trace, name)

    def trace_headers(self) -> dict[str, str]:
        """The headers that continue this trace in another system."""
        trace = self._trace
        if not (trace.high or trace.low):
            return {}
        flags = bool(trace.flags & SAMPLED) | bool(trace.flags & RANDOM) << 1
        headers = {"traceparent": f"00-{trace.high:016x}{trace.low:016x}-{trace.span or trace.low or 1:016x}-{flags:02x}"}
        if self._trace_state:
            headers["tracestate"] = self._trace_state.decode(errors="replace")
        return headers

    def call(self, service: str, request: Any, *, timeout: float | None = None, response_type: Any = None,
             idempotency_key: str = "") -> Any:
        """Calls a service of the node, and returns its response or raises Error. See `start_call`."""
        return self.start_call(service, request, timeout=timeout, response_type=response_type,
                               idempotency_key=idempotency_key).result()

    def start_call(self, service: str, request: Any, *, timeout: float | None = None, response_type: Any = None,
                   idempotency_key: str = "") -> Call:
        """Begins a call, so that several can run at once. `timeout` shortens the deadline, in seconds.

        For a service with Protobuf messages of its own, `request` is a message and `response_type` the class of one.
        The handler of that service can read `idempotency_key`.
        """
        channel = self._channel
        _require_handler_thread(channel)
        if response_type is None:
            types, content = (payload.TYPE, payload.TYPE), payload.encode(request, True)
        else:
            types, content = (request.DESCRIPTOR.full_name, response_type.DESCRIPTOR.full_name), request.SerializeToString()
        if len(content) > channel.max_message_bytes:
            raise Error("too_large", f"the request to {service} has {len(content)} bytes, but "
                                     f"isolation.max_message_bytes is {channel.max_message_bytes}")
        deadline_ns = self._deadline_ns
        if timeout is not None and timeout < self.remaining():
            deadline_ns = time.monotonic_ns() + int(max(timeout, 0) * 1e9)
        identity = b""
        if idempotency_key:  # It follows an empty version.
            identity = text("") + sized(idempotency_key.encode(errors="surrogateescape")) + b"\0"
        call = Call(self, response_type)
        channel.open_calls[call._id] = call._complete
        channel.send(frame(CALL, call._id, b"".join((
            text(service), *map(text, types), U64.pack(deadline_ns), self._body[_REQUEST_ID:_TRACE],
            self._trace.pack(self._trace.span), self._body[_PRIORITY:self._end], sized(content), identity))))
        return call

    def _headers(self) -> dict[str, str]:
        if len(self._requests) > 1:
            raise RuntimeError("each request of a batch has its own headers and path; read them from context().members")
        if len(self._body) == self._end:
            return {}
        start = self._end + 5
        return payload.headers_of(memoryview(self._body)[start:start + U32.unpack_from(self._body, start - 4)[0]])

    def _first_credit(self) -> int | None:
        """`None` means that the caller reads no stream."""
        body = self._body
        offset = self._end + 6 + U32.unpack_from(body, self._end + 1)[0]
        if offset < len(body):
            offset = read_sized(body, offset)[1] + 1  # after the identity
        return U32.unpack_from(body, offset)[0] if offset + 4 <= len(body) else None

    def _is_known_cancelled(self) -> bool:
        return all(identifier in self._channel.cancelled for identifier, _ in self._requests)


class Call:
    """A call that `Context.start_call` has begun."""

    def __init__(self, parent: Context, response_type: Any) -> None:
        self._id = next(_call_ids)
        self._parent = parent
        self._response_type = response_type
        self._answer: tuple[int, bytes] | None = None
        self._is_cancelled = False

    def result(self) -> Any:
        """Waits for the response, or raises Error. If the handler's own request is cancelled, so is this call."""
        channel = self._parent._channel
        _require_handler_thread(channel)
        while self._answer is None:
            if self._parent._is_known_cancelled():
                self.cancel()
            channel.receive(0)
        kind, body = self._answer
        if kind == ERROR:
            raise read_error(body)
        content = read_sized(body, 0)[0]
        if self._response_type is not None:
            return self._response_type.FromString(content)
        return replies.value_of(replies.decode(content))

    def __await__(self) -> Generator[Any, None, Any]:
        """Like `result`, but a concurrent worker runs its other requests meanwhile."""
        if running.until is not None:
            try:
                yield from running.until(lambda: self._answer is not None).__await__()
            except GeneratorExit:
                raise  # The process ends.
            except BaseException:
                self.cancel()
                raise
        return self.result()

    def cancel(self) -> None:
        """Says that nobody waits any more. `result` then raises `cancelled`, unless the response was faster."""
        if self._answer is None and not self._is_cancelled:
            self._is_cancelled = True
            self._parent._channel.send(frame(CANCEL, self._id, b""))

    def _complete(self, kind: int, body: bytes) -> None:
        self._answer = kind, body


def read_error(body: bytes) -> Error:
    code, offset = read_sized(body, 0)
    reason, offset = read_sized(body, offset)
    error = Error(code.decode(), reason.decode(errors="replace"), U64.unpack_from(body, offset)[0] / 1e9)
    error.may_have_run = body[offset + 8:offset + 9] != b"\0"
    error._cause = body[offset + 9:offset + 10]
    return error


def _require_handler_thread(channel: Channel) -> None:
    if threading.get_ident() != channel.thread:
        raise RuntimeError("only the thread of the handler may call services; start_call runs several calls at once")


def continue_in_open_telemetry() -> Callable[[], None] | None:
    """Makes the span of the running request the parent of those that the SDK starts. Returns what undoes that.

    Call it only if OPEN_TELEMETRY_SDK is in `sys.modules`. A trace that is not sampled is left out, since the SDK's default
    sampler would then drop spans which the handler exports on its own account.
    """
    request = context()
    if not request._trace.flags & SAMPLED:
        return None
    api = importlib.import_module("opentelemetry.context")
    # The global propagator may be set to other headers than those of the W3C.
    propagator = importlib.import_module("opentelemetry.trace.propagation.tracecontext").TraceContextTextMapPropagator()
    return functools.partial(api.detach, api.attach(propagator.extract(request.trace_headers(), api.get_current())))
