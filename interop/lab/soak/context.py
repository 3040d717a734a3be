"""What workloads, faults and checks share: the cluster, its clients, and administrative requests."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ..credentials import Login
from .agents import JAVA, Agent, Client, ClientError
from .history import Row
from .nodes import Cluster
from .waiting import NotYet, Timeline


class Partition(NamedTuple):
    topic: str
    number: int

    def __str__(self) -> str:
        return f"{self.topic}-{self.number}"


class Reader:
    """Reads the offsets and the records of a cluster."""

    def __init__(self, agent: Agent, admin: Login, application: Login, timeline: Timeline) -> None:
        self.timeline = timeline
        self.admin = Client(agent, "admin", admin, {})
        self._reader = Client(agent, "consumer", application, {"fetch.max.wait.ms": 50, "max.poll.records": 10000})

    def offsets(self, partitions: Sequence[Partition], at: str) -> list[int]:
        """`at` is `start`, `local-start` or `end`."""
        return self.admin.call("offsets", partitions=partitions, at=at)

    def read(self, topic: str, partitions: int) -> list[Row]:
        """All committed records up to the high watermarks. A hanging transaction therefore fails the read."""

        def attempt() -> list[Row]:
            ends = self.offsets([Partition(topic, number) for number in range(partitions)], "end")
            try:
                return [Row(*row) for row in self._reader.call("read", topic=topic, ends=list(enumerate(ends)))]
            except ClientError:
                self._reader.close()
                raise

        return self.timeline.eventually(f"a complete read of {topic}", attempt)


class Context(Reader):
    def __init__(self, cluster: Cluster, agents: dict[str, Agent], timeline: Timeline, seed: int, inject: str | None) -> None:
        super().__init__(agents[JAVA], cluster.admin, cluster.application, timeline)
        self.cluster, self.agents, self.seed, self.inject = cluster, agents, seed, inject
        self.topic_settings: dict[str, dict[str, str]] = {}

    def client(self, library: str, kind: str, settings: dict[str, object], topic: str = "") -> Client:
        return Client(self.agents[library], kind, self.cluster.application, settings, topic)

    def create(self, topic: str, partitions: int, settings: dict[str, str]) -> None:
        self.topic_settings[topic] = settings = {"internal.segment.bytes": "16384", "segment.index.bytes": "4096"} | settings

        def attempt() -> None:
            try:
                self.admin.call("create", topic=topic, partitions=partitions, settings=settings)
            except ClientError as error:
                if "TopicExistsException" not in str(error):
                    raise

        self.timeline.eventually(f"the creation of {topic}", attempt)

    def configure(self, type: str, name: str, settings: dict[str, str]) -> None:
        self.timeline.eventually(f"the change to {settings}", lambda: self.admin.call("configure", type=type, name=name, settings=settings))

    def in_sync_replicas(self) -> dict[Partition, list[int]]:
        """The replicas of all partitions. Raises NotYet unless all are in sync."""
        rows = sorted(self.admin.call("describe"))
        lagging = [f"{topic}-{number} has the ISR {isr} of {replicas}" for topic, number, replicas, isr in rows if set(isr) != set(replicas)]
        if lagging:
            raise NotYet("; ".join(lagging))
        return {Partition(topic, number): replicas for topic, number, replicas, _ in rows}
