"""Compares what a client can read from a topic's leader."""

from __future__ import annotations

import time
from functools import partial
from random import Random

from . import admin, batches, clock, logs
from .client import EARLIEST, LATEST, Client, Message
from .pair import Pair
from .topic import Topic

# A Fetch that should not wait has this long to return.
MAX_WAIT_S = 10
# From LATEST to EARLIEST_PENDING_UPLOAD.
SPECIAL_TIMESTAMPS = range(-1, -7, -1)
SAMPLES = 6


def compare(pair: Pair, topic: Topic, random: Random) -> None:
    state = pair.change("partition", {}, partial(_state, topic.name))
    pair.past.logs = pair.both(lambda client: logs.read(client.side, state["leader"], topic.name))
    _compare_fetches(pair, topic, random, state["start"], state["end"])
    _compare_waits(pair, topic.name, random)
    timestamps = [*SPECIAL_TIMESTAMPS, 0, *(it + random.randrange(2) for it in random.choices(topic.timestamps, k=SAMPLES))]
    for timestamp in timestamps:
        request: Message = {"timestamp": timestamp, "isolation": 1 if timestamp == LATEST else random.randrange(2)}
        pair.read("ListOffsets", request, partial(_list_offset, topic.name, request))
    for epoch in range(-1, state["epoch"] + 2):
        pair.read("OffsetForLeaderEpoch", {"epoch": epoch}, partial(_epoch_end, topic.name, epoch))


def compare_producers(pair: Pair, topic: str) -> None:
    def describe(client: Client) -> Message:
        response = client.ask(topic, "DescribeProducers", 0, topics=[{"name": topic, "partitionIndexes": [0]}])
        return {
            _producer(client, it.pop("producerId")): it | {"lastTimestamp": clock.comparable(it["lastTimestamp"])}
            for it in response["topics"][0]["partitions"][0]["activeProducers"]
        }

    pair.change("DescribeProducers", {}, describe)


def _state(topic: str, client: Client) -> Message:
    state = admin.describe(client, [topic])[topic]
    start, end = (client.list_offset(topic, which)["offset"] for which in (EARLIEST, LATEST))
    return {"leader": state["leaderId"], "epoch": state["leaderEpoch"], "start": start, "end": end}


def _compare_fetches(pair: Pair, topic: Topic, random: Random, start: int, end: int) -> None:
    """Fetches at the edges of the log and of each segment, and at some other offsets."""
    edges = {edge - before for edge in (start, end, end + 1, *pair.past.logs[1]) for before in (0, 1)}
    sizes = [1, 1 << 20, 1 << 20] + ([] if topic.may_compress else [250])
    for offset in sorted(edges.union(random.choices(range(start, end + 1), k=SAMPLES))):
        request = {
            "offset": offset,
            "size": random.choice(sizes),
            "version": random.choice([5, 11, 12, 17]),
            "isolationLevel": random.choice([0, 1, 1]),
        }
        _compare_fetch(pair, topic.name, request)


def _compare_fetch(pair: Pair, topic: str, request: Message) -> None:
    (our_offsets, ours), (their_offsets, theirs) = pair.both(partial(_fetch, pair, topic, request))
    pair.compare("Fetch offsets", request, our_offsets, their_offsets)
    if theirs["batches"] and not theirs["has_records"]:
        if not pair.compare("Fetch of empty batches", request, ours, theirs) or not ours["has_records"]:
            return
        # Ottla's response must be the one that Apache Kafka gives after the empty batches.
        _, theirs = _fetch(pair, topic, request | {"offset": ours["batches"][0]}, pair.apache)
    pair.compare("Fetch records", request, ours, theirs)


def _fetch(pair: Pair, topic: str, request: Message, client: Client) -> tuple[Message, Message]:
    """The error and the offsets in a response, and its contents."""
    response = client.fetch(topic, **request)
    data, aborted = response.pop("records"), response.pop("abortedTransactions")
    found = list(batches.parse(data or b"", client.side.transactional_ids))
    stored = {batch.base: batch for batch in batches.flatten(pair.past.logs[client is pair.apache])}
    aborted = aborted and [(_producer(client, it["producerId"]), it["firstOffset"]) for it in aborted]
    contents = {
        "batches": [batch.base for batch in found],
        "has_records": any(batch.records for batch in found),
        "not_as_stored": [batch for batch in found if batch != stored.get(batch.base)],
        "trailing_bytes": None if data is None else len(data) - sum(batch.size for batch in found),
        "aborted": aborted,
        "skipped": batches.skipped(found, aborted or []),
    }
    return response, contents


def _compare_waits(pair: Pair, topic: str, random: Random) -> None:
    """A Fetch need not wait for its minimum in a closed segment, or when it has reached its maximum."""

    def waits(request: Message, client: Client) -> Message:
        began = time.monotonic()
        client.fetch(topic, minBytes=1 << 20, maxWaitMs=MAX_WAIT_S * 1000, **request)
        return {"waits": time.monotonic() - began > MAX_WAIT_S * 0.99}

    log, start = pair.past.logs[1], pair.past.start
    *closed, active = ([batch.last for batch in segment if batch.records and batch.last >= start] for segment in log.values())
    requests = [{"offset": offset} for segment in closed for offset in segment if active]
    requests += [{"offset": offset, "maxBytes": 50} for offset in active]
    if requests:
        request = random.choice(requests)
        pair.read("Fetch with a minimum", request, partial(waits, request))


def _list_offset(topic: str, request: Message, client: Client) -> Message:
    response = client.list_offset(topic, **request)
    return response | {"timestamp": clock.comparable(response["timestamp"])}


def _epoch_end(topic: str, epoch: int, client: Client) -> Message:
    topics = [{"topic": topic, "partitions": [{"leaderEpoch": epoch}]}]
    return client.ask(topic, "OffsetForLeaderEpoch", 4, replicaId=-1, topics=topics)["topics"][0]["partitions"][0]


def _producer(client: Client, producer_id: int) -> str:
    return client.side.transactional_ids.get(producer_id, str(producer_id))
