"""The chart of the headline loads, as SVG."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from html import escape
from statistics import median

from .results import Comparison, Label, Results, by_client, number, per_request

TEXT, OTTLA, KAFKA, RANGE, LOST = "#1f2328", "#14507d", "#9aa0a6", "#e08a00", "#c62828"
WIDTH, MARGIN, TOP, BAR, GAP = 760, 16, 112, 18, 12
# The room after the longest bar of a column, for its figures.
FIGURES = 100
# The average width of a character in a label, rounded up.
CHARACTER = 7


def chart(results: Results) -> str:
    """The loads of real clients or, if there are none, those of the load generator."""
    if clients := by_client(results):
        left = max(140, MARGIN + CHARACTER * max(len(records) for _, records in clients))
        return "\n".join(_draw("Broker CPU seconds per GB of JSON records", ("Writing, acks=all", "Reading recent records"), clients, left))
    return "\n".join(_draw("Broker CPU time per request in µs", ("",), {label: [it] for label, it in per_request(results).items()}, 260))


def _draw(title: str, columns: Sequence[str], rows: Mapping[Label, Sequence[Comparison | None]], left: int) -> Iterator[str]:
    height, width = TOP + len(rows) * (2 * BAR + GAP), (WIDTH - left) // len(columns)
    yield (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" '
           'font-family="sans-serif" font-size="13">')
    yield '<rect width="100%" height="100%" fill="#fff"/>'
    yield _text(MARGIN, 24, f"{title} (lower is better)", "bold")
    yield _text(MARGIN, 42, "Bars are medians, and lines the range of the runs. Each pair has its own scale. Kafka is 100%.")
    for index, (name, colour) in enumerate((("Ottla, which syncs acks=all", OTTLA), ("Apache Kafka, which does not", KAFKA))):
        yield _bar(MARGIN + index * 230, 56, BAR - 2, colour) + _text(MARGIN + index * 230 + BAR + 4, 69, name)
    yield from (_text(left + index * width, TOP - 10, it, "bold") for index, it in enumerate(columns) if it)
    for line, ((label, detail), cells) in enumerate(rows.items()):
        y = TOP + line * (2 * BAR + GAP)
        yield _text(MARGIN, y + 13, label, "bold") + _text(MARGIN, y + 13 + BAR, detail)
        yield from (_pair(left + index * width, y, width - FIGURES, it) for index, it in enumerate(cells) if it)
    yield "</svg>\n"


def _pair(x: int, y: int, longest: int, times: Comparison) -> str:
    scale = longest / max(*times.ottla, *times.kafka)

    def bar(top: int, values: list[float], colour: str, suffix: str = "", is_lost: bool = False) -> str:
        low, middle, high = (round(it(values) * scale) for it in (min, median, max))
        return (_bar(x, top, middle, colour) + f'<path d="M{x + low} {top + 8}H{x + high}" stroke="{RANGE}" stroke-width="2"/>'
                + _text(x + high + 6, top + 13, number(median(values)) + suffix, colour=LOST if is_lost else TEXT))

    return bar(y, times.ottla, OTTLA, f" ({times.ratio:.0%})", times.is_lost) + bar(y + BAR, times.kafka, KAFKA)


def _text(x: int, y: int, content: str, weight: str = "normal", colour: str = TEXT) -> str:
    return f'<text x="{x}" y="{y}" font-weight="{weight}" fill="{colour}">{escape(content)}</text>'


def _bar(x: int, y: int, width: int, colour: str) -> str:
    return f'<rect x="{x}" y="{y}" width="{width}" height="{BAR - 2}" fill="{colour}"/>'
