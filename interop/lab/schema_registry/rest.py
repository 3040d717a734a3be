"""Requests to a schema registry, without retries or caches."""

from __future__ import annotations

import http.client
import json
from contextlib import closing
from dataclasses import dataclass
from typing import Any

from .. import process
from ..default_cluster import PATIENCE_S
from ..process import Failure

# Longer than a pause and the registry's own timeout together, so that the answers of a resumed node are checked too.
TIMEOUT_S = 45


@dataclass(frozen=True)
class Exchange:
    """A request and its answer. Without an answer, the status is 0 and the text is the reason."""

    request: str
    status: int
    text: str

    @property
    def body(self) -> Any:
        try:
            return json.loads(self.text)
        except ValueError:
            raise Failure(f"the answer is not JSON: {self}") from None

    @property
    def is_unavailable(self) -> bool:
        return self.status == 0 or self.status >= 500

    def __str__(self) -> str:
        return f"{self.request} -> {self.status} {self.text}"


def call(address: str, method: str, path: str, body: Any = None) -> Exchange:
    text = None if body is None else json.dumps(body)
    request = f"{method} {address}{path} {text or ''}".rstrip()
    try:
        with closing(http.client.HTTPConnection(address, timeout=TIMEOUT_S)) as connection:
            connection.request(method, path, text, {"Content-Type": "application/vnd.schemaregistry.v1+json"})
            response = connection.getresponse()
            return Exchange(request, response.status, response.read().decode())
    except (OSError, http.client.HTTPException) as error:
        return Exchange(request, 0, repr(error))


def get(address: str, path: str) -> Exchange:
    """Repeats a GET while the registry is unavailable."""

    def attempt() -> Exchange | None:
        exchange = call(address, "GET", path)
        return None if exchange.is_unavailable else exchange

    return process.wait_until(attempt, PATIENCE_S, f"{address} answers GET {path}")
