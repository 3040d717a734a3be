// Fake timers that are installed before the package is loaded.
const { expect, jest: runner, test } = require("@jest/globals");

test("calls and their time limits work under fake timers", async () => {
  runner.useFakeTimers();
  await require("../support.cjs").exerciseWaits();
  expect(runner.getTimerCount()).toBe(0);
});
