"""The list of situations, and the stage that gives each one its servers and clients."""

from __future__ import annotations

import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

from .broker import Broker
from .driver import Drivers
from .verdict import Faults

# Background work begins at once.
SINGLE = {
    "offsets_topic_num_partitions": 1,
    "transaction_state_log_num_partitions": 1,
    "log_cleaner_backoff_ms": 300,
    "log_retention_check_interval_ms": 500,
    "log_initial_task_delay_ms": 0,
    "log_segment_delete_delay_ms": 500,
}


@dataclass
class Row:
    """The faults of each client."""

    name: str
    cells: dict[str, Faults]
    # For what only Ottla can do: the most similar situation, whose recording excuses faults.
    like: str | None = None
    # The kinds of fault that a documented difference causes, by client.
    accepted: dict[str, set[str]] = field(default_factory=dict)


class Situation(NamedTuple):
    group: str
    run: Callable[[Stage], Iterator[Row]]
    runs_on_apache: bool


SITUATIONS: dict[str, Situation] = {}


def name_of(function: Callable[..., object]) -> str:
    return function.__name__.replace("_", "-")


@dataclass
class Stage:
    """One run of a situation. It shares no server with others, so that its result does not depend on them."""

    name: str
    binary: Path
    on_apache: bool
    old_binary: Callable[[], Path]
    drivers: Drivers
    work: Path
    cleanup: ExitStack

    @property
    def server(self) -> Path | None:
        return None if self.on_apache else self.binary

    def directory(self) -> Path:
        return Path(tempfile.mkdtemp(prefix=f"{self.name}-", dir=self.work))

    def prepare(self, server: Path | None, home: Path, /, **settings: Any) -> Broker:
        broker = Broker(self.binary, server, home, settings)
        self.cleanup.callback(broker.kill)
        return broker

    def start(self, server: Path | None, home: Path, /, **settings: Any) -> Broker:
        """Starts a cluster of one node."""
        broker = self.prepare(server, home, **(SINGLE | settings)).start()
        broker.await_coordinator()
        return broker

    def single(self, **settings: Any) -> Broker:
        """A new node of the server under test."""
        return self.start(self.server, self.directory(), **settings)

    @cached_property
    def broker(self) -> Broker:
        return self.single()
