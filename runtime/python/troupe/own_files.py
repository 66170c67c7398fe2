"""Lets a version read its own files by relative paths, while it runs and writes in the folder of the node.

Only Python's own functions see this. It stays as it is for nodes without `run_in`, whose handlers depend on it.
"""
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


class _Replacement:
    """Like the built-in function that it replaces, it is pickled by name, and does not become a method in a class."""

    def __init__(self, module: Any, name: str, function: Callable[..., Any]) -> None:
        self._call = functools.partial(function, getattr(module, name))
        functools.update_wrapper(self, getattr(module, name))
        self.__module__, self._name = module.__name__, name
        if getattr(module, name) in os.supports_dir_fd:
            os.supports_dir_fd.add(self)
        accessor = getattr(sys.modules.get("pathlib"), "_NormalAccessor", None)  # Before 3.11, it holds the originals.
        if getattr(accessor, name, None) is getattr(module, name):
            setattr(accessor, name, self)
        setattr(module, name, self)

    def __call__(self, *arguments: Any, **keywords: Any) -> Any:
        return self._call(*arguments, **keywords)

    def __reduce__(self) -> str:
        return self._name


class OwnFiles:
    """Each of `places` is a path of the node, and the file or folder of the version that stands for it."""

    def __init__(self, places: Sequence[Sequence[str]]) -> None:
        self._watchers: list[Callable[[str], None]] = []
        self._places = [(os.path.normpath(place), os.path.normpath(own)) for place, own in places]
        # On the disk, since all workers must read what one has written, also after a restart.
        self._marks = os.path.abspath(".troupe-written")
        self._usual_open = io.open

    def watch_writes(self, watcher: Callable[[str], None]) -> None:
        """Until the first call, nothing is replaced. The watcher gets each absolute path before it is written."""
        if not self._watchers:
            setattr(builtins, "open", _Replacement(io, "open", self._open))
            _Replacement(os, "open", self._open_descriptor)
            _Replacement(os, "rename", self._rename)
            _Replacement(os, "replace", self._rename)
        if watcher not in self._watchers:
            self._watchers.append(watcher)

    def find(self, path: str) -> str | None:
        """What the version has in place of an absolute path, unless a handler has written there."""
        for place, own in self._places:
            candidate = os.path.normpath(os.path.join(own, os.path.relpath(path, place)))
            if lies_in(path, place) and os.path.exists(candidate):
                return None if os.path.isfile(self._mark_of(path)) else candidate
        return None

    def _mark_of(self, path: str) -> str:
        return os.path.join(self._marks, os.path.relpath(path, os.path.dirname(self._marks)).replace(os.sep, "%"))

    def _open(self, usual: Any, file: Any, mode: str = "r", *arguments: Any, **keywords: Any) -> Any:
        if "r" not in mode or "+" in mode:
            self._note_write(file, keeps_content="a" in mode or "r" in mode)
        elif self._places and isinstance(file, (str, bytes, os.PathLike)) and not os.path.isabs(file):
            if getattr(keywords.get("opener"), "__module__", "") == "pathlib":  # Python 3.9 passes one.
                del keywords["opener"]
            if not keywords.get("opener"):
                file = self.find(os.path.abspath(os.fsdecode(file))) or file
        return usual(file, mode, *arguments, **keywords)

    def _open_descriptor(self, usual: Any, path: Any, flags: int, *arguments: Any, **keywords: Any) -> Any:
        if flags & (os.O_WRONLY | os.O_RDWR):
            self._note_write(path, keeps_content=not flags & (os.O_TRUNC | os.O_EXCL))
        return usual(path, flags, *arguments, **keywords)

    def _rename(self, usual: Any, src: Any, dst: Any, **keywords: Any) -> Any:
        self._note_write(dst, keeps_content=False)
        return usual(src, dst, **keywords)

    def _note_write(self, file: Any, keeps_content: bool) -> None:
        if not isinstance(file, (str, bytes, os.PathLike)):
            return
        path = os.path.abspath(os.fsdecode(file))
        for watcher in self._watchers:
            watcher(path)
        if "__pycache__" not in path and any(lies_in(path, own) for _, own in self._places):
            log_once(f"{path} is written among the files of the version, and will not stay; use `serve --run-in FOLDER`")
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
