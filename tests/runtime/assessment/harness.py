"""Writes captures, starts servers on loopback, and runs the program that the variable TROUPE names."""
import json
import os
import socket
import struct
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))
from free_port import free_port  # noqa: E402, F401

ROOT = Path(__file__).resolve().parents[3]
TROUPE = os.environ.get("TROUPE", str(ROOT / "build/release/bin/troupe"))


def pcap(flows, tcp=True):
    """Each flow is its server's port and a list of (sender, bytes), in which the client is 0."""
    packets = []
    for index, (port, turns) in enumerate(flows):
        ports, sent = (40000 + index, port), [0, 0]
        handshake = [(0, b"", 0x02), (1, b"", 0x12)] if tcp else []
        for side, data, flags in handshake + [(*turn, 0x18) for turn in turns]:
            header = struct.pack(">HH", ports[side], ports[1 - side])
            header += (
                struct.pack(">IIBBHI", sent[side], sent[1 - side], 0x50, flags, 65535, 0)
                if tcp
                else struct.pack(">HH", 8 + len(data), 0)
            )
            sent[side] += len(data) or 1
            packets.append(
                struct.pack(
                    ">HHHHBBHII",
                    0x4500,
                    20 + len(header + data),
                    len(packets) % 65536,
                    0,
                    64,
                    6 if tcp else 17,
                    0,
                    0x7F000001 + side,
                    0x7F000002 - side,
                )
                + header
                + data
            )
    return struct.pack("<IHHiIII", 0xA1B2C3D4, 2, 4, 0, 0, 65535, 101) + b"".join(
        struct.pack("<IIII", *divmod(index * 10_000, 10**6), len(each), len(each)) + each
        for index, each in enumerate(packets)
    )


def is_listening(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


def found(group):
    return {point["check"] for point in group["assessment"]["points"]}


class Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {"PATH": os.environ["PATH"] + ":/usr/sbin", "HOME": str(self.folder)}

    def write(self, name, content):
        (self.folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())
        return self.folder / name

    def call(self, *command, code=0, **options):
        done = subprocess.run(
            list(map(str, command)),
            capture_output=True,
            text=True,
            timeout=200,
            cwd=self.folder,
            env=self.environment,
            **options,
        )
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def assess(self, *arguments):
        return json.loads(self.call(TROUPE, "assess", "--format=json", *arguments).stdout)["groups"]

    def start(self, is_ready, *command, **options):
        """Starts a server, waits until `is_ready` accepts its log, and returns the path of the log."""
        log = self.folder / f"{Path(command[0]).name}.log"
        with log.open("w") as output:
            process = subprocess.Popen(
                list(map(str, command)), stdout=output, stderr=output, cwd=self.folder, env=self.environment, **options
            )
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        deadline = time.monotonic() + 100
        while not is_ready(text := log.read_text(errors="replace")):
            self.assertTrue(process.poll() is None and time.monotonic() < deadline, text)
            time.sleep(0.05)
        return log
