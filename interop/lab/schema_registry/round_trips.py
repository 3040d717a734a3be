"""The scenario registry-clients: each client writes each format to topics, and reads what all clients have written.

A client is a program that is called as `write JOB` or `read JOB`, and prints one JSON object with a member for each topic. JOB is a JSON
file with `registry` (a URL), `bootstrap`, `type`, `reference` (`name` and `schema`), `versions` (each with `schema`, `value` and, for
Protobuf, the path of its `descriptors`), `topics` (each with `name` and `headers`), and the `count` of records in a topic.

`write` registers the reference under its name. For each topic, it registers the versions in order under `TOPIC-value`, and produces each
one's value, with the schema's id in a header if `headers` is true. It prints for each version null, or the status and code of the refusal.
`read` prints each record's decoded `value`, and in `headers` whether it has the header.

The franz-go client does not validate JSON against its schema.
"""

from __future__ import annotations

import functools
import json
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

from .. import clients, process, servers
from ..apache import HERE
from ..process import Failure, Skipped
from ..table import Table
from . import formats, rest

NAME = "registry-clients"
ACCEPTED = formats.VALUES[:2]
OUTCOMES = [None, None, [409, 40901]]


def run(ottla: Path | None, cache: Path, work: Path, table: Table) -> None:
    trial = None
    with table.row(NAME, "start") as shown:
        if ottla is None:
            raise Skipped("needs the ottla binary")
        # The other clients need Python too, for its records and its Protobuf compiler.
        trial = Trial(ottla, clients.registry_python(cache), work)
        shown.append("one node serves the registry")
    if trial is None:
        return
    programs: dict[str, Callable[[], list[Any]]] = {
        "confluent-kafka": lambda: [*clients.registry_python(cache), HERE / "python" / "confluent_kafka_registry.py"],
        "javascript": lambda: _javascript(cache),
        "franz-go": lambda: _go(cache),
    }
    for client, install in programs.items():
        with table.row(NAME, f"{client} writes") as shown:
            trial.programs[client] = install()
            shown.append(_each_type(functools.partial(trial.write, client)))
            shown.append("each with a reference, two versions and a refused third, and with ids as prefix and in headers")
    for client in programs:
        with table.row(NAME, f"{client} reads") as shown:
            if client not in trial.programs:
                raise Skipped("the client is not installed")
            shown.append(_each_type(functools.partial(trial.read, client)))
    with table.row(NAME, "stop") as shown:
        trial.node.stop()
        shown.append("the node ends cleanly")


def _each_type(step: Callable[[str], str]) -> str:
    """Runs a step for all formats, so that the failure of one does not hide the others."""
    passed, failed = [], []
    for schema_type in formats.TYPES:
        try:
            passed.append(step(schema_type))
        except Failure as failure:
            failed.append(f"{schema_type}: {failure}")
    if failed:
        raise Failure("\n    ".join([*failed, f"passed: {', '.join(passed) or 'none'}"]))
    return ", ".join(passed)


class Trial:
    """A running node, and what the clients have written to it."""

    def __init__(self, ottla: Path, python: list[Any], work: Path) -> None:
        self._work, self._registry = work, f"127.0.0.1:{process.free_port()}"
        self._schemas = {it: formats.schemas(it, python, work) for it in formats.TYPES}
        self._writers: dict[str, list[str]] = {it: [] for it in formats.TYPES}
        self.programs: dict[str, list[Any]] = {}
        settings = [f"ottla.schema.registry.listener={self._registry}", "offsets.topic.num.partitions=1"]
        self.node = servers.OttlaNode(ottla, work / "node", settings)
        self.node.start()
        rest.get(self._registry, "/subjects")

    def write(self, client: str, schema_type: str) -> str:
        topics = _topics(client, schema_type)
        outcomes = self._run(client, "write", schema_type, topics)
        for topic in topics:
            name = topic["name"]
            _expect(f"the outcomes for {name}", outcomes.get(name), OUTCOMES)
            _expect(f"the versions of {name}", rest.get(self._registry, f"/subjects/{name}-value/versions").body, [1, 2])
            references = rest.get(self._registry, f"/subjects/{name}-value/versions/2").body.get("references", [])
            _expect(f"the references of {name}", [it["name"] for it in references], [self._schemas[schema_type]["reference"]["name"]])
        self._writers[schema_type].append(client)
        return schema_type

    def read(self, client: str, schema_type: str) -> str:
        writers = self._writers[schema_type]
        if not writers:
            raise Failure("no client has written it")
        topics = [topic for writer in writers for topic in _topics(writer, schema_type)]
        records = self._run(client, "read", schema_type, topics)
        for topic in topics:
            expected = [{"value": value, "headers": topic["headers"]} for value in ACCEPTED]
            _expect(f"the records of {topic['name']}", records.get(topic["name"]), expected)
        return f"{schema_type} of {' + '.join(writers)}"

    def _run(self, client: str, phase: str, schema_type: str, topics: list[dict[str, Any]]) -> Any:
        job = {"registry": f"http://{self._registry}", "bootstrap": self.node.bootstrap, "type": schema_type}
        job |= {"topics": topics, "count": len(ACCEPTED), **self._schemas[schema_type]}
        path = self._work / f"{client}-{phase}-{schema_type.lower()}.json"
        path.write_text(json.dumps(job))
        output = process.run([*self.programs[client], phase, path], 180)
        try:
            return json.loads(output)
        except ValueError:
            raise Failure(f"the output is not JSON{process.last_lines(output)}") from None


def _topics(client: str, schema_type: str) -> list[dict[str, Any]]:
    return [{"name": f"{client}-{schema_type.lower()}-{form}", "headers": form == "headers"} for form in ("prefix", "headers")]


def _expect(what: str, found: Any, expected: Any) -> None:
    if found != expected:
        raise Failure(f"{what} are {found}, not {expected}")


def _javascript(cache: Path) -> list[Any]:
    if shutil.which("node") is None or shutil.which("npm") is None:
        raise Skipped("no node or npm on the PATH")
    home, wanted = cache / "node-registry", (HERE / "node" / "package.json").read_text()
    stamp = home / "complete"
    if not stamp.exists() or stamp.read_text() != wanted:
        shutil.rmtree(home, ignore_errors=True)
        home.mkdir()
        (home / "package.json").write_text(wanted)
        try:
            process.run(["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund"], 600, cwd=home)
        except Failure as failure:
            raise Skipped(f"@confluentinc/schemaregistry could not be installed: {failure}") from None
        stamp.write_text(wanted)
    return ["env", f"NODE_PATH={home / 'node_modules'}", "node", HERE / "node" / "registry.js"]


def _go(cache: Path) -> list[Any]:
    if shutil.which("go") is None:
        raise Skipped("no go on the PATH")
    source = HERE / "go" / "registry"
    try:
        process.run(["go", "mod", "download"], 300, cwd=source)
    except Failure as failure:
        raise Skipped(f"franz-go could not be fetched: {failure}") from None
    process.run(["go", "build", "-o", cache / "go-registry", "."], 600, cwd=source)
    return [cache / "go-registry"]
