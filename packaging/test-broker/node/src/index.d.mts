// The public types for `import`.
export * from "./index.js";
