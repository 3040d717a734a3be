"""An application moves from the usual source to Ottla through a link, under load. Apache Kafka then opens the target's directory."""

from __future__ import annotations

import re
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path

from .. import process
from ..apache import NEWEST, Apache
from ..mirroring.sides import Java, Side, Topic
from ..process import Failure
from ..table import Table
from .application import OWN_OFFSETS, READ, SHARE_GROUP, Application
from .clusters import START_S, apache_node
from .kafka_streams import require_counts, wait_for_purge
from .link import LIGHT_PAUSE_S, STEP, TIMEOUT_S, load, require_equal
from .service import BALLAST, BROKERS, LINK_ACLS, Service

RELEASES = {"link-2.8": "2.8.2", "link-3.9": "3.9.2", "link-4.4": NEWEST}
OLD_FORMATS = {"format-0": "0.9.0", "format-1": "0.10.0"}
# What the link says while its user lacks each of LINK_ACLS after the first.
COMPLAINTS = ("DescribeConfigs on the topic", "Describe on the cluster", "Describe on the group", "DescribeConfigs on the group")


def run(name: str, apache: Apache, ottla: Path, work: Path, table: Table) -> None:
    release = RELEASES[name]
    with table.row(name, f"from Apache Kafka {release}") as shown, ExitStack() as running:
        java = running.enter_context(closing(Java(apache, work)))
        service = Service(apache, java, work, running, release)
        if service.has_zookeeper:
            _start_with_old_formats(service, release)
        else:
            service.start()
        migration = Migration(service, Application(apache, java, ottla, service, work, running), ottla)
        migration.copy()
        migration.follow()
        migration.promote()
        shown.append(migration.restart_clients())
        shown.append(f"the source throttled {service.require_throttled('link')} fetches")
        shown.append(migration.reopen(apache if service.has_zookeeper else Apache(apache.cache, NEWEST)))


def _copied_acls(source: Side) -> list[str]:
    """The source's ACLs as a link copies them: none on the cluster, and literal ones for each wildcard or prefix on topics or groups."""
    names = {"TOPIC": [name for name in source.do("topics") if not name.startswith("__")], "GROUP": source.do("groups")}
    copied: set[str] = set()
    for acl in source.do("acls"):
        (kind, name, pattern), = re.findall(r"resourceType=(\w+), name=(.*?), patternType=(\w+)", acl)
        if kind in names and (name == "*" or pattern == "PREFIXED"):
            covered = (it for it in names[kind] if name == "*" or it.startswith(name))
            copied.update(acl.replace(f"name={name}, patternType={pattern}", f"name={it}, patternType=LITERAL") for it in covered)
        elif kind != "CLUSTER":
            copied.add(acl)
    return sorted(copied)


class Migration:
    def __init__(self, service: Service, application: Application, ottla: Path) -> None:
        self._service, self._application = service, application
        self._source, self._target = application.source, application.target
        self._link = service.link(ottla, application.node.bootstrap, LINK_ACLS[:1])
        self._promote = ["--promote", *self._link.source_options]
        self._old_formats = list(OLD_FORMATS) if service.has_zookeeper else []

    def copy(self) -> None:
        """Fills the source, and copies it while no client runs."""
        source, link, node = self._source.operator, self._link, self._application.node
        source.do("acl", "DENY", "application", "WRITE", "TOPIC", "LITERAL", "audit")
        source.create(Topic("audit", 1), BROKERS)
        self._application.fill()
        link.create()
        # Groups have no settings on a source with ZooKeeper.
        for acl, complaint in zip(LINK_ACLS[1:], COMPLAINTS[:-1] if self._service.has_zookeeper else COMPLAINTS):
            link.wait_for_text(f"the user needs {complaint}")
            self._service.allow("link", [acl])
        self._without_writes("copying", self._first_copy)
        link.wait_for_text("Create these SCRAM users here before the switch: application, link.")
        self._target.create_user()
        link.wait_for_text("Create these SCRAM users here before the switch: link.")
        password = self._service.security.login(node, "link").password
        for path in (*node.data.rglob("*.log"), node.log, link.log):
            if password.encode() in path.read_bytes():
                raise Failure(f"{path} has the link's password")

    def follow(self) -> None:
        """Runs all clients at the source while its leaders move, and stops the consumers with a backlog."""
        application, source, link = self._application, self._source, self._link
        for name in self._old_formats:
            source.operator.do("write-plain", name, 200, "gzip")
        with load(source.application, application.topics, LIGHT_PAUSE_S):
            application.consume(source, 1500)
            link.refuses("Stop its producers", *self._promote, "--execute")
            for protocol in application.protocols:
                application.join(source, protocol, 500)
                link.refuses(f"group readers-{protocol} still reads", *self._promote, "--execute")
                source.application.do("leave", f"readers-{protocol}")
            application.streams.start(source.application, "source-state")
            self._service.move_leaders(topic.name for topic in application.topics)
            wait_for_purge(source.operator)
            link.catch_up(source.operator)
            application.streams.stop()
            application.consume(source, 700)
        process.wait_until(lambda: source.operator.do("is-empty", "lengths"), TIMEOUT_S, "the Streams application's member expires", 1)
        application.write(source, STEP)

    def promote(self) -> None:
        self._without_writes("the promote", lambda: self._link.do(*self._promote, "--execute"))
        self._link.do("--verify", *self._link.source_options)
        source, target = self._source.operator, self._target.operator
        self._compare(self._contents(target), self._contents(source), "the target")
        require_equal("the target's ACLs", target.do("acls"), _copied_acls(source))

    def restart_clients(self) -> str:
        application, source, target = self._application, self._source, self._target
        expected = application.continue_on_target()
        if len(expected) != (written := sum(topic.written for topic in application.topics if topic.name in READ)):
            raise Failure(f"the target has {len(expected)} of {written} committed records")
        for reader, before in source.received.items():
            after = target.received[reader]
            if reader == SHARE_GROUP:
                # A share group may get records again that it has acknowledged beyond its start offsets.
                starts = source.operator.do("share-starts", reader)
                again = {it for it in after if it.offset >= starts[it.partition]}
                before, after = list(set(before) - again), list(set(after))
            require_equal(f"the records of {reader}", before + after, expected)
            if len(after) <= 2 * STEP * len(READ):
                raise Failure(f"{reader} has read no copied record on the target")
        require_counts(application.streams, target.operator, application.input)
        self._link.do("--delete")
        groups = ", ".join(reader for reader in source.received if reader != OWN_OFFSETS)
        return f"{groups} and {OWN_OFFSETS} skipped none of {written} records; Streams counted {application.input.written} once"

    def reopen(self, apache: Apache) -> str:
        """Replaces Ottla with Apache Kafka on the target's directory."""
        application, operator = self._application, self._target.operator
        before, offsets = self._contents(operator), operator.committed("readers-classic")
        application.node.stop()
        node = apache_node(apache, application.node.home)
        with ExitStack() as running:
            running.callback(node.stop, START_S)
            node.start(START_S)
            self._compare(self._contents(operator), before, "Apache Kafka on the target's directory")
            if operator.committed("readers-classic") != offsets:
                raise Failure("Apache Kafka has other committed offsets than Ottla had")
            application.write(self._target, STEP)
            self._target.wait_for_markers()
            if (count := len(application.join(self._target, "classic", 0))) != STEP * len(READ):
                raise Failure(f"the group got {count} of {STEP * len(READ)} new records from Apache Kafka")
            self._target.application.do("leave", "readers-classic")
        return f"Apache Kafka serves the same {len(before['read_uncommitted'])} records"

    def _first_copy(self) -> None:
        self._link.create()
        self._link.catch_up(self._source.operator)
        self._service.require_throttled("link")
        self._link.do("--verify", *self._link.source_options)

    def _without_writes(self, what: str, action: Callable[[], object]) -> None:
        """Runs an action that must leave the source as it is."""
        before = self._snapshot()
        action()
        if (after := self._snapshot()) != before:
            raise Failure(f"{what} has changed the source: {next((a, b) for a, b in zip(before, after) if a != b)}")

    def _snapshot(self) -> list[object]:
        """All that a client could change, once the markers and the groups' records of earlier clients are written."""
        def take() -> list[object]:
            return [self._source.operator.do(command) for command in ("ranges", "topics", "groups", "describe")]

        def at_rest() -> list[object]:
            first = take()
            time.sleep(1)
            return first if take() == first else []

        return process.wait_until(at_rest, TIMEOUT_S, "the source comes to rest")

    def _contents(self, side: Side) -> dict[str, list[str]]:
        """The records at each isolation level. Of the compacted topic, only the last value of each key counts."""
        whole = [*(it.name for it in self._application.topics if not it.compacted), *self._old_formats, "output", BALLAST]
        last = {row.split("\t")[4]: row for row in side.do("dump", "read_committed", "compacted")}
        values = [row for row in last.values() if not row.endswith("\t-")]
        return {isolation: side.do("dump", isolation, *whole) + values for isolation in ("read_committed", "read_uncommitted")}

    @staticmethod
    def _compare(found: dict[str, list[str]], expected: dict[str, list[str]], where: str) -> None:
        for isolation, rows in expected.items():
            require_equal(f"the {isolation} records of {where}", found[isolation], rows)


def _start_with_old_formats(service: Service, release: str) -> None:
    # Later protocol versions ignore message.format.version.
    service.start({"inter.broker.protocol.version": "2.8"})
    for name, version in OLD_FORMATS.items():
        service.operator.create(Topic(name, 1, settings=[f"message.format.version={version}"]), BROKERS)
        for codec in ("none", "gzip", "snappy", "lz4"):
            service.operator.do("write-plain", name, 200, codec)
        # The magic byte follows the offset, the length and the checksum.
        segment = service.nodes[0].data / f"{name}-0" / f"{0:020}.log"
        if f"format-{segment.read_bytes()[16]}" != name:
            raise Failure(f"the source has written {name} in another message format")
    if (version := release.rpartition(".")[0]) != "2.8":
        service.stop()
        service.start({"inter.broker.protocol.version": version})
