// The types of the module for Jest's `globalTeardown`.
import { globalTeardown } from "./index.js";

export = globalTeardown;
