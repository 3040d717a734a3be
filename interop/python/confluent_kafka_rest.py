"""Sends generated records from a REST proxy to confluent-kafka's deserializers, and from its serializers back to the proxy.

Arguments: BOOTSTRAP PROXY_URL REGISTRY_URL FOLDER SEED COUNT
"""

from __future__ import annotations

import importlib
import json
import random
import struct
import sys
import urllib.error
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from typing import Any

import confluent_kafka as kafka  # type: ignore[import-not-found]
from confluent_kafka import schema_registry as registry
from confluent_kafka.schema_registry import avro, json_schema, protobuf  # type: ignore[import-not-found]
from confluent_kafka.serialization import MessageField, SerializationContext  # type: ignore[import-not-found]
from google.protobuf import json_format  # type: ignore[import-untyped]
from grpc_tools import protoc  # type: ignore[import-not-found]

AVRO_FIELDS = {
    "id": "long",
    "small": "int",
    "ratio": "double",
    "single": "float",
    "text": "string",
    "raw": "bytes",
    "price": {"type": "bytes", "logicalType": "decimal", "precision": 25, "scale": 4},
    "state": {"type": "enum", "name": "State", "symbols": ["NEW", "DONE"]},
    "note": ["null", "string", "long"],
    "items": {"type": "array", "items": {"type": "record", "name": "Item", "fields": [{"name": "on", "type": "boolean"}]}},
    "counts": {"type": "map", "values": "long"},
}
AVRO = json.dumps({"type": "record", "name": "Order", "fields": [{"name": name, "type": it} for name, it in AVRO_FIELDS.items()]})
JSON_SCHEMA = json.dumps({"title": "Order", "type": "object", "properties": {"id": {"type": "integer"}}, "required": ["id"]})
PROTOBUF = """syntax = "proto3";
message Order {
  int64 id = 1; uint64 big_count = 2; sint32 small = 3; double ratio = 4; float single = 5; string text = 6; bytes raw = 7;
  State state = 8; repeated Item items = 9; optional string note = 10;
  oneof choice { fixed64 number = 11; string word = 12; }
  message Item { bool on = 1; }
  enum State { NEW = 0; DONE = 1; }
}
"""
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
chance = random.Random()


def integer(bits: int) -> int:
    limit = 1 << (bits - 1)
    return chance.choice([0, -1, -limit, limit - 1, chance.randrange(-limit, limit), chance.randrange(-limit, limit)])


def real(code: str) -> float:
    """Any finite float (`f`) or double (`d`)."""
    while True:
        (number,) = struct.unpack(code, chance.randbytes(struct.calcsize(code)))
        if number - number == 0:
            return number


def text() -> str:
    return "".join(chance.choices('ab "\\/{}\n\r\t\0\x7fé日\u2028😀', k=chance.randrange(12)))


def avro_record() -> dict[str, Any]:
    return {
        "id": integer(64),
        "small": integer(32),
        "ratio": real("d"),
        "single": real("f"),
        "text": text(),
        "raw": chance.randbytes(chance.randrange(9)),
        "price": Decimal(integer(80)).scaleb(-4),
        "state": chance.choice(["NEW", "DONE"]),
        "note": chance.choice([None, text(), integer(64)]),
        "items": [{"on": chance.random() < 0.5} for _ in range(chance.randrange(3))],
        "counts": {text(): integer(64) for _ in range(chance.randrange(3))},
    }


def avro_to_json(record: dict[str, Any]) -> dict[str, Any]:
    """Avro's standard JSON."""
    unscaled, note = int(record["price"].scaleb(4)), record["note"]
    return record | {
        "raw": record["raw"].decode("latin-1"),
        "price": unscaled.to_bytes(unscaled.bit_length() // 8 + 1, "big", signed=True).decode("latin-1"),
        "note": None if note is None else {"string" if isinstance(note, str) else "long": note},
    }


def avro_from_json(record: dict[str, Any]) -> dict[str, Any]:
    return record | {
        "single": struct.unpack("f", struct.pack("f", record["single"]))[0],
        "raw": record["raw"].encode("latin-1"),
        "price": Decimal(int.from_bytes(record["price"].encode("latin-1"), "big", signed=True)).scaleb(-4),
        "note": record["note"] and next(iter(record["note"].values())),
    }


def json_record() -> dict[str, Any]:
    return {"id": integer(64), "ratio": real("d"), "nested": [{text(): text()}, None, True]}


@dataclass
class Format:
    name: str
    schema: str
    generate: Callable[[], Any]
    to_json: Callable[[Any], Any]
    from_json: Callable[[Any], Any]
    serializer: Any
    deserializer: Any


def protobuf_format(client: Any, folder: Path) -> Format:
    (folder / "order.proto").write_text(PROTOBUF)
    if protoc.main(["protoc", f"-I{folder}", f"--python_out={folder}", "order.proto"]) != 0:
        sys.exit("protoc has failed")
    sys.path.append(str(folder))
    order = importlib.import_module("order_pb2").Order

    def generate() -> Any:
        optional: Any = chance.choice([{}, {"number": abs(integer(64))}, {"word": text(), "note": text()}])
        numbers = {"id": integer(64), "big_count": integer(64) % (1 << 64), "small": integer(32), "ratio": real("d"), "single": real("f")}
        items = [order.Item(on=chance.random() < 0.5) for _ in range(chance.randrange(3))]
        return order(text=text(), raw=chance.randbytes(chance.randrange(9)), state=chance.randrange(2), items=items, **numbers, **optional)

    serdes = protobuf.ProtobufSerializer(order, client), protobuf.ProtobufDeserializer(order, schema_registry_client=client)
    return Format("protobuf", PROTOBUF, generate, json_format.MessageToDict, lambda it: json_format.ParseDict(it, order()), *serdes)


def call(url: str, format: str, body: Any = None) -> Any:
    media_type = f"application/vnd.kafka.{format}.v2+json"
    data = None if body is None else json.dumps(body).encode()
    try:
        with OPENER.open(urllib.request.Request(url, data, {"Content-Type": media_type, "Accept": media_type}), timeout=90) as response:
            return json.loads(response.read() or "null")
    except urllib.error.HTTPError as error:
        sys.exit(f"{url}: {error.read().decode()}")


def compare(what: str, found: list[Any], expected: list[Any]) -> None:
    for one, other in zip(found, expected):
        if one != other:
            sys.exit(f"{what}: {one!r} instead of {other!r}".replace("\n", " "))
    if len(found) != len(expected):
        sys.exit(f"{what}: {len(found)} records instead of {len(expected)}")


def from_http(bootstrap: str, proxy: str, format: Format, records: list[Any]) -> None:
    topic = f"{format.name}-from-http"
    body = {"value_schema": format.schema, "records": [{"value": format.to_json(it)} for it in records]}
    call(f"{proxy}/topics/{topic}", format.name, body)
    consumer = kafka.Consumer({"bootstrap.servers": bootstrap, "group.id": topic, "enable.auto.commit": False})
    consumer.assign([kafka.TopicPartition(topic, 0, 0)])
    context = SerializationContext(topic, MessageField.VALUE)
    compare(topic, [format.deserializer(it.value(), context) for it in consumer.consume(len(records), 60)], records)
    consumer.close()


def to_http(bootstrap: str, proxy: str, format: Format, records: list[Any]) -> None:
    topic = f"{format.name}-to-http"
    producer = kafka.Producer({"bootstrap.servers": bootstrap})
    for record in records:
        producer.produce(topic, format.serializer(record, SerializationContext(topic, MessageField.VALUE)))
    producer.flush(60)
    instance = call(f"{proxy}/consumers/{topic}", format.name, {"format": format.name, "auto.offset.reset": "earliest"})["base_uri"]
    call(f"{instance}/subscription", format.name, {"topics": [topic]})
    found: list[Any] = []
    while len(found) < len(records) and (more := call(f"{instance}/records?timeout=60000", format.name)):
        found += more
    compare(topic, [format.from_json(it["value"]) for it in found], records)


def main() -> None:
    bootstrap, proxy, url, folder, seed, count = sys.argv[1:]
    chance.seed(seed)
    client = registry.SchemaRegistryClient({"url": url})
    json_serdes = json_schema.JSONSerializer(JSON_SCHEMA, client), json_schema.JSONDeserializer(None, schema_registry_client=client)
    formats = [
        Format("avro", AVRO, avro_record, avro_to_json, avro_from_json, avro.AvroSerializer(client, AVRO), avro.AvroDeserializer(client)),
        Format("jsonschema", JSON_SCHEMA, json_record, dict, dict, *json_serdes),
        protobuf_format(client, Path(folder)),
    ]
    for format in formats:
        for direction in (from_http, to_http):
            direction(bootstrap, proxy, format, [format.generate() for _ in range(int(count))])
    print(f"{count} records in each direction, in {', '.join(it.name for it in formats)}")


if __name__ == "__main__":
    main()
