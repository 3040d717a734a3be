"""The values that `Broker` takes and returns."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

Settings = Mapping[str, str | int | float | bool]


class BrokerError(RuntimeError):
    """The broker could not start, has refused a request, or has died."""


@dataclass(frozen=True)
class Topic:
    """A topic that exists from the broker's start. The default of `partitions` is the broker's `num.partitions`."""

    name: str
    partitions: int | None = None
    configs: Settings = field(default_factory=dict)


@dataclass(frozen=True)
class Node:
    """A node, the `HOST:PORT` at which it serves clients, and the URLs of its own registry and console."""

    id: int
    address: str
    schema_registry_url: str | None = None
    console_url: str | None = None


@dataclass(frozen=True)
class Security:
    """The login of a secure broker's super user, and the PEM file of the authority that has signed the broker's certificate."""

    protocol: str
    mechanism: str
    username: str
    password: str
    ca_file: Path


@dataclass(frozen=True)
class Description:
    """The facts of a running cluster. `Broker` has a property for each."""

    version: str
    bootstrap_servers: str
    cluster_id: str
    nodes: tuple[Node, ...]
    schema_registry_url: str | None
    console_url: str | None
    java: Mapping[str, str]
    librdkafka: Mapping[str, str]
    security: Security | None
    directory: Path
    log_file: Path
    control_socket: Path | None
