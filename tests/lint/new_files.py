"""Tells which files of a git work tree are new since a commit. A file that was moved is not new."""
import re
import subprocess
from pathlib import Path

# These folders hold files of released commits, which must stay as they were.
RELEASED = re.compile(r"tests/released/[0-9a-f]{7}/")


def git(tree: Path, *arguments: str) -> list[str]:
    """The fields of an output that -z separates."""
    output = subprocess.run(["git", "-C", str(tree), *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout
    return [field for field in output.split("\0") if field]


def follow(old: set[str], tree: Path, *commits: str) -> set[str]:
    """Where the files `old` are after the change between two commits, or between one commit and the work tree."""
    fields = iter(git(tree, "diff", "-z", "--name-status", "--find-copies", "-l0", *commits, "--"))
    gone, arrived = set(), set()
    for status in fields:
        source = next(fields)
        if status[0] in "DR":
            gone.add(source)
        if status[0] in "CR":  # Git reports a copy if a file has moved and another one has taken its name.
            target = next(fields)
            if source in old:
                arrived.add(target)
    return old - gone | arrived


def new_files(tree: Path, base: str) -> list[str]:
    """Moves are followed commit by commit, so a moved file stays old however much it changes afterwards."""
    original = set(git(tree, "ls-tree", "-z", "-r", "--name-only", base))
    old, previous = original, base
    for commit in git(tree, "log", "-z", "--format=%H", "--first-parent", "--reverse", f"{base}..HEAD"):
        old, previous = follow(old, tree, previous, commit), commit
    old = follow(old, tree, "HEAD")
    old |= follow(original, tree, base) - original  # A move may be split into two commits.
    old |= original - set(git(tree, "diff", "-z", "--name-only", "--no-renames", base, "--"))  # or be taken back
    files = git(tree, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return sorted(file for file in set(files) - old if not RELEASED.match(file) and (tree / file).is_file())
