"""A response with a status, headers and a content type of the handler's choice."""
from __future__ import annotations

import re
from typing import Any, Iterable, Mapping

from . import payload
from .errors import Error

_STATUS = ":status"  # No header of HTTP has this name, so it marks the payload of a reply.
_MAX_HEAD_BYTES = 16 << 10
_NODE_HEADERS = "content-length|transfer-encoding|connection|x-request-id|traceparent|troupe-.*"


class Reply:
    """A handler returns it, or yields it as the first item of a stream.

    `body` is any value that a handler may return, and `None` means no body. With a `content_type`, a `str` is sent as
    UTF-8 and not as JSON. `headers` is a mapping, or pairs if a name is repeated. A reply counts as a success, so
    `status` is 200 to 499: a failure is an `Error`.
    """

    def __init__(self, body: Any = None, status: int = 200, *, content_type: str = "",
                 headers: Mapping[str, object] | Iterable[tuple[str, object]] = ()) -> None:
        self.body = body
        self.status = int(status)
        self.headers: dict[str, str] = {}  # in lower case; the values of a repeated name are lines
        for name, value in headers.items() if isinstance(headers, Mapping) else headers:
            name, line = name.lower(), _line(name, str(value))
            self.headers[name] = f"{self.headers[name]}\n{line}" if name in self.headers else line
        named_type = self.headers.pop("content-type", "")
        self.content_type = content_type or named_type

    def __repr__(self) -> str:
        return f"Reply({self.body!r}, status={self.status}, content_type={self.content_type!r}, headers={self.headers})"


def _line(name: str, value: str) -> str:
    if not (value.isascii() and value.isprintable()):
        raise ValueError(f"the header {name} must be one line of ASCII; encode it, as with urllib.parse.quote")
    return value


def encode_head(reply: Reply) -> bytes:
    """The fields that follow the body in a payload. Raises ValueError."""
    if not 200 <= reply.status <= 499:
        raise ValueError("the status of a Reply is 200 to 499; raise troupe.Error for a failure, so that the node counts it")
    if reply.status in (204, 304) and reply.body is not None:
        raise ValueError(f"a Reply with the status {reply.status} has no body")
    for name in reply.headers:
        if not re.fullmatch(r"[\w.-]+", name, re.ASCII) or re.fullmatch(_NODE_HEADERS, name.lower()):
            raise ValueError(f"a handler cannot set the header {name!r}")
    if "access-control-allow-origin" in reply.headers:
        raise ValueError("a handler cannot set Access-Control-Allow-Origin; start the node with --allow-origin")
    head = payload.encode_head({_STATUS: str(reply.status), **reply.headers}, _line("Content-Type", reply.content_type))
    if len(head) > _MAX_HEAD_BYTES:
        raise ValueError("the headers of a Reply have 16 KiB at most")
    return head


def encode(reply: Reply, as_tensors: bool) -> bytes:
    body = reply.body.encode() if reply.content_type and isinstance(reply.body, str) else reply.body
    return (b"" if body is None else payload.encode(body, as_tensors)) + encode_head(reply)


def decode(content: bytes) -> Reply:
    """Any response is read as a reply."""
    headers = payload.headers_of(memoryview(content))
    reply = Reply(payload.decode(content, False)[0], status=int(headers.pop(_STATUS, 200)),
                  content_type=payload.content_type_of(memoryview(content)))
    reply.headers = headers
    return reply


def refusal(status: int, body: object, retry_after: float = 0) -> Error:
    return Error("rate_limited" if status == 429 else "bad_input",
                 f"the handler has answered with the status {status}: {str(body)[:1000]}", retry_after)


def value_of(reply: Reply) -> Any:
    """For callers that see no status, and must not take a refusal for a result."""
    if reply.status >= 300:
        raise refusal(reply.status, reply.body)
    return reply.body
