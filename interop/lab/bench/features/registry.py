"""Requests to a node's schema registry, and its start with many schemas."""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import cache
from pathlib import Path

from ...rest_proxy.client import free_address
from ...schema_registry.rest import call
from ...servers import OttlaNode
from ..http_load import request
from .data import send
from .load import Load, Peer, Run, Sample
from .requests import requesting
from .rest_proxy import ACKNOWLEDGED
from .stage import Stage, running
from .starts import starting

SCHEMAS = 2000
REQUESTS = 20_000
SCHEMAS_AT_START = 100_000
VERSIONS_PER_SUBJECT = 10
FIELDS = 12
CONNECTIONS = 8


def _compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


def _schema(name: str, *added: str) -> str:
    """An Avro record. The added fields have a default, so that it stays compatible."""
    fields = [{"name": f"field{index}", "type": "string"} for index in range(FIELDS)]
    return _compact({"type": "record", "name": name.replace("-", "_"), "fields": fields + [{"name": it, "type": "long", "default": 0} for it in added]})


def _new_subjects(stage: Stage) -> list[str]:
    return [stage.unique("subject") for _ in range(stage.count(SCHEMAS))]


def _register(stage: Stage, binary: Path, subjects: list[str]) -> Sample:
    site = stage.site_of(binary)
    requests = [request("POST", f"/subjects/{it}/versions", {"schema": _schema(it)}) for it in subjects]
    return requesting(site, site.registry, requests, CONNECTIONS, b'"id":', len(requests))


def _write_as_records(stage: Stage, binary: Path) -> Sample:
    site = stage.site_of(binary)
    with stage.topic(site, partitions=1) as topic:
        requests = [request("POST", f"/topics/{topic}", {"records": [{"value": _schema(it)}]}, "application/vnd.kafka.json.v2+json")
                    for it in _new_subjects(stage)]
        return requesting(site, site.proxy, requests, CONNECTIONS, ACKNOWLEDGED, len(requests))


@cache
def _registered(stage: Stage, binary: Path) -> list[str]:
    subjects = _new_subjects(stage)
    _register(stage, binary, subjects)
    return subjects


def _reader(make: Callable[[str, int, int], bytes], marker: bytes) -> Run:
    """`make` gets a registered subject, an id that exists, and the number of the request. Each response must have the marker once."""

    def run(stage: Stage, binary: Path) -> Sample:
        site = stage.site_of(binary)
        subjects = _registered(stage, binary)
        requests = [make(subjects[it % len(subjects)], 1 + it % len(subjects), it) for it in range(stage.count(REQUESTS))]
        return requesting(site, site.registry, requests, CONNECTIONS, marker, len(requests))

    return run


def _check(subject: str, _id: int, number: int) -> bytes:
    return request("POST", f"/compatibility/subjects/{subject}/versions/latest", {"schema": _schema(subject, f"added{number}")})


def _stored_schema(number: int) -> str:
    """The key and the value in the topic `_schemas` for the schema with the id `number + 1`."""
    place = {"subject": f"topic-{number // VERSIONS_PER_SUBJECT}-value", "version": number % VERSIONS_PER_SUBJECT + 1}
    value = {**place, "id": number + 1, "schema": _schema(f"R{number}"), "deleted": False}
    return f"{_compact({'keytype': 'SCHEMA', **place, 'magic': 1})}\t{_compact(value)}\n"


@cache
def _stored_schemas(stage: Stage, count: int) -> Path:
    path = stage.new_path("schemas")
    path.write_text("".join(map(_stored_schema, range(count))))
    return path


def _start(stage: Stage, binary: Path, count: int) -> Sample:
    """Times a node's start until its registry resolves the last id."""
    address = free_address()
    with running(binary, OttlaNode(binary, stage.new_path("node"), [f"ottla.schema.registry.listener={address}"])) as site:
        site.create("_schemas", partitions=1, settings=["cleanup.policy=compact"])
        send(stage, site.node, "_schemas", _stored_schemas(stage, count), "-K", "\t")
        site.node.stop()
        return starting(site.node, lambda: call(address, "GET", f"/schemas/ids/{count}").status == 200)


def _reading_load(name: str, make: Callable[[str, int, int], bytes], marker: bytes) -> Load:
    constant = Peer("`GET /schemas/types`", _reader(lambda *_: request("GET", "/schemas/types"), b'"AVRO"'))
    return Load(name=f"registry/{name}", large=REQUESTS, unit="requests", run=_reader(make, marker), peer=constant)


LOADS = [
    Load(name="registry/register", large=SCHEMAS, unit="schemas", run=lambda stage, binary: _register(stage, binary, _new_subjects(stage)),
         peer=Peer("the REST proxy writes them", _write_as_records)),
    _reading_load("look-up", lambda subject, *_: request("POST", f"/subjects/{subject}", {"schema": _schema(subject)}), b'"version":1'),
    _reading_load("get-by-id", lambda _subject, id, _number: request("GET", f"/schemas/ids/{id}"), b'"schema":'),
    _reading_load("compatibility", _check, b'"is_compatible":true'),
    Load(name="registry/start", large=SCHEMAS_AT_START, unit="schemas", run=lambda stage, binary: _start(stage, binary, stage.count(SCHEMAS_AT_START)),
         peer=Peer("a start with one schema", lambda stage, binary: _start(stage, binary, 1))),
]
