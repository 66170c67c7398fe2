"""The one event loop of a handler's module, constructor, setup steps and calls. Plain handlers never import this."""
from __future__ import annotations

import asyncio
import contextlib
import gc
import inspect
import logging
import os
import time
import warnings
from typing import Any, Callable

from .channel import Channel

_TURN_SECONDS = 0.001  # A run of the loop costs as much as a small request, so quick requests share one.

_loop: asyncio.AbstractEventLoop | None = None


def _is_usable(loop: asyncio.AbstractEventLoop | None) -> bool:
    """The handler may have closed it, or given it to a thread."""
    return loop is not None and not loop.is_closed() and not loop.is_running()


def event_loop() -> asyncio.AbstractEventLoop:
    """Adopts the current loop, to which the handler may have bound objects. After `asyncio.run` it restores the last."""
    global _loop
    current = None
    with warnings.catch_warnings(), contextlib.suppress(RuntimeError):  # There is none.
        warnings.simplefilter("ignore", DeprecationWarning)
        current = asyncio.get_event_loop()
    _loop = next(filter(_is_usable, (current, _loop)), None) or asyncio.new_event_loop()
    asyncio.set_event_loop(_loop)
    return _loop


def run_inside(function: Callable[[], Any]) -> Any:
    """Calls a plain or an async function while the loop runs."""
    async def run() -> Any:
        result = function()
        return await result if inspect.iscoroutine(result) else result

    return event_loop().run_until_complete(run())


def construct(constructor: Callable[[], Any]) -> Any:
    """`asyncio.run` needs a loop that stands still, and aiohttp one that runs. Only a try shows which it is."""
    loop = event_loop()
    earlier_tasks = asyncio.all_tasks(loop)
    try:
        return constructor()
    except RuntimeError as error:
        if "no running event loop" not in str(error):  # Python has no type for it.
            raise
    logging.getLogger("troupe").info("the constructor needs a running event loop, so it runs again inside one; "
                                     "a method with @troupe.setup would run only once")
    cancel(asyncio.all_tasks(loop) - earlier_tasks)
    gc.collect()  # The first object may hold a model.
    return run_inside(constructor)


def cancel(tasks: set[asyncio.Task[Any]]) -> None:
    for task in tasks:
        task.cancel()
    if tasks:
        event_loop().run_until_complete(asyncio.wait(tasks, timeout=1))


def watch(loop: asyncio.AbstractEventLoop, channel: Channel, callback: Callable[[], None]) -> None:
    loop.add_reader(channel.fileno(), callback)
    os.set_blocking(channel.fileno(), True)  # uvloop changes that.


def run_between_requests(loop: asyncio.AbstractEventLoop, channel: Channel, last_turn: float) -> float:
    """Lets background tasks go on until a request waits, and for a turn if one always does. Returns the next `last_turn`."""
    if time.monotonic() - last_turn < _TURN_SECONDS:
        if not channel.waiting:
            channel.wait(_TURN_SECONDS)
            channel.poll()
        if channel.waiting:
            return last_turn
    elif channel.waiting:
        loop.run_until_complete(asyncio.sleep(0))
    while not channel.waiting:
        _run_until_frames(loop, channel)
    return time.monotonic()


def _run_until_frames(loop: asyncio.AbstractEventLoop, channel: Channel) -> None:
    """A task that calls a service reads from the socket itself."""
    woken = loop.create_future()  # A second `loop.stop` would end the next run of uvloop.

    def wake() -> None:
        if not woken.done():
            woken.set_result(None)

    watch(loop, channel, wake)
    channel.on_frames = wake
    loop.run_until_complete(woken)
    channel.on_frames = None
    loop.remove_reader(channel.fileno())
    channel.poll()
