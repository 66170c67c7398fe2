"""Runs many requests of an `async def` at once, each as a task."""
from __future__ import annotations

import asyncio
import contextvars
import functools
import sys
from typing import Any, Callable

from .answers import decode_request, failure, require_caller, response
from .calls import OPEN_TELEMETRY_SDK, Context, continue_in_open_telemetry, running, task_context
from .channel import BEGUN, REQUEST, RUNNING, TURNS, U64, Channel
from .errors import Error
from .event_loop import watch


class ConcurrentWorker:
    """The node limits the open requests. A task is cancelled when its caller leaves or its deadline passes.

    The status page names a request only while its code runs, so that a hang or a crash is blamed on the right one.
    """

    def __init__(self, channel: Channel, function: Callable[[Any], Any], loop: asyncio.AbstractEventLoop) -> None:
        self._channel = channel
        self._function = function
        self._loop = loop
        self._variables = contextvars.copy_context()  # No request may inherit those of another.
        self._tasks: dict[int, asyncio.Task[None]] = {}
        self._interruptions: dict[int, Error] = {}
        self._conditions: dict[asyncio.Future[None], Callable[[], bool]] = {}
        self._dispatched_ns = 0
        self._crash: tuple[int, BaseException] | None = None

    def serve(self) -> None:
        """Ends with Closed."""
        running.until = self._until
        # Each step of a task passes `call_soon`, also that of a task which the handler has made.
        call_soon: Callable[..., asyncio.Handle] = self._loop.call_soon
        setattr(self._loop, "call_soon", functools.partial(call_soon, self._run_step))
        watch(self._loop, self._channel, self._receive)
        self._loop.call_soon(self._receive)
        self._loop.run_forever()
        self._channel.status[RUNNING], error = self._crash or (0, RuntimeError("the handler has stopped the event loop"))
        raise error

    def _run_step(self, callback: Callable[..., object], *arguments: object) -> None:
        channel, context = self._channel, task_context.get()
        channel.status[TURNS] += 1
        channel.status[RUNNING] = 0 if context is None else context._requests[0][0]
        try:
            callback(*arguments)
        except (SystemExit, KeyboardInterrupt) as error:
            self._end(channel.status[RUNNING], error)
        finally:
            channel.status[RUNNING] = 0
        if channel.received_ns != self._dispatched_ns:  # The handler has read from the socket, as for a blocking call.
            self._loop.call_soon(self._receive, context=self._variables)

    def _receive(self) -> None:
        try:
            self._channel.poll()
            self._dispatch()
        except BaseException as error:
            self._end(0, error)

    def _dispatch(self) -> None:
        channel = self._channel
        self._dispatched_ns = channel.received_ns
        while channel.waiting:
            kind, identifier, body = channel.waiting.popleft()
            if kind != REQUEST:
                raise ConnectionError(f"the node has sent a frame of the unexpected kind {kind}")
            token = task_context.set(Context(channel, [(identifier, body)]))
            self._tasks[identifier] = self._loop.create_task(self._run(identifier, body))
            task_context.reset(token)
        channel.cancelled = {identifier for identifier in channel.cancelled if identifier in self._tasks}
        for identifier in channel.cancelled:
            if identifier <= channel.status[BEGUN]:  # A later one finds out when it begins.
                self._interrupt(identifier, "cancelled", "the caller has withdrawn the request")
        for future, condition in self._conditions.items():
            if not future.done() and condition():
                future.set_result(None)

    async def _run(self, identifier: int, body: bytes) -> None:
        self._channel.status[BEGUN] = identifier
        timer = self._loop.call_at(U64.unpack_from(body)[0] / 1e9, self._interrupt, identifier,
                                   "deadline_exceeded", "the handler has not finished by the deadline")
        try:
            self._channel.send(await self._answer(identifier, body))
        except GeneratorExit:
            raise  # The process ends, and collects its open tasks.
        except BaseException as error:
            self._end(identifier, error)
        timer.cancel()
        del self._tasks[identifier]
        self._interruptions.pop(identifier, None)

    async def _answer(self, identifier: int, body: bytes) -> bytes:
        try:
            require_caller(self._channel, identifier, body)
            value, has_tensors = decode_request(body)
            if OPEN_TELEMETRY_SDK in sys.modules:
                continue_in_open_telemetry()  # It ends with the context variables of this task.
            return response(self._channel, identifier, await self._function(value), has_tensors)
        except asyncio.CancelledError as error:
            return failure(identifier, self._interruptions.get(identifier, error))
        except Exception as error:
            return failure(identifier, error)

    def _interrupt(self, identifier: int, code: str, reason: str) -> None:
        """Cancels only once, so that the handler can clean up."""
        if identifier not in self._interruptions:
            self._interruptions[identifier] = Error(code, reason)
            self._tasks[identifier].cancel()

    async def _until(self, condition: Callable[[], bool]) -> None:
        """Other tasks get a turn even if the condition holds, since a generator need not await anything."""
        if condition():
            return await asyncio.sleep(0)
        future = self._loop.create_future()
        self._conditions[future] = condition
        try:
            await future
        finally:
            del self._conditions[future]

    def _end(self, identifier: int, error: BaseException) -> None:
        self._crash = self._crash or (identifier, error)
        self._loop.stop()
