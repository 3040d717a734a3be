"""A secured cluster of Apache Kafka 4.4 becomes Ottla node by node, and goes back, with transactions and dead letters.

Kafka 4.4's Java client writes a topic, copies it in transactions, and rejects a tenth of the copy in a share group.
"""

from __future__ import annotations

import re
import signal
import subprocess
from collections import Counter
from contextlib import ExitStack, closing
from itertools import product
from pathlib import Path

from .. import process
from ..administrator import Administrator
from ..apache import NEWEST, Apache
from ..process import Failure
from ..secure_migration import IDS, LOAD, MECHANISM, TIMEOUT_S, Load, SecureCluster
from ..table import Table

# The application's rights on all of these come from the prefix.
COPY, GROUP = f"{LOAD}-copy", f"{LOAD}-workers"
LETTERS = "dlq.load"
GROUP_SETTINGS = [
    f"errors.deadletterqueue.topic.name={LETTERS}",
    "errors.deadletterqueue.copy.record.enable=true",
    "share.auto.offset.reset=earliest",
    "share.isolation.level=read_committed",
    "share.record.lock.duration.ms=15000",
]


def run(cache: Path, ottla: Path, work: Path, table: Table) -> None:
    apache = Apache(cache, NEWEST)
    with table.row("takeover-4.4", "secured, to Ottla and back") as shown, ExitStack() as stack:
        cluster = stack.enter_context(closing(SecureCluster(apache, ottla, work)))
        cluster.start()
        admin = stack.enter_context(closing(Administrator(apache, cluster.login("admin"), work)))
        tools = Tools(ottla, cluster)
        _prepare(cluster, admin, tools)
        levels, rights = tools.levels(), admin.do("describe")
        load = stack.enter_context(closing(Load(cluster)))
        copier = stack.enter_context(closing(Program(cluster, "copy-as", LOAD, COPY, COPY)))
        worker = stack.enter_context(closing(Program(cluster, "reject", COPY, GROUP)))

        def wait_for_progress() -> None:
            stage = ", ".join(node.name for node in cluster.nodes.values())
            process.wait_until(lambda: admin.attempt("settle").get("result"), TIMEOUT_S, f"{stage}: all are in sync", every_s=1)
            commits, letters = copier.count("committed"), tools.end_offsets(LETTERS)
            load.wait_for_progress(stage)
            process.wait_until(lambda: copier.count("committed") > commits, TIMEOUT_S, f"{stage}: a commit", every_s=1)
            process.wait_until(lambda: tools.end_offsets(LETTERS) > letters + 5, TIMEOUT_S, f"{stage}: dead letters", every_s=1)

        wait_for_progress()
        for server, id in product(("ottla", "apache"), IDS):
            cluster.replace(id, server)
            wait_for_progress()
        shown.append(load.finish())
        shown.append(_check_copies(tools, worker))
        if (tools.levels(), admin.do("describe")) != (levels, rights):
            raise Failure("the feature levels, ACLs or users have changed")
        shown.append(f"metadata.version is still {levels['metadata.version']}")


def _prepare(cluster: SecureCluster, admin: Administrator, tools: Tools) -> None:
    process.wait_until(lambda: "result" in admin.attempt("topic", LOAD, 6, 3), TIMEOUT_S, "three brokers are up", every_s=1)
    admin.do("topic", COPY, 6, 3)
    accepts = "errors.deadletterqueue.group.enable=true"
    tools.run("topics", "--create", "--topic", LETTERS, "--partitions", "3", "--replication-factor", "3", "--config", accepts)
    tools.run("configs", "--alter", "--entity-type", "groups", "--entity-name", GROUP, "--add-config", ",".join(GROUP_SETTINGS))
    for user in ("application", "forbidden"):
        admin.do("user", user, MECHANISM, cluster.login(user).password)
    admin.do("acl", "ALLOW", "forbidden", "DESCRIBE", "TOPIC", "LITERAL", LOAD)
    for resource in ("TOPIC", "GROUP", "TRANSACTIONAL_ID"):
        admin.do("acl", "ALLOW", "application", "ALL", resource, "PREFIXED", LOAD)
    process.wait_until(lambda: len(admin.do("describe")) == 8, 60, "the cluster has all users and ACLs", every_s=1)


def _check_copies(tools: Tools, worker: Program) -> str:
    values = tools.consume(LOAD)
    process.wait_until(lambda: worker.values("taken") >= set(values), TIMEOUT_S, "the share group has taken all", every_s=1)
    if Counter(copies := tools.consume(COPY)) != Counter(values):
        raise Failure(f"the copy has {len(copies)} records, {len(set(copies))} different ones, of {len(values)}")
    # Apache Kafka leaves out the value of a record that it cannot read while it stops, so places identify the letters.
    rows = (line.split("\t") for line in tools.consume(COPY, "print.partition", "print.offset"))
    rejected = {(partition.split(":")[1], offset.split(":")[1]) for partition, offset, value in rows if value.endswith("0")}

    def letters() -> list[tuple[str, str]]:
        return re.findall(r"errors\.partition:(\d+),__dlq\.errors\.offset:(\d+)", "\n".join(tools.consume(LETTERS, "print.headers")))

    process.wait_until(lambda: set(letters()) >= rejected, 120, "each rejected record has a letter")
    if strange := set(found := letters()) - rejected:
        raise Failure(f"{len(strange)} accepted records have a letter, such as {min(strange)}")
    return f"each was copied once in a transaction; {len(rejected)} rejected ones have {len(found)} dead letters"


class Tools:
    """Ottla's tools, logged in as the administrator."""

    def __init__(self, ottla: Path, cluster: SecureCluster) -> None:
        self._ottla, self._connection = ottla, cluster.connection("admin")

    def run(self, name: str, *args: str) -> str:
        return str(process.run([self._ottla, name, *self._connection, *args], TIMEOUT_S))

    def levels(self) -> dict[str, str]:
        rows = [line.split() for line in self.run("features", "describe").splitlines()]
        return {row[1]: row[row.index("FinalizedVersionLevel:") + 1] for row in rows}

    def end_offsets(self, topic: str) -> int:
        return sum(int(line.rsplit(":", 1)[1]) for line in self.run("get-offsets", "--topic", topic).splitlines())

    def consume(self, topic: str, *fields: str) -> list[str]:
        committed = ["--from-beginning", "--isolation-level", "read_committed"]
        shown = [word for field in fields for word in ("--formatter-property", f"{field}=true")]
        return self.run("console-consumer", "--topic", topic, *committed, *shown, "--timeout-ms", "10000").splitlines()


class Program:
    """A program in interop/java that runs as the application, and prints its events."""

    def __init__(self, cluster: SecureCluster, name: str, *args: str) -> None:
        self._output, self._log = cluster.work / f"{name}.out", cluster.work / f"{name}.log"
        properties = cluster.login("application").write_properties(cluster.work / f"{name}.properties")
        argv = cluster.apache.program(name, properties, *args, options=["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"])
        with self._output.open("wb") as out, self._log.open("wb") as log:
            self._process = process.start(argv, stdin=subprocess.PIPE, stdout=out, stderr=log)

    def close(self) -> None:
        process.end(self._process, signal.SIGKILL)

    def _events(self, kind: str) -> list[list[str]]:
        if self._process.poll() is not None:
            raise Failure(f"{self._output.stem} has ended{process.last_lines(self._log.read_bytes())}")
        lines = (line.split() for line in self._output.read_text().split("\n")[:-1])
        return [words for words in lines if kind in words]

    def count(self, kind: str) -> int:
        return len(self._events(kind))

    def values(self, kind: str) -> set[str]:
        return {words[-1] for words in self._events(kind)}
