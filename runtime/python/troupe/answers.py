"""From the frame of a request to its value, and from the result of the handler to a frame."""
from __future__ import annotations

import logging
import signal
import struct
from time import monotonic_ns
from typing import Any

from . import payload, replies
from .calls import TEXTS, running
from .channel import ERROR, RESPONSE, U32, U64, Channel, frame, sized, text
from .errors import CODES, Error, code_of
from .loading import describe
from .logs import FAILED_REQUEST

HIDDEN = "the handler has raised an exception, which is in the log of the node"

_log = logging.getLogger("troupe")
_read_size, _read_time = U32.unpack_from, U64.unpack_from
_read_fault_and_size = struct.Struct("<BI").unpack_from


def require_caller(channel: Channel, identifier: int, body: bytes) -> None:
    if _read_time(body)[0] <= monotonic_ns():
        raise Error("deadline_exceeded", "the deadline has passed before the worker could begin")
    if identifier in channel.cancelled:
        raise Error("cancelled", "the caller has withdrawn the request")


def response(channel: Channel, identifier: int, result: Any, as_tensors: bool) -> bytes:
    if isinstance(result, Exception):
        raise result
    try:
        content = (replies.encode if isinstance(result, replies.Reply) else payload.encode)(result, as_tensors)
    except (TypeError, ValueError) as error:
        raise ValueError(f"the result of the handler cannot be sent: {error}") from error
    if len(content) > channel.max_message_bytes:
        raise Error("too_large", f"the response has {len(content)} bytes, but isolation.max_message_bytes is "
                                 f"{channel.max_message_bytes}")
    return frame(RESPONSE, identifier, sized(content))


def decode_request(body: bytes) -> tuple[Any, bool]:
    """The value of a request, and whether it came as tensors."""
    offset = TEXTS + 4 + _read_size(body, TEXTS)[0]
    offset += 4 + _read_size(body, offset)[0]
    offset += 4 + _read_size(body, offset)[0]
    fault, size = _read_fault_and_size(body, offset)
    if fault:
        _execute_fault(fault)
    try:
        return payload.decode(body[offset + 5:offset + 5 + size])
    except ValueError as error:
        raise Error("bad_input", str(error)) from None


def failure(identifier: int, error: BaseException) -> bytes:
    if isinstance(error, MemoryError):
        raise error  # Only a new process mends that.
    if isinstance(error, Error) and error.code in CODES:
        reason, retry_after, cause = error.reason, min(error.retry_after, 1e9), error._cause
    else:
        reason, retry_after, cause = HIDDEN if running.hides_exceptions else describe(error), 0, b""
        _log.error("the handler has failed", exc_info=error, extra={FAILED_REQUEST: identifier})
    body = text(code_of(error)) + text(reason) + U64.pack(int(retry_after * 1e9))
    return frame(ERROR, identifier, body + b"\1" + cause if cause else body)


def _execute_fault(fault: int) -> None:
    """A test has ordered a segfault (1), a hang (2) or a leak (3)."""
    if fault == 1:
        signal.raise_signal(signal.SIGSEGV)
    leaked = []
    while True:
        if fault == 3:
            leaked.append(b"\1" * (1 << 20))
