"""The scenarios tiered-minio and tiered-azurite: a transactional workload on three nodes that upload to an object store."""

from __future__ import annotations

import random
from collections.abc import Callable
from pathlib import Path

from ..apache import Apache
from ..process import Failure, Skipped
from ..table import Table
from .admin import EARLIEST_LOCAL, LATEST
from .cluster import OTTLA, Cluster, wait
from .mixed import LAYOUT
from .stores import PART_BYTES, PREFIX, Azurite, Minio, Store
from .workload import Reading, Workload

# The store of each scenario, and whether there are faults.
SCENARIOS: dict[str, tuple[Callable[[Path, Path], Store], bool]] = {"tiered-minio": (Minio, True), "tiered-azurite": (Azurite, False)}


def run(name: str, apache: Apache, ottla: Path | None, work: Path, seed: int, table: Table) -> None:
    kind, has_faults = SCENARIOS[name]
    with table.row(name, "cluster") as shown:
        if ottla is None:
            raise Skipped("it needs --ottla")
        store = kind(apache.cache, work / "store")
        try:
            store.start()
            with Cluster(apache, ottla, work, [OTTLA] * 3, store.settings()).started() as cluster:
                trial = Trial(cluster, store, random.Random(seed) if has_faults else None)
                for title, check in (("segments in parts", trial.parts), ("transactions", trial.transactions), ("deletion", trial.deletion)):
                    with table.row(name, title) as found:
                        found.append(check())
                for id in list(cluster.running):
                    cluster.stop(id)
        finally:
            store.kill()
        shown.append(f"three nodes start and stop with {store.name}")


class Trial:
    def __init__(self, cluster: Cluster, store: Store, choices: random.Random | None) -> None:
        """`choices` orders the faults. Without it there are none."""
        self._cluster, self._store, self._choices = cluster, store, choices
        self._load = Workload(cluster, "orders", len(LAYOUT))
        # The consumers that started while the store was down.
        self._readings: list[Reading] = []

    def parts(self) -> str:
        """Segments that are too large for one request."""
        self._cluster.create("large", LAYOUT[:1], {"internal.segment.bytes": str(PART_BYTES * 5 // 2), "local.retention.ms": "-2"})
        load = Workload(self._cluster, "large", 1, record_bytes=200_000)
        with load.writing():
            pass
        self._cluster.configure(load.topic, {"local.retention.ms": "1000"})
        load.wait_until_remote()
        if (largest := max(self._objects(load.topic).values())) <= 2 * PART_BYTES:
            raise Failure(f"the largest object has only {largest} bytes")
        return f"{load.check(load.read())}; the largest object has {largest} bytes"

    def transactions(self) -> str:
        load = self._load
        self._cluster.create(load.topic, LAYOUT)
        kinds = [self._kill_leader, self._kill_store, self._kill_store_and_leader, self._kill_all, self._move_leaders_during_uploads]
        faults = kinds * 2 if self._choices else []
        with load.writing():
            load.wait_for_progress(200)
            load.wait_until_remote()
            for fault in self._choices.sample(faults, len(faults)) if self._choices else ():
                fault()
                self._cluster.wait_in_sync()
                load.wait_for_progress()
                load.wait_until_remote()
            # The last records stay local, so that the consumer passes from the bucket to the disk.
            self._cluster.configure(load.topic, {"local.retention.ms": "-2"})
            load.wait_for_progress()
        for reading in self._readings:
            load.check(reading, is_whole=False)
        self._cluster.audit(1)
        load.check_uploads_stay()
        return f"after {len(faults)} faults, {load.check(load.read())}; {load.aborted()} aborted records were skipped"

    def deletion(self) -> str:
        """With faults, the topic is deleted while the store is down, and all nodes are killed before it is back."""
        topic = self._load.topic
        if not (count := len(self._objects(topic))):
            raise Failure(f"{topic} has no objects")
        if self._choices:
            self._store.kill()
        self._cluster.ask(lambda admin: admin.delete_topic(topic))
        if self._choices:
            self._cluster.kill(*self._cluster.kinds)
            self._cluster.start(*self._cluster.kinds)
            self._store.start()
        wait(lambda: not self._objects(topic), f"the objects of {topic} are deleted")
        return f"all {count} objects of the topic are gone"

    def _objects(self, topic: str) -> dict[str, int]:
        return {key: size for key, size in self._store.objects().items() if key.startswith(f"{PREFIX}{topic}-")}

    def _leader(self) -> int:
        index = self._choices.randrange(len(LAYOUT)) if self._choices else 0
        return self._cluster.state(self._load.topic, index).leader

    def _kill_leader(self) -> None:
        """The next leader must upload before the killed one is back."""
        self._cluster.kill(id := self._leader())
        self._load.wait_for_progress()
        self._load.wait_until_remote()
        self._cluster.start(id)

    def _kill_store(self) -> None:
        """Writes go on, new records stay on disk, and a consumer of old ones waits."""
        self._store.kill()
        self._readings.append(self._load.start_reading())
        before = self._load.offsets(LATEST)
        self._load.wait_for_progress(100)
        starts = self._load.offsets(EARLIEST_LOCAL)
        if any(start > end for start, end in zip(starts, before)):
            raise Failure(f"the local logs start at {starts}, although the store has been down since {before}")
        self._store.start()
        self._readings[-1].client.finish()

    def _kill_store_and_leader(self) -> None:
        self._store.kill()
        self._cluster.kill(id := self._leader())
        self._load.wait_for_progress()
        self._cluster.start(id)
        self._load.wait_for_progress()
        self._store.start()

    def _move_leaders_during_uploads(self) -> None:
        """The store hangs until the old and the new leader of each partition upload the same segment."""
        self._cluster.arrange(self._load.topic, LAYOUT)
        with self._store.paused():
            self._load.wait_for_progress(40)
            self._cluster.arrange(self._load.topic, [replicas[::-1] for replicas in LAYOUT])
            self._load.wait_for_progress()

    def _kill_all(self) -> None:
        self._cluster.kill(*self._cluster.kinds)
        self._store.kill()
        self._store.start()
        self._cluster.start(*self._cluster.kinds)
