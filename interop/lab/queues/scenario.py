"""Java's and librdkafka's share consumers use queues with a retry backoff and key order."""

from __future__ import annotations

import random
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from pathlib import Path

from ..apache import Apache
from ..default_cluster import IDS, PATIENCE_S
from ..probes import Broker
from ..process import Failure
from ..table import Table
from . import effects, guide, history
from .stage import LIBRARIES, Stage, producer

MEMBER = Path(__file__).with_name("QueueMember.java")
OUTAGE_S, OUTAGE_RECORDS, DELIVERY_LIMIT = 2, 40, 5
MEMBERS, KEYS, BACKLOG, RELEASE_RATE = 8, 40, 300, 0.15
# There is one round of faults for each.
CODECS = ("zstd", "lz4", "gzip", "snappy")


def run(apache: Apache, ottla: Path, work: Path, seed: int, table: Table) -> None:
    parts: dict[str, Callable[[Stage], str]] = {
        "outage": outage,
        "key-order": lambda stage: KeyOrder(stage, seed).run(),
        "slow-jobs": lambda stage: slow_jobs(stage, seed),
        "guide-java": lambda stage: guide.run(stage, "java"),
        "guide-python": lambda stage: guide.run(stage, "python"),
    }
    for name, part in parts.items():
        with table.row("queues", name) as shown, closing(Stage(apache, ottla, work / name)) as stage:
            stage.cluster.create()
            shown.append(part(stage))


def slow_jobs(stage: Stage, seed: int) -> str:
    stage.compile(MEMBER)
    return effects.run(stage, seed)


def outage(stage: Stage) -> str:
    """Each library releases all records for two seconds, in a group with a backoff and in one without."""
    stage.compile(MEMBER)
    stage.create_topic("jobs")
    backoffs = {f"{library}-backoff-{ms}": ms for library in LIBRARIES for ms in (1000, 0)}
    for group, ms in backoffs.items():
        stage.create_group(group, f"ottla.share.retry.backoff.ms={ms}")
        stage.join(group, "jobs", group)

    def has(group: str, kind: str, delivery: int) -> bool:
        return any(it.kind == kind and it.delivery >= delivery for it in history.read(stage.history(group)))

    with producer(stage.python, stage.cluster.bootstrap, "jobs") as send:
        send(["first"])
        stage.wait(lambda: all(has(it, "confirmed", 1) for it in backoffs), "all members work")
        stage.outage.touch()
        start = time.monotonic()
        for number in range(OUTAGE_RECORDS):
            send([f"key-{number}"])
            time.sleep(OUTAGE_S / OUTAGE_RECORDS)
        # On a busy machine, the deliveries can take longer than the planned outage.
        stage.wait(lambda: all(has(it, "release", 1 if ms else DELIVERY_LIMIT) for it, ms in backoffs.items()), "the outage reaches all groups")
        stage.outage.unlink()
        seconds = time.monotonic() - start
    results = []
    for group, ms in backoffs.items():
        stage.wait_until_finished(group, "jobs")
        lost = 1 + OUTAGE_RECORDS - len(history.accepted(history.read(stage.history(group))))
        if (lost == 0) != (ms > 0):
            raise Failure(f"{group} gave up {lost} records in an outage of {seconds:.1f} s")
        results.append(f"{lost} by {group}")
    return f"of {OUTAGE_RECORDS} records in {seconds:.1f} s, given up: {', '.join(results)}"


class KeyOrder:
    """Eight members share a partition. Each round kills a member and the leader while there is a backlog."""

    def __init__(self, stage: Stage, seed: int) -> None:
        self._stage, self._chance, self._key_chance = stage, random.Random(seed), random.Random(f"keys-{seed}")
        self._keys: list[str] = []
        self._joined = 0

    def run(self) -> str:
        stage = self._stage
        stage.compile(MEMBER)
        stage.create_topic("jobs")
        # The window is smaller than the backlog, and no record reaches the delivery limit.
        stage.create_group("workers", "ottla.share.ordering=key", "ottla.share.retry.backoff.ms=50", "share.delivery.count.limit=25",
                           f"share.partition.max.record.locks={BACKLOG // 2}", "share.record.lock.duration.ms=15000")
        for number in range(MEMBERS):
            self._join(LIBRARIES[number % 2])
        for number, codec in enumerate(CODECS):
            with producer(stage.python, stage.cluster.bootstrap, "jobs", f"compression.type={codec}") as send:
                self._round(LIBRARIES[number % 2], send)
        stage.wait_until_finished("workers", "jobs")
        events = self._events()
        if faults := history.order_faults(events, self._keys):
            raise Failure(f"{len(faults)} faults in {stage.history('workers')}, the first in {faults[0]}")
        if missing := set(range(len(self._keys))) - history.accepted(events):
            raise Failure(f"{len(missing)} records were never accepted, the first at offset {min(missing)}")
        deliveries, releases = (sum(it.kind == kind for it in events) for kind in ("got", "release"))
        return f"{len(self._keys)} records in order, with {deliveries} deliveries, {releases} releases, and {len(CODECS)} kills each of a member and the leader"

    def _round(self, library: str, send: Callable[[Sequence[str]], None]) -> None:
        stage, cluster = self._stage, self._stage.cluster
        self._work(send)
        stage.kill(self._chance.choice([it for it in stage.clients if it.startswith(library)]))
        self._join(library)
        self._work(send)
        leader = cluster.ask(IDS[0], Broker.metadata).partitions["jobs", 0].leader
        cluster.kill(leader)
        self._work(send)
        cluster.start(leader)
        cluster.wait_until_whole(PATIENCE_S)

    def _work(self, send: Callable[[Sequence[str]], None]) -> None:
        """Keeps up the backlog until each member has finished a new delivery."""
        start = len(self._events())

        def all_have_worked() -> bool:
            events = self._events()
            if keys := [f"key-{self._key_chance.randrange(KEYS)}" for _ in range(len(self._keys), len(history.accepted(events)) + BACKLOG)]:
                self._keys += keys
                send(keys)
            got, confirmed = ({(it.member, it.offset) for it in events[start:] if it.kind == kind} for kind in ("got", "confirmed"))
            return {member for member, _ in got & confirmed} >= set(self._stage.clients)

        self._stage.wait(all_have_worked, "each member finishes a delivery")

    def _join(self, library: str) -> None:
        self._joined += 1
        self._stage.join(f"{library}-{self._joined}", "jobs", "workers", RELEASE_RATE, self._chance.getrandbits(32))

    def _events(self) -> list[history.Event]:
        return history.read(self._stage.history("workers"))
