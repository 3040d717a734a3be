// One broker for each test. Run with `node --test`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Kafka, logLevel } from "kafkajs";
import { start } from "ottla";

test("a group reads only the committed order", async (t) => {
  const broker = await start({ topics: ["orders"] });
  const kafka = new Kafka({ ...broker.kafkajs, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ transactionalId: "checkout", maxInFlightRequests: 1 });
  const consumer = kafka.consumer({ groupId: "billing", maxWaitTimeInMs: 100 });
  t.after(() => Promise.all([consumer.disconnect(), producer.disconnect()]).finally(broker.stop));

  await producer.connect();
  const aborted = await producer.transaction();
  await aborted.send({ topic: "orders", messages: [{ value: "cancelled" }] });
  await aborted.abort();
  const committed = await producer.transaction();
  await committed.send({ topic: "orders", messages: [{ value: "paid" }] });
  await committed.commit();

  await consumer.connect();
  await consumer.subscribe({ topic: "orders", fromBeginning: true });
  const first = await new Promise((resolve, reject) => {
    consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value)) }).catch(reject);
  });
  assert.equal(first, "paid");
});

test("the producer retries a refused order", async (t) => {
  const broker = await start({ topics: ["orders"] });
  const producer = new Kafka({ ...broker.kafkajs, logLevel: logLevel.NOTHING }).producer();
  t.after(() => producer.disconnect().finally(broker.stop));
  await producer.connect();

  await broker.failNext("Produce", "NOT_LEADER_OR_FOLLOWER");
  const [result] = await producer.send({ topic: "orders", messages: [{ value: "paid" }] });
  assert.equal(await broker.pendingFaults(), 0);
  assert.equal(result.baseOffset, "0");
});
