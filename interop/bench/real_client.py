"""The librdkafka client of the headline loads. lab/bench/real_clients.py describes its input and output."""

from __future__ import annotations

import itertools
import sys
import time
from contextlib import closing

import confluent_kafka as kafka  # type: ignore[import-not-found]

PATIENCE_S = 60
Settings = dict[str, str]


def await_start(run: Settings) -> float:
    """Returns the value of time.monotonic() at which the run's seconds are over."""
    print("ready", flush=True)
    if not sys.stdin.buffer.readline():
        sys.exit()
    return time.monotonic() + float(run["seconds"])


def fail_on(error: object, _message: object) -> None:
    if error:
        sys.exit(f"a record was not written: {error}")


def write(run: Settings, settings: Settings, values: list[bytes]) -> tuple[int, int]:
    producer = kafka.Producer(settings | {"delivery.report.only.error": True, "on_delivery": fail_on, "message.timeout.ms": PATIENCE_S * 1000})
    topic, turn = run["topic"], int(run["turn"])
    producer.list_topics(topic, PATIENCE_S)
    turns = [values[at:at + turn] for at in range(0, len(values), turn)]
    end, records, size = await_start(run), 0, 0
    for partition, chunk in zip(itertools.cycle(range(int(run["partitions"]))), itertools.cycle(turns)):
        if records >= int(run["records"]) and time.monotonic() >= end:
            break
        for value in chunk:
            while True:
                try:
                    producer.produce(topic, value, None, partition)
                    break
                except BufferError:
                    producer.poll(0.005)
        producer.poll(0)
        records += len(chunk)
        size += sum(map(len, chunk))
    if producer.flush(PATIENCE_S):
        sys.exit("some records were not acknowledged")
    return records, size


def await_coordinator(consumer: kafka.Consumer, partitions: list[kafka.TopicPartition]) -> None:
    """librdkafka always looks for its coordinator, so a new node creates the offsets topic. That must not count for the run."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            consumer.committed(partitions, PATIENCE_S)
            return
        except kafka.KafkaException:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def read(run: Settings, settings: Settings) -> tuple[int, int]:
    wanted, wanted_size = int(run["records"]), int(run["bytes"])
    with closing(kafka.Consumer(settings)) as consumer:
        starts = [kafka.TopicPartition(run["topic"], it, 0) for it in range(int(run["partitions"]))]
        await_coordinator(consumer, starts)
        end, passes = await_start(run), 0
        while time.monotonic() < end:
            consumer.assign(starts)
            records = size = 0
            while records < wanted and (messages := consumer.consume(min(wanted - records, 2000), PATIENCE_S)):
                if error := next(filter(None, map(kafka.Message.error, messages)), None):
                    sys.exit(f"a fetch has failed: {error}")
                records += len(messages)
                size += sum(map(len, messages))
            if (records, size) != (wanted, wanted_size):
                sys.exit(f"read {records} records of {size} bytes, but {wanted} of {wanted_size} were written")
            passes += 1
    return passes * wanted, passes * wanted_size


def main() -> None:
    values = sys.stdin.buffer.readline().rstrip(b"\n").split(b"\t")
    while line := sys.stdin.buffer.readline().decode().rstrip("\n"):
        given = dict(it.split("=", 1) for it in line.split("\t"))
        run = {key.removeprefix("run."): given.pop(key) for key in list(given) if key.startswith("run.")}
        print(*(write(run, given, values) if run["action"] == "write" else read(run, given)), flush=True)


if __name__ == "__main__":
    main()
