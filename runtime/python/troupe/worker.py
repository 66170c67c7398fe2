"""A worker process. A node starts it as `python -m troupe.worker FILE.py:NAME [KEY=VALUE ...]`."""
from __future__ import annotations

import contextlib
import io
import logging
import os
import signal
import sys
import threading
from collections.abc import Awaitable
from time import monotonic_ns
from types import CoroutineType
from typing import Any, Callable, NamedTuple, Sequence

from . import payload
from .answers import decode_request, failure, require_caller, response
from .calls import OPEN_TELEMETRY_SDK, continue_in_open_telemetry, running
from .channel import BATCH, BEGUN, CRASH, HELLO, REQUEST, RUNNING, TURNS, U32, VERSION, Channel, Closed, frame, sized, text
from .errors import Error
from .loading import Handler, LoadError, describe, load
from .logs import forward_logs

_log = logging.getLogger("troupe")
_read_size = U32.unpack_from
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
        self._decode_member = decode_request if handler.convert_member is None else self._decode_typed_member
        self._loop = None if handler.is_loop_tentative else handler.loop  # It also runs between requests.
        self._awaitable_type: Any = CoroutineType if handler.loop is None else Awaitable  # The first test is faster.

    def serve(self) -> None:
        """Ends with Closed."""
        channel = self._channel
        run_between_requests: Callable[..., float] | None = None
        turns, last_turn = 0, 0.0
        while True:
            if channel.waiting and monotonic_ns() - channel.received_ns > _POLL_PERIOD_NS:
                channel.poll()
            if self._loop is not None:
                if run_between_requests is None:
                    from . import event_loop
                    run_between_requests = event_loop.run_between_requests
                last_turn = run_between_requests(self._loop, channel, last_turn)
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
            self.run(requests, kind == BATCH)
            channel.status[RUNNING] = 0
            running.requests = ()
            if channel.cancelled:
                channel.cancelled = {later for later in channel.cancelled if later > last_id}

    def run(self, requests: list[tuple[int, bytes]], is_batch: bool) -> None:
        """Sends an answer for each id and body."""
        single = self._handler.single
        if single is None or (is_batch and self._handler.batch is not None):
            return self._run_batch(requests)
        for request in requests:
            self._channel.send(self._run(single, request))

    def _run(self, function: Any, request: tuple[int, bytes]) -> bytes:
        running.requests = (request,)
        identifier, body = request
        try:
            require_caller(self._channel, identifier, body)
            value, has_tensors = decode_request(body)
            return response(self._channel, identifier, self._call(function, value), has_tensors)
        except Exception as error:
            return failure(identifier, error)

    def _call(self, function: Callable[[Any], Any], argument: Any) -> Any:
        """The function is called while no loop runs, since a plain wrapper of an `async def` may use `asyncio.run`."""
        detach = continue_in_open_telemetry() if OPEN_TELEMETRY_SDK in sys.modules else None
        try:
            result = function(argument)
            return self._await(result) if isinstance(result, self._awaitable_type) else result
        finally:
            if detach is not None:
                detach()

    def _await(self, result: Awaitable[Any]) -> Any:
        if self._loop is None:
            from .event_loop import event_loop
            self._loop = self._handler.loop or event_loop()
        return self._loop.run_until_complete(result)

    def _run_batch(self, requests: list[tuple[int, bytes]]) -> None:
        members = []
        for identifier, body in requests:
            try:
                members.append(_Member(identifier, body, *self._decode_member(body)))
            except Exception as error:
                self._channel.send(failure(identifier, error))
        self._run_members(members)

    def _run_members(self, candidates: list[_Member]) -> None:
        members = []
        for member in candidates:
            try:
                require_caller(self._channel, member.id, member.body)
                members.append(member)
            except Error as error:
                self._channel.send(failure(member.id, error))
        if not members:
            return
        running.requests = [(member.id, member.body) for member in members]
        results = self._results(members)
        if results is not None:
            self._channel.send(b"".join([self._answer(member, result) for member, result in zip(members, results)]))
            return
        # The handler may have changed the values, so they are decoded anew.
        requests = [(member.id, member.body) for member in members]
        self._run_batch(requests[:len(requests) // 2])
        self._run_batch(requests[len(requests) // 2:])

    def _decode_typed_member(self, body: bytes) -> tuple[Any, bool]:
        assert self._handler.convert_member is not None
        value, has_tensors = decode_request(body)
        return self._handler.convert_member(value), has_tensors

    def _results(self, members: list[_Member]) -> Sequence[Any] | None:
        """One value or exception for each member. `None` means that the batch has failed and must be split."""
        assert self._handler.batch is not None
        try:
            results = self._call(self._handler.batch, [member.value for member in members])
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
            return failure(member.id, result)
        try:
            return response(self._channel, member.id, result, member.has_tensors)
        except Exception as error:
            return failure(member.id, error)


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


def _hello(channel: Channel, handler: Handler) -> bytes:
    flags = (handler.batch is not None) | handler.streams << 1 | handler.is_concurrent << 2
    try:
        schemas = payload.to_json({"version": channel.version, **handler.schemas})
        if len(schemas) > channel.max_message_bytes:
            raise ValueError("they are larger than isolation.max_message_bytes")
    except (TypeError, ValueError) as error:
        _log.warning("the schemas of the handler are left out of OpenAPI: %s", error)
        schemas = b""
    return frame(HELLO, 0, U32.pack(VERSION) + text(payload.TYPE) * 2 + bytes([flags]) + sized(b"") + sized(schemas))


def _prepare(channel: Channel, arguments: Sequence[str], options: Sequence[str]) -> Callable[[], None]:
    """Loads the handler and says hello. Returns the function that serves."""
    if "concurrent" in options:
        from .event_loop import event_loop
        event_loop()  # The module may ask for it.
    handler = load(arguments[0], arguments[1:], "typed" in options, "concurrent" in options)
    serve = Worker(channel, handler).serve
    if handler.is_concurrent and handler.single is not None:
        from .concurrent_worker import ConcurrentWorker
        serve = ConcurrentWorker(channel, handler.single, handler.loop).serve
    channel.send(_hello(channel, handler))
    return serve


def _report_crash(channel: Channel, activity: str, error: BaseException) -> None:
    """The node shows the reason only to operators."""
    if not isinstance(error, LoadError):
        _log.error(activity, exc_info=error)
    channel.send(frame(CRASH, channel.status[RUNNING], text(f"{activity}: {describe(error)}")))


def main(arguments: Sequence[str]) -> int:
    """Serves until the node closes the socket. Returns the exit code."""
    if os.environ.pop("TROUPE_WORKER", None) is None or not arguments:
        print("A node starts this program. Try: troupe serve model.py:Scorer --name scorer", file=sys.stderr)
        return 2
    options = os.environ.pop("TROUPE_HANDLER", "").split()
    running.hides_exceptions = "show_exceptions" not in options
    _outlive_sigterm()
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True, errors="backslashreplace")
    with contextlib.suppress(Closed):
        channel = running.channel = Channel()
        forward_logs(channel)
        activity = f"{arguments[0]} cannot be loaded"
        try:
            serve = _prepare(channel, arguments, options)
            activity = f"{arguments[0]} has ended"
            serve()
        except BaseException as error:
            if isinstance(error, Closed) or channel.is_forked:
                raise
            _report_crash(channel, activity, error)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
