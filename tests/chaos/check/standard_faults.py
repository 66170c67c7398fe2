"""standard_faults.py FOLDER_OF_PROGRAMS: plays all standard faults of `troupe-chaos check` on a served model.

Exactly the lines `check ...` of chaos/known_failures.txt must fail, and each setting that is advised must help.
"""
import sys
from pathlib import Path

from project import SERVE, Project

KNOWN_FAILURES = Path(__file__).resolve().parents[3] / "chaos" / "known_failures.txt"
CHECKS = (("--", *SERVE, "--workers", "4"),
          ("--only", "sick_sole_worker", "--", *SERVE),
          ("--nodes", "3", "--only", "killed_node,paused_node,cut_off_node,store_outage", "--", *SERVE, "--workers", "2"))


def failures_of(arguments):
    with Project(sys.argv[1]) as project:
        code, output = project.check("--strict", *arguments)
        print(output, flush=True)
        failures = {(name, rule) for name, rules in project.broken_rules().items() for rule in rules}
        assert code == (1 if failures else 0), f"the exit code is {code}"
        assert output.count(" again, with ") == output.count("It passes with "), "a setting has not helped"
        assert not project.leftovers(), project.leftovers()
        return failures


def main():
    known = {tuple(line.split()[1:3]) for line in KNOWN_FAILURES.read_text().splitlines() if line.startswith("check ")}
    found = set().union(*map(failures_of, CHECKS))
    for name, rule in sorted(found - known):
        print(f"{name} breaks {rule}, which is no known failure")
    for name, rule in sorted(known - found):
        print(f"{name} keeps {rule}: remove its line from chaos/known_failures.txt")
    print(f"{len(found & known)} of {len(known)} known failures were found, and {len(found - known)} others")
    return int(found != known)


if __name__ == "__main__":
    sys.exit(main())
