"""The compared servers with their default settings, as one node or three."""

from __future__ import annotations

import signal
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import NamedTuple

from .. import process
from ..apache import cache_folder
from ..client_parity.wire import Unavailable
from ..default_cluster import PATIENCE_S
from ..process import Failure
from ..servers import ApacheNode, Node, OttlaNode, answers
from ..tiering.admin import Admin
from . import clusters
from .clusters import KAFKA, SYNCED, BenchCluster, ShippedApache

NULL = "null"
# Apache Kafka keeps running between the runs, so their topics must not fill the disk.
PROMPT_DELETION = ["log.segment.delete.delay.ms=100", "log.initial.task.delay.ms=100"]
# On, as by default, but not on the default ports.
OTTLA_LISTENERS = ["ottla.admin.listener=127.0.0.1:0", "ottla.schema.registry.listener=127.0.0.1:0"]


class TlsListener(NamedTuple):
    address: str
    certificate: Path


class Running(NamedTuple):
    addresses: list[str]
    pids: list[int]
    home: Path
    cluster: BenchCluster | None = None
    # These two are only for a single node.
    node: Node | None = None
    tls: TlsListener | None = None

    @property
    def is_ottla(self) -> bool:
        return isinstance(self.node, OttlaNode)

    def restart(self) -> None:
        """Shuts a single node down and starts it again, which changes `pids`."""
        if not self.node:
            raise Failure("only a single node can be restarted")
        self.node.stop(PATIENCE_S)
        self.node.start(PATIENCE_S)
        self.pids[:] = [self.node.pid]

    def delete_topics(self) -> None:
        """Deletes all but the internal topics, and waits until their directories are gone."""
        with closing(Admin(self.addresses[0], PATIENCE_S)) as admin:
            for topic in {topic for topic, _ in admin.metadata().partitions if not topic.startswith("__")}:
                admin.delete_topic(topic)
        process.wait_until(lambda: not any(self.home.glob("data-*/[!_]*-[0-9]*")), PATIENCE_S, "the topics are deleted")


@contextmanager
def started(server: str, nodes: int, ottla: Path, settings: Sequence[str] = (), has_tls: bool = False) -> Iterator[Running]:
    if nodes > 1:
        with clusters.started(server, ottla, PROMPT_DELETION if server == KAFKA else settings) as cluster:
            try:
                yield Running([it.broker for it in cluster.places.values()], cluster.pids, cluster.home, cluster)
            except (Failure, Unavailable):
                cluster.check_running()
                raise
        return
    with tempfile.TemporaryDirectory(prefix="ottla-bench-") as name:
        home, own = Path(name), [*OTTLA_LISTENERS, f"ottla.acks.all.sync={str(server == SYNCED).lower()}", *settings]
        node = ApacheNode(ShippedApache(cache_folder()), home, PROMPT_DELETION) if server == KAFKA else OttlaNode(ottla, home, own)
        tls = _add_tls_listener(node) if has_tls else None
        try:
            node.start(PATIENCE_S)
        except BaseException:
            process.end_all()
            raise
        try:
            yield Running([node.bootstrap], [node.pid], home, node=node, tls=tls)
        except (Failure, Unavailable):
            if not answers(node.bootstrap):
                raise Failure(f"the server ({node.name}) has ended or hangs. Its log ends with:{process.last_lines(node.log.read_bytes())}") from None
            raise
        finally:
            if node.is_running:
                node.kill()


def _add_tls_listener(node: Node) -> TlsListener:
    certificate, settings = clusters.set_up_tls(node.home)
    address = f"127.0.0.1:{process.free_port()}"
    lines = [it for it in node.properties.read_text().splitlines() if not it.startswith("listener.security.protocol.map=")]
    lines = [f"{it},SSL://{address}" if it.startswith(("listeners=", "advertised.listeners=")) else it for it in lines]
    node.properties.write_text("\n".join([*lines, *settings, ""]))
    return TlsListener(address, certificate)


@contextmanager
def null_broker(binary: Path, syncs: bool) -> Iterator[Running]:
    # A request blocks a worker while it waits for the disk. No load has more than 64 connections.
    options = ["--durable", "--workers", "66"] if syncs else []
    with tempfile.TemporaryDirectory(prefix="ottla-bench-") as home:
        broker = process.start([binary, "--dir", home, *options], stdout=subprocess.PIPE, text=True)
        try:
            if not (words := broker.stdout.readline().split()):
                raise Failure(f"{binary} has not started")
            yield Running(words[-1:], [broker.pid], Path(home))
        finally:
            process.end(broker, signal.SIGKILL)
