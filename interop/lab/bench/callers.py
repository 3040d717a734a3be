"""The requests that `load` cannot send. Python is fast enough for them only if the server is delayed."""

from __future__ import annotations

import socket
import ssl
import struct
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .. import process
from ..client_parity.wire import Unavailable
from ..default_cluster import PATIENCE_S
from ..probes import _check, _string
from ..tiering.admin import Admin

OFFSET_COMMIT, FIND_COORDINATOR, INIT_PRODUCER_ID = 8, 10, 22


class Caller(Admin):
    def connect_with_tls(self, certificate: Path) -> None:
        host, port = self._address.rsplit(":", 1)
        plain = socket.create_connection((host, int(port)), self._timeout_s)
        self._socket = ssl.create_default_context(cafile=certificate).wrap_socket(plain, server_hostname=host)

    def find_coordinator(self, is_transactional: bool) -> None:
        """Makes the broker create the topic of this kind of coordinator."""
        response = self._call(FIND_COORDINATOR, 1, _string("any") + struct.pack(">?", is_transactional))
        response.take(4)
        _check(response.integer(2), "FindCoordinator")

    def commit_offset(self, group: str, topic: str) -> None:
        request = _string(group) + struct.pack(">ihqi", -1, 0, -1, 1) + _string(topic) + struct.pack(">iiqh", 1, 0, 0, 0)
        response = self._call(OFFSET_COMMIT, 2, request)
        response.take(len(topic) + 14)
        _check(response.integer(2), "OffsetCommit")

    def init_producer_id(self, transactional_id: str) -> None:
        response = self._call(INIT_PRODUCER_ID, 1, _string(transactional_id) + struct.pack(">i", 60_000))
        response.take(4)
        _check(response.integer(2), "InitProducerId")


def until_accepted(call: Callable[[], object]) -> None:
    def attempt() -> bool:
        try:
            call()
        except Unavailable:
            return False
        return True

    process.wait_until(attempt, PATIENCE_S, "the server accepts the first request")


def rate(calls: Sequence[Callable[[], object]], seconds: float) -> float:
    """The calls per second, in rounds that make all calls at once. An error fails the run.

    If each client had its own loop, a server could reach a high rate by starving some of them.
    """
    start, rounds = time.monotonic(), 0
    with ThreadPoolExecutor(len(calls)) as pool:
        while (elapsed := time.monotonic() - start) < seconds:
            list(pool.map(lambda call: call(), calls))
            rounds += 1
    return rounds * len(calls) / elapsed
