"""The tools with Avro, Protobuf and JSON Schema, beside confluent-kafka's serializers for Python."""

from __future__ import annotations

import json
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from ... import clients, process
from ...apache import HERE, cache_folder
from .commands import consume, reading, writing
from .data import FEW_ORDERS, QUERY, files
from .load import Load, Peer, Sample
from .stage import TIMEOUT_S, Argv, Stage
from .tools import json_search, plain_consumer, produce, producer, search

DATA = FEW_ORDERS


@dataclass(frozen=True)
class Format:
    """A kind of schema, with the schema of the orders."""

    name: str
    file_name: str
    schema: str


def _record(name: str, /, **fields: object) -> dict[str, object]:
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


def _object(**members: object) -> dict[str, object]:
    return {"type": "object", "required": list(members), "additionalProperties": False,
            "properties": {member: {"type": kind} if isinstance(kind, str) else kind for member, kind in members.items()}}


AVRO = Format(name="avro", file_name="order.avsc", schema=json.dumps(_record(
    "Order", id="long", customer=_record("Customer", id="int", name="string"), status="string", total="double",
    items={"type": "array", "items": _record("Item", sku="string", quantity="int")}, trace="string")))
JSON_SCHEMA = Format(name="json-schema", file_name="order.json", schema=json.dumps(_object(
    id="integer", customer=_object(id="integer", name="string"), status="string", total="number",
    items={"type": "array", "items": _object(sku="string", quantity="integer")}, trace="string")))
PROTOBUF = Format(name="protobuf", file_name="order.proto", schema="""syntax = "proto3";
message Order { int32 id = 1; Customer customer = 2; string status = 3; double total = 4; repeated Item items = 5; string trace = 6; }
message Customer { int32 id = 1; string name = 2; }
message Item { string sku = 1; int32 quantity = 2; }
""")


@cache
def _schema_file(stage: Stage, kind: Format) -> Path:
    path = stage.work / kind.file_name
    path.write_text(kind.schema)
    return path


def _registry(stage: Stage) -> str:
    return f"http://{stage.site.registry}"


def _encode(stage: Stage, binary: Path, topic: str, kind: Format) -> Argv:
    return produce(stage, binary, topic, "--schema-registry", _registry(stage), f"--reader-property=value.schema.file={_schema_file(stage, kind)}")


@cache
def _encoded(stage: Stage, kind: Format) -> str:
    """The name of a topic that holds the orders in that format."""
    stage.site.create(kind.name)
    with files(stage, DATA).values.open("rb") as lines:
        process.run(_encode(stage, stage.ottla, kind.name, kind), TIMEOUT_S, stdin=lines)
    return kind.name


@cache
def _python(stage: Stage, kind: Format) -> Argv:
    """The start of the peer's command line. A Protobuf schema is compiled in advance, as in an application."""
    python = clients.registry_python(cache_folder())
    schema = _schema_file(stage, kind)
    if kind == PROTOBUF:
        process.run([*python, "-m", "grpc_tools.protoc", f"-I{stage.work}", f"--python_out={stage.work}", schema], TIMEOUT_S)
    return (*python, "-B", HERE / "bench" / "schema_client.py", stage.site.node.bootstrap, _registry(stage), schema)


def _loads(kind: Format) -> list[Load]:
    def encode(stage: Stage, binary: Path) -> Sample:
        return writing(stage, lambda topic: _encode(stage, binary, topic, kind), files(stage, DATA).values, stage.count(DATA.large))

    def decode(stage: Stage, binary: Path) -> Sample:
        argv = consume(stage.site, binary, _encoded(stage, kind), "--decode", "--schema-registry", _registry(stage))
        return reading(stage, argv, stage.count(DATA.large))

    def query(stage: Stage, binary: Path) -> Sample:
        argv = search(stage, binary, _encoded(stage, kind), "--schema-registry", _registry(stage), "--json", QUERY)
        return reading(stage, argv, files(stage, DATA).matches)

    def python_encode(stage: Stage, _: Path) -> Sample:
        return writing(stage, lambda topic: (*_python(stage, kind), topic), files(stage, DATA).values, stage.count(DATA.large))

    def python_decode(stage: Stage, _: Path) -> Sample:
        count = stage.count(DATA.large)
        return reading(stage, (*_python(stage, kind), _encoded(stage, kind), "--read", str(count)), count)

    # Python validates JSON too slowly to be a useful peer.
    writer = Peer("`produce`, no schema", producer(DATA)) if kind == JSON_SCHEMA else Peer("confluent-kafka", python_encode)
    reader = Peer("`consume`, no schema", plain_consumer(DATA)) if kind == JSON_SCHEMA else Peer("confluent-kafka", python_decode)
    return [
        Load(name=f"{kind.name}/encode", large=DATA.large, unit="records", run=encode, peer=writer),
        Load(name=f"{kind.name}/decode", large=DATA.large, unit="records", run=decode, peer=reader),
        Load(name=f"{kind.name}/query", large=DATA.large, unit="records", run=query, peer=Peer("`search --json`, no schema", json_search(DATA))),
    ]


LOADS = [*_loads(AVRO), *_loads(PROTOBUF), *_loads(JSON_SCHEMA)]
