"""Links in both directions between the cluster and a single node that stays on the old release."""

from __future__ import annotations

from pathlib import Path

from .. import process
from ..credentials import Login, write_properties
from ..default_cluster import PATIENCE_S
from ..servers import OttlaNode
from . import load
from .contents import PARTITIONS, Contents
from .load import COMPACTED, Client, Record, check_equal
from .nodes import ADMIN, MECHANISM, Cluster, password

# The cluster copies this topic and this group from the peer. The peer copies COMPACTED.
LINKED, READERS = "shipments", "couriers"
SETTINGS = ["config.providers=file", "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
            "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"]


class Peer(OttlaNode):
    def __init__(self, ottla: Path, home: Path, cluster: Cluster) -> None:
        super().__init__(ottla, home, SETTINGS)
        self._cluster = cluster

    def link(self) -> None:
        self._tool("topics", "--create", "--topic", LINKED, f"--partitions={PARTITIONS}")
        secrets = write_properties(self.home / "secrets", {"password": password(ADMIN)})
        login = Login(self._cluster.bootstrap, MECHANISM, ADMIN, f"${{file:{secrets}:password}}", ca=self._cluster.authority.certificate)
        for tool, source, topic in [(self._cluster.tool, Login(self.bootstrap), LINKED), (self._tool, login, COMPACTED)]:
            file = source.write_properties(self.home / f"{topic}.link")
            file.write_text(f"{file.read_text()}topics.include={topic}\ntopics.exclude=_.*\nacls.include=\nsync.interval.ms=1000\n")
            tool("cluster-mirrors", "--create", "--mirror", topic, "--mirror-config", file)

    def writer(self, name: str) -> Client:
        return Client(self, name, "transact", "0", LINKED)

    def await_copy(self, writer: Client) -> None:
        """Waits until the cluster has copied records that are written after now."""
        writer.await_progress()
        _await_records(self._cluster, LINKED, writer.records())

    def finish(self, writer: Client, held: Contents) -> None:
        """Adds the writer's records and a new commit of READERS to `held`. Both copies must become equal to their sources."""
        held.records += writer.finish()
        targets: dict[str, load.Target] = {LINKED: self._cluster, COMPACTED: self}
        for topic, target in targets.items():
            written = [it for it in held.records if it.topic == topic]
            _await_records(target, topic, written)
            check_equal(f"the link's copy of {topic}", load.read(target, [topic]), written)
        self._tool("kafka-consumer-groups.sh", "--reset-offsets", "--group", READERS, "--topic", LINKED, "--to-latest", "--execute")
        held.groups[READERS] = [f"{READERS} {it.replace(':', ' ')}" for it in self._tool("get-offsets", "--topic", LINKED).splitlines()]

        def has_offsets() -> bool:
            shown = " ".join(self._cluster.attempt("consumer-groups", "--describe", "--group", READERS).stdout.split())
            return all(f"{it} " in shown for it in held.groups[READERS])

        process.wait_until(has_offsets, PATIENCE_S, f"the link has copied the offsets of {READERS}", 1)

    def _tool(self, *arguments: str | Path) -> str:
        return process.run([self._binary, *arguments, "--bootstrap-server", self.bootstrap], PATIENCE_S)


def _await_records(target: load.Target, topic: str, records: list[Record]) -> None:
    process.wait_until(lambda: set(load.read(target, [topic])) >= set(records), PATIENCE_S, f"the link has copied {topic}", 1)
