// The test during which the acceptance tests kill Jest.
const { test } = require("@jest/globals");

test("waits to be killed", require("../support.cjs").waitToBeKilled);
