"""Each client produces to a topic of its own, and consumes it in a group, while something happens to a cluster of three nodes."""

from __future__ import annotations

import re
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any

from .. import process
from ..client_parity import wire
from . import verdict
from .broker import Broker, Settings, eventually
from .driver import Driver, wait_at_most
from .stage import SITUATIONS, Row, Situation, Stage, name_of

GROUP = "events"
CLUSTER_ID = "bWF0cml4LWNsdXN0ZXItMQ"
SPREAD = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
PATIENCE_S = 45
SETTINGS = {
    "offsets.topic.replication.factor": 3,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.replication.factor": 3,
    "transaction.state.log.num.partitions": 1,
    "default.replication.factor": 3,
    "num.partitions": 3,
    "min.insync.replicas": 2,
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN",
    "connections.max.reauth.ms": 8000,
    "listener.name.sasl.plain.sasl.jaas.config": 'org.apache.kafka.common.security.plain.PlainLoginModule required user_app="app";',
}


class Cluster:
    def __init__(self, stage: Stage, **settings: str) -> None:
        self.topics = {client: f"{stage.name}-{client}" for client in stage.drivers.clients}
        # Only records that are acknowledged after this time must arrive.
        self.checked_since = 0.0
        addresses: set[str] = set()
        while len(addresses) < 9:
            addresses.add(f"127.0.0.1:{process.free_port()}")
        plain, self.sasl_addresses, controllers = ([addresses.pop() for _ in range(3)] for _ in range(3))
        home = stage.directory()
        self.brokers = []
        for index in range(3):
            listeners = f"PLAINTEXT://{plain[index]},SASL://{self.sasl_addresses[index]}"
            own = {
                "node.id": index + 1,
                "controller.quorum.voters": ",".join(f"{node}@{address}" for node, address in enumerate(controllers, 1)),
                "listeners": f"{listeners},CONTROLLER://{controllers[index]}",
                "advertised.listeners": listeners,
            }
            broker = stage.prepare(stage.server, home / f"node-{index + 1}", **(SETTINGS | own | settings))
            process.run([stage.binary, "storage", "format", "-t", CLUSTER_ID, "-c", broker.node.properties], 60)
            self.brokers.append(broker)
        self.first = self.brokers[0]

    def start(self) -> None:
        # Voters wait for each other.
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(Broker.start, self.brokers))
        self.first.await_coordinator()

    def await_in_sync(self) -> None:
        def states() -> list[wire.State]:
            topics = ["__consumer_offsets", *self.topics.values()]
            return [state for broker in self.brokers for topic in topics for state in wire.describe(broker.address, topic)]

        eventually("all replicas are in sync", lambda: all(state.leader > 0 and len(state.isr) == len(state.replicas) for state in states()))

    def controller(self) -> Broker:
        found = eventually(
            "there is a controller", lambda: re.findall(r"LeaderId:\s*(\d)", self.first.tool("metadata-quorum", "describe", "--status"))
        )
        return self.brokers[int(found[0]) - 1]

    def move(self, topics: Sequence[str], layout: list[list[int]]) -> None:
        """Reassigns the partitions, and lets their first replicas lead."""
        for topic in topics:
            wire.reassign(self.first.address, topic, layout)

        def has_moved() -> bool:
            self.first.tool("leader-election", "--election-type", "preferred", "--all-topic-partitions")
            wanted = [(replicas[0], replicas) for replicas in layout]
            return all([state[:2] for state in wire.describe(self.first.address, topic)] == wanted for topic in topics)

        eventually("the partitions have moved", has_moved)


@dataclass
class Event:
    """The conditions of an event. As a decorator, it registers the function that causes the event."""

    # Without a layout, the topics are not created.
    layout: Sequence[Sequence[int]] = tuple(SPREAD)
    settings: Settings = field(default_factory=dict)
    broker_settings: dict[str, str] = field(default_factory=dict)
    job: dict[str, Any] = field(default_factory=dict)
    size: int = 0
    # The sizes of the first records, which are sent together.
    first_sizes: Sequence[int] = ()
    # The names of the records that must be refused.
    refused: Sequence[str] = ()
    # Runs before the clients start.
    prepare: Callable[[Cluster], None] | None = None
    # The event begins two seconds after the first deliveries, or else after the first sends.
    awaits_traffic: bool = True
    like: str | None = None
    accepted: dict[str, set[str]] = field(default_factory=dict)

    def __call__(self, cause: Callable[[Cluster], None]) -> Callable[[Cluster], None]:
        def run(stage: Stage) -> Iterator[Row]:
            cluster = Cluster(stage, **self.broker_settings)
            cluster.start()
            for topic in cluster.topics.values() if self.layout else ():
                cluster.first.create(topic, self.layout, **self.settings)
            cluster.await_in_sync()
            if self.prepare:
                self.prepare(cluster)
            traffic = Traffic(stage, cluster, self)
            cause(cluster)
            yield Row(stage.name, traffic.finish(), self.like, self.accepted)

        SITUATIONS[name_of(cause)] = Situation(GROUP, run, self.like is None)
        return cause


class Traffic:
    """The running producers and consumers."""

    def __init__(self, stage: Stage, cluster: Cluster, event: Event) -> None:
        self._drivers, self._cluster, self._event = stage.drivers, cluster, event
        addresses = cluster.sasl_addresses if "user" in event.job else [broker.address for broker in cluster.brokers if broker.is_running]
        job, topics = {"bootstrap": ",".join(addresses), **event.job}, cluster.topics
        self._producers = stage.drivers.start(lambda client: job | {"mode": "produce", "topic": topics[client]})
        self._stopping = threading.Event()
        stage.cleanup.callback(self._stopping.set)
        self._feeder = threading.Thread(target=self._feed, daemon=True)
        if event.awaits_traffic:
            self._feeder.start()
            wait_at_most(PATIENCE_S, lambda: all(_is_decided(producer, 0, 1) for producer in self._producers))
        self._consumers = stage.drivers.start(lambda client: job | {"mode": "consume", "topic": topics[client], "group": topics[client]})
        self._pairs = list(zip(self._producers, self._consumers))
        if event.awaits_traffic:
            supplied = [consumer for producer, consumer in self._pairs if producer.having("acked")]
            wait_at_most(PATIENCE_S, lambda: all(consumer.having("offset") or consumer.has_ended() for consumer in supplied))
        else:
            self._feeder.start()
        time.sleep(2)

    def _feed(self) -> None:
        """Gives each producer up to ten numbered records a second, each once the earlier ones have their outcome."""
        sent = dict.fromkeys(self._producers, 0)
        while not self._stopping.wait(0.1):
            for producer, count in sent.items():
                if not producer.has_ended() and len(producer.having("acked") + producer.having("failed")) >= count:
                    sizes = self._event.first_sizes[count:] or [self._event.size]
                    producer.tell({str(number): size for number, size in enumerate(sizes, count)})
                    sent[producer] += len(sizes)

    def finish(self) -> dict[str, verdict.Faults]:
        end = time.monotonic()
        wait_at_most(PATIENCE_S, lambda: all(_is_decided(producer, end, 10) for producer in self._producers))
        self._stopping.set()
        self._feeder.join()
        cells: dict[str, verdict.Faults] = {}

        def has_all_arrived() -> bool:
            cells.update({producer.client: self._judge(producer, consumer, end) for producer, consumer in self._pairs})
            return not any("missing" in faults for faults in cells.values())

        wait_at_most(PATIENCE_S, has_all_arrived)
        for producer, consumer in self._pairs:
            if not producer.has_ended():
                producer.tell({"last": 0})
                producer.tell({})
                producer.is_finishing = consumer.is_finishing = True
        self._drivers.release()
        return cells

    def _judge(self, producer: Driver, consumer: Driver, end: float) -> verdict.Faults:
        faults = verdict.complaints("producer", producer, self._event.refused)
        if (acked := _count(producer, "acked", end)) < 10:
            faults["writing-stops"] = f"{acked} records were acknowledged after the event"
        if taken := [event["acked"] for event in producer.having("acked") if event["acked"] in self._event.refused]:
            faults["not-refused"] = f"record {taken[0]}"
        return faults | verdict.of_delivery(producer, consumer, self._cluster.checked_since)


def _count(producer: Driver, outcome: str, since: float) -> int:
    return sum(event["at"] > since for event in producer.having(outcome))


def _is_decided(producer: Driver, since: float, records: int) -> bool:
    """Whether the producer has written that many records, or evidently cannot."""
    return producer.has_ended() or _count(producer, "acked", since) >= records or _count(producer, "failed", since) >= 150
