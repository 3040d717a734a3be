"""A consumer group and a transaction."""

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from ottla import Broker
from records import read_all, send


@pytest.mark.kafka_broker(topics={"orders": 1, "invoices": 1})
def test_an_order_is_invoiced_in_a_transaction(kafka_broker: Broker) -> None:
    send(Producer(kafka_broker.librdkafka), "orders", b"tea")
    producer = Producer(kafka_broker.librdkafka | {"transactional.id": "billing"})
    producer.init_transactions(30)

    settings = {"group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    with Consumer(kafka_broker.librdkafka | settings) as consumer:
        consumer.subscribe(["orders"])
        order = consumer.poll(30)
        assert order is not None and order.value() == b"tea"

        producer.begin_transaction()
        send(producer, "invoices", b"a mistake")
        producer.abort_transaction(30)

        producer.begin_transaction()
        send(producer, "invoices", b"invoice for tea")
        producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata(), 30)
        producer.commit_transaction(30)

        assert consumer.committed([TopicPartition("orders", 0)], 30)[0].offset == 1
    assert read_all(kafka_broker, "invoices") == [b"invoice for tea"]
