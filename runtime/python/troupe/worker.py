"""A worker process. A node starts it as `python -m troupe.worker FILE.py:NAME [KEY=VALUE ...]`."""
from __future__ import annotations

import contextlib
import io
import logging
import os
import signal
import struct
import sys
import threading
from time import monotonic_ns
from typing import Any, NamedTuple, Sequence

from . import payload
from .calls import TEXTS, running
from .channel import (BATCH, BEGUN, CRASH, ERROR, HELLO, REQUEST, RESPONSE, RUNNING, TURNS, U32, U64, VERSION, Channel,
                      Closed, frame, sized, text)
from .errors import CODES, Error, code_of
from .loading import Handler, LoadError, describe, load
from .logs import forward_logs

_log = logging.getLogger("troupe")
_read_size, _read_time = U32.unpack_from, U64.unpack_from
_read_fault_and_size = struct.Struct("<BI").unpack_from
_POLL_PERIOD_NS = 1_000_000  # While requests wait, the worker looks for cancellations this often.


class _Member(NamedTuple):
    """A request of a batch."""

    id: int
    body: bytes
    value: Any
    has_tensors: bool


class Worker:
    """Runs the requests of a channel in their order. An exception fails one request, and leaves the worker in service.

    Each response is written before the next request begins, because that one may take long or never return.
    """

    def __init__(self, channel: Channel, handler: Handler) -> None:
        self._channel = channel
        self._handler = handler

    def serve(self) -> None:
        """Ends with Closed."""
        channel = self._channel
        single, batch = self._handler
        turns = 0
        while True:
            if channel.waiting and monotonic_ns() - channel.received_ns > _POLL_PERIOD_NS:
                channel.poll()
            kind, identifier, body = channel.next()
            if kind == REQUEST:
                requests = [(identifier, body)]
            elif kind == BATCH:
                requests = [channel.next()[1:] for _ in range(_read_size(body)[0])]
            else:
                raise ConnectionError(f"the node has sent a frame of the unknown kind {kind}")
            last_id = requests[-1][0]
            status = channel.status
            status[TURNS] = turns = turns + 1
            status[RUNNING] = identifier
            status[BEGUN] = last_id
            if single is not None and (kind == REQUEST or batch is None):
                for request in requests:
                    channel.send(self._run(single, request))
            else:
                self._run_batch(requests)
            channel.status[RUNNING] = 0
            running.requests = ()
            if channel.cancelled:
                channel.cancelled = {later for later in channel.cancelled if later > last_id}

    def _run(self, function: Any, request: tuple[int, bytes]) -> bytes:
        running.requests = (request,)
        identifier, body = request
        try:
            self._require_caller(identifier, body)
            value, has_tensors = _decode(body)
            return self._response(identifier, function(value), has_tensors)
        except Exception as error:
            return _failure(identifier, error)

    def _run_batch(self, requests: list[tuple[int, bytes]]) -> None:
        members = []
        for identifier, body in requests:
            try:
                members.append(_Member(identifier, body, *_decode(body)))
            except Error as error:
                self._channel.send(_failure(identifier, error))
        self._run_members(members)

    def _run_members(self, candidates: list[_Member]) -> None:
        members = []
        for member in candidates:
            try:
                self._require_caller(member.id, member.body)
                members.append(member)
            except Error as error:
                self._channel.send(_failure(member.id, error))
        if not members:
            return
        running.requests = [(member.id, member.body) for member in members]
        results = self._results(members)
        if results is not None:
            self._channel.send(b"".join([self._answer(member, result) for member, result in zip(members, results)]))
            return
        # The handler may have changed the values, so they are decoded anew.
        members = [member._replace(value=_decode(member.body)[0]) for member in members]
        self._run_members(members[:len(members) // 2])
        self._run_members(members[len(members) // 2:])

    def _results(self, members: list[_Member]) -> Sequence[Any] | None:
        """One value or exception for each member. `None` means that the batch has failed and must be split."""
        assert self._handler.batch is not None
        try:
            results = self._handler.batch([member.value for member in members])
            if not isinstance(results, (list, tuple)) and not payload.is_array(results):
                raise TypeError(f"the handler of a batch must return a list or an array, not {type(results).__name__}")
            if len(results) != len(members):
                raise ValueError(f"the handler has returned {len(results)} results for {len(members)} requests")
            return list(results)
        except MemoryError:
            raise
        except Exception as error:
            if len(members) == 1 or not self._channel.may_run_twice:
                return [error] * len(members)
            if not isinstance(error, Error):
                _log.warning("a batch of %d is split after %s", len(members), describe(error))
            return None

    def _answer(self, member: _Member, result: Any) -> bytes:
        if isinstance(result, Exception):
            return _failure(member.id, result)
        try:
            return self._response(member.id, result, member.has_tensors)
        except Exception as error:
            return _failure(member.id, error)

    def _require_caller(self, identifier: int, body: bytes) -> None:
        if _read_time(body)[0] <= monotonic_ns():
            raise Error("deadline_exceeded", "the deadline has passed before the worker could begin")
        if identifier in self._channel.cancelled:
            raise Error("cancelled", "the caller has withdrawn the request")

    def _response(self, identifier: int, result: Any, as_tensors: bool) -> bytes:
        if isinstance(result, Exception):
            raise result
        try:
            content = payload.encode(result, as_tensors)
        except (TypeError, ValueError) as error:
            raise ValueError(f"the result of the handler cannot be sent: {error}") from error
        if len(content) > self._channel.max_message_bytes:
            raise Error("too_large", f"the response has {len(content)} bytes, but isolation.max_message_bytes is "
                                     f"{self._channel.max_message_bytes}")
        return frame(RESPONSE, identifier, sized(content))


def _decode(body: bytes) -> tuple[Any, bool]:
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


def _failure(identifier: int, error: Exception) -> bytes:
    if isinstance(error, MemoryError):
        raise error  # Only a new process mends that.
    if isinstance(error, Error) and error.code in CODES:
        reason, retry_after = error.reason, min(error.retry_after, 1e9)
    else:
        reason, retry_after = describe(error), 0
        _log.error("the handler has failed", exc_info=error)
    return frame(ERROR, identifier, text(code_of(error)) + text(reason) + U64.pack(int(retry_after * 1e9)))


def _execute_fault(fault: int) -> None:
    """A test has ordered a segfault (1), a hang (2) or a leak (3)."""
    if fault == 1:
        signal.raise_signal(signal.SIGSEGV)
    leaked = []
    while True:
        if fault == 3:
            leaked.append(b"\1" * (1 << 20))


def _outlive_sigterm() -> None:
    """A service manager may signal all processes at once. The node then drains, and ends this one afterwards.

    SIG_IGN would pass on to the programs that a handler starts. A fork gets the default back, and the signal is blocked
    until then, since multiprocessing may send it at once.
    """
    forking = threading.local()

    def ignore(*_: object) -> None:
        pass

    def block() -> None:
        forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, forking.mask)

    def restore_default() -> None:
        if signal.getsignal(signal.SIGTERM) is ignore:
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
        unblock()

    signal.signal(signal.SIGTERM, ignore)
    signal.siginterrupt(signal.SIGTERM, False)
    os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=restore_default)


def main(arguments: Sequence[str]) -> int:
    """Serves until the node closes the socket. Returns the exit code."""
    if os.environ.pop("TROUPE_WORKER", None) is None or not arguments:
        print("A node starts this program. Try: troupe serve model.py:Scorer --name scorer", file=sys.stderr)
        return 2
    _outlive_sigterm()
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True, errors="backslashreplace")
    with contextlib.suppress(Closed):
        channel = running.channel = Channel()
        forward_logs(channel)
        activity = f"{arguments[0]} cannot be loaded"
        try:
            handler = load(arguments[0], arguments[1:])
            activity = f"{arguments[0]} has ended"
            hello = U32.pack(VERSION) + text(payload.TYPE) * 2 + bytes([handler.batch is not None]) + sized(b"")
            channel.send(frame(HELLO, 0, hello))
            Worker(channel, handler).serve()
        except BaseException as error:
            if isinstance(error, Closed) or channel.is_forked:
                raise
            if not isinstance(error, LoadError):
                _log.error(activity, exc_info=error)
            channel.send(frame(CRASH, channel.status[RUNNING], text(f"{activity}: {describe(error)}")))
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
