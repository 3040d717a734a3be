// The entry point for `require`.
"use strict";
const { connect } = require("./connect.js");
const { TestBrokerError } = require("./error.js");
const { globalSetup, globalTeardown } = require("./global.js");
const { start } = require("./start.js");

module.exports = { TestBrokerError, connect, globalSetup, globalTeardown, start };
