"""The clusters of a mirroring scenario, as Apache's Java clients see them. java/Mirrored.java has the commands."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from .. import process, servers
from ..administrator import Agent
from ..apache import Apache
from ..credentials import write_properties

SETTINGS = (
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "offsets.topic.num.partitions=2",
    "transaction.state.log.num.partitions=2",
    "log.cleaner.backoff.ms=500",
)
# The timestamps of records are a millisecond apart, so a segment has about 1,000 of them.
COMPACTED = ("cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01")


class Record(NamedTuple):
    offset: int
    # Unique and increasing within a topic, unless the broker sets it.
    timestamp: int
    # The key, headers and value in hexadecimal.
    content: str


Partitions = list[list[Record]]
# The offset and metadata by topic and partition.
Offsets = dict[tuple[str, int], tuple[int, str]]


@dataclass
class Topic:
    name: str
    partitions: int
    codec: str = "none"
    settings: Sequence[str] = ()
    transactional: bool = False
    # The number of committed records.
    written: int = 0

    @property
    def compacted(self) -> bool:
        return "cleanup.policy=compact" in self.settings


class Java:
    """One JVM for all clusters of a scenario. Threads take turns."""

    def __init__(self, apache: Apache, work: Path) -> None:
        work.mkdir(parents=True, exist_ok=True)
        self._agent = Agent(apache, work / "clients.log", "mirrored")
        self._turn = threading.Lock()

    def do(self, *command: object) -> Any:
        with self._turn:
            return self._agent.do(*command)

    def close(self) -> None:
        self._agent.close()


class Side:
    """A cluster with its alias."""

    def __init__(self, java: Java, alias: str, bootstrap: str, home: Path, policy: str = "") -> None:
        self.alias, self.bootstrap, self._java = alias, bootstrap, java
        settings = {"bootstrap.servers": bootstrap} | ({"replication.policy.class": policy} if policy else {})
        self.properties = write_properties(home / f"{alias}-client.properties", settings)

    def do(self, command: str, *args: object) -> Any:
        return self._java.do(command, self.properties, *args)

    def create(self, topic: Topic, replicas: int = 1) -> None:
        self.do("create", topic.name, topic.partitions, replicas, *topic.settings)

    def write(self, topic: Topic, count: int) -> None:
        self.do("write", topic.name, topic.partitions, topic.written, count, topic.codec, topic.transactional, topic.compacted)
        topic.written += count

    def read(self, topic: str, partitions: int) -> Partitions:
        """All committed records of a topic."""
        records: Partitions = [[] for _ in range(partitions)]
        self.read_on(topic, records)
        return records

    def read_on(self, topic: str, records: Partitions) -> None:
        """Appends the committed records that follow those already read."""
        _append(records, self.do("read", topic, *(known[-1].offset + 1 if known else 0 for known in records)))

    def resume(self, group: str, topic: str, partitions: int) -> Partitions:
        """The records that a group gets from its committed offsets on."""
        records: Partitions = [[] for _ in range(partitions)]
        _append(records, self.do("resume", group, topic))
        return records

    def committed(self, group: str) -> Offsets:
        return _offsets(self.do("committed", group))

    def translated(self, source: Side, group: str) -> Offsets:
        """The result of `RemoteClusterUtils.translateOffsets`."""
        return _offsets(self.do("translate", source.alias, group))

    def wait_for_compaction(self, topic: Topic) -> None:
        def has_gaps() -> bool:
            return all(len(records) < topic.written // topic.partitions for records in self.read(topic.name, topic.partitions))

        process.wait_until(has_gaps, 120, f"{topic.name} is compacted", 1)


@contextmanager
def single_nodes(apache: Apache, ottla: Path, java: Java, home: Path, kinds: Sequence[str], policy: str = "") -> Iterator[list[Side]]:
    """Fresh clusters A and B of one node each. A kind is "ottla" or "apache"."""
    with ExitStack() as running:
        sides = []
        for alias, kind in zip("AB", kinds):
            folder = home / alias
            node = servers.ApacheNode(apache, folder, SETTINGS) if kind == "apache" else servers.OttlaNode(ottla, folder, SETTINGS)
            node.start(180)
            running.callback(node.kill)
            sides.append(Side(java, alias, node.bootstrap, home, policy))
            running.callback(sides[-1].do, "close")
        yield sides


def _append(records: Partitions, rows: Iterable[str]) -> None:
    for row in rows:
        timestamp, partition, offset, content = row.split("\t", 3)
        records[int(partition)].append(Record(int(offset), int(timestamp), content))


def _offsets(entries: Iterable[Any]) -> Offsets:
    return {(topic, partition): (offset, metadata) for topic, partition, offset, metadata in entries}
