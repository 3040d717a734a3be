"""The tables of the headline loads, and the files that contain them."""

from __future__ import annotations

import json
from collections.abc import Iterable
from pathlib import Path
from statistics import median

from .chart import chart
from .clusters import KAFKA, SYNCED, UNSYNCED
from .command import ROOT
from .disk import STALL_MS
from .headline import LOADS, Load, Run
from .model import MODEL
from .results import Results, number
from .servers import NULL

RESULTS, CHART = ROOT / "benches/results/headline.json", ROOT / "docs/images/cpu-time.svg"
PAGE, README = ROOT / "docs/reference/performance.md", ROOT / "README.md"
BEGIN, END = "<!-- Written by interop/bench/headline.py -->\n", "<!-- End of the written part -->\n"
NAMES = {SYNCED: "Ottla", UNSYNCED: "Ottla, unsynced", NULL: "Null broker", MODEL: "Model", KAFKA: "Apache Kafka"}
PER_REQUEST = {"megabytes": "MB/s", "cpu": "CPU µs/request", "p50": "p50 ms", "p99": "p99 ms", "p999": "p99.9 ms"}
PER_GB = {"megabytes": "MB/s", "cpu_per_gb": "CPU s/GB"}
KEPT_UP = 0.95
# The loads in the README's table, and its columns that have the figures of both servers.
FEATURED = ("three-full", "three-low", "single-1k", "fetch-64k", "all-16k")
PAIRED = ("megabytes", "p50", "p99")


def spread(values: list[float]) -> str:
    low, middle, high = map(number, (min(values), median(values), max(values)))
    return middle if low == high else f"{middle} ({low}–{high})"


def row(cells: Iterable[str]) -> str:
    return f"| {' | '.join(cells)} |"


def cell(runs: dict[str, list[Run]], server: str, column: str) -> str:
    own, kafka = ([run[column] for run in runs.get(it, []) if column in run] for it in (server, KAFKA))
    if not own:
        return ""
    is_worse = kafka and _is_worse(column, median(own), median(kafka))
    return f"**{spread(own)}**" if is_worse and server in (SYNCED, UNSYNCED) else spread(own)


def ratio(runs: dict[str, list[Run]], server: str, column: str) -> str:
    """The server's median, divided by that of Apache Kafka."""
    own, kafka = ([run[column] for run in runs.get(it, []) if column in run] for it in (server, KAFKA))
    return f"{median(own) / median(kafka):.2f}" if own and kafka and server != KAFKA else ""


def marks(runs: list[Run]) -> str:
    counts = {"stalled": [run["bare_write"] > STALL_MS for run in runs],
              "behind": [run.get("requests", 0) < run.get("wanted", 0) * KEPT_UP for run in runs]}
    return ", ".join(f"{sum(found)} {mark}" for mark, found in counts.items() if any(found))


def tables(results: Results) -> str:
    lines = [results["setup"], "",
             "Each cell has the median of the runs, and their range. Bold marks where Ottla is worse than Apache Kafka.",
             "Ottla syncs `acks=all` writes unless its row says otherwise, and Apache Kafka does not.",
             f"A run is marked as *stalled* if a bare write to the disk took over {STALL_MS} ms, and as *behind* below {KEPT_UP:.0%} of its fixed rate.",
             "CPU time excludes the JVM's compiler threads, and is left out where two loads share a server."]
    for table in sorted({_table_of(LOADS[name]) for name in results["loads"]}):
        chosen = {name: runs for name, runs in results["loads"].items() if _table_of(LOADS[name]) == table}
        shape = LOADS[next(iter(chosen))]
        columns = PER_GB if shape.work else PER_REQUEST
        lines += ["", row(["Load", "Server", "CPU, of Kafka's", *columns.values(), "Marked runs"]), "|---|---|---:|" + "---:|" * len(columns) + "---|"]
        for name, runs in chosen.items():
            for index, (server, own) in enumerate(runs.items()):
                label = "" if index else f"{LOADS[name].label}, {LOADS[name].detail}"
                lines.append(row([label, NAMES[server], ratio(runs, server, shape.cpu_key), *(cell(runs, server, it) for it in columns), marks(own)]))
    return "\n".join([*lines, "", f"An idle node with its console and schema registry has {spread(results['idle'])} MB resident.", ""])


def summary(results: Results) -> str:
    """The README's chart, and its table of the featured loads and of the one on which Ottla does worst."""
    compared = {name: runs for name, runs in results["loads"].items() if KAFKA in runs and not LOADS[name].beside}
    worst = max(compared, key=lambda name: _disadvantage(compared[name], LOADS[name]), default=None)
    lines = [f"![The CPU time of Ottla and Apache Kafka]({CHART.relative_to(ROOT).as_posix()})", "",
             row(["Load", "CPU, of Kafka's", *(PER_REQUEST[it] for it in PAIRED)]), "|---|---:|" + "---:|" * len(PAIRED)]
    for name in dict.fromkeys(it for it in (*FEATURED, worst) if it in compared):
        shape, runs = LOADS[name], compared[name]
        label = f"{shape.label}, {shape.detail}{' (the worst for Ottla)' if name == worst else ''}"
        lines.append(row([label, f"{float(ratio(runs, SYNCED, shape.cpu_key)):.0%}", *(_pair(runs, it) for it in PAIRED)]))
    legend = "Each pair has the medians of Ottla, with sync on, and of Apache Kafka. Bold marks where Ottla is worse."
    return "\n".join([*lines, "", legend, results["setup"], ""])


def write(results: Results, directory: Path) -> None:
    texts = {RESULTS.name: json.dumps(results, indent=1) + "\n", "headline.md": tables(results), CHART.name: chart(results)}
    for name, text in texts.items():
        (directory / name).write_text(text, encoding="utf-8")


def published() -> dict[Path, str]:
    """The contents of the manual's page, the README and the chart, for the recorded results."""
    results = json.loads(RESULTS.read_text())
    return {PAGE: _with_part(PAGE, tables(results)), README: _with_part(README, summary(results)), CHART: chart(results)}


def _table_of(shape: Load) -> int:
    """Real clients come first, then ready batches without and with acks=all, and then the reads after a restart."""
    if shape.work:
        return 0 if shape.client else 3
    return 2 if shape.is_acks_all else 1


def _medians(runs: dict[str, list[Run]], column: str) -> list[float]:
    """The medians of synced Ottla and of Apache Kafka, if both have the column."""
    values = [[run[column] for run in runs[server] if column in run] for server in (SYNCED, KAFKA)]
    return [median(it) for it in values] if all(values) else []


def _disadvantage(runs: dict[str, list[Run]], shape: Load) -> float:
    """The largest factor by which Ottla is worse in a column of the README."""
    pairs = {column: _medians(runs, column) for column in (shape.cpu_key, *PAIRED)}
    return max(it[1] / it[0] if column == "megabytes" else it[0] / it[1] for column, it in pairs.items() if it)


def _pair(runs: dict[str, list[Run]], column: str) -> str:
    if not (medians := _medians(runs, column)):
        return ""
    own, kafka = map(number, medians)
    return f"**{own}** / {kafka}" if _is_worse(column, *medians) else f"{own} / {kafka}"


def _is_worse(column: str, own: float, kafka: float) -> bool:
    """Whether Ottla's figure is worse than Apache Kafka's, also when both are rounded."""
    return (own < kafka if column == "megabytes" else own > kafka) and number(own) != number(kafka)


def _with_part(path: Path, part: str) -> str:
    page = path.read_text(encoding="utf-8")
    return f"{page[:page.index(BEGIN)]}{BEGIN}\n{part}\n{page[page.index(END):]}"
