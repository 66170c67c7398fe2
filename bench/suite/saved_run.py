"""The figures of a run, and their file."""
import dataclasses
import json
import statistics
import typing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

FORMAT, VERSION = "troupe-bench-suite", 1
MAX_FILE_BYTES = 64 << 20


@dataclass(frozen=True)
class Figure:
    """A change counts from `factor` times the tolerance on, and never below `min_change`."""
    title: str
    higher_is_better: bool
    factor: float
    min_change: float


FIGURES = {
    "throughput": Figure("answers/s", True, 1, 0),
    "p50": Figure("p50 ms", False, 1, 0.1),
    "p90": Figure("p90 ms", False, 2, 1),
    "p95": Figure("p95 ms", False, 2, 1),
    "p99": Figure("p99 ms", False, 4, 2),
    "p99.9": Figure("p99.9 ms", False, 8, 5),
    "in_time": Figure("in time %", True, 0, 2),
    "accuracy": Figure("right %", True, 0, 2),
    "cpu": Figure("CPU ms", False, 1, 0.01),
    "memory": Figure("MiB", False, 0.5, 4),
}


@dataclass
class Phase:
    """One round of a module under one load. A figure is missing if there were too few answers for it."""
    sent: int
    rejected: int
    figures: dict[str, float]
    limited: list[str] = field(default_factory=list)  # figures that say more about the generator than about the module
    timeline: list[list[float]] = field(default_factory=list)  # for each slice of time: sent, in time, slowest in ms


@dataclass
class Result:
    """Each list has an element for each round."""
    workload: str
    truth: str
    no_patterns: str = ""  # the reason why they do not apply
    error: str = ""
    cases: int = 0
    accuracy: list[float] = field(default_factory=list)  # of the cases without load, in percent
    foreign_cores: list[float] = field(default_factory=list)  # used by other programs or taken by the host
    loads: dict[str, list[Phase]] = field(default_factory=dict)
    reference_ms: list[float] = field(default_factory=list)  # of fixed work without Troupe

    def is_disturbed(self) -> bool:
        return statistics.median(self.foreign_cores or [0]) > 0.3


@dataclass
class Run:
    started: str
    commit: str
    machine: dict[str, str]
    seconds: float
    rounds: int
    seed: int
    modules: dict[str, Result]


def values_of(phases: list[Phase], figure: str) -> list[float]:
    return [phase.figures[figure] for phase in phases if figure in phase.figures]


def is_limited(phases: list[Phase], figure: str) -> bool:
    return 2 * sum(figure in phase.limited for phase in phases) >= len(phases)


def save(run: Run, path: Path) -> None:
    unfinished = path.with_name(path.name + ".new")
    unfinished.write_text(json.dumps({"format": FORMAT, "version": VERSION, **dataclasses.asdict(run)}) + "\n")
    unfinished.replace(path)


def converted(value: Any, kind: Any, path: str) -> Any:
    """Returns a value of JSON as the annotated type."""
    origin, arguments = typing.get_origin(kind), typing.get_args(kind)
    if isinstance(kind, type) and dataclasses.is_dataclass(kind) and isinstance(value, dict):
        return kind(**{name: converted(value.get(name), member, f"{path}.{name}")
                       for name, member in typing.get_type_hints(kind).items()})
    if origin is list and isinstance(value, list):
        return [converted(each, arguments[0], f"{path}[{index}]") for index, each in enumerate(value)]
    if origin is dict and isinstance(value, dict):
        return {key: converted(each, arguments[1], f"{path}.{key}") for key, each in value.items()}
    if kind is str and isinstance(value, str):
        return value
    if kind in (int, float) and type(value) in (int, kind) and 0 <= value < 1e15:
        return value
    raise ValueError(f"{path!r} is missing or invalid")


def read(path: Path) -> Run:
    """Raises OSError or ValueError."""
    with path.open("rb") as file:
        content = file.read(MAX_FILE_BYTES + 1)
    try:
        if len(content) > MAX_FILE_BYTES:
            raise ValueError(f"it is larger than {MAX_FILE_BYTES >> 20} MiB")
        document = json.loads(content)
        if not isinstance(document, dict) or document.get("format") != FORMAT:
            raise ValueError("it has another format")
        if document.get("version") != VERSION:
            raise ValueError(f"it has version {document.get('version')!r}, and this suite reads version {VERSION}")
        run: Run = converted(document, Run, "run")
        loads = [phases for result in run.modules.values() for phases in result.loads.values()]
        if not all(loads) or any(len(part) != 3 for phases in loads for phase in phases for part in phase.timeline):
            raise ValueError("a load is incomplete")
        return run
    except (ValueError, RecursionError) as error:
        raise ValueError(f"{path}: {error}; name a .json file that the suite has saved") from error
