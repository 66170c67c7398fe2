"""Chooses the path that a worker gets for the user's own `model`, and reports to the node which data that is.

loaded_data.hpp describes the locks in the node's file. That file is empty until a handler writes to the data.
"""
from __future__ import annotations

import contextlib
import fcntl
import functools
import itertools
import os
import sys
import zlib
from typing import Any, Iterable, Iterator

from .own_files import lies_in

_ORIGINAL, _COPY, _CHANGED = range(3)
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


def _header_of(path: str) -> bytes:
    with contextlib.suppress(OSError), open(path, "rb") as file:
        return file.read(19)
    return b""


def _is_database(path: str) -> bool:
    return _header_of(path).startswith(b"SQLite format 3\0")


def _has_write_ahead_log(database: str) -> bool:
    """Such a database has rows in a second file, so a copy of the first one is not whole."""
    return _header_of(database)[18:] == b"\2"


class FirstData:
    """`copy` has the data of the node's start. It is empty if the node keeps none."""

    def __init__(self, path: str, copy: str, locks_file: str) -> None:
        self._path = path
        self._real_path = os.path.realpath(path)
        self._copy = copy
        self._locks = os.open(locks_file, os.O_RDWR)  # To close it would release the lock.

    def choose_path(self, listed_files: list[str], has_changed: bool) -> str:
        is_written = os.fstat(self._locks).st_size > 0
        if has_changed and self._copy and not is_written and not any(map(self._may_be_written, _files_in(self._path))):
            print(f"{self._path} has changed, so workers read a copy of the old data until the node restarts",
                  file=sys.stderr)
            self._report(_COPY)
            return self._copy
        is_original = listed_files and not has_changed
        self._report(_ORIGINAL if is_original else _CHANGED + _stamp_of(listed_files or _files_in(self._path)))
        return self._path

    def note_write(self, path: str) -> None:
        """Gives the user's path to all later workers if the absolute `path` belongs to the data. Rejects it in the copy."""
        if "__pycache__" in path:
            return
        if any(lies_in(path, data) for data in (os.path.normpath(self._path), self._real_path, self._copy)):
            os.ftruncate(self._locks, 1)
        if lies_in(path, self._copy):
            raise PermissionError(f"{self._path} has changed, so this is a temporary copy; restart the node to write")

    def watch_databases(self) -> None:
        """Learns how `sqlite3` opens the databases in the data. Without one, nothing is replaced."""
        if any(map(_is_database, _files_in(self._copy))):
            with contextlib.suppress(ImportError):  # Python can be built without it.
                import sqlite3.dbapi2
                connect = functools.update_wrapper(functools.partial(self._connect, sqlite3.connect), sqlite3.connect)
                for module in sqlite3, sqlite3.dbapi2:
                    setattr(module, "connect", connect)

    def _connect(self, usual: Any, database: Any, *arguments: Any, **keywords: Any) -> Any:
        from urllib.parse import unquote, urlsplit  # It costs memory, and few workers need it.
        path, options = os.fsdecode(database), []
        if path.startswith("file:"):
            uri = urlsplit(path)
            path, options = unquote(uri.path), uri.query.split("&")
        path = os.path.abspath(path)
        if "mode=ro" in options or "immutable=1" in options:
            with contextlib.suppress(OSError):  # Without the mark, later workers get the user's path.
                os.makedirs(self._read_only_mark_of(path), exist_ok=True)
        elif os.path.isfile(path):
            self.note_write(path)
        return usual(database, *arguments, **keywords)

    def _read_only_mark_of(self, path: str) -> str:
        return f"{self._copy}.read-only{os.path.realpath(path)}"

    def _may_be_written(self, path: str) -> bool:
        """SQLite writes past Python, so a change of its file may be the handler's, unless that is known to only read."""
        return _is_database(path) and (_has_write_ahead_log(path) or not os.path.exists(self._read_only_mark_of(path)))

    def _report(self, state: int) -> None:
        try:
            fcntl.lockf(self._locks, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, state)
        except OSError as error:
            print(f"the node cannot learn whether its workers have the same data: {error}", file=sys.stderr)
