"""The four secured nodes: their settings, their processes, and the built-in tools."""

from __future__ import annotations

import secrets
import signal
import socket
import subprocess
from collections.abc import Collection, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import NamedTuple

from .. import process
from ..credentials import CertificateAuthority, Login, jaas, write_properties
from ..process import Failure
from . import machine
from .waiting import PATIENCE_S, NotYet

IDS = (1, 2, 3, 4)
VOTERS = (1, 2, 3)
CLUSTER_ID = "c29hay1vZi1vdHRsYS0wMQ"
SETTINGS = {
    "controller.listener.names": "CONTROLLER",
    "inter.broker.listener.name": "PEERS",
    "listener.security.protocol.map": "CLIENTS:SASL_SSL,PEERS:SSL,CONTROLLER:SSL",
    "ssl.client.auth": "required",
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
    "listener.name.clients.scram-sha-256.sasl.jaas.config": jaas("SCRAM-SHA-256"),
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:admin;User:CN=node",
    "auto.create.topics.enable": "false",
    "min.insync.replicas": "2",
    "offsets.topic.num.partitions": "2",
    "transaction.state.log.num.partitions": "2",
    "share.coordinator.state.topic.num.partitions": "1",
    "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
    # Small sizes and short intervals, so that a light load causes every kind of background work.
    "offsets.topic.segment.bytes": str(1 << 20),
    "transaction.state.log.segment.bytes": str(1 << 20),
    "metadata.log.max.record.bytes.between.snapshots": "262144",
    "ottla.journal.bytes": str(16 << 20),
    "ottla.scrub.interval.ms": "8000",
    "connections.max.idle.ms": "120000",
    "group.initial.rebalance.delay.ms": "0",
    "group.consumer.min.session.timeout.ms": "15000",
    "group.consumer.session.timeout.ms": "15000",
    "leader.imbalance.check.interval.seconds": "20",
    "log.cleaner.backoff.ms": "3000",
    "log.cleaner.dedupe.buffer.size": str(4 << 20),
    "log.initial.task.delay.ms": "1000",
    "log.retention.check.interval.ms": "3000",
    "log.segment.delete.delay.ms": "2000",
    "remote.log.manager.task.interval.ms": "3000",
    "ottla.tiering.cache.bytes": str(8 << 20),
    "ottla.tiering.max.upload.delay.ms": "30000",
}


class Ports(NamedTuple):
    clients: int
    peers: int
    controller: int
    admin: int
    registry: int


class Node:
    def __init__(self, id: int, binary: Path, home: Path, ports: Ports, group: int | None) -> None:
        self.id, self.ports, self._binary, self._group = id, ports, binary, group
        self.data = home / f"disk-{id}" / "data"
        self.log = home / f"node-{id}.log"
        self.properties = home / f"node-{id}.properties"
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        """Starts the node, or resumes it if it is paused."""
        if self.process:
            self.process.send_signal(signal.SIGCONT)
            return
        with self.log.open("ab") as log:
            argv = [self._binary, "server-start", self.properties]
            self.process = process.start(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log, group=self._group)

    def pause(self) -> None:
        if self.process:
            self.process.send_signal(signal.SIGSTOP)

    def kill(self) -> None:
        ended, self.process = self.process, None
        if ended:
            process.end(ended, signal.SIGKILL)

    def guard(self) -> None:
        if (running := self.process) and running.poll() is not None and running is self.process:
            raise Failure(f"node {self.id} has exited with code {running.returncode}{process.last_lines(self.log.read_bytes())}")


class Cluster:
    def __init__(self, stack: ExitStack, binary: Path, home: Path, missing: Collection[str]) -> None:
        """`missing` is the result of `machine.isolate`. Closing `stack` ends the nodes and unmounts their disks."""
        self.binary, self.home, self.bucket = binary, home, home / "bucket"
        self.bucket.mkdir()
        self.nodes: dict[int, Node] = {}
        self.disks: dict[int, machine.Disk] = {}
        self.free_ports = ports = _free_ports()
        for id in IDS:
            group = None if "filter" in missing else machine.FIRST_GROUP + id
            self.nodes[id] = Node(id, binary, home, Ports(*(next(ports) for _ in Ports._fields)), group)
            if "disks" not in missing:
                self.disks[id] = stack.enter_context(closing(machine.Disk(self.nodes[id].data.parent)))
        for node in self.nodes.values():
            stack.callback(node.kill)
        # The health check reports certificates that expire within 30 days.
        self.authority = CertificateAuthority(home / "certificates", days=365)
        bootstrap = ",".join(f"127.0.0.1:{node.ports.clients}" for node in self.nodes.values())
        self.admin = Login(bootstrap, "PLAIN", "admin", secrets.token_hex(8), ca=self.authority.certificate)
        self.application = Login(bootstrap, "SCRAM-SHA-256", "application", secrets.token_hex(8), ca=self.authority.certificate)
        self.tool_settings = self.admin.write_properties(home / "admin.properties")

    def format(self, settings: dict[str, str]) -> None:
        shared = SETTINGS | self.authority.server_settings("node") | settings | {
            "controller.quorum.voters": ",".join(f"{id}@127.0.0.1:{self.nodes[id].ports.controller}" for id in VOTERS),
            "listener.name.clients.plain.sasl.jaas.config": jaas("PLAIN", user_admin=self.admin.password),
            "ottla.tiering.url": self.bucket.as_uri(),
        }
        scram = f"SCRAM-SHA-256=[name={self.application.user},password={self.application.password}]"
        for id, node in self.nodes.items():
            listeners = f"CLIENTS://127.0.0.1:{node.ports.clients},PEERS://127.0.0.1:{node.ports.peers}"
            write_properties(node.properties, shared | {
                "node.id": str(id),
                "process.roles": "broker,controller" if id in VOTERS else "broker",
                "listeners": listeners + (f",CONTROLLER://127.0.0.1:{node.ports.controller}" if id in VOTERS else ""),
                "log.dirs": str(node.data),
                "ottla.admin.listener": f"127.0.0.1:{node.ports.admin}",
                "ottla.schema.registry.listener": f"127.0.0.1:{node.ports.registry}",
            })
            process.run([self.binary, "storage", "format", "-t", CLUSTER_ID, "-c", node.properties, "--add-scram", scram], PATIENCE_S)

    def start(self) -> None:
        for node in self.nodes.values():
            node.start()

    def tool(self, name: str, *args: str, codes: Collection[int] = (0,)) -> str:
        argv = [self.binary, name, "--bootstrap-server", self.admin.bootstrap, "--command-config", self.tool_settings, *args]
        try:
            return process.run(argv, PATIENCE_S, codes=codes)
        except Failure as failure:
            raise NotYet(str(failure)) from None

    def health(self, *options: str) -> str:
        return self.tool("health", *options, codes=(0, 1, 3, 4))

    def require_healthy(self) -> None:
        report = self.health("--probe", "--timeout-ms", "15000")
        if not report.startswith("Healthy"):
            raise NotYet(report)

    def count_in_logs(self, text: str) -> int:
        return sum(node.log.read_bytes().count(text.encode()) for node in self.nodes.values())


def _free_ports() -> Iterator[int]:
    """Ports below the ephemeral range, so that no outgoing connection takes one while its node is down."""
    for port in range(20000 + secrets.randbelow(10000), 32768):
        try:
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            continue
        yield port
