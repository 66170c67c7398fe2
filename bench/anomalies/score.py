#!/usr/bin/env python3
"""Scores `troupe anomalies` on public collections of labelled metrics, beside a robust z-score and other detectors.

Series: an event is a run of labelled rows. It is found if an alarm falls into it or within 5 rows of it, and counts once.
Every alarm further from all labels is false. The first 100 rows do not count. Each baseline runs at several sensitivities,
and is read off where it has as many false alarms as Troupe has by default. "ahead" is Troupe's lead in points of recall.

Tables: the labelled rows of each recording, thinned to at most 5,000. The figures are the area under the ROC curve, and the
events with a row that scores above 99 % of the normal rows.

Intervals hold 95 % of 1,000 samples of the recordings, drawn with replacement.
"""
import argparse
import math
import random
import shlex
import statistics
import subprocess
import tempfile
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from recordings import COLLECTIONS, Recording, Span

Numbers = Sequence[float]
Detector = Callable[[Numbers, Numbers, Numbers], Iterable[list[int]]]  # times, values, sensitivities: alarm rows for each
Ranker = Callable[[Sequence[Numbers]], Numbers]  # columns: a score for each row

TOLERANCE = 5
WARM_UP = 100
SENSITIVITIES = [2.0 ** (half / 2) for half in range(-6, 5)]


def output_of(command: str, heading: Sequence[str], columns: Sequence[Numbers], sensitivity: float = 1) -> list[float]:
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, 'input.csv')
        path.write_text(''.join(','.join(map(str, row)) + '\n' for row in (heading, *zip(*columns))))
        words = [word.format(input=path, sensitivity=sensitivity) for word in shlex.split(command)]
        done = subprocess.run(words, capture_output=True, text=True)
    scores = [float(line.rpartition(',')[2]) for line in done.stdout.splitlines()[1:]]
    if done.returncode != 0 or len(scores) != len(columns[0]):
        raise SystemExit(f'{command} gave {len(scores)} scores for {len(columns[0])} rows: {done.stderr}')
    return scores


def detector_of(command: str) -> Detector:
    def detect(times: Numbers, values: Numbers, sensitivities: Numbers) -> Iterator[list[int]]:
        for sensitivity in sensitivities:
            scores = output_of(command, ['timestamp', 'value'], [[int(time) for time in times], values], sensitivity)
            yield [row for row, score in enumerate(scores) if score >= 0.5]
    return detect


def ranker_of(command: str) -> Ranker:
    return lambda columns: output_of(command, [f'f{index}' for index in range(len(columns))], columns)


def robust_z(known: Numbers, values: Numbers) -> list[float]:
    median = statistics.median(known)
    distances = [abs(value - median) for value in known]
    deviation = 1.4826 * statistics.median(distances) or 1.2533 * statistics.fmean(distances) or 1e-12
    return [abs(value - median) / deviation for value in values]


def z_detector(_: Numbers, values: Numbers, sensitivities: Numbers) -> Iterator[list[int]]:
    """Against the last 1,000 points. It alarms again after 32 calm points, or at three times the strength."""
    scores = [0.0] * WARM_UP
    for start in range(WARM_UP, len(values), 100):
        scores += robust_z(values[max(0, start - 1000):start], values[start:start + 100])
    for sensitivity in sensitivities:
        threshold = 12 / sensitivity ** 2  # Its tail is long, so its thresholds span more.
        alarms, last, level = [], -math.inf, 0.0
        for row in [row for row, score in enumerate(scores) if score >= threshold]:
            if row - last > 32 or scores[row] >= 3 * level:
                alarms.append(row)
                level = scores[row]
            last = row
        yield alarms


def z_ranker(columns: Sequence[Numbers]) -> Numbers:
    return [max(row) for row in zip(*(robust_z(column, column) for column in columns))]


def count(alarms: list[int], events: list[Span], excused: list[Span]) -> tuple[int, int]:
    """Returns the events that were found, and the false alarms."""
    def near(span: Span) -> list[int]:
        return alarms[bisect_left(alarms, span[0] - TOLERANCE):bisect_right(alarms, span[1] + TOLERANCE)]
    return sum(bool(near(span)) for span in events), len(set(alarms).difference(*map(near, events + excused)))


@dataclass
class Tally:
    """Of one recording. A curve has the events found and the false alarms at each sensitivity, the lowest first."""
    series: int
    events: int
    weeks: float
    curves: dict[str, list[tuple[int, int]]]


def total(tallies: Sequence[Tally], name: str) -> list[tuple[int, int]]:
    return [(sum(found for found, _ in points), sum(false for _, false in points))
            for points in zip(*(tally.curves[name] for tally in tallies))]


def tally_of(recording: Recording, number: int, detectors: dict[str, Detector]) -> Tally:
    first, times, labelled = max(WARM_UP, recording.first_labelled), recording.times, recording.events()
    weeks = (len(times) - first) * statistics.median(b - a for a, b in zip(times, times[1:])) / 604_800
    parts = []
    for column in range(number % recording.every, len(recording.columns), recording.every):
        events = [span for span in recording.events_by_column.get(column, labelled) if span[1] >= first]
        curves = {name: [count(alarms[bisect_left(alarms, first):], events, labelled)
                         for alarms in detect(times, recording.columns[column], [1] if name == 'troupe' else SENSITIVITIES)]
                  for name, detect in detectors.items()}
        parts.append(Tally(1, len(events), weeks, curves))
    return Tally(len(parts), sum(part.events for part in parts), weeks * len(parts),
                 {name: total(parts, name) for name in detectors})


def found_at(curve: list[tuple[int, int]], false_alarms: int) -> float:
    """Interpolates between the sensitivities. Beyond the highest, nothing more is found."""
    last_found, last_false = 0, 0
    for found, false in curve:
        if false > false_alarms:
            return last_found + (found - last_found) * (false_alarms - last_false) / (false - last_false)
        last_found, last_false = found, false
    return last_found


def with_interval(size: int, figure: Callable[[Sequence[int]], float], digits: int = 0) -> str:
    rng = random.Random(1)
    drawn = sorted(figure(rng.choices(range(size), k=size)) for _ in range(1000))
    return f'{figure(range(size)):.{digits}f} ({drawn[25]:.{digits}f} to {drawn[-26]:.{digits}f})'


def report_series(recordings: Iterable[Recording], detectors: dict[str, Detector]) -> None:
    tallies = [tally_of(recording, number, detectors) for number, recording in enumerate(recordings)]
    if not tallies:
        raise SystemExit('the folder has no recordings of this collection; --help says where to get them')
    events, weeks = sum(tally.events for tally in tallies), sum(tally.weeks for tally in tallies)
    found, false = total(tallies, 'troupe')[0]
    print(f'  {sum(tally.series for tally in tallies)} series, {events} events; troupe finds {found}, '
          f'with {false} false alarms, {false / weeks:.2f} for each series and week')
    for name in list(detectors)[1:]:
        def lead(chosen: Sequence[int]) -> float:
            sample = [tallies[index] for index in chosen]
            ours = total(sample, 'troupe')[0]
            return 100 * (ours[0] - found_at(total(sample, name), ours[1])) / max(1, sum(tally.events for tally in sample))
        curve = total(tallies, name)
        own = curve[SENSITIVITIES.index(1)]
        print(f'  {name} finds {own[0]} with {own[1] / weeks:.2f}, and {found_at(curve, false):.0f} at equal false alarms; '
              f'ahead by {with_interval(len(tallies), lead)}', flush=True)


def table_figures(scores: Numbers, table: Recording) -> tuple[float, int]:
    normal = sorted(score for score, label in zip(scores, table.labels) if not label)
    area = statistics.fmean(bisect_left(normal, score) + bisect_right(normal, score)
                            for score, label in zip(scores, table.labels) if label) / 2 / len(normal)
    return area, sum(max(scores[start:end + 1]) > normal[len(normal) * 99 // 100] for start, end in table.events())


def tables_of(recordings: Iterable[Recording]) -> Iterator[Recording]:
    for whole in recordings:
        rows = slice(whole.first_labelled, None, math.ceil((len(whole.labels) - whole.first_labelled) / 5000))
        if len(whole.columns) > 1 and len(set(whole.labels[rows])) > 1:
            yield Recording(whole.times[rows], [column[rows] for column in whole.columns], whole.labels[rows])


def report_tables(recordings: Iterable[Recording], rankers: dict[str, Ranker]) -> None:
    tables = list(tables_of(recordings))
    if not tables:
        raise SystemExit('the folder has no recordings with several columns')
    print(f'  {len(tables)} tables, {sum(len(table.events()) for table in tables)} events')
    figures = {name: [table_figures(rank(table.columns), table) for table in tables] for name, rank in rankers.items()}
    for name, own in figures.items():
        def lead(chosen: Sequence[int]) -> float:
            return statistics.fmean(figures['troupe'][index][0] - own[index][0] for index in chosen)
        print(f'  {name} finds {sum(found for _, found in own)}, mean ROC {statistics.fmean(area for area, _ in own):.3f}'
              + (f'; ahead by {with_interval(len(tables), lead, 3)}' if name != 'troupe' else ''), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('troupe', help='the program')
    for name, (repository, commit, _) in COLLECTIONS.items():
        parser.add_argument(f'--{name}', type=Path, metavar='FOLDER', help=f'a clone of github.com/{repository} at {commit}')
    parser.add_argument('--table', action='store_true', help='score the rows as tables')
    parser.add_argument('--baseline', nargs=2, action='append', default=[], metavar=('NAME', 'COMMAND'),
                        help='prints what `--format scores` prints for the file {input}, at {sensitivity}')
    arguments = parser.parse_args()
    chosen = [name for name in COLLECTIONS if getattr(arguments, name)]
    if not chosen:
        parser.error('name the folder of at least one collection')
    commands = {'troupe': f'{shlex.quote(arguments.troupe)} anomalies {{input}} --format scores'
                + (' --table' if arguments.table else ''), **dict(arguments.baseline)}
    for name in chosen:
        print(name, flush=True)
        recordings = COLLECTIONS[name][2](getattr(arguments, name))
        if arguments.table:
            report_tables(recordings, {key: ranker_of(command) for key, command in commands.items()} | {'z': z_ranker})
        else:
            report_series(recordings, {key: detector_of(command) for key, command in commands.items()} | {'z': z_detector})


if __name__ == '__main__':
    main()
