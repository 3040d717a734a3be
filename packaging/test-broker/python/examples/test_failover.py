"""A producer that continues while the leader of its partition changes."""

import pytest
from confluent_kafka import Producer
from ottla import Broker
from records import read_all, send


@pytest.mark.kafka_broker(nodes=3, topics=["orders"])
def test_no_record_is_lost_when_the_leader_changes(kafka_broker: Broker) -> None:
    producer = Producer(kafka_broker.librdkafka | {"enable.idempotence": True})
    send(producer, "orders", b"before")

    moved = kafka_broker.move_leader("orders", 0)
    send(producer, "orders", b"after the move")

    kafka_broker.kill_node(moved)
    send(producer, "orders", b"after the kill")
    assert kafka_broker.leader("orders", 0) not in (moved, None)

    kafka_broker.start_node(moved)
    assert read_all(kafka_broker, "orders") == [b"before", b"after the move", b"after the kill"]
