"""Writes or prints JSON lines through confluent-kafka's serializers, as the peer of Ottla's tools in features.py."""

from __future__ import annotations

import argparse
import importlib
import json
import sys
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import confluent_kafka as kafka  # type: ignore[import-not-found]
from confluent_kafka.schema_registry import SchemaRegistryClient  # type: ignore[import-not-found]
from confluent_kafka.serialization import MessageField, SerializationContext  # type: ignore[import-not-found]
from real_client import PATIENCE_S, fail_on


@dataclass(frozen=True)
class Codec:
    encode: Callable[[str], bytes]
    decode: Callable[[bytes], str]


def avro_codec(schema: Path, registry: Any, context: Any) -> Codec:
    avro = importlib.import_module("confluent_kafka.schema_registry.avro")
    serializer = avro.AvroSerializer(registry, schema.read_text())
    deserializer = avro.AvroDeserializer(registry)
    return Codec(encode=lambda line: serializer(json.loads(line), context), decode=lambda data: json.dumps(deserializer(data, context)))


def protobuf_codec(schema: Path, registry: Any, context: Any) -> Codec:
    """The schema's compiled module must be beside it, and have the message `Order`."""
    protobuf = importlib.import_module("confluent_kafka.schema_registry.protobuf")
    json_format = importlib.import_module("google.protobuf.json_format")
    sys.path.append(str(schema.parent))
    order = importlib.import_module(f"{schema.stem}_pb2").Order
    serializer = protobuf.ProtobufSerializer(order, registry)
    deserializer = protobuf.ProtobufDeserializer(order)
    return Codec(encode=lambda line: serializer(json_format.Parse(line, order()), context),
                 decode=lambda data: json_format.MessageToJson(deserializer(data, context), indent=None))


def write(options: argparse.Namespace, codec: Codec) -> None:
    # The queue has no limit on its records, so that a write never finds it full.
    producer = kafka.Producer({"bootstrap.servers": options.bootstrap, "acks": "all", "queue.buffering.max.messages": 0,
                               "delivery.report.only.error": True, "on_delivery": fail_on})
    for line in sys.stdin:
        producer.produce(options.topic, codec.encode(line))
    if producer.flush(PATIENCE_S):
        sys.exit("some records were not acknowledged")


def read(options: argparse.Namespace, codec: Codec) -> None:
    with closing(kafka.Consumer({"bootstrap.servers": options.bootstrap, "group.id": "bench", "enable.auto.commit": False})) as consumer:
        partitions = consumer.list_topics(options.topic, PATIENCE_S).topics[options.topic].partitions
        consumer.assign([kafka.TopicPartition(options.topic, it, 0) for it in partitions])
        missing = options.read
        while missing:
            if not (messages := consumer.consume(min(missing, 2000), PATIENCE_S)):
                sys.exit(f"{missing} records have not arrived")
            if error := next(filter(None, map(kafka.Message.error, messages)), None):
                sys.exit(f"a fetch has failed: {error}")
            sys.stdout.writelines(f"{codec.decode(it.value())}\n" for it in messages)
            missing -= len(messages)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bootstrap")
    parser.add_argument("registry", help="the URL of the registry")
    parser.add_argument("schema", type=Path, help="an .avsc or a .proto file")
    parser.add_argument("topic")
    parser.add_argument("--read", type=int, metavar="COUNT", help="print so many records, instead of writing the lines of standard input")
    options = parser.parse_args()
    # Each format imports only its own modules, since imports take most of a short run.
    make = protobuf_codec if options.schema.suffix == ".proto" else avro_codec
    codec = make(options.schema, SchemaRegistryClient({"url": options.registry}), SerializationContext(options.topic, MessageField.VALUE))
    (read if options.read else write)(options, codec)


if __name__ == "__main__":
    main()
