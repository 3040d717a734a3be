// `connect`: a broker of another process, with requests over its control socket.
"use strict";
const net = require("node:net");
const { createBroker } = require("./broker.js");
const { Channel, readLines } = require("./channel.js");
const { parseFirstLine } = require("./description.js");
const { TestBrokerError } = require("./error.js");
const { checkOptions, silenceLimitMs } = require("./options.js");

/**
 * @param {import("./description.js").FirstLine} firstLine
 * @param {number} limitMs
 */
function openConnection({ control_socket: path, log_file: logFile }, limitMs) {
  if (!path) {
    throw new TestBrokerError("The test broker has no control socket, since the path of TMPDIR is too long. Set TMPDIR to a shorter one.");
  }
  const socket = net.connect({ path });
  const channel = new Channel(socket, limitMs, logFile);
  readLines(socket, (line) => channel.receive(line));
  socket.on("error", (error) => channel.fail(`Cannot reach the test broker of OTTLA_TEST_BROKER. Check that it still runs: ${error.message}`));
  socket.on("close", () => channel.fail("The test broker of OTTLA_TEST_BROKER closed the connection. Check that it still runs."));
  return { socket, channel, waitingCalls: 0 };
}

/** @type {typeof import("./index.js").connect} */
function connect(options = {}) {
  checkOptions("connect()", options, { timeoutSeconds: "a positive integer" });
  const line = process.env.OTTLA_TEST_BROKER;
  if (!line) {
    throw new TestBrokerError("OTTLA_TEST_BROKER is not set. Use globalSetup(), or run the tests with `ottla test-broker -- COMMAND`.");
  }
  const firstLine = parseFirstLine(line, "OTTLA_TEST_BROKER");
  /**
   * The connection of the waiting calls. They share it so that their order is kept.
   *
   * @type {ReturnType<typeof openConnection> | undefined}
   */
  let current;
  return createBroker(firstLine, async (request) => {
    const connection = (current ??= openConnection(firstLine, silenceLimitMs(options)));
    connection.waitingCalls++;
    try {
      return await connection.channel.request(request);
    } finally {
      if (--connection.waitingCalls === 0) {
        connection.socket.destroy();
        current = undefined;
      }
    }
  });
}

module.exports = { connect };
