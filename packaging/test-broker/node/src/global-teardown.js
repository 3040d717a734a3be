// The module for Jest's `globalTeardown`.
"use strict";
module.exports = require("./global.js").globalTeardown;
