#!/usr/bin/env python3
"""Scores `troupe compare` on actions that are planted in real logs, and on the same logs without an action.

A log has one message in each line, as JSON with hex, direction, t, flow and message_type, and may be compressed with gzip.
An experiment takes 80 to 400 consecutive messages of a log, and cuts them into two recordings of similar length.
The action changes one byte that is constant in the messages of one type and size, and it repairs no checksum:

differs   All these messages of the second recording have another value.
moves     The byte takes changing values in up to three stretches of the second recording.
only in   One to three copies of such a message, with another value, are put into the second recording.

A candidate is right if it has at most 16 bytes, contains that byte, and shows a changed message as its example.
"""
import argparse
import collections
import gzip
import json
import pathlib
import random
import subprocess
import sys
import tempfile
from typing import Any, NamedTuple

Message = dict[str, Any]
ACTIONS = ("differs", "moves", "only in")
MIN_MESSAGES, MAX_MESSAGES, MIN_CARRIERS, MAX_WIDTH = 80, 400, 6, 16


class Experiment(NamedTuple):
    log: str
    rest: list[Message]
    action: list[Message]
    carriers: list[int]  # the messages of `action` that have the type and size
    offset: int


def read_log(path: pathlib.Path) -> list[Message]:
    data = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
    return [json.loads(line) for line in data.splitlines()]


def kind_of(message: Message) -> tuple[str, int]:
    return message["message_type"], len(message["hex"])


def draw(logs: dict[str, list[Message]], rng: random.Random) -> Experiment:
    for _ in range(1000):
        name = rng.choice(sorted(logs))
        count = rng.randint(MIN_MESSAGES, min(MAX_MESSAGES, len(logs[name])))
        start = rng.randint(0, len(logs[name]) - count)
        messages = [dict(message) for message in logs[name][start:start + count]]
        cut = round(count * rng.uniform(0.4, 0.6))
        halves = messages[:cut], messages[cut:]
        counts = [collections.Counter(map(kind_of, half)) for half in halves]
        kinds = sorted(kind for kind in counts[0] if min(half[kind] for half in counts) >= MIN_CARRIERS)
        if not kinds:
            continue
        kind = rng.choice(kinds)
        columns = zip(*(bytes.fromhex(message["hex"]) for message in messages if kind_of(message) == kind))
        if offsets := [offset for offset, column in enumerate(columns) if len(set(column)) == 1]:
            carriers = [index for index, message in enumerate(halves[1]) if kind_of(message) == kind]
            return Experiment(name, *halves, carriers, rng.choice(offsets))
    sys.exit(f"no log has {MIN_CARRIERS} messages of one type and size, with a constant byte, in both halves")


def plant(experiment: Experiment, action: str, rng: random.Random) -> set[str]:
    """Changes the second recording, and returns the changed messages."""
    messages, carriers = experiment.action, experiment.carriers

    def changed(index: int, bits: int) -> Message:
        data = bytearray.fromhex(messages[index]["hex"])
        data[experiment.offset] ^= bits
        return {**messages[index], "hex": data.hex()}

    bits = rng.choice([1 << rng.randrange(8), rng.randrange(1, 256)])
    if action == "only in":
        copies = {index: changed(index, bits) for index in rng.sample(carriers, rng.randint(1, 3))}
        for index in sorted(copies, reverse=True):
            messages.insert(index + 1, copies[index])
        return {message["hex"] for message in copies.values()}
    if action == "moves":
        length = max(2, len(carriers) // 10)
        starts = [rng.randint(1, len(carriers) - length) for _ in range(3)]
        carriers = sorted({index for start in starts for index in carriers[start:start + length]})
    for index in carriers:
        messages[index] = changed(index, rng.randrange(1, 256) if action == "moves" else bits)
    return {messages[index]["hex"] for index in carriers}


def compare(troupe: str, experiment: Experiment) -> tuple[bool, list[dict[str, Any]]]:
    """Returns whether the answer is called sure, and the first three candidates."""
    with tempfile.TemporaryDirectory() as folder:
        paths = [pathlib.Path(folder, name) for name in ("rest.jsonl", "action.jsonl")]
        for path, messages in zip(paths, (experiment.rest, experiment.action)):
            records = ({key: message[key] for key in ("hex", "direction", "t", "flow")} for message in messages)
            path.write_text("".join(json.dumps(record) + "\n" for record in records))
        done = subprocess.run([troupe, "compare", *map(str, paths), "--json"], capture_output=True, text=True, check=False)
    if done.returncode not in (0, 1):
        sys.exit(f"{experiment.log}: {done.stderr}")
    answer = json.loads(done.stdout)
    return answer.get("sure", done.returncode == 0), answer["differences"][:3]


def is_right(found: dict[str, Any], offset: int, planted: set[str]) -> bool:
    # A program that shows no example is judged by the position alone.
    return (0 <= offset - found["offset"] < found["width"] <= MAX_WIDTH
            and ("message" not in found or found["message"] in planted))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("troupe")
    parser.add_argument("logs", nargs="+", type=pathlib.Path)
    parser.add_argument("--seed", type=int, default=1, help="of the first experiment; each further one has the next")
    parser.add_argument("--count", type=int, default=200, help="experiments with an action, and as many without")
    options = parser.parse_args()
    logs = {str(path): log for path in options.logs if len(log := read_log(path)) >= MIN_MESSAGES}
    if not logs:
        parser.error(f"no log has {MIN_MESSAGES} messages")
    totals: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)
    for index in range(options.count):
        rng = random.Random(options.seed + index)
        experiment, action = draw(logs, rng), ACTIONS[index % len(ACTIONS)]
        planted = plant(experiment, action, rng)
        is_sure, candidates = compare(options.troupe, experiment)
        right = [is_right(found, experiment.offset, planted) for found in candidates]
        for row in (action, "all"):
            totals[row].update({"experiments": 1, "first": any(right[:1]), "among three": any(right),
                                "sure and right": is_sure and any(right[:1]),
                                "sure and wrong": is_sure and not any(right[:1])})
    false_answers = sum(compare(options.troupe, draw(logs, random.Random(options.seed + options.count + index)))[0]
                        for index in range(options.count))
    print(f"seed {options.seed}, {len(logs)} logs")
    for row in (*ACTIONS, "all"):
        print(f"{row:8}", ", ".join(f"{name} {count:d}" for name, count in totals[row].items()))
    print(f"without an action: {false_answers} of {options.count} are called sure")
    return int(false_answers > 0.05 * options.count)


if __name__ == "__main__":
    sys.exit(main())
