"""Sends the same generated requests to Apache Kafka 4.4 and to Ottla, and compares the answers."""

from __future__ import annotations

import random
from collections.abc import Callable
from pathlib import Path

from .. import process, schemas, servers
from ..apache import NEWEST, Apache
from ..process import Failure
from ..table import Table
from . import admin_requests, group_requests
from .target import CLUSTER_ID, Answers, Target

PLAIN_USERS = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";'
SETTINGS = [
    "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN",
    f"listener.name.users.plain.sasl.jaas.config={PLAIN_USERS}",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "group.streams.max.size=3",
    "group.streams.initial.rebalance.delay.ms=0",
    "group.streams.assignment.interval.ms=0",
    "group.consumer.assignment.interval.ms=0",
    "group.consumer.assignor.offload.enable=false",
]
SUBJECTS: dict[str, Callable[[Target, random.Random], Answers]] = {
    "formatted features and users": admin_requests.formatted,
    "ApiVersions": admin_requests.api_versions,
    "UnregisterController": admin_requests.unregister_controller,
    "hosts of ACLs": admin_requests.acl_hosts,
    "clients in address ranges": admin_requests.acl_matches,
    "settings": admin_requests.settings,
    "limits": admin_requests.limits,
    "streams groups": group_requests.streams,
    "preferred assignors": group_requests.assignors,
    "TxnOffsetCommit": group_requests.transactional_offsets,
    "DeleteGroups": group_requests.deletions,
}


def run(cache: Path, ottla: Path, work: Path, seed: int, table: Table) -> None:
    apache = Apache(cache, NEWEST)
    answers = []
    with table.row("answers-4.4", "ask both") as shown:
        schemas.extract(apache)
        for node in (servers.ApacheNode(apache, work / "apache", SETTINGS), servers.OttlaNode(ottla, work / "ottla", SETTINGS)):
            target = _prepare(apache, node)
            with process.lowered_on_exit(node):
                target.wait_for_coordinators()
                answers.append({name: list(ask(target, random.Random(seed))) for name, ask in SUBJECTS.items()})
        shown.append(f"{sum(map(len, answers[0].values()))} answers")
    for name in SUBJECTS if len(answers) == 2 else ():
        with table.row("answers-4.4", name) as shown:
            pairs = zip(answers[0][name], answers[1][name])
            lines = [f"{asked}: apache {wanted}, ottla {got}" for (asked, wanted), (_, got) in pairs if wanted != got]
            if lines:
                raise Failure(f"{len(lines)} differences\n      " + "\n      ".join(lines[:12]))
            shown.append(f"{len(answers[0][name])} answers alike")


def _prepare(apache: Apache, node: servers.Node) -> Target:
    """Adds the listener for users, and formats the node's directory with Apache Kafka's tool."""
    users = f"127.0.0.1:{process.free_port()}"
    lines = node.properties.read_text().splitlines()
    controller = next(line for line in lines if line.startswith("controller.quorum.voters=")).split("@")[1]
    lines = [f"{line},USERS://{users}" if line.startswith(("listeners=", "advertised.listeners=")) else line for line in lines]
    node.properties.write_text("".join(f"{line}\n" for line in lines))
    user = ["--add-scram", "SCRAM-SHA-256=[name=admin,password=secret]"]
    process.run(apache.tool("kafka-storage", "format", "-t", CLUSTER_ID, "-c", node.properties, *user), 60)
    return Target(node.bootstrap, controller, users)
