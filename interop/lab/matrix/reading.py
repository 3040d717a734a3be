"""All clients read a log from its start, wait at its end, and must then get one more record."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field
from typing import Any

from . import verdict
from .broker import Broker
from .driver import Driver, Record, wait_at_most
from .stage import SITUATIONS, Row, Situation, Stage, name_of
from .writer import Writer

# A reader has stopped if it delivers nothing new for this long.
STALL_S = 20


@dataclass
class Log:
    broker: Broker
    topic: str
    records: list[Record]
    committed: bool = False
    # Runs once the readers have started.
    during: Callable[[list[Driver]], object] | None = None
    # The offsets that a reader may miss.
    optional: Collection[int] = ()
    job: dict[str, Any] = field(default_factory=dict)
    limit_s: float = 120

    def visible(self) -> list[Record]:
        return [record for record in self.records if not (self.committed and record.name.startswith("aborted"))]


def written(writer: Writer, **options: Any) -> Log:
    return Log(writer.broker, writer.topic, writer.records, **options)


def reach(readers: list[Driver], offset: int, limit_s: float = 120) -> list[Driver]:
    """Waits until each reader has delivered the offset or has stopped, and returns those that have delivered it."""
    start = time.monotonic()

    def is_settled(reader: Driver) -> bool:
        return reader.highest_offset >= offset or reader.has_ended() or time.monotonic() > max(start, reader.progress_at) + STALL_S

    wait_at_most(limit_s, lambda: all(map(is_settled, readers)))
    return [reader for reader in readers if reader.highest_offset >= offset]


def read(stage: Stage, log: Log) -> dict[str, verdict.Faults]:
    """A log that has its last record already is not changed."""
    job = {"mode": "consume", "bootstrap": log.broker.address, "topic": log.topic, **log.job} | ({"committed": True} if log.committed else {})
    readers = stage.drivers.start(lambda _: job)
    if log.during:
        log.during(readers)
    expected = log.visible()
    arrived = reach(readers, expected[-1].offset, log.limit_s)
    if not expected[-1].name.startswith("last"):
        # Time for a Fetch that finds nothing.
        time.sleep(0.7)
        expected += Writer(log.broker, log.topic).batch(1, name="last").records
        reach(arrived, expected[-1].offset)
    cells = {reader.client: verdict.of_reader(reader, expected, log.optional) for reader in readers}
    stage.drivers.release()
    return cells


Build = Callable[[Stage], Log]


def shape(like: str | None = None, name: str | None = None) -> Callable[[Build], Build]:
    """Registers a function that builds a log, in the group named after its module. `like` marks one that only Ottla can build."""

    def register(build: Build) -> Build:
        def run(stage: Stage) -> Iterator[Row]:
            yield Row(stage.name, read(stage, build(stage)), like)

        SITUATIONS[name or name_of(build)] = Situation(build.__module__.rpartition(".")[2], run, like is None)
        return build

    return register
