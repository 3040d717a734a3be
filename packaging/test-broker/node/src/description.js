// The command's first line, and its translation into JavaScript's spelling.
"use strict";
const fs = require("node:fs");
const { parseObject } = require("./channel.js");
const { TestBrokerError } = require("./error.js");

const PROTOCOL = 1;

/**
 * @typedef {object} FirstLine
 * @property {string} version
 * @property {string} bootstrap_servers
 * @property {string} cluster_id
 * @property {{ id: number, address: string, schema_registry_url: string | null, console_url: string | null }[]} nodes
 * @property {string | null} schema_registry_url
 * @property {string | null} console_url
 * @property {Record<string, string>} java
 * @property {Record<string, string>} librdkafka
 * @property {{ protocol: string, mechanism: string, username: string, password: string, ca_file: string } | null} security
 * @property {string} client_properties_file
 * @property {string} directory
 * @property {string} log_file
 * @property {string | null} control_socket
 */

/**
 * @param {string} line
 * @param {string} source The origin of the line, for an error message.
 */
function parseFirstLine(line, source) {
  const fields = parseObject(line);
  if (fields?.protocol === undefined) throw new TestBrokerError(`${source} does not describe a test broker: ${line}`);
  if (fields.protocol !== PROTOCOL) {
    throw new TestBrokerError(
      `${source} has the protocol ${fields.protocol}, and this package knows only ${PROTOCOL}. Use a binary and a package of the same release.`,
    );
  }
  return /** @type {FirstLine} */ (fields);
}

/**
 * @param {FirstLine} line
 * @returns {import("./index.js").KafkaJsConfig}
 */
function kafkaJsConfig({ bootstrap_servers, security }) {
  const brokers = bootstrap_servers.split(",");
  if (!security) return { brokers };
  const { username, password, ca_file } = security;
  try {
    return { brokers, ssl: { ca: [fs.readFileSync(ca_file, "utf8")] }, sasl: { mechanism: "scram-sha-512", username, password } };
  } catch (cause) {
    throw new TestBrokerError(`Cannot read the test broker's certificate ${ca_file}. Check that the broker still runs.`, { cause });
  }
}

/**
 * @param {FirstLine} line
 * @returns {import("./index.js").Description}
 */
function toDescription(line) {
  const { security } = line;
  const kafkajs = JSON.stringify(kafkaJsConfig(line));
  return {
    version: line.version,
    bootstrapServers: line.bootstrap_servers,
    brokers: line.bootstrap_servers.split(","),
    clusterId: line.cluster_id,
    nodes: line.nodes.map((node) => ({
      id: node.id,
      address: node.address,
      schemaRegistryUrl: node.schema_registry_url,
      consoleUrl: node.console_url,
    })),
    schemaRegistryUrl: line.schema_registry_url,
    consoleUrl: line.console_url,
    // Each read gives a copy. kafkajs stores its credentials in `sasl`, and a client with another user would then log in as the first.
    get kafkajs() {
      return JSON.parse(kafkajs);
    },
    librdkafka: line.librdkafka,
    java: line.java,
    security: security && {
      protocol: security.protocol,
      mechanism: security.mechanism,
      username: security.username,
      password: security.password,
      caFile: security.ca_file,
    },
    directory: line.directory,
    logFile: line.log_file,
    controlSocket: line.control_socket,
  };
}

/**
 * Returns the variables that `ottla test-broker -- COMMAND` sets.
 *
 * @param {FirstLine} line
 * @returns {Record<string, string>}
 */
function toEnvironment(line) {
  return {
    KAFKA_BOOTSTRAP_SERVERS: line.bootstrap_servers,
    ...(line.schema_registry_url ? { SCHEMA_REGISTRY_URL: line.schema_registry_url } : {}),
    OTTLA_CLIENT_PROPERTIES: line.client_properties_file,
    OTTLA_TEST_BROKER: JSON.stringify(line),
  };
}

module.exports = { parseFirstLine, toDescription, toEnvironment };
