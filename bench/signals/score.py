#!/usr/bin/env python3
"""Scores the signals that `troupe discover --format dbc` finds in CAN logs against a DBC file for each.

Usage: score.py TROUPE LOG DBC [LOG DBC ...]    It needs cantools. docs/guides/signals.md has the method.
"""
import collections
import importlib
import json
import subprocess
import sys
from typing import Any, NamedTuple

MIN_MESSAGES = 20
cantools: Any = importlib.import_module("cantools")


class Signal(NamedTuple):
    bits: tuple[int, ...]  # by their DBC numbers, the most significant first
    is_signed: bool
    page: int | None


def signal_of(start: int, length: int, is_big: bool, is_signed: bool, page: int | None) -> Signal:
    bits = [((start ^ 7) + i) ^ 7 if is_big else start + length - 1 - i for i in range(length)]
    return Signal(tuple(bits), is_signed, page)


def signals_of(message: Any) -> list[Signal]:
    return [signal_of(s.start, s.length, s.byte_order == "big_endian", s.is_signed, page)
            for s in message.signals for page in s.multiplexer_ids or [None]]


def output_of(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode not in (0, 1):
        sys.exit(done.stderr)
    return done.stdout


def read_log(troupe: str, log: str) -> dict[int, list[bytes]]:
    frames = collections.defaultdict(list)
    for line in output_of(troupe, "messages", log).splitlines():
        message = json.loads(line)
        frames[int(message["group"].removeprefix("CAN/"), 16)].append(bytes.fromhex(message["hex"]))
    return frames


def varying_signals(message: Any, frames: list[bytes]) -> list[tuple[Signal, int, int]]:
    """Returns each signal that varies, with the bits that vary and those that are ever 1 in its messages."""
    numbers = {int.from_bytes(frame, "little") for frame in frames}
    selector = [bit for s in message.signals if s.is_multiplexer
                for bit in signal_of(s.start, s.length, s.byte_order == "big_endian", False, None).bits[::-1]]
    found = []
    for signal in signals_of(message):
        ones, zeros = 0, 0
        for number in numbers:
            if signal.page is None or signal.page == sum((number >> b & 1) << i for i, b in enumerate(selector)):
                ones, zeros = ones | number, zeros | ~number
        if any((ones & zeros) >> bit & 1 for bit in signal.bits):
            found.append((signal, ones & zeros, ones))
    return found


def read_truth(path: str, frames: dict[int, list[bytes]]) -> dict[int, list[tuple[Signal, int, int]]]:
    truth = {}
    for message in cantools.database.load_file(path, database_format="dbc", strict=False).messages:
        fitting = [frame for frame in frames.get(message.frame_id, []) if len(frame) == message.length]
        if len(fitting) >= MIN_MESSAGES:
            truth[message.frame_id] = varying_signals(message, fitting)
    return truth


def score(truth: dict[int, list[tuple[Signal, int, int]]], found: dict[int, list[Signal]]) -> collections.Counter[str]:
    counts: collections.Counter[str] = collections.Counter()
    for identifier, signals in truth.items():
        for signal, varying, ones in signals:
            def core(s: Signal) -> list[int]:
                return [bit for bit in s.bits if varying >> bit & 1]

            def has_negatives(s: Signal) -> bool:
                return s.is_signed and len(s.bits) > 1 and ones >> s.bits[0] & 1 == 1

            alike = [s for s in found.get(identifier, [])
                     if s.page == signal.page and core(s) == core(signal) and has_negatives(s) == has_negatives(signal)]
            counts.update(signals=1, exact=any(s.bits == signal.bits for s in alike), same_varying_bits=bool(alike))
    return counts


def main() -> None:
    if len(sys.argv) < 4 or len(sys.argv) % 2 != 0:
        sys.exit(__doc__)
    troupe = sys.argv[1]
    total: collections.Counter[str] = collections.Counter()
    for log, dbc in zip(sys.argv[2::2], sys.argv[3::2]):
        written = cantools.database.load_string(output_of(troupe, "discover", "--format", "dbc", log), "dbc")
        counts = score(read_truth(dbc, read_log(troupe, log)), {m.frame_id: signals_of(m) for m in written.messages})
        print(log, dict(counts))
        total.update(counts)
    print("all", dict(total))


if __name__ == "__main__":
    main()
