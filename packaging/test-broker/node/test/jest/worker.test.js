// A second file, which makes Jest use worker processes.
const { expect, test } = require("@jest/globals");
const { connect } = require("ottla");

test("a worker has the variables of the global set-up", async () => {
  expect((await connect().describe()).bootstrapServers).toBe(process.env.KAFKA_BOOTSTRAP_SERVERS);
});
