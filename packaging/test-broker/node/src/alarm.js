// A timer that fake timers do not replace.
"use strict";
const { Socket } = require("node:net");

/**
 * Calls `ring` after `delayMs`, and returns a function that cancels the call. The timer does not keep Node alive.
 *
 * Test runners replace the global timers and those of `node:timers`, possibly before this module is loaded. The idle timer of a socket
 * is internal to Node, and a socket that never connects has no descriptor.
 *
 * @param {number} delayMs
 * @param {() => void} ring
 * @returns {() => void}
 */
function setAlarm(delayMs, ring) {
  const socket = new Socket().setTimeout(Math.min(delayMs, 2 ** 31 - 1), ring);
  return () => void socket.setTimeout(0);
}

module.exports = { setAlarm };
