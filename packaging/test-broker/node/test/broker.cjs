// The global set-up of the tests under Jest and Vitest.
module.exports = require("ottla").globalSetup({ topics: ["shared"] });
