"""Replays findings with simulated feedback beside an order by severity, and prints a table of Markdown.

Without FOLDER, only drawn streams are replayed. FOLDER has recordings and labels.tsv, as for bench/detection.
The variables TROUPE and BENCH_RANKING name the programs. docs/guides/ranking.md describes the method.
"""
import argparse
import csv
import json
import os
import random
import subprocess
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any

Stream = list[tuple[dict[str, Any], bool]]
START = 1_700_000_000
DAY = 86_400

# The shipped detection raises no false alert on the recordings, so these stand for a team's own loose rules.
LOOSE_RULES = {
    ("flood", "critical"): ["target_packets >= 1000", "target_flows >= 100", "target_idle_flows >= 20"],
    ("scan", "medium"): ["source_new_peers >= 5", "source_ports >= 5", "source_failed_hosts >= 3"],
    ("brute_force", "high"): ["is_login == 1", "pair_sessions >= 5", "rejected_logins >= 1"],
    ("tunnel", "high"): ["dns_name_bytes >= 30", "dns_entropy >= 3.5", "domain_names >= 10"],
    ("beacon", "high"): ["pair_flows >= 5", "pair_jitter <= 0.2", "protocol_known == 0"],
}


def drawn_stream(seed: int, spread: float, critical: float) -> Stream:
    """The precision of each of 30 rules follows Beta(spread, spread), whatever its severity."""
    rng = random.Random(seed)
    rules = [(f"rule_{index}", rng.choice(["low", "medium", "high"]), rng.betavariate(spread, spread))
             for index in range(30)]
    stream: Stream = []
    for name, severity, precision in rng.choices(rules, [1 / (rank + 1) for rank in range(30)], k=1000):
        finding = {"rule": name, "severity": "critical" if rng.random() < critical else severity,
                   "source": f"10.0.0.{rng.randrange(50)}", "target": f"10.0.1.{rng.randrange(250)}",
                   "time": START + rng.randrange(56 * DAY)}
        stream.append((finding, rng.random() < precision))
    return stream


def is_labelled(alert: dict[str, Any], label: dict[str, str]) -> bool:
    host = "target" if label["kind"] == "flood" else "source"
    return (alert["kind"].replace("malware", "beacon") == label["kind"].replace("malware", "beacon")
            and alert[host] in label[host].split(","))


def recorded_alerts(folder: Path, scratch: Path) -> Stream:
    """An alert is true if it matches a label, false in a benign recording, and otherwise left out."""
    labels = list(csv.DictReader((folder / "labels.tsv").read_text().splitlines(), delimiter="\t"))
    runs = [["--only", engine] for engine in ("statistics", "rules", "ddos", "malware", "forest")]
    for index in range(3):  # Rules of one kind would share their incidents in a single run.
        rules = [{"name": when[index].split()[0], "kind": kind, "severity": severity, "when": when[index]}
                 for (kind, severity), when in LOOSE_RULES.items()]
        (scratch / f"{index}.yaml").write_text(json.dumps({"version": 1, "shipped": False, "rules": rules}))
        runs.append(["--only", "rules", "--rules", str(scratch / f"{index}.yaml")])
    command = [os.environ.get("TROUPE", "build/release/bin/troupe"), "detect", "--format=jsonl"]
    command += sorted({str(folder / label["file"]) for label in labels})
    stream: Stream = []
    for run in runs:
        for line in subprocess.run(command + run, capture_output=True, check=True).stdout.splitlines():
            alert = json.loads(line)
            own = [label for label in labels if label["file"] == Path(alert["file"]).name]
            if own[0]["kind"] == "benign" or any(is_labelled(alert, label) for label in own):
                stream.append((alert, own[0]["kind"] != "benign"))
    return stream


def on_one_calendar(alerts: Stream, seed: int) -> Stream:
    """The recordings are years apart. Each gets a day, in a drawn order, and keeps the gaps between its alerts."""
    files = sorted({alert["file"] for alert, _ in alerts})
    random.Random(seed).shuffle(files)
    shifts = {file: START + day * DAY - min(alert["first_seen"] for alert, _ in alerts if alert["file"] == file)
              for day, file in enumerate(files)}
    return [(alert | {key: alert[key] + shifts[alert["file"]] for key in ("first_seen", "last_seen")}, is_true)
            for alert, is_true in alerts]


def print_row(name: str, streams: Iterable[Stream], scratch: Path) -> None:
    program = os.environ.get("BENCH_RANKING", "build/release/bin/bench_ranking")
    runs = []
    for seed, stream in enumerate(streams):
        for wanted in True, False:
            lines = [json.dumps(finding) for finding, is_true in stream if is_true == wanted]
            (scratch / str(wanted)).write_text("\n".join(lines))
        output = subprocess.check_output([program, str(scratch / "True"), str(scratch / "False"), str(seed)])
        runs.append([int(word) for word in output.split()])
    # For each order: false findings, critical true ones, and those pushed off.
    sums = [sum(column) for column in zip(*runs)]
    means = " | ".join(f"{count / len(runs):.1f}" for count in sums[::3])
    print(f"| {name} | {means} | {sums[6] / sums[0]:.2f} | {sums[1]}, {sums[7]} | {sums[8]} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, nargs="?")
    parser.add_argument("--first-seed", type=int, default=1000)
    parser.add_argument("--runs", type=int, default=50)
    options = parser.parse_args()
    seeds = range(options.first_seed, options.first_seed + options.runs)
    print("| stream | false by severity | ranked without feedback | ranked | ratio "
          "| critical true: by severity, ranked | pushed off |\n" + "|---" * 7 + "|")
    with tempfile.TemporaryDirectory() as path:
        scratch = Path(path)
        for name, spread, critical in [("rules mostly good or bad", 0.5, 0.01), ("any precision", 1, 0.01),
                                       ("all rules alike", 1000, 0.01), ("good or bad, 10 % critical", 0.5, 0.1)]:
            print_row(f"drawn: {name}", (drawn_stream(seed, spread, critical) for seed in seeds), scratch)
        if options.folder:
            alerts = recorded_alerts(options.folder, scratch)
            name = f"recordings: {len(alerts)} alerts, {sum(is_true for _, is_true in alerts)} true"
            print_row(name, (on_one_calendar(alerts, seed) for seed in seeds), scratch)


if __name__ == "__main__":
    main()
