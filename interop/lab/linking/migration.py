"""A cluster of Apache Kafka moves to Ottla through a link, under load. Apache Kafka then opens the target's directory."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

from .. import clients, process, servers
from ..apache import HERE, NEWEST, Apache
from ..credentials import Login, write_properties
from ..mirroring.sides import COMPACTED, Java, Partitions, Side, Topic
from ..process import Failure
from ..table import Table
from .clusters import MECHANISM, SETTINGS, Security, ZooKeeperBroker, apache_node
from .link import STEP, Link, load, require_equal

RELEASES = {"link-2.8": "2.8.2", "link-3.9": "3.9.2", "link-4.4": NEWEST}
# The topics that the groups read. Nothing is removed from them, so each record must arrive.
READ = ("none", "zstd", "transactional")
OLD_FORMATS = {"format-0": "0.9.0", "format-1": "0.10.0"}
# The operation, resource type, pattern type and name of each ACL.
APPLICATION_ACLS = (
    *((operation, "TOPIC", "LITERAL", "*") for operation in ("READ", "WRITE")),
    ("READ", "GROUP", "PREFIXED", "readers-"),
    ("WRITE", "TRANSACTIONAL_ID", "PREFIXED", "writer-of-"),
)
# The least rights of the link's user, in the order in which a link needs them, and its complaint about each one's absence.
LINK_ACLS = (
    (("DESCRIBE_CONFIGS", "TOPIC", "LITERAL", "*"), "the user needs DescribeConfigs on the topic"),
    (("DESCRIBE", "CLUSTER", "LITERAL", "kafka-cluster"), "the user needs Describe on the cluster"),
    (("DESCRIBE", "GROUP", "LITERAL", "*"), "the user needs Describe on the group"),
)


def run(name: str, apache: Apache, ottla: Path, work: Path, table: Table) -> None:
    release = RELEASES[name]
    row = table.row(name, f"from Apache Kafka {release} with {'SASL_SSL and ACLs' if release == NEWEST else 'ZooKeeper'}")
    with row as shown, ExitStack() as running:
        java = running.enter_context(closing(Java(apache, work)))
        target = servers.OttlaNode(ottla, work / "target", SETTINGS)
        migration = Migration(apache, java, ottla, target)
        if release == NEWEST:
            reopener = Apache(apache.cache, NEWEST)
            _from_secured(migration, apache_node(reopener, work / "source"), running)
        else:
            libs = apache.fetch("zookeeper.xml") if name == "link-2.8" else Apache(apache.cache, release).fetch()
            reopener = apache
            _from_zookeeper(migration, ZooKeeperBroker(libs, work / "source"), running)
        shown.append(migration.finish())
        shown.append(migration.reopen(reopener))


class Site:
    """A cluster as its operator and its application reach it."""

    def __init__(self, java: Java, alias: str, bootstrap: str, home: Path, login: Login | None = None) -> None:
        self.login = login or Login(bootstrap)
        self.operator = Side(java, alias, bootstrap, home)
        self.application = Side(java, f"{alias}-application", self.login.bootstrap, home)
        self.login.write_properties(self.application.properties)

    def wait_for_markers(self) -> None:
        process.wait_until(lambda: self.operator.do("is-stable", *READ), 60, "the last transaction has its markers")

    def snapshot(self, is_secured: bool) -> list[object]:
        """All that a client could change, once the markers and the groups' records of earlier clients are written."""
        def take() -> list[object]:
            return [self.operator.do(command) for command in ("ranges", "topics", "groups", *["describe"] * is_secured)]

        def at_rest() -> list[object]:
            first = take()
            time.sleep(1)
            return first if take() == first else []

        return process.wait_until(at_rest, 60, "the source comes to rest")


class Migration:
    """The application, and the steps that all sources share."""

    source: Site
    target: Site
    link: Link

    def __init__(self, apache: Apache, java: Java, ottla: Path, node: servers.Node) -> None:
        self.java, self.ottla, self.node, self.work = java, ottla, node, node.home.parent
        self._librdkafka = [*clients.librdkafka(apache.cache), HERE / "python" / "confluent_kafka_resume.py"]
        self.topics = [
            Topic("none", 2), Topic("zstd", 2, "zstd"), Topic("transactional", 3, "lz4", transactional=True),
            Topic("compacted", 1, "snappy", COMPACTED), Topic("stamped", 1, "gzip", ["message.timestamp.type=LogAppendTime"]),
        ]
        self.names = [topic.name for topic in self.topics]
        # The Java groups are named after their protocol.
        self.protocols = ["classic"]
        # The options that let the tool log in at the source.
        self.source_options: list[object] = []
        self._received: dict[str, list[str]] = {}
        self._own: dict[str, Partitions] = {it.name: [[] for _ in range(it.partitions)] for it in self.topics if it.name in READ}

    def fill(self, raise_epochs: Callable[[], object]) -> None:
        """Writes records in several leader epochs, and lets the groups commit offsets with such an epoch."""
        for topic in self.topics:
            self.source.operator.create(topic)
        for _ in range(2):
            raise_epochs()
            for topic in self.topics:
                self.source.application.write(topic, 10 * STEP)
        self.source.operator.wait_for_compaction(self.topics[3])
        self._consume(self.source, 1000)
        if max(self.source.operator.do("committed-epochs", "readers-classic")) < 1:
            raise Failure("no committed offset at the source has a leader epoch above 0")

    def without_writes(self, what: str, action: Callable[[], object]) -> None:
        """Runs an action that must leave the source as it is."""
        before = self.source.snapshot(bool(self.source_options))
        action()
        if (after := self.source.snapshot(bool(self.source_options))) != before:
            raise Failure(f"{what} has changed the source: {next((a, b) for a, b in zip(before, after) if a != b)}")

    def first_copy(self) -> None:
        self.link.create()
        self.link.catch_up(self.source.operator)
        self.link.do("--verify", *self.source_options)

    def finish(self) -> str:
        """Follows the source under load, promotes, and restarts all clients on the target."""
        source, target, link = self.source, self.target, self.link
        promote = ["--promote", "--execute", *self.source_options]
        with load(source.application, self.topics):
            self._consume(source, 1500)
            link.refuses("Stop its producers", *promote)
            for protocol in self.protocols:
                self._consume_in_java(source, protocol, 500)
                link.refuses(f"The group readers-{protocol} still reads", *promote)
                source.application.do("leave", f"readers-{protocol}")
            link.catch_up(source.operator)
            self._consume(source, 700)
        for topic in self.topics:
            source.application.write(topic, STEP)
        self.without_writes("the promote", lambda: link.do(*promote))
        link.do("--verify", *self.source_options)
        self._compare(self._contents(target.operator), self._contents(source.operator), "the target")
        at_source = {name: len(rows) for name, rows in self._received.items()}
        for topic in self.topics:
            target.application.write(topic, 2 * STEP)
        target.wait_for_markers()
        self._consume(target, 0)
        expected = [_place(row) for row in target.operator.do("dump", "read_committed", *READ)]
        if len(expected) != (written := sum(topic.written for topic in self.topics if topic.name in READ)):
            raise Failure(f"the target has {len(expected)} of {written} committed records")
        own = [f"{name} {index} {it.offset}" for name, all in self._own.items() for index, records in enumerate(all) for it in records]
        for reader, rows in {**self._received, "the consumer with its own offsets": own}.items():
            require_equal(f"the records of {reader}", rows, expected)
        if late := [name for name, count in at_source.items() if count >= written - 2 * STEP * len(READ)]:
            raise Failure(f"{late[0]} has read no copied record on the target")
        link.do("--delete")
        return f"{', '.join(self._received)} and a consumer with its own offsets got each of {written} records once"

    def reopen(self, apache: Apache) -> str:
        """Replaces Ottla with Apache Kafka on the target's directory."""
        operator = self.target.operator
        before, offsets = self._contents(operator), operator.committed("readers-classic")
        self.node.stop()
        with process.lowered_on_exit(apache_node(apache, self.node.home)):
            self._compare(self._contents(operator), before, "Apache Kafka on the target's directory")
            if operator.committed("readers-classic") != offsets:
                raise Failure("Apache Kafka has other committed offsets than Ottla had")
            for topic in self.topics:
                self.target.application.write(topic, STEP)
            self.target.wait_for_markers()
            if (count := len(self._consume_in_java(self.target, "classic", 0))) != STEP * len(READ):
                raise Failure(f"the group got {count} of {STEP * len(READ)} new records from Apache Kafka")
            self.target.application.do("leave", "readers-classic")
        return f"Apache Kafka serves the same {len(before['read_uncommitted'])} records"

    def _contents(self, side: Side) -> dict[str, list[str]]:
        """The records at each isolation level. Of the compacted topic, only the last value of each key counts."""
        whole = [name for name in self.names if name != "compacted"]
        last = {row.split("\t")[4]: row for row in side.do("dump", "read_committed", "compacted")}
        values = [row for row in last.values() if not row.endswith("\t-")]
        return {isolation: side.do("dump", isolation, *whole) + values for isolation in ("read_committed", "read_uncommitted")}

    @staticmethod
    def _compare(found: dict[str, list[str]], expected: dict[str, list[str]], where: str) -> None:
        for isolation, rows in expected.items():
            require_equal(f"the {isolation} records of {where}", found[isolation], rows)

    def _consume_in_java(self, site: Site, protocol: str, count: int) -> list[str]:
        rows = site.application.do("consume", f"readers-{protocol}", protocol, count, *READ)
        self._received.setdefault(f"Java ({protocol})", []).extend(map(_place, rows))
        return rows

    def _consume(self, site: Site, count: int) -> None:
        """Lets each consumer read `count` records, or all if that is 0, and stop."""
        for protocol in self.protocols:
            self._consume_in_java(site, protocol, count)
            site.application.do("leave", f"readers-{protocol}")
        login = site.login
        settings = {
            "group.id": "readers-librdkafka", "bootstrap.servers": login.bootstrap, "security.protocol": login.protocol,
            "sasl.mechanism": login.mechanism, "sasl.username": login.user, "sasl.password": login.password, "ssl.ca.location": login.ca,
        }
        given = json.dumps({key: value for key, value in settings.items() if value})
        self._received.setdefault("librdkafka", []).extend(process.run([*self._librdkafka, given, count, *READ], 180).splitlines())
        for name, records in self._own.items():
            site.application.read_on(name, records)


def _place(row: str) -> str:
    """The topic, partition and offset in a row of java/Linked.java."""
    topic, _, partition, offset, _ = row.split("\t", 4)
    return f"{topic} {partition} {offset}"


def _from_zookeeper(migration: Migration, broker: ZooKeeperBroker, running: ExitStack) -> None:
    running.callback(broker.kill)
    # Later protocol versions ignore message.format.version.
    broker.start("inter.broker.protocol.version=2.8")
    source = migration.source = Site(migration.java, "source", broker.bootstrap, migration.work)
    for name, version in OLD_FORMATS.items():
        source.operator.create(Topic(name, 1, settings=[f"message.format.version={version}"]))
        for codec in ("none", "gzip", "snappy", "lz4"):
            source.operator.do("write-plain", name, 200, codec)
        # The magic byte follows the offset, the length and the checksum.
        segment = migration.work / "source" / "data" / f"{name}-0" / f"{0:020}.log"
        if f"format-{segment.read_bytes()[16]}" != name:
            raise Failure(f"the source has written {name} in another message format")
        migration.names.append(name)
    broker.start()
    migration.fill(lambda: [source.operator.do("reassign", name) for name in migration.names])
    _start(migration.node, running)
    migration.target = Site(migration.java, "target", migration.node.bootstrap, migration.work)
    migration.link = Link(migration.ottla, migration.node.bootstrap, migration.work, {"bootstrap.servers": broker.bootstrap})
    migration.without_writes("copying", migration.first_copy)
    for name in OLD_FORMATS:
        source.operator.do("write-plain", name, 200, "gzip")


def _from_secured(migration: Migration, node: servers.Node, running: ExitStack) -> None:
    work, security = migration.work, Security(migration.work)
    for each in (node, migration.node):
        security.secure(each)
        _start(each, running)
    source = migration.source = Site(migration.java, "source", node.bootstrap, work, security.login(node, "application"))
    target = migration.target = Site(migration.java, "target", migration.node.bootstrap, work, security.login(migration.node, "application"))
    login = security.login(node, "link")
    for user in (source.login, login):
        source.operator.do("user", user.user, MECHANISM, user.password)
    for acl in APPLICATION_ACLS:
        source.operator.do("acl", "ALLOW", "application", *acl)
    source.operator.do("acl", "DENY", "application", "WRITE", "TOPIC", "LITERAL", "audit")
    source.operator.create(Topic("audit", 1))
    migration.protocols.append("consumer")
    migration.fill(lambda: (node.stop(), node.start(180)))

    secret = write_properties(work / "secret.properties", {"password": login.password})
    file = replace(login, password=f"${{file:{secret}:password}}").write_properties(work / "reference.properties")
    settings = dict(line.split("=", 1) for line in file.read_text().splitlines())
    link = migration.link = Link(migration.ottla, migration.node.bootstrap, work, settings)
    migration.source_options = ["--source-config", login.write_properties(work / "source.properties")]
    source.operator.do("acl", "ALLOW", "link", "READ", "TOPIC", "LITERAL", "*")
    link.create()
    for acl, complaint in LINK_ACLS:
        link.wait_for_text(complaint)
        source.operator.do("acl", "ALLOW", "link", *acl)
    migration.without_writes("copying", migration.first_copy)

    link.wait_for_text("Create these SCRAM users here before the switch: application, link.")
    target.operator.do("user", "application", MECHANISM, target.login.password)
    link.wait_for_text("Create these SCRAM users here before the switch: link.")
    require_equal("the target's ACLs", target.operator.do("acls"), [acl for acl in source.operator.do("acls") if "CLUSTER" not in acl])
    for path in (*migration.node.data.rglob("*.log"), migration.node.log, work / "tool.log"):
        if login.password.encode() in path.read_bytes():
            raise Failure(f"{path} has the link's password")


def _start(node: servers.Node, running: ExitStack) -> None:
    node.start(180)
    running.callback(node.stop)
