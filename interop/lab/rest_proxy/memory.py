"""The scenario rest-memory: a node with 1 GiB survives the largest bodies and the most stalled readers, and serves other clients meanwhile."""

from __future__ import annotations

import base64
import http.client
import json
import os
import re
import resource
import socket
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from urllib.parse import urlencode

from .. import servers
from ..bench.http_load import connect, request
from ..process import Failure
from ..table import Table
from .client import Client, free_address, start_node
from .interfaces import succeed

NAME = "rest-memory"
CAP_MIB, BODY_BYTES, CLIENTS, STREAMS = 1024, 8 << 20, 64, 1000
SCHEMA_BYTES, ASSERTIONS = 990_000, 10_000
# An unoptimized node converts one large body in seconds.
PATIENCE_S = 900
STALL_S = 20

POINTS = json.dumps({"type": "array", "items": {"type": "record", "name": "Point", "fields": [{"name": "a", "type": "int"}]}})
NODES = 'syntax = "proto3"; message N { repeated N c = 1; int32 a = 2; }'


def run(ottla: Path | None, work: Path, table: Table) -> None:
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    loads: dict[str, Callable[[Trial], str]] = {
        "large bodies": Trial.large_bodies, "large schemas": Trial.large_schemas, "stalled readers": Trial.stalled_readers,
    }
    for name, load in loads.items():
        with table.row(NAME, name) as shown, ExitStack() as stack:
            console = free_address()
            cap = ["prlimit", f"--data={CAP_MIB << 20}", "--core=0"]
            node, proxy, registry = start_node(ottla, work / name.replace(" ", "-"), [f"ottla.admin.listener={console}"], cap)
            stack.callback(node.kill)
            trial = Trial(node, proxy, registry, console)
            shown.append(f"{load(trial)}; at most {trial.peak_mib()} MiB resident; another client waited at most {trial.slowest_s:.1f} s")


def _repeated(item: str, size: int) -> str:
    return ",".join([item] * (size // (len(item) + 1)))


class Trial:
    def __init__(self, node: servers.OttlaNode, proxy: str, registry: str, console: str) -> None:
        self._node, self._proxy, self._registry, self._console = node, proxy, registry, console
        self.slowest_s = 0.0
        self._serve_another()

    def peak_mib(self) -> int:
        return int(re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{self._node.pid}/status").read_text())[0]) >> 10

    def _serve_another(self) -> None:
        """Writes and reads a record of another topic."""
        start = time.monotonic()
        try:
            with closing(Client(self._proxy)) as client:
                body = {"value_schema": '"string"', "records": [{"value": "x" * 20_000}]}
                offset = client.call("POST", "/topics/other", body, "avro")["offsets"][0]["offset"]
                if not client.call("GET", f"/topics/other/partitions/0/records?offset={offset}&format=avro&timeout=30000"):
                    raise Failure("another client's record is missing")
        except Failure as failure:
            raise Failure(f"{failure}{'' if self._node.is_running else ', and the node has ended'}") from None
        self.slowest_s = max(self.slowest_s, time.monotonic() - start)

    def _flood(self, address: str, requests: Sequence[tuple[str, bytes, str]]) -> Counter[int]:
        """Posts all `requests` at once, and returns the statuses. A connection that is closed during its upload has the status 0."""
        def post(path: str, body: bytes, media_type: str) -> int:
            with closing(http.client.HTTPConnection(address, timeout=PATIENCE_S)) as connection:
                try:
                    connection.request("POST", path, body, {"Content-Type": media_type, **({"Origin": f"http://{address}"} if "form" in media_type else {})})
                    response = connection.getresponse()
                    response.read()
                except ConnectionError:
                    return 0
                return response.status

        with ThreadPoolExecutor(len(requests)) as pool:
            running = [pool.submit(post, *it) for it in requests]
            while not all(it.done() for it in running):
                self._serve_another()
                time.sleep(0.2)
        self._serve_another()
        return Counter(it.result() for it in running)

    def _bodies(self) -> Iterator[tuple[str, str, str]]:
        size, cluster = BODY_BYTES - 1000, Client(self._proxy).call("GET", "/v3/clusters")["data"][0]["cluster_id"]
        # The records have nearly the most values that are allowed, and are filled up with spaces.
        points = f"[{_repeated('{"a":1}', 3_900_000)}]"
        for format, schema, part, text in [
            ("binary", None, "value", f'"{"A" * (size // 4 * 4)}"'),
            ("json", None, "key", f"[{_repeated('1', 1_990_000)}]"),
            ("avro", POINTS, "value", points),
            ("protobuf", NODES, "value", f'{{"c":{points}}}'),
            ("jsonschema", '{"items":{"type":"object"}}', "value", points),
        ]:
            named = f'"{part}_schema":{json.dumps(schema)},' if schema else ""
            yield f"/topics/{format}-{{}}", f'{{{named}"records":[{{"{part}":{text.ljust(size - 200)}}}]}}', f"application/vnd.kafka.{format}.v2+json"
        small = f'{{"records":[{",".join([f"""{{"value":"{"A" * 64}"}}"""] * 100_000)}]}}'
        yield "/topics/many-{}", small, "application/vnd.kafka.binary.v2+json"
        record = f'{{"value":{{"type":"AVRO","schema":{json.dumps(POINTS)},"data":{points.ljust(size - 200)}}}}}'
        yield f"/v3/clusters/{cluster}/topics/v3-{{}}/records", record, "application/json"
        yield "/topics/avro-{}/webhook", points.ljust(size), "application/json"

    def large_bodies(self) -> str:
        statuses: Counter[int] = Counter()
        for path, text, media_type in self._bodies():
            # With several topics, the requests can use all of their memory.
            body = text.encode()
            statuses += self._flood(self._proxy, [(path.format(it % 4), body, media_type) for it in range(CLIENTS)])
        succeed(self._registry, "POST", "/subjects/other-key/versions", json.dumps({"schema": POINTS}), Content_Type="application/json")
        path = "/topics/other/records/produce"
        token, = re.findall(r'<meta name="csrf" content="([^"]*)"', succeed(self._console, "GET", path))
        form = urlencode({"csrf": token, "key_encoding": "schema"}) + f"&key=[{_repeated('{"a":1}', 3_900_000)}]"
        statuses += self._flood(self._console, [(path, form.encode(), "application/x-www-form-urlencoded")] * CLIENTS)
        return f"statuses {dict(statuses)}"

    def large_schemas(self) -> str:
        def schemas(number: int) -> dict[str, str]:
            fields = ",".join(f'{{"name":"a{it:x}","type":"int"}}' for it in range(SCHEMA_BYTES // 30))
            messages = "".join(f"message M{it:x}{{}}" for it in range(SCHEMA_BYTES // 15))
            ranges = ",".join(f'{{"minimum":{it}}}' for it in range(ASSERTIONS))
            return {
                "avro": f'{{"type":"record","name":"R{number}","fields":[{fields}]}}',
                "protobuf": f'syntax="proto3";message R{number}{{}}{messages}',
                "jsonschema": f'{{"title":"R{number}","anyOf":[{ranges},{_repeated('{"items":{}}', SCHEMA_BYTES // 2)}]}}',
            }

        statuses: Counter[int] = Counter()
        each = [schemas(it) for it in range(CLIENTS)]
        for format, kind in {"avro": "AVRO", "protobuf": "PROTOBUF", "jsonschema": "JSON"}.items():
            bodies = [json.dumps({"schemaType": kind, "schema": it[format]}).encode() for it in each]
            statuses += self._flood(self._registry, [(f"/subjects/{format}{n}/versions", it, "application/json") for n, it in enumerate(bodies)])
            bodies = [json.dumps({"value_schema": it[format], "records": [{"value": {}}]}).encode() for it in each]
            media_type = f"application/vnd.kafka.{format}.v2+json"
            statuses += self._flood(self._proxy, [(f"/topics/{format}-{n}", it, media_type) for n, it in enumerate(bodies)])
        return f"statuses {dict(statuses)}"

    def stalled_readers(self) -> str:
        with closing(Client(self._proxy)) as client, ExitStack() as stack:
            for topic, size in {"small": 1000, "large": 900_000}.items():
                for _ in range(12):
                    records = [{"value": base64.b64encode(os.urandom(size)).decode()} for _ in range(900_000 // size)]
                    client.call("POST", f"/topics/{topic}", {"records": records}, "binary")
            streams: list[socket.socket] = []
            # A node with a low limit of open files takes fewer streams than the most.
            for number in range(STREAMS):
                path = f"/topics/{'small' if number % 4 else 'large'}/events?from=earliest"
                stream = stack.enter_context(connect(self._proxy, request("GET", path)))
                if int(stream.recv(12)[9:]) != 200:
                    break
                streams.append(stream)
            # The other client's read counts as a stream too.
            streams.pop().close()
            for number in range(len(streams) // 4):
                client.call("POST", f"/consumers/g{number}", {"name": "one", "auto.offset.reset": "earliest"})
                client.call("POST", f"/consumers/g{number}/instances/one/assignments", {"partitions": [{"topic": "small", "partition": 0}]})
                client.call("GET", f"/consumers/g{number}/instances/one/records?max_bytes=1&timeout=30000")
            deadline = time.monotonic() + STALL_S
            while time.monotonic() < deadline:
                self._serve_another()
                time.sleep(0.2)
        return f"{len(streams)} stalled streams and {len(streams) // 4} idle instances"
