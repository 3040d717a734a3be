// One broker for a whole run of Jest or Vitest, whose workers inherit its variables.
"use strict";
const { TestBrokerError } = require("./error.js");
const { commandArguments } = require("./options.js");
const { start } = require("./start.js");

/** @typedef {{ command: string, stop: Promise<() => Promise<void>> }} Run */

/** The key of the run in `globalThis`, since a test runner may load this module once for the set-up and again for the teardown. */
const RUN = Symbol.for("ottla.globalSetup");
const shared = /** @type {{ [RUN]?: Run | undefined }} */ (globalThis);

/**
 * Starts a broker and sets its variables. Returns the function that undoes both.
 *
 * @param {import("./index.js").StartOptions} options
 */
async function startAndExport(options) {
  const broker = await start(options);
  const previous = ["SCHEMA_REGISTRY_URL", ...Object.keys(broker.env)].map((name) => ({ name, value: process.env[name] }));
  // An inherited value would lead the tests to a real cluster's registry.
  delete process.env.SCHEMA_REGISTRY_URL;
  Object.assign(process.env, broker.env);
  return () => {
    for (const { name, value } of previous) {
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    }
    return broker.stop();
  };
}

/** @type {typeof import("./index.js").globalSetup} */
function globalSetup(options = {}) {
  const command = JSON.stringify(commandArguments(options));
  return async () => {
    // The projects of one run may each name the same set-up.
    const run = (shared[RUN] ??= { command, stop: startAndExport(options) });
    if (run.command !== command) {
      throw new TestBrokerError("A global test broker with other options is running. A run has only one; use start() for others.");
    }
    try {
      await run.stop;
    } catch (error) {
      shared[RUN] = undefined;
      throw error;
    }
    return globalTeardown;
  };
}

/** @type {typeof import("./index.js").globalTeardown} */
async function globalTeardown() {
  const run = shared[RUN];
  shared[RUN] = undefined;
  const stop = await run?.stop;
  await stop?.();
}

module.exports = { globalSetup, globalTeardown };
