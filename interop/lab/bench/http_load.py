"""A generator of HTTP load, which needs less CPU time than http.client since its requests are encoded in advance."""

from __future__ import annotations

import json
import re
import selectors
import socket
from collections.abc import Iterable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field

from ..process import Failure

PATIENCE_S = 120
HEAD_END = b"\r\n\r\n"
LENGTH = re.compile(rb"content-length: (\d+)", re.IGNORECASE)


def request(method: str, path: str, body: object = None, content_type: str = "application/json") -> bytes:
    """Encodes a request. A body that is not bytes is sent as JSON."""
    data = body if isinstance(body, bytes) else b"" if body is None else json.dumps(body).encode()
    return f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: {content_type}\r\nContent-Length: {len(data)}\r\n\r\n".encode() + data


def connect(address: str, first: bytes) -> socket.socket:
    host, port = address.split(":")
    connection = socket.create_connection((host, int(port)))
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.sendall(first)
    return connection


@dataclass
class _Connection:
    stream: socket.socket
    received: bytearray = field(default_factory=bytearray)

    def receive(self) -> bytes | None:
        """Reads once, and returns the response's body if it is complete."""
        if not (data := self.stream.recv(1 << 18)):
            raise Failure("the server has closed a connection")
        self.received += data
        if (end := self.received.find(HEAD_END)) < 0:
            return None
        if not self.received.startswith(b"HTTP/1.1 200") or not (length := LENGTH.search(self.received, 0, end)):
            raise Failure(f"a request has failed, or its response has no length: {self.received[:600].decode(errors='replace')}")
        start = end + len(HEAD_END)
        if len(self.received) < start + int(length[1]):
            return None
        body = bytes(self.received[start:])
        self.received.clear()
        return body


def responses(address: str, requests: Iterable[bytes], connections: int) -> Iterator[bytes]:
    """Sends the requests with one in flight on each connection, and yields the bodies of the responses as they arrive."""
    unsent = iter(requests)
    with selectors.DefaultSelector() as selector, ExitStack() as sockets:
        for _, first in zip(range(connections), unsent):
            stream = sockets.enter_context(connect(address, first))
            selector.register(stream, selectors.EVENT_READ, _Connection(stream))
        while selector.get_map():
            if not (ready := selector.select(PATIENCE_S)):
                raise Failure(f"{address} has not answered within {PATIENCE_S} s")
            for key, _events in ready:
                if (body := key.data.receive()) is None:
                    continue
                if following := next(unsent, None):
                    key.data.stream.sendall(following)
                else:
                    selector.unregister(key.fileobj)
                yield body
