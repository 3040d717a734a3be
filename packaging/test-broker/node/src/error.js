// The package's only error class.
"use strict";

class TestBrokerError extends Error {}
TestBrokerError.prototype.name = "TestBrokerError";

module.exports = { TestBrokerError };
