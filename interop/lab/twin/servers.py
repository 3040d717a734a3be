"""The processes of one side: their settings, starts and stops."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ..apache import Apache
from ..cluster import Cluster
from . import admin
from .admin import Layout
from .client import (
    CONTROLLER,
    OFFSETS,
    TIMEOUT_MS,
    TIMEOUT_S,
    TRANSACTIONS,
    Client,
    Side,
)
from .clock import DAY
from .sentinels import Sentinels
from .topic import PRODUCER_EXPIRATION_MS, SEGMENT_BYTES

# A topic without records, for which all groups commit offsets.
SHARED_TOPIC, SHARED_PARTITIONS = "shared", 3
JVM_ENVIRONMENT = {"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dinterop.log=ERROR"}
SETTINGS = [
    "auto.create.topics.enable=false",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    f"log.message.timestamp.after.max.ms={1000 * DAY}",
    "log.cleaner.dedupe.buffer.size=2097152",
    # Apache Kafka's followers refuse a response that is larger than a segment.
    f"replica.fetch.max.bytes={SEGMENT_BYTES[0]}",
    # Background work starts soon.
    "log.cleaner.backoff.ms=400",
    "log.retention.check.interval.ms=400",
    "log.initial.task.delay.ms=100",
    "log.flush.start.offset.checkpoint.interval.ms=1000",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms=500",
    "replica.fetch.backoff.ms=100",
    # Nothing expires or fails over because a run is slow. A killed node's session has to expire, so it is shorter.
    "auto.leader.rebalance.enable=false",
    "ottla.fast.failover.enable=false",
    "ottla.broker.disconnect.grace.ms=-1",
    "broker.session.timeout.ms=18000",
    "broker.heartbeat.interval.ms=500",
    f"controller.quorum.fetch.timeout.ms={TIMEOUT_MS}",
    f"initial.broker.registration.timeout.ms={TIMEOUT_MS}",
    f"replica.lag.time.max.ms={TIMEOUT_MS}",
    f"offsets.commit.timeout.ms={TIMEOUT_MS}",
    f"offsets.retention.check.interval.ms={DAY}",
    f"group.max.session.timeout.ms={DAY}",
    f"transaction.max.timeout.ms={DAY}",
    f"producer.id.expiration.ms={PRODUCER_EXPIRATION_MS}",
    f"producer.id.expiration.check.interval.ms={DAY}",
]


class Servers:
    def __init__(self, name: str, apache: Apache, binary: Path, home: Path, count: int) -> None:
        """Starts `count` nodes of "ottla" or "apache". `process.end_all` ends them."""
        members = [(name, "broker,controller")] + [(name, "broker")] * (count - 1)
        self.side = Side(name, Cluster(apache, binary, home / name, members, count, SETTINGS).nodes)
        self.client = Client(self.side)
        with ThreadPoolExecutor() as pool:
            list(pool.map(self._start, self.side.nodes))
        self.client.wait_until("all brokers register", lambda: len(self.client.ask_node(CONTROLLER, "Metadata", 12)["brokers"]) == count)
        # The coordinators are on the nodes that get stopped.
        replicas = [2, 3, 1] if count > 1 else [1]
        self._internal = {OFFSETS: replicas, TRANSACTIONS: replicas}
        for topic in self._internal:
            admin.create(self.client, topic, replicas, {"cleanup.policy": "compact"})
        admin.create(self.client, SHARED_TOPIC, [CONTROLLER], {}, SHARED_PARTITIONS)
        self.sentinels = Sentinels(self.client)

    def stop(self, node: int, kills: bool, layout: Layout) -> None:
        self.client.close()
        if kills:
            self._await_checkpoint(node)
            self.side.nodes[node].kill()
        else:
            self.side.nodes[node].stop(TIMEOUT_S)
        self.side.running.remove(node)
        if self.side.running:
            admin.await_replicas(self.client, {**layout, **self._internal})

    def start(self, node: int, layout: Layout) -> None:
        self._start(node)
        admin.await_replicas(self.client, {**layout, **self._internal})

    def settle(self, layout: Layout) -> None:
        """Waits until all replicas have removed the segments before their leader's log start offset."""
        admin.await_replicas(self.client, layout)
        if len(self.side.nodes) > 1:
            # Ottla's cleaner rewrites the segments into which a replica has copied empty batches.
            self.sentinels.await_compaction()
        self.sentinels.await_retention()

    def _start(self, node: int) -> None:
        if self.side.name == "apache":
            self.side.nodes[node].environment = JVM_ENVIRONMENT
        self.side.nodes[node].start(TIMEOUT_S)
        self.side.running.add(node)

    def _await_checkpoint(self, node: int) -> None:
        """Apache Kafka stores log start offsets periodically, and a crash before that brings deleted records back."""
        if self.side.name == "apache":
            path = self.side.nodes[node].data / "log-start-offset-checkpoint"
            for _ in range(2):
                self.client.wait_until(f"{path} is written", lambda before: path.stat().st_mtime_ns != before, path.stat().st_mtime_ns)
