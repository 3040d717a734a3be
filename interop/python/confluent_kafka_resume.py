"""A member of a group that reads committed records from the group's offsets on, prints them, and commits.

The arguments are librdkafka's settings as JSON, the number of records (0 for all), and the topics.
"""

from __future__ import annotations

import json
import sys

from confluent_kafka import Consumer, KafkaError, KafkaException  # type: ignore[import-not-found]


def main() -> None:
    count, topics = int(sys.argv[2]), sys.argv[3:]
    fixed = {"auto.offset.reset": "earliest", "enable.auto.commit": False, "enable.partition.eof": True}
    consumer = Consumer(json.loads(sys.argv[1]) | fixed)
    known = consumer.list_topics(timeout=60).topics
    unfinished = {(topic, index) for topic in topics for index in known[topic].partitions}
    consumer.subscribe(topics)
    read = 0
    while read < count if count else unfinished:
        message = consumer.poll(1)
        if message is None:
            continue
        if not message.error():
            print(message.topic(), message.partition(), message.offset())
            read += 1
        elif message.error().code() == KafkaError._PARTITION_EOF:
            unfinished.discard((message.topic(), message.partition()))
        else:
            raise KafkaException(message.error())
    if read:
        consumer.commit(asynchronous=False)
    consumer.close()


if __name__ == "__main__":
    main()
