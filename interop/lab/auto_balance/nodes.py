"""Three voters, brokers that join them, and the tools that inspect them."""

from __future__ import annotations

import base64
import json
import re
import signal
import subprocess
import uuid
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from .. import process
from ..process import Failure

VOTERS = (1, 2, 3)
# For a machine that is busy with other work.
PATIENCE_S = 240
PROPERTIES = """\
process.roles={roles}
node.id={id}
controller.quorum.voters={voters}
controller.listener.names=CONTROLLER
listeners={listeners}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
log.dirs={home}/data-{id}-a,{home}/data-{id}-b
min.insync.replicas=2
ottla.admin.listener=
"""


class Nodes:
    """Each node has two log directories."""

    def __init__(self, ottla: Path, home: Path, settings: Sequence[str]) -> None:
        self._ottla, self.home, self._settings = ottla, home, settings
        self._cluster_id = base64.urlsafe_b64encode(b"\x01" + uuid.uuid4().bytes[1:]).decode().rstrip("=")
        self._controllers = {id: _free_address() for id in VOTERS}
        self._brokers = {id: _free_address() for id in VOTERS}
        self._running: dict[int, subprocess.Popen[bytes]] = {}
        home.mkdir(parents=True)

    @property
    def bootstrap(self) -> str:
        return ",".join(self._brokers[id] for id in self._running)

    @property
    def running(self) -> list[int]:
        return sorted(self._running)

    def start(self, id: int) -> None:
        """Starts a node, and formats it first if it is new."""
        properties = self.home / f"node-{id}.properties"
        if not properties.exists():
            listeners = f"PLAINTEXT://{self._brokers.setdefault(id, _free_address())}"
            if id in VOTERS:
                listeners += f",CONTROLLER://{self._controllers[id]}"
            voters = ",".join(f"{id}@{address}" for id, address in self._controllers.items())
            roles = "broker,controller" if id in VOTERS else "broker"
            text = PROPERTIES.format(roles=roles, id=id, voters=voters, listeners=listeners, home=self.home)
            properties.write_text(text + "".join(f"{line}\n" for line in self._settings))
            process.run([self._ottla, "storage", "format", "-t", self._cluster_id, "-c", properties], PATIENCE_S)
        with (self.home / f"node-{id}.log").open("ab") as log:
            argv = [self._ottla, "server-start", properties]
            self._running[id] = process.start(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self, id: int) -> None:
        process.end(self._running.pop(id), signal.SIGKILL)

    def close(self) -> None:
        for id in self.running:
            self.kill(id)

    def tool(self, name: str, *arguments: str) -> str:
        argv = [self._ottla, name, "--bootstrap-server", self.bootstrap, *arguments]
        return str(process.run(argv, PATIENCE_S))

    def json(self, name: str, *arguments: str) -> Any:
        return json.loads(self.tool(name, *arguments, "--output", "json"))

    def wait[T](self, what: str, condition: Callable[[], T | None]) -> T:
        """Waits for a true value. A tool may fail meanwhile, since nodes are starting or have been killed."""

        def attempt() -> T | None:
            for id, node in self._running.items():
                if node.poll() is not None:
                    raise Failure(f"node {id} ended with code {node.returncode}")
            try:
                return condition()
            except Failure as failure:
                print(f"interop: while waiting until {what}: {failure}", flush=True)
                return None

        found: T = process.wait_until(attempt, PATIENCE_S, what, every_s=1)
        return found

    def configure(self, setting: str) -> None:
        self.tool("configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", setting)

    def status(self) -> Any:
        return self.json("balance", "--auto", "status")

    def moves(self) -> Any:
        return self.json("reassign-partitions", "--list")["reassignments"]

    def replicas(self, topic: str) -> list[tuple[set[int], set[int]]]:
        """The replicas and the ISR of each partition."""
        found = re.findall(r"Replicas: (\S+)\s+Isr: (\S+)", self.tool("topics", "--describe", "--topic", topic))
        return [(set(map(int, replicas.split(","))), set(map(int, isr.split(",")))) for replicas, isr in found]

    def throttles(self) -> list[str]:
        """The throttle settings of all topics and of the running brokers."""
        text = self.tool("configs", "--describe", "--entity-type", "topics")
        text += "".join(self.tool("kafka-configs.sh", "--describe", "--broker", str(id)) for id in self.running)
        return re.findall(r"^\s*(\S+\.throttled\.\S+=\S*)", text, re.MULTILINE)


def _free_address() -> str:
    return f"127.0.0.1:{process.free_port()}"
