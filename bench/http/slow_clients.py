"""Holds connections to a node on loopback in a bad way. If the node closes one, another takes its place.

    slow_clients.py PORT KIND COUNT SECONDS

It prints a line when all are open.
"""
import contextlib
import socket
import sys
import time

HEAD = b" HTTP/1.1\r\nHost: 127.0.0.1\r\n"
# What a client sends first, and what it does on each visit.
KINDS = {
    "silent": (b"", lambda client: None),
    "half-request": (b"GET /metrics" + HEAD, lambda client: None),
    "slow-sender": (b"POST /v1/discover" + HEAD + b"Content-Length: 60000000\r\n\r\n", lambda client: client.send(b"x")),
    # The responses are much larger than the window of the client.
    "slow-reader": ((b"GET /page/style.css" + HEAD + b"\r\n") * 8, lambda client: client.recv(1)),
}
VISIT_SECONDS = 5.2  # The second visit comes just after the node's limit of 10 s.
TCP_ESTABLISHED = b"\1"


def hold(port, kind, count, seconds):
    opening, visit = KINDS[kind]

    def connect(index):
        client = socket.socket()
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
        # With only one address, the kernel would spend most of its time searching for a free port.
        client.bind((f"127.0.0.{2 + index % 100}", 0))
        client.connect(("127.0.0.1", port))
        client.sendall(opening)
        return client

    clients = [None] * count
    began = time.monotonic()
    for turn in range(count * int(3 + seconds / VISIT_SECONDS)):
        index = turn % count
        if index % 20 == 0:
            time.sleep(max(0, began + turn * VISIT_SECONDS / count - time.monotonic()))
        if turn == count:
            print("all are open", flush=True)
        if clients[index] and clients[index].getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == TCP_ESTABLISHED:
            with contextlib.suppress(ConnectionError):  # The next visit replaces it.
                visit(clients[index])
        else:
            clients[index] = connect(index)


if __name__ == "__main__":
    hold(int(sys.argv[1]), sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
