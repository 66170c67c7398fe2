"""Gathers labelled recordings into three folders for hunting.py, accuracy.py and `troupe train detector`.

DATA has the collections threats, threats2, intrusion, classification and classification2. OUTPUT/unseen gets what had no
part in choosing limits, and OUTPUT/all gets threats too. OUTPUT/spare gets benign captures that are in neither.
With --score, it prints the recall and the false alerts of each set as Markdown. TROUPE names the program.
"""
import argparse
import csv
import re
from collections import Counter
from pathlib import Path

from hunting import count, judge, run

COLUMNS = ["kind", "source", "target", "origin", "flows"]
# Kinds and hosts are model-labelled, from the names of the files and the counts of their flows. Of the other captures in
# intrusion, threats and threats2 have three, and dos-4a2c4949 is about the operating system DOS and no attack.
CAPTURES = [("dos-1d7946e8.pcap", "flood", "-", "255.255.255.255", "suricata"),
            ("scan-b3fced90.pcap", "scan", "172.16.0.8", "-", "ndpi"),
            ("dns-tunnel-ea12d9e8.pcap", "tunnel", "10.0.2.30", "-", "ndpi"),
            ("c2-d0213266.pcap", "beacon", "192.168.122.145", "-", "sanders"),
            ("malware-b2d21ec5.pcap", "malware", "10.3.29.101,10.2.25.102,10.4.25.101", "-", "ndpi"),
            ("malware-cd4dd3e7.pcap", "malware", "192.168.2.16", "-", "slips"),
            ("mining-e02756b7.pcap", "malware", "192.168.2.92,192.168.2.148,147.229.13.222", "-", "ndpi"),
            ("exploit-b86a2441.pcap", "malware", "172.16.238.10", "-", "ndpi"),
            ("web-attack-fd700213.pcap", "anomaly", "172.16.0.1", "-", "ndpi")]
# Tests of an intrusion detector, and files that are named after an attack, cannot count as benign.
NOT_BENIGN = re.compile("^OISF/|flood|scan|brute|attack|malw|exploit|cve", re.IGNORECASE)
NOT_SPARE = re.compile(NOT_BENIGN.pattern + "|injection|heartbleed|bad-dns", re.IGNORECASE)
# These recordings cannot show their incidents. The sorting is model-labelled, and only missed incidents were looked at.
NOT_SHOWN = {"otrf-beacon-021813cb.pcap.gz": "150 s of a connection that polls, and one step to another host",
             "otrf-beacon-c9a907f1.pcap.gz": "138 s of the same",
             "otrf-malware-01c11799.conn.log.gz": "three connections without their content",
             "c2-d0213266.pcap": "three requests in 46 s",
             "malware-b2d21ec5.pcap": "a few connections, cut from three infections",
             "exploit-b86a2441.pcap": "a single exploit",
             "web-attack-fd700213.pcap": "nine requests, whose attack is in their content"}
MAX_PAUSE_SECONDS, DAY_SECONDS = 3600, 86_400
Labels = list[tuple[Path, list[str]]]


def rows_of(path: Path) -> list[dict[str, str]]:
    return list(csv.DictReader(path.read_text().splitlines(), delimiter="\t"))


def labels_of(folder: Path) -> Labels:
    return [(folder / row["file"], [row[name] for name in COLUMNS]) for row in rows_of(folder / "labels.tsv")]


def spare_labels(data: Path) -> Labels:
    used = {(row["repository"], row["path"]) for name in ("threats", "threats2")
            for row in rows_of(data / name / "labels.tsv")}
    for name in "classification2/captures.tsv", "intrusion/attack-pcap/labels.tsv":
        used |= {(row["source_repo"], row["source_path"]) for row in rows_of(data / name)}
    return [(data / "classification/pcap" / row["file"], ["benign", "-", "-", "samples", row["flows"]])
            for row in rows_of(data / "classification/captures.tsv")
            if (row["source_repo"], row["source_path"]) not in used
            and not NOT_SPARE.search(f"{row['source_repo']}/{row['source_path']}")]


def write(folder: Path, labels: Labels) -> None:
    folder.mkdir(parents=True)
    for path in {path for path, _ in labels}:
        (folder / path.name).symlink_to(path.resolve(strict=True))
    rows = [["file", *COLUMNS], *([path.name, *label] for path, label in labels)]
    (folder / "labels.tsv").write_text("".join("\t".join(row) + "\n" for row in rows))
    # The training takes one source a row.
    rows = [[file, kind, source, *rest] for file, kind, sources, *rest in rows for source in sources.split(",")]
    (folder / "training.tsv").write_text("".join("\t".join(row) + "\n" for row in rows))


def watched_seconds(recording: Path) -> float:
    """Sums, over the hosts of the home network that begin flows, the time of their flows and of pauses up to an hour."""
    spans = sorted((flow["source"], flow["start"], flow["start"] + (flow["duration"] or 0))
                   for flow in run("features", ["--keys", str(recording)]) if flow["is_outbound"] or flow["is_inner"])
    seconds, ends = 0.0, dict[str, float]()
    for host, start, end in spans:
        previous = ends.get(host, start)
        seconds += max(end - (previous if start - previous <= MAX_PAUSE_SECONDS else start), 0)
        ends[host] = max(previous, end)
    return seconds


def recall(counts: Counter[str]) -> str:
    found, total = counts["alerted"], counts["incidents"]
    return f"{found} of {total} ({found / total:.2f})" if total else ""


def print_scores(output: Path) -> None:
    print("| set | right alert | without the incidents that a recording cannot show | false alerts | benign host-days",
          "| false alerts for a host and day |")
    print("|---" * 6 + "|")
    for name in "unseen", "all", "spare":
        labels = rows_of(output / name / "labels.tsv")
        paths = {label["file"]: output / name / label["file"] for label in labels}
        results = judge(labels, paths, None, [])
        counts = [(label["file"], count(label, results[label["file"]])) for label in labels]
        whole = sum((each for _, each in counts), Counter[str]())
        shown = sum((each for file, each in counts if file not in NOT_SHOWN), Counter[str]())
        days = sum(watched_seconds(paths[label["file"]]) for label in labels if label["kind"] == "benign") / DAY_SECONDS
        false = whole["false"]
        print(f"| `{name}` | {recall(whole)} | {recall(shown)} | {false} | {days:.1f} | {false / days:.2f} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", type=Path)
    parser.add_argument("output", type=Path)
    parser.add_argument("--score", action="store_true", help="also run troupe on the sets")
    options = parser.parse_args()
    labels = labels_of(options.data / "threats2")
    labels += [(options.data / "intrusion/attack-pcap" / file, [*label, "0"]) for file, *label in CAPTURES]
    paths = {path.name: path for path in (options.data / "classification2").rglob("*")}
    labels += [(paths[row["file"]], ["benign", "-", "-", "samples", row["flows"]])
               for row in rows_of(options.data / "classification2/captures.tsv")
               if not NOT_BENIGN.search(f"{row['source_repo']}/{row['source_path']}")]
    write(options.output / "unseen", labels)
    write(options.output / "all", labels_of(options.data / "threats") + labels)
    write(options.output / "spare", spare_labels(options.data))
    if options.score:
        print_scores(options.output)


if __name__ == "__main__":
    main()
