"""Each option and each request, judged by its effect on a real client."""

from __future__ import annotations

import json
import socket
import urllib.request
from pathlib import Path

import pytest
from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import AdminClient
from ottla import Broker, BrokerError, Topic
from records import read_all, send


def partitions(broker: Broker) -> dict[str, int]:
    topics = AdminClient(broker.librdkafka).list_topics(timeout=30).topics
    return {name: len(topic.partitions) for name, topic in topics.items() if not name.startswith("_")}


@pytest.mark.kafka_broker(topics=["plain", Topic("-dash", 3)], settings={"num.partitions": 2, "auto.create.topics.enable": False})
def test_topics_exist_when_the_call_returns(kafka_broker: Broker) -> None:
    kafka_broker.create_topic("later", 4, replication_factor=1)
    assert partitions(kafka_broker) == {"plain": 2, "-dash": 3, "later": 4}
    with pytest.raises(BrokerError, match="create_topic: .*exists"):
        kafka_broker.create_topic("later")
    with pytest.raises(BrokerError, match="(?i)replication factor"):
        kafka_broker.create_topic("wide", replication_factor=2)


@pytest.mark.kafka_broker(nodes=2)
def test_the_description_is_what_a_client_sees(kafka_broker: Broker) -> None:
    metadata = AdminClient(kafka_broker.librdkafka).list_topics(timeout=30)
    assert {node.id: node.address for node in kafka_broker.nodes} == {it.id: f"{it.host}:{it.port}" for it in metadata.brokers.values()}
    assert kafka_broker.describe().cluster_id == kafka_broker.cluster_id == metadata.cluster_id
    assert kafka_broker.java["bootstrap.servers"] == kafka_broker.bootstrap_servers
    assert (kafka_broker.directory / "node-2" / "meta.properties").is_file()
    assert (kafka_broker.security, kafka_broker.schema_registry_url, kafka_broker.console_url) == (None, None, None)


@pytest.mark.kafka_broker(schema_registry=True, console=True)
def test_the_registry_and_the_console_answer(kafka_broker: Broker) -> None:
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"{kafka_broker.schema_registry_url}/subjects", timeout=30) as subjects:
        assert json.load(subjects) == []
    with direct.open(str(kafka_broker.console_url), timeout=30) as page:
        assert b"<html" in page.read()
    node, = kafka_broker.nodes
    assert (node.schema_registry_url, node.console_url) == (kafka_broker.schema_registry_url, kafka_broker.console_url)


def test_a_later_start_continues_with_the_directory_and_the_port(tmp_path: Path) -> None:
    with Broker(directory=tmp_path / "my data", topics=["kept"]) as first:
        send(Producer(first.librdkafka), "kept", b"1")
        with pytest.raises(BrokerError, match="reset: "):
            first.reset()
    with Broker(directory=tmp_path / "my data", topics=["kept"], ports=[int(first.bootstrap_servers.split(":")[1])]) as second:
        assert (second.bootstrap_servers, second.cluster_id) == (first.bootstrap_servers, first.cluster_id)
        assert read_all(second, "kept") == [b"1"]


@pytest.mark.kafka_broker(nodes=3, topics=["t"])
def test_nodes_stop_and_start(kafka_broker: Broker) -> None:
    assert kafka_broker.move_leader("t", 0, 2) == kafka_broker.leader("t", 0) == 2
    kafka_broker.stop_node(2)
    assert kafka_broker.leader("t", 0) in (1, 3)
    host, port = kafka_broker.nodes[1].address.split(":")
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection((host, int(port)), 30)
    kafka_broker.start_node(2)
    assert kafka_broker.move_leader("t", node=2) == 2
    with pytest.raises(BrokerError, match="kill_node: .*4"):
        kafka_broker.kill_node(4)


@pytest.mark.kafka_broker(topics=[Topic("short", configs={"retention.bytes": 0}), "long"])
def test_retention_follows_the_settings_of_the_topic(kafka_broker: Broker) -> None:
    for topic in ("short", "long"):
        send(Producer(kafka_broker.librdkafka), topic, b"1")
        kafka_broker.run_retention(topic)
    assert (read_all(kafka_broker, "short"), read_all(kafka_broker, "long")) == ([], [b"1"])


@pytest.mark.kafka_broker(topics=["t"])
def test_a_fault_hits_only_its_client(kafka_broker: Broker) -> None:
    kafka_broker.fail_next("Produce", "TOPIC_AUTHORIZATION_FAILED", count=3, client_id="unlucky")
    kafka_broker.drop_response("Fetch", count=2, client_id="absent")
    send(Producer(kafka_broker.librdkafka), "t", b"other")
    assert kafka_broker.pending_faults() == 5

    unlucky = Producer(kafka_broker.librdkafka | {"client.id": "unlucky"})
    codes = []
    unlucky.produce("t", b"refused", on_delivery=lambda error, _: codes.append(error and error.code()))
    unlucky.flush(30)
    assert (codes, kafka_broker.pending_faults()) == ([KafkaError.TOPIC_AUTHORIZATION_FAILED], 4)

    kafka_broker.clear_faults()
    send(Producer(kafka_broker.librdkafka | {"client.id": "unlucky"}), "t", b"accepted")
    assert read_all(kafka_broker, "t") == [b"other", b"accepted"]


@pytest.mark.kafka_broker(topics={"t": 1})
def test_a_reset_returns_to_the_start(kafka_broker: Broker) -> None:
    address = kafka_broker.bootstrap_servers
    kafka_broker.create_topic("extra")
    send(Producer(kafka_broker.librdkafka), "t", b"old")
    kafka_broker.reset()
    assert (kafka_broker.bootstrap_servers, partitions(kafka_broker), read_all(kafka_broker, "t")) == (address, {"t": 1}, [])


def test_the_log_outlasts_the_files(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("OTTLA_LOG", "debug")
    with Broker(topics=["mentioned"]) as broker:
        early = broker.log()
    assert "mentioned" in early and broker.log().startswith(early)
    assert not broker.log_file.exists() and not broker.directory.exists()
