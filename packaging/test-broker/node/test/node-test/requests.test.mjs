// Each option and each request, against the real broker.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import kafkajs from "kafkajs";
import { connect, globalSetup, start } from "ottla";

/**
 * Starts a broker with a connected producer and administrator, which all end with the test.
 *
 * @param {import("node:test").TestContext} t
 * @param {import("ottla").StartOptions} options
 */
async function withClients(t, options) {
  const broker = await start(options);
  const kafka = new kafkajs.Kafka({ ...broker.kafkajs, clientId: "shop", logLevel: kafkajs.logLevel.NOTHING });
  const [producer, admin] = [kafka.producer(), kafka.admin()];
  t.after(() => Promise.all([producer.disconnect(), admin.disconnect()]).finally(broker.stop));
  await Promise.all([producer.connect(), admin.connect()]);
  return { broker, kafka, producer, admin };
}

test("the options reach the broker", async (t) => {
  const { broker, admin } = await withClients(t, {
    topics: ["plain", { name: "-dashed", partitions: 2, configs: { "cleanup.policy": "compact,delete", "retention.ms": -1 } }],
    settings: { "num.partitions": 4, "auto.create.topics.enable": false },
    schemaRegistry: true,
    console: true,
    secure: undefined,
  });
  assert.equal((await admin.fetchTopicOffsets("plain")).length, 4);
  assert.equal((await admin.fetchTopicOffsets("-dashed")).length, 2);
  const resource = { type: kafkajs.ConfigResourceTypes.TOPIC, name: "-dashed", configNames: ["cleanup.policy", "retention.ms"] };
  const { resources } = await admin.describeConfigs({ resources: [resource], includeSynonyms: false });
  assert.deepEqual(resources[0].configEntries.map((entry) => entry.configValue).sort(), ["-1", "compact,delete"]);
  assert.deepEqual(await (await fetch(`${broker.env.SCHEMA_REGISTRY_URL}/subjects`)).json(), []);
  assert.match(await (await fetch(String(broker.consoleUrl))).text(), /<html/i);
  assert.equal((await admin.describeCluster()).clusterId, broker.clusterId);
  assert.equal(broker.librdkafka["bootstrap.servers"], broker.bootstrapServers);
  assert.equal(broker.java["bootstrap.servers"], broker.bootstrapServers);
  assert.ok(fs.existsSync(broker.logFile));
});

test("a secure broker takes its settings for kafkajs, and refuses a wrong password", async (t) => {
  const { broker, producer } = await withClients(t, { secure: true, topics: ["orders"] });
  assert.equal((await producer.send({ topic: "orders", messages: [{ value: "paid" }] }))[0].baseOffset, "0");
  assert.ok(broker.kafkajs.sasl && broker.security && fs.existsSync(broker.security.caFile));
  const sasl = { ...broker.kafkajs.sasl, password: "wrong" };
  const stranger = new kafkajs.Kafka({ ...broker.kafkajs, sasl, retry: { retries: 0 }, logLevel: kafkajs.logLevel.NOTHING }).admin();
  await assert.rejects(stranger.connect(), /authentication failed/i);
  await stranger.disconnect();
});

test("a later start continues with a directory, on the given port", async (t) => {
  const directory = path.join(fs.mkdtempSync(path.resolve("kept ")), "data");
  const first = await start({ directory, topics: ["orders"] });
  await assert.rejects(first.reset(), /reset failed/);
  await first.stop();
  const { broker, admin } = await withClients(t, { directory, ports: [Number(first.bootstrapServers.split(":")[1])] });
  assert.equal(broker.bootstrapServers, first.bootstrapServers);
  assert.ok((await admin.listTopics()).includes("orders"));
});

test("nodes stop, die and start, and leaders move", async (t) => {
  const broker = await start({ nodes: 3, schemaRegistry: true, console: true });
  t.after(broker.stop);
  assert.equal(new Set(broker.nodes.flatMap((node) => [node.schemaRegistryUrl, node.consoleUrl])).size, 6);
  assert.deepEqual(broker.brokers, broker.nodes.map((node) => node.address));
  assert.equal(broker.brokers.join(","), broker.bootstrapServers);
  await broker.createTopic("orders", { partitions: 2, replicationFactor: 3, configs: { "min.insync.replicas": 2 } });
  assert.equal(await broker.moveLeader("orders", 1, 2), 2);
  await broker.stopNode(2);
  assert.ok([1, 3].includes(Number(await broker.leader("orders", 1))));
  await broker.startNode(2);
  const before = await broker.leader("orders", 1);
  assert.notEqual(await broker.moveLeader("orders", 1), before);

  await broker.createTopic("single", { replicationFactor: 1 });
  const only = Number(await broker.leader("single", 0));
  await broker.killNode(only);
  await broker.startNode(only);
  await broker.stopNode(only);
  assert.equal(await broker.leader("single", 0), null);
});

test("retention and compaction run on request", async (t) => {
  const { broker, kafka, producer, admin } = await withClients(t, {
    topics: [
      { name: "short", configs: { "retention.ms": 1000 } },
      { name: "table", configs: { "cleanup.policy": "compact" } },
    ],
  });
  await producer.send({ topic: "short", messages: [{ value: "old", timestamp: String(Date.now() - 60_000) }] });
  await broker.runRetention("short");
  assert.equal((await admin.fetchTopicOffsets("short"))[0].low, "1");

  for (const value of ["old", "new"]) await producer.send({ topic: "table", messages: [{ key: "k", value }] });
  await broker.runCompaction("table");
  const consumer = kafka.consumer({ groupId: "reader", maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topic: "table", fromBeginning: true });
  const first = await new Promise((resolve, reject) => {
    consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value)) }).catch(reject);
  });
  await consumer.disconnect();
  assert.equal(first, "new");
});

test("faults are counted, limited to their client and cleared", async (t) => {
  const { broker, producer } = await withClients(t, { topics: ["orders"] });
  const send = () => producer.send({ topic: "orders", messages: [{ value: "paid" }] });
  await broker.failNext("Produce", "TOPIC_AUTHORIZATION_FAILED", { count: 2, clientId: "other" });
  await broker.dropResponse("Produce", { count: 3, clientId: "other" });
  await send();
  assert.equal(await broker.pendingFaults(), 5);
  await broker.clearFaults();
  assert.equal(await broker.pendingFaults(), 0);
  await broker.failNext("Produce", "TOPIC_AUTHORIZATION_FAILED", { clientId: "shop" });
  await assert.rejects(send(), { type: "TOPIC_AUTHORIZATION_FAILED" });
});

test("a reset restores the start, and the description stays true", async (t) => {
  const broker = await start({ topics: ["orders"], secure: true });
  t.after(broker.stop);
  await broker.createTopic("later");
  await broker.reset();
  await broker.createTopic("later");
  await assert.rejects(broker.createTopic("orders"), /create_topic failed/);
  const description = await broker.describe();
  assert.deepEqual({ ...broker, ...description }, broker);
});

test("concurrent calls from threads each get their own answer", async (t) => {
  const broker = await start({ topics: ["orders"] });
  t.after(broker.stop);
  const script = `
    const broker = require("ottla").connect();
    const calls = Array.from({ length: 50 }, (_, n) => (n % 2 ? broker.leader("orders", 0) : broker.pendingFaults()));
    Promise.all(calls).then((answers) => require("node:worker_threads").parentPort.postMessage(answers));`;
  const threads = [1, 2, 3].map(async () => (await once(new Worker(script, { eval: true, env: broker.env }), "message"))[0]);
  const expected = Array.from({ length: 50 }, (_, n) => n % 2);
  const own = Promise.all(expected.map((odd) => (odd ? broker.leader("orders", 0) : broker.pendingFaults())));
  assert.deepEqual(await Promise.all([own, ...threads]), Array(4).fill(expected));
});

test("a broker that is not stopped lets Node end", () => {
  const script = `import { start } from "ottla"; await start(); console.log(await (await start()).pendingFaults());`;
  assert.equal(execFileSync(process.execPath, ["--input-type=module", "--eval", script], { encoding: "utf8", timeout: 120_000 }), "0\n");
});

test("a stop frees the port, and is repeatable", async () => {
  const broker = await start();
  const earlier = broker.pendingFaults();
  await Promise.all([broker.stop(), broker.stop()]);
  assert.equal(await earlier, 0);
  assert.equal(fs.existsSync(broker.directory), false);
  await assert.rejects(broker.describe(), /has been stopped/);
  const server = net.createServer().listen(Number(broker.bootstrapServers.split(":")[1]), "127.0.0.1");
  await once(server, "listening");
  server.close();
});

test("the projects of a run share a global set-up, whose teardown restores the environment", async () => {
  process.env.KAFKA_BOOTSTRAP_SERVERS = "the application's value";
  process.env.SCHEMA_REGISTRY_URL = "the application's registry";
  const teardown = await globalSetup({ topics: ["orders"] })();
  const broker = connect();
  await globalSetup({ topics: ["orders"] })();
  assert.equal(process.env.KAFKA_BOOTSTRAP_SERVERS, broker.bootstrapServers);
  assert.equal(process.env.SCHEMA_REGISTRY_URL, undefined);
  assert.ok(fs.existsSync(String(process.env.OTTLA_CLIENT_PROPERTIES)));
  await assert.rejects(globalSetup()(), /other options/);
  await teardown();
  assert.equal(process.env.SCHEMA_REGISTRY_URL, "the application's registry");
  assert.equal(process.env.KAFKA_BOOTSTRAP_SERVERS, "the application's value");
  assert.throws(connect, /OTTLA_TEST_BROKER is not set/);
  await assert.rejects(broker.describe(), /Cannot reach the test broker/);
});
