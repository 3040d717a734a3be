// Parts of the tests that all three runners share.
"use strict";
const assert = require("node:assert/strict");
const fs = require("node:fs");
const { setTimeout: delay } = require("node:timers/promises");
const { connect, start } = require("ottla");

/** Uses each kind of wait: a start, a request on the pipe and on the socket, a time limit and a stop. The caller has faked the timers. */
async function exerciseWaits() {
  assert.equal(await connect().leader("shared", 0), 1);
  const broker = await start({ topics: ["orders"] });
  assert.equal(await broker.leader("orders", 0), 1);
  const outer = process.env.OTTLA_TEST_BROKER;
  process.env.OTTLA_TEST_BROKER = broker.env.OTTLA_TEST_BROKER;
  process.kill(broker.pid, "SIGSTOP");
  try {
    await assert.rejects(connect({ timeoutSeconds: 1 }).describe(), /did not answer describe within 6 s/);
  } finally {
    process.kill(broker.pid, "SIGCONT");
    process.env.OTTLA_TEST_BROKER = outer;
  }
  await broker[Symbol.asyncDispose]();
  assert.equal(fs.existsSync(broker.directory), false);
}

/**
 * Starts a broker that is never stopped, creates the file `ready`, and waits until this process is killed or loses its parent.
 * A worker outlives a runner that is killed alone, and must then be able to end.
 */
async function waitToBeKilled() {
  const parent = process.ppid;
  await start();
  fs.writeFileSync("ready", "");
  // Jest's copy of `process` has a constant `ppid`.
  while (fs.existsSync(`/proc/${parent}`)) await delay(50);
}

module.exports = { exerciseWaits, waitToBeKilled };
