"""Gives all workers of a version the same code, data and packages, whenever they start.

The node describes the version in a file of JSON. One that has its own folder is only checked. In any other, modules keep
their `__file__`, but their text comes from the node's copy. The first process that imports a module which the node has not
copied adds it for all others. The user's own `model` may change; first_data.py has its rules.
"""
from __future__ import annotations

import contextlib
import functools
import importlib.machinery
import importlib.util
import json
import linecache
import os
import sys
from typing import Any, Sequence

from .first_data import FirstData
from .own_files import OwnFiles, lies_in, log_once

_METADATA = (".dist-info", ".egg-info")


def _names_in(folder: str) -> list[str]:
    try:
        return os.listdir(folder)
    except OSError:
        return []  # sys.path also has archives, and folders that do not exist.


def _environment() -> list[str]:
    """The version of Python, and then each installed package as NAME-VERSION."""
    packages = {os.path.splitext(name)[0] for folder in sys.path for name in _names_in(folder) if name.endswith(_METADATA)}
    return ["Python {}.{}".format(*sys.version_info), *sorted(name for name in packages if not name.startswith("pip-"))]


class Inventory:
    """A handler that the node starts only to learn what an interpreter has installed."""

    def __init__(self, file: str) -> None:
        with open(file, "w", encoding="utf-8", errors="replace") as output:
            output.write("\n".join(_environment()))

    def __call__(self, request: Any) -> None:
        pass


@functools.lru_cache(maxsize=None)
def _is_own(folder: str, roots: tuple[str, ...]) -> bool:
    """Whether a folder has code of the project. A root may also hold caches, installed packages and Python itself."""
    parent, name = os.path.split(folder)
    if folder in roots:
        return True
    if not name or name.startswith(".") or name in ("site-packages", "dist-packages"):
        return False
    if folder in (os.path.dirname(os.__file__), os.path.dirname(__file__)):
        return False
    return _is_own(parent, roots) and not any(entry.endswith(".dist-info") for entry in _names_in(folder))


def _read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def _pinned_source(path: str, copy: str, max_change_time: float) -> bytes:
    if os.path.exists(copy):
        return _read(copy)
    if os.path.getctime(path) > max_change_time:
        return _read(path)
    source, staged = _read(path), f"{copy}.{os.getpid()}"
    try:
        os.makedirs(os.path.dirname(copy), exist_ok=True)
        with open(staged, "wb") as file:
            file.write(source)
        with contextlib.suppress(FileExistsError):  # Another worker was first.
            os.link(staged, copy)
        os.unlink(staged)
    except OSError as error:
        print(f"an edit of {path} will reach this version, since it cannot be copied: {error}", file=sys.stderr)
        return source
    return _read(copy)


def _check_origin(name: str, path: str, folder: str, version: dict[str, Any]) -> None:
    """A module from the node's folder would change under the id of a later version."""
    top = os.path.join(folder, name.partition(".")[0])
    if not lies_in(os.path.splitext(path)[0], top) or lies_in(path, version["root"]):
        return
    missing = os.path.relpath(path, folder)
    if version["is_sealed"]:
        raise ImportError(f"the version lacks {missing}; deploy a folder that has all its modules, by these paths")
    if version["is_folder"]:
        log_once(f"the version lacks {missing}, and imports that of the node, which is no part of its id")


def _prefer_own_modules(root: str, files: OwnFiles) -> None:
    """The node's folder stays as the last entry, for modules that the handler writes and for `_check_origin`."""
    import pkgutil  # It costs memory, and only deployed versions need it.
    folder = os.getcwd()
    last_entry = os.path.join(folder, ".", ".")  # No code spells it so.

    def own_entry(entry: str) -> str | None:
        path = os.path.abspath(entry)
        if entry == last_entry or lies_in(path, root) or not _is_own(path, (folder,)):
            return None
        return root if path == folder else files.find(path)

    def finder_of(entry: str) -> Any:  # for entries that the code adds
        own = own_entry(entry)
        if own is None:
            raise ImportError("no folder of the version")
        return pkgutil.get_importer(own)

    sys.path[:] = [*(own_entry(entry) or entry for entry in sys.path), last_entry]
    sys.path_hooks.insert(0, finder_of)
    sys.path_importer_cache.clear()


def _leave_folder(node_folder: str) -> None:
    """PYTHONPATH and editable installs name the project by absolute paths, which would give a version the node's modules."""
    def own_entry(entry: str) -> str:
        if not os.path.isabs(entry) or not _is_own(os.path.realpath(entry), (node_folder,)):
            return entry
        own = os.path.abspath(os.path.relpath(os.path.realpath(entry), node_folder))
        if os.path.exists(own):
            return own
        if os.path.exists(entry) and not lies_in(__file__, entry):
            log_once(f"the version lacks {entry}, and may import the node's modules there, which are no part of its id")
        return entry

    moved = [own_entry(entry) for entry in sys.path if own_entry(entry) != entry]
    if moved:
        sys.path[:] = map(own_entry, sys.path)
        named = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
        os.environ["PYTHONPATH"] = os.pathsep.join(dict.fromkeys([*map(own_entry, named), *moved]))


def _names_a_source(source: bytes) -> bool:
    """Whether the code has a string that ends in .py, other than in a comment or a docstring."""
    if b'.py"' not in source and b".py'" not in source:
        return False
    import ast  # It costs memory, and few workers need it.
    nodes = list(ast.walk(ast.parse(source)))
    unused = {node.value for node in nodes if isinstance(node, ast.Expr)}
    values = (node.value for node in nodes if isinstance(node, ast.Constant) and node not in unused)
    return any(value[-3:] in (".py", b".py") for value in values if isinstance(value, (str, bytes)))


def _pin_sources(version: dict[str, Any], files: OwnFiles, folder: str, max_change_time: float = float("inf")) -> None:
    usual = importlib.machinery.SourceFileLoader.get_code
    loaded: set[tuple[str, str]] = set()

    def mark_of(path: str) -> str:
        return f"{version['copies']}{path}.written"

    def note_write(path: str) -> None:
        if path.endswith(".py") and _is_own(os.path.dirname(path), (version["root"], folder)):
            os.makedirs(mark_of(path), exist_ok=True)

    def get_code(loader: Any, name: str) -> Any:
        path = os.path.abspath(loader.path)
        if not _is_own(os.path.dirname(path), (version["root"], folder)):
            return usual(loader, name)
        if (name, path) in loaded or os.path.exists(mark_of(path)):  # The handler asks for the present text.
            source = _read(path)
        else:
            _check_origin(loader.name, path, folder, version)
            source = _pinned_source(path, version["copies"] + path, max_change_time)
            loaded.add((name, path))
        code = loader.source_to_code(source, loader.path)
        if _names_a_source(source):  # It may generate modules.
            files.watch_writes(note_write)
        # For tracebacks, and for compilers that call inspect.getsource.
        lines = [line + "\n" for line in importlib.util.decode_source(source).split("\n")]
        linecache.cache[loader.path] = (len(source), None, lines, loader.path)
        return code

    if version["places"]:
        files.watch_writes(note_write)
    setattr(importlib.machinery.SourceFileLoader, "get_code", get_code)


def _pass_to_children(version: dict[str, Any], started: float) -> None:
    """The node has put child_site.py into that folder."""
    site = os.path.join(os.path.dirname(os.path.dirname(__file__)), "site")
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, (site, os.environ.get("PYTHONPATH"))))
    os.environ["TROUPE_PINS"] = json.dumps([version["root"], version["copies"], os.getcwd(), started])


def pin_child(text: str) -> None:
    """It copies no module that is newer than the version, since the handler may write one for each child."""
    root, copies, folder, started = json.loads(text)
    if os.path.isdir(os.path.dirname(copies)):  # A child may outlive its version.
        version = {"root": root, "copies": copies, "places": [], "is_sealed": False, "is_folder": False}
        _pin_sources(version, OwnFiles([]), folder, started)


def _is_intact(path: str, size: int, changed_ns: int, sha256: str) -> bool:
    try:
        with open(path, "rb") as file:
            facts = os.fstat(file.fileno())
            if facts.st_size != size or facts.st_ctime_ns == changed_ns:
                return facts.st_size == size
            import hashlib  # It costs memory, and few workers need it.
            digest = hashlib.sha256()
            for piece in iter(lambda: file.read(1 << 20), b""):
                digest.update(piece)
            return digest.hexdigest() == sha256
    except OSError:
        return False


def _first_changed(files: dict[str, Any]) -> str | None:
    return next((path for path, facts in files.items() if not _is_intact(path, *facts)), None)


def _link_neighbours(path: str, copy: str) -> None:
    """A handler may look beside its data."""
    folder = os.path.dirname(os.path.normpath(path))
    for name in _names_in(folder):
        with contextlib.suppress(FileExistsError):
            os.symlink(os.path.join(folder, name), os.path.join(os.path.dirname(copy), name))


def _path_of_first_data(path: str, version: dict[str, Any], files: OwnFiles) -> str:
    data = FirstData(path, version["data_copy"], version["data_locks"])
    if version["data_copy"]:
        files.watch_writes(data.note_write)
        data.watch_databases()
    chosen = data.choose_path(list(version["data"]), has_changed=bool(_first_changed(version["data"])))
    if chosen != path:
        _link_neighbours(path, chosen)
    return chosen


def pin(file: str, arguments: Sequence[str]) -> list[str]:
    """Returns the arguments for the worker, whose last may be `model`. Ends the process if it could not be this version."""
    version = json.loads(_read(file))
    lost = ", ".join(sorted(set(version["environment"]) - set(_environment()))[:5])
    if lost:
        reason = f"{sys.executable} no longer has {lost}, with which this version was loaded"
        if version["requires_environment"]:
            sys.exit(reason)
        print(reason, file=sys.stderr)
    if version["node_folder"]:  # This process runs in another one.
        _leave_folder(version["node_folder"])
        return list(arguments)
    has_first_data = bool(version["data_locks"])
    changed = _first_changed(version["code"] if has_first_data else {**version["code"], **version["data"]})
    if changed:
        sys.exit(f"{changed} has changed or is gone; restore it, or roll out another version")
    files = OwnFiles(version["places"])
    if version["is_sealed"]:
        _prefer_own_modules(version["root"], files)
    _pin_sources(version, files, os.getcwd())
    _pass_to_children(version, os.path.getmtime(file))
    if has_first_data:
        return [*arguments[:-1], "model=" + _path_of_first_data(arguments[-1].partition("=")[2], version, files)]
    return list(arguments)
