"""Measures a stream through three stages with Troupe, CAF's streams and Pekko Streams, and prints a Markdown table."""
import argparse
import re
from pathlib import Path
from statistics import median

from main import BUILD, output_of, prepare_java

WARM_UP_ROUNDS, ROUNDS = 2, 3


def cell_of(command: list[str], threads: int, items: int) -> str:
    output = output_of(*command, str(threads), str(WARM_UP_ROUNDS + ROUNDS), str(items))
    rates = [float(rate) for rate in re.findall(r"^round (\S+)$", output, re.MULTILINE)][WARM_UP_ROUNDS:]
    return f"{float(f'{median(rates):.3g}'):,.0f}/s ({(max(rates) - min(rates)) / median(rates):.0%})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, default=BUILD.parent / "release" / "bin" / "peers-streams")
    parser.add_argument("--threads", nargs="+", type=int, choices=(1, 2), default=[1, 2])
    arguments = parser.parse_args()
    program, java = str(arguments.program), [*prepare_java(), "Streams"]
    print("| threads |", " | ".join(map(str, arguments.threads)), "|\n|---|" + "---|" * len(arguments.threads))
    for name, command, items in (("Troupe, a call for each item", [program, "troupe"], 500_000),
                                 ("Troupe, `then_grouped` by 64", [program, "grouped"], 2_000_000),
                                 ("Troupe, 64 numbers in an item", [program, "chunks"], 10_000_000),
                                 ("CAF's streams", [program, "caf"], 2_000_000),
                                 ("Pekko Streams, `ask`", [*java, "ask"], 300_000),
                                 ("Pekko Streams, `map` and `async`", [*java, "async"], 2_000_000)):
        print("|", name, "|", " | ".join(cell_of(command, threads, items) for threads in arguments.threads), "|", flush=True)


if __name__ == "__main__":
    main()
