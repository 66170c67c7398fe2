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
from importlib.machinery import ModuleSpec, PathFinder
from typing import Any, Callable, Sequence

from .first_data import FirstData
from .own_files import OwnFiles, lies_in, log_once

_METADATA = (".dist-info", ".egg-info")
# The modules of the finders that most environments have. None of them leads into a project.
_USUAL_FINDERS = ("_frozen_importlib", "_frozen_importlib_external", "_distutils_hack", "_virtualenv")
_LOADERS: list[Any] = [(importlib.machinery.ExtensionFileLoader, importlib.machinery.EXTENSION_SUFFIXES),
                       (importlib.machinery.SourceFileLoader, importlib.machinery.SOURCE_SUFFIXES)]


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


def _find_in_folders(name: str, folders: Sequence[str]) -> ModuleSpec | None:
    """Unlike PathFinder, it passes by the hook of `_prefer_own_modules`."""
    specs = (importlib.machinery.FileFinder(folder, *_LOADERS).find_spec(name) for folder in folders)
    return next(filter(None, specs), None)


class _EditableModules:
    """Leads the finders of editable installs, which know the project by absolute paths, to the modules of the version.

    `locate` gives what the version has in place of a path in the node's folder, or `None`. A package is searched in the
    version and then in the node's folder, so that a module which the version lacks can still be imported.
    """

    def __init__(self, node_folder: str, own_folder: str, locate: Callable[[str], str | None]) -> None:
        self._node_folder = node_folder
        self._own_folder = os.path.realpath(own_folder)  # It may lie in that of the node.
        self._locate = locate
        self._finders = [finder for finder in sys.meta_path if hasattr(finder, "find_spec")
                         and getattr(finder, "__module__", "") not in _USUAL_FINDERS]
        self._node_paths: dict[str, list[str]] = {}  # for each package that has been led to the version
        self._open_searches: set[str] = set()  # A finder may ask all others, and so this one again.

    def install(self) -> bool:
        """Returns whether there is such a finder. If not, imports stay as they are."""
        if not self._finders:
            return False
        sys.meta_path.insert(sys.meta_path.index(PathFinder), self)
        return True

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: Any = None) -> ModuleSpec | None:
        """`None` leaves the import to the usual order of the finders."""
        node_path = self._node_paths.get(name.rpartition(".")[0])
        if node_path is not None:
            spec = _find_in_folders(name, node_path)
            return spec and (self._own_spec(name, spec) or (spec if spec.has_location else None))
        if name in self._open_searches:
            return None
        self._open_searches.add(name)
        try:
            spec = self._find_editable(name, path, target)
        finally:
            self._open_searches.discard(name)
        return spec and self._own_spec(name, spec)

    def _own_spec(self, name: str, spec: ModuleSpec) -> ModuleSpec | None:
        node_path = list(spec.submodule_search_locations or ())
        own_path = [folder for folder in map(self._own_path, node_path) if folder]
        if spec.has_location and spec.origin:
            own = self._own_module(name, spec.origin)
        elif own_path and spec.loader is None:  # a namespace package
            own = ModuleSpec(name, None, is_package=True)
            own.submodule_search_locations = own_path
        else:
            return None
        if own is not None and own.submodule_search_locations and node_path:
            own.submodule_search_locations += node_path
            self._node_paths[name] = node_path
        return own

    def _find_editable(self, name: str, path: Sequence[str] | None, target: Any) -> ModuleSpec | None:
        """What such a finder gives, if Python would get as far as asking it."""
        for finder in self._finders:
            spec: ModuleSpec | None = finder.find_spec(name, path, target)
            if spec is not None:
                is_first = finder in sys.meta_path[:sys.meta_path.index(PathFinder)]
                return spec if is_first or PathFinder.find_spec(name, path) is None else None
        # For namespace packages, setuptools adds an entry of this name to sys.path.
        entries = [entry for entry in sys.path if str(entry).startswith("__editable__")]
        if PathFinder.find_spec(name, entries) is None:
            return None
        spec = PathFinder.find_spec(name, path)
        return spec if spec is not None and not spec.has_location else None

    def _own_module(self, name: str, file: str) -> ModuleSpec | None:
        """The version may have a package where the node has a module, or the reverse."""
        folder, stem = os.path.realpath(os.path.dirname(file)), os.path.basename(file).partition(".")[0]
        if lies_in(folder, self._own_folder) or not _is_own(folder, (self._node_folder,)):
            return None
        base = folder if stem == "__init__" else os.path.join(folder, stem)
        suffixes = [suffix for _, endings in _LOADERS for suffix in endings]
        for candidate in (start + suffix for start in (os.path.join(base, "__init__"), base) for suffix in suffixes):
            own = self._own_path(candidate)
            if own is not None:
                return importlib.util.spec_from_file_location(name, own)
        log_once(f"the version lacks {file}, and imports that of the node, which is no part of its id")
        return None

    def _own_path(self, path: str) -> str | None:
        path = os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path))
        return self._locate(path) if lies_in(path, self._node_folder) else None


def _redirect_finders(node_folder: str, run_folder: str) -> bool:
    """For a process of a version that has its own folder. Returns whether there was a finder to redirect."""
    def locate(path: str) -> str | None:
        own = os.path.normpath(os.path.join(run_folder, os.path.relpath(path, node_folder)))
        return own if os.path.exists(own) else None

    return _EditableModules(node_folder, run_folder, locate).install()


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


def _pass_to_children(variable: str, values: list[Any]) -> None:
    """The node has put child_site.py into that folder, which reads the variable."""
    site = os.path.join(os.path.dirname(os.path.dirname(__file__)), "site")
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, (site, os.environ.get("PYTHONPATH"))))
    os.environ[variable] = json.dumps(values)


def redirect_child(text: str) -> None:
    _redirect_finders(*json.loads(text))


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
        if _redirect_finders(version["node_folder"], os.getcwd()):
            _pass_to_children("TROUPE_FOLDERS", [version["node_folder"], os.getcwd()])
        return list(arguments)
    has_first_data = bool(version["data_locks"])
    changed = _first_changed(version["code"] if has_first_data else {**version["code"], **version["data"]})
    if changed:
        sys.exit(f"{changed} has changed or is gone; restore it, or roll out another version")
    files = OwnFiles(version["places"])
    if version["is_sealed"]:
        _prefer_own_modules(version["root"], files)
    if version["is_folder"] and version["places"]:
        _EditableModules(os.getcwd(), version["root"], files.find).install()
    _pin_sources(version, files, os.getcwd())
    _pass_to_children("TROUPE_PINS", [version["root"], version["copies"], os.getcwd(), os.path.getmtime(file)])
    if has_first_data:
        return [*arguments[:-1], "model=" + _path_of_first_data(arguments[-1].partition("=")[2], version, files)]
    return list(arguments)
