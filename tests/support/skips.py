#!/usr/bin/env python3
"""Prints the skips of a run of ctest, also those inside of scripts, which ctest counts as passed.

A test gives its reason in one of these ways:
  GoogleTest      GTEST_SKIP() << "reason"
  a whole script  prints "skipped: reason", and exits with 77
  unittest        skipUnless(condition, "reason") or skipTest("reason"), with unittest.main(verbosity=2)
  node:test       { skip: condition && 'reason' }
"""
import argparse
import re
import sys
from pathlib import Path

EXPECTED = Path(__file__).resolve().parents[1] / "expected_skips.txt"
NO_REASON = "NO REASON (see tests/support/skips.py --help)"
REASONS = [
    r":\d+: Skipped\n(?!\[  SKIPPED \])(?P<reason>.*)",  # GoogleTest
    r"^skipped: (?P<reason>.*)",
    r"(?:^| \.\.\. )skipped (['\"])(?P<reason>.*)\1$",  # unittest
    r"^ *ok \d+ .* # SKIP(?P<reason>.*)",  # node:test
    r"^ *﹣ .*ms\) # (?:SKIP$)?(?P<reason>.*)",  # node:test from version 23 on
]
TOTAL = r"^(?:(?:OK|FAILED) \(.*skipped=|[#ℹ] skipped |\[  SKIPPED \] )(\d+)"


def tests_not_run(log):
    """The log calls a test with exit code 77 passed. Only a list beside it names such tests."""
    names, costs = log.with_name("LastTestsDisabled.log"), log.with_name("CTestCostData.txt")
    # Each run writes the costs and then the list, but a run without such tests leaves the earlier list.
    if not names.exists() or (costs.exists() and names.stat().st_mtime_ns < costs.stat().st_mtime_ns):
        return set()
    return {line.partition(":")[2] for line in names.read_text().splitlines()}


def reasons_in(output, min_count):
    reasons = [match["reason"].strip() or NO_REASON
               for pattern in REASONS for match in re.finditer(pattern, output, re.MULTILINE)]
    count = max(min_count, sum(map(int, re.findall(TOTAL, output, re.MULTILINE))))
    return reasons + [NO_REASON] * (count - len(reasons))


def skips_in(log):
    not_run = tests_not_run(log)
    parts = re.split(r"^\d+/\d+ Testing: (.*)\n", log.read_text(encoding="utf-8", errors="replace"), flags=re.MULTILINE)
    return [f"{name}: {reason}" for name, output in zip(parts[1::2], parts[2::2])
            for reason in reasons_in(output, int(name in not_run))]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--strict", action="store_true", help=f"fail unless tests/{EXPECTED.name} lists each skip")
    parser.add_argument("logs", nargs="+", type=Path, metavar="LOG", help="Testing/Temporary/LastTest.log of a build")
    options = parser.parse_args()
    try:
        skips = sorted(skip for log in options.logs for skip in skips_in(log))
    except OSError as error:
        parser.error(str(error))
    expected = [line for line in EXPECTED.read_text().splitlines() if not line.endswith(NO_REASON)]
    rejected = [skip for skip in skips if options.strict and skip not in expected]
    for skip in skips:
        print("UNEXPECTED skip:" if skip in rejected else "skip:", skip)
    if skips:
        print(f"{len(skips)} skipped" + (f", {len(rejected)} not listed in tests/{EXPECTED.name}" if rejected else ""))
    return 1 if rejected else 0


if __name__ == "__main__":
    sys.exit(main())
