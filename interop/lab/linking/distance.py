"""The network between two regions."""

from __future__ import annotations

import queue
import socket
import threading
import time
from contextlib import suppress

from ..proxy import Proxy

ROUND_TRIP_S = 0.08
# Each direction of a connection has at most 16 MiB in flight.
CHUNK_BYTES, CHUNKS = 1 << 16, 256


class Distance(Proxy):
    """Delays all data by half a round trip in each direction. Delays overlap, so pipelined requests wait only once."""

    def __init__(self, target: int) -> None:
        self._is_silent = False
        super().__init__(target)

    def silence(self) -> None:
        """Drops all data from now on. Unlike after `cut`, clients get no error and have to time out."""
        self._is_silent = True

    def _forward(self, source: socket.socket, sink: socket.socket) -> None:
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        in_flight: queue.Queue[tuple[float, bytes] | None] = queue.Queue(CHUNKS)

        def deliver() -> None:
            for due, data in iter(in_flight.get, None):
                time.sleep(max(0, due - time.monotonic()))
                if not self._is_silent:
                    # The thread of the other direction notices a closed sink, and ends the connection.
                    with suppress(OSError):
                        sink.sendall(data)

        delivery = threading.Thread(target=deliver, daemon=True)
        delivery.start()
        try:
            while data := source.recv(CHUNK_BYTES):
                in_flight.put((time.monotonic() + ROUND_TRIP_S / 2, data))
        finally:
            in_flight.put(None)
            delivery.join()
