"""The scenario rest-faults: responses are cut off and nodes are killed, while four kinds of readers follow a topic."""

from __future__ import annotations

import functools
import http.server
import json
import os
import random
import shutil
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any

from .. import clients, process
from ..apache import HERE
from ..process import Failure, Skipped
from ..table import Table
from ..tiering.programs import install
from .client import Client, Refused, Unanswered
from .cutter import Cutter

NAME, TOPIC = "rest-faults", "numbers"
RECORDS, BATCH, PARTITIONS, NODES = 100_000, 500, 3, 3
# Each node is killed once, after these numbers of records.
KILLS = (20_000, 45_000, 70_000)
PATIENCE_S = 300
EVENT_SOURCE = "5.1.9"
# The partition, the offset and the value of each record that a reader has got.
Seen = list[tuple[int, int, int]]


class _Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()

    def log_message(self, *_: Any) -> None:
        pass


def run(ottla: Path | None, cache: Path, work: Path, seed: int, table: Table) -> None:
    with table.row(NAME, f"seed {seed}") as shown, ExitStack() as stack:
        if ottla is None or not (os.environ.get("CHROMIUM") or shutil.which("chromium")):
            raise Skipped("needs the ottla binary and chromium")
        browser = [*clients.browser_python(cache), HERE / "python" / "event_source.py"]
        library = ["env", f"PACKAGE_JSON={_event_source(cache)}", "node", HERE / "node" / "event_source.js"]
        page = stack.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), _Page))
        threading.Thread(target=page.serve_forever, daemon=True).start()
        stack.callback(page.shutdown)
        trial = Trial(ottla, work, f"http://127.0.0.1:{page.server_port}", seed, stack)
        with ThreadPoolExecutor() as pool:
            readers = {
                "by offset": pool.submit(trial.read_by_offset),
                "Chromium": pool.submit(trial.read_events, browser),
                "eventsource": pool.submit(trial.read_events, library),
                "instance": pool.submit(trial.read_with_instances),
            }
            trial.await_streams(2)
            trial.produce()
        for name, reader in readers.items():
            shown.append(_judge(name, *reader.result()))
        shown.append(f"{len(KILLS)} nodes killed")


def _event_source(cache: Path) -> Path:
    """Installs the npm package eventsource, and returns the `package.json` that requires it."""
    home = cache / f"eventsource-{EVENT_SOURCE}"
    install(home, ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix", home, f"eventsource@{EVENT_SOURCE}"])
    return home / "package.json"


def _judge(name: str, seen: Seen, cuts: int) -> str:
    if missing := set(range(RECORDS)) - {value for *_, value in seen}:
        raise Failure(f"{name}: {len(missing)} records are missing, from {min(missing)} on")
    repeated = len(seen) - len(set(seen))
    if cuts == 0 or (repeated and name != "instance"):
        raise Failure(f"{name}: {cuts} responses were cut, and {repeated} records were repeated")
    return f"{name}: all {RECORDS} records with {cuts} cuts, {repeated} repeated"


class Trial:
    def __init__(self, ottla: Path, work: Path, origin: str, seed: int, stack: ExitStack) -> None:
        self._ottla, self._work, self._origin, self._seed, self._stack = ottla, work, origin, seed, stack
        stack.callback(self._cluster, "down")
        lines = self._cluster("up", "--nodes", NODES, "--port", 0, "--rest-proxy").splitlines()
        self._proxies = next(it for it in lines if it.startswith("REST proxy: ")).replace("http://", "").split()[2:]
        process.run([ottla, "topics", *lines[-1].split(), "--create", "--topic", TOPIC, "--partitions", PARTITIONS], 60)
        self._streams: list[Cutter] = []
        self._deadline = time.monotonic() + PATIENCE_S

    def _cluster(self, *words: object) -> str:
        settings = {"KAFKA_OTTLA_REST_PROXY_ALLOWED_ORIGINS": self._origin, "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "3"}
        return process.run([self._ottla, "cluster", *words, "--dir", self._work], 120, env=os.environ | settings)

    def _cutter(self, addresses: list[str]) -> Cutter:
        return self._stack.enter_context(closing(Cutter(addresses, self._seed)))

    def _until_complete(self, seen: Seen) -> Iterator[None]:
        values: set[int] = set()
        counted = 0
        while len(values) < RECORDS and time.monotonic() < self._deadline:
            yield
            values.update(value for *_, value in seen[counted:])
            counted = len(seen)

    def produce(self) -> None:
        """Writes each number at least once. A node is killed before some batches, and restarted ten batches later."""
        order = random.Random(self._seed).sample(range(1, NODES + 1), NODES)
        steps = {at: ("kill", node) for at, node in zip(KILLS, order)} | {at + 10 * BATCH: ("restart", node) for at, node in zip(KILLS, order)}
        for first in range(0, RECORDS, BATCH):
            if first in steps:
                self._cluster(*steps[first])
            records = [{"key": it, "value": it} for it in range(max(first, 1), first + BATCH)]
            process.wait_until(functools.partial(self._write, records), PATIENCE_S, f"the records from {first} are written")
            time.sleep(0.1)

    def _write(self, records: list[Any]) -> bool:
        with suppress(Unanswered), closing(Client(random.choice(self._proxies))) as client:
            return all(it["error_code"] is None for it in client.call("POST", f"/topics/{TOPIC}", {"records": records})["offsets"])
        return False

    def read_by_offset(self) -> tuple[Seen, int]:
        cutter, offsets = self._cutter(self._proxies), [0] * PARTITIONS
        client = Client(cutter.address)
        seen: Seen = []
        for _ in self._until_complete(seen):
            for index, offset in enumerate(offsets):
                with suppress(Unanswered):
                    seen += _places(client.call("GET", f"/topics/{TOPIC}/partitions/{index}/records?format=json&count=1000&offset={offset}"))
                    offsets[index] = client.next_offset
        return seen, cutter.cuts

    def await_streams(self, count: int) -> None:
        """Waits until each stream has been cut off before the first record, and keeps it away until there are records."""
        process.wait_until(lambda: sum(it.cuts > 0 for it in self._streams) == count, PATIENCE_S, "the streams have begun")
        process.wait_until(functools.partial(self._write, [{"key": 0, "value": 0}]), PATIENCE_S, "the first record is written")
        for cutter in self._streams:
            cutter.may_reconnect.set()

    def read_events(self, browser: list[Any]) -> tuple[Seen, int]:
        cutter = self._cutter(self._proxies)
        cutter.may_reconnect.clear()
        self._streams.append(cutter)
        url = f"http://{cutter.address}/topics/{TOPIC}/events?format=json"
        result = json.loads(process.run([*browser, self._origin, url, RECORDS, PATIENCE_S], PATIENCE_S + 60))
        return [(it[0], it[1], it[2]) for it in result["records"]], cutter.cuts

    def read_with_instances(self) -> tuple[Seen, int]:
        """Takes the next node whenever an instance is gone."""
        cutters = [self._cutter([it]) for it in self._proxies]
        seen: Seen = []
        for turn, _ in enumerate(self._until_complete(seen)):
            client = Client(cutters[turn % NODES].address)
            with suppress(Unanswered):
                settings = {"format": "json", "auto.offset.reset": "earliest", "auto.commit.enable": False}
                instance = f"/consumers/readers/instances/{client.call('POST', '/consumers/readers', settings)['instance_id']}"
                try:
                    client.call("POST", f"{instance}/subscription", {"topics": [TOPIC]})
                    self._follow(client, instance, seen)
                finally:
                    with suppress(Refused):
                        Client(self._proxies[turn % NODES]).call("DELETE", instance)
        return seen, sum(it.cuts for it in cutters)

    def _follow(self, client: Client, instance: str, seen: Seen) -> None:
        """Reads and commits. After a cut it simply reads again, and gets what it has not committed."""
        failures = 0
        for _ in self._until_complete(seen):
            records = []
            try:
                records = _places(client.call("GET", f"{instance}/records?max_bytes=10000"))
                seen += records
                if last := {partition: offset for partition, offset, _ in records}:
                    client.call("POST", f"{instance}/offsets", {"offsets": [{"topic": TOPIC, "partition": p, "offset": o} for p, o in last.items()]})
                failures = 0
            except Unanswered:
                failures += 1
                if failures > 3:
                    return
            except Refused as refusal:
                if refusal.status != 404:
                    raise
                return


def _places(records: list[Any]) -> Seen:
    return [(it["partition"], it["offset"], it["value"]) for it in records]
