"""A mock of S3 in memory, which can fail or be slow. It takes no uploads in parts."""

from __future__ import annotations

import re
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit


class Bucket(ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects: dict[str, bytes] = {}
        self.is_down, self.delay_s = False, 0
        self.settings = {
            "ottla.tiering.url": "s3://bucket",
            "rsm.config.storage.s3.endpoint.url": f"http://127.0.0.1:{self.server_port}",
            "rsm.config.storage.s3.region": "us-east-1",
            "rsm.config.storage.aws.access.key.id": "dummy",
            "rsm.config.storage.aws.secret.access.key": "dummy",
        }
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def recover_after(self, seconds: float) -> None:
        time.sleep(seconds)
        self.is_down, self.delay_s = False, 0

    def listing(self, query: dict[str, str]) -> bytes:
        prefix, entries = query.get("prefix", ""), set()
        for key, data in list(self.objects.items()):
            if key.startswith(prefix) and key > query.get("start-after", ""):
                folder, slash, _ = key.removeprefix(prefix).partition("/")
                if slash and "delimiter" in query:
                    entries.add(f"<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>")
                else:
                    entries.add(f"<Contents><Key>{key}</Key><Size>{len(data)}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>")
        return f"<ListBucketResult>{''.join(sorted(entries))}</ListBucketResult>".encode()


class Handler(BaseHTTPRequestHandler):
    server: Bucket
    protocol_version = "HTTP/1.1"

    def log_message(self, *_: Any, **__: Any) -> None:
        """The node's log has the failed requests."""

    def handle(self) -> None:
        try:
            super().handle()
        except ConnectionError:
            # The node was killed, or has given up on a slow response.
            self.close_connection = True

    def _answer(self, status: int, body: bytes = b"", content_range: str = "") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("ETag", '"1"')
        self.send_header("Last-Modified", self.date_time_string())
        if content_range:
            self.send_header("Content-Range", content_range)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def _serve(self) -> None:
        url, objects = urlsplit(self.path), self.server.objects
        key, body = unquote(url.path)[len("/bucket/") :], self.rfile.read(int(self.headers.get("Content-Length", 0)))
        time.sleep(self.server.delay_s)
        if self.server.is_down:
            self._answer(503, b"<Error><Code>ServiceUnavailable</Code></Error>")
        elif not key:
            self._answer(200, self.server.listing(dict(parse_qsl(url.query))))
        elif self.command == "PUT":
            objects[key] = body
            self._answer(200)
        elif self.command == "DELETE":
            objects.pop(key, None)
            self._answer(204)
        elif (data := objects.get(key)) is None:
            self._answer(404, b"<Error><Code>NoSuchKey</Code></Error>")
        elif wanted := re.match(r"bytes=(\d+)-(\d+)", self.headers.get("Range", "")):
            first, last = int(wanted[1]), min(int(wanted[2]), len(data) - 1)
            self._answer(206, data[first : last + 1], f"bytes {first}-{last}/{len(data)}")
        else:
            self._answer(200, data)

    do_GET = do_HEAD = do_PUT = do_DELETE = _serve
