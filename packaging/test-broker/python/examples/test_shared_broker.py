"""Tests that share one broker, with a topic each."""

import pytest
from confluent_kafka import Producer
from ottla import Broker
from records import read_all, send


@pytest.mark.parametrize("topic", ["prices", "stock"])
def test_compaction_keeps_the_last_value(kafka_broker_session: Broker, topic: str) -> None:
    kafka_broker_session.create_topic(topic, configs={"cleanup.policy": "compact"})
    producer = Producer(kafka_broker_session.librdkafka)
    for value in (b"1", b"2", b"3"):
        send(producer, topic, value, key=b"tea")

    kafka_broker_session.run_compaction(topic)
    assert read_all(kafka_broker_session, topic) == [b"3"]
