"""A lost response makes a producer send its record again. Only with idempotence does the broker recognize the copy."""

import pytest
from confluent_kafka import Producer
from ottla import Broker
from records import read_all, send


@pytest.mark.kafka_broker(topics=["payments"])
@pytest.mark.parametrize("idempotence, copies", [(False, 2), (True, 1)])
def test_a_lost_response(kafka_broker: Broker, idempotence: bool, copies: int) -> None:
    producer = Producer(kafka_broker.librdkafka | {"enable.idempotence": idempotence})
    kafka_broker.drop_response("Produce")
    send(producer, "payments", b"10 EUR")

    assert kafka_broker.pending_faults() == 0
    assert read_all(kafka_broker, "payments") == [b"10 EUR"] * copies
