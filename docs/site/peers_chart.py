"""Prints the README's chart as SVG. Its figures are the tables of rates in docs/design/comparison.md."""
import re
from pathlib import Path
from typing import NamedTuple

PAGE = Path(__file__).resolve().parents[1] / "design/comparison.md"
LABEL_WIDTH, PANEL_WIDTH, BAR_WIDTH, ROW_HEIGHT, TABLE_HEIGHT = 134, 160, 80, 19, 138


class Rate(NamedTuple):
    per_second: int
    spread: str  # The range of the runs, as a percentage of their median.


Table = dict[str, dict[str, Rate]]  # by workload, and then by system


def rate_of(cell: str) -> Rate:
    match = re.fullmatch(r"([\d,]+)/s \((\d+%)\)", cell)
    if not match:
        raise ValueError(f"{PAGE}: '{cell}' is no rate like '562,000/s (52%)'")
    return Rate(int(match[1].replace(",", "")), match[2])


def tables_of(page: str) -> dict[str, Table]:
    tables = {}
    for lines in re.findall(r"^\| \w+ threads? \|.*\n(?:\|.*\n)+", page, re.M):
        (title, *workloads), _, *rows = [line.strip("| ").split(" | ") for line in lines.splitlines()]
        tables[title] = {workload: {row[0]: rate_of(row[column]) for row in rows}
                         for column, workload in enumerate(workloads, 1)}
    if not tables:
        raise ValueError(f"{PAGE} has no table that begins with 'one thread'")
    return tables


def text(x: float, y: float, content: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}"{attributes}>{content}</text>'


def panel(x: int, y: int, rates: dict[str, Rate]) -> list[str]:
    """The bars of one workload. They begin at zero, and the longest fills the panel."""
    highest = max(rate.per_second for rate in rates.values())
    shapes = []
    for row, (system, rate) in enumerate(rates.items(), 1):
        width, baseline = BAR_WIDTH * rate.per_second / highest, y + row * ROW_HEIGHT
        colour = "#2563c9" if system == "Troupe" else "#aab2bd"
        weight = ' font-weight="bold"' if rate.per_second == highest else ""
        shapes.append(f'<rect x="{x}" y="{baseline - 11}" width="{width:.1f}" height="14" fill="{colour}"/>')
        shapes.append(text(x + width + 4, baseline, f'<tspan{weight}>{rate.per_second / 1000:g}</tspan> '
                           f'<tspan font-size="10" fill="#666">({rate.spread})</tspan>'))
    return shapes


def chart(tables: dict[str, Table]) -> str:
    workloads = list(dict.fromkeys(workload for table in tables.values() for workload in table))
    width, height = LABEL_WIDTH + PANEL_WIDTH * len(workloads) + 8, 70 + TABLE_HEIGHT * len(tables)
    shapes = [text(10, 22, "Thousands of requests per second; more is better", ' font-size="15" font-weight="bold"')]
    for index, (title, table) in enumerate(tables.items()):
        y = 52 + index * TABLE_HEIGHT
        shapes.append(text(10, y, title, ' font-weight="bold"'))
        shapes += [text(10, y + row * ROW_HEIGHT, system) for row, system in enumerate(next(iter(table.values())), 1)]
        for column, workload in enumerate(workloads):
            x = LABEL_WIDTH + column * PANEL_WIDTH
            shapes.append(text(x, y, workload, ' font-weight="bold"'))
            shapes += panel(x, y, table[workload]) if workload in table else [text(x, y + ROW_HEIGHT, "not measured")]
    shapes.append(text(10, height - 16, "Medians of three runs, with their range in brackets. "
                       "Each panel has its own scale, and its highest rate is bold.", ' fill="#666"'))
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
                      f'viewBox="0 0 {width} {height}" font-family="Helvetica, Arial, sans-serif" '
                      'font-size="12" fill="#222">',
                      f'<rect width="{width}" height="{height}" fill="white"/>', *shapes, "</svg>"])


if __name__ == "__main__":
    print(chart(tables_of(PAGE.read_text("utf-8"))))
