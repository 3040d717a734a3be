"""Three combined nodes with TLS, SCRAM, ACLs, a schema registry and a backup, and the ways to reach them."""

from __future__ import annotations

import base64
import http.client
import json
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from .. import process, servers
from ..credentials import CertificateAuthority, Login, jaas, write_properties
from ..default_cluster import IDS, PATIENCE_S
from ..process import Failure
from ..schema_registry.rest import TIMEOUT_S, Exchange
from ..tiering.stores import Store

MECHANISM, ADMIN = "SCRAM-SHA-512", "admin"
SETTINGS = {
    "process.roles": "broker,controller",
    "controller.listener.names": "CONTROLLER",
    "inter.broker.listener.name": "CLIENT",
    "listener.security.protocol.map": "CLIENT:SASL_SSL,CONTROLLER:SSL",
    "listener.name.controller.ssl.client.auth": "required",
    "sasl.enabled.mechanisms": MECHANISM,
    "sasl.mechanism.inter.broker.protocol": MECHANISM,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": f"User:{ADMIN};User:CN=node",
    "auto.create.topics.enable": "false",
    "min.insync.replicas": "2",
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": "3",
    "transaction.state.log.num.partitions": "3",
    "rlmm.config.remote.log.metadata.topic.num.partitions": "3",
    "remote.log.manager.task.interval.ms": "1000",
    "log.retention.check.interval.ms": "1000",
    "log.initial.task.delay.ms": "0",
    "ottla.backup.enable": "true",
    "ottla.tiering.max.upload.delay.ms": "10000",
}


def password(user: str) -> str:
    return f"{user}-secret"


class Cluster:
    def __init__(self, ottla: Path, home: Path, store: Store) -> None:
        # The binary whose tools are used. Each node keeps its own until it is replaced.
        self.tools, self.home = ottla, home
        # `ottla health` reports certificates that expire soon.
        self.authority = CertificateAuthority(home / "tls", days=365)
        self._brokers, controllers, self._registries = ({id: f"127.0.0.1:{process.free_port()}" for id in IDS} for _ in range(3))
        self.bootstrap = ",".join(self._brokers.values())
        shared = SETTINGS | self.authority.server_settings("node") | dict(line.split("=", 1) for line in store.settings()) | {
            "controller.quorum.voters": ",".join(f"{id}@{address}" for id, address in controllers.items()),
            f"listener.name.client.{MECHANISM.lower()}.sasl.jaas.config": jaas(MECHANISM, username=ADMIN, password=password(ADMIN)),
        }
        for id, broker in self._brokers.items():
            write_properties(self.properties(id), shared | {
                "node.id": str(id),
                "log.dirs": str(self.data(id)),
                "listeners": f"CLIENT://{broker},CONTROLLER://{controllers[id]}",
                "advertised.listeners": f"CLIENT://{broker}",
                "ottla.schema.registry.listener": self._registries[id],
                "ottla.admin.listener": f"127.0.0.1:{process.free_port()}",
            })
        self._running: dict[int, servers.Node] = {}

    def properties(self, id: int) -> Path:
        return self.home / f"node-{id}" / "node-1.properties"

    def data(self, id: int) -> Path:
        return self.home / f"node-{id}" / "data-1"

    @contextmanager
    def created(self) -> Iterator[Cluster]:
        cluster_id = process.run([self.tools, "storage", "random-uuid"], PATIENCE_S).strip()
        admin = f"{MECHANISM}=[name={ADMIN},password={password(ADMIN)}]"
        for id in IDS:
            process.run([self.tools, "storage", "format", "-t", cluster_id, "-c", self.properties(id), "--add-scram", admin], PATIENCE_S)
        try:
            # Voters wait for each other.
            with ThreadPoolExecutor() as pool:
                list(pool.map(lambda id: self.start(id, self.tools), IDS))
            self.await_health()
            yield self
        finally:
            while self._running:
                self._running.popitem()[1].kill()

    def start(self, id: int, ottla: Path) -> None:
        node = self._running[id] = servers.OttlaNode(ottla, self.data(id).parent)
        node.tls = self.authority.client_context()
        node.start(PATIENCE_S)

    def stop(self, id: int) -> None:
        self._running.pop(id).stop(PATIENCE_S)

    def attempt(self, *arguments: str | Path, user: str = ADMIN, stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Runs a tool, and appends its output to tools.log."""
        login = Login(self.bootstrap, MECHANISM, user, password(user), ca=self.authority.certificate)
        settings = login.write_properties(self.home / f"{user}.properties")
        argv = [self.tools, *arguments, "--bootstrap-server", self.bootstrap, "--command-config", settings]
        try:
            result = subprocess.run(argv, input=stdin, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        except subprocess.TimeoutExpired as late:
            raise Failure(f"{process.describe(argv)} did not end within {PATIENCE_S} s{process.last_lines(late.stderr)}") from None
        with (self.home / "tools.log").open("a") as log:
            log.write(f"$ {process.describe(argv)}\n{result.stdout}{result.stderr}exit code {result.returncode}\n")
        return result

    def tool(self, *arguments: str | Path, user: str = ADMIN) -> str:
        result = self.attempt(*arguments, user=user)
        if result.returncode:
            raise Failure(f"{process.describe(result.args)} ended with code {result.returncode}{process.last_lines(result.stdout + result.stderr)}")
        return result.stdout

    def await_health(self, *question: str) -> Any:
        """Waits until the cluster is healthy or the answer to the question is yes, and returns the report."""

        def report() -> Any:
            result = self.attempt("health", *question, "--output=json", "--timeout-ms=20000")
            return None if result.returncode else json.loads(result.stdout)

        return process.wait_until(report, PATIENCE_S, f"{' '.join(['health', *question])} exits with 0 in {self.home / 'tools.log'}", 1)

    def registry(self, id: int, user: str, path: str, body: Any = None) -> Exchange:
        """Sends a GET, or a POST if there is a body, and repeats it while the node's registry is unavailable."""
        method, text = ("GET", None) if body is None else ("POST", json.dumps(body))
        request = f"{method} {path} by {user} on node {id}"
        headers = {"Content-Type": "application/json", "Authorization": f"Basic {base64.b64encode(f'{user}:{password(user)}'.encode()).decode()}"}
        exchanges: list[Exchange] = []

        def is_answered() -> bool:
            try:
                with closing(http.client.HTTPSConnection(self._registries[id], timeout=TIMEOUT_S, context=self.authority.client_context())) as https:
                    https.request(method, path, text, headers)
                    response = https.getresponse()
                    exchanges.append(Exchange(request, response.status, response.read().decode()))
            except (OSError, http.client.HTTPException) as error:
                exchanges.append(Exchange(request, 0, repr(error)))
            return not exchanges[-1].is_unavailable

        try:
            process.wait_until(is_answered, PATIENCE_S, "the registry answers", 0.5)
        except Failure as failure:
            raise Failure(f"{failure}: {exchanges[-1]}") from None
        return exchanges[-1]
