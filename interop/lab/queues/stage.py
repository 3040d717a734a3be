"""Three nodes, and the clients that use their queues."""

from __future__ import annotations

import os
import signal
import subprocess
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from .. import process
from ..apache import HERE, Apache
from ..clients import librdkafka
from ..default_cluster import IDS, PATIENCE_S, Cluster, Place
from ..process import Failure

PYTHON_CLIENTS = HERE / "python" / "confluent_kafka_queue.py"
LIBRARIES = ("java", "confluent-kafka")
SETTINGS = [
    "offsets.topic.num.partitions=3",
    "share.coordinator.state.topic.num.partitions=3",
    "group.share.max.delivery.count.limit=25",
    "group.share.min.heartbeat.interval.ms=1000",
    "group.share.heartbeat.interval.ms=1000",
]


def free_address() -> str:
    return f"127.0.0.1:{process.free_port()}"


def metric(admin: str, name: str, *labels: str) -> float:
    """The sum of a node's series that have all these labels."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{admin}/metrics", timeout=60) as page:
        lines = page.read().decode().splitlines()
    return sum(float(it.split()[-1]) for it in lines if it.startswith(name + "{") and all(label in it for label in labels))


@contextmanager
def producer(python: Sequence[object], bootstrap: str, topic: str, *settings: str) -> Iterator[Callable[[Sequence[str]], None]]:
    """Gives a function that sends a record for each key. All are written when the block ends."""
    running = process.start([*python, PYTHON_CLIENTS, "produce", bootstrap, topic, "log_level=2", *settings], stdin=subprocess.PIPE, text=True)
    try:
        yield lambda keys: print(*keys, sep="\n", file=running.stdin, flush=True)
        running.communicate(timeout=PATIENCE_S)
        if running.returncode:
            raise Failure(f"the producer of {topic} ended with code {running.returncode}")
    finally:
        process.end(running, signal.SIGKILL)


class Stage:
    def __init__(self, apache: Apache, ottla: Path, work: Path) -> None:
        self.ottla, self.work, self.outage = ottla, work, work / "outage"
        places = {id: Place(free_address(), free_address(), free_address(), work / f"data-{id}") for id in IDS}
        self.cluster = Cluster(apache, ottla, work, places, SETTINGS)
        self.clients: dict[str, subprocess.Popen[bytes]] = {}
        self.python = librdkafka(apache.cache)
        self._class_path = f"{work}{os.pathsep}{apache.fetch()}/*"
        log = f"-Dlog4j2.configurationFile={HERE / 'kafka' / 'log4j2.yaml'}"
        self.java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx128m", log, "-cp", self._class_path]

    def compile(self, source: Path) -> None:
        process.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", self._class_path, "-d", self.work, source], PATIENCE_S)

    def tool(self, *args: str) -> str:
        return process.run([self.ottla, *args, "--bootstrap-server", self.cluster.bootstrap], PATIENCE_S)

    def create_topic(self, topic: str) -> None:
        self.tool("topics", "--create", "--topic", topic, "--partitions", "1", "--replication-factor", "3")

    def create_group(self, group: str, *settings: str) -> None:
        added = ",".join(["share.auto.offset.reset=earliest", *settings])
        self.tool("configs", "--alter", "--entity-type", "groups", "--entity-name", group, "--add-config", added)
        self.history(group).touch()

    def history(self, group: str) -> Path:
        return self.work / f"{group}.history"

    def start(self, name: str, argv: Sequence[object]) -> None:
        with (self.work / f"{name}.log").open("wb") as log:
            self.clients[name] = process.start(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.work)

    def join(self, name: str, topic: str, group: str, release_rate: float = 0, seed: int = 0, slow_rate: float = 0) -> None:
        """Starts a member, whose name begins with that of its library."""
        program = [*self.java, "QueueMember"] if name.startswith("java") else [*self.python, PYTHON_CLIENTS, "member"]
        self.start(name, [*program, self.cluster.bootstrap, topic, group, name, self.history(group), self.outage, release_rate, seed, slow_rate])

    def kill(self, name: str) -> None:
        process.end(self.clients.pop(name), signal.SIGKILL)

    def wait(self, condition: Callable[[], object], what: str) -> None:
        """Fails at once if a node or a client ends meanwhile."""

        def holds() -> object:
            self.cluster.check_running()
            for name, client in self.clients.items():
                if client.poll() is not None:
                    raise Failure(f"{name} ended with code {client.returncode}{process.last_lines((self.work / f'{name}.log').read_bytes())}")
            return condition()

        process.wait_until(holds, PATIENCE_S, what, 0.25)

    def wait_until_finished(self, group: str, topic: str) -> None:
        def is_finished() -> bool:
            rows = map(str.split, self.tool("share-groups", "--describe", "--group", group).splitlines())
            return any(row[:3] == [group, topic, "0"] and row[-1] == "0" for row in rows)

        self.wait(is_finished, f"{group} has no lag")

    def close(self) -> None:
        for name in list(self.clients):
            self.kill(name)
        self.cluster.close()
