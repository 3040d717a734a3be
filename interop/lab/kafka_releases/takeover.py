"""A cluster of each supported Apache Kafka release becomes Ottla node by node, and goes back, under transactional load."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path

from .. import process, servers
from ..apache import NEWEST, Apache
from ..cluster import Cluster
from ..process import Failure
from ..table import Table
from ..upgrade import Upgrade
from . import secured

MEMBERS = [("apache", "broker,controller")] * 3
SETTINGS = ["min.insync.replicas=2"]
# With a transaction coordinator of Apache Kafka, librdkafka can hang in `send_offsets_to_transaction`:
# https://github.com/confluentinc/librdkafka/issues/5511
COPIERS = ("java",)
# The scenario of each release; `None` is the suite's own.
RELEASES = {"takeover-3.9": "3.9.2", "takeover-4.3": None, "takeover-4.4": NEWEST}


def run(name: str, clients: Apache, ottla: Path, work: Path, table: Table) -> None:
    if RELEASES[name] == NEWEST:
        return secured.run(clients.cache, ottla, work, table)
    apache = Apache(clients.cache, RELEASES[name])
    rounds: list[Callable[[Path], servers.Node]] = [partial(servers.OttlaNode, ottla), partial(servers.ApacheNode, apache)]
    with table.row(name, "to Ottla and back") as shown, Cluster(apache, ottla, work, MEMBERS, replicas=3, settings=SETTINGS) as cluster:
        before = _levels(cluster, ottla)
        for node in cluster.nodes.values():
            process.run([ottla, "check", node.properties, "--bootstrap-server", node.bootstrap], 120)
        shown.append(Upgrade(clients, cluster, ottla, work, COPIERS).run(rounds))
        if (after := _levels(cluster, ottla)) != before:
            raise Failure(f"the feature levels have changed from {before} to {after}")
        shown.append(f"metadata.version is still {after['metadata.version']}")


def _levels(cluster: Cluster, ottla: Path) -> dict[str, str]:
    """The finalized level of each feature."""
    text = process.run([ottla, "features", "--bootstrap-server", ",".join(cluster.brokers), "describe"], 120)
    rows = [line.split() for line in text.splitlines()]
    return {row[1]: row[row.index("FinalizedVersionLevel:") + 1] for row in rows}
