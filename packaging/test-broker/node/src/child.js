// The process of `ottla test-broker`.
//
// Responsible for its start, its stop and the explanation of its end. Not responsible for the meaning of its lines.
//
// I1  The process and its pipes keep Node alive only while a call waits.
// I2  Only this process holds the child's standard input, whose end stops the child. So the child never outlives Node.
"use strict";
const { spawn } = require("node:child_process");
const { setAlarm } = require("./alarm.js");
const { explainSpawnFailure } = require("./binary.js");
const { TestBrokerError } = require("./error.js");

/** The number of characters that are kept from the end of standard error. */
const STDERR_LIMIT = 8192;

/** @typedef {{ code: number | null, signal: string | null, cause: string }} Exit */

class Child {
  #process;
  #waitingCalls = 0;

  /**
   * @param {string} binary
   * @param {string[]} commandArguments
   * @returns {Promise<Child>}
   */
  static async spawn(binary, commandArguments) {
    try {
      // Jest gives a test its own copy of `process.env`, which `spawn` does not use by default.
      const child = spawn(binary, commandArguments, { env: process.env });
      if (child.pid === undefined) await new Promise((_, reject) => child.on("error", reject));
      return new Child(child);
    } catch (error) {
      throw new TestBrokerError(explainSpawnFailure(binary, /** @type {Error} */ (error)));
    }
  }

  /** @param {import("node:child_process").ChildProcessWithoutNullStreams} child */
  constructor(child) {
    this.#process = child;
    this.pid = Number(child.pid);
    this.stdin = child.stdin;
    this.stdout = child.stdout;
    let stderr = "";
    child.stderr.setEncoding("utf8").on("data", (text) => (stderr = (stderr + text).slice(-STDERR_LIMIT)));
    let pipeError = "";
    // A pipe breaks when the child ends, so its error matters only if the exit has no other explanation.
    for (const emitter of [child, child.stdin, child.stdout, child.stderr]) emitter.on("error", (error) => (pipeError ||= error.message));
    /** @type {Promise<Exit>} */
    this.exit = new Promise((resolve) => {
      child.on("close", (code, signal) => resolve({ code, signal, cause: stderr.trim().replace(/^ottla: /, "") || (signal ? "" : pipeError) }));
    });
  }

  /**
   * Keeps Node alive until `promise` settles.
   *
   * @template T
   * @param {Promise<T>} promise
   */
  async waitFor(promise) {
    if (this.#waitingCalls++ === 0) this.#reference("ref");
    try {
      return await promise;
    } finally {
      if (--this.#waitingCalls === 0) this.#reference("unref");
    }
  }

  /**
   * Ends the child's input and waits for its exit. Returns undefined if the child had to be killed after `limitMs`.
   *
   * @param {number} limitMs
   * @returns {Promise<Exit | undefined>}
   */
  async stop(limitMs) {
    this.stdin.end();
    let killed = false;
    const cancelAlarm = setAlarm(limitMs, () => {
      killed = true;
      this.kill();
    });
    const exit = await this.waitFor(this.exit);
    cancelAlarm();
    return killed ? undefined : exit;
  }

  /** Kills the child, and closes the pipes, which a process that it has started could hold open. */
  kill() {
    this.#process.kill("SIGKILL");
    for (const pipe of this.#process.stdio) pipe?.destroy();
  }

  /** @param {"ref" | "unref"} method */
  #reference(method) {
    this.#process[method]();
    for (const pipe of this.#process.stdio) {
      if (pipe && !pipe.destroyed) /** @type {import("node:net").Socket} */ (pipe)[method]();
    }
  }
}

module.exports = { Child };
