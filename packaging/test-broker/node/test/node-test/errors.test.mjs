// The error of each kind of failure. Scripts stand in for binaries that cannot be had here.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { createRequire } from "node:module";
import net from "node:net";
import path from "node:path";
import { afterEach, test } from "node:test";
import { TestBrokerError, connect, start } from "ottla";

const original = { ...process.env };
afterEach(() => {
  for (const name of ["OTTLA_BINARY", "OTTLA_TEST_BROKER"]) delete process.env[name];
  Object.assign(process.env, original);
});

/**
 * Requires an error of one line.
 *
 * @param {Promise<unknown>} promise
 * @param {RegExp} pattern
 */
async function fails(promise, pattern) {
  await assert.rejects(promise, (error) => {
    assert.ok(error instanceof TestBrokerError, String(error));
    assert.match(error.message, pattern);
    assert.doesNotMatch(error.message, /\n/);
    return true;
  });
}

/**
 * Makes a script the binary.
 *
 * @param {string} text
 */
function useScript(text, mode = 0o755) {
  process.env.OTTLA_BINARY = path.join(fs.mkdtempSync(path.resolve("script ")), "ottla");
  fs.writeFileSync(process.env.OTTLA_BINARY, text, { mode });
}

const FIRST_LINE = `echo '{"protocol": 1, "nodes": [], "bootstrap_servers": "", "log_file": "none"}'`;

test("require and import give the same error class", () => {
  assert.equal(createRequire(import.meta.url)("ottla").TestBrokerError, TestBrokerError);
});

test("wrong options", async () => {
  await fails(start({ settings: { "num.partitons": 2 } }), /did not start: .*num\.partitons/);
  await fails(start({ settings: { "num.partitions": "many" } }), /did not start: .*num\.partitions/);
  await fails(start({ nodes: 10 }), /did not start: .*nodes/);
  await fails(start({ topics: ["no spaces"] }), /did not start: .*no spaces/);
  // @ts-expect-error The option is misspelt.
  await fails(start({ topic: ["orders"] }), /Unknown option 'topic' of start\(\)/);
  // @ts-expect-error The value is no boolean.
  await fails(start({ secure: "false" }), /'secure' of start\(\) must be a boolean/);
  // @ts-expect-error The topic has no name.
  await fails(start({ topics: [{ partitions: 1 }] }), /needs a name/);
});

test("a taken port", async (t) => {
  const server = net.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  const { port } = /** @type {net.AddressInfo} */ (server.address());
  await fails(start({ ports: [port] }), new RegExp(`did not start: .*${port}`));
});

test("a wrong request leaves the broker usable, and its error leads to the caller", async (t) => {
  const broker = await start();
  t.after(broker.stop);
  await fails(broker.stopNode(7), /stop_node failed: .*7/);
  await fails(broker.failNext("Produce", "NO_SUCH_ERROR"), /NO_SUCH_ERROR/);
  await fails(broker.createTopic("x".repeat(2 ** 21)), /create_topic failed/);
  await fails(broker.createTopic("\ud800"), /create_topic failed/);
  // @ts-expect-error The option is misspelt.
  await fails(broker.dropResponse("Produce", { client_id: "shop" }), /Unknown option 'client_id'/);
  await assert.rejects(async () => void (await broker.killNode(7)), { stack: /errors\.test\.mjs/ });
  assert.equal(await broker.pendingFaults(), 0);
});

test("an unsupported platform", async () => {
  for (const [name, value, pattern] of /** @type {const} */ ([
    ["platform", "win32", /does not run on Windows/],
    ["arch", "s390x", /holds Ottla for \w+-\w+, not for \w+-s390x/],
  ])) {
    const real = process[name];
    Object.defineProperty(process, name, { value });
    const started = start();
    Object.defineProperty(process, name, { value: real });
    await fails(started, pattern);
  }
});

test("a binary that cannot run", async () => {
  process.env.OTTLA_BINARY = "missing";
  await fails(start(), /does not exist\. Correct OTTLA_BINARY/);
  useScript("#!/bin/sh\n", 0o644);
  await fails(start(), /lacks the execute permission/);
  useScript("#!/missing/loader\n");
  await fails(start(), /loader is missing, as on Alpine/);
  useScript("#!/bin/sh\nfor v in 2.9 2.34 2.33; do echo \"ottla: libc.so.6: version \\`GLIBC_$v' not found\" >&2; done; exit 1\n");
  await fails(start(), /needs glibc 2\.34 or later/);
  useScript("#!/bin/sh\necho 'ottla: error while loading shared libraries: libgcc_s.so.1: cannot open shared object file' >&2; exit 127\n");
  await fails(start(), /libgcc_s\.so\.1.*Install that library/);
});

test("an unknown protocol", async () => {
  useScript(`#!/bin/sh\necho '{"protocol": 2}'; cat\n`);
  await fails(start(), /has the protocol 2, and this package knows only 1/);
  useScript("#!/bin/sh\necho hello; cat\n");
  await fails(start(), /does not describe a test broker: hello/);
  process.env.OTTLA_TEST_BROKER = '{"protocol": 2}';
  assert.throws(connect, /OTTLA_TEST_BROKER has the protocol 2/);
});

test("a temporary directory that is too long for a control socket", async (t) => {
  process.env.TMPDIR = fs.mkdtempSync(path.resolve("long".repeat(30)));
  const broker = await start();
  t.after(broker.stop);
  process.env.OTTLA_TEST_BROKER = broker.env.OTTLA_TEST_BROKER;
  assert.deepEqual(connect().brokers, broker.brokers);
  await fails(connect().describe(), /Set TMPDIR to a shorter one/);
});

test("a broker that has died is reported once, and the next start removes its files", async () => {
  const [asked, unasked] = await Promise.all([start(), start()]);
  process.env.OTTLA_TEST_BROKER = asked.env.OTTLA_TEST_BROKER;
  process.kill(asked.pid, "SIGSTOP");
  const waiting = [fails(asked.describe(), /was killed by SIGKILL/), fails(connect().describe(), /Check that it still runs/)];
  for (const broker of [asked, unasked]) process.kill(broker.pid, "SIGKILL");
  await Promise.all(waiting);
  await fails(asked.describe(), /was killed by SIGKILL/);
  await asked.stop();
  await fails(unasked.stop(), /was killed by SIGKILL/);
  await unasked.stop();
  await (await start()).stop();
  assert.equal(fs.existsSync(asked.directory), false);
});

test("a failed node makes the stop fail", async () => {
  useScript(`#!/bin/sh\n${FIRST_LINE}; cat; echo 'Node 1 has failed' >&2; exit 1\n`);
  await fails((await start()).stop(), /exited with code 1: Node 1 has failed/);
});

test("time limits", { concurrency: true }, async (t) => {
  /** @param {string} commands */
  const startScript = (commands) => {
    useScript(`#!/bin/sh\n${commands}\n`);
    return start({ timeoutSeconds: 1 });
  };
  const silent = fails(startScript("cat >/dev/null; :"), /did not start within 6 s/);
  const late = startScript(`${FIRST_LINE}; read -r a; read -r b; echo '{"id":1,"ok":true,"leader":1}'; echo '{"id":2,"ok":true,"leader":2}'; cat`);
  const hung = startScript(`${FIRST_LINE}; kill -STOP $$`);
  await Promise.all([
    t.test("of a start", () => silent),
    t.test("of a request, whose late answer does not go to the next call", async () => {
      const broker = await late;
      await fails(broker.leader("first", 0), /did not answer leader within 6 s/);
      assert.equal(await broker.leader("second", 0), 2);
      await broker.stop();
    }),
    t.test("of a stop", async () => fails((await hung).stop(), /did not stop within 6 s, and was killed/)),
  ]);
});
