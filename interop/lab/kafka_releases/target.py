"""A node to which the comparison sends its requests, with the schemas of Kafka 4.4."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Any

from recordings.wire import Connection

from .. import process
from ..process import Failure

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qk"
Json = dict[str, Any]
# A description of each request, with the part of its answer that is compared.
Answers = Iterator[tuple[str, object]]


class Target:
    def __init__(self, broker: str, controller: str, users: str) -> None:
        self.broker, self.controller, self.users = broker, controller, users

    @cached_property
    def admin(self) -> Connection:
        return connect(self.broker)

    def call(self, api: str, body: Json, version: int | None = None) -> Json:
        """Sends a request as a super user."""
        return dict(self.admin.call(api, body, version))

    def wait_for_coordinators(self) -> None:
        def is_found(kind: int) -> bool:
            answer = self.call("FindCoordinator", {"keyType": kind, "coordinatorKeys": ["any"]})
            return not answer["coordinators"][0]["errorCode"]

        def is_loaded() -> bool:
            return not self.call("OffsetFetch", {"groups": [{"groupId": "any"}]})["groups"][0]["errorCode"]

        process.wait_until(lambda: is_found(0) and is_found(1) and is_loaded(), 60, "the coordinators are loaded")

    def create_topic(self, name: str, partitions: int = 1, configs: dict[str, str] | None = None) -> str:
        """Creates a topic, and waits until it is served. Returns its id."""
        settings = [{"name": key, "value": value} for key, value in (configs or {}).items()]
        topic = {"name": name, "numPartitions": partitions, "replicationFactor": 1, "configs": settings}
        created = self.call("CreateTopics", {"topics": [topic], "timeoutMs": 30_000})["topics"][0]
        if created["errorCode"]:
            raise Failure(f"{name} was not created: {created}")
        offsets = {"replicaId": -1, "topics": [{"name": name, "partitions": [{"partitionIndex": 0, "timestamp": -1}]}]}

        def is_served() -> bool:
            return not self.call("ListOffsets", offsets)["topics"][0]["partitions"][0]["errorCode"]

        process.wait_until(is_served, 30, f"{name} is served")
        return str(created["topicId"])

    def configure(self, kind: int, name: str, key: str, value: str, *, validate_only: bool = False) -> int:
        """Sets a value of a resource. Returns the error code."""
        resource = {"resourceType": kind, "resourceName": name, "configs": [{"name": key, "configOperation": 0, "value": value}]}
        answer = self.call("IncrementalAlterConfigs", {"resources": [resource], "validateOnly": validate_only})
        return int(answer["responses"][0]["errorCode"])

    def settle(self, marker: str) -> None:
        """Waits until the broker has applied all earlier metadata changes."""
        self.create_topic(f"settled-{marker}")


def connect(address: str, source: str | None = None) -> Connection:
    return Connection(address, release="4.4", source=source)


def pick(answer: Json, *keys: str) -> Json:
    return {key: answer[key] for key in keys if key in answer}
