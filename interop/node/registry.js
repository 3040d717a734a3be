// Writes and reads records with the serializers of @confluentinc/schemaregistry, and KafkaJS as the transport.
// lab/schema_registry/round_trips.py defines the input and the output.
"use strict";

const { readFileSync } = require("node:fs");
// @ts-expect-error: Only the scenario installs the package.
const protobuf = require("@bufbuild/protobuf");
// @ts-expect-error: Only the scenario installs the package.
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt");
// @ts-expect-error: Only the scenario installs the package.
const registry = require("@confluentinc/schemaregistry");
// @ts-expect-error: Only the scenario installs the package.
const { Kafka, Partitioners, logLevel } = require("kafkajs");

/** @typedef {{name: string, headers: boolean}} Topic */
/** @typedef {{schema: string, value: object, descriptors: string}} Version */

const [phase, path] = process.argv.slice(2);
const job = JSON.parse(readFileSync(path, "utf8"));
const kafka = new Kafka({ brokers: [job.bootstrap], logLevel: logLevel.NOTHING });
const { VALUE } = registry.SerdeType;

/** @param {Version} version */
function descriptors(version) {
  return protobuf.createFileRegistry(protobuf.fromBinary(FileDescriptorSetSchema, readFileSync(version.descriptors)));
}

/**
 * The Protobuf serializer registers the schema and its imports. The others would infer a schema from the value, so they get an id.
 * @param {any} client
 * @param {Topic} topic
 * @param {Version} version
 * @param {object} headers
 */
async function serialize(client, topic, version, headers) {
  const schemaIdSerializer = topic.headers ? registry.HeaderSchemaIdSerializer : registry.PrefixSchemaIdSerializer;
  if (job.type === "PROTOBUF") {
    const files = descriptors(version);
    const serializer = new registry.ProtobufSerializer(client, VALUE, { schemaIdSerializer, autoRegisterSchemas: true, registry: files });
    return serializer.serialize(topic.name, protobuf.fromJson(files.getMessage("shop.Order"), version.value), headers);
  }
  const { name, schema } = job.reference;
  const registered = await client.registerFullResponse(name, { schemaType: job.type, schema });
  const references = [{ name, subject: name, version: registered.version }];
  const useSchemaId = await client.register(`${topic.name}-value`, { schemaType: job.type, schema: version.schema, references });
  const serializer =
    job.type === "AVRO"
      ? new registry.AvroSerializer(client, VALUE, { schemaIdSerializer, useSchemaId })
      : new registry.JsonSerializer(client, VALUE, { schemaIdSerializer, useSchemaId, validate: true });
  return serializer.serialize(topic.name, version.value, headers);
}

/**
 * @param {any} client
 * @param {Topic} topic
 * @param {{value: Buffer, headers: object}} message
 */
async function deserialize(client, topic, { value, headers }) {
  if (job.type === "AVRO") {
    return new registry.AvroDeserializer(client, VALUE, {}).deserialize(topic.name, value, headers);
  }
  if (job.type === "JSON") {
    return new registry.JsonDeserializer(client, VALUE, { validate: true }).deserialize(topic.name, value, headers);
  }
  const deserializer = new registry.ProtobufDeserializer(client, VALUE, {});
  const order = await deserializer.deserialize(topic.name, value, headers);
  // The writer's descriptor may have no JSON names.
  return protobuf.toJson(deserializer.fileRegistry.getMessage(order.$typeName), order, { useProtoFieldName: true });
}

/**
 * @param {any} client
 * @param {Topic} topic
 */
async function write(client, topic) {
  const outcomes = [];
  const messages = [];
  for (const version of job.versions) {
    const headers = {};
    try {
      messages.push({ value: await serialize(client, topic, version, headers), headers });
      outcomes.push(null);
    } catch (error) {
      const { status, errorCode } = /** @type {any} */ (error);
      if (status !== 409) throw error;
      outcomes.push([status, errorCode]);
    }
  }
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({ topic: topic.name, messages });
  await producer.disconnect();
  return outcomes;
}

/**
 * @param {any} client
 * @param {Topic} topic
 */
async function read(client, topic) {
  const consumer = kafka.consumer({ groupId: `javascript-${topic.name}`, maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic: topic.name, fromBeginning: true });
  /** @type {{value: Buffer, headers: object}[]} */
  const messages = [];
  await new Promise((resolve, reject) => {
    const eachMessage = async (/** @type {any} */ { message }) => {
      if (messages.push(message) === job.count) resolve(null);
    };
    consumer.on(consumer.events.CRASH, (/** @type {any} */ { payload }) => payload.restart || reject(payload.error));
    consumer.run({ eachMessage }).catch(reject);
  });
  await consumer.disconnect();
  const records = [];
  for (const message of messages) {
    records.push({ value: await deserialize(client, topic, message), headers: "__value_schema_id" in message.headers });
  }
  return records;
}

async function main() {
  /** @type {Record<string, unknown>} */
  const results = {};
  for (const topic of job.topics) {
    // A client for each topic, so that no cache saves a request.
    const client = new registry.SchemaRegistryClient({ baseURLs: [job.registry] });
    results[topic.name] = await (phase === "write" ? write : read)(client, topic);
  }
  console.log(JSON.stringify(results));
}

main().catch((error) => {
  // The scenario shows only the last lines, so the message follows the stack.
  console.error(`${error.stack}\n${error}`);
  process.exit(1);
});
