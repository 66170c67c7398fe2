"""Reads public collections of labelled metrics, each from a clone of its repository. None is part of this project."""
import csv
import math
import pickletools
from array import array
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timezone
from itertools import groupby
from pathlib import Path

Span = tuple[int, int]  # the first and the last row
START = 1_500_249_600  # a Monday, for collections without times


@dataclass
class Recording:
    """One file. Its columns share their incidents, so intervals are drawn over recordings."""
    times: Sequence[float]
    columns: Sequence[Sequence[float]]
    labels: Sequence[float]
    first_labelled: int = 0
    every: int = 1  # Only each n-th column is scored as a series.
    events_by_column: dict[int, list[Span]] = field(default_factory=dict)  # if the labels name columns

    def events(self) -> list[Span]:
        spans, row = [], 0
        for label, run in groupby(self.labels):
            size = sum(1 for _ in run)
            if label:
                spans.append((row, row + size - 1))
            row += size
        return spans


def seconds_of(text: str) -> float:
    if text.isdigit():
        return float(text)
    return datetime.fromisoformat(text.removesuffix('Z')).replace(tzinfo=timezone.utc).timestamp()


def rows_of(path: Path, separator: str = ',') -> list[list[str]]:
    with path.open(newline='', encoding='utf-8-sig') as file:
        return [row for row in csv.reader(file, delimiter=separator) if row]


def single_series(path: Path) -> Recording:
    rows = [row for row in rows_of(path)[1:] if row[1] and math.isfinite(float(row[1]))]
    rows.sort(key=lambda row: seconds_of(row[0]))
    return Recording([seconds_of(row[0]) for row in rows], [[float(row[1]) for row in rows]],
                     [float(row[2]) for row in rows])


def cloud(folder: Path) -> Iterator[Recording]:
    return map(single_series, sorted(folder.glob('data/*/*.csv')))


def wsd(folder: Path) -> Iterator[Recording]:
    return map(single_series, sorted(folder.glob('real-world/*[05].csv')))


def donut(folder: Path) -> Iterator[Recording]:
    return map(single_series, sorted(path for path in folder.glob('sample_data/*.csv') if path.name != 'g.csv'))


def skab(folder: Path) -> Iterator[Recording]:
    for path in sorted(folder.glob('data/*/[0-9]*.csv')):
        times, *columns = zip(*rows_of(path, ';')[1:])
        numbers = [[float(cell) for cell in column] for column in columns]
        yield Recording([seconds_of(time) for time in times], numbers[:8], numbers[8])


def pickled_floats(path: Path) -> list[float]:
    """Takes the cells of a NumPy array without running the pickle."""
    arguments = [argument for _, argument, _ in pickletools.genops(path.read_bytes())]
    code = next(code for name, code in {'f4': 'f', 'f8': 'd', 'i8': 'q'}.items() if name in arguments)
    cells = max((argument for argument in arguments if isinstance(argument, bytes)), key=len)
    return [float(cell) for cell in array(code, cells)]


def servers(folder: Path, names: list[str], step: int, every: int) -> Iterator[Recording]:
    for name in names:
        before, after, labels = (pickled_floats(folder / f'data/processed/{name}_{part}.pkl')
                                 for part in ('train', 'test', 'test_label'))
        width = len(after) // len(labels)
        first, cells = len(before) // width, before + after
        events: dict[int, list[Span]] = {column: [] for column in range(width)}
        for line in (folder / f'data/interpretation_label/{name}.txt').read_text().split():
            rows, columns = line.split(':')
            start, end = map(int, rows.split('-'))
            for column in columns.split(','):
                events[int(column) - 1].append((first + start, first + end))
        yield Recording(range(START, START + step * (first + len(labels)), step),
                        [cells[column::width] for column in range(width)], [0.0] * first + labels, first, every, events)


def smd(folder: Path) -> Iterator[Recording]:
    machines = ['1-6', '1-7', '2-1', '2-2', '2-7', '2-8', '3-3', '3-4']
    return servers(folder, [f'machine-{machine}' for machine in machines], 60, 8)


def asd(folder: Path) -> Iterator[Recording]:
    return servers(folder, [f'omi-{number}' for number in range(1, 13)], 300, 4)


def jumpstarter(folder: Path) -> Iterator[Recording]:
    for path in sorted(folder.glob('dataset/Dataset2/test/*.csv')):
        before, after, labels = (rows_of(path.parents[1] / part / path.name) for part in ('train', 'test', 'test_label'))
        columns = [[float(cell) for cell in column] for column in zip(*before, *after)]
        yield Recording(range(START, START + 300 * len(columns[0]), 300), columns,
                        [0.0] * len(before) + [float(row[0]) for row in labels], len(before), 8)


# The repository on GitHub, the commit that was measured, and the reader.
COLLECTIONS: dict[str, tuple[str, str, Callable[[Path], Iterator[Recording]]]] = {
    'cloud': ('microsoft/cloud-monitoring-dataset', '6a07a53c', cloud),
    'wsd': ('alumik/AnoTransfer-data', '35d633b8', wsd),
    'smd': ('zhhlee/InterFusion', '8c85d511', smd),
    'asd': ('zhhlee/InterFusion', '8c85d511', asd),
    'skab': ('waico/SKAB', 'b2c0d46c', skab),
    'jumpstarter': ('NetManAIOps/JumpStarter', 'b77022f1', jumpstarter),
    'donut': ('NetManAIOps/donut', 'c8a44d91', donut),
}
