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
from .results import Comparison, Results, by_client, number, per_request
from .servers import NULL

RESULTS, CHART = ROOT / "benches/results/headline.json", ROOT / "docs/images/cpu-time.svg"
PAGE, README = ROOT / "docs/reference/performance.md", ROOT / "README.md"
BEGIN, END = "<!-- Written by interop/bench/headline.py -->\n", "<!-- End of the written part -->\n"
NAMES = {SYNCED: "Ottla", UNSYNCED: "Ottla, unsynced", NULL: "Null broker", MODEL: "Model", KAFKA: "Apache Kafka"}
PER_REQUEST = {"megabytes": "MB/s", "cpu": "CPU µs/request", "p50": "p50 ms", "p99": "p99 ms", "p999": "p99.9 ms"}
PER_GB = {"megabytes": "MB/s", "cpu_per_gb": "CPU s/GB"}
KEPT_UP = 0.95


def spread(values: list[float]) -> str:
    low, middle, high = map(number, (min(values), median(values), max(values)))
    return middle if low == high else f"{middle} ({low}–{high})"


def row(cells: Iterable[str]) -> str:
    return f"| {' | '.join(cells)} |"


def cell(runs: dict[str, list[Run]], server: str, column: str) -> str:
    own, kafka = ([run[column] for run in runs.get(it, []) if column in run] for it in (server, KAFKA))
    if not own:
        return ""
    sign = -1 if column == "megabytes" else 1
    is_worse = kafka and sign * median(own) > sign * median(kafka) and number(median(own)) != number(median(kafka))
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
    """The README's tables, and its chart if there are real clients."""
    lines = []
    if clients := by_client(results):
        lines += [f"![The CPU time of Ottla and Apache Kafka with real clients]({CHART.relative_to(ROOT).as_posix()})", "",
                  "| Broker CPU seconds per GB | Write, `acks=all`: Ottla, sync on | Apache Kafka | Read: Ottla | Apache Kafka |", "|---|---:|---:|---:|---:|"]
        lines += [*(row([", ".join(label), *_pair(write), *_pair(read)]) for label, (write, read) in clients.items()), ""]
    if requests := per_request(results):
        lines += ["| Broker CPU µs per request | Ottla, sync on | Apache Kafka |", "|---|---:|---:|"]
        lines += [*(row([", ".join(label), *_pair(it)]) for label, it in requests.items()), ""]
    return "\n".join([*lines, results["setup"], "The figures are medians. Bold marks where Ottla needs more than Apache Kafka.", ""])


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


def _pair(times: Comparison | None) -> tuple[str, str]:
    if not times:
        return "", ""
    own = number(median(times.ottla))
    return f"**{own}**" if times.is_lost else own, number(median(times.kafka))


def _with_part(path: Path, part: str) -> str:
    page = path.read_text(encoding="utf-8")
    return f"{page[:page.index(BEGIN)]}{BEGIN}\n{part}\n{page[page.index(END):]}"
