"""Gives all workers of a version the same code, data and packages, whenever they start.

The node describes the version in a file of JSON. A later version runs in a folder of its own, and only absolute paths into
the project need to be led there. The modules of the first version keep their `__file__`, but their text comes from the
node's copy. The first process that imports a module which the node has not copied adds it for all others. The user's own
`model` may change; first_data.py reports that.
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
from typing import Any, Sequence

from .first_data import report_first_data

_METADATA = (".dist-info", ".egg-info")
# The modules of the finders that most environments have. None of them leads into a project.
_USUAL_FINDERS = ("_frozen_importlib", "_frozen_importlib_external", "_distutils_hack", "_virtualenv")
_LOADERS: list[Any] = [(importlib.machinery.ExtensionFileLoader, importlib.machinery.EXTENSION_SUFFIXES),
                       (importlib.machinery.SourceFileLoader, importlib.machinery.SOURCE_SUFFIXES)]


def _lies_in(path: str, folder: str) -> bool:
    return os.path.join(path, "").startswith(os.path.join(folder, ""))


@functools.lru_cache(maxsize=100)
def _log_once(line: str) -> None:
    print(line, file=sys.stderr)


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


def _leave_folder(node_folder: str) -> None:
    """PYTHONPATH and editable installs name the project by absolute paths, which would give a version the node's modules."""
    def own_entry(entry: str) -> str:
        if not os.path.isabs(entry) or not _is_own(os.path.realpath(entry), (node_folder,)):
            return entry
        own = os.path.abspath(os.path.relpath(os.path.realpath(entry), node_folder))
        if os.path.exists(own):
            return own
        if os.path.exists(entry) and not _lies_in(__file__, entry):
            _log_once(f"the version lacks {entry}, and may import the node's modules there, which are no part of its id")
        return entry

    moved = [own_entry(entry) for entry in sys.path if own_entry(entry) != entry]
    if moved:
        sys.path[:] = map(own_entry, sys.path)
        named = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
        os.environ["PYTHONPATH"] = os.pathsep.join(dict.fromkeys([*map(own_entry, named), *moved]))


def _find_in_folders(name: str, folders: Sequence[str]) -> ModuleSpec | None:
    specs = (importlib.machinery.FileFinder(folder, *_LOADERS).find_spec(name) for folder in folders)
    return next(filter(None, specs), None)


class _EditableModules:
    """Leads the finders of editable installs, which know the project by absolute paths, to the modules of the version.

    A package is searched in the version and then in the node's folder, so that a module which the version lacks can still
    be imported.
    """

    def __init__(self, node_folder: str, own_folder: str) -> None:
        self._node_folder = node_folder
        self._own_folder = os.path.realpath(own_folder)  # It may lie in that of the node.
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
        if _lies_in(folder, self._own_folder) or not _is_own(folder, (self._node_folder,)):
            return None
        base = folder if stem == "__init__" else os.path.join(folder, stem)
        suffixes = [suffix for _, endings in _LOADERS for suffix in endings]
        for candidate in (start + suffix for start in (os.path.join(base, "__init__"), base) for suffix in suffixes):
            own = self._own_path(candidate)
            if own is not None:
                return importlib.util.spec_from_file_location(name, own)
        _log_once(f"the version lacks {file}, and imports that of the node, which is no part of its id")
        return None

    def _own_path(self, path: str) -> str | None:
        path = os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path))
        own = os.path.normpath(os.path.join(self._own_folder, os.path.relpath(path, self._node_folder)))
        return own if _lies_in(path, self._node_folder) and os.path.exists(own) else None


def _names_a_source(source: bytes) -> bool:
    """Whether the code has a string that ends in .py, other than in a comment or a docstring."""
    if b'.py"' not in source and b".py'" not in source:
        return False
    import ast  # It costs memory, and few workers need it.
    nodes = list(ast.walk(ast.parse(source)))
    unused = {node.value for node in nodes if isinstance(node, ast.Expr)}
    values = (node.value for node in nodes if isinstance(node, ast.Constant) and node not in unused)
    return any(value[-3:] in (".py", b".py") for value in values if isinstance(value, (str, bytes)))


class _WrittenModules:
    """Marks the modules that a handler writes. The marks are on the disk, so that all workers read the present text."""

    def __init__(self, roots: tuple[str, ...], copies: str) -> None:
        self._roots = roots
        self._copies = copies
        self._is_watching = False

    def __contains__(self, path: str) -> bool:
        return os.path.exists(self._mark_of(path))

    def watch(self) -> None:
        """A hook costs time, so only code that may generate modules gets one."""
        if not self._is_watching:
            self._is_watching = True
            sys.addaudithook(self._audit)

    def _mark_of(self, path: str) -> str:
        return f"{self._copies}{path}.written"

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR):
            self._note_write(arguments[0])
        elif event == "os.rename":
            self._note_write(arguments[1])

    def _note_write(self, file: Any) -> None:
        if not isinstance(file, (str, bytes, os.PathLike)):
            return
        path = os.path.abspath(os.fsdecode(file))
        if path.endswith(".py") and _is_own(os.path.dirname(path), self._roots):
            os.makedirs(self._mark_of(path), exist_ok=True)


def _pin_sources(roots: tuple[str, ...], copies: str, max_change_time: float = float("inf")) -> None:
    usual = importlib.machinery.SourceFileLoader.get_code
    loaded: set[tuple[str, str]] = set()
    written = _WrittenModules(roots, copies)

    def get_code(loader: Any, name: str) -> Any:
        path = os.path.abspath(loader.path)
        if not _is_own(os.path.dirname(path), roots):
            return usual(loader, name)
        if (name, path) in loaded or path in written:  # The handler asks for the present text.
            source = _read(path)
        else:
            source = _pinned_source(path, copies + path, max_change_time)
            loaded.add((name, path))
        code = loader.source_to_code(source, loader.path)
        if _names_a_source(source):
            written.watch()
        # For tracebacks, and for compilers that call inspect.getsource.
        lines = [line + "\n" for line in importlib.util.decode_source(source).split("\n")]
        linecache.cache[loader.path] = (len(source), None, lines, loader.path)
        return code

    setattr(importlib.machinery.SourceFileLoader, "get_code", get_code)


def _pass_to_children(variable: str, values: list[Any]) -> None:
    """The node has put child_site.py into that folder, which reads the variable."""
    site = os.path.join(os.path.dirname(os.path.dirname(__file__)), "site")
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, (site, os.environ.get("PYTHONPATH"))))
    os.environ[variable] = json.dumps(values)


def redirect_child(text: str) -> None:
    _EditableModules(*json.loads(text)).install()


def pin_child(text: str) -> None:
    """It copies no module that is newer than the version, since the handler may write one for each child."""
    root, copies, folder, started = json.loads(text)
    if os.path.isdir(os.path.dirname(copies)):  # A child may outlive its version.
        _pin_sources((root, folder), copies, started)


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


def pin(file: str, arguments: Sequence[str]) -> list[str]:
    """Returns `arguments`, whose last may be `model`. Ends the process if it could not be this version."""
    version = json.loads(_read(file))
    lost = ", ".join(sorted(set(version["environment"]) - set(_environment()))[:5])
    if lost:
        reason = f"{sys.executable} no longer has {lost}, with which this version was loaded"
        if version["requires_environment"]:
            sys.exit(reason)
        print(reason, file=sys.stderr)
    if "node_folder" in version:  # This process runs in another one.
        _leave_folder(version["node_folder"])
        if _EditableModules(version["node_folder"], os.getcwd()).install():
            _pass_to_children("TROUPE_FOLDERS", [version["node_folder"], os.getcwd()])
        return list(arguments)
    _pin_sources((version["root"], os.getcwd()), version["copies"])
    _pass_to_children("TROUPE_PINS", [version["root"], version["copies"], os.getcwd(), os.path.getmtime(file)])
    if version["data_locks"]:
        has_changed = not all(_is_intact(path, *facts) for path, facts in version["data"].items())
        report_first_data(arguments[-1].partition("=")[2], list(version["data"]), has_changed, version["data_locks"])
    return list(arguments)
