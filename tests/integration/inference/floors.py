"""Checks that the shipped model stays above its floors. Its fields were trained on the two collections, so their figures only
guard against regressions. config/models/grammar.md has those of protocols that were left out."""
import json
import pathlib
import subprocess
import sys
import tempfile

import scoring

options = scoring.read_options(__doc__, 60)


def run_tool(name, *arguments):
    subprocess.run([sys.executable, "-B", options.shared / "tools" / name, *map(str, arguments)], check=True, stdout=subprocess.DEVNULL)


def score(folder, scorer, *arguments):
    run_tool(scorer, *arguments, "--json", folder / "scores.json")
    return json.loads((folder / "scores.json").read_text())


def collection_figures(folder, name):
    data = options.shared / "data" / name
    with open(folder / "result.json", "w") as result:
        subprocess.run([options.troupe, "discover", "--format", "score", *sorted(data.glob("*.gz"))], check=True, stdout=result)
    overall = score(folder, "score_discovery.py", "--truth", data, "--result", result.name)["result"]["overall"]
    limits = {"f1": (0.75, 1), "fpr": (0, 0.08 if name == "discovery" else 0.12), "fms": (0.745, 1), "perfection": (0.59, 1),
              "v": (0.61 if name == "discovery" else 0.75, 1)}
    return [(f"{name}, {key}", overall[key], *limit) for key, limit in limits.items()]


def device_figures(folder):
    run_tool("field_protocols.py", "make", "--seed", options.seed, "--count", options.count, "--output", folder / "devices")
    overall = score(folder, "score_field.py", "--truth", folder / "devices", "--troupe", options.troupe)["overall"]
    floors = {"checksum": 0.95, "length": 0.95, "kinds": 0.85, "sequence": 0.8, "clock": 0.8, "values": 0.75}
    readable = sorted({path.parent for path in (options.shared / "data/field").glob("*/input.*")})
    cases = score(folder, "score_field.py", "--truth", *readable, "--troupe", options.troupe)["overall"]
    return [("made-up devices, needs met", overall["needs"], 0.85, 1),
            *((f"made-up devices, {need}", overall["asked"][need], floor, 1) for need, floor in floors.items()),
            ("made-up devices, false checksums", overall["false"], 0, 0.01),
            ("made-up devices, fields for each true one", overall["fields"], 0.8, 1.4),
            (f"{len(readable)} cases from the field, needs met", cases["needs"], 0.8, 1)]


with tempfile.TemporaryDirectory() as temporary:
    work = pathlib.Path(temporary)
    scoring.finish(device_figures(work) + collection_figures(work, "discovery") + collection_figures(work, "discovery2"))
