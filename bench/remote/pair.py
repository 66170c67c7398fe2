"""Starts the server and the client of a system, and runs one round of a workload on them."""
import os
import select
import subprocess
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from relay import DELAY_SECONDS, relay_to
from shared import free_port
from systems import Endpoint, System

SMALL_SERVICE, LARGE_SERVICE, FIRST_KEY, KEYS = 0, 1, 2, 10_000
SMALL_BYTES, LARGE_BYTES = 64, 1_000_000
BURST, OPEN_BURSTS = 1000, 4
MAX_RESPONSE_SECONDS = 60
ROUND_TRIP_SECONDS = 2 * DELAY_SECONDS


class Workload(NamedTuple):
    title: str
    in_flight: int  # calls; 0 means sends
    first_receiver: int = SMALL_SERVICE
    receivers: int = 1
    payload_bytes: int = SMALL_BYTES
    background_bytes: int = 0  # of the calls in one more loop
    is_distant: bool = False


WORKLOADS = {
    "call": Workload("lone call", 1),
    "calls": Workload("64 calls, one service", 64),
    "calls_keys": Workload("64 calls, 10,000 keys", 64, FIRST_KEY, KEYS),
    "calls_hot_key": Workload("64 calls, one key", 64, FIRST_KEY),
    "sends": Workload("sends, one service", 0),
    "sends_key": Workload("sends, one key", 0, FIRST_KEY),
    "sends_keys": Workload("sends, 10,000 keys", 0, FIRST_KEY, KEYS),
    "large": Workload("4 calls of 1 MB", 4, LARGE_SERVICE, payload_bytes=LARGE_BYTES),
    "beside_large": Workload("lone call beside 1 MB", 1, background_bytes=LARGE_BYTES),
    "distant_call": Workload("distant: lone call", 1, is_distant=True),
    "distant_sends": Workload("distant: sends, one key", 0, FIRST_KEY, is_distant=True),
    "distant_large": Workload("distant: 4 calls of 1 MB", 4, LARGE_SERVICE, payload_bytes=LARGE_BYTES, is_distant=True),
}


class Round(NamedTuple):
    rate: float
    processor_us: float  # of both processes, for one message
    p50_us: float
    p99_us: float
    background_rate: float


class RunError(Exception):
    """A process has ended or hangs, or has not done its work."""


class Process:
    """It responds to each command with one line, and ends with its standard input."""

    def __init__(self, role: str, command: list[str], folder: Path, cleanup: ExitStack) -> None:
        self.role = role
        self.errors = cleanup.enter_context(tempfile.TemporaryFile())
        environment = os.environ | dict.fromkeys(("HOME", "XDG_STATE_HOME", "XDG_CONFIG_HOME"), str(folder))
        # Without a buffer, `select` sees each line that has not been read.
        self.process = subprocess.Popen(command, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=self.errors, cwd=folder, env=environment)
        cleanup.enter_context(self.process)
        cleanup.callback(self.process.kill)
        self.expect("ready")

    def failure(self, problem: str) -> RunError:
        self.errors.seek(0)
        return RunError(" ".join([f"the {self.role} {problem}", *self.errors.read(500).decode(errors="replace").split()]))

    def write(self, *words: str | int) -> None:
        assert self.process.stdin
        try:
            self.process.stdin.write(f"{' '.join(map(str, words))}\n".encode())
        except BrokenPipeError:
            raise self.failure("has ended.") from None

    def read(self) -> str:
        assert self.process.stdout
        if not select.select([self.process.stdout], [], [], MAX_RESPONSE_SECONDS)[0]:
            raise self.failure(f"has not responded in {MAX_RESPONSE_SECONDS} s.")
        if not (line := self.process.stdout.readline()):
            raise self.failure("has ended.")
        return line.decode(errors="replace").strip()

    def expect(self, response: str) -> None:
        if (line := self.read()) != response:
            raise self.failure(f"says '{line}'.")

    def execute(self, *words: str | int) -> None:
        self.write(*words)
        self.expect("done")

    def query(self, *words: str | int) -> list[float]:
        self.write(*words)
        line = self.read()
        try:
            return [float(word) for word in line.split(" ")]
        except ValueError:
            raise self.failure(f"says '{line}'.") from None

    def processor_seconds(self) -> float:
        """Linux derives the id of a process's clock in this way; Python lacks clock_getcpuclockid."""
        return time.clock_gettime((~self.process.pid << 3) | 2)


class Pair:
    """A server and its client. `wrapper` gives the words before the command of a role."""

    def __init__(self, system: System, folder: Path, cleanup: ExitStack, has_tls: bool = False, is_distant: bool = False,
                 wrapper: Callable[[str], list[str]] = lambda role: []) -> None:
        ports = {role: free_port() for role in ("server", "client")}
        # Each end has a relay, since Troupe and Pekko may also connect from the server to the client.
        advertised = {role: cleanup.enter_context(relay_to(port)) if is_distant else port for role, port in ports.items()}
        endpoints = [Endpoint(role, port, advertised[role], advertised["server"], folder if has_tls else None)
                     for role, port in ports.items()]
        self.server, self.client = (Process(end.role, [*wrapper(end.role), *system.command(end)], folder, cleanup)
                                    for end in endpoints)

    def processor_seconds(self) -> float:
        return self.server.processor_seconds() + self.client.processor_seconds()

    def send(self, traffic: tuple[int, int, int], count: int) -> None:
        """The flow control bypasses the link, so that it is the same for all systems."""
        for first in range(0, count, BURST):
            if first >= OPEN_BURSTS * BURST:
                self.server.query("await", first - (OPEN_BURSTS - 1) * BURST)
            self.client.execute("send", *traffic, first, min(BURST, count - first))

    def run(self, workload: Workload, count: int) -> Round:
        """Returns when the server has handled all messages, and checks its counts."""
        traffic = workload.first_receiver, workload.receivers, workload.payload_bytes
        p50_us = p99_us = background = 0.0
        self.server.execute("begin")
        processor_start, start = self.processor_seconds(), time.monotonic()
        if workload.in_flight:
            p50_us, p99_us, background = self.client.query("call", *traffic, 0, count, workload.in_flight,
                                                           workload.background_bytes)
        else:
            self.send(traffic, count)
        counts = [int(number) for number in self.server.query("await", count)]
        elapsed, processor_seconds = time.monotonic() - start, self.processor_seconds() - processor_start
        expected = [count + int(background), count * workload.payload_bytes + int(background) * workload.background_bytes,
                    min(count, workload.receivers) + (background > 0)]
        if counts != expected:
            raise RunError(f"the server counts {counts} messages, bytes and receivers, and not {expected}")
        if workload.is_distant and workload.in_flight and p50_us < ROUND_TRIP_SECONDS * 1e6:
            raise RunError("the calls have bypassed the relay")
        return Round(count / elapsed, processor_seconds / count * 1e6, p50_us, p99_us, background / elapsed)
