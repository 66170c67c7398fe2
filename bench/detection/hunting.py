"""Prints, by origin, how many labelled incidents alert and how many of their hosts `troupe hunt` ranks first, as Markdown.

FOLDER has recordings and labels.tsv. A label may name several hosts, and counts if one of them is found. With FOLDS from
`troupe train detector --folds FOLDS`, each recording meets models that were trained without its origin.
Options behind `--` go to both commands, for example `-- --indicators list.txt`.
"""
import argparse
import csv
import json
import os
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

TOP = 5
Row = dict[str, str]


@dataclass
class Result:
    alerts: list[Any] = field(default_factory=list)
    stories: list[Any] = field(default_factory=list)


def side_of(label: Row) -> str:
    return "target" if label["kind"] == "flood" else "source"


def names_host(alert: Row, label: Row) -> bool:
    return alert[side_of(label)] in label[side_of(label)].split(",")


def finds(alert: Row, label: Row) -> bool:
    is_same_kind = alert["kind"].replace("malware", "beacon") == label["kind"].replace("malware", "beacon")
    return is_same_kind and names_host(alert, label)


def rank_of(label: Row, result: Result) -> int | None:
    hosts = label[side_of(label)].split(",")
    return next((number for number, story in enumerate(result.stories, 1) if story["host"] in hosts), None)


def run(command: str, arguments: list[str]) -> list[Any]:
    program = os.environ.get("TROUPE", "build/release/bin/troupe")
    done = subprocess.run([program, command, "--format=jsonl", *arguments], capture_output=True, text=True)
    if done.returncode != 0:
        print(done.stderr, end="", file=sys.stderr)
    if done.returncode not in (0, 1):
        sys.exit(f"troupe {command} ended with the code {done.returncode}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def models_without(origin: str, folds: Path | None) -> tuple[str, ...]:
    if folds is None:
        return ()
    return tuple(f"--set=detection.{model}_model={(folds / origin / f'{model}.model').resolve(strict=True)}"
                 for model in ("ddos", "malware"))


def judge(labels: list[Row], paths: dict[str, Path], folds: Path | None, options: list[str]) -> dict[str, Result]:
    groups: dict[tuple[str, ...], set[str]] = {}
    for label in labels:
        groups.setdefault(models_without(label["origin"], folds), set()).add(str(paths[label["file"]]))
    results = {label["file"]: Result() for label in labels}
    for models, files in groups.items():
        arguments = [*sorted(files), *models, *options]
        for alert in run("detect", arguments):
            results[Path(alert["file"]).name].alerts.append(alert)
        for report in run("hunt", [*arguments, "--top=1000"]):
            results[Path(report["file"]).name].stories = report["hosts"]
    return results


@contextmanager
def recordings(folder: Path, labels: list[Row], eve: Path | None) -> Iterator[dict[str, Path]]:
    """A capture with alerts of Suricata becomes a folder with both, which is one recording."""
    paths = {label["file"]: folder / label["file"] for label in labels}
    alerts: dict[str, list[str]] = {}
    for line in eve.read_text().splitlines(keepends=True) if eve else []:
        event = json.loads(line)
        if event["event_type"] == "alert":
            alerts.setdefault(Path(event["pcap_filename"]).name, []).append(line)
    with tempfile.TemporaryDirectory() as scratch:
        for name, path in paths.items():
            if lines := alerts.get(name.removesuffix(".gz")):
                paths[name] = Path(scratch) / name
                paths[name].mkdir()
                (paths[name] / name).write_bytes(path.read_bytes())
                (paths[name] / "eve.json").write_text("".join(lines))
        yield paths


def count(label: Row, result: Result) -> Counter[str]:
    if label["kind"] == "benign":
        return Counter(false=len(result.alerts), flows=int(label["flows"]))
    rank = rank_of(label, result)
    return Counter(incidents=1, alerted=int(any(finds(alert, label) for alert in result.alerts)),
                   named=int(any(names_host(alert, label) for alert in result.alerts)),
                   ranked=int(rank is not None and rank <= TOP), contested=int(len(result.stories) > TOP))


def read_arguments(description: str) -> tuple[argparse.Namespace, list[Row], list[str]]:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("folder", type=Path)
    parser.add_argument("origins", nargs="*", help="all by default")
    parser.add_argument("--folds", type=Path, help="from `troupe train detector --folds`; by default the shipped models")
    parser.add_argument("--eve", type=Path, help="what Suricata wrote for the unpacked captures, with `pcap-file: true`")
    end = sys.argv.index("--") if "--" in sys.argv else len(sys.argv)
    options = parser.parse_args(sys.argv[1:end])
    table = csv.DictReader((options.folder / "labels.tsv").read_text().splitlines(), delimiter="\t")
    labels = [label for label in table if not options.origins or label["origin"] in options.origins]
    if absent := set(options.origins) - {label["origin"] for label in labels}:
        parser.error(f"labels.tsv has no origin {', '.join(sorted(absent))}")
    return options, labels, sys.argv[end + 1:]


def row(name: str, counts: Counter[str]) -> str:
    total = counts["incidents"]
    cells = [f"{counts[key]}/{total} ({counts[key] / total:.2f})" if total else "" for key in ("alerted", "named", "ranked")]
    return f"| {name} | {' | '.join(cells)} | {counts['contested']} | {counts['false']} in {counts['flows']:,} |"


def main() -> None:
    options, labels, passed = read_arguments(__doc__)
    with recordings(options.folder, labels, options.eve) as paths:
        results = judge(labels, paths, options.folds, passed)
    sums: dict[str, Counter[str]] = {}
    for label in labels:
        result = results[label["file"]]
        sums.setdefault(label["origin"], Counter()).update(count(label, result))
        if label["kind"] != "benign" or result.alerts:
            alerts = sorted({f"{alert['kind']} by {'+'.join(alert['engines'])}" for alert in result.alerts
                             if label["kind"] == "benign" or names_host(alert, label)})
            print(f"{label['file']}: {label['kind']}: rank {rank_of(label, result)} of {len(result.stories)},",
                  ", ".join(alerts) or "no alert", file=sys.stderr)
    print(f"| origin | alert of the right kind | alert of any kind | host among the first {TOP}",
          f"| incidents with more than {TOP} ranked hosts | false alerts in benign flows |")
    print("|---" * 6 + "|")
    for origin, counts in sorted(sums.items()):
        print(row(origin, counts))
    print(row("all", sum(sums.values(), Counter[str]())))


if __name__ == "__main__":
    main()
