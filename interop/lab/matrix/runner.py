"""Runs situations, and counts their cells."""

from __future__ import annotations

import importlib
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

from ..client_parity.wire import Unavailable
from ..process import Failure, Skipped
from . import traffic, verdict
from .driver import Drivers
from .stage import SITUATIONS, Row, Stage

# A varying cell fails if it has a fault in this many runs out of as many.
VARYING_RUNS = 5


def unexcused(row: Row, client: str) -> set[str]:
    return row.cells[client].keys() - verdict.on_apache(row.like or row.name, client) - row.accepted.get(client, set())


def may_be_chance(situation: str, client: str, runs: list[Row]) -> bool:
    """Whether a cell has only faults that vary between runs on both servers. Lost or reordered records never do."""
    is_varying = SITUATIONS[situation].group == traffic.GROUP and client in verdict.VARYING_CLIENTS
    return is_varying and all(unexcused(row, client) <= verdict.VARYING_FAULTS for row in runs)


def outcome(situation: str, client: str, runs: list[Row]) -> str:
    faulty = [bool(unexcused(row, client)) for row in runs]
    if any(faulty):
        return "varying" if may_be_chance(situation, client, runs) and not all(faulty) else "FAILED"
    if all(row.cells[client].keys() <= verdict.on_apache(row.like or row.name, client) for row in runs):
        return "as on Apache Kafka" if any(row.cells[client] for row in runs) else "passed"
    return "documented"


@dataclass
class Runner:
    binary: Path
    old_binary: Callable[[], Path]
    on_apache: bool
    drivers: Drivers
    work: Path
    counts: Counter[str] = field(default_factory=Counter)
    failed: list[str] = field(default_factory=list)

    def run(self, situation: str, clients: list[str], repeat: int, record: bool) -> None:
        started = time.monotonic()
        cells: dict[tuple[str, str], list[Row]] = defaultdict(list)
        print(situation, flush=True)
        try:
            for _ in range(repeat):
                self._run_once(situation, clients, cells)
            for _ in range(repeat, 0 if record else VARYING_RUNS):
                failing = {client: runs for (_, client), runs in cells.items() if outcome(situation, client, runs) == "FAILED"}
                if again := [client for client, runs in failing.items() if may_be_chance(situation, client, runs)]:
                    self._run_once(situation, again, cells)
        except (Failure, Skipped, Unavailable, OSError, importlib.import_module("confluent_kafka").KafkaException) as error:
            print(f"  FAILED: {error}")
            self.failed.append(situation)
        for (name, client), runs in cells.items():
            if record:
                verdict.record(name, client, [row.cells[client] for row in runs])
            self._count(situation, client, runs)
        print(f"  {len(cells)} cells in {time.monotonic() - started:.0f} s", flush=True)

    def _run_once(self, situation: str, clients: list[str], cells: dict[tuple[str, str], list[Row]]) -> None:
        self.drivers.clients = clients
        with ExitStack() as cleanup:
            cleanup.callback(self.drivers.release)
            stage = Stage(situation, self.binary, self.on_apache, self.old_binary, self.drivers, self.work, cleanup)
            for row in SITUATIONS[situation].run(stage):
                for client in row.cells:
                    cells[row.name, client].append(row)

    def _count(self, situation: str, client: str, runs: list[Row]) -> None:
        result, name = outcome(situation, client, runs), f"{runs[0].name}/{client}"
        self.counts[result] += 1
        if result == "FAILED":
            self.failed.append(name)
        for number, row in enumerate(runs, 1):
            if faults := row.cells[client]:
                which = f", run {number} of {len(runs)}" if len(runs) > 1 else ""
                print(f"  {result}: {name}{which}: {verdict.describe(faults)}")
