// The entry point for `import`. It shares the CommonJS modules, so both kinds of consumer see one error class.
import ottla from "./index.js";

export const { TestBrokerError, connect, globalSetup, globalTeardown, start } = ottla;
