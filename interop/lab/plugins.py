"""Apache Kafka with the jars of a plugin, and a scripted HTTP service for the plugin to ask."""

from __future__ import annotations

import hashlib
import os
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from . import process, servers
from .apache import Apache
from .process import Failure, Skipped


def java(apache: Apache, pom: Path) -> list[str]:
    """The command line of a JVM with Apache Kafka and the dependencies in `pom`, without a main class."""
    home = apache.cache / f"{pom.parent.name}-{hashlib.sha256(pom.read_bytes()).hexdigest()[:16]}"
    if not (home / "complete").exists():
        try:
            process.run(["mvn", "-B", "-q", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={home}"], 600)
        except Failure as failure:
            raise Skipped(f"the jars of {pom} could not be fetched: {failure}") from None
        (home / "complete").touch()
    *start, path, _ = apache.tool("kafka-server-start")
    return [*start, f"{path}{os.pathsep}{home}/*"]


class PluginNode(servers.ApacheNode):
    def __init__(self, apache: Apache, pom: Path, home: Path, settings: Sequence[str] = ()) -> None:
        super().__init__(apache, home, settings)
        self._pom = pom

    def argv(self) -> list[str]:
        return [*java(self._apache, self._pom), "kafka.Kafka", str(self.properties)]


@dataclass(frozen=True)
class Response:
    # Without a status, the connection is closed.
    status: int | None
    body: str = ""
    delay_s: float = 0
    # Whether the connection is closed before the last byte that the header has announced.
    is_cut: bool = False


@contextmanager
def service(answer: Callable[[str, bytes], Response]) -> Iterator[str]:
    """Serves on loopback, and yields the URL. `answer` gets the path and the body of each request."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            response = answer(self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))))
            time.sleep(response.delay_s)
            if response.status is not None:
                # The client may have given up.
                with suppress(ConnectionError):
                    self.send_response(response.status)
                    self.send_header("Connection", "close")
                    self.send_header("Content-Length", str(len(response.body.encode()) + response.is_cut))
                    self.end_headers()
                    self.wfile.write(response.body.encode())

        do_POST = do_GET

        def log_message(self, format: str, *args: Any) -> None:
            """Requests are not logged."""

    class Server(ThreadingHTTPServer):
        request_queue_size = 256

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
