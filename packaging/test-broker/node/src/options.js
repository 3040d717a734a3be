// The checks of options, and their translation into the command's arguments. The command checks the values' ranges and meanings.
"use strict";
const { inspect } = require("node:util");
const { TestBrokerError } = require("./error.js");

const DEFAULT_TIMEOUT_SECONDS = 60;
/** The wait beyond the broker's own time limit, so that its more precise error comes first. */
const GRACE_SECONDS = 5;

/**
 * @param {unknown} value
 * @returns {value is object}
 */
const isRecord = (value) => Object.prototype.toString.call(value) === "[object Object]";
/** @type {(value: unknown) => boolean} */
const isScalar = (value) => ["string", "number", "bigint", "boolean"].includes(typeof value);

/** @satisfies {Record<string, (value: unknown) => boolean>} */
const KINDS = {
  "a boolean": (value) => typeof value === "boolean",
  "a string": (value) => typeof value === "string",
  "an integer": Number.isInteger,
  "a positive integer": (value) => Number.isInteger(value) && Number(value) > 0,
  "an array": Array.isArray,
  "an array of integers": (value) => Array.isArray(value) && value.every(Number.isInteger),
  "an object of strings, numbers or booleans": (value) => isRecord(value) && Object.values(value).every(isScalar),
};
const SETTINGS = /** @type {const} */ ("an object of strings, numbers or booleans");

/**
 * Refuses unknown options and wrong types, which plain JavaScript would pass over in silence.
 *
 * @template {object} T
 * @param {string} owner The name of the function or object that has the options.
 * @param {T} options
 * @param {Record<keyof T, keyof typeof KINDS>} kinds
 */
function checkOptions(owner, options, kinds) {
  if (!isRecord(options)) throw new TestBrokerError(`The options of ${owner} must be an object, not ${inspect(options)}.`);
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(kinds, name)) {
      throw new TestBrokerError(`Unknown option '${name}' of ${owner}. The options are: ${Object.keys(kinds).join(", ")}.`);
    }
    const kind = kinds[/** @type {keyof T} */ (name)];
    if (value !== undefined && !KINDS[kind](value)) {
      throw new TestBrokerError(`The option '${name}' of ${owner} must be ${kind}, not ${inspect(value)}.`);
    }
  }
}

/** @param {string | import("./index.js").Topic} topic */
function topicArguments(topic) {
  if (typeof topic === "string") return [`--topic=${topic}`];
  checkOptions("a topic", topic, { name: "a string", partitions: "an integer", configs: SETTINGS });
  const { name, partitions, configs = {} } = topic;
  if (name === undefined) throw new TestBrokerError(`The topic ${inspect(topic)} needs a name.`);
  return [
    partitions === undefined ? `--topic=${name}` : `--topic=${name}:${partitions}`,
    ...Object.entries(configs).map(([key, value]) => `--topic-config=${name}:${key}=${value}`),
  ];
}

/** @param {import("./index.js").StartOptions} options */
function commandArguments(options) {
  checkOptions("start()", options, {
    nodes: "an integer",
    topics: "an array",
    settings: SETTINGS,
    ports: "an array of integers",
    directory: "a string",
    schemaRegistry: "a boolean",
    console: "a boolean",
    secure: "a boolean",
    timeoutSeconds: "a positive integer",
  });
  const values = { nodes: options.nodes, port: options.ports?.join(","), dir: options.directory, timeout: options.timeoutSeconds };
  const flags = { "schema-registry": options.schemaRegistry, console: options.console, secure: options.secure };
  return [
    "test-broker",
    ...Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : `--${name}=${value}`)),
    ...Object.entries(flags).flatMap(([name, on]) => (on ? `--${name}` : [])),
    ...Object.entries(options.settings ?? {}).map(([key, value]) => `--set=${key}=${value}`),
    ...(options.topics ?? []).flatMap(topicArguments),
  ];
}

/**
 * Returns the time after which a silent broker counts as hung.
 *
 * @param {import("./index.js").ConnectOptions} options
 */
function silenceLimitMs({ timeoutSeconds = DEFAULT_TIMEOUT_SECONDS }) {
  return (timeoutSeconds + GRACE_SECONDS) * 1000;
}

module.exports = { SETTINGS, checkOptions, commandArguments, silenceLimitMs };
