//! The limits of schemas and data. They bound the time, the memory and the stack that any input can take.

/// The size of one schema's text.
pub const SCHEMA_BYTES: usize = 1_000_000;

/// The number of schemas that one schema refers to, directly and indirectly.
pub const IMPORTS: usize = 1_000;

/// The total size of the schemas that one schema refers to.
pub const IMPORT_BYTES: usize = 10_000_000;

/// The nesting of a schema's text: JSON objects and arrays, or Protobuf's blocks.
pub const SCHEMA_DEPTH: usize = 100;

/// The pairs of types that one comparison of two schemas may examine.
pub const COMPARISON_STEPS: usize = 1_000_000;

/// The nesting of the values in one record.
pub const DATA_DEPTH: usize = 100;

/// The number of values in one record that is converted to or from JSON.
pub const DATA_VALUES: usize = 1_000_000;
