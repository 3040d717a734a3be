"""Three combined nodes of either server with default timeouts, and no proxies between them."""

from __future__ import annotations

import base64
import itertools
import signal
import subprocess
import uuid
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from . import process
from .apache import Apache
from .client_parity.wire import Unavailable
from .probes import Broker, Quorum
from .process import Failure

IDS = (1, 2, 3)
# Each node leads two partitions, with each of the others as the next leader.
LAYOUT = [list(replicas) for replicas in itertools.permutations(IDS)]
# For a machine that is busy with other work.
PATIENCE_S = 180
PROPERTIES = """\
process.roles=broker,controller
node.id={id}
controller.quorum.voters={voters}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://{place.broker},CONTROLLER://{place.controller}
advertised.listeners=PLAINTEXT://{place.broker}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
log.dirs={place.data}
metadata.log.dir={metadata}
min.insync.replicas=2
ottla.admin.listener={place.admin}
"""


@dataclass(frozen=True)
class Place:
    """The addresses and the data directory of a node."""

    broker: str
    controller: str
    admin: str
    data: Path
    # The command that runs a program on the node's host. It must become that program, not start it.
    enter: Sequence[str] = ()
    # Lines of the properties file that only this node has.
    settings: Sequence[str] = ()


class Cluster:
    """Runs Ottla if `ottla` is given, and otherwise Apache Kafka."""

    def __init__(self, apache: Apache, ottla: Path | None, home: Path, places: dict[int, Place], settings: Sequence[str] = ()) -> None:
        self._apache, self._ottla, self.home, self.places = apache, ottla, home, places
        self._running: dict[int, subprocess.Popen[bytes]] = {}
        self.bootstrap = ",".join(place.broker for place in places.values())
        voters = ",".join(f"{id}@{place.controller}" for id, place in places.items())
        home.mkdir(parents=True, exist_ok=True)
        for id, place in places.items():
            text = PROPERTIES.format(id=id, voters=voters, place=place, metadata=self.metadata_directory(id))
            self.properties(id).write_text(text + "".join(f"{line}\n" for line in [*settings, *place.settings]))

    def properties(self, id: int) -> Path:
        return self.home / f"node-{id}.properties"

    def metadata_directory(self, id: int) -> Path:
        return self.home / f"metadata-{id}"

    def create(self, *format_options: str) -> None:
        """Formats and starts all nodes."""
        cluster_id = base64.urlsafe_b64encode(b"\x01" + uuid.uuid4().bytes[1:]).decode().rstrip("=")
        storage = [self._ottla, "storage"] if self._ottla else self._apache.tool("kafka-storage")
        for id, place in self.places.items():
            process.run([*place.enter, *storage, "format", "-t", cluster_id, "-c", self.properties(id), *format_options], PATIENCE_S)
        for id in IDS:
            self.start(id)
        self.wait_until_whole(PATIENCE_S)

    def start(self, id: int) -> None:
        properties = self.properties(id)
        server = [self._ottla, "server-start", properties] if self._ottla else self._apache.server(properties)
        with self._log(id).open("ab") as log:
            self._running[id] = process.start([*self.places[id].enter, *server], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def send_signal(self, id: int, number: int) -> None:
        self._running[id].send_signal(number)

    def stop(self, id: int) -> None:
        """Stops a node with SIGTERM. It must exit with code 0, or 143 as a JVM does."""
        node = self._running.pop(id)
        is_late = process.end(node, wait_s=PATIENCE_S)
        if is_late or node.returncode not in (0, 143):
            outcome = f"did not end within {PATIENCE_S} s" if is_late else f"ended with code {node.returncode}"
            raise Failure(f"node {id} {outcome} after SIGTERM{process.last_lines(self._log(id).read_bytes())}")

    def kill(self, id: int) -> None:
        process.end(self._running.pop(id), signal.SIGKILL)

    def switch_to(self, ottla: Path | None) -> None:
        """Stops all nodes cleanly, and starts Ottla or Apache Kafka on their directories."""
        for id in self._running:
            self.send_signal(id, signal.SIGTERM)
        process.wait_until(lambda: all(it.poll() is not None for it in self._running.values()), 2 * PATIENCE_S, "all nodes have stopped")
        self.close()
        self._ottla = ottla
        for id in IDS:
            self.start(id)
        self.wait_until_whole(PATIENCE_S)

    def close(self) -> None:
        for id in list(self._running):
            self.kill(id)

    def check_running(self) -> None:
        for id, running in self._running.items():
            if running.poll() is not None:
                raise Failure(f"node {id} ended with code {running.returncode}{process.last_lines(self._log(id).read_bytes())}")

    def ask[T](self, id: int, request: Callable[[Broker], T]) -> T:
        """Repeats a request to a node until it succeeds."""

        def attempt() -> tuple[T] | None:
            self.check_running()
            try:
                with closing(Broker(self.places[id].broker, 10)) as broker:
                    return (request(broker),)
            except Unavailable:
                return None

        return process.wait_until(attempt, PATIENCE_S, f"node {id} responds")[0]

    def quorum(self) -> Quorum:
        return self.ask(IDS[0], Broker.quorum)

    def create_topic(self, topic: str, settings: dict[str, str]) -> None:
        self.ask(IDS[0], lambda broker: broker.create_topic(topic, LAYOUT, settings))

        def is_known() -> bool:
            return all((topic, 0) in self.ask(id, Broker.metadata).partitions for id in IDS)

        process.wait_until(is_known, PATIENCE_S, f"all nodes know {topic}")

    def wait_until_whole(self, timeout_s: float) -> None:
        """Waits until each node reports that all are unfenced and in every ISR."""

        def is_whole(id: int) -> bool:
            brokers, partitions = self.ask(id, Broker.metadata)
            return brokers == set(IDS) and all(it.leader >= 0 and it.isr == brokers for it in partitions.values())

        process.wait_until(lambda: all(map(is_whole, IDS)), timeout_s, "all nodes are unfenced and in every ISR")

    def _log(self, id: int) -> Path:
        return self.home / f"node-{id}.log"
