"""A cluster with tiered storage, whose nodes can be of either server and can be replaced."""

from __future__ import annotations

import base64
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path

from .. import process, servers
from ..apache import Apache
from ..client_parity import wire
from ..default_cluster import PATIENCE_S
from ..probes import Partition
from ..process import Failure
from .admin import EARLIEST_LOCAL, LATEST, Admin

APACHE, OTTLA = "apache", "ottla"
METADATA_PARTITIONS = 3
PROPERTIES = """\
process.roles={roles}
node.id={id}
controller.quorum.voters={voters}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://{broker}{controller}
advertised.listeners=PLAINTEXT://{broker}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
log.dirs={data}
auto.create.topics.enable=false
auto.leader.rebalance.enable=false
min.insync.replicas={in_sync}
offsets.topic.num.partitions=1
offsets.topic.replication.factor={replicas}
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor={replicas}
transaction.state.log.min.isr={in_sync}
group.initial.rebalance.delay.ms=0
log.cleaner.dedupe.buffer.size=4194304
rlmm.config.remote.log.metadata.topic.replication.factor={replicas}
rlmm.config.remote.log.metadata.topic.min.isr={in_sync}
rlmm.config.remote.log.metadata.topic.num.partitions={metadata_partitions}
remote.log.manager.task.interval.ms=1000
log.retention.check.interval.ms=1000
log.initial.task.delay.ms=1000
ottla.deleted.topic.retention.ms=5000
"""
# Small segments, which leave the disk as soon as they are uploaded. `segment.bytes` cannot be below 1 MiB.
TIERED = {"remote.storage.enable": "true", "internal.segment.bytes": "65536", "index.interval.bytes": "1024", "retention.ms": "-1",
          "local.retention.ms": "3000", "file.delete.delay.ms": "1000"}


class Cluster:
    """Nodes have the ids 1, 2 and so on. Without a binary of Ottla, Apache Kafka takes its place."""

    def __init__(self, apache: Apache, ottla: Path | None, home: Path, kinds: Sequence[str], settings: Sequence[str],
                 voters: Sequence[int] = ()) -> None:
        """All nodes are brokers. By default all are controllers too."""
        self.apache, self.ottla, self.home = apache, ottla, home
        self.kinds = dict(enumerate(kinds, 1))
        self.brokers = {id: f"127.0.0.1:{process.free_port()}" for id in self.kinds}
        self.bootstrap = ",".join(self.brokers.values())
        self.running: dict[int, servers.Node] = {}
        self._id = base64.urlsafe_b64encode(b"\x01" + uuid.uuid4().bytes[1:]).decode().rstrip("=")
        controllers = {id: f"127.0.0.1:{process.free_port()}" for id in voters or self.kinds}
        for id, broker in self.brokers.items():
            text = PROPERTIES.format(
                roles="broker,controller" if id in controllers else "broker", id=id, broker=broker, data=self.data(id),
                controller=f",CONTROLLER://{controllers[id]}" if id in controllers else "", replicas=len(kinds),
                voters=",".join(f"{voter}@{address}" for voter, address in controllers.items()), in_sync=len(kinds) // 3 + 1,
                metadata_partitions=METADATA_PARTITIONS)
            self.properties(id).parent.mkdir(parents=True)
            self.properties(id).write_text(text)
            self.add_settings(id, settings)

    def add_settings(self, id: int, settings: Sequence[str]) -> None:
        with self.properties(id).open("a") as file:
            file.writelines(f"{line}\n" for line in settings)

    def data(self, id: int) -> Path:
        return self.home / f"node-{id}" / "data-1"

    def properties(self, id: int) -> Path:
        return self.home / f"node-{id}" / "node-1.properties"

    @contextmanager
    def started(self) -> Iterator[Cluster]:
        try:
            self.start(*self.kinds)
            self.wait_in_sync()
            yield self
        finally:
            self.kill(*self.running)

    def start(self, *ids: int) -> None:
        """Starts the nodes side by side, since voters wait for each other."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._start, ids))

    def _start(self, id: int) -> None:
        home = self.data(id).parent
        node: servers.Node
        if self.kinds[id] == OTTLA and self.ottla:
            node, storage = servers.OttlaNode(self.ottla, home), [self.ottla, "storage"]
        else:
            node, storage = servers.ApacheNode(self.apache, home), self.apache.tool("kafka-storage")
            node.environment = {"_JAVA_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx384m"}
        if not self.data(id).exists():
            process.run([*storage, "format", "-t", self._id, "-c", node.properties], PATIENCE_S)
        self.running[id] = node
        node.start(2 * PATIENCE_S)

    def stop(self, id: int) -> None:
        self.running.pop(id).stop(PATIENCE_S)

    def kill(self, *ids: int) -> None:
        for id in ids:
            self.running.pop(id).kill()

    def ask[T](self, request: Callable[[Admin], T], leader_of: tuple[str, int] | None = None) -> T:
        """Repeats a request until it succeeds, to the leader of a partition or to any broker."""

        def attempt() -> T:
            id = min(self.running)
            if leader_of:
                with closing(Admin(self.brokers[id], 60)) as admin:
                    state = admin.metadata().partitions.get(leader_of)
                if state is None or state.leader not in self.running:
                    raise wire.Unavailable(f"{leader_of} has no leader")
                id = state.leader
            with closing(Admin(self.brokers[id], 60)) as admin:
                return request(admin)

        return self._retry(attempt)

    def _retry[T](self, attempt: Callable[[], T]) -> T:
        deadline = time.monotonic() + PATIENCE_S
        while True:
            try:
                return attempt()
            except wire.Unavailable as error:
                if time.monotonic() > deadline:
                    raise Failure(f"after {PATIENCE_S} s still: {error}") from None
            time.sleep(0.3)

    def state(self, topic: str, index: int) -> Partition:
        return self.ask(Admin.metadata, (topic, index)).partitions[topic, index]

    def offset(self, topic: str, index: int, timestamp: int) -> int:
        return self.ask(lambda admin: admin.list_offset(topic, index, timestamp), (topic, index)).offset

    def first_segment(self, id: int, topic: str, index: int) -> int:
        """The base offset of a replica's first local segment, or -1 if it has none."""
        return min((int(path.stem) for path in (self.data(id) / f"{topic}-{index}").glob("*.log")), default=-1)

    def create(self, topic: str, layout: list[list[int]], settings: dict[str, str] | None = None) -> None:
        self.ask(lambda admin: admin.create_topic(topic, layout, TIERED | (settings or {})))
        for index in range(len(layout)):
            self.offset(topic, index, LATEST)

    def configure(self, topic: str, settings: dict[str, str]) -> None:
        self.ask(lambda admin: admin.configure(topic, settings))

    def arrange(self, topic: str, layout: list[list[int]]) -> None:
        """Gives each partition these replicas, and makes the first of them its leader."""
        self._retry(lambda: wire.reassign(self.brokers[min(self.running)], topic, layout))

        def is_arranged(index: int) -> bool:
            views = [self._retry(partial(wire.describe, self.brokers[id], topic))[index] for id in self.running]
            if any(view.replicas != layout[index] or set(view.isr) != set(view.replicas) for view in views):
                return False
            self.ask(lambda admin: admin.elect_preferred(topic, index))
            return all(view.leader == layout[index][0] for view in views)

        wait(lambda: all(map(is_arranged, range(len(layout)))), f"{topic} has the in-sync replicas {layout}")

    def audit(self, id: int) -> None:
        """Has Ottla verify all remote segments, with the settings of a node."""
        if self.ottla:
            options = ["--verify-data", "--server-config", str(self.properties(id)), "--bootstrap-server", self.bootstrap]
            with (self.home / "audit.txt").open("ab") as report:
                process.run([self.ottla, "tiering", "audit", *options], PATIENCE_S, stdout=report)

    def wait_in_sync(self) -> None:
        """Waits until each running node reports that all are unfenced, and in the ISR of each of their partitions."""

        def is_whole(id: int) -> bool:
            with closing(Admin(self.brokers[id], 60)) as admin:
                brokers, partitions = admin.metadata()
            states = [state for topic in {topic for topic, _ in partitions} for state in wire.describe(self.brokers[id], topic)]
            return brokers == set(self.kinds) and all(it.leader >= 0 and set(it.isr) == set(it.replicas) for it in states)

        wait(lambda: self._retry(lambda: all(map(is_whole, self.running))), "all nodes are unfenced and in sync")

    def wait_until_remote(self, topic: str, partitions: int) -> None:
        """Waits until the leaders have only in the bucket what is in their logs now."""
        ends = [self.offset(topic, index, LATEST) for index in range(partitions)]
        wait(lambda: all(self.offset(topic, index, EARLIEST_LOCAL) >= end for index, end in enumerate(ends)),
             f"the local logs of {topic} start at {ends} or later")


def wait(condition: Callable[[], object], what: str) -> None:
    process.wait_until(condition, PATIENCE_S, what, 0.5)
