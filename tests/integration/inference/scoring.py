"""What the scripts of this folder share: their options, and how they compare a figure with its limit."""
import argparse
import pathlib
import sys

SKIPPED = 77


def read_options(description, count):
    """Parses the command line, and makes the scorers and the generator of device protocols importable."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--troupe", default="build/release/bin/troupe")
    parser.add_argument("--shared", default="../shared", type=pathlib.Path, help="the folder with data/ and tools/")
    parser.add_argument("--seed", type=int, default=1, help="of the made-up devices")
    parser.add_argument("--count", type=int, default=count, help="of the made-up devices")
    options = parser.parse_args()
    if not (options.shared / "tools/field_protocols.py").exists():
        print(f"skipped: {options.shared} is absent")
        sys.exit(SKIPPED)
    sys.path.insert(0, str(options.shared / "tools"))
    return options


def finish(figures):
    """Takes (name, value, lowest, highest), prints each, and exits with 1 if one is outside of its limits."""
    for name, value, lowest, highest in figures:
        print(f"{'ok  ' if lowest <= value <= highest else 'FAIL'} {name}: {value:.3f} (limits {lowest} to {highest})")
    sys.exit(not all(lowest <= value <= highest for _, value, lowest, highest in figures))
