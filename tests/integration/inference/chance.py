"""Measures how often `troupe locate` is sure: of readings that have nothing to do with a log, and of true ones.

unrelated  The logs are the beginnings of the real captures in data/discovery and data/discovery2 that have short messages
           and last from 20 s to 90 minutes. Each gets --count made-up columns of each shape, with 8 to 40 readings at even
           or uneven times.
true       The reported cases that have readings, and measured values of the labelled logs in data/field, read 5 to 20
           times with a usual or an odd factor. An answer is right if it equals the readings.

An answer is sure if its `confidence` is above 50 %, and a true one also needs a `p_value` below 1 %.
"""
import collections
import collections.abc
import gzip
import itertools
import json
import os
import pathlib
import random
import subprocess
import tempfile
import typing

import scoring

Record = dict[str, typing.Any]
MAX_MESSAGES = 120
MAX_MEAN_BYTES = 64

options = scoring.read_options(__doc__, 4)
DATA = options.shared / "data"
print("seed", options.seed)


def steps(rng: random.Random, count: int) -> list[float]:
    edges = rng.sample(range(1, count), rng.randint(1, 4))
    levels = [rng.random() for _ in range(len(edges) + 1)]
    return [levels[sum(edge <= index for edge in edges)] for index in range(count)]


def ramp(rng: random.Random, count: int) -> list[float]:
    bend = rng.choice([1, 1, 1, rng.uniform(0.5, 2)])
    return [(index / (count - 1)) ** bend for index in range(count)][::rng.choice([1, -1])]


def drift(rng: random.Random, count: int) -> list[float]:
    walk = list(itertools.accumulate(rng.gauss(0, count ** -0.5) for _ in range(count)))
    return rng.choice([walk, [total / count for total in itertools.accumulate(walk)]])


def on_and_off(rng: random.Random, count: int) -> list[float]:
    period = rng.randint(2, count // 3)
    edges = rng.choice([range(period, count, period), *(rng.sample(range(1, count), switches) for switches in (2, 2, 4))])
    return [sum(edge <= index for edge in edges) % 2 for index in range(count)]


SHAPES = {"steps": steps, "ramps": ramp, "drifts": drift, "on and off": on_and_off}


def displayed(rng: random.Random, course: list[float], shape: str) -> list[str]:
    """Scales a course as a display would show it. A load that is off shows exactly zero."""
    size = rng.choice([rng.uniform(5, 60), rng.uniform(100, 3000), rng.choice([10, 100, len(course) - 1])])
    base = 0 if shape == "on and off" else rng.choice([0, 20, rng.uniform(0, 3 * size)])
    noise, digits = rng.choice([0, 0, 0.003, 0.01]) * size, rng.choice([0, 1, 1, 2])
    if shape == "on and off" and rng.random() < 0.2:
        size, noise, digits = 1, 0, 0
    return [f"{base + size * value + (rng.gauss(0, noise) if value else 0):.{digits}f}" for value in course]


def locate(log: pathlib.Path, readings: pathlib.Path) -> dict[str, Record]:
    """Returns the first answer for each quantity, or an empty one."""
    done = subprocess.run([options.troupe, "locate", log, "--values", readings, "--json"], capture_output=True, text=True,
                          env={**os.environ, "TZ": "UTC"})
    assert done.returncode in (0, 1), done.stderr
    return {name: found[0] if found else {} for name, found in json.loads(done.stdout).items()}


def locate_columns(folder: pathlib.Path, messages: list[Record], columns: list[list[tuple[float, str]]]) -> list[Record]:
    log, readings = folder / "log.jsonl", folder / "readings.csv"
    unlabelled = ({key: entry[key] for key in ("hex", "direction", "t", "flow")} for entry in messages)
    log.write_text("".join(json.dumps(entry) + "\n" for entry in unlabelled))
    rows = (f"{time:.3f}{',' * (index + 1)}{value}{',' * (len(columns) - index - 1)}\n"
            for index, column in enumerate(columns) for time, value in column)
    readings.write_text(",".join(["time", *(f"value_{index}" for index in range(len(columns)))]) + "\n" + "".join(rows))
    answers = locate(log, readings)
    return [answers[f"value_{index}"] for index in range(len(columns))]


def real_logs() -> collections.abc.Iterator[tuple[str, list[Record]]]:
    for path in sorted(DATA.glob("discovery*/*.jsonl.gz")):
        with gzip.open(path) as lines:
            messages = [json.loads(line) for line in itertools.islice(lines, MAX_MESSAGES)]
        is_short = sum(len(entry["hex"]) for entry in messages) <= 2 * MAX_MEAN_BYTES * len(messages)
        if is_short and 20 <= max(entry["t"] for entry in messages) <= 5400:
            yield path.name, messages


def unrelated_column(rng: random.Random, shape: str, span: float) -> list[tuple[float, str]]:
    count = rng.choice([8, 12, 12, 20, 40])
    jitter = rng.choice([0, 0, 0.4])
    times = [span * (index + 0.5 + rng.uniform(-jitter, jitter)) / count for index in range(count)]
    return list(zip(times, displayed(rng, SHAPES[shape](rng, count), shape)))


def unrelated_figures(folder: pathlib.Path) -> collections.abc.Iterator[tuple[str, float, float, float]]:
    outcomes = collections.defaultdict(list)
    shapes = list(SHAPES) * options.count
    for name, messages in real_logs():
        rng, span = random.Random(f"{options.seed} {name}"), max(entry["t"] for entry in messages)
        columns = [unrelated_column(rng, shape, span) for shape in shapes]
        for shape, column, found in zip(shapes, columns, locate_columns(folder, messages, columns)):
            outcomes[shape].append(found.get("confidence", 0) > 0.5)
            if outcomes[shape][-1]:
                print(f"sure in {name}: {found['hint']} for", *(value for _, value in column))
    yield "unrelated pairs", sum(map(len, outcomes.values())), 300, float("inf")
    for shape, are_sure in outcomes.items():
        yield f"{shape}, sure of {sum(are_sure)} of {len(are_sure)}", sum(are_sure) / len(are_sure), 0, 0.05


def true_columns(rng: random.Random, messages: list[Record]) -> collections.abc.Iterator[list[tuple[float, str]]]:
    series = collections.defaultdict(list)
    for entry in messages:
        for field in entry["fields"]:
            if field.get("wanted") and field["type"] == "uint" and entry["flow"] == 0:
                data = bytes.fromhex(entry["hex"])[field["offset"]:field["offset"] + field["length"]]
                number = int.from_bytes(data, field.get("order", "big"))
                series[entry["message_type"], field["offset"]].append((entry["t"], number))
    varying = [values for _, values in sorted(series.items())
               if len(values) >= 8 and len({value for _, value in values}) >= 3]
    for values in rng.sample(varying, min(len(varying), options.count)):
        factor = rng.choice([1, 0.1, 0.1, 0.01, 1.852])
        seen = rng.sample(values, min(len(values), rng.randint(5, 20)))
        yield [(time + 0.01, f"{factor * value:.2f}") for time, value in sorted(seen)]


def true_answers(folder: pathlib.Path) -> collections.abc.Iterator[tuple[str, Record]]:
    for readings in sorted(DATA.glob("reports/*/*/readings.csv")):
        case = readings.parent
        log = case / "control.log" if case.name == "switched-load" else min([*case.glob("input.*"), *case.glob("device.*")])
        if case.name == "readings-utf16":
            (folder / "converted.csv").write_text(readings.read_text("utf-16"), "utf-8")
            readings = folder / "converted.csv"
        yield from ((f"{case.name} {name}", found) for name, found in locate(log, readings).items())
    for path in sorted(DATA.glob("field/*/messages.jsonl")):
        messages = [json.loads(line) for line in path.read_text().splitlines()]
        if columns := list(true_columns(random.Random(f"{options.seed} {path.parent.name}"), messages)):
            answers = locate_columns(folder, messages, columns)
            yield from ((f"{path.parent.name} {index}", found) for index, found in enumerate(answers))


def true_figure(folder: pathlib.Path) -> tuple[str, float, float, float]:
    answers = list(true_answers(folder))
    missed = [(name, found) for name, found in answers
              if not (found and found["match"] == "equal" and found["confidence"] > 0.5 and found["p_value"] < 0.01)]
    for name, found in missed:
        print(f"not sure of {name}:", *(found.get(key) for key in ("hint", "confidence", "p_value")))
    sure = len(answers) - len(missed)
    return f"true pairs, right and sure of {sure} of {len(answers)}", sure / len(answers), 0.8, 1


with tempfile.TemporaryDirectory() as temporary:
    scoring.finish([*unrelated_figures(pathlib.Path(temporary)), true_figure(pathlib.Path(temporary))])
