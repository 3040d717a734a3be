"""The tables and the chart of the headline loads."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from html import escape
from pathlib import Path
from statistics import median
from typing import TypedDict

from .clusters import KAFKA, SYNCED, UNSYNCED
from .command import ROOT
from .disk import STALL_MS
from .headline import LOADS
from .model import MODEL
from .servers import NULL

RESULTS, PAGE, CHART = ROOT / "benches/results/headline.json", ROOT / "docs/reference/performance.md", ROOT / "docs/images/cpu-per-request.svg"
BEGIN, END = "<!-- Written by interop/bench/headline.py -->\n", "<!-- End of the written part -->\n"
NAMES = {SYNCED: "Ottla", UNSYNCED: "Ottla, unsynced", NULL: "Null broker", MODEL: "Model", KAFKA: "Apache Kafka"}
COLUMNS = {"megabytes": "MB/s", "cpu": "CPU µs/request", "p50": "p50 ms", "p99": "p99 ms", "p999": "p99.9 ms"}
KEPT_UP = 0.95
CHARTED = ("single-1k", "produce-16k", "fetch-64k", "all-16k", "open-16k-all", "three-low")
BARS = {SYNCED: ("Ottla, which syncs acks=all", "#14507d"), KAFKA: ("Apache Kafka, which does not", "#9aa0a6")}
WIDTH, MARGIN, TOP, LEFT, LONGEST, BAR, GAP = 760, 16, 92, 260, 430, 18, 16

# The fields of load.Figures that were measured, `compiler_share`, the `wanted` requests per second, and `bare_write`: the milliseconds of the slowest bare write.
Run = dict[str, float]


class Results(TypedDict):
    setup: str
    # The resident megabytes of idle nodes.
    idle: list[float]
    # By load and server.
    loads: dict[str, dict[str, list[Run]]]


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 10 else f"{value:.2g}"


def spread(values: list[float]) -> str:
    low, middle, high = map(number, (min(values), median(values), max(values)))
    return middle if low == high else f"{middle} ({low}–{high})"


def row(cells: Iterable[str]) -> str:
    return f"| {' | '.join(cells)} |"


def cell(runs: dict[str, list[Run]], server: str, column: str) -> str:
    own, kafka = ([run[column] for run in runs[it] if column in run] for it in (server, KAFKA))
    if not own:
        return ""
    sign = -1 if column == "megabytes" else 1
    is_worse = sign * median(own) > sign * median(kafka) and number(median(own)) != number(median(kafka))
    return f"**{spread(own)}**" if is_worse and server in (SYNCED, UNSYNCED) else spread(own)


def marks(runs: list[Run]) -> str:
    counts = {"stalled": [run["bare_write"] > STALL_MS for run in runs],
              "behind": [run.get("requests", 0) < run.get("wanted", 0) * KEPT_UP for run in runs]}
    return ", ".join(f"{sum(found)} {mark}" for mark, found in counts.items() if any(found))


def tables(results: Results) -> str:
    lines = [results["setup"], "",
             "Each cell has the median of the runs, and their range. Bold marks where Ottla is worse than Apache Kafka.",
             f"A run is marked as *stalled* if a bare write to the disk took over {STALL_MS} ms, and as *behind* below {KEPT_UP:.0%} of its fixed rate.",
             "CPU time excludes the JVM's compiler threads, and is left out where two loads share a server."]
    for is_acks_all in (False, True):
        chosen = {name: runs for name, runs in results["loads"].items() if LOADS[name].is_acks_all == is_acks_all}
        if chosen:
            lines += ["", row(["Load", "Server", *COLUMNS.values(), "Marked runs"]), "|---|---|" + "---:|" * len(COLUMNS) + "---|"]
        for name, runs in chosen.items():
            for index, (server, own) in enumerate(runs.items()):
                label = "" if index else f"{LOADS[name].label}, {LOADS[name].detail}"
                lines.append(row([label, NAMES[server], *(cell(runs, server, it) for it in COLUMNS), marks(own)]))
    return "\n".join([*lines, "", f"An idle node with its console and schema registry has {spread(results['idle'])} MB resident.", ""])


def chart(results: Results) -> str:
    """The CPU times of all loads, or of a selection if there are many."""
    loads = {name: runs for name, runs in results["loads"].items() if not LOADS[name].beside}
    return "\n".join(_draw({name: runs for name, runs in loads.items() if name in CHARTED or len(loads) <= len(CHARTED)}))


def write(results: Results, directory: Path) -> None:
    for name, text in ((RESULTS.name, json.dumps(results, indent=1) + "\n"), ("headline.md", tables(results)), (CHART.name, chart(results))):
        (directory / name).write_text(text, encoding="utf-8")


def published() -> dict[Path, str]:
    """The contents of the manual's page and of the README's chart, for the recorded results."""
    results, page = json.loads(RESULTS.read_text()), PAGE.read_text(encoding="utf-8")
    return {PAGE: f"{page[:page.index(BEGIN)]}{BEGIN}\n{tables(results)}\n{page[page.index(END):]}", CHART: chart(results)}


def _text(x: int, y: int, content: str, weight: str = "normal") -> str:
    return f'<text x="{x}" y="{y}" font-weight="{weight}">{escape(content)}</text>'


def _bar(x: int, y: int, width: int, colour: str) -> str:
    return f'<rect x="{x}" y="{y}" width="{width}" height="{BAR - 2}" fill="{colour}"/>'


def _draw(loads: dict[str, dict[str, list[Run]]]) -> Iterator[str]:
    height = TOP + len(loads) * (len(BARS) * BAR + GAP)
    yield (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" '
           'font-family="sans-serif" font-size="13" fill="#1f2328">')
    yield '<rect width="100%" height="100%" fill="#fff"/>'
    yield _text(MARGIN, 24, "Server CPU time per request in µs, with default settings (lower is better)", "bold")
    yield _text(MARGIN, 42, "Bars are medians, and lines the range of the runs. Each load has its own scale. JIT compilation is not counted.")
    for index, (label, colour) in enumerate(BARS.values()):
        yield _bar(LEFT + index * 230, 58, BAR - 2, colour) + _text(LEFT + index * 230 + BAR + 4, 71, label)
    y = TOP
    for name, runs in loads.items():
        yield _text(MARGIN, y + 13, LOADS[name].label, "bold") + _text(MARGIN, y + 13 + BAR, LOADS[name].detail)
        scale = LONGEST / max(run["cpu"] for server in BARS for run in runs[server])
        for server, (_, colour) in BARS.items():
            values = [run["cpu"] for run in runs[server]]
            low, middle, high = (round(it(values) * scale) for it in (min, median, max))
            yield (_bar(LEFT, y, middle, colour) + f'<path d="M{LEFT + low} {y + 8}H{LEFT + high}" stroke="#e08a00" stroke-width="2"/>'
                   + _text(LEFT + high + 6, y + 13, number(median(values))))
            y += BAR
        y += GAP
    yield "</svg>\n"
