// Tests with the broker of the global set-up.
import { Kafka, logLevel } from "kafkajs";
import { connect } from "ottla";
import { expect, test } from "vitest";

const broker = connect();
const kafka = new Kafka({ ...broker.kafkajs, clientId: "shop", logLevel: logLevel.NOTHING });

test("a group reads only the committed order", async () => {
  const producer = kafka.producer({ transactionalId: "checkout", maxInFlightRequests: 1 });
  const consumer = kafka.consumer({ groupId: "billing", maxWaitTimeInMs: 100 });
  try {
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
    expect(first).toBe("paid");
  } finally {
    await Promise.all([consumer.disconnect(), producer.disconnect()]);
  }
});

test("a lost response makes a producer without idempotence write twice", async () => {
  await broker.createTopic("refunds");
  const producer = kafka.producer();
  try {
    await producer.connect();
    // Other test files share the broker, so the fault names its client.
    await broker.dropResponse("Produce", { clientId: "shop" });
    const [result] = await producer.send({ topic: "refunds", messages: [{ value: "10 EUR" }] });
    expect(result.baseOffset).toBe("1");
  } finally {
    await producer.disconnect();
  }
});
