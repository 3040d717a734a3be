// The public types. The sources are checked against them.
/// <reference lib="esnext.disposable" />

/** Settings by their Kafka names, such as `{ "retention.ms": 1000 }`. */
export type Settings = Readonly<Record<string, string | number | bigint | boolean>>;

/** A topic that exists when `start` returns. */
export interface Topic {
  name: string;
  /** The default is the broker setting `num.partitions`. */
  partitions?: number | undefined;
  configs?: Settings | undefined;
}

export interface StartOptions {
  /** The number of nodes, from 1 (the default) to 9. Their ids start at 1. */
  nodes?: number | undefined;
  topics?: readonly (string | Topic)[] | undefined;
  /** Broker settings for all nodes. Unknown ones are refused. */
  settings?: Settings | undefined;
  /** The port for clients of each node. The default, 0, is any free port. */
  ports?: readonly number[] | undefined;
  /** A directory that keeps the data after the stop. A later start continues with it. */
  directory?: string | undefined;
  schemaRegistry?: boolean | undefined;
  console?: boolean | undefined;
  /** Clients use `SASL_SSL` with SCRAM-SHA-512, and ACLs apply. */
  secure?: boolean | undefined;
  /** The time limit of the start and of each request; 60 by default. */
  timeoutSeconds?: number | undefined;
}

export interface ConnectOptions {
  /** The `timeoutSeconds` of the broker's start; 60 by default. */
  timeoutSeconds?: number | undefined;
}

export interface CreateTopicOptions {
  partitions?: number | undefined;
  replicationFactor?: number | undefined;
  configs?: Settings | undefined;
}

export interface FaultOptions {
  /** The number of requests that get the fault; 1 by default. */
  count?: number | undefined;
  /** The only client that gets the fault. Tests that share a broker should set it. */
  clientId?: string | undefined;
}

/** The credentials of a super user of a `secure` broker. */
export interface Security {
  readonly protocol: string;
  readonly mechanism: string;
  readonly username: string;
  readonly password: string;
  /** The PEM file of the authority that signed the nodes' certificate. */
  readonly caFile: string;
}

/** An argument for `new Kafka(...)` of kafkajs. */
export interface KafkaJsConfig {
  brokers: string[];
  ssl?: { ca: string[] };
  sasl?: { mechanism: "scram-sha-512"; username: string; password: string };
}

/** The addresses and files of a running cluster. */
export interface Description {
  /** The version of Ottla. */
  readonly version: string;
  /** The addresses of all nodes, separated by commas. */
  readonly bootstrapServers: string;
  /** The addresses of all nodes. */
  readonly brokers: string[];
  readonly clusterId: string;
  /** All nodes, running or not. Each serves its own registry and console. */
  readonly nodes: readonly {
    readonly id: number;
    readonly address: string;
    readonly schemaRegistryUrl: string | null;
    readonly consoleUrl: string | null;
  }[];
  readonly schemaRegistryUrl: string | null;
  readonly consoleUrl: string | null;
  /** All settings that kafkajs needs to connect. Each read gives a new object. */
  readonly kafkajs: KafkaJsConfig;
  /** All settings that a client based on librdkafka needs to connect. */
  readonly librdkafka: Readonly<Record<string, string>>;
  /** All settings that Java's client needs to connect. */
  readonly java: Readonly<Record<string, string>>;
  readonly security: Security | null;
  /** The parent of the nodes' log directories. */
  readonly directory: string;
  /** The log of all nodes. */
  readonly logFile: string;
  /** The Unix socket that `connect` uses, or null if the temporary directory's path is too long for one. */
  readonly controlSocket: string | null;
}

/** A running cluster. Requests are carried out in the order of the calls, and a failed one rejects with a `TestBrokerError`. */
export interface Broker extends Description {
  /** The variables that lead an application, or `connect`, in a child process to this cluster. */
  readonly env: Readonly<Record<string, string>>;
  describe(): Promise<Description>;
  /** Creates a topic, and waits for its leaders. An existing topic is an error. */
  createTopic(name: string, options?: CreateTopicOptions): Promise<void>;
  /** Stops a node cleanly. If a majority remains, the others take over first. */
  stopNode(node: number): Promise<void>;
  /** Halts a node as if its process had been killed. The others have yet to notice. */
  killNode(node: number): Promise<void>;
  /** Starts a node at its old address. With a majority running, waits until it is in sync. */
  startNode(node: number): Promise<void>;
  /** Returns the id of the partition's leader, or null if it has none. */
  leader(topic: string, partition: number): Promise<number | null>;
  /** Makes `node`, or else another in-sync replica, the leader and the preferred replica. Returns its id. */
  moveLeader(topic: string, partition: number, node?: number): Promise<number>;
  /** Closes the active segments, and deletes those beyond `retention.ms` or `retention.bytes`. */
  runRetention(topic: string): Promise<void>;
  /** Closes the active segments, and compacts them whatever the dirty ratio. */
  runCompaction(topic: string): Promise<void>;
  /** Refuses the next request of an API, such as `Produce`, with an error, such as `NOT_LEADER_OR_FOLLOWER`. */
  failNext(api: string, error: string, options?: FaultOptions): Promise<void>;
  /** Carries out the next request of an API, and closes its connection in place of the response. */
  dropResponse(api: string, options?: FaultOptions): Promise<void>;
  /** Returns the number of requests that `failNext` and `dropResponse` still wait for. */
  pendingFaults(): Promise<number>;
  clearFaults(): Promise<void>;
  /** Makes the cluster as it was after its start, on the same ports. Create new clients afterwards. Refused with `directory`. */
  reset(): Promise<void>;
}

/** A cluster that this thread has started. It does not keep Node alive, and it stops when Node ends. */
export interface StartedBroker extends Broker, AsyncDisposable {
  /** The id of the process that runs all nodes. */
  readonly pid: number;
  /** Stops the cluster, and removes its temporary files. Rejects if it has failed and no call has reported that. Repeatable. */
  stop(): Promise<void>;
}

/** The error of a failed start, request or stop, and of a wrong option. */
export class TestBrokerError extends Error {}

/** Starts a cluster, and waits until its topics have leaders and groups can commit. */
export function start(options?: StartOptions): Promise<StartedBroker>;

/**
 * Returns the cluster of `globalSetup` or of `ottla test-broker -- COMMAND`, which the variable `OTTLA_TEST_BROKER` describes.
 * A connection is open only while a call waits, so there is nothing to close.
 */
export function connect(options?: ConnectOptions): Broker;

/**
 * Returns a function to export from a `globalSetup` file of Jest or Vitest. It starts one cluster for the run, and adds `Broker.env` to
 * the workers' environment. Vitest stops the cluster by itself; Jest needs `globalTeardown: "ottla/global-teardown"`.
 */
export function globalSetup(options?: StartOptions): () => Promise<() => Promise<void>>;

/** Stops the cluster of `globalSetup`, if one runs, and restores the environment. */
export function globalTeardown(): Promise<void>;
