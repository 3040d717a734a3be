"""The procedures of docs/operate/operations.md on three nodes, under load.

A Java application reads a topic as a member of a consumer group, and copies it in transactions. Meanwhile each disk
is replaced, one is filled, a broker is added and another one removed. In the end every acknowledged line must be in
the source and in the copy exactly once.
"""

import errno
import json
import re
import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from . import process
from .apache import Apache
from .cluster import Cluster
from .exactly_once import committed, wait_for_progress
from .process import Failure, Skipped
from .servers import OttlaNode
from .streams import Streams
from .table import Table

MEMBERS = [("ottla", "broker,controller")] * 3 + [("ottla", "broker")]
FILLED, ADDED, REMOVED = 3, 4, 2
COPIER = "java"
PARTITION = re.compile(r"Topic: (\S+)\s+Partition: (\d+)\s+Leader: (\S+)\s+Replicas: (\S+)")


def run(apache: Apache, ottla: Path, work: Path, table: Table) -> None:
    with table.row("operations", "disks and brokers are replaced") as shown, ExitStack() as mounts:
        cluster = Cluster(apache, ottla, work, MEMBERS, replicas=3, settings=["min.insync.replicas=2"])
        spare = cluster.nodes.pop(ADDED)
        cluster.brokers.remove(spare.bootstrap)
        with cluster:
            operator = Operator(cluster, ottla, work)
            with load(cluster, work, shown) as copies:
                for node_id, node in cluster.nodes.items():
                    operator.replace_disk(node, mounts if node_id == FILLED else None)
                    wait_for_progress(copies)
                with table.row("operations", "a disk is filled") as filled, operator.full_disk(FILLED):
                    wait_for_progress(copies)
                    filled.append(f"node {FILLED} led nothing, and transactions went on")
                operator.swap_broker(spare)
                wait_for_progress(copies)


@contextmanager
def load(cluster: Cluster, work: Path, shown: list[str]) -> Iterator[dict[str, object]]:
    """Runs the producer and the copier during the block, and checks both topics afterwards."""
    streams = Streams(cluster.apache, cluster.brokers, "source", 6, work)
    for topic in ("source", COPIER):
        cluster.create(topic, replicas=3)
    copies = {COPIER: streams.copy(COPIER)}
    # The console producer gives up after three retries; the Java client itself does not.
    with cluster.producing("source", options=["--message-send-max-retries", "1000"]) as sent:
        wait_for_progress(copies)
        yield copies
    for topic in ("source", COPIER):
        found = committed(cluster, topic)
        if found != sorted(sent):
            missing, duplicated = len(set(sent) - set(found)), len(found) - len(set(found))
            raise Failure(f"{topic}: {missing} of {len(sent)} lines are missing, {duplicated} are duplicated")
    streams.end(copies[COPIER])
    shown.append(f"{len(sent)} lines were copied exactly once, in {copies[COPIER].count('committed')} transactions")


class Operator:
    """Each procedure returns when all partitions are fully replicated again."""

    def __init__(self, cluster: Cluster, ottla: Path, work: Path) -> None:
        self._cluster, self._ottla, self._work = cluster, ottla, work
        self._mount_error = ""

    def replace_disk(self, node: OttlaNode, mounts: ExitStack | None) -> None:
        """With `mounts`, the new disk is a small tmpfs."""
        [cluster_id] = re.findall(r"cluster\.id=(\S+)", (node.data / "meta.properties").read_text())
        node.kill()
        shutil.rmtree(node.data)
        node.data.mkdir()
        if mounts is not None:
            try:
                process.run(["mount", "-t", "tmpfs", "-o", "size=512m", "tmpfs", node.data], 10)
                mounts.callback(process.run, ["umount", "--lazy", node.data], 10)
            except Failure as error:
                self._mount_error = str(error)
        process.run([self._ottla, "storage", "format", "-t", cluster_id, "-c", node.properties], 60)
        node.start()
        wait_for_line(node, "whose log directory was replaced or removed")
        self._wait_until_replicated()

    @contextmanager
    def full_disk(self, node_id: int) -> Iterator[None]:
        node = self._cluster.nodes[node_id]
        if not node.data.is_mount():
            raise Skipped(f"no tmpfs to fill: {self._mount_error}")
        self._cluster.tool("kafka-leader-election", "--election-type", "preferred", "--all-topic-partitions")
        process.wait_until(lambda: self._leads(node_id), 60, f"node {node_id} leads partitions", 1)
        filler = node.data / "filler"
        try:
            fill(filler)
            wait_for_line(node, "is full")
            process.wait_until(lambda: not self._leads(node_id), 60, f"node {node_id} leads nothing", 1)
            yield
        finally:
            filler.unlink()
        wait_for_line(node, "has space again")
        self._wait_until_replicated()

    def swap_broker(self, spare: OttlaNode) -> None:
        """Adds a broker, moves all replicas of another one to it, and removes that one."""
        cluster = self._cluster
        cluster.nodes[ADDED] = spare
        spare.start()
        cluster.brokers.append(spare.bootstrap)
        moves = []
        for topic, index, _, replicas in self._partitions():
            target = [ADDED if broker == REMOVED else broker for broker in map(int, replicas.split(","))]
            moves.append({"topic": topic, "partition": int(index), "replicas": target})
        plan = self._work / "plan.json"
        plan.write_text(json.dumps({"version": 1, "partitions": moves}))
        cluster.tool("kafka-reassign-partitions", "--execute", "--reassignment-json-file", plan)
        process.wait_until(
            lambda: all(str(REMOVED) not in replicas.split(",") for *_, replicas in self._partitions()),
            120,
            f"broker {REMOVED} has no replicas",
            1,
        )
        cluster.nodes[REMOVED].stop()
        cluster.brokers.remove(cluster.nodes[REMOVED].bootstrap)
        unregister = ["unregister", "--bootstrap-server", spare.bootstrap, "--id", str(REMOVED)]
        process.run(cluster.apache.tool("kafka-cluster", *unregister), 60)
        self._wait_until_replicated()

    def _partitions(self, *filters: str) -> list[tuple[str, str, str, str]]:
        """Topic, index, leader and replicas of each partition, including those of internal topics."""
        describe = ["topics", "--bootstrap-server", ",".join(self._cluster.brokers), "--describe", *filters]
        return PARTITION.findall(process.run([self._ottla, *describe], 60))

    def _leads(self, node_id: int) -> bool:
        return any(leader == str(node_id) for _, _, leader, _ in self._partitions())

    def _wait_until_replicated(self) -> None:
        process.wait_until(
            lambda: not self._partitions("--under-replicated-partitions"), 120, "all replicas are in sync", 1
        )


def wait_for_line(node: OttlaNode, text: str) -> None:
    process.wait_until(lambda: text in node.log.read_text(), 120, f"{node.log} says {text!r}")


def fill(path: Path) -> None:
    """Writes to the file until its disk is full."""
    with path.open("wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(1 << 20))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
