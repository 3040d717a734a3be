// One broker for the whole run. Run with `jest`.
module.exports = {
  globalSetup: "./broker.cjs",
  globalTeardown: "ottla/global-teardown",
  testTimeout: 30_000,
};
