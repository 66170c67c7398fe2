"""The spans that a handler adds to the trace of its request."""
from __future__ import annotations

import numbers
import os
import struct
import time
from types import TracebackType

from .channel import SPAN, U32, U64, Channel, frame, text
from .errors import code_of

SAMPLED, KEPT_IF_BAD, RANDOM = 2, 4, 8  # the flags of a trace
_TRACE = struct.Struct("<QQQfB")
_MAX_ITEMS = 32
_MAX_TEXT_BYTES = 256


class Trace:
    """A trace, and the innermost open span of the handler in it."""

    def __init__(self, body: bytes, offset: int) -> None:
        high, low, span, probability, flags = _TRACE.unpack_from(body, offset)
        self.high: int = high
        self.low: int = low
        self.span: int = span
        self.probability: float = probability
        self.flags: int = flags

    def pack(self, span: int) -> bytes:
        return _TRACE.pack(self.high, self.low, span, self.probability, self.flags)


class Span:
    """A timed part of a request, for `with`. An exception marks it as failed.

    It keeps 32 attributes and 32 events, and cuts texts at 256 bytes. They leave the process, so never pass a secret.
    """

    def __init__(self, channel: Channel, trace: Trace, name: str) -> None:
        self._channel = channel
        self._trace = trace
        self._name = name
        self._is_recorded = bool(trace.flags & (SAMPLED | KEPT_IF_BAD)) and not channel.is_forked
        self._attributes: dict[str, bytes] = {}
        self._events: list[bytes] = []
        self._id = self._parent = self._start_ns = 0

    def set(self, key: str, value: str | int | float | bool) -> None:
        if self._is_recorded and (key in self._attributes or len(self._attributes) < _MAX_ITEMS):
            self._attributes[key] = text(key, _MAX_TEXT_BYTES) + _attribute(value)

    def event(self, name: str) -> None:
        """Notes that something has happened now."""
        if self._is_recorded and len(self._events) < _MAX_ITEMS:
            self._events.append(text(name, _MAX_TEXT_BYTES) + U64.pack(time.monotonic_ns() - self._start_ns))

    def __enter__(self) -> Span:
        if self._is_recorded:
            self._parent = self._trace.span
            self._id = self._trace.span = U64.unpack(os.urandom(8))[0] or 1
            self._start_ns = time.monotonic_ns()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, stack: TracebackType | None) -> None:
        if not self._is_recorded:
            return
        self._trace.span = self._parent
        self._channel.send(frame(SPAN, 0, b"".join((
            self._trace.pack(self._id), struct.pack("<QQQ", self._parent, self._start_ns, time.monotonic_ns()),
            text(self._name, _MAX_TEXT_BYTES), text("" if error is None else code_of(error)),
            U32.pack(len(self._attributes)), *self._attributes.values(), U32.pack(len(self._events)), *self._events))))


def _attribute(value: object) -> bytes:
    if isinstance(value, bool):
        return struct.pack("<BB", 3, value)
    if isinstance(value, numbers.Integral) and -2**63 <= int(value) < 2**63:
        return struct.pack("<Bq", 1, int(value))
    if isinstance(value, numbers.Real) and not isinstance(value, numbers.Integral):
        return struct.pack("<Bd", 2, float(value))
    return b"\0" + text(str(value), _MAX_TEXT_BYTES)
