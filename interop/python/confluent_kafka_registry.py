"""Writes and reads records with confluent-kafka's serializers. lab/schema_registry/round_trips.py defines the input and the output."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import confluent_kafka as kafka  # type: ignore[import-not-found]
from confluent_kafka import schema_registry as registry
from confluent_kafka.schema_registry import avro, json_schema, protobuf  # type: ignore[import-not-found]
from confluent_kafka.serialization import MessageField, SerializationContext  # type: ignore[import-not-found]
from google.protobuf import (  # type: ignore[import-untyped]
    descriptor_pb2,
    descriptor_pool,
    json_format,
    message_factory,
)

TIMEOUT_S = 60
Json = dict[str, Any]


def order_class(version: Json) -> Any:
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(Path(version["descriptors"]).read_bytes()).file:
        # Generated Python code has no default JSON names in its descriptors.
        for message in file.message_type:
            for field in message.field:
                field.ClearField("json_name")
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def serialize(job: Json, client: Any, version: Json, headers: bool, context: Any) -> bytes:
    """The serializers register the schema. That of Protobuf also registers its imports."""
    settings = {"schema.id.serializer": registry.header_schema_id_serializer} if headers else {}
    if job["type"] == "PROTOBUF":
        order = order_class(version)
        return protobuf.ProtobufSerializer(order, client, settings)(json_format.ParseDict(version["value"], order()), context)
    name = job["reference"]["name"]
    registered = client.register_schema_full_response(name, registry.Schema(job["reference"]["schema"], job["type"]))
    schema = registry.Schema(version["schema"], job["type"], [registry.SchemaReference(name, name, registered.version)])
    if job["type"] == "AVRO":
        return avro.AvroSerializer(client, schema, conf=settings)(version["value"], context)
    return json_schema.JSONSerializer(schema, client, conf=settings)(version["value"], context)


def deserialize(job: Json, client: Any, data: bytes, context: Any) -> Any:
    if job["type"] == "AVRO":
        return avro.AvroDeserializer(client)(data, context)
    if job["type"] == "JSON":
        return json_schema.JSONDeserializer(None, schema_registry_client=client)(data, context)
    deserializer = protobuf.ProtobufDeserializer(order_class(job["versions"][1]), schema_registry_client=client)
    return json_format.MessageToDict(deserializer(data, context))


def write(job: Json, client: Any, topic: Json) -> list[Any]:
    producer = kafka.Producer({"bootstrap.servers": job["bootstrap"]})
    outcomes: list[Any] = []
    errors: list[Any] = []
    for version in job["versions"]:
        context = SerializationContext(topic["name"], MessageField.VALUE, [])
        try:
            data = serialize(job, client, version, topic["headers"], context)
        except registry.SchemaRegistryError as error:
            if error.http_status_code != 409:
                raise
            outcomes.append([error.http_status_code, error.error_code])
            continue
        producer.produce(topic["name"], data, headers=context.headers, on_delivery=lambda error, _: errors.append(error))
        outcomes.append(None)
    if producer.flush(TIMEOUT_S) or any(errors):
        sys.exit(f"not all records of {topic['name']} were delivered: {errors}")
    return outcomes


def read(job: Json, client: Any, topic: Json) -> list[Any]:
    consumer = kafka.Consumer({"bootstrap.servers": job["bootstrap"], "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([kafka.TopicPartition(topic["name"], 0, 0)])
    records = []
    for message in consumer.consume(job["count"], TIMEOUT_S):
        if message.error():
            raise kafka.KafkaException(message.error())
        headers = message.headers() or []
        value = deserialize(job, client, message.value(), SerializationContext(topic["name"], MessageField.VALUE, headers))
        records.append({"value": value, "headers": "__value_schema_id" in dict(headers)})
    consumer.close()
    return records


def main() -> None:
    phase, job = {"write": write, "read": read}[sys.argv[1]], json.loads(Path(sys.argv[2]).read_text())
    # A client for each topic, so that no cache saves a request.
    print(json.dumps({it["name"]: phase(job, registry.SchemaRegistryClient({"url": job["registry"]}), it) for it in job["topics"]}))


if __name__ == "__main__":
    main()
