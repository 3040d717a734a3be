// `start`: a broker in a child process, with requests over its pipes.
"use strict";
const { setAlarm } = require("./alarm.js");
const { explainLoaderFailure, findBinary } = require("./binary.js");
const { createBroker } = require("./broker.js");
const { Channel, readLines } = require("./channel.js");
const { Child } = require("./child.js");
const { parseFirstLine } = require("./description.js");
const { TestBrokerError } = require("./error.js");
const { commandArguments, silenceLimitMs } = require("./options.js");

/** The time that a child gets to remove its files after a failed start. */
const CLEAN_UP_MS = 5000;

/** @param {import("./child.js").Exit} exit */
function describeExit({ code, signal, cause }) {
  return `${signal ? `was killed by ${signal}` : `exited with code ${code}`}${cause ? `: ${cause}` : "."}`;
}

/**
 * @param {InstanceType<typeof Child>} child
 * @param {string} binary
 * @param {number} limitMs
 * @param {(line: string) => void} receiveLater The receiver of all lines but the first.
 * @returns {Promise<string>}
 */
function readFirstLine(child, binary, limitMs, receiveLater) {
  return new Promise((resolve, reject) => {
    const cancelAlarm = setAlarm(limitMs, () => reject(new TestBrokerError(`The test broker did not start within ${limitMs / 1000} s.`)));
    let first = true;
    readLines(child.stdout, (line) => {
      if (!first) return receiveLater(line);
      first = false;
      cancelAlarm();
      resolve(line);
    });
    void child.exit.then((exit) => {
      cancelAlarm();
      const message = exit.cause && !exit.signal ? `did not start: ${exit.cause}` : `did not start. It ${describeExit(exit)}`;
      reject(new TestBrokerError(explainLoaderFailure(binary, exit.cause) ?? `The test broker ${message}`));
    });
  });
}

/**
 * @param {InstanceType<typeof Child>} child
 * @param {InstanceType<typeof Channel>} channel
 * @param {import("./description.js").FirstLine} firstLine
 * @param {number} limitMs
 * @returns {import("./index.js").StartedBroker}
 */
function createStartedBroker(child, channel, firstLine, limitMs) {
  let [exited, exitReported] = [false, false];
  /** @type {Promise<unknown> | undefined} */
  let stopped;
  void child.exit.then((exit) => {
    exited = true;
    channel.fail(`The test broker ${describeExit(exit)}`);
  });
  const broker = createBroker(firstLine, async (request) => {
    if (stopped) throw new TestBrokerError("The test broker has been stopped.");
    try {
      return await child.waitFor(channel.request(request));
    } finally {
      exitReported ||= exited;
    }
  });
  const stop = async () => {
    if (stopped) return void (await stopped);
    const exit = await (stopped = child.stop(limitMs));
    if (!exit) throw new TestBrokerError(`The test broker did not stop within ${limitMs / 1000} s, and was killed.`);
    if (exit.code !== 0 && !exitReported) throw new TestBrokerError(`The test broker ${describeExit(exit)}`);
  };
  return Object.assign(broker, { pid: child.pid, stop, [Symbol.asyncDispose]: stop });
}

/** @type {typeof import("./index.js").start} */
async function start(options = {}) {
  const command = commandArguments(options);
  const limitMs = silenceLimitMs(options);
  const binary = findBinary();
  const child = await Child.spawn(binary, command);
  try {
    /** @type {InstanceType<typeof Channel> | undefined} */
    let channel = undefined;
    const line = await child.waitFor(readFirstLine(child, binary, limitMs, (answer) => channel?.receive(answer)));
    const firstLine = parseFirstLine(line, `The output of ${binary}`);
    channel = new Channel(child.stdin, limitMs, firstLine.log_file);
    return createStartedBroker(child, channel, firstLine, limitMs);
  } catch (error) {
    await child.stop(CLEAN_UP_MS);
    if (error instanceof TestBrokerError) Error.captureStackTrace(error);
    throw error;
  }
}

module.exports = { start };
