//! Reads and writes the primitive types of Kafka's protocol: integers, strings, arrays, tagged
//! fields.
//!
//! ```
//! use ottla_wire::{Reader, Writer};
//!
//! let mut writer = Writer::with_length_prefix();
//! writer.i16(18);
//! writer.string("client").unwrap();
//! let frame = writer.into_frame();
//! assert_eq!(frame.len(), 14);
//!
//! let bytes = frame.to_vec().unwrap();
//! let mut reader = Reader::new(&bytes);
//! assert_eq!(reader.i32(), Ok(10));
//! assert_eq!(reader.i16(), Ok(18));
//! assert_eq!(reader.string().unwrap(), "client");
//! assert!(reader.i8().is_err());
//! ```
//!
//! The messages that are made of these types are in `ottla-protocol`: this crate knows no API, no
//! version and no schema.
//!
//! Reading never panics, on any input. The guarantees:
//!
//! - W1: a [`Reader`] never returns bytes outside the slice that it was given.
//! - W2: the values that a [`Reader`] decodes never take more memory than its budget.
//! - W3: a [`FileRange`] gives exactly its own bytes, or an error.
//! - W4: a value that a [`Writer`] has written is read back unchanged by a [`Reader`].
//!
//! Spec: the protocol guide of Apache Kafka; KIP-482 (compact forms and tagged fields).
#![warn(clippy::indexing_slicing, clippy::arithmetic_side_effects)]

mod chunk;
mod error;
mod frame;
mod reader;
mod tags;
mod text;
pub mod varint;
mod writer;

pub use chunk::{Chunk, FileBytes, FileRange};
pub use error::{DecodeError, DecodeErrorKind, EncodeError, EncodeErrorKind};
pub use frame::Frame;
pub use reader::{DECODE_BUDGET_BASE, DECODE_BUDGET_FACTOR, Form, Reader, TagRules};
pub use tags::{MAX_UNKNOWN_TAGS, TagSection, UnknownTags};
pub use text::text;
pub use writer::{SizedMark, Writer};
