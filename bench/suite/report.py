"""The sentences and tables of a report, and their form for a terminal."""
import statistics
import textwrap

from comparison import Comparison
from saved_run import FIGURES, Phase, Result, Run, is_limited, values_of

Table = list[list[str]]
LEGEND = ("Figures are medians of the rounds. Under the four patterns, latency counts from the intended time of sending; "
          "the other loads are closed loops. A shed request is not in time. CPU is for each answer, and MiB is the peak. "
          "* The generator was the limit, so the module may be better. - Too few answers for this figure.")


def printable(text: str) -> str:
    return "".join(character if character.isprintable() else " " for character in text)


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if 10 <= value < 99.9 else f"{value:.2f}"


def cell(phases: list[Phase], figure: str) -> str:
    values = values_of(phases, figure)
    return "*" * is_limited(phases, figure) + number(statistics.median(values)) if values else "-"


def title_of(run: Run) -> str:
    return f"commit {run.commit}, {run.started}"


def conditions_of(run: Run) -> str:
    machine = ", ".join(f"{key}: {value}" for key, value in run.machine.items())
    return f"--rounds {run.rounds} --seconds {run.seconds:g} --seed {run.seed}; {machine}"


def notes_on(result: Result) -> list[str]:
    if not result.accuracy:
        return [f"FAILED: {result.error}"]
    notes = [f"Right means: {result.truth}. "
             f"Without load: {statistics.median(result.accuracy):.4g} % of {result.cases} case{'s' * (result.cases > 1)}."]
    return notes + [f"The load patterns do not apply: {result.no_patterns}."] * bool(result.no_patterns)


def table_of(result: Result) -> Table:
    rows = [[load, f"{statistics.median(each.sent for each in phases):,.0f}",
             f"{statistics.median(each.rejected for each in phases):,.0f}", *(cell(phases, name) for name in FIGURES)]
            for load, phases in result.loads.items()]
    return [["load", "sent", "shed", *(figure.title for figure in FIGURES.values())], *rows] if rows else []


def table_of_changes(comparison: Comparison | None) -> Table:
    changes = sorted(comparison.changes if comparison else [], key=lambda each: (each.verdict != "worse", each.verdict))
    rows = [[f"{each.module}, {each.load}, {each.figure}", number(each.before), number(each.after), each.verdict]
            for each in changes if each.verdict != "same"]
    return [["figure", "saved", "now", "verdict"], *rows] if rows else []


def conclusions_of(run: Run, comparison: Comparison | None) -> list[str]:
    failures = [f"FAILED: {name}: {result.error}" for name, result in run.modules.items() if result.error]
    lines = [f"Modules measured: {len(run.modules) - len(failures)} of {len(run.modules)}.", *failures]
    if disturbed := [name for name, result in run.modules.items() if result.is_disturbed()]:
        lines.append(f"Other programs were using the machine, so do not rely on the speeds of: {', '.join(disturbed)}.")
    if comparison:
        counts = ", ".join(f"{comparison.count(verdict)} {verdict}" for verdict in ("worse", "better", "unclear", "same"))
        lines.append(f"{'REGRESSION' if comparison.count('worse') else 'Figures'} against {title_of(comparison.saved)}: "
                     f"{counts}.")
        lines += [f"{reason}: {', '.join(modules)}." for reason, modules in comparison.gaps.items()]
    return lines


def aligned(table: Table) -> list[str]:
    widths = [max(6, *map(len, column)) for column in zip(*table)]
    return ["  ".join(["", row[0].ljust(widths[0]), *map(str.rjust, row[1:], widths[1:])]) for row in table]


def text_of(run: Run, comparison: Comparison | None) -> str:
    lines = [f"Troupe at {title_of(run)}", conditions_of(run), ""]
    for name, result in run.modules.items():
        lines += [f"{name}: {result.workload}", *(f"  {note}" for note in notes_on(result)), *aligned(table_of(result)), ""]
    lines += [LEGEND, "", *aligned(table_of_changes(comparison)), *conclusions_of(run, comparison)]
    return "\n".join(textwrap.fill(printable(line), 120, subsequent_indent="  ") for line in lines)
