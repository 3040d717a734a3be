// Requests and answers as lines of JSON, over the child's pipes or the control socket.
//
// Responsible for matching answers to calls, and for the time limit. Not responsible for opening, referencing or closing the streams.
//
// I1  `#calls` has each request without an answer, oldest first. A call that has timed out stays, and its late answer has no effect.
// I2  The alarm is set while a call waits. The broker answers in order, so each answer restarts it for the next call.
"use strict";
const { setAlarm } = require("./alarm.js");
const { TestBrokerError } = require("./error.js");

/** @typedef {{ command: string } & Record<string, unknown>} Request */
/** @typedef {Record<string, unknown>} Answer */

/**
 * Calls `receive` with each complete line. Unlike `node:readline`, it leaves the stream's errors to its owner.
 *
 * @param {import("node:stream").Readable} stream
 * @param {(line: string) => void} receive
 */
function readLines(stream, receive) {
  let rest = "";
  stream.setEncoding("utf8").on("data", (text) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    lines.forEach((line) => receive(line));
  });
}

/**
 * Returns the object in a line of JSON, or undefined if the line is anything else.
 *
 * @param {string} line
 * @returns {Answer | undefined}
 */
function parseObject(line) {
  try {
    const value = JSON.parse(line);
    return typeof value === "object" && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}

class Channel {
  /** @type {Map<unknown, { command: string, resolve: (answer: Answer) => void, reject: (error: Error) => void }>} */
  #calls = new Map();
  #nextId = 1;
  /** @type {(() => void) | undefined} */
  #cancelAlarm;
  /** @type {string | undefined} */
  #failure;
  #output;
  #limitMs;
  #logFile;

  /**
   * @param {import("node:stream").Writable} output
   * @param {number} limitMs
   * @param {string} logFile
   */
  constructor(output, limitMs, logFile) {
    this.#output = output;
    this.#limitMs = limitMs;
    this.#logFile = logFile;
  }

  /**
   * @param {Request} request
   * @returns {Promise<Answer>}
   */
  request(request) {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) throw new TestBrokerError(this.#failure);
      const id = this.#nextId++;
      this.#output.write(`${JSON.stringify({ id, ...request })}\n`);
      this.#calls.set(id, { command: request.command, resolve, reject });
      if (!this.#cancelAlarm) this.#restartAlarm();
    });
  }

  /** @param {string} line */
  receive(line) {
    const answer = parseObject(line);
    if (!answer) return this.fail(`The test broker's answer is not a JSON object: ${line}`);
    // The answer to a request that the broker could not read has no id, and belongs to the oldest request.
    const id = answer.id ?? this.#calls.keys().next().value;
    const call = this.#calls.get(id);
    if (!call) return this.fail(`The test broker's answer belongs to no request: ${line}`);
    this.#calls.delete(id);
    this.#restartAlarm();
    if (answer.ok) call.resolve(answer);
    else call.reject(new TestBrokerError(`${call.command} failed: ${answer.error}`));
  }

  /**
   * Rejects the waiting calls and all later ones. The first failure is the cause, so it is kept.
   *
   * @param {string} message
   */
  fail(message) {
    this.#failure ??= message;
    for (const call of this.#calls.values()) call.reject(new TestBrokerError(this.#failure));
    this.#calls.clear();
    this.#restartAlarm();
  }

  #restartAlarm() {
    this.#cancelAlarm?.();
    this.#cancelAlarm = this.#calls.size === 0 ? undefined : setAlarm(this.#limitMs, () => this.#timeOut());
  }

  #timeOut() {
    this.#cancelAlarm = undefined;
    for (const { command, reject } of this.#calls.values()) {
      reject(new TestBrokerError(`The test broker did not answer ${command} within ${this.#limitMs / 1000} s. Its log is ${this.#logFile}.`));
    }
  }
}

module.exports = { Channel, parseObject, readLines };
