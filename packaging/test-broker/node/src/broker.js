// The methods of a broker: one for each request of the protocol. index.d.ts documents them.
"use strict";
const { toDescription, toEnvironment } = require("./description.js");
const { TestBrokerError } = require("./error.js");
const { SETTINGS, checkOptions } = require("./options.js");

/** @typedef {import("./description.js").FirstLine} FirstLine */
/** @typedef {(request: import("./channel.js").Request) => Promise<import("./channel.js").Answer>} Send */

/**
 * @param {string} method
 * @param {import("./index.js").FaultOptions} options
 */
function faultFields(method, options) {
  checkOptions(method, options, { count: "an integer", clientId: "a string" });
  return { count: options.count, client_id: options.clientId };
}

/** @param {import("./index.js").CreateTopicOptions} options */
function topicFields(options) {
  checkOptions("createTopic()", options, { partitions: "an integer", replicationFactor: "an integer", configs: SETTINGS });
  const configs = options.configs && Object.fromEntries(Object.entries(options.configs).map(([key, value]) => [key, String(value)]));
  return { partitions: options.partitions, replication_factor: options.replicationFactor, configs };
}

/**
 * @param {FirstLine} firstLine
 * @param {Send} send
 * @returns {import("./index.js").Broker}
 */
function createBroker(firstLine, send) {
  /** @type {Send} */
  const ask = async (request) => {
    try {
      return await send(request);
    } catch (error) {
      // The error was created in a stream's callback. A new stack trace leads to the line of the test.
      if (error instanceof TestBrokerError) Error.captureStackTrace(error);
      throw error;
    }
  };
  /** @type {Omit<import("./index.js").Broker, keyof import("./index.js").Description>} */
  const members = {
    env: toEnvironment(firstLine),
    describe: async () => toDescription(/** @type {FirstLine} */ (await ask({ command: "describe" }))),
    createTopic: async (name, options = {}) => void (await ask({ command: "create_topic", name, ...topicFields(options) })),
    stopNode: async (node) => void (await ask({ command: "stop_node", node })),
    killNode: async (node) => void (await ask({ command: "kill_node", node })),
    startNode: async (node) => void (await ask({ command: "start_node", node })),
    leader: async (topic, partition) => /** @type {number | null} */ ((await ask({ command: "leader", topic, partition })).leader),
    moveLeader: async (topic, partition, node) => Number((await ask({ command: "move_leader", topic, partition, node })).leader),
    runRetention: async (topic) => void (await ask({ command: "run_retention", topic })),
    runCompaction: async (topic) => void (await ask({ command: "run_compaction", topic })),
    failNext: async (api, error, options = {}) => void (await ask({ command: "fail_next", api, error, ...faultFields("failNext()", options) })),
    dropResponse: async (api, options = {}) => void (await ask({ command: "drop_response", api, ...faultFields("dropResponse()", options) })),
    pendingFaults: async () => Number((await ask({ command: "pending_faults" })).pending),
    clearFaults: async () => void (await ask({ command: "clear_faults" })),
    reset: async () => void (await ask({ command: "reset" })),
  };
  return Object.assign(toDescription(firstLine), members);
}

module.exports = { createBroker };
