// The global set-up.
module.exports = require("ottla").globalSetup({ topics: ["orders"] });
