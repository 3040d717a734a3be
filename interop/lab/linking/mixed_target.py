"""A broker of Apache Kafka in the target cluster, which would accept writes to copies: no link is created, and none copies."""

from __future__ import annotations

import time
from contextlib import closing
from pathlib import Path

from .. import process, servers
from ..apache import NEWEST, Apache
from ..cluster import Cluster
from ..mirroring.sides import Java, Side, Topic
from ..process import Failure
from ..table import Table
from .clusters import SMALL_JVM
from .link import STEP, Link, require_equal

MEMBERS = [("ottla", "broker,controller"), ("apache", "broker")]


def run(apache: Apache, ottla: Path, work: Path, table: Table) -> None:
    with table.row("link-mixed-target", f"Apache Kafka {NEWEST} in the target") as shown:
        cluster = Cluster(Apache(apache.cache, NEWEST), ottla, work / "target", MEMBERS, settings=[])
        own, foreign = cluster.nodes.values()
        foreign.environment |= SMALL_JVM
        with cluster, process.lowered_on_exit(servers.OttlaNode(ottla, work / "source")) as node, closing(Java(apache, work)) as java:
            source, target = Side(java, "source", node.bootstrap, work), Side(java, "target", own.bootstrap, work)
            link = Link(ottla, own.bootstrap, work, {"bootstrap.servers": node.bootstrap})
            _check(link, source, target, foreign)
        shown.append("the link was refused, waited while the broker was back, and caught up after it had left")


def _check(link: Link, source: Side, target: Side, foreign: servers.Node) -> None:
    old, new = Topic("old", 2), Topic("new", 1)
    source.create(old)
    source.write(old, STEP)
    link.refuses("broker 2", "--create", "--mirror-config", link.file)
    if topics := target.do("ranges"):
        raise Failure(f"the refused link has left {sorted(topics)}")
    foreign.stop()
    link.create()
    link.catch_up(source)

    foreign.start(180)
    link.wait_for_text("Broker 2 runs Apache Kafka")
    # A fetch that began before the broker joined may still bring records.
    time.sleep(2)
    before = target.do("ranges")
    source.create(new)
    for topic in (old, new):
        source.write(topic, STEP)
    time.sleep(5)
    if (after := target.do("ranges")) != before:
        raise Failure(f"the link has copied beside Apache Kafka: {before} became {after}")
    if (lag := link.topics()["old"]["lag"]) == 0:
        raise Failure(f"the waiting copy has the lag {lag}")
    for action in ("--promote", "--stop"):
        link.refuses("broker 2", action, "--execute")

    foreign.stop()
    link.catch_up(source)
    link.do("--promote", "--execute")
    require_equal("the target's records", *(side.do("dump", "read_uncommitted", "old", "new") for side in (target, source)))
