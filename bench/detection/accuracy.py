"""Prints what the vote finds, and what it finds when one engine is silenced, as Markdown.

The arguments are those of hunting.py.
"""
from collections import Counter

from hunting import TOP, Result, Row, count, judge, names_host, read_arguments, recordings

SUM = "several_signs"
ENGINES = ["statistics", "rules", "ddos", "malware", "forest", "adding up"]


def detectors_by_engine(results: dict[str, Result]) -> dict[str, set[str]]:
    engines: dict[str, set[str]] = {name: set() for name in ENGINES}
    for result in results.values():
        reasons = [reason for alert in result.alerts for reason in alert["evidence"]]
        reasons += [sign for story in result.stories for sign in story["signs"]]
        for reason in reasons:
            engine = reason["detector"] if reason["engine"] == "models" else reason["engine"]
            engines.setdefault("adding up" if reason["detector"] == SUM else engine, set()).add(reason["detector"])
    return engines


def row(name: str, labels: list[Row], results: dict[str, Result]) -> str:
    counts = sum((count(label, results[label["file"]]) for label in labels), Counter[str]())
    unlabelled = sum(not any(label["kind"] == "benign" or names_host(alert, label)
                             for label in labels if label["file"] == file)
                     for file, result in results.items() for alert in result.alerts)
    return f"| {name} | {' | '.join(str(counts[key]) for key in ('alerted', 'named', 'ranked', 'false'))} | {unlabelled} |"


def main() -> None:
    options, labels, passed = read_arguments(__doc__)
    incidents = sum(label["kind"] != "benign" for label in labels)
    flows = sum(int(label["flows"]) for label in labels if label["kind"] == "benign")
    print(f"| of {incidents} incidents | alert of the right kind | alert of any kind | host among the first {TOP}",
          f"| false alerts in {flows:,} flows | alerts for unlabelled hosts |")
    print("|---" * 6 + "|")
    with recordings(options.folder, labels, options.eve) as paths:
        whole = judge(labels, paths, options.folds, passed)
        print(row("all engines", labels, whole), flush=True)
        for engine, detectors in detectors_by_engine(whole).items():
            silences = [f"--silence=detector={detector}" for detector in sorted(detectors)]
            results = judge(labels, paths, options.folds, passed + silences) if silences else whole
            print(row(f"without {engine}", labels, results), flush=True)


if __name__ == "__main__":
    main()
