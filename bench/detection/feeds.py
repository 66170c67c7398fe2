"""Measures the records per processor second of `troupe node` for NetFlow on loopback and for a followed log."""
import argparse
import json
import os
import pathlib
import re
import socket
import statistics
import struct
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable
from typing import Any

from speed import records

FLOWS = 150_000
DATAGRAM_FLOWS = 15


class Node:
    def __init__(self, troupe: str, folder: pathlib.Path, setting: str) -> None:
        output = folder / "output"
        with output.open("wb") as file:
            self.process = subprocess.Popen([troupe, "node", "--set", "http.port=0", "--set", setting], cwd=folder,
                                            env={**os.environ, "XDG_STATE_HOME": str(folder)}, stdout=file, stderr=file)
        while not (found := re.search(r"listens on (http://\S+)\s", output.read_text())):
            if self.process.poll() is not None:
                raise SystemExit(output.read_text())
            time.sleep(0.1)
        self.url = found[1]
        self.login = {"Authorization": "Bearer " + (folder / "troupe/token").read_text().strip()}

    def threats(self) -> Any:
        request = urllib.request.Request(f"{self.url}/v1/threats", headers=self.login)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return json.load(response)

    def seconds(self) -> float:
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def datagram(first: int) -> bytes:
    """NetFlow 5 with both directions of connections between 5,000 clients and 47 servers, 1,000 a second."""
    parts = [struct.pack(">HH4I4x", 5, 2 * DATAGRAM_FLOWS, 2000, 1_700_000_000 + first // 1000, 0, 2 * first)]
    for i in range(first, first + DATAGRAM_FLOWS):
        ends = (0x0A000000 + i % 5000, 32768 + i % 28000), (0x0A010000 + i % 47, 80)
        for source, target in ends, ends[::-1]:
            parts.append(struct.pack(">II8x4I2HxBB9x", source[0], target[0], 10, 500 + i % 900, i % 1000, i % 1000 + 200,
                                     source[1], target[1], 0x1B, 6))
    return b"".join(parts)


def export(node: Node, flows: int, rate: int) -> None:
    datagrams = [datagram(first) for first in range(0, flows, DATAGRAM_FLOWS)]
    with socket.socket(type=socket.SOCK_DGRAM) as exporter:
        exporter.connect(("127.0.0.1", int(node.threats()["inputs"][0].split(":")[1])))
        start = time.monotonic()
        for index in range(0, len(datagrams), 10):
            time.sleep(max(0.0, start + index * DATAGRAM_FLOWS / rate - time.monotonic()))
            for each in datagrams[index:index + 10]:
                exporter.send(each)


def write_log(folder: pathlib.Path) -> None:
    (folder / "whole").write_bytes(b"".join(records(FLOWS)))
    (folder / "whole").rename(folder / "conn.log")


def measure(troupe: str, setting: str, flows: int, feed: Callable[[Node, pathlib.Path], None]) -> float:
    with tempfile.TemporaryDirectory() as folder:
        node = Node(troupe, pathlib.Path(folder), setting)
        try:
            time.sleep(1.5)
            before = node.seconds()
            feed(node, pathlib.Path(folder))
            deadline = time.monotonic() + 120
            while (report := node.threats())["records"] + report["dropped"]["overrun"] * DATAGRAM_FLOWS < flows:
                if time.monotonic() > deadline:
                    raise SystemExit(f"the node has only {report['records']} flows, and has dropped {report['dropped']}")
                time.sleep(0.5)
            return float(report["records"] / (node.seconds() - before))
        finally:
            node.process.kill()
            node.process.wait()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="*", default=["build/release/bin/troupe"], help="They take turns.")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--only", default="", help="a part of the titles")
    arguments = parser.parse_args()
    cases: list[tuple[str, str, int, Callable[[Node, pathlib.Path], None]]] = [
        ("NetFlow, 20,000 flows a second", "detection.netflow=0", FLOWS, lambda node, _: export(node, FLOWS, 20_000)),
        ("NetFlow, 3,000 flows a second", "detection.netflow=0", 21_000, lambda node, _: export(node, 21_000, 3_000)),
        ("followed conn.log", "detection.logs=[conn.log]", FLOWS, lambda _, folder: write_log(folder))]
    for title, setting, flows, feed in (case for case in cases if arguments.only in case[0]):
        rounds = [[measure(os.path.abspath(troupe), setting, flows, feed) for troupe in arguments.programs]
                  for _ in range(arguments.runs)]
        for troupe, rates in zip(arguments.programs, zip(*rounds)):
            print(f"{title}: {statistics.median(rates):,.0f} ({min(rates):,.0f} to {max(rates):,.0f}) by {troupe}")


if __name__ == "__main__":
    main()
