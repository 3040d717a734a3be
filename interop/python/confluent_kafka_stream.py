"""The producer and the member of a group of java/Stream.java, and java/Copy.java, with librdkafka."""

import select
import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

TIMEOUT_S = 15
PAUSE_S = 0.002
# Every so many transactions of a copy are aborted.
ABORTED = 7


def is_over():
    """Whether standard input ended."""
    return bool(select.select([sys.stdin], [], [], 0)[0])


def note(*fields):
    print(time.monotonic_ns(), *fields, sep="\t", flush=True)


def send(bootstrap, topic, partitions, name):
    # Without idempotence, which is not librdkafka's default, a retry may store a record twice.
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})

    def delivered(error, message):
        value = message.value().decode()
        if error is None:
            note("acknowledged", value, message.offset())
        else:
            note("failed", value, error)

    number = 0
    while not is_over():
        value, partition = f"{name}-{number}", number % int(partitions)
        note("send", name, partition, value)
        producer.produce(topic, value=value, partition=partition, on_delivery=delivered)
        producer.poll(0)
        time.sleep(PAUSE_S)
        number += 1
    producer.flush()


def follow(bootstrap, topic, group, name):
    settings = {"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({"bootstrap.servers": bootstrap, **settings})

    def assigned(consumer, partitions):
        for place in consumer.committed(partitions):
            start = max(place.offset, 0)
            note("seek", name, place.partition, start)
            place.offset = start or OFFSET_BEGINNING
        consumer.assign(partitions)

    consumer.subscribe([topic], on_assign=assigned)
    while not is_over():
        ends = {}
        for message in consumer.consume(1000, 0.1):
            if message.error():
                # librdkafka goes on by itself
                print(message.error(), file=sys.stderr)
                continue
            note("read", name, message.partition(), message.offset(), message.value().decode())
            ends[message.partition()] = message.offset() + 1
        if ends:
            commit(consumer, topic, group, ends)
    consumer.close()


def commit(consumer, topic, group, ends):
    for end in ends.items():
        note("commit", group, *end)
    try:
        consumer.commit(offsets=[TopicPartition(topic, *end) for end in ends.items()], asynchronous=False)
    except KafkaException as error:
        # the next owner of these partitions reads the records again
        print(error, file=sys.stderr)
        return
    for end in ends.items():
        note("committed", group, *end)


def committed(consumer):
    """The committed offsets of the assignment. Unlike Java's client, librdkafka does not retry while the coordinator moves."""
    moving = (KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS)
    while True:
        try:
            return consumer.committed(consumer.assignment())
        except KafkaException as error:
            if error.args[0].code() not in moving:
                raise
        time.sleep(0.1)


def transactional_producer(bootstrap, name):
    """A new producer, which ends the open transaction of its predecessor."""
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": name, "transaction.timeout.ms": 20_000})
    while True:
        try:
            producer.init_transactions(TIMEOUT_S)
            return producer
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def try_abort(producer):
    """Whether the producer has aborted its transaction. It cannot while a call that has timed out is still pending."""
    try:
        producer.abort_transaction(TIMEOUT_S)
    except KafkaException as error:
        if error.args[0].fatal():
            raise
        print("replacing the producer:", error, file=sys.stderr)
        return False
    return True


def copy(bootstrap, topic, to, name):
    reading = {"group.id": name, "isolation.level": "read_committed", "session.timeout.ms": 6000}
    reading |= {"auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({"bootstrap.servers": bootstrap, **reading})
    producer = transactional_producer(bootstrap, name)
    consumer.subscribe([topic])
    transactions = 0
    while not is_over():
        messages = [message for message in consumer.consume(1000, 0.1) if not message.error()]
        if not messages:
            continue
        transactions += 1
        try:
            producer.begin_transaction()
            for message in messages:
                producer.produce(to, message.value(), partition=message.partition())
            ends = consumer.position(consumer.assignment())
            producer.send_offsets_to_transaction(ends, consumer.consumer_group_metadata(), TIMEOUT_S)
            if transactions % ABORTED == 0:
                raise KafkaException("as planned")
            producer.commit_transaction(TIMEOUT_S)
            note("committed", name, len(messages))
        except KafkaException as error:
            if not try_abort(producer):
                producer = transactional_producer(bootstrap, name)
            # back to where the last committed transaction has ended
            for place in committed(consumer):
                place.offset = place.offset if place.offset >= 0 else OFFSET_BEGINNING
                consumer.seek(place)
            note("aborted", name, error)


{"send": send, "follow": follow, "copy": copy}[sys.argv[1]](*sys.argv[2:])
