"""The nodes of the sources and targets, and their security settings."""

from __future__ import annotations

import secrets
import signal
from collections.abc import Sequence
from pathlib import Path

from .. import process, servers
from ..apache import Apache
from ..credentials import CertificateAuthority, Login, jaas, write_properties

MECHANISM = "SCRAM-SHA-512"
# Less compilation and a small heap, so that a JVM starts in time on a small machine.
SMALL_JVM = {"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
START_S = 300
FILE_PROVIDER = {"config.providers": "file", "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider"}
SETTINGS = (
    "offsets.topic.num.partitions=2",
    "transaction.state.log.num.partitions=2",
    "share.coordinator.state.topic.num.partitions=2",
    "log.cleaner.backoff.ms=500",
    "log.cleaner.dedupe.buffer.size=8000000",
    # Records in message format 0 have no timestamp by which they could expire.
    "log.retention.ms=-1",
)


def apache_node(apache: Apache, home: Path) -> servers.Node:
    node = servers.ApacheNode(apache, home, SETTINGS)
    node.environment |= SMALL_JVM
    return node


def read_properties(path: Path) -> dict[str, str]:
    return dict(line.split("=", 1) for line in path.read_text().splitlines())


def configure(node: servers.Node, settings: dict[str, str]) -> None:
    write_properties(node.properties, read_properties(node.properties) | settings)


class ZooKeeper:
    """The running ZooKeeper of a release of Apache Kafka 2 or 3."""

    def __init__(self, apache: Apache, release: str, home: Path) -> None:
        self.home, self.port = home, process.free_port()
        self.java = [
            "java", *SMALL_JVM["JAVA_TOOL_OPTIONS"].split(), "-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-Dorg.slf4j.simpleLogger.log.kafka.server.ClientQuotaManager=debug", "-cp", f"{apache.fetch('zookeeper.xml', release)}/*",
        ]
        properties = write_properties(home / "zookeeper.properties", {
            "dataDir": f"{home}/zookeeper", "clientPort": str(self.port), "clientPortAddress": "127.0.0.1", "admin.enableServer": "false",
        })
        with (home / "zookeeper.log").open("ab") as log:
            self._process = process.start([*self.java, "org.apache.zookeeper.server.quorum.QuorumPeerMain", properties], stdout=log, stderr=log)

    def close(self) -> None:
        process.end(self._process, signal.SIGKILL)


class ZooKeeperBroker(servers.Node):
    name = "apache with ZooKeeper"

    def __init__(self, zookeeper: ZooKeeper, number: int, replicas: int, settings: Sequence[str]) -> None:
        super().__init__(zookeeper.home / f"node-{number}")
        self._java, listener = zookeeper.java, f"PLAINTEXT://{self.bootstrap}"
        self.properties.write_text("\n".join([
            f"broker.id={number}", f"log.dirs={self.data}", f"listeners={listener}", f"advertised.listeners={listener}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT", f"zookeeper.connect=127.0.0.1:{zookeeper.port}",
            "zookeeper.connection.timeout.ms=120000", "zookeeper.session.timeout.ms=60000", "group.initial.rebalance.delay.ms=0",
            f"offsets.topic.replication.factor={replicas}", f"transaction.state.log.replication.factor={replicas}",
            "transaction.state.log.min.isr=1", "controlled.shutdown.enable=false", *settings,
        ]))

    def format(self) -> None:
        """Does nothing, since the broker formats its directory itself."""

    def argv(self) -> list[object]:
        return [*self._java, "kafka.Kafka", self.properties]

    def close(self) -> None:
        if self._process is not None:
            self.kill()


class Security:
    """Gives nodes an authorizer, and a listener with SASL_SSL and SCRAM. Their first listener stays open for the operator."""

    def __init__(self, home: Path) -> None:
        self._ca, self._secret = CertificateAuthority(home / "ca", days=365), secrets.token_hex()
        self._addresses: dict[Path, str] = {}

    def secure(self, node: servers.Node) -> None:
        port = process.free_port()
        self._addresses[node.home] = f"127.0.0.1:{port}"
        self.add_listener(node, "SASL_SSL", port, port)
        configure(node, self._ca.server_settings(node.home.name) | FILE_PROVIDER | {
            "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer" if isinstance(node, ZooKeeperBroker)
            else "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS",
            "sasl.enabled.mechanisms": MECHANISM,
        })

    @staticmethod
    def add_listener(node: servers.Node, name: str, port: int, advertised_port: int) -> None:
        settings = read_properties(node.properties)
        settings["listeners"] += f",{name}://127.0.0.1:{port}"
        settings["advertised.listeners"] += f",{name}://127.0.0.1:{advertised_port}"
        settings["listener.security.protocol.map"] += f",{name}:SASL_SSL"
        settings[f"listener.name.{name}.{MECHANISM}.sasl.jaas.config".lower()] = jaas(MECHANISM)
        write_properties(node.properties, settings)

    def login(self, node: servers.Node, user: str) -> Login:
        return Login(self._addresses[node.home], MECHANISM, user, f"{user}-{self._secret}", ca=self._ca.certificate)
