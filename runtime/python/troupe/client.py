"""Calls the services of a node over HTTP."""
from __future__ import annotations

import contextlib
import ipaddress
import math
import select
import socket
import urllib.parse
from typing import TYPE_CHECKING, Any, Generator, Iterator, Mapping, NamedTuple

from . import payload, replies
from .errors import Error
from .uploads import Upload

if TYPE_CHECKING:
    import http.client

_JSON, _BYTES, _PROTOBUF = "application/json", "application/octet-stream", "application/x-protobuf"
_EVENTS = "text/event-stream"
_REPLY = "Troupe-Reply"  # "head" if the handler has chosen the status, and "body" if also the format
_GRACE_SECONDS = 1  # The node itself reports a deadline that has passed, and its answer needs time to arrive.


class Response(NamedTuple):
    value: Any
    version: str  # of the service, or empty if the node names none
    request_id: str  # under which the log of the node has the call


class Client:
    """Keeps its connections open, and may be used by several threads. It never sends a request twice.

    `url` is that of a node, and `token` is needed if the node does not listen on loopback.
    A token travels only by https, or to loopback.
    """

    def __init__(self, url: str = "http://127.0.0.1:8080", *, token: str | None = None) -> None:
        parts = urllib.parse.urlsplit(url)
        if parts.scheme not in ("http", "https") or not parts.hostname or "@" in parts.netloc or parts.query:
            raise ValueError("the URL of a node has the form http://HOST:PORT or https://HOST:PORT/PREFIX")
        token = (token or "").strip()
        if not (token.isascii() and token.isprintable()):
            raise ValueError("the token must be one line of ASCII")
        if token and parts.scheme == "http" and not _is_loopback(parts.hostname):
            raise ValueError("a token travels only by https, or to loopback; give the node http.certificate_file and "
                             "http.key_file, and name a CA of your own in the variable SSL_CERT_FILE")
        self._url = parts
        self._headers = {"Authorization": f"Bearer {token}"} if token else {}
        self._headers["Accept"] = f"{_EVENTS}, */*"
        self._idle: list[http.client.HTTPConnection] = []

    def call(self, service: str, request: Any, *, timeout: float | None = None,
             headers: Mapping[str, str] | None = None) -> Any:
        """Returns the value of the response, or raises Error. See `send`."""
        return self.send(service, request, timeout=timeout, headers=headers).value

    def send(self, service: str, request: Any, *, timeout: float | None = None,
             headers: Mapping[str, str] | None = None) -> Response:
        """Sends JSON values, bytes, an array or a dict of arrays. Raises Error, also if the node cannot be reached.

        `timeout` is the deadline in seconds. Without it the service has its own, and the client waits an hour at most.
        `headers` are such as Troupe-Version, X-Routing-Key, Troupe-Priority and traceparent.
        """
        with self._exchange(service, request, timeout, headers) as response:
            value = list(_chunks(response)) if _has_events(response) else _read_value(response)
        return Response(value, response.getheader("Troupe-Version", ""), response.getheader("X-Request-Id", ""))

    def stream(self, service: str, request: Any, *, timeout: float | None = None,
               headers: Mapping[str, str] | None = None) -> Generator[Any, None, None]:
        """Yields the chunks of a generator as they come, and any other response as one chunk. See `send`.

        The request is sent at the first `next`. A stream that breaks off raises Error, and `close` cancels it.
        """
        with self._exchange(service, request, timeout, headers) as response:
            if _has_own_bytes(response) and response.length is None:
                yield from iter(response.read1, b"")
            else:
                yield from _chunks(response) if _has_events(response) else [_read_value(response)]

    @contextlib.contextmanager
    def _exchange(self, service: str, request: Any, timeout: float | None,
                  headers: Mapping[str, str] | None) -> Iterator[http.client.HTTPResponse]:
        """Gives a response that is a success, which the block reads to its end."""
        import http.client  # It loads TLS, which a worker without a client can do without.
        path = f"{self._url.path.rstrip('/')}/v1/services/{urllib.parse.quote(service)}"
        if timeout is not None:
            if not 0 < timeout < math.inf:
                raise ValueError("the timeout must be a number of seconds above 0")
            path += f"?deadline_ms={math.ceil(timeout * 1000)}"
        content_type, body = _encode(request)
        connection = self._connection(3600 if timeout is None else timeout + _GRACE_SECONDS)
        try:
            connection.request("POST", path, body, {"Content-Type": content_type, **self._headers, **(headers or {})})
            response = connection.getresponse()
            is_success = response.status == 200 or (response.status < 300 and _REPLY in response.headers)
            with response:
                if is_success:
                    yield response
                content = response.read()
        except BaseException as error:
            connection.close()
            if isinstance(error, (OSError, http.client.HTTPException)):
                code = "deadline_exceeded" if isinstance(error, socket.timeout) else "unavailable"
                raise Error(code, f"there is no response from {self._url.netloc}: {error}") from error
            raise
        self._idle.append(connection)
        if not is_success:
            raise _error(response, content)

    def close(self) -> None:
        """Closes the connections that no call uses. The client stays usable."""
        idle, self._idle = self._idle, []
        for connection in idle:
            connection.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _connection(self, timeout: float) -> http.client.HTTPConnection:
        import http.client
        try:
            connection = self._idle.pop()
        except IndexError:
            kind = http.client.HTTPSConnection if self._url.scheme == "https" else http.client.HTTPConnection
            connection = kind(self._url.netloc)
        if connection.sock is not None and _is_readable(connection.sock):
            connection.close()  # The node has closed it meanwhile. The next request connects anew.
        connection.timeout = timeout
        if connection.sock is not None:
            connection.sock.settimeout(timeout)
        return connection


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def _is_readable(connection: socket.socket) -> bool:
    if not hasattr(select, "poll"):  # Windows
        return bool(select.select([connection], [], [], 0)[0])
    poller = select.poll()
    poller.register(connection, select.POLLIN)
    return bool(poller.poll(0))


def _encode(request: Any) -> tuple[str, bytes]:
    if isinstance(request, (bytes, bytearray, memoryview)):
        return request.content_type if isinstance(request, Upload) else _BYTES, bytes(request)
    if payload.has_tensors(request):
        return _PROTOBUF, payload.encode(request, True)
    return _JSON, payload.to_json(request)


def _has_own_bytes(response: http.client.HTTPResponse) -> bool:
    return response.getheader(_REPLY) == "body" and response.headers.get_content_type() != _JSON


def _has_events(response: http.client.HTTPResponse) -> bool:
    return response.headers.get_content_type() == _EVENTS and not _has_own_bytes(response)


def _read_value(response: http.client.HTTPResponse) -> Any:
    if response.status == 204:
        return None
    return _decode(_BYTES if _has_own_bytes(response) else response.headers.get_content_type(), response.read())


def _decode(content_type: str, content: bytes) -> Any:
    try:
        if content_type == _PROTOBUF:
            return payload.decode(content, False)[0]
        if content_type == _JSON:
            return payload.from_json(content)
        if content_type == _BYTES:
            return content
        raise ValueError(f"its type is {content_type}; check the URL of the node")
    except ValueError as error:
        raise Error("internal", f"the response cannot be read: {error}") from None


def _chunks(response: http.client.HTTPResponse) -> Iterator[Any]:
    """Reads the events as a node writes them, each with one line of JSON."""
    event = b""
    for line in response:
        key, _, content = line.partition(b":")
        if key == b"event":
            event = content.strip()
        if key != b"data" or not line.endswith(b"\n"):
            continue
        value = _decode(_JSON, content)
        if event == b"error":
            raise Error(value["error"]["code"], value["error"]["what"])
        if event == b"end":
            return
        yield value
    raise Error("unavailable", "the stream has broken off before its end")


def _error(response: http.client.HTTPResponse, content: bytes) -> Error:
    retry_after = response.getheader("Retry-After", "")
    seconds = float(retry_after) if retry_after.isdecimal() else 0
    if _REPLY in response.headers:
        return replies.refusal(response.status, content.decode(errors="replace"), seconds)
    try:
        fields = payload.from_json(content)["error"]
        error = Error(str(fields["code"]), fields["what"], seconds)
        error.may_have_run = response.getheader("Troupe-May-Have-Run") != "false"
        return error
    except (ValueError, KeyError, TypeError):
        return Error("unavailable", f"something other than a node has answered {response.status} {response.reason}", seconds)
