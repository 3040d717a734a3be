"""The image with the commands, health checks and volumes of compose files for Apache's, Confluent's and Bitnami's images."""

from __future__ import annotations

import itertools
import os
from collections.abc import Mapping, Sequence

from .checks import STARTED, expect
from .compose import GIVEN_ID, variables
from .image import Container, Image
from .machines import Network, User, Volume

KRAFT = variables({
    "node.id": "1",
    "process.roles": "broker,controller",
    "listeners": "PLAINTEXT://:9092,CONTROLLER://:9093",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": "1@localhost:9093",
    "offsets.topic.replication.factor": "1",
    "offsets.topic.num.partitions": "1",
    "group.initial.rebalance.delay.ms": "0",
})
BITNAMI = {name.replace("KAFKA_", "KAFKA_CFG_"): value for name, value in KRAFT.items()}
ZOOKEEPER = variables({"broker.id": "1", "zookeeper.connect": "zookeeper:2181"})
DIRECTORIES = ("/var/lib/kafka/data", "/bitnami/kafka/data", "/tmp/kafka-logs", "/tmp/kraft-combined-logs")
FORMAT_AND_RUN = (
    "echo 'kafka-storage format -t $(kafka-storage random-uuid) -c /etc/kafka/kafka.properties' >>/etc/confluent/docker/ensure; "
    "exec /etc/confluent/docker/run"
)
HEALTH_CHECKS = (
    "/usr/bin/kafka-broker-api-versions --bootstrap-server localhost:9092",
    "./opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:9092",
    "/opt/bitnami/kafka/bin/kafka-topics.sh --list --bootstrap-server localhost:9092",
    "cub kafka-ready -b localhost:9092 1 60",
    "echo >/dev/tcp/localhost/9092",
)


def confluent(network: Network, image: Image) -> str:
    node = Container(network, image, "kafka", KRAFT | {"CLUSTER_ID": GIVEN_ID})
    node.shell.run("cub", "kafka-ready", "-b", "localhost:9092", "1", "1", codes=(1,))
    node.start("sh", "-c", FORMAT_AND_RUN).wait_for(STARTED)
    for check in HEALTH_CHECKS:
        node.shell.run("sh", "-c", check)
    node.shell.run("cub", "kafka-ready", "2", "1", "-b", "localhost:9092", codes=(1,))
    node.shell.run("cub", "zk-ready", "localhost:2181", "1", codes=(2,))
    node.client().round_trip()
    node.server.stop()

    node.start("sh", "-c", f"echo num.partitions=7 >>/etc/kafka/kafka.properties; {FORMAT_AND_RUN}").wait_for(STARTED)
    node.client().check_records()
    node.client().tool("topics", "--create", "--topic", "seven")
    expect("PartitionCount: 7" in node.client().tool("topics", "--describe", "--topic", "seven"), "kafka.properties is read")
    _expect_refusal(Container(network, image, "second", ZOOKEEPER | {"KAFKA_BROKER_ID": "2"}), "KAFKA_ZOOKEEPER_CONNECT")
    return "an appended format command, an edited file, a restart and the usual health checks work; ZooKeeper's second broker is refused"


def bitnami(network: Network, image: Image) -> str:
    volume = image.volume(network.work / "data", "/bitnami")
    node = Container(network, image, "kafka", BITNAMI, [volume])
    node.start("/opt/bitnami/scripts/kafka/entrypoint.sh", "/run.sh").wait_for(STARTED)
    node.client().round_trip()
    node.server.stop()
    expect((volume.source / "kafka/data/meta.properties").exists(), "the data is in the volume")

    root = node.machine.login()
    root.run("chown", "-R", "1001:0", volume.target)
    _expect_refusal(node, "/bitnami/kafka/data")
    owner = node.machine.login(User(1001, 0, BITNAMI)).start(*image.command)
    owner.wait_for(STARTED)
    node.client().check_records()
    owner.stop()

    root.run("install", "-D", "/dev/null", "/docker-entrypoint-initdb.d/users.sh")
    _expect_refusal(node, "users.sh")
    _expect_refusal(Container(network, image, "closed", BITNAMI | {"ALLOW_PLAINTEXT_LISTENER": "no"}), "ALLOW_PLAINTEXT_LISTENER")
    return "the entry point and the volume work; another user's data, an init script and a variable are refused by name"


def existing_data(network: Network, image: Image) -> str:
    """Every way to configure a node, with data in every image's directory."""
    data = image.volume(network.work / "data").source
    numbers = itertools.count()

    def container(environment: Mapping[str, str], directory: str, *volumes: Volume) -> Container:
        return Container(network, image, f"kafka-{next(numbers)}", environment, [Volume(data, directory), *volumes])

    def file(name: str, text: str, directory: str) -> Volume:
        (network.work / name).write_text(text)
        return Volume(network.work / name, f"{directory}/server.properties", True)

    first = container(KRAFT, DIRECTORIES[0])
    first.start().wait_for(STARTED)
    first.client().tool("topics", "--create", "--topic", "kept")
    first.server.stop()

    without_directory = file("without", "#log.dirs=/tmp/new\n", "/bitnami/kafka/config")
    with_directory = file("with", "log.dirs = /tmp/new\r\n", "/mnt/shared/config")
    for directory in DIRECTORIES:
        quoted = KRAFT | {"KAFKA_LOG_DIRS": f'"{directory}"'}
        for node in (*(container(it, directory) for it in ({}, KRAFT, BITNAMI, ZOOKEEPER, quoted)), container(KRAFT, directory, without_directory)):
            node.start().wait_for(STARTED)
            expect("kept" in node.client().tool("topics", "--list"), f"{node.machine.name} uses the data in {directory}")
            node.server.stop()
        for name in ("KAFKA_LOG_DIRS", "KAFKA_CFG_LOG_DIRS", "KAFKA_LOG_DIR"):
            _expect_refusal(container(KRAFT | {name: "/tmp/new", "CLUSTER_ID": GIVEN_ID}, directory), f"KAFKA_LOG_DIRS={directory}")
        _expect_refusal(container(KRAFT, directory, with_directory), directory)
        _expect_refusal(container(KRAFT | {"KAFKA_LOG_DIRS": "/tmp/new"}, directory), directory, ["sh", "-c", FORMAT_AND_RUN])
    _expect_refusal(container(KRAFT, DIRECTORIES[0], Volume(data, DIRECTORIES[2])), "KAFKA_LOG_DIRS")
    os.chown(data, 1001, 0)
    data.chmod(0o700)
    _expect_refusal(container(KRAFT | {"KAFKA_LOG_DIRS": "/tmp/new"}, "/bitnami"), "/bitnami/kafka/data")
    return f"{next(numbers) - 1} containers used the data or refused to start"


def new_data(network: Network, image: Image) -> str:
    """A node without `log.dirs` formats the mounted volume, and starts from it again."""
    cases = [
        (KRAFT, "/mnt/shared/config/server.properties", ">", DIRECTORIES[0]),
        (KRAFT, "/mnt/shared/config/server.properties", ">", "/tmp"),
        (KRAFT, "/opt/bitnami/kafka/config/server.properties", ">", DIRECTORIES[0]),
        (KRAFT, "/etc/kafka/kafka.properties", ">", DIRECTORIES[0]),
        (KRAFT, "/etc/kafka/kafka.properties", ">>", "/tmp/kafka-logs"),
        ({}, "/etc/kafka/docker/server.properties", ">>", "/tmp/kraft-combined-logs"),
        (KRAFT | {"KAFKA_METADATA_LOG_DIR": "/tmp/kraft-controller-logs"}, "/dev/null", ">", DIRECTORIES[0]),
    ]
    for number, (environment, file, redirection, target) in enumerate(cases):
        data = image.volume(network.work / f"data-{number}").source
        node = Container(network, image, f"kafka-{number}", environment, [Volume(data, target)])
        node.machine.login().run("sh", "-c", f"echo num.partitions=2 {redirection}{file}")
        for _ in range(2):
            node.start().wait_for(STARTED)
            node.server.stop()
            expect(any(data.rglob("meta.properties")), f"with {file}, the data is in the volume at {target}")
    return f"the data is in the volume in {len(cases)} configurations"


def _expect_refusal(node: Container, text: str, command: Sequence[str] = ()) -> None:
    node.start(*command).wait(1)
    expect(text in node.server.output(), f"the error names {text}: {node.server.output()}")
    expect(not list(node.machine.changes.rglob("meta.properties")), "nothing was formatted")
