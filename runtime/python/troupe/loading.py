"""Finds the class or function that a service runs, and says clearly what is wrong if there is none."""
from __future__ import annotations

import functools
import importlib
import importlib.util
import inspect
import os
import sys
import traceback
from types import ModuleType
from typing import Any, Callable, NamedTuple, Sequence, TypeVar

from .channel import shortened
from .streams import send_all, send_all_async

Function = TypeVar("Function", bound=Callable[..., Any])
# From 3.14 on, `signature` evaluates annotations, whose names may exist only for a type checker.
_UNEVALUATED: dict[str, Any] = {}
if sys.version_info >= (3, 14):
    _UNEVALUATED["annotation_format"] = importlib.import_module("annotationlib").Format.STRING


class LoadError(Exception):
    """Its text says all; a traceback would add nothing."""


class Handler(NamedTuple):
    """At least one of `single` and `batch` exists."""

    single: Callable[[Any], Any] | None
    batch: Callable[[list[Any]], Any] | None
    convert_member: Callable[[Any], Any] | None  # for each request to a typed `batch`
    schemas: dict[str, Any]
    streams: bool
    is_concurrent: bool  # `single` then returns a coroutine.
    loop: Any  # the event loop, or `None` if nothing of the handler needs one
    is_loop_tentative: bool  # Only a decorator hints at it, and that may run a loop itself.


class Found(NamedTuple):
    """What a target names."""

    name: str
    function: Any  # or an object with `batch`
    keywords: dict[str, str]  # for each call; empty if a constructor has got them
    setup_steps: list[Callable[[], Any]]


def typed(function: Function) -> Function:
    """Marks a function or class whose requests are checked against its annotation, and converted to that type."""
    setattr(function, "_troupe_typed", True)
    return function


def batched(function: Function) -> Function:
    """Marks a function or `__call__` that takes a list of requests, and returns a result for each."""
    setattr(function, "_troupe_batched", True)
    return function


def setup(function: Function) -> Function:
    """Marks a method of the handler, or a function of its module, that runs once in its event loop before any request."""
    setattr(function, "_troupe_setup", True)
    return function


def load(target: str, arguments: Sequence[str], is_typed: bool = False, is_concurrent: bool = False) -> Handler:
    """Each argument is KEY=VALUE."""
    if not all("=" in argument for argument in arguments):
        raise LoadError("each argument must have the form KEY=VALUE")
    return adapt(find(target, dict(argument.split("=", 1) for argument in arguments)), is_typed, is_concurrent)


def find(target: Any, keywords: dict[str, str]) -> Found:
    """`target` is FILE.py:NAME or MODULE:NAME, where NAME may be CLASS.METHOD. A test may pass the thing itself."""
    if not isinstance(target, str):
        steps = _setup_steps(sys.modules.get(getattr(target, "__module__", "")))
        if isinstance(target, type):
            target, keywords = _construct(target, "__call__", keywords), {}
        return Found("the handler", target, keywords, steps + _setup_steps(target))
    source, _, name = target.rpartition(":")
    if not source or not name:
        raise LoadError("name a class or a function, as in model.py:Scorer or package.module:score")
    try:
        return _find_member(source, name, keywords)
    except ImportError as error:
        advice = _advice_on_relative_import(error, source, name)
        if advice is None:
            raise
        raise LoadError(f"{describe(error)}; {advice}") from error


def adapt(target: Found, is_typed: bool, is_concurrent: bool) -> Handler:
    """Checks the form of the handler, and runs its setup steps."""
    name, found, keywords, setup_steps = target
    single, batch = found if callable(found) else None, getattr(found, "batch", None)
    if single is not None and any(hasattr(function, "_troupe_batched") for function in (single, single.__call__)):
        single, batch = None, single
    if single is None and not callable(batch):
        advice = f"; or name one of its methods ({_members(found)}) as {name}.METHOD" if _members(found) else ""
        raise LoadError(f"{name} must be a function, or a class with __call__(self, request) or batch(self, requests)"
                        + advice)
    if is_concurrent and not _may_be_async(single):
        raise LoadError(f"with `concurrency`, {name} must be an `async def` that takes one request; or else add workers")
    is_typed = is_typed or any(_is(_has_typed_mark, each) for each in (single, batch))
    loop = None
    if setup_steps or _may_be_async(single) or _may_be_async(batch):
        from .event_loop import event_loop, run_inside  # asyncio costs memory and time, and few workers need it.
        for step in setup_steps:
            run_inside(step)
        loop = event_loop()
    handler = _wrap(single, batch if callable(batch) else None, keywords, is_typed, is_concurrent, loop)
    return handler._replace(is_loop_tentative=not (setup_steps or _is_async(single) or _is_async(batch)))


def describe(error: BaseException) -> str:
    """One line with the type, the text and the innermost position, in the user's own code if there is one."""
    if isinstance(error, LoadError):
        return str(error)
    line = type(error).__name__
    try:
        line += f": {shortened(str(error), 7000)}" if str(error) else ""
    except Exception:
        line += ", whose text cannot be formatted"
    stack = [(code.f_code.co_filename, number) for code, number in traceback.walk_tb(error.__traceback__)
             if code.f_globals.get("__package__") not in (__package__, "importlib", "json", "asyncio")
             and not code.f_code.co_filename.startswith("<frozen")]
    own = [entry for entry in stack if is_own_code(entry[0])]
    stack = own or stack
    if stack:
        line += f" ({os.path.basename(stack[-1][0])}:{stack[-1][1]})"
    if isinstance(error, ModuleNotFoundError):
        line += f"; install it for {sys.executable}, choose another Python with --python, or deploy its file"
    return line


def is_own_code(path: str) -> bool:
    """Compiled extensions name their sources by relative paths, and generated code has names like <string>."""
    installed = (os.path.dirname(os.__file__) + os.sep, "site-packages" + os.sep, "dist-packages" + os.sep)
    return os.path.isabs(path) and not any(part in path for part in installed)


def _find_member(source: str, name: str, keywords: dict[str, str]) -> Found:
    found: Any = _import_file(source) if source.endswith(".py") else importlib.import_module(source)
    owner, steps = source, _setup_steps(found)
    for part in name.split("."):
        if not hasattr(found, part):
            raise LoadError(f"{owner} has no {part}; it defines {_members(found) or 'no class and no function'}")
        found, owner = getattr(found, part), part
        if isinstance(found, type):
            found, keywords = _construct(found, name.rpartition(".")[2], keywords), {}
    return Found(name, found, keywords, steps + _setup_steps(found))


def _construct(kind: type, method: str, keywords: dict[str, str]) -> Any:
    if _setup_names(kind.__mro__) or any(_may_be_async(getattr(kind, name, None)) for name in (method, "__call__", "batch")):
        from .event_loop import construct
        return construct(functools.partial(kind, **keywords))
    return kind(**keywords)


def _setup_names(scopes: Sequence[Any]) -> list[str]:
    """In the order of their definitions, base classes first. It touches no property and no lazy proxy."""
    return list({name: None for scope in reversed(scopes) for name, value in vars(scope).items() if _is_setup_step(value)})


def _is_setup_step(value: Any) -> bool:
    if type(value) in (staticmethod, classmethod):
        return hasattr(value, "_troupe_setup") or _is_setup_step(value.__func__)
    return inspect.getattr_static(value, "_troupe_setup", False) is True


def _setup_steps(owner: Any) -> list[Callable[[], Any]]:
    owner = owner.__self__ if inspect.ismethod(owner) else owner
    return [getattr(owner, name) for name in _setup_names([owner] if isinstance(owner, ModuleType) else type(owner).__mro__)]


def _members(owner: Any) -> str:
    """What a target can name in a module or an object."""
    if isinstance(owner, ModuleType):
        return ", ".join(key for key, value in vars(owner).items() if getattr(value, "__module__", "") == owner.__name__)
    kind = type(owner)
    return ", ".join(key for key in dir(kind) if not key.startswith("_") and callable(getattr(kind, key, None)))


def _import_file(path: str) -> ModuleType:
    path = os.path.abspath(path)
    name = os.path.basename(path)[:-len(".py")]
    if name in sys.modules:
        name += "_service"
    spec = importlib.util.spec_from_file_location(name, path)
    if not os.path.isfile(path) or spec is None or spec.loader is None:
        raise LoadError(f"there is no file {path}")
    sys.path.insert(0, os.path.dirname(path))  # As for a script, its neighbours can be imported.
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def _advice_on_relative_import(error: ImportError, source: str, name: str) -> str | None:
    """A file runs without a package. `None` means that the error has another cause."""
    path = os.path.abspath(source)
    last_frame = list(traceback.walk_tb(error.__traceback__))[-1][0]
    if "no known parent package" not in str(error) or last_frame.f_code.co_filename != path:  # Python has no type for it.
        return None
    stem, folder = path[:-len(".py")], os.getcwd()
    parts = os.path.relpath(stem, folder).split(os.sep)
    if len(parts) < 2 or not all(part.isidentifier() for part in parts):
        folder = os.path.dirname(os.path.dirname(stem))
        while os.path.isfile(os.path.join(folder, "__init__.py")) and folder != os.sep:
            folder = os.path.dirname(folder)
        parts = os.path.relpath(stem, folder).split(os.sep)
    if not all(part.isidentifier() for part in parts):
        return "import its neighbours without the dot"
    start = "" if folder == os.getcwd() else f"start in {folder}, and "
    return f"{start}name it as a module: {'.'.join(parts).removesuffix('.__init__')}:{name}"


def _is(test: Callable[[Any], bool], function: Any) -> bool:
    return callable(function) and (test(function) or test(function.__call__))


def _is_async(function: Any) -> bool:
    return _is(inspect.iscoroutinefunction, function) or _is(inspect.isasyncgenfunction, function)


def _undecorated(function: Any) -> Any:
    """Looks behind plain wrappers with `functools.wraps`, as far as the first function that is async or yields."""
    def is_not_plain(each: Any) -> bool:
        return _is_async(each) or _is(inspect.isgeneratorfunction, each)

    if not callable(function) or is_not_plain(function):
        return function
    while isinstance(function, functools.partial):
        function = function.func
    try:
        return inspect.unwrap(function if hasattr(function, "__wrapped__") else function.__call__, stop=is_not_plain)
    except ValueError:  # A proxy may have every attribute, and so no end.
        return function


def _may_be_async(function: Any) -> bool:
    """Only its result shows whether a plain wrapper passes the coroutine on, or has run it."""
    return _is_async(function) or _is(inspect.iscoroutinefunction, _undecorated(function))


def _has_typed_mark(function: Any) -> bool:
    return any(getattr(owner, "_troupe_typed", False) is True for owner in (function, getattr(function, "__self__", None)))


def _wrap(single: Any, batch: Any, keywords: dict[str, str], is_typed: bool, is_concurrent: bool, loop: Any) -> Handler:
    """A plain function stays as it is, so it pays for nothing of this."""
    is_async_stream = _is(inspect.isasyncgenfunction, single)
    streams = is_async_stream or _is(inspect.isgeneratorfunction, single)
    is_concurrent = is_concurrent or is_async_stream
    run_single = run_batch = convert_member = None
    schemas: dict[str, Any] = {}
    if batch is not None and not is_concurrent:
        run_batch = _bind(batch, keywords, loop)
    if single is not None:
        run_single = _bind(single, keywords, None if is_concurrent else loop)
    if is_typed:
        from .validation import read_annotations
        convert_member, schemas = read_annotations(single, batch, streams)
        run_single = None if run_single is None else _chain(convert_member, run_single)
    if streams:
        run_single = _chain(run_single, send_all_async if is_async_stream else send_all)
    if is_concurrent and not _is_async(single):
        run_single = _chain(run_single, _awaited)
    return Handler(run_single, run_batch, convert_member, schemas, streams, is_concurrent, loop, False)


async def _awaited(result: Any) -> Any:
    """A plain wrapper may answer by itself, as from a cache."""
    return await result if inspect.isawaitable(result) else result


def _chain(first: Any, second: Any) -> Callable[[Any], Any]:
    return lambda request: second(first(request))


def _bind(function: Any, keywords: dict[str, str], loop: Any) -> Callable[[Any], Any]:
    """Returns a function of one argument, which is a plain one if there is a `loop` to run it."""
    try:
        inspect.signature(function, follow_wrapped=False, **_UNEVALUATED).bind(None, **keywords)
    except TypeError as error:
        raise LoadError(f"the handler must take one request{''.join(f', {key}' for key in keywords)}: {error}") from None
    except ValueError:
        pass  # Some functions of extension modules have no signature.
    bound: Callable[[Any], Any] = functools.partial(function, **keywords) if keywords else function
    if loop is None or not _is(inspect.iscoroutinefunction, function):
        return bound
    return lambda request: loop.run_until_complete(bound(request))
