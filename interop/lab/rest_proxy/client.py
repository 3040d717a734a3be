"""Requests to a REST proxy, and a node that serves one."""

from __future__ import annotations

import http.client
import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from .. import process, servers
from ..process import Failure, Skipped

TIMEOUT_S = 90


class Unanswered(Failure):
    """A request without a whole response, or with a status that may pass."""


class Refused(Failure):
    def __init__(self, text: str, status: int) -> None:
        super().__init__(text)
        self.status = status


class Client:
    """One connection, which is opened again after a failure."""

    def __init__(self, address: str) -> None:
        self._connection = http.client.HTTPConnection(address, timeout=TIMEOUT_S)
        self.next_offset = 0

    def call(self, method: str, path: str, body: Any = None, format: str = "json") -> Any:
        headers = {"Content-Type": f"application/vnd.kafka.{format}.v2+json"}
        try:
            self._connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = self._connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self.close()
            raise Unanswered(f"{method} {path}: {error!r}") from None
        if response.status == 503:
            raise Unanswered(f"{method} {path}: {text}")
        if response.status >= 300:
            raise Refused(f"{method} {path}: {response.status} {text}", response.status)
        self.next_offset = int(response.headers.get("Ottla-Next-Offset", 0))
        return json.loads(text) if text else None

    def is_ready(self) -> bool:
        try:
            return bool(self.call("GET", "/brokers")["brokers"])
        except Unanswered:
            return False

    def close(self) -> None:
        self._connection.close()


def free_address() -> str:
    return f"127.0.0.1:{process.free_port()}"


def start_node(ottla: Path | None, home: Path, more: Sequence[str] = (), through: Sequence[str] = ()) -> tuple[servers.OttlaNode, str, str]:
    """A running node, and the addresses of its proxy and its registry. It has `more` settings, and is started `through` a command."""
    if ottla is None:
        raise Skipped("needs the ottla binary")
    proxy, registry = free_address(), free_address()
    settings = [f"ottla.rest.proxy.listener={proxy}", f"ottla.schema.registry.listener={registry}", "offsets.topic.num.partitions=1"]
    node = servers.OttlaNode(ottla, home, [*settings, *more])
    node.run_through(list(through))
    node.start()
    process.wait_until(Client(proxy).is_ready, 60, "the proxy answers")
    return node, proxy, registry
