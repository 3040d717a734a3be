// The tests of the package under Vitest.
export default { test: { globalSetup: "../broker.cjs", testTimeout: 120_000 } };
