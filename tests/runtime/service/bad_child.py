"""A worker that is written from docs/reference/worker-protocol.md alone, and breaks it as each request says."""
import mmap
import os
import signal
import struct
import sys
import tempfile
import time


def text(value):
    return struct.pack("<I", len(value)) + value


def frame(kind, number, body):
    return struct.pack("<IB3sQ", len(body), kind, b"TRP", number) + body + b"END\n"


def call_to_nobody():
    return frame(10, 1, text(b"nobody") + text(b"bytes") * 2 + bytes(46) + text(b"") * 4)


def payload_of(body):
    offset = 46
    for _ in range(3):
        offset += 4 + struct.unpack_from("<I", body, offset)[0]
    return body[offset + 5:offset + 5 + struct.unpack_from("<I", body, offset + 1)[0]]


def misbehave(order, number):
    if order == b"garbage":
        os.write(3, b"this is not a frame at all")
    elif order == b"gigabytes":
        os.write(3, struct.pack("<IB3sQ", 4_000_000_000, 5, b"TRP", number))
        while True:
            os.write(3, bytes(1 << 20))
    elif order in (b"half", b"half and exit"):
        os.write(3, frame(5, number, text(b"0123456789"))[:22])
        if order == b"half and exit":
            os._exit(0)
    elif order == b"unasked":
        os.write(3, frame(5, number + 1, text(b"")))
    elif order == b"close":
        os.close(3)
    elif order == b"fork and exit":
        if os.fork() != 0:
            os._exit(3)
    elif order == b"leak":
        leaked = []
        while True:
            leaked.append(b"x" * (1 << 20))
    elif order == b"leak shared":
        leaked = []
        while True:
            leaked.append(mmap.mmap(-1, 1 << 20))
            leaked[-1].write(b"x" * (1 << 20))
    elif order == b"calls":
        while True:
            os.write(3, call_to_nobody() * 1000)
    else:
        return
    signal.pause()


def main(mode="", marker=""):
    if mode == "import" or os.path.exists(marker):
        import no_such_module  # noqa: F401
    if mode == "mute":
        signal.pause()
    if mode == "calls":
        os.write(3, call_to_nobody())
    page = mmap.mmap(4, 16384)
    os.write(3, frame(2, 0, struct.pack("<I", 2 if mode == "future" else 1) + text(b"bytes") * 2 + b"\0" + text(b"")))
    stream = open(3, "rb", closefd=False)
    while header := stream.read(16):
        size, kind, _, number = struct.unpack("<IB3sQ", header)
        body = stream.read(size + 4)
        if kind != 3:
            continue
        struct.pack_into("<QQ", page, 0, number, number)
        order = payload_of(body)
        if order == b"map":
            # TMPDIR may be in memory. The node looks at a busy process every 20 ms.
            with tempfile.TemporaryFile(dir="/var/tmp") as file:
                file.truncate(96 << 20)
                with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as table:
                    table.find(b"x")
                    time.sleep(0.2)
        if order == b"print":
            print("a line for the log", flush=True)
            sys.stdout.buffer.write(b"y" * (20 << 20))
            sys.stdout.flush()
        if order == b"half":
            struct.pack_into("<Q", page, 0, 0)
        misbehave(order, number)
        struct.pack_into("<Q", page, 0, 0)
        os.write(3, frame(5, number, text(order)))


main(*sys.argv[1:])
