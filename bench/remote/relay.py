"""A distant link on loopback: a TCP relay that delays each direction, and has no limit on the bandwidth."""
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from queue import SimpleQueue

LOOPBACK = "127.0.0.1"
DELAY_SECONDS = 0.00125

Chunks = SimpleQueue[tuple[float, bytes]]  # each with the time at which it is due; an empty one is the end


def write_when_due(chunks: Chunks, destination: socket.socket) -> None:
    with suppress(OSError):
        for due, chunk in iter(chunks.get, None):
            if (remaining := due - time.monotonic()) > 0:
                time.sleep(remaining)
            if not chunk:
                return destination.shutdown(socket.SHUT_WR)
            destination.sendall(chunk)


def forward(source: socket.socket, destination: socket.socket) -> None:
    """The queue needs no bound, since each workload bounds what it has in flight."""
    destination.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    chunks: Chunks = SimpleQueue()
    writer = threading.Thread(target=write_when_due, args=(chunks, destination), daemon=True)
    writer.start()
    buffer = memoryview(bytearray(1 << 20))
    with suppress(OSError):
        while size := source.recv_into(buffer):
            chunks.put((time.monotonic() + DELAY_SECONDS, bytes(buffer[:size])))
    chunks.put((0, b""))
    writer.join()


def connect(accepted: socket.socket, port: int) -> None:
    with accepted, suppress(OSError), socket.create_connection((LOOPBACK, port)) as connected:
        way_back = threading.Thread(target=forward, args=(connected, accepted), daemon=True)
        way_back.start()
        forward(accepted, connected)
        way_back.join()


def accept_all(listener: socket.socket, port: int) -> None:
    with suppress(OSError):
        while True:
            threading.Thread(target=connect, args=(listener.accept()[0], port), daemon=True).start()


@contextmanager
def relay_to(port: int) -> Iterator[int]:
    """Yields the port of a relay to that port of loopback."""
    with socket.create_server((LOOPBACK, 0)) as listener:
        threading.Thread(target=accept_all, args=(listener, port), daemon=True).start()
        try:
            yield listener.getsockname()[1]
        finally:
            listener.shutdown(socket.SHUT_RDWR)  # Unlike close, this ends a waiting accept.
