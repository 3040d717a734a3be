"""The producers and consumers that move from the source to the target, and what each consumer has received."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import ExitStack, closing
from pathlib import Path
from typing import NamedTuple

from .. import clients, process, servers
from ..apache import HERE, Apache
from ..credentials import Login
from ..mirroring.sides import COMPACTED, Java, Partitions, Side, Topic
from ..process import Failure
from .clusters import MECHANISM, SETTINGS, START_S
from .kafka_streams import PARTITIONS, Regrouper
from .link import STEP, TIMEOUT_S
from .service import BROKERS, Service

# The topics that the groups read. Nothing is removed from them, so each record must arrive.
READ = ("none", "zstd", "transactional")
SHARE_GROUP, OWN_OFFSETS = "readers-share", "a consumer with its own offsets"
ACLS = (
    *((operation, "TOPIC", "LITERAL", "*") for operation in ("READ", "WRITE", "DESCRIBE_CONFIGS")),
    ("READ", "GROUP", "PREFIXED", "readers-"),
    ("WRITE", "TRANSACTIONAL_ID", "PREFIXED", "writer-of-"),
    *(("ALL", resource, "PREFIXED", "lengths") for resource in ("TOPIC", "GROUP", "TRANSACTIONAL_ID")),
)


class Place(NamedTuple):
    # Such as `orders-0`.
    partition: str
    offset: int

    @classmethod
    def of(cls, row: str) -> Place:
        """The place of a row of java/Linked.java."""
        topic, _, partition, offset, _ = row.split("\t", 4)
        return cls(f"{topic}-{partition}", int(offset))


class Site:
    """A cluster as its operator and its application reach it."""

    def __init__(self, java: Java, operator: Side, home: Path, login: Login) -> None:
        self.login, self.operator = login, operator
        self.application = Side(java, f"{operator.alias}-application", login.bootstrap, home)
        login.write_properties(self.application.properties)
        # The records that each consumer has received from this cluster.
        self.received: dict[str, list[Place]] = {}

    def wait_for_markers(self) -> None:
        process.wait_until(lambda: self.operator.do("is-stable", *READ, "input"), TIMEOUT_S, "the last transaction has its markers")

    def create_user(self) -> None:
        self.operator.do("user", self.login.user, MECHANISM, self.login.password)


class Application:
    """Its groups are named after their protocol. A source with ZooKeeper has only the classic one."""

    def __init__(self, apache: Apache, java: Java, ottla: Path, service: Service, work: Path, running: ExitStack) -> None:
        """Starts the target, which has neither users nor ACLs. The service must be running."""
        self._service = service
        self._librdkafka = [*clients.librdkafka(apache.cache), HERE / "python" / "confluent_kafka_resume.py"]
        self.node = servers.OttlaNode(ottla, work / "target", SETTINGS)
        service.security.secure(self.node)
        self.node.start(START_S)
        running.callback(self.node.stop)
        self.source = Site(java, service.operator, work, service.nearby_user("application", ACLS))
        self.target = Site(java, Side(java, "target", self.node.bootstrap, work), work, service.security.login(self.node, "application"))
        self.input, self._compacted = Topic("input", PARTITIONS, "lz4", transactional=True), Topic("compacted", 1, "snappy", COMPACTED)
        self.topics = [
            Topic("none", 2), Topic("zstd", 2, "zstd"), Topic("transactional", 3, "lz4", transactional=True),
            self._compacted, Topic("stamped", 1, "gzip", ["message.timestamp.type=LogAppendTime"]), self.input,
        ]
        self.protocols = ["classic"] if service.has_zookeeper else ["classic", "consumer", "share"]
        self.streams = running.enter_context(closing(Regrouper(apache, "classic" if service.has_zookeeper else "streams", work)))
        self._own: dict[str, Partitions] = {it.name: [[] for _ in range(it.partitions)] for it in self.topics if it.name in READ}

    def fill(self) -> None:
        """Writes records in several leader epochs, and lets the groups commit offsets with such an epoch."""
        operator = self.source.operator
        for topic in (*self.topics, Topic("output", PARTITIONS)):
            operator.create(topic, BROKERS)
        self._service.write_ballast()
        for _ in range(2):
            self._service.move_leaders(topic.name for topic in self.topics)
            self.write(self.source, 10 * STEP)
        operator.wait_for_compaction(self._compacted)
        if "share" in self.protocols:
            operator.do("create-share-group", SHARE_GROUP, *READ)
        self.consume(self.source, 1000)
        if max(operator.do("committed-epochs", "readers-classic")) < 1:
            raise Failure("no committed offset at the source has a leader epoch above 0")

    def write(self, site: Site, count: int) -> None:
        for topic in self.topics:
            site.application.write(topic, count)

    def join(self, site: Site, protocol: str, count: int) -> list[Place]:
        """Lets a Java consumer read at least `count` records, or all if that is 0. It stays in its group."""
        group = f"readers-{protocol}"
        places = list(map(Place.of, site.application.do("consume", group, protocol, count, *READ)))
        site.received.setdefault(group, []).extend(places)
        return places

    def consume(self, site: Site, count: int) -> None:
        """Lets each consumer read at least `count` records, or all if that is 0, and stop."""
        for protocol in self.protocols:
            self.join(site, protocol, count)
            site.application.do("leave", f"readers-{protocol}")
        login = site.login
        settings = {
            "group.id": "readers-librdkafka", "bootstrap.servers": login.bootstrap, "security.protocol": login.protocol,
            "sasl.mechanism": login.mechanism, "sasl.username": login.user, "sasl.password": login.password, "ssl.ca.location": login.ca,
        }
        rows = map(str.split, process.run([*self._librdkafka, json.dumps(settings), count, *READ], TIMEOUT_S).splitlines())
        site.received.setdefault("readers-librdkafka", []).extend(Place(f"{name}-{index}", int(offset)) for name, index, offset in rows)
        for name, partitions in self._own.items():
            known = list(map(len, partitions))
            site.application.read_on(name, partitions)
            for index, records in enumerate(partitions):
                site.received.setdefault(OWN_OFFSETS, []).extend(Place(f"{name}-{index}", it.offset) for it in records[known[index]:])

    def rewind(self, ends: Mapping[str, int]) -> None:
        """Moves the consumer with its own offsets back to these offsets."""
        for name, partitions in self._own.items():
            for index, records in enumerate(partitions):
                records[:] = [it for it in records if it.offset < ends[f"{name}-{index}"]]

    def continue_on_target(self) -> list[Place]:
        """Restarts all clients on the target, and returns the records that each consumer must have by then."""
        self.streams.start(self.target.application, "target-state")
        self.write(self.target, 2 * STEP)
        self.target.wait_for_markers()
        self.consume(self.target, 0)
        return list(map(Place.of, self.target.operator.do("dump", "read_committed", *READ)))
