"""Three nodes of one of the compared servers, each with a plaintext and a TLS listener."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path

from .. import process
from ..apache import TOOLS, Apache, cache_folder
from ..default_cluster import IDS, Cluster, Place
from ..probes import Broker

SERVERS = KAFKA, SYNCED, UNSYNCED = "kafka", "synced", "unsynced"


class ShippedApache(Apache):
    """Apache Kafka with the heap and the collector of kafka-server-start.sh."""

    def server(self, properties: Path) -> list[str]:
        options = ["-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35"]
        # The CPU time of a compiler thread can be read only while it exists.
        options.append("-XX:-UseDynamicNumberOfCompilerThreads")
        return [*self._java(*options), TOOLS["kafka-server-start"], str(properties)]

    def shipped_tool(self, main: str, *arguments: str) -> list[str]:
        """The command line of a tool's main class, with the options of kafka-run-class.sh."""
        return [*self._java("-Xmx512M", "-XX:+UseG1GC"), main, *arguments]


class BenchCluster(Cluster):
    def __init__(self, server: str, ottla: Path, home: Path, settings: Sequence[str], directories: Sequence[int] = (1, 1, 1)) -> None:
        """`directories` has the number of log directories of each node."""
        self.certificate, tls_settings = set_up_tls(home)
        places = {}
        for id in IDS:
            broker, controller, admin, self.tls_bootstrap = (f"127.0.0.1:{process.free_port()}" for _ in range(4))
            listeners = f"PLAINTEXT://{broker},SSL://{self.tls_bootstrap}"
            own = [f"listeners={listeners},CONTROLLER://{controller}", f"advertised.listeners={listeners}"]
            own.append(log_dirs(home / f"data-{id}", directories[id - 1]))
            places[id] = Place(broker, controller, admin, home / f"data-{id}", settings=own)
        shared = [*tls_settings, "group.initial.rebalance.delay.ms=0", f"ottla.acks.all.sync={str(server == SYNCED).lower()}", *settings]
        super().__init__(ShippedApache(cache_folder()), None if server == KAFKA else ottla, home, places, shared)

    @property
    def pids(self) -> list[int]:
        return [it.pid for it in self._running.values()]

    def add_topic(self, topic: str, layout: list[list[int]]) -> None:
        """Creates a topic, and waits until each partition has acknowledged a record."""
        self.ask(IDS[0], lambda broker: broker.create_topic(topic, layout, {}))
        for index, replicas in enumerate(layout):
            self.ask(replicas[0], partial(Broker.produce, topic=topic, index=index, value=""))


def set_up_tls(home: Path) -> tuple[Path, list[str]]:
    """Creates a certificate. Returns it, and the settings that a listener named SSL needs."""
    certificate, key, keys = home / "certificate.pem", home / "key.pem", home / "node.pem"
    request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1"
    process.run([*request.split(), "-keyout", key, "-out", certificate], 60)
    keys.write_text(key.read_text() + certificate.read_text())
    return certificate, ["listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL", "ssl.keystore.type=PEM",
                         f"ssl.keystore.location={keys}"]


def log_dirs(first: Path, count: int) -> str:
    """The setting for `count` log directories, whose names begin with that of the first."""
    return f"log.dirs={first}" + "".join(f",{first}.{number}" for number in range(1, count))


def led_by(leader: int) -> list[int]:
    """The replicas of a partition with this leader."""
    return [*IDS[leader - 1:], *IDS[:leader - 1]]


@contextmanager
def started(server: str, ottla: Path, settings: Sequence[str] = (), directories: Sequence[int] = (1, 1, 1)) -> Iterator[BenchCluster]:
    with tempfile.TemporaryDirectory(prefix="ottla-bench-") as home, closing(BenchCluster(server, ottla, Path(home), settings, directories)) as cluster:
        cluster.create()
        yield cluster
    os.sync()
