"""Prints, by origin, how many labelled incidents alert and how many of their hosts `troupe hunt` ranks first, as Markdown.

FOLDER has recordings and labels.tsv, as for accuracy.py. A label may name several hosts, and counts if one of them is found.
Options behind `--` go to both commands, for example `-- --indicators list.txt`.
"""
import argparse
import csv
import json
import os
import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import Any

from accuracy import Row, finds


def run(command: str, recording: Path, options: list[str]) -> list[Any]:
    program = os.environ.get("TROUPE", "build/release/bin/troupe")
    done = subprocess.run([program, command, "--format=jsonl", str(recording), *options], stdout=subprocess.PIPE)
    if done.returncode not in (0, 1, 3):
        sys.exit(f"troupe {command} {recording} ended with the code {done.returncode}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def models_without(origin: str, folds: Path | None) -> list[str]:
    if folds is None or not (folds.resolve(strict=True) / origin).exists():
        return []
    return [f"--set=detection.{model}_model={(folds / origin / f'{model}.model').resolve(strict=True)}"
            for model in ("ddos", "malware")]


def score(recording: Path, labels: list[Row], options: list[str], top: int) -> Counter[str]:
    alerts = run("detect", recording, options)
    counts: Counter[str] = Counter()
    if labels[0]["kind"] == "benign":
        return Counter(false=len(alerts), flows=int(labels[0]["flows"]))
    ranked = [story["host"] for report in run("hunt", recording, [*options, "--top=1000"]) for story in report["hosts"]]
    for label in labels:
        side = "target" if label["kind"] == "flood" else "source"
        hosts = label[side].split(",")
        rank = next((number for number, host in enumerate(ranked, 1) if host in hosts), None)
        has_alert = any(finds(alert, label) for alert in alerts)
        counts.update(incidents=1, alerted=int(has_alert), named=int(any(alert[side] in hosts for alert in alerts)),
                      ranked=int(rank is not None and rank <= top), contested=int(len(ranked) > top))
        print(f"{recording.name}: {label['kind']}: {'alert' if has_alert else 'no alert'}, rank {rank} of {len(ranked)}",
              file=sys.stderr)
    return counts


def row(name: str, counts: Counter[str]) -> str:
    total = counts["incidents"]
    cells = [f"{counts[key]}/{total} ({counts[key] / total:.2f})" if total else "" for key in ("alerted", "named", "ranked")]
    return f"| {name} | {' | '.join(cells)} | {counts['contested']} | {counts['false']} in {counts['flows']:,} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("origins", nargs="*", help="all by default")
    parser.add_argument("--folds", type=Path, help="from `troupe train detector --folds`; by default the shipped models")
    parser.add_argument("--top", type=int, default=5)
    end = sys.argv.index("--") if "--" in sys.argv else len(sys.argv)
    options = parser.parse_args(sys.argv[1:end])
    files: dict[tuple[str, str], list[Row]] = {}
    for label in csv.DictReader((options.folder / "labels.tsv").read_text().splitlines(), delimiter="\t"):
        if not options.origins or label["origin"] in options.origins:
            files.setdefault((label["origin"], label["file"]), []).append(label)
    if absent := set(options.origins) - {origin for origin, _ in files}:
        parser.error(f"labels.tsv has no origin {', '.join(sorted(absent))}")
    sums: dict[str, Counter[str]] = {}
    for (origin, name), labels in sorted(files.items()):
        passed = models_without(origin, options.folds) + sys.argv[end + 1:]
        sums.setdefault(origin, Counter()).update(score(options.folder / name, labels, passed, options.top))
    print(f"| origin | alert of the right kind | alert of any kind | host among the first {options.top}",
          f"| incidents with more than {options.top} ranked hosts | false alerts in benign flows |")
    print("|---" * 6 + "|")
    for origin, counts in sums.items():
        print(row(origin, counts))
    print(row("all", sum(sums.values(), Counter[str]())))


if __name__ == "__main__":
    main()
