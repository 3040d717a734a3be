// The drivers of KafkaJS and @platformatic/kafka, which always consume in a group. lab/matrix/driver.py defines the input and the output.
"use strict";

const { randomUUID } = require("node:crypto");
const { createInterface } = require("node:readline");

/** @typedef {Record<string, string>} Job */
/** @typedef {{offset: string | bigint, value: Buffer | null, timestamp: string | bigint}} Message */

const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/**
 * The KEY=VALUE pairs of each line, up to an empty one.
 * @returns {AsyncGenerator<string[][]>}
 */
async function* lines() {
  for (let line = await input.next(); line.value; line = await input.next()) {
    yield `${line.value}`.split(" ").map((word) => word.split("="));
  }
}

/** @param {object} event */
function say(event) {
  console.log(JSON.stringify(event));
}

/**
 * @param {any} error
 * @returns {string}
 */
function explain(error) {
  return error.errors?.length ? `${error.message} < ${explain(error.errors.at(-1))}` : `${error}`;
}

/** @param {unknown} error */
function die(error) {
  say({ fatal: explain(error) });
  process.exit(1);
}

/**
 * Prints a record, and returns whether it is the last one.
 * @param {number} partition
 * @param {Message} message
 */
function deliver(partition, { offset, value, timestamp }) {
  const name = `${value?.subarray(0, 40) ?? ""}`.split(" ")[0];
  say({ partition, offset: Number(offset), name, size: value?.length ?? 0, time: Number(timestamp) });
  return name.startsWith("last");
}

/** @param {(message: {key: Buffer, value: Buffer}) => Promise<unknown>} send */
async function produce(send) {
  for await (const line of lines()) {
    for (const [name, size] of line) {
      try {
        await send({ key: Buffer.from(name), value: Buffer.from(`${name} ${"x".repeat(Number(size))}`) });
        say({ acked: name });
      } catch (error) {
        say({ failed: name, error: explain(error) });
      }
    }
  }
}

/** @param {Job} job */
async function kafkajs(job) {
  // @ts-expect-error: Only the matrix installs the package.
  const { Kafka } = require("kafkajs");
  say({ started: true });
  const sasl = job.user && { mechanism: "plain", username: job.user, password: job.user };
  const logCreator = () => (/** @type {{log: object}} */ { log }) => console.error(JSON.stringify(log));
  const kafka = new Kafka({ brokers: job.bootstrap.split(","), sasl, logCreator });
  if (job.mode === "produce") {
    const producer = kafka.producer({ idempotent: Boolean(job.idempotent) });
    await producer.connect();
    await produce((message) => producer.send({ topic: job.topic, messages: [message] }));
    return producer.disconnect();
  }
  const waiting = job.min_bytes ? { minBytes: Number(job.min_bytes), maxWaitTimeInMs: Number(job.max_wait_ms) } : {};
  const consumer = kafka.consumer({ groupId: job.group ?? randomUUID(), readUncommitted: !job.committed, ...waiting });
  consumer.on(consumer.events.CRASH, (/** @type {any} */ { payload }) => payload.restart || die(payload.error));
  await consumer.connect();
  await consumer.subscribe({ topic: job.topic, fromBeginning: true });
  await new Promise((resolve, reject) => {
    /** @param {{partition: number, message: Message}} delivery */
    const eachMessage = async ({ partition, message }) => deliver(partition, message) && resolve(undefined);
    consumer.run({ eachMessage }).catch(reject);
  });
  return consumer.disconnect();
}

/** @param {Job} job */
async function platformatic(job) {
  // @ts-expect-error: Only the matrix installs the package.
  const { Consumer, Producer } = await import("@platformatic/kafka");
  say({ started: true });
  const login = job.user ? { sasl: { mechanism: "PLAIN", username: job.user, password: job.user } } : {};
  const common = { clientId: "platformatic", bootstrapBrokers: job.bootstrap.split(","), autocreateTopics: Boolean(job.auto_create), ...login };
  if (job.mode === "produce") {
    // The library's default is acks=1.
    const acks = job.default_acks ? {} : { acks: -1 };
    const producer = new Producer({ ...common, ...acks, idempotent: Boolean(job.idempotent) });
    await produce((message) => producer.send({ messages: [{ topic: job.topic, ...message }] }));
    return producer.close();
  }
  const waiting = job.min_bytes ? { minBytes: Number(job.min_bytes), maxWaitTime: Number(job.max_wait_ms) } : {};
  const consumer = new Consumer({ ...common, groupId: job.group ?? randomUUID(), isolationLevel: job.committed ? 1 : 0, ...waiting });
  for await (const message of await consumer.consume({ topics: [job.topic], mode: "committed", fallbackMode: "earliest" })) {
    if (deliver(message.partition, message)) break;
  }
  // Leaving the loop has destroyed the stream, which `close` may report.
  return consumer.close(true).catch(console.error);
}

async function main() {
  for await (const line of lines()) {
    const job = Object.fromEntries(line);
    await (job.client === "kafkajs" ? kafkajs(job) : platformatic(job));
    say({ idle: true });
  }
}

process.on("uncaughtException", die);
main().catch(die);
