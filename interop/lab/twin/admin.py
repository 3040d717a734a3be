"""Changes to topics and their replicas. Each returns when all running brokers show its result."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from ..process import Failure
from . import errors
from .client import (
    CONTROLLER,
    EARLIEST,
    LATEST,
    TIMEOUT_MS,
    Client,
    Message,
    error_codes,
)

Settings = Mapping[str, object]
# The replicas of each topic, the preferred leader first.
Layout = Mapping[str, list[int]]

TOPIC_RESOURCE = 2


def create(client: Client, topic: str, replicas: list[int], settings: Settings, partitions: int = 1) -> None:
    assignments = [{"partitionIndex": index, "brokerIds": replicas} for index in range(partitions)]
    wanted = {"name": topic, "numPartitions": -1, "replicationFactor": -1, "assignments": assignments, "configs": _configs(settings)}
    client.side.topic_ids[topic] = _change(client, "CreateTopics", 7, topics=[wanted])["topics"][0]["topicId"]
    await_replicas(client, {topic: replicas})


def delete(client: Client, topics: Collection[str]) -> None:
    def is_done(node: int) -> bool:
        has_files = any((client.side.nodes[node].data / f"{topic}-0").exists() for topic in topics)
        return not has_files and not describe(client, topics, node)

    _change(client, "DeleteTopics", 5, topicNames=list(topics))
    for node in client.side.running:
        client.wait_until(f"node {node} deletes {topics}", is_done, node)


def request_settings(client: Client, changes: Mapping[str, Settings]) -> None:
    """The only change that does not wait. `Sentinels.configure` does."""
    resources = [{"resourceType": TOPIC_RESOURCE, "resourceName": topic, "configs": _configs(it)} for topic, it in changes.items() if it]
    if resources:
        _change(client, "IncrementalAlterConfigs", 1, resources=resources)


def reassign(client: Client, layout: Layout) -> None:
    """Changes the replicas, and elects the preferred leaders."""
    topics = [{"name": topic, "partitions": [{"replicas": replicas}]} for topic, replicas in layout.items()]
    _change(client, "AlterPartitionReassignments", 0, topics=topics)
    await_replicas(client, layout)
    _change(client, "ElectLeaders", 2, topicPartitions=[{"topic": topic, "partitions": [0]} for topic in layout])
    _await_states(client, layout, "the preferred leaders", lambda topic, state: state["leaderId"] == layout[topic][0])


def describe(client: Client, topics: Collection[str], node: int = CONTROLLER) -> dict[str, Message]:
    """A partition's metadata for each of the topics that exists."""
    response = client.ask_node(node, "Metadata", 12, topics=[{"name": topic} for topic in topics], allowAutoTopicCreation=False)
    return {topic["name"]: topic["partitions"][0] for topic in response["topics"] if topic["partitions"]}


def await_replicas(client: Client, layout: Layout) -> None:
    """Waits until exactly the running replicas are in sync, and have caught up."""

    def is_in_sync(topic: str, state: Message) -> bool:
        running = client.side.running.intersection(layout[topic])
        return state["replicaNodes"] == layout[topic] and set(state["isrNodes"]) == running and state["leaderId"] in running

    _await_states(client, layout, "the running replicas in sync", is_in_sync)


def _await_states(client: Client, layout: Layout, what: str, holds: Callable[[str, Message], bool]) -> None:
    def is_shown(node: int) -> bool:
        states = describe(client, layout, node)
        client.side.leaders.update({topic: state["leaderId"] for topic, state in states.items()})
        return all(topic in states and holds(topic, states[topic]) for topic in layout)

    for node in client.side.running:
        client.wait_until(f"node {node} shows {what}", is_shown, node)
    for topic, replicas in layout.items():
        client.wait_until(f"the replicas of {topic} learn its start and end", _have_caught_up, client, topic, replicas)


def _have_caught_up(client: Client, topic: str, replicas: list[int]) -> bool:
    """Whether the followers know the leader's log start offset and high watermark, which limit compaction and retention."""
    start, end = (client.list_offset(topic, which)["offset"] for which in (EARLIEST, LATEST))
    topics = [{"topic": topic, "partitions": [{"fetchOffset": end}]}]
    followers = client.side.running.intersection(replicas) - {client.side.leaders[topic]}
    states = (client.ask_node(node, "Fetch", 12, topics=topics)["responses"][0]["partitions"][0] for node in followers)
    return end >= 0 and all(state["highWatermark"] >= end and state["logStartOffset"] >= start for state in states)


def _change(client: Client, api: str, version: int, **body: object) -> Message:
    response = client.ask_node(CONTROLLER, api, version, timeoutMs=TIMEOUT_MS, **body)
    if set(error_codes(response)) - {0, errors.ELECTION_NOT_NEEDED}:
        raise Failure(f"{client.side.name}: {api} has failed: {response}")
    return response


def _configs(settings: Settings) -> list[Message]:
    return [{"name": name, "value": str(value)} for name, value in settings.items()]
