"""Reports to the node which state of the user's own `model` a worker of the first version loads.

loaded_data.hpp describes the locks in the node's file.
"""
from __future__ import annotations

import contextlib
import fcntl
import itertools
import os
import sys
import zlib
from typing import Iterable, Iterator

_ORIGINAL, _CHANGED = range(2)
_MAX_FILES = 10_000


def _files_in(path: str) -> Iterator[str]:
    if not os.path.isdir(path):
        yield path
    for folder, folders, names in os.walk(path):
        folders[:] = sorted(name for name in folders if not name.startswith(".") and name != "__pycache__")
        yield from (os.path.join(folder, name) for name in sorted(names) if not name.startswith("."))


def _stamp_of(files: Iterable[str]) -> int:
    stamp = 0
    for file in itertools.islice(files, _MAX_FILES):
        with contextlib.suppress(OSError):  # The absence of a file changes the stamp too.
            facts = os.stat(file)
            stamp = zlib.crc32(b"%d %d %d;" % (facts.st_ino, facts.st_size, facts.st_mtime_ns), stamp)
    return stamp


def report_first_data(path: str, listed_files: list[str], has_changed: bool, locks_file: str) -> None:
    """`listed_files` are those that the node found at its start. There are none if the data is too large."""
    state = _ORIGINAL if listed_files and not has_changed else _CHANGED + _stamp_of(listed_files or _files_in(path))
    try:
        locks = os.open(locks_file, os.O_RDWR)  # To close it would release the lock.
        fcntl.lockf(locks, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, state)
    except OSError as error:
        print(f"the node cannot learn whether its workers have the same data: {error}", file=sys.stderr)
