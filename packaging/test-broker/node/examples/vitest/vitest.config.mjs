// One broker for the whole run. Run with `vitest run`.
export default {
  test: { globalSetup: "./broker.mjs", testTimeout: 30_000 },
};
