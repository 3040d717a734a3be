"""The recorded runs of the headline loads, and the CPU times that the chart compares."""

from __future__ import annotations

from statistics import median
from typing import NamedTuple, TypedDict

from .clusters import KAFKA, SYNCED
from .headline import LOADS, Run
from .real_clients import WRITE

# The loads of the load generator that are shown even if Ottla wins them.
SELECTED = ("single-1k", "fetch-64k", "fetch-1m", "all-16k", "open-16k-2000", "three-low")

# Two lines in the chart.
Label = tuple[str, str]


class Results(TypedDict):
    setup: str
    # The resident megabytes of idle nodes.
    idle: list[float]
    # By load and server.
    loads: dict[str, dict[str, list[Run]]]


class Comparison(NamedTuple):
    """The CPU times of the runs of one load."""

    ottla: list[float]
    kafka: list[float]

    @property
    def ratio(self) -> float:
        return median(self.ottla) / median(self.kafka)

    @property
    def is_lost(self) -> bool:
        return round(self.ratio, 2) > 1


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 10 else f"{value:.2g}"


def by_client(results: Results) -> dict[Label, list[Comparison | None]]:
    """Writing and reading, for each real client and kind of records."""
    rows: dict[Label, list[Comparison | None]] = {}
    for name, times in _comparisons(results).items():
        if work := LOADS[name].client:
            rows.setdefault((work.client, work.records), [None, None])[0 if work.action == WRITE else 1] = times
    return rows


def per_request(results: Results) -> dict[Label, Comparison]:
    """The loads of the load generator. If there are many, only the selected ones and those that Ottla loses."""
    found = {name: it for name, it in _comparisons(results).items() if not LOADS[name].work}
    if len(found) > len(SELECTED):
        found = {name: found[name] for name in (*SELECTED, *found) if name in found and (name in SELECTED or found[name].is_lost)}
    return {(LOADS[name].label, LOADS[name].detail): it for name, it in found.items()}


def _comparisons(results: Results) -> dict[str, Comparison]:
    return {name: Comparison(*([run[LOADS[name].cpu_key] for run in runs[server]] for server in (SYNCED, KAFKA)))
            for name, runs in results["loads"].items() if KAFKA in runs and not LOADS[name].beside}
