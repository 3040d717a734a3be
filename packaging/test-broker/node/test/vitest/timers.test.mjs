// Fake timers that are installed before the package is loaded.
import { expect, test, vi } from "vitest";

test("calls and their time limits work under fake timers", async () => {
  vi.useFakeTimers();
  await (await import("../support.cjs")).exerciseWaits();
  expect(vi.getTimerCount()).toBe(0);
});
