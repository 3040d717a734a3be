"""Other clients, the secure mode, and many brokers at once."""

from __future__ import annotations

import asyncio
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition  # type: ignore[import-untyped]
from confluent_kafka import Producer
from kafka import KafkaConsumer, KafkaProducer  # type: ignore[import-untyped]
from ottla import Broker
from records import read_all, send

pytestmark = pytest.mark.kafka_broker(topics=["t"])


def test_kafka_python(kafka_broker: Broker) -> None:
    producer = KafkaProducer(bootstrap_servers=kafka_broker.bootstrap_servers, transactional_id="writer")
    producer.init_transactions()
    for value, end in ((b"aborted", producer.abort_transaction), (b"committed", producer.commit_transaction)):
        producer.begin_transaction()
        producer.send("t", value).get(30)
        end()
    producer.close()
    consumer = KafkaConsumer("t", bootstrap_servers=kafka_broker.bootstrap_servers, group_id="g", auto_offset_reset="earliest",
                             isolation_level="read_committed", consumer_timeout_ms=60_000)
    assert next(consumer).value == b"committed"
    consumer.close()


@pytest.mark.parametrize("secure", [False, True])
def test_aiokafka(secure: bool) -> None:
    async def use(broker: Broker) -> None:
        options: dict[str, object] = {"bootstrap_servers": broker.bootstrap_servers}
        if login := broker.security:
            options.update(security_protocol=login.protocol, sasl_mechanism=login.mechanism, sasl_plain_username=login.username,
                           sasl_plain_password=login.password, ssl_context=ssl.create_default_context(cafile=login.ca_file))
        async with AIOKafkaProducer(transactional_id="writer", **options) as producer, producer.transaction():
            await producer.send_and_wait("t", b"committed")
        async with AIOKafkaConsumer("t", group_id="g", auto_offset_reset="earliest", isolation_level="read_committed", **options) as consumer:
            assert (await consumer.getone()).value == b"committed"
            await consumer.commit()
            assert await consumer.committed(TopicPartition("t", 0)) >= 1

    with Broker(topics=["t"], secure=secure) as broker:
        asyncio.run(asyncio.wait_for(use(broker), 120))


@pytest.mark.kafka_broker(secure=True)
def test_the_librdkafka_settings_log_in_to_a_secure_broker(kafka_broker: Broker) -> None:
    assert kafka_broker.librdkafka["security.protocol"].upper() == "SASL_SSL"
    send(Producer(kafka_broker.librdkafka), "t", b"secret")
    assert read_all(kafka_broker, "t") == [b"secret"]

    errors: list[object] = []
    mistyped = Producer(kafka_broker.librdkafka | {"sasl.password": "wrong", "error_cb": errors.append})
    for _ in range(600):
        if errors:
            break
        mistyped.poll(0.1)
    assert "_AUTHENTICATION" in str(errors)


def test_fifty_brokers_serve_at_once() -> None:
    everyone = threading.Barrier(50, timeout=300)

    def use(number: int) -> str:
        try:
            with Broker(topics=["t"], timeout=180) as broker:
                everyone.wait()
                send(Producer(broker.librdkafka), "t", b"%d" % number)
                assert read_all(broker, "t") == [b"%d" % number]
                everyone.wait()
                return broker.bootstrap_servers
        except threading.BrokenBarrierError:
            # The thread that has broken the barrier raises the cause.
            return ""
        except BaseException:
            everyone.abort()
            raise

    with ThreadPoolExecutor(50) as pool:
        assert len(set(pool.map(use, range(50))) - {""}) == 50
