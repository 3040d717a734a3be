//! The limits of schemas and data. They bound the time, the memory and the stack that any input can take.

/// The size of a subject's name, with its context.
pub const SUBJECT_BYTES: usize = 1_000;

/// The size of one schema's text.
pub const SCHEMA_BYTES: usize = 1_000_000;

/// The number of schemas that one schema refers to, directly and indirectly.
pub const IMPORTS: usize = 1_000;

/// The total size of the schemas that one schema refers to.
pub const IMPORT_BYTES: usize = 10_000_000;

/// The total text of the schemas that a cache keeps parsed, unless it has only one. They take [far more](crate::Schema::memory_for) memory.
pub const CACHED_BYTES: usize = 1_500_000;

/// The nesting of a schema's text: JSON objects and arrays, or Protobuf's blocks.
pub const SCHEMA_DEPTH: usize = 100;

/// The pairs of types that one comparison of two schemas may examine.
pub const COMPARISON_STEPS: usize = 1_000_000;

/// The nesting of the values in one record.
pub const DATA_DEPTH: usize = 100;

/// The number of values in one record that is converted to or from JSON.
pub const DATA_VALUES: usize = 1_000_000;

/// The size of one Avro or Protobuf record after its conversion to or from JSON.
pub const CONVERTED_BYTES: usize = 128_000_000;

/// The steps of the check of one record, whatever its size: Avro values, Protobuf fields, or [steps](JSON_CHECK_STEPS) of a JSON schema.
pub const CHECK_STEPS: usize = 50_000_000;

/// The subschemas that a JSON schema can reach, including those of its references.
pub const JSON_SUBSCHEMAS: usize = 100_000;

/// The [subschemas](JSON_SUBSCHEMAS) of a new schema that have a range, a length or a format. Each gets a validator of its own.
pub const JSON_ASSERTIONS: usize = 10_000;

/// The documents and the subschemas with their own `$id` in a JSON schema and its references.
pub const JSON_IDS: usize = 10_000;

/// The length of a resolved `$id` or `$ref`, without its fragment.
pub const JSON_URI_BYTES: usize = 2_048;

/// The total length of the different regular expressions in a JSON schema and its references.
pub const JSON_PATTERN_BYTES: usize = 200_000;

/// The incompatibilities that one comparison of JSON schemas reports.
pub const JSON_FINDINGS: usize = 100;

/// The steps that the check of any record against a JSON schema may take.
///
/// A step is one subschema applied to one value, 16 bytes of text, or 4 moves of a regular expression.
pub const JSON_CHECK_STEPS: usize = 2_000_000;

/// The further [steps](JSON_CHECK_STEPS) for each byte of the record, up to [`CHECK_STEPS`] in total.
pub const JSON_CHECK_STEPS_PER_BYTE: usize = 500;

/// The subschemas of a JSON schema that are applied within each other to one record. Each `$ref` counts.
pub const JSON_CHECK_DEPTH: usize = 600;

/// The length of a full name in a Protobuf schema, with its package and the enclosing messages.
pub const PROTOBUF_NAME_BYTES: usize = 1_000;

/// The total length of the full names that a Protobuf schema and its imports declare and use.
pub const PROTOBUF_NAMES_BYTES: usize = 64_000_000;

/// The number of incompatible changes that one comparison of Protobuf schemas lists.
pub const PROTOBUF_FINDINGS: usize = 1_000;

/// The nesting of Avro types when names are followed, in a comparison and in the form `resolved`.
pub const AVRO_TYPE_DEPTH: usize = 300;

/// The total size of the full names that an Avro schema and its references define or use.
pub const AVRO_NAME_BYTES: usize = 20_000_000;

/// The number of incompatibilities that a comparison of Avro schemas reports. Further ones are left out.
pub const AVRO_FINDINGS: usize = 100;
