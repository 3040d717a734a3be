"""An HTTP proxy on loopback that delays each request. It has a process of its own, so that it does not disturb a measuring one."""

from __future__ import annotations

import multiprocessing
import os
import re
import socket
import threading
import time
from contextlib import suppress
from typing import Any

BUFFER_BYTES = 1 << 20


class SlowLink:
    def __init__(self, target: int, delay_s: float, bytes_per_second: float | None) -> None:
        """Forwards to the port `target`. `bytes_per_second` limits the responses of each connection."""
        self._target, self._delay_s, self._rate = target, delay_s, bytes_per_second
        context = multiprocessing.get_context("fork")
        self._requests: Any = context.Value("q")
        self._received: Any = context.Value("q")
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.port = listener.getsockname()[1]
            self._process = context.Process(target=self._accept, args=(listener,), daemon=True)
            self._process.start()

    def close(self) -> None:
        self._process.kill()
        self._process.join()

    def totals(self) -> tuple[int, int]:
        """The number of requests, and the bytes of their responses."""
        return self._requests.value, self._received.value

    def _accept(self, listener: socket.socket) -> None:
        os.nice(19)
        while True:
            threading.Thread(target=self._serve, args=(listener.accept()[0],), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        """Either side may close its connection at any time, which closes the other one."""
        with suppress(OSError), client, socket.create_connection(("127.0.0.1", self._target)) as server:
            for it in (client, server):
                it.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            responses = threading.Thread(target=self._forward_responses, args=(server, client), daemon=True)
            responses.start()
            try:
                self._forward_requests(client, server)
            finally:
                server.shutdown(socket.SHUT_RDWR)
                responses.join()

    def _forward_requests(self, client: socket.socket, server: socket.socket) -> None:
        with client.makefile("rb") as stream:
            while head := stream.readline():
                while (line := stream.readline()).strip():
                    head += line
                if re.search(rb"(?im)^transfer-encoding:", head):
                    raise ValueError("the proxy cannot find the end of a request without a Content-Length")
                time.sleep(self._delay_s)
                with self._requests.get_lock():
                    self._requests.value += 1
                server.sendall(head + line)
                left = int(found[1]) if (found := re.search(rb"(?im)^content-length: *(\d+)", head)) else 0
                while left and (part := stream.read(min(left, BUFFER_BYTES))):
                    server.sendall(part)
                    left -= len(part)

    def _forward_responses(self, server: socket.socket, client: socket.socket) -> None:
        buffer = memoryview(bytearray(BUFFER_BYTES))
        with suppress(OSError):
            while size := server.recv_into(buffer):
                due = time.monotonic() + (size / self._rate if self._rate else 0)
                client.sendall(buffer[:size])
                with self._received.get_lock():
                    self._received.value += size
                if (early := due - time.monotonic()) > 0:
                    time.sleep(early)
        with suppress(OSError):
            client.shutdown(socket.SHUT_RDWR)
