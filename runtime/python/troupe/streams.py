"""Sends what a generator yields: as chunks, or as one list or one run of bytes to a caller that reads no stream."""
from __future__ import annotations

import contextlib
from typing import Any, AsyncGenerator, Generator

from . import payload, replies
from .calls import context, running
from .channel import CHUNK, frame, sized
from .errors import Error
from .replies import Reply

_BYTES = bytes, bytearray, memoryview


class _Stream:
    """That of the running request. Each chunk costs a credit, which the node gives back as its client reads.

    The first chunk decides whether the node frames values of JSON, or sends raw bytes. It also has the head of a Reply.
    """

    def __init__(self) -> None:
        self._context = context()
        self._channel = self._context._channel
        self._id = self._context._requests[0][0]
        credit = self._context._first_credit()
        self._collected = bytearray() if credit is None else None
        self._channel.credits[self._id] = 1 if credit is None else credit
        self._head = b""
        self._chunks = 0
        self._is_raw = self._is_one_document = self._is_complete = self._needs_no_body = False

    def has_credit(self) -> bool:
        return self._channel.credits[self._id] > 0

    def require_reader(self) -> None:
        if self._context.cancelled():
            raise Error("cancelled", "the caller reads the stream no more")
        if self._context.remaining() <= 0:
            raise Error("deadline_exceeded", "the stream has not ended by its deadline")

    def wait_for_credit(self) -> None:
        self.require_reader()
        while not self.has_credit():
            self._channel.wait(self._context.remaining())
            self.require_reader()

    def send(self, item: Any) -> None:
        if isinstance(item, Exception):
            raise item
        if self._is_complete:
            raise ValueError("a Reply with a value of JSON, or with the status 204 or 304, is the whole response")
        if isinstance(item, Reply):
            item = self._begin(item)
            if item is None:
                return
        content = self._content_of(item)
        self._chunks += 1
        if self._collected is not None:
            self._collected += content if self._is_raw else content + b","
            self._require_room(len(self._collected), "the list of all that the handler yields")
            return
        content, self._head = self._as_payload(content), b""
        self._require_room(len(content), "a chunk")
        self._channel.credits[self._id] -= 1
        self._channel.send(frame(CHUNK, self._id, sized(content)))

    def response(self) -> payload.Encoded:
        if self._collected is None or (self._needs_no_body and not self._chunks):
            return payload.Encoded(self._head)
        return self._as_payload(bytes(self._collected) if self._is_raw else b"".join((b"[", self._collected[:-1], b"]")))

    def close(self) -> None:
        del self._channel.credits[self._id]

    def _begin(self, reply: Reply) -> Any:
        """Returns the first chunk, or `None` if the reply leaves the format to the next item."""
        if self._chunks or self._head:
            raise ValueError("only the first item of a stream may be a Reply")
        self._head = replies.encode_head(reply)
        self._is_raw = reply.body is not None or bool(reply.content_type)
        if reply.body is None:
            self._is_complete = reply.status in (204, 304)
            self._needs_no_body = reply.status == 204 or reply.status >= 300
            return b"" if self._is_raw and not self._is_complete else None
        if isinstance(reply.body, _BYTES) or (reply.content_type and isinstance(reply.body, str)):
            return reply.body
        self._is_one_document = self._is_complete = True
        self._head += b"" if reply.content_type else payload.encode_head({}, "application/json")
        return payload.to_json(reply.body)

    def _content_of(self, item: Any) -> bytes:
        if not self._chunks and isinstance(item, _BYTES):
            self._is_raw = True
        try:
            if not self._is_raw:
                return payload.to_json(item)
            if not isinstance(item, (str, *_BYTES)):
                raise TypeError(f"a stream of bytes takes bytes and str, not {type(item).__name__}")
            return item.encode() if isinstance(item, str) else bytes(item)
        except (TypeError, ValueError) as error:
            raise ValueError(f"what the handler has yielded cannot be sent: {error}") from error

    def _as_payload(self, content: bytes) -> payload.Encoded:
        is_json = self._is_one_document or not self._is_raw
        body = payload.Encoded.of_json(content) if is_json else payload.encode(content, False)
        return payload.Encoded(body + self._head)

    def _require_room(self, size: int, subject: str) -> None:
        max_bytes = self._channel.max_message_bytes
        if size > max_bytes:
            raise Error("too_large", f"{subject} has more than the {max_bytes} bytes of isolation.max_message_bytes")


def _with_returned_reply(items: Generator[Any, None, Any]) -> Generator[Any, None, None]:
    """An early `return Reply(status=404)` must not become an empty stream with status 200."""
    while True:
        try:
            item = next(items)
        except StopIteration as end:
            yield from [end.value] if isinstance(end.value, Reply) else []
            return
        yield item


def send_all(items: Generator[Any, None, Any]) -> payload.Encoded:
    """Returns the response that ends the stream. The generator is closed in any case."""
    with contextlib.closing(_Stream()) as stream, contextlib.closing(items):
        for item in _with_returned_reply(items):
            stream.wait_for_credit()
            stream.send(item)
        return stream.response()


async def send_all_async(items: AsyncGenerator[Any, None]) -> payload.Encoded:
    """The same in a concurrent worker."""
    with contextlib.closing(_Stream()) as stream:
        try:
            async for item in items:
                if running.until is None:  # as in a test
                    stream.wait_for_credit()
                else:
                    await running.until(stream.has_credit)
                stream.send(item)
        finally:
            await items.aclose()
        return stream.response()
