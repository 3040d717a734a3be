"""The sources and targets of the migrations. Each is one broker."""

from __future__ import annotations

import secrets
import signal
import subprocess
from collections.abc import Sequence
from pathlib import Path

from .. import process, servers
from ..apache import Apache
from ..credentials import CertificateAuthority, Login, jaas, write_properties

MECHANISM = "SCRAM-SHA-512"
# Less compilation and a small heap, so that a JVM starts in time on a small machine.
SMALL_JVM = {"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
SETTINGS = (
    "offsets.topic.num.partitions=2",
    "transaction.state.log.num.partitions=2",
    "log.cleaner.backoff.ms=500",
    "log.cleaner.dedupe.buffer.size=8000000",
    # Records in message format 0 have no timestamp by which they could expire.
    "log.retention.ms=-1",
)


def apache_node(apache: Apache, home: Path) -> servers.Node:
    node = servers.ApacheNode(apache, home, SETTINGS)
    node.environment |= SMALL_JVM
    return node


class ZooKeeperBroker:
    """A broker of Apache Kafka 2 or 3, and its ZooKeeper."""

    def __init__(self, libs: Path, home: Path) -> None:
        self._libs, self._home = libs, home
        self.bootstrap, self._port = f"127.0.0.1:{process.free_port()}", process.free_port()
        self._running: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, *more: str) -> None:
        """Starts the broker with further settings. One that runs is stopped first."""
        if "zookeeper" not in self._running:
            self._start("zookeeper", "org.apache.zookeeper.server.quorum.QuorumPeerMain", [
                f"dataDir={self._home}/zookeeper", f"clientPort={self._port}", "clientPortAddress=127.0.0.1", "admin.enableServer=false",
            ])
        if "broker" in self._running:
            process.end(self._running.pop("broker"), wait_s=120)
        self._start("broker", "kafka.Kafka", [
            "broker.id=1", f"log.dirs={self._home}/data", f"listeners=PLAINTEXT://{self.bootstrap}",
            f"zookeeper.connect=127.0.0.1:{self._port}", "zookeeper.connection.timeout.ms=120000", "group.initial.rebalance.delay.ms=0",
            "offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
            *SETTINGS, *more,
        ])
        process.wait_until(lambda: servers.answers(self.bootstrap), 180, "the broker with ZooKeeper answers")

    def kill(self) -> None:
        while self._running:
            process.end(self._running.popitem()[1], signal.SIGKILL)

    def _start(self, name: str, program: str, settings: Sequence[str]) -> None:
        properties = write_properties(self._home / f"{name}.properties", dict(line.split("=", 1) for line in settings))
        argv = ["java", *SMALL_JVM["JAVA_TOOL_OPTIONS"].split(), "-Xmx512m", "-cp", f"{self._libs}/*", program, properties]
        with (self._home / f"{name}.log").open("ab") as log:
            self._running[name] = process.start(argv, stdout=log, stderr=log)


class Security:
    """Gives nodes an authorizer, and a listener with SASL_SSL and SCRAM. Their first listener stays open for the operator."""

    def __init__(self, home: Path) -> None:
        self._ca, self._secret = CertificateAuthority(home / "ca"), secrets.token_hex()
        self._addresses: dict[Path, str] = {}

    def secure(self, node: servers.Node) -> None:
        address = self._addresses[node.home] = f"127.0.0.1:{process.free_port()}"
        settings = dict(line.split("=", 1) for line in node.properties.read_text().splitlines())
        for key in ("listeners", "advertised.listeners"):
            settings[key] += f",SASL_SSL://{address}"
        settings["listener.security.protocol.map"] += ",SASL_SSL:SASL_SSL"
        write_properties(node.properties, settings | self._ca.server_settings(node.home.name) | {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS",
            "sasl.enabled.mechanisms": MECHANISM,
            f"listener.name.sasl_ssl.{MECHANISM.lower()}.sasl.jaas.config": jaas(MECHANISM),
            "config.providers": "file",
            "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
        })

    def login(self, node: servers.Node, user: str) -> Login:
        return Login(self._addresses[node.home], MECHANISM, user, f"{user}-{self._secret}", ca=self._ca.certificate)
