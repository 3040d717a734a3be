"""A load balancer that cuts responses off."""

from __future__ import annotations

import random
import select
import socket
import socketserver
import threading
from contextlib import suppress

MAX_BYTES = 400_000


class Cutter(socketserver.ThreadingTCPServer):
    """Passes each connection to one of `addresses`, and closes both sides after a random number of the response's bytes."""

    daemon_threads = True

    def __init__(self, addresses: list[str], seed: int) -> None:
        super().__init__(("127.0.0.1", 0), _Connection)
        self.addresses, self.chance, self.cuts = addresses, random.Random(seed), 0
        # While this is cleared, a connection is cut after its first event, and later ones wait.
        self.may_reconnect = threading.Event()
        self.may_reconnect.set()
        self.address = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class _Connection(socketserver.BaseRequestHandler):
    server: Cutter

    def handle(self) -> None:
        if self.server.cuts:
            self.server.may_reconnect.wait()
        host, port = self.server.chance.choice(self.server.addresses).split(":")
        left = self.server.chance.randrange(MAX_BYTES)
        # The node may be down, and either side may close its connection.
        with suppress(OSError), socket.create_connection((host, int(port))) as node:
            while True:
                source = select.select([self.request, node], [], [])[0][0]
                if not (data := source.recv(65536)):
                    return
                if source is not node:
                    node.sendall(data)
                    continue
                self.request.sendall(data[:left])
                if (left := left - len(data)) < 0 or (b"\n\n" in data and not self.server.may_reconnect.is_set()):
                    self.server.cuts += 1
                    return
