"""The image, started in the way of the Kafka modules of Testcontainers.

Each module starts a shell that waits for a script. Once it knows the published port, it puts the script into the container,
and waits for a line in the log.
"""

from __future__ import annotations

from dataclasses import dataclass

from .checks import STARTED
from .compose import DEFAULT_ID, GIVEN_ID, variables
from .image import Container, Image
from .machines import Network

PUBLISHED = 32768
HOST = "3f2a9c1b7d4e"
UNFENCED = "Transitioning from RECOVERY to RUNNING"
COMMON = {
    "process.roles": "broker,controller",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": "1@localhost:9094",
    "inter.broker.listener.name": "BROKER",
    "listener.security.protocol.map": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "offsets.topic.replication.factor": "1",
}
JAVA_AND_GO = COMMON | {
    "node.id": "1",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "log.flush.interval.messages": str(2**63 - 1),
    "group.initial.rebalance.delay.ms": "0",
}
GO_LISTENERS = "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094"
CONFLUENT = "/etc/confluent/docker"


@dataclass(frozen=True)
class Module:
    environment: dict[str, str]
    # The port of the clients, and the address that is advertised to brokers.
    port: int
    broker: str
    script: str
    steps: list[str]
    awaited: str = UNFENCED
    # Whether the container's user writes the script. Otherwise the Docker engine does, as root.
    written_inside: bool = False


MODULES = {
    "Java": Module(
        variables(JAVA_AND_GO | {"listeners": "PLAINTEXT://:9092,BROKER://:9093,CONTROLLER://:9094"}) | {"CLUSTER_ID": GIVEN_ID},
        9092, f"{HOST}:9093", "/tmp/testcontainers_start.sh", ["/etc/kafka/docker/run"],
    ),
    "Go": Module(
        variables(JAVA_AND_GO | {"broker.id": "1", "listeners": GO_LISTENERS, "rest.bootstrap.servers": GO_LISTENERS}),
        9093, f"{HOST}:9092", "/usr/sbin/testcontainers_start.sh",
        [
            f"source {CONFLUENT}/bash-config",
            f"sed -i /KAFKA_ZOOKEEPER_CONNECT/d {CONFLUENT}/configure",
            f"echo 'kafka-storage format -t \"$(kafka-storage random-uuid)\" -c /etc/kafka/kafka.properties' >>{CONFLUENT}/configure",
            f"echo >{CONFLUENT}/ensure",
            f"{CONFLUENT}/configure",
            f"{CONFLUENT}/launch",
        ],
    ),
    "Rust": Module(
        variables(COMMON | {"broker.id": "1", "listeners": "PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094"})
        | {"CLUSTER_ID": DEFAULT_ID},
        9092, "localhost:9093", "/opt/kafka/testcontainers_start.sh", ["/etc/kafka/docker/run"], STARTED, written_inside=True,
    ),
}


def start(network: Network, image: Image, module: Module) -> str:
    container = Container(network, image, HOST, module.environment, ports={PUBLISHED: module.port})
    server = container.start("sh", "-c", f"until [ -f {module.script} ]; do sleep 0.1; done; {module.script}")
    advertise = f"export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:{PUBLISHED},BROKER://{module.broker}"
    writer = container.shell if module.written_inside else container.machine.login()
    writer.write(module.script, "\n".join(["#!/bin/bash -e", advertise, *module.steps, ""]), "755")
    server.wait_for(module.awaited, stdout_only=True)
    image.host_client(network, f"localhost:{PUBLISHED}").round_trip()
    return "the awaited line came on standard output; produced and consumed through a published port"
