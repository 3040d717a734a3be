// Fake timers that are installed before the package is loaded. Needs `ottla test-broker --topic shared --`.
import { test } from "node:test";

test("calls and their time limits work under fake timers", async (t) => {
  t.mock.timers.enable();
  await (await import("../support.cjs")).exerciseWaits();
});
