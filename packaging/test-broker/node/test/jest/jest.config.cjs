// The tests of the package under Jest.
module.exports = { globalSetup: "../broker.cjs", globalTeardown: "ottla/global-teardown", testTimeout: 120_000 };
