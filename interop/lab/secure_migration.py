"""A secured cluster of Apache Kafka is replaced by Ottla node by node, on the same files, and back.

All listeners have SASL_SSL. An application writes and reads meanwhile, and a forbidden user keeps trying to do the same.
"""

from __future__ import annotations

import base64
import secrets
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace
from pathlib import Path

from . import process, servers
from .administrator import Administrator
from .apache import Apache
from .credentials import CertificateAuthority, Login, jaas, write_properties
from .process import Failure
from .table import Table

IDS = (1, 2, 3)
MECHANISM = "SCRAM-SHA-512"
# The topic of the application, and that of the checks after each replacement.
LOAD, PROBES = "load", "probes"
# Ten seconds' worth of a quota may be sent at once; the probe is a fifth more.
QUOTA, PROBE_BYTES = 10_000, 120_000
TIMEOUT_S = 240


def run(apache: Apache, ottla: Path | None, work: Path, table: Table) -> None:
    row = table.row("secure-migration", "apache, node by node to ottla and back")
    with row as shown, closing(SecureCluster(apache, ottla, work)) as cluster:
        cluster.start()
        with closing(Administrator(apache, cluster.login("admin"), work)) as admin:
            shown.append(migrate(cluster, admin))


def migrate(cluster: SecureCluster, admin: Administrator) -> str:
    process.wait_until(lambda: "result" in admin.attempt("topic", LOAD, 6, 3), TIMEOUT_S, "three brokers are up", every_s=1)
    admin.do("topic", PROBES, 3, 3)
    for user in ("application", "forbidden"):
        admin.do("user", user, MECHANISM, cluster.login(user).password)
    admin.do("acl", "ALLOW", "*", "ALL", "TOPIC", "LITERAL", LOAD)
    admin.do("acl", "ALLOW", "application", "READ", "GROUP", "PREFIXED", LOAD)
    for operation in ("READ", "WRITE"):
        admin.do("acl", "DENY", "forbidden", operation, "TOPIC", "LITERAL", LOAD)
    admin.do("quota", "user", "application", "consumer_byte_rate", 5_000_000)
    admin.do("quota", "client-id", "reports", "request_percentage", 12.5)
    admin.do("quota", "ip", "127.0.0.1", "connection_creation_rate", 1000)
    limited: list[str] = []
    expected = add_limited_user(cluster, admin, limited, "made-by-apache", 14)

    with closing(Load(cluster)) as load:
        check(cluster, admin, load, expected, limited, IDS[0])
        for server in ("ottla", "apache"):
            for id in IDS:
                cluster.replace(id, server)
                check(cluster, admin, load, expected, limited, id)
            if server == "ottla":
                before = expected
                expected = add_limited_user(cluster, admin, limited, "made-by-ottla", len(before) + 3)
                if lost := set(before) - set(expected):
                    raise Failure(f"a new user has displaced {sorted(lost)}")
        return f"{load.finish()}; {len(expected)} ACLs, users and quotas were kept and enforced"


def add_limited_user(cluster: SecureCluster, admin: Administrator, users: list[str], user: str, total: int) -> list[str]:
    """Adds a user with an ACL and a quota. Returns all ACLs, users and quotas, of which there must be `total`."""
    admin.do("user", user, MECHANISM, cluster.login(user).password)
    admin.do("acl", "ALLOW", user, "WRITE", "TOPIC", "LITERAL", PROBES)
    admin.do("quota", "user", user, "producer_byte_rate", QUOTA)
    users.append(user)

    def described() -> list[str]:
        lines = admin.do("describe")
        return lines if len(lines) == total else []

    return process.wait_until(described, 60, f"the cluster has {total} ACLs, users and quotas", every_s=1)


def check(cluster: SecureCluster, admin: Administrator, load: Load, expected: list[str], limited: list[str], id: int) -> None:
    """Waits until node `id` leads its partitions again, then checks what it allows and refuses."""
    stage = ", ".join(node.name for node in cluster.nodes.values())
    process.wait_until(lambda: admin.attempt("settle").get("result"), TIMEOUT_S, f"{stage}: all replicas are in sync", every_s=1)
    load.wait_for_progress(stage)
    if (found := admin.do("describe")) != expected:
        raise Failure(f"{stage}: the ACLs, users or quotas differ in {sorted(set(found) ^ set(expected))}")
    partition = admin.do("leaders", PROBES).index(id)

    def send(login: Login) -> dict:
        properties = replace(login, bootstrap=cluster.nodes[id].bootstrap).write_properties(cluster.work / "probe.properties")
        return admin.attempt("send", properties, PROBES, partition, PROBE_BYTES)

    for user in limited:
        answer = send(cluster.login(user))
        if "error" in answer or not float(answer["result"]) > 0:
            raise Failure(f"{stage}: node {id} must accept and throttle {user}: {answer}")
    for login, refusal in (
        (replace(cluster.login(limited[0]), password="wrong"), "SaslAuthenticationException"),
        (cluster.login("application"), "TopicAuthorizationException"),
    ):
        if refusal not in (answer := send(login)).get("error", ""):
            raise Failure(f"{stage}: node {id} must answer {login.user} with a {refusal}: {answer}")


class SecureCluster:
    """Three combined nodes. Controllers use PLAIN, since SCRAM credentials come from the log that they replicate."""

    def __init__(self, apache: Apache, ottla: Path | None, work: Path) -> None:
        self.apache, self.work, self._ottla = apache, work, ottla
        self.nodes: dict[int, servers.Node] = {}
        self._ca, self._secret = CertificateAuthority(work / "ca"), secrets.token_hex()
        self._ports = {id: {name: process.free_port() for name in ("CLIENT", "BROKER", "CONTROLLER")} for id in IDS}

    def login(self, user: str) -> Login:
        brokers = ",".join(f"127.0.0.1:{ports['CLIENT']}" for ports in self._ports.values())
        return Login(brokers, MECHANISM, user, f"{user}-{self._secret}", ca=self._ca.certificate)

    def connection(self, user: str) -> list[object]:
        """The options with which a tool connects as `user`."""
        login = self.login(user)
        return ["--bootstrap-server", login.bootstrap, "--command-config", login.write_properties(self.work / f"{user}-tool.properties")]

    def start(self) -> None:
        cluster_id = base64.urlsafe_b64encode(b"\x01" + secrets.token_bytes(15)).decode().rstrip("=")
        format = ["format", "-t", cluster_id]
        for user in ("node", "admin"):
            format += ["--add-scram", f"{MECHANISM}=[name={user},password={self.login(user).password}]"]
        for id in IDS:
            home = self.work / f"node-{id}"
            properties = write_properties(home / "node-1.properties", self._settings(id, home))
            process.run(self.apache.tool("kafka-storage", *format, "-c", properties), TIMEOUT_S)
            self.nodes[id] = self._node("apache", home)
        # Voters wait for each other.
        with ThreadPoolExecutor(len(IDS)) as pool:
            list(pool.map(lambda node: node.start(TIMEOUT_S), self.nodes.values()))

    def replace(self, id: int, server: str) -> None:
        if server == "ottla":
            process.run([self._ottla, "check", self.nodes[id].properties, *self.connection("admin")], TIMEOUT_S)
        self.nodes[id].stop(TIMEOUT_S)
        self.nodes[id] = self._node(server, self.nodes[id].home)
        self.nodes[id].start(TIMEOUT_S)

    def close(self) -> None:
        for node in self.nodes.values():
            if node._process is not None:
                node.kill()

    def _node(self, server: str, home: Path) -> servers.Node:
        node = servers.ApacheNode(self.apache, home) if server == "apache" else servers.OttlaNode(self._ottla, home)
        node.tls = self._ca.client_context()
        if server == "apache":
            # Less compilation, so that three JVMs start in time on a small machine.
            node.environment["JAVA_TOOL_OPTIONS"] = "-XX:TieredStopAtLevel=1"
        return node

    def _settings(self, id: int, home: Path) -> dict[str, str]:
        listeners = ",".join(f"{name}://127.0.0.1:{port}" for name, port in self._ports[id].items())
        password, scram = self.login("node").password, MECHANISM.lower()
        return {
            "process.roles": "broker,controller",
            "node.id": str(id),
            "log.dirs": str(home / "data-1"),
            "controller.quorum.voters": ",".join(f"{id}@127.0.0.1:{ports['CONTROLLER']}" for id, ports in self._ports.items()),
            "controller.listener.names": "CONTROLLER",
            "listeners": listeners,
            "advertised.listeners": listeners,
            "listener.security.protocol.map": "CLIENT:SASL_SSL,BROKER:SASL_SSL,CONTROLLER:SASL_SSL",
            "inter.broker.listener.name": "BROKER",
            "min.insync.replicas": "2",
            "offsets.topic.num.partitions": "3",
            "transaction.state.log.num.partitions": "3",
            "share.coordinator.state.topic.num.partitions": "3",
            "group.initial.rebalance.delay.ms": "0",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:admin;User:node",
            **self._ca.server_settings(f"node-{id}"),
            "sasl.enabled.mechanisms": MECHANISM,
            "sasl.mechanism.inter.broker.protocol": MECHANISM,
            "sasl.mechanism.controller.protocol": "PLAIN",
            f"listener.name.client.{scram}.sasl.jaas.config": jaas(MECHANISM),
            f"listener.name.broker.{scram}.sasl.jaas.config": jaas(MECHANISM, username="node", password=password),
            "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
            "listener.name.controller.plain.sasl.jaas.config": jaas("PLAIN", username="node", password=password, user_node=password),
        }


class Load:
    """The application and the forbidden user. java/GuardedLoad.java lists the events that they report."""

    def __init__(self, cluster: SecureCluster) -> None:
        work = cluster.work
        self._output, self._log = work / "load.out", work / "load.log"
        files = [cluster.login(user).write_properties(work / f"{user}.properties") for user in ("application", "forbidden")]
        argv = cluster.apache.program("guarded-load", *files, LOAD, options=["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"])
        with self._output.open("wb") as out, self._log.open("wb") as log:
            self._process = process.start(argv, stdin=subprocess.PIPE, stdout=out, stderr=log)

    def close(self) -> None:
        process.end(self._process, signal.SIGKILL)

    def _events(self) -> dict[str, list[str]]:
        events: dict[str, list[str]] = {kind: [] for kind in ("acked", "read", "stored", "write-refused", "read-refused", "fault")}
        for line in self._output.read_text().split("\n")[:-1]:
            kind, _, detail = line.partition(" ")
            events[kind].append(detail)
        if events["fault"]:
            raise Failure(f"the load reports: {events['fault'][0]}")
        if self._process.poll():
            raise Failure(f"the load has failed{process.last_lines(self._log.read_bytes())}")
        return events

    def wait_for_progress(self, stage: str) -> None:
        """Waits for new records, and until every partition has refused the forbidden user again."""
        seen = self._events()

        def has_advanced() -> bool:
            new = {kind: set(details[len(seen[kind]):]) for kind, details in self._events().items()}
            return len(new["acked"] & new["read"]) >= 50 and len(new["write-refused"]) == len(new["read-refused"]) == 6

        process.wait_until(has_advanced, TIMEOUT_S, f"{stage}: the application goes on, and the forbidden user is refused", every_s=1)

    def finish(self) -> str:
        try:
            self._process.communicate(timeout=TIMEOUT_S)
        except subprocess.TimeoutExpired:
            raise Failure(f"the load does not end{process.last_lines(self._log.read_bytes())}") from None
        events = self._events()
        acked, stored = events["acked"], events["stored"]
        if sorted(stored) != sorted(acked):
            raise Failure(f"{len(acked)} records were acknowledged, {len(stored)} are stored, {len(set(acked) - set(stored))} are lost")
        if missing := set(acked) - set(events["read"]):
            raise Failure(f"{len(missing)} of {len(acked)} records never reached the group, such as {min(missing)}")
        refused = len(events["write-refused"]) + len(events["read-refused"])
        return f"{len(acked)} records are stored once and were read; all {refused} forbidden requests were refused"
