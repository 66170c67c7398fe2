"""Ports for tests that run side by side."""
import atexit
import socket


def free_port() -> int:
    """Reserves a TCP port of 127.0.0.1 until this process ends, so that Linux gives it to no other test.

    A server that sets SO_REUSEADDR or SO_REUSEPORT can listen there. Without one, connections are refused.
    """
    reservation = socket.socket()
    atexit.register(reservation.close)
    reservation.bind(("127.0.0.1", 0))
    for option in (socket.SO_REUSEADDR, socket.SO_REUSEPORT):  # cpp-httplib, in llama-server, sets only the second.
        reservation.setsockopt(socket.SOL_SOCKET, option, 1)
    return int(reservation.getsockname()[1])
