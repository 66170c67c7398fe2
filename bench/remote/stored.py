"""Measures stored entities of one member beside the bare database."""
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from pair import Process
from shared import print_rows

# The command of remote-stored, and the title.
STORED_WORKLOADS = {
    "stored_calls": ("calls", "calls, 256 entities"),
    "stored_sends": ("sends", "sends of handles, 256 entities"),
    "stored_outbox": ("outbox", "sends of outboxes, 256 entities"),
    "stored_hot_calls": ("hot_calls", "64 calls, one entity with `pipelined_commits`"),
    "stored_hot_sends": ("hot_sends", "sends, one entity with `pipelined_commits`"),
    "stored_bare": ("bare", "bare SQLite: 256 rows in each commit"),
}
ENTITIES, MESSAGES = 256, 16_384


def start_stored(programs: Path, cleanup: ExitStack, wrapper: list[str]) -> Process:
    """Its files are beside the programs, since a temporary folder may be in memory."""
    folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(dir=programs.parent, prefix="stored-")))
    process = Process("member", [*wrapper, str(programs / "remote-stored")], folder, cleanup)
    process.query("calls", ENTITIES)  # The first call to an entity claims it.
    return process


def print_stored(names: list[str], programs: Path, rounds: int) -> None:
    results: dict[str, list[tuple[float, float, float]]] = {name: [] for name in names}
    with ExitStack() as cleanup:
        process = start_stored(programs, cleanup, [])
        for name in names:
            process.query(STORED_WORKLOADS[name][0], MESSAGES // 8)
        for name in names * rounds:
            processor_start, start = process.processor_seconds(), time.monotonic()
            (requests,) = process.query(STORED_WORKLOADS[name][0], MESSAGES)
            rate = MESSAGES / (time.monotonic() - start)
            processor_us = (process.processor_seconds() - processor_start) / MESSAGES * 1e6
            results[name].append((rate, processor_us, requests / MESSAGES))
            print(f"remote: {name}: {rate:,.0f}/s", file=sys.stderr)
    medians = {name: [median(column) for column in zip(*measured)] for name, measured in results.items()}
    print_rows(["stored on SQLite", "rate", "processor time", "commits for one message"],
               [[STORED_WORKLOADS[name][1], f"{rate:,.0f}/s", f"{processor_us:.1f} us", f"{commits:.3f}"]
                for name, (rate, processor_us, commits) in medians.items()])
