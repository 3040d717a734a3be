// A consumer of the published types. The acceptance tests compile and run it as ESM, and a copy as CommonJS.
import { Kafka } from "kafkajs";
import { type Broker, type StartOptions, TestBrokerError, connect, globalSetup, start } from "ottla";
import teardown from "ottla/global-teardown";

export async function misuse(shared: Broker): Promise<void> {
  // @ts-expect-error The option is `nodes`.
  await start({ node: 3 });
  // @ts-expect-error A partition may have no leader.
  const leader: number = await shared.leader("orders", 0);
  // @ts-expect-error Only the starter of a broker can stop it.
  await connect().stop();
  // @ts-expect-error The option is `clientId`.
  await shared.failNext("Produce", "REQUEST_TIMED_OUT", { count: leader, client_id: "shop" });
  await globalSetup({ secure: true })();
  await teardown();
}

async function useAndDispose(options: StartOptions): Promise<Broker> {
  await using broker = await start(options);
  const admin = new Kafka(broker.kafkajs).admin();
  await admin.connect();
  const topics: string[] = await admin.listTopics();
  await admin.disconnect();
  console.log(`orders exists: ${topics.includes("orders")}`);
  return broker;
}

void useAndDispose({ secure: true, topics: [{ name: "orders", partitions: 2, configs: { "retention.ms": 60_000 } }] })
  .then((broker) => broker.describe())
  .catch((error: unknown) => console.log(error instanceof TestBrokerError ? error.message : error));
