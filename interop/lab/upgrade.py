"""A cluster of the last release is upgraded node by node, under a producer, a group and transactional copiers."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from itertools import product
from pathlib import Path

from . import process, releases, servers
from .apache import Apache
from .cluster import Cluster
from .process import Failure
from .streams import CLIENTS, Notes, Streams
from .table import Table

RELEASE = "5fcdac0f"
MEMBERS = [("ottla", "broker,controller")] * 3
PARTITIONS = 6
# The group that commits once before the upgrade, and reads on after it.
PAUSED = "paused"
# The share group that does the same.
QUEUE = "queue"


def run(apache: Apache, ottla: Path, work: Path, table: Table) -> None:
    with table.row("upgrade", f"from {RELEASE}, node by node") as shown:
        old = releases.binary(apache.cache, RELEASE)
        with Cluster(apache, old, work, MEMBERS, replicas=3, settings=["min.insync.replicas=2"]) as cluster:
            shown.append(Upgrade(apache, cluster, ottla, work).run_with_new_defaults())


class Upgrade:
    def __init__(self, clients: Apache, cluster: Cluster, ottla: Path, work: Path, copiers: Sequence[str] = CLIENTS) -> None:
        self._cluster, self._ottla, self._copiers = cluster, ottla, copiers
        self._streams = Streams(clients, cluster.brokers, "source", PARTITIONS, work)

    def run_with_new_defaults(self) -> str:
        """Upgrades to the binary under test. Only a topic that is created afterwards gets the new default of three replicas."""
        self._tool("topics", "--create", "--topic", "older")
        result = self.run([partial(servers.OttlaNode, self._ottla)], has_queue=True)
        self._tool("topics", "--create", "--topic", "newer")
        counts = {topic: {len(replicas) for replicas in self._replicas(topic)} for topic in ("older", "newer")}
        if counts != {"older": {1}, "newer": {3}}:
            raise Failure(f"the topics have these numbers of replicas: {counts}")
        return f"{result}; a share group skipped none, and the topics kept their replicas"

    def run(self, rounds: Sequence[Callable[[Path], servers.Node]], has_queue: bool = False) -> str:
        """Replaces all nodes once for each round, which gives the new server for a node's folder."""
        for topic in ("source", *self._copiers):
            self._tool("topics", "--create", "--topic", topic, "--partitions", str(PARTITIONS), "--replication-factor", "3")
        # The Java producer's defaults are acks=all and idempotence.
        producer, member = self._streams.send("java"), self._streams.follow("librdkafka", 1)
        copiers = [self._streams.copy(client) for client in self._copiers]
        signs = {producer: "acknowledged", **{notes: "committed" for notes in (member, *copiers)}}
        _wait_for_progress(signs)
        before = self._consume("source", 100, "--group", PAUSED)
        if has_queue:
            self._tool("configs", "--alter", "--group", QUEUE, "--add-config", "share.auto.offset.reset=earliest")
        worked = self._work("--max-messages", "100") if has_queue else []
        assignments = self._replicas(".*")
        for successor, id in product(rounds, list(self._cluster.nodes)):
            node = self._cluster.nodes[id]
            self._wait_in_sync()
            node.stop()
            _wait_for_progress(signs)
            self._cluster.nodes[id] = successor(node.home)
            self._cluster.nodes[id].start()
            _wait_for_progress(signs)
        self._wait_in_sync()
        self._streams.end(producer)

        if self._replicas(".*") != assignments:
            raise Failure(f"the replicas were {assignments}, and are {self._replicas('.*')}")
        if failed := producer.all("failed"):
            raise Failure(f"{len(failed)} sends failed, such as {failed[0]}")
        offsets = {value: offset for _, value, offset in producer.all("acknowledged")}
        values = list(offsets)
        stored = self._consume("source", len(values), "--formatter-property", "print.offset=true")
        _check_equal("the topic", stored, [f"Offset:{offset}\t{value}" for value, offset in offsets.items()])
        after = self._consume("source", len(values) - len(before), "--group", PAUSED)
        _check_equal("the group that paused during the upgrade", before + after, values)
        if has_queue:
            # A share group may deliver a record again.
            _check_equal("the share group", list({*worked, *self._work("--timeout-ms", "15000")}), values)
        process.wait_until(lambda: {read[-1] for read in member.all("read")} >= set(values), 60, "the group has read all", 1)
        for client in self._copiers:
            self._consume(client, len(values))
        for notes in (member, *copiers):
            self._streams.end(notes)
        for client in self._copiers:
            # Asks for one record too many, so that a duplicate at the end shows.
            _check_equal(f"the copy by {client}", self._consume(client, len(values) + 1, timeout_ms=10_000), values)
        return f"{len(values)} acknowledged records are at their offsets, were read by two groups, and were copied once in transactions"

    def _tool(self, name: str, *args: str) -> str:
        return process.run([self._ottla, name, "--bootstrap-server", ",".join(self._cluster.brokers), *args], 300)

    def _consume(self, topic: str, count: int, *args: str, timeout_ms: int = 60_000) -> list[str]:
        limits = ["--max-messages", str(count), "--timeout-ms", str(timeout_ms)]
        committed = ["--from-beginning", "--isolation-level", "read_committed"]
        return self._tool("console-consumer", "--topic", topic, *committed, *limits, *args).splitlines()

    def _work(self, *args: str) -> list[str]:
        return self._tool("console-share-consumer", "--topic", "source", "--group", QUEUE, *args).splitlines()

    def _replicas(self, topics: str) -> list[list[str]]:
        """The replicas of each partition of the topics that match a pattern."""
        described = self._tool("topics", "--describe", "--topic", topics)
        return [replicas.split(",") for replicas in re.findall(r"\tReplicas: (\S+)", described)]

    def _wait_in_sync(self) -> None:
        lagging = ("topics", "--describe", "--under-replicated-partitions")
        process.wait_until(lambda: not self._tool(*lagging).strip(), 120, "all replicas are in sync", 1)


def _wait_for_progress(signs: dict[Notes, str]) -> None:
    """Waits until each client has noted another event of its kind."""
    before = {notes: notes.count(kind) for notes, kind in signs.items()}

    def has_progressed(notes: Notes) -> bool:
        return notes.count(signs[notes]) > before[notes]

    for notes in signs:
        process.wait_until(partial(has_progressed, notes), 120, f"{notes.path.stem} goes on")


def _check_equal(what: str, found: list[str], wanted: list[str]) -> None:
    missing, extra = Counter(wanted) - Counter(found), Counter(found) - Counter(wanted)
    if missing or extra:
        example = min(missing or extra)
        raise Failure(f"{what} lacks {len(missing)} of {len(wanted)} records and has {len(extra)} too many, such as {example!r}")
