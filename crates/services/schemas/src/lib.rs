//! Avro, JSON Schema and Protobuf, as Confluent's schema registry treats them.
//!
//! [`Schema`] parses, prints and compares schemas, and converts records to and from JSON. [`wire`] finds the schema id of a
//! record, and [`subjects`] is the state of a registry. The crate does no I/O: a schema never causes a file or a URL to be read. Each format is a Cargo feature.
//!
//! ```
//! # #[cfg(feature = "avro")] {
//! use ottla_schemas::{Format, Schema};
//!
//! let text = r#"{"type": "record", "name": "Order", "fields": [{"name": "amount", "type": "int"}]}"#;
//! let schema = Schema::parse(Format::Avro, text, &[])?;
//! let data = schema.encode(&[], r#"{"amount": 3}"#)?;
//! assert_eq!(schema.decode(&[], &data)?["amount"], 3);
//! # }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![cfg_attr(
    not(all(feature = "avro", feature = "protobuf")),
    allow(dead_code, reason = "the formats share helpers")
)]

#[cfg(feature = "avro")]
mod avro;
#[cfg(any(feature = "avro", feature = "protobuf"))]
mod calendar;
mod document;
mod error;
mod fault;
mod jackson;
#[cfg(feature = "json")]
mod json;
pub mod limits;
mod notation;
mod number;
mod output;
#[cfg(feature = "protobuf")]
mod protobuf;
mod schema;
pub mod subjects;
pub mod wire;

pub use error::{DataError, SchemaError};
pub use jackson::json_key;
pub use notation::{Notation, Numbers};
#[cfg(feature = "protobuf")]
pub use protobuf::decode_protobuf_fields;
pub use schema::{Format, Import, Policy, Schema};
