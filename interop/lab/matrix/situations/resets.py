"""Forced resets under groups of two running members, judged by the records that the members deliver afterwards."""

from __future__ import annotations

import importlib
import json
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial, reduce
from itertools import count
from typing import Any

from ...client_parity import wire
from ...process import Failure
from ..broker import Broker, eventually
from ..driver import Driver, wait_at_most
from ..stage import SITUATIONS, Row, Situation, Stage
from ..traffic import SPREAD, Cluster
from ..verdict import Faults

TOPIC = "replayed"
PARTITIONS = (0, 1)
RESETS = 20
# The seconds after which the coordinator is killed, by the number of the reset.
KILLS = {6: 1.5, 12: 4.0, 18: 6.5}
PATIENCE_S = 90
# Further groups of some clients, with the options of their jobs.
VARIANTS = {
    ("confluent-kafka", "cooperative"): {"assignor": "cooperative-sticky"},
    ("confluent-kafka", "kip-848"): {"protocol": "consumer"},
    ("java", "late-commits"): {"protocol": "consumer", "commits": "explicit"},
    ("java", "static"): {"protocol": "consumer", "commits": "explicit", "static": "true"},
    ("java", "static-classic"): {"commits": "explicit", "static": "true"},
    ("java", "exactly-once"): {"protocol": "consumer", "commits": "transactional"},
}


class Feed:
    """Keeps both partitions equally long."""

    def __init__(self, bootstrap: str) -> None:
        config = {"bootstrap.servers": bootstrap, "enable.idempotence": True, "log_level": 0}
        self._producer = importlib.import_module("confluent_kafka").Producer(config)
        self.end, self.stop = 0, threading.Event()

    def write(self, records: int) -> None:
        for partition in PARTITIONS * records:
            self._producer.produce(TOPIC, "r", partition=partition)
        if self._producer.flush(PATIENCE_S):
            raise Failure("the records were not acknowledged")
        self.end += records

    def flow(self) -> None:
        while not self.stop.wait(0.5):
            self.write(1)


def colocated(name: str) -> str:
    """A group id in the first of the three partitions of __consumer_offsets, so that one kill hits all groups."""

    def java_hash(text: str) -> int:
        return reduce(lambda value, byte: (31 * value + byte) % (1 << 32), text.encode(), 0)

    names = (f"{number}-{name}" for number in count())
    return next(it for it in names if java_hash(it) < 1 << 31 and java_hash(it) % 3 == 0)


class Group:
    def __init__(self, stage: Stage, bootstrap: str, client: str, variant: str) -> None:
        self.client, self.variant, self.id = client, variant, colocated(f"{client}-{variant}")
        self._drivers = stage.drivers
        self._job = {"mode": "consume", "bootstrap": bootstrap, "topic": TOPIC, "group": self.id, **VARIANTS.get((client, variant), {})}
        self.members: list[Driver] = []
        self.faults: Faults = {}
        self.followed = self.unknown = 0

    def start_members(self) -> None:
        """Also replaces members that have ended, as a supervisor would."""
        while sum(not member.has_ended() for member in self.members) < 2:
            self.members += self._drivers.start(lambda _: self._job, [self.client])

    def settle(self, broker: Broker, end: int) -> None:
        """Waits until two members share the partitions, and the records before `end` were delivered."""

        def is_settled() -> bool:
            self.start_members()
            [group] = json.loads(broker.tool("consumer-groups", "--describe", "--members", "--group", self.id, "--output", "json"))["groups"]
            is_stable = group["state"] == "Stable" and len(group["members"]) == 2
            return is_stable and all(end - 1 in self.delivered(partition, 0) for partition in PARTITIONS)

        eventually(f"{self.id} is stable", is_settled, 2 * PATIENCE_S)

    def events(self, key: str, since: float) -> list[dict[str, Any]]:
        found = [event for member in self.members for event in member.having(key) if event.get("at", 0) > since]
        return sorted(found, key=lambda event: event["at"])

    def delivered(self, partition: int, since: float) -> list[int]:
        return [event["offset"] for event in self.events("offset", since) if event["partition"] == partition]

    def has_replayed(self, since: float, offsets: range) -> bool:
        """Whether each partition has jumped to the first of these offsets, and has then delivered all of them and no earlier one."""
        for partition in PARTITIONS:
            delivered = self.delivered(partition, since)
            jumps = [at for at, offset in enumerate(delivered) if offset == offsets.start and delivered[at - 1 : at] != [offset - 1]]
            after = set(delivered[jumps[0] :]) if jumps else set()
            if not after.issuperset(offsets) or min(after) < offsets.start:
                return False
        return True

    def force(self, broker: Broker, offset: int) -> dict[str, Any]:
        options = ["--group", self.id, "--topic", TOPIC, "--to-offset", offset, "--force", "--execute", "--output", "json"]
        output = broker.tool("consumer-groups", "--reset-offsets", *options, codes=(0, 1))
        return json.loads(output)["groups"][0] if output else {"executed": False, "members": [], "unknown": None}

    def reset(self, broker: Broker, number: int, offsets: range) -> None:
        since = time.monotonic()
        report = self.force(broker, offsets.start)
        self.unknown += bool(report["unknown"])
        if number in KILLS:
            self.settle(broker, offsets.stop)
            # Confirmed offsets must take effect without a second attempt.
            if not report["executed"]:
                since = time.monotonic()
                report = self.force(broker, offsets.start)
        elif [member["followed"] for member in report["members"]] != [True, True]:
            self.faults["reported"] = f"reset {number}: {report['members']}"
        self.start_members()
        wait_at_most(PATIENCE_S, lambda: self.has_replayed(since, offsets))
        if report["executed"] and self.has_replayed(since, offsets):
            self.followed += 1
        else:
            self.faults["not-followed"] = f"reset {number} to {offsets.start}: {[self.delivered(it, since)[:20] for it in PARTITIONS]}"
        # The situation kill-9 judges the errors that a kill causes.
        for key, fault in (("error", "consumer-errors"), ("fatal", "consumer-ends")):
            if number not in KILLS and (errors := self.events(key, since)):
                self.faults[fault] = f"reset {number}: {errors[0][key]}"


def reset_all(cluster: Cluster, groups: list[Group], feed: Feed, number: int) -> None:
    coordinator = eventually("the groups have a coordinator", lambda: max(wire.coordinators(cluster.first.address, groups[0].id)[0], 0))
    victim, other = cluster.brokers[coordinator - 1], cluster.brokers[coordinator % 3]
    offsets = range(feed.end - 15 - number, feed.end)
    with ThreadPoolExecutor(len(groups)) as pool:
        list(pool.map(lambda group: group.settle(other, offsets.stop), groups))
        results = pool.map(lambda group: group.reset(other, number, offsets), groups)
        if number in KILLS:
            time.sleep(KILLS[number])
            victim.kill()
            victim.start()
            cluster.await_in_sync()
        list(results)


def committed(broker: Broker) -> dict[tuple[str, int], int]:
    groups = json.loads(broker.tool("consumer-groups", "--describe", "--all-groups", "--output", "json"))["groups"]
    return {(group["group"], row["partition"]): row["currentOffset"] for group in groups for row in group["offsets"]}


def load_on_apache(stage: Stage, cluster: Cluster, groups: list[Group]) -> None:
    """Resets the groups after their members were killed, so that Apache Kafka must return the offsets of a reset."""
    stage.drivers.release()
    options = ["--reset-offsets", "--topic", TOPIC, "--to-offset", 7, "--force", "--execute", "--timeout", 10_000, "--output", "json"]
    with ThreadPoolExecutor(len(groups)) as pool:
        for output in pool.map(lambda group: cluster.first.tool("consumer-groups", "--group", group.id, *options, codes=(0, 1)), groups):
            if not output or any(member["followed"] for member in json.loads(output)["groups"][0]["members"]):
                raise Failure(f"a reset under killed members has failed, or says that they followed: {output}")
        for broker in cluster.brokers:
            broker.stop()
    with ThreadPoolExecutor(3) as pool:
        apache = list(pool.map(Broker.start, [stage.prepare(None, broker.node.home) for broker in cluster.brokers]))
    expected = {(group.id, partition): 7 for group in groups for partition in PARTITIONS}
    eventually("Apache Kafka has the offsets", lambda: committed(apache[0]) == expected, 2 * PATIENCE_S)


def resets(is_busy: bool, stage: Stage) -> Iterator[Row]:
    # Only the kills may move the coordinator.
    cluster = Cluster(stage, auto_leader_rebalance_enable="false")
    cluster.topics = dict.fromkeys(stage.drivers.clients, TOPIC)
    cluster.start()
    cluster.first.create(TOPIC, SPREAD[: len(PARTITIONS)])
    bootstrap = ",".join(broker.address for broker in cluster.brokers)
    feed = Feed(bootstrap)
    feed.write(40)
    kinds = [(client, "default") for client in stage.drivers.clients]
    kinds += [(client, variant) for client, variant in VARIANTS if client in stage.drivers.clients]
    groups = [Group(stage, bootstrap, client, variant) for client, variant in kinds]
    for group in groups:
        group.start_members()
    with ThreadPoolExecutor(1) as pool:
        flowing = pool.submit(feed.flow if is_busy else lambda: None)
        try:
            for number in range(1, RESETS + 1):
                reset_all(cluster, groups, feed, number)
                print(f"  reset {number}: faults so far in {[group.id for group in groups if group.faults] or 'no group'}", flush=True)
        finally:
            feed.stop.set()
        flowing.result()
    for group in groups:
        print(f"  {group.id}: {group.followed} of {RESETS} followed, {group.unknown} reported as unknown, {len(group.members) - 2} restarts", flush=True)
        yield Row(f"{stage.name}/{group.variant}", {group.client: group.faults})
    if is_busy:
        load_on_apache(stage, cluster, groups)


SITUATIONS["resets-idle"] = Situation("resets", partial(resets, False), runs_on_apache=False)
SITUATIONS["resets-busy"] = Situation("resets", partial(resets, True), runs_on_apache=False)
