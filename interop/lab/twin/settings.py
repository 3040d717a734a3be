"""Changes of dynamic settings, for every key that either server lists in DescribeConfigs, and the hidden ones in the manual."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import NamedTuple

from ..process import Failure
from . import setting_values
from .client import CONTROLLER, TIMEOUT_MS, Client, Message
from .setting_values import LIST, Key

MANUAL = Path(__file__).resolve().parents[3] / "docs" / "reference" / "configuration.md"
TOPIC, BROKER, CLIENT_METRICS, GROUP = 2, 4, 16, 32
SECTIONS = {TOPIC: "Topic", BROKER: "Node", CLIENT_METRICS: "Client metrics subscription", GROUP: "Group"}
SET, APPEND, SUBTRACT = 0, 2, 3
# The name of the topic, the group and the subscription whose settings are changed.
NAME = "settings"
# The number of values of a key in a run that is not exhaustive, and the number of changes of several keys in each scope.
SAMPLE, COMBINATIONS = 6, 60
LISTENER_PREFIXES = ("listener.name.plaintext.", "listener.name.plaintext.plain.", "listener.name.other.")


class Scope(NamedTuple):
    label: str
    type: int
    name: str


SCOPES = [
    Scope("topic", TOPIC, NAME),
    Scope("broker", BROKER, str(CONTROLLER)),
    Scope("cluster default", BROKER, ""),
    Scope("group", GROUP, NAME),
    Scope("client metrics", CLIENT_METRICS, NAME),
]


class Change(NamedTuple):
    scope: Scope
    api: str
    entries: dict[str, str | None]
    operation: int = SET

    def __str__(self) -> str:
        operation = {SET: "", APPEND: " (append)", SUBTRACT: " (subtract)"}[self.operation]
        return f"{self.api}{operation}, {self.scope.label}: {self.entries!a}"


def describe(client: Client, scope: Scope) -> list[Message]:
    """The entries of DescribeConfigs."""
    resources = [{"resourceType": scope.type, "resourceName": scope.name, "configurationKeys": None}]
    (result,) = client.ask_node(CONTROLLER, "DescribeConfigs", 4, resources=resources)["results"]
    if result["errorCode"]:
        raise Failure(f"{client.side.name}: DescribeConfigs has failed for the {scope.label} {scope.name!r}: {result['errorMessage']}")
    return result["configs"]


def listed(client: Client, scope: Scope) -> dict[str, Message]:
    """The keys of a scope. The description of the cluster's defaults has only those that are set, so a broker's is used."""
    return {entry["name"]: entry for entry in describe(client, scope._replace(name=scope.name or str(CONTROLLER)))}


def hidden_keys(scope: Scope) -> dict[str, Message]:
    """The keys that Ottla accepts but does not list, which the manual marks with a dagger. They have the form of `listed`."""
    section = MANUAL.read_text(encoding="utf-8").partition(f"\n## {SECTIONS[scope.type]}\n")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| `(.+?)` † \| (\w+) \| (?:`(.*?)`|[^|]*) \|(.*)", section, re.MULTILINE)
    return {
        name: {"configType": setting_values.TYPES.index(kind) + 1, "value": default or None, "readOnly": "| read-only |" in rest}
        for name, kind, default, rest in rows
    }


def generate(random: Random, scope: Scope, entries: dict[str, Message], is_exhaustive: bool) -> Iterator[Change]:
    """Changes of each of the listed keys, and then of several related ones at once."""
    apis = ["IncrementalAlterConfigs", "AlterConfigs"] + ["CreateTopics"] * (scope.type == TOPIC)
    dynamic: list[Key] = []
    for name, entry in sorted(entries.items()):
        key = Key(name, entry["configType"], entry["value"])
        values = setting_values.values(key)
        if entry["readOnly"]:
            values = values[:1]
        else:
            dynamic.append(key)
            values = values if is_exhaustive else random.sample(values, SAMPLE)
        for value in values:
            yield Change(scope, random.choice(apis), {name: value})
            if key.type == LIST:
                yield Change(scope, apis[0], {name: value}, random.choice([APPEND, SUBTRACT]))
        if scope.type == BROKER:
            for value in random.sample(values, len(values) // 4 + 1):
                yield Change(scope, random.choice(apis), {random.choice(LISTENER_PREFIXES) + name: value})
    for _ in range(COMBINATIONS * (20 if is_exhaustive else 1)):
        # Keys that limit each other have a word in common, such as "retention" or "compaction".
        word = random.choice(random.choice(dynamic).name.split("."))
        related = [key for key in dynamic if word in key.name.split(".")]
        keys = random.sample(related, min(len(related), random.choice([2, 2, 3])))
        yield Change(scope, random.choice(apis), {key.name: random.choice(setting_values.plain(key)[:16]) for key in keys})


def send(client: Client, change: Change, validate_only: bool) -> Message:
    """The error code and the message with which a server answers."""
    entries = change.entries
    if change.api == "AlterConfigs" and not change.scope.name:
        # This request replaces all defaults, and the controller refuses to remove this one.
        entries = {"min.insync.replicas": "1"} | entries
    configs = [{"name": name, "value": value, "configOperation": change.operation} for name, value in entries.items()]
    if change.api == "CreateTopics":
        topics = [{"name": change.scope.name + "-new" * validate_only, "numPartitions": 1, "replicationFactor": 1, "configs": configs}]
        response = client.ask_node(CONTROLLER, change.api, 7, topics=topics, timeoutMs=TIMEOUT_MS, validateOnly=validate_only)
        (result,) = response["topics"]
    else:
        resources = [{"resourceType": change.scope.type, "resourceName": change.scope.name, "configs": configs}]
        version = 2 if change.api == "AlterConfigs" else 1
        (result,) = client.ask_node(CONTROLLER, change.api, version, resources=resources, validateOnly=validate_only)["responses"]
    return {"error": result["errorCode"], "message": result["errorMessage"]}
