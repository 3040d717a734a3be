"""The console's search and export through curl, beside `ottla search`."""

from __future__ import annotations

import json
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from urllib.parse import urlencode

from ... import process
from ...rest_proxy.client import free_address
from ...schema_registry.rest import get
from .commands import reading, save
from .data import ABSENT_TEXT, DOCUMENTS, QUERY, SOME_ORDERS, DataSet, files, stored
from .load import Load, Peer, Run, Sample, expect, timed
from .stage import Argv, Stage
from .tools import full_search, json_search, text_search

# These are the console's limits for one request.
MAX_MATCHES = 500
MAX_EXPORTED = 1_000_000


@dataclass(frozen=True)
class Console:
    address: str
    pid: int

    def curl(self, topic: str, path: str, **query: object) -> Argv:
        url = f"http://{self.address}/topics/{topic}/records/{path}?{urlencode({'from': 'beginning', **query})}"
        return ("curl", "--silent", "--show-error", "--fail", "--noproxy", "*", url)


@cache
def _console(stage: Stage, binary: Path) -> Console:
    """A console in its own process, so that the consoles of both builds read the same records."""
    address = free_address()
    with stage.new_path("console-log").open("wb") as log:
        server = process.start([binary, "console", "-b", stage.site.node.bootstrap, "--schema-registry", f"http://{stage.site.registry}",
                                "--listen", address], stdout=log, stderr=log)
    stage.cleanup.callback(process.end, server)
    get(address, "/")
    return Console(address=address, pid=server.pid)


def _search(data: DataSet, is_json: bool) -> Run:
    def run(stage: Stage, binary: Path) -> Sample:
        console = _console(stage, binary)
        condition = {"kind": "json", "q": QUERY} if is_json else {"kind": "text", "q": ABSENT_TEXT}
        argv = console.curl(stored(stage, data), "search", limit=MAX_MATCHES, **condition)
        output = stage.work / "events"
        sample = timed(lambda: save(argv, output), [console.pid])
        events = [json.loads(line) for line in output.read_bytes().splitlines()]
        expect("the end of the search", [it["stop"] for it in events[-1:]], ["Search complete"])
        expect("the searched records", events[-1]["passed"], stage.count(data.large))
        expect("the matches", sum(len(it["rows"]) for it in events), files(stage, data).matches if is_json else 0)
        return sample

    return run


def _export(data: DataSet) -> Run:
    def run(stage: Stage, binary: Path) -> Sample:
        console = _console(stage, binary)
        return reading(stage, console.curl(stored(stage, data), "export/file", count=MAX_EXPORTED), stage.count(data.large), [console.pid])

    return run


def _loads(data: DataSet, suffix: str) -> list[Load]:
    def load(name: str, run: Run, tool: Run) -> Load:
        return Load(name=f"console/{name}-{suffix}", large=data.large, unit="records", run=run, peer=Peer("`ottla search`", tool))

    return [
        load("text", _search(data, is_json=False), text_search(data)),
        load("query", _search(data, is_json=True), json_search(data)),
        load("export", _export(data), full_search(data)),
    ]


LOADS = [*_loads(SOME_ORDERS, "orders"), *_loads(DOCUMENTS, "documents")]
