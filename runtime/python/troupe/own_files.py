"""Lets a version read its own files by relative paths, while it runs and writes in the folder of the node."""
from __future__ import annotations

import builtins
import functools
import io
import os
import sys
from typing import Any, Callable, Sequence


def lies_in(path: str, folder: str) -> bool:
    return os.path.join(path, "").startswith(os.path.join(folder, ""))


@functools.lru_cache(maxsize=100)
def log_once(line: str) -> None:
    print(line, file=sys.stderr)


class OwnFiles:
    """Each of `places` is a path of the node, and the file or folder of the version that stands for it."""

    def __init__(self, places: Sequence[Sequence[str]]) -> None:
        self.written_modules: set[str] = set()
        self.on_write: Callable[[str, bool], None] = lambda path, is_certain: None  # A database may be only read.
        self._places = [(os.path.normpath(place), os.path.normpath(own)) for place, own in places]
        # On the disk, since all workers must read what one has written, also after a restart.
        self._marks = os.path.abspath(".troupe-written")
        self._usual_open = io.open

    def install(self) -> None:
        def audit(event: str, arguments: tuple[Any, ...]) -> None:
            if event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR):
                self._note_write(arguments[0], keeps_content=not arguments[2] & (os.O_TRUNC | os.O_EXCL))
            elif event == "os.rename":
                self._note_write(arguments[1], keeps_content=False)
            elif event == "sqlite3.connect":
                self._note_database(arguments[0])

        sys.addaudithook(audit)
        if self._places:
            setattr(builtins, "open", self._open)
            setattr(io, "open", builtins.open)

    def find(self, path: str) -> str | None:
        """What the version has in place of an absolute path, unless a handler has written there."""
        for place, own in self._places:
            candidate = os.path.normpath(os.path.join(own, os.path.relpath(path, place)))
            if lies_in(path, place) and os.path.exists(candidate):
                return None if os.path.isfile(self._mark_of(path)) else candidate
        return None

    def _mark_of(self, path: str) -> str:
        return os.path.join(self._marks, os.path.relpath(path, os.path.dirname(self._marks)).replace(os.sep, "%"))

    def _open(self, file: Any, mode: str = "r", *arguments: Any, **keywords: Any) -> Any:
        is_relative = isinstance(file, (str, bytes, os.PathLike)) and not os.path.isabs(file)
        if is_relative and "r" in mode and "+" not in mode and not keywords.get("opener"):
            file = self.find(os.path.abspath(os.fsdecode(file))) or file
        return self._usual_open(file, mode, *arguments, **keywords)

    def _note_database(self, file: Any) -> None:
        path, _, query = os.fsdecode(file).removeprefix("file:").partition("?")
        if "mode=ro" not in query:
            self.on_write(os.path.abspath(path), False)

    def _note_write(self, file: Any, keeps_content: bool) -> None:
        if not isinstance(file, (str, bytes, os.PathLike)):
            return
        path = os.path.abspath(os.fsdecode(file))
        self.on_write(path, True)
        if path.endswith(".py"):
            self.written_modules.add(path)
        if "__pycache__" not in path and any(lies_in(path, own) for _, own in self._places):
            log_once(f"{path} is written among the files of the version, and will not stay")
            return
        own = self.find(path)
        if own is None or not os.path.isfile(own):
            return
        try:
            os.makedirs(self._marks, exist_ok=True)
            self._usual_open(self._mark_of(path), "wb").close()
        except OSError as error:
            log_once(f"the handler writes {path}, but goes on reading the file of its version: {error}")
            return
        log_once(f"the handler writes {path}, so versions now read it in place of their own; see {self._marks}")
        os.makedirs(os.path.dirname(path), exist_ok=True)
        if keeps_content and not os.path.exists(path):
            import shutil  # It costs memory, and few workers need it.
            shutil.copyfile(own, path)
