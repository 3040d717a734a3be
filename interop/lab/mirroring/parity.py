"""The same properties file is run with MirrorMaker 2 and with Ottla on fresh clusters, and the results are compared."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from ..apache import Apache
from ..process import Failure
from ..table import Table
from .checks import check_arrived, check_copy, repeated
from .mirrors import MM2, OURS, Mirror, write_file
from .sides import COMPACTED, Java, Side, Topic, single_nodes

IDENTITY = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"
# Without segment.ms, the copies of compacted topics are never cleaned, and so would show duplicates.
FILTERS = ("topics = .*", "topics.exclude = private.*, __.*", "groups.exclude = private.*",
           "config.properties.exclude = segment.ms, message.timestamp.type, min.insync.replicas")
ACLS = (
    ("ALLOW", "reader", "READ", "TOPIC", "LITERAL", "plain"),
    ("ALLOW", "writer", "WRITE", "TOPIC", "LITERAL", "plain"),
    ("ALLOW", "owner", "ALL", "TOPIC", "LITERAL", "gzip"),
    ("DENY", "stranger", "ALL", "TOPIC", "LITERAL", "gzip"),
    ("DENY", "stranger", "WRITE", "TOPIC", "LITERAL", "plain"),
    ("ALLOW", "reader", "READ", "TOPIC", "PREFIXED", "pla"),
    ("ALLOW", "reader", "READ", "TOPIC", "LITERAL", "private"),
    ("ALLOW", "reader", "READ", "GROUP", "LITERAL", "readers"),
)
# The accepted differences: Ottla needs no topics for the state of Kafka Connect, and none for the positions of a flow that only
# writes heartbeats. It keeps positions in small segments.
ONLY_MM2 = ("mm2-configs.", "mm2-status.")
POSITIONS, SMALL_SEGMENTS = "mm2-offsets.", ", 'segment.bytes': '4194304'"
# It also sets the target's default retention on each remote topic.
DEFAULT_RETENTION = {
    "cleanup.policy": "delete",
    "retention.ms": "604800000",
    "retention.bytes": "-1",
    "delete.retention.ms": "86400000",
    "min.compaction.lag.ms": "0",
    "max.compaction.lag.ms": "9223372036854775807",
}

# A description of each observed thing, by its name.
Facts = dict[str, str]


@dataclass(frozen=True)
class Scenario:
    name: str
    servers: Sequence[str]
    both_ways: bool = False
    policy: str = ""

    def lines(self) -> list[str]:
        flows = ["A->B.enabled = true", *(["B->A.enabled = true"] if self.both_ways else [])]
        return [*flows, *FILTERS, *([f"replication.policy.class = {self.policy}"] if self.policy else [])]


SCENARIOS = (
    Scenario("active-active", ("ottla", "ottla"), both_ways=True),
    Scenario("identity-from-apache", ("apache", "ottla"), policy=IDENTITY),
    Scenario("to-apache", ("ottla", "apache")),
)


def run(apache: Apache, ottla: Path, work: Path, table: Table) -> None:
    for scenario in SCENARIOS:
        with table.row("mirror-parity", scenario.name) as shown, closing(Java(apache, work / scenario.name)) as java:
            theirs = observe(apache, ottla, java, work / scenario.name / "mm2", scenario, MM2)
            ours = observe(apache, ottla, java, work / scenario.name / "ottla", scenario, OURS)
            shown += compare(scenario, theirs, ours)


def compare(scenario: Scenario, theirs: Facts, ours: Facts) -> list[str]:
    unneeded = ONLY_MM2 if scenario.both_ways else (*ONLY_MM2, f"{POSITIONS}B.")
    absent = sorted(name for name in theirs.keys() - ours.keys() if name.split()[-1].startswith(unneeded))
    ours = {name: fact.replace(SMALL_SEGMENTS, "") if POSITIONS in name else fact for name, fact in ours.items()}
    differences = [
        f"\n      {name}: {theirs.get(name)} with {MM2}, {ours.get(name)} with {OURS}"
        for name in sorted(theirs.keys() | ours.keys())
        if name not in absent and theirs.get(name) != ours.get(name)
    ]
    if differences:
        raise Failure(f"{len(differences)} differences{''.join(differences)}")
    counts = (f"{sum(name.split()[1] == kind for name in ours)} {kind}" for kind in ("topics", "copies", "ACLs", "offsets"))
    lacking = ", ".join(name.split()[-1] for name in absent)
    return [f"the same {', '.join(counts)}", f"only {MM2} has {lacking}", f"segment.bytes of {POSITIONS}* differs"]


def observe(apache: Apache, ottla: Path, java: Java, home: Path, scenario: Scenario, kind: str) -> Facts:
    with single_nodes(apache, ottla, java, home, scenario.servers, scenario.policy) as sides:
        a, b = sides
        flows = [Flow(a, b, scenario), *([Flow(b, a, scenario)] if scenario.both_ways else [])]
        for flow in flows:
            flow.prepare()
        mirror = Mirror.of(kind, apache, ottla, write_file(home / "mm2.properties", sides, scenario.lines()), home / "mirror.log")
        try:
            for flow in flows:
                mirror.eventually(flow.check_arrived)
                flow.change()
            for flow in flows:
                mirror.eventually(flow.check_arrived)
                flow.commit()
            for flow in flows:
                mirror.eventually(flow.check_followed)
            mirror.eventually(partial(check_heartbeats, flows))
            mirror.stop()
        finally:
            mirror.kill()
        facts: Facts = {}
        for flow in flows:
            facts |= flow.facts()
        for side in sides:
            for name, topic in side.do("topics").items():
                facts[f"{side.alias} topics {name}"] = str({key: value for key, value in topic.items() if DEFAULT_RETENTION.get(key) != value})
            facts |= {f"{side.alias} ACLs {acl}": "present" for acl in side.do("acls")}
            facts |= {f"{side.alias} RemoteClusterUtils {name}": str(value) for name, value in side.do("upstream").items()}
        return facts


def check_heartbeats(flows: Sequence[Flow]) -> None:
    for flow in flows:
        source, target = flow.source.alias, flow.target.alias
        upstream = flow.target.do("upstream")
        wanted = {"heartbeats": [f"{source}->{target}"], f"{source}.heartbeats": [f"{target}->{source}"]}
        if upstream["heartbeats"] != wanted or upstream["hops"] != {source: 1}:
            raise Failure(f"RemoteClusterUtils finds {upstream} on {target}")


class Flow:
    """The topics of one source, and the steps of the scenario for them."""

    def __init__(self, source: Side, target: Side, scenario: Scenario) -> None:
        self.source, self.target = source, target
        self._prefix = "" if scenario.policy else f"{source.alias}."
        self._plain = Topic("plain", 3, settings=["retention.ms=86400000", "max.message.bytes=2000000", "min.insync.replicas=1"])
        self._transactions = Topic("transactions", 2, "lz4", transactional=True)
        self._compacted = Topic("compacted", 2, "zstd", COMPACTED)
        self._stamped = Topic("stamped", 1, "lz4", ["message.timestamp.type=LogAppendTime"])
        self._topics = [
            self._plain,
            self._transactions,
            self._compacted,
            self._stamped,
            *(Topic(codec, 2, codec) for codec in ("gzip", "snappy", "lz4", "zstd")),
            Topic("with.dots", 1, "gzip", ["compression.type=zstd"]),
        ]
        self._group = f"readers-of-{source.alias}"
        self._commits: dict[str, list[int]] = {}

    def prepare(self) -> None:
        for topic in [*self._topics, Topic("private", 1)]:
            self.source.create(topic)
            self.source.write(topic, 5000 if topic.compacted else 1000)
        for acl in ACLS:
            self.source.do("acl", *acl)
        self.source.wait_for_compaction(self._compacted)

    def change(self) -> None:
        """Adds a topic, partitions, records and an ACL, and changes and deletes a setting."""
        self._topics.append(Topic("late", 2, "snappy", ["retention.bytes=777000000"]))
        self.source.create(self._topics[-1])
        self._plain.partitions = 5
        self.source.do("grow", "plain", 5)
        self.source.do("configure", "plain", "retention.ms=172800000", "max.message.bytes")
        self.source.do("acl", "ALLOW", "latecomer", "DESCRIBE", "TOPIC", "LITERAL", "late")
        for topic in self._topics:
            self.source.write(topic, 1000)

    def commit(self) -> None:
        """Commits the ends of two topics, in a group that is mirrored and in one that is not."""
        for topic in (self._plain, self._transactions):
            self._commits[topic.name] = [records[-1].offset + 1 for records in self.source.read(topic.name, topic.partitions)]
            for group in (self._group, "private-readers"):
                self.source.do("commit", group, topic.name, *self._commits[topic.name])

    def check_arrived(self) -> None:
        existing = self.target.do("topics")
        for topic in self._topics:
            name = self._prefix + topic.name
            if existing.get(name, {}).get("partitions") != str(topic.partitions):
                raise Failure(f"{name} is {existing.get(name)}")
        for topic in self._topics:
            name = self._prefix + topic.name
            check_arrived(name, self.source.read(topic.name, topic.partitions), self.target.read(name, topic.partitions))

    def check_followed(self) -> None:
        plain = self.target.do("topics")[f"{self._prefix}plain"]
        if plain.get("retention.ms") != "172800000" or "max.message.bytes" in plain:
            raise Failure(f"the copy of plain is {plain}")
        if not any("latecomer" in acl and f"name={self._prefix}late," in acl for acl in self.target.do("acls")):
            raise Failure("the new ACL was not copied")
        partitions = sum(map(len, self._commits.values()))
        for offsets in (self.target.translated(self.source, self._group), self.target.committed(self._group)):
            if len(offsets) != partitions:
                raise Failure(f"{self._group} has {offsets} on {self.target.alias}")

    def facts(self) -> Facts:
        facts: Facts = {}
        alias = self.target.alias
        translations = {"translated": self.target.translated(self.source, self._group), "committed": self.target.committed(self._group)}
        for topic in self._topics:
            name = self._prefix + topic.name
            source, copy = self.source.read(topic.name, topic.partitions), self.target.read(name, topic.partitions)
            check_copy(topic, source, copy)
            # The brokers decide on the timestamps of one topic, and on the time of compaction in another.
            if topic.compacted:
                copy = [sorted({record.content.split("\t")[0]: record for record in records}.values()) for records in copy]
            rows = [[record[2 if topic is self._stamped else 1 :] for record in records] for records in copy]
            facts[f"{alias} copies {name}"] = f"{sum(map(len, rows))} records, {hashlib.sha256(str(rows).encode()).hexdigest()[:16]}"
            # Translated offsets depend on when the syncs were written, so they are checked and not compared.
            if topic.name in self._commits:
                for offsets in translations.values():
                    repeated(name, self._commits[topic.name], source, offsets, copy)
        translations |= {"private": self.target.translated(self.source, "private-readers")}
        for how, offsets in translations.items():
            facts |= {f"{alias} offsets {how} {topic}-{index}": metadata for (topic, index), (_, metadata) in offsets.items()}
        return facts
