//! The format protobuf.

mod binary;
mod schemaless;

use std::sync::Arc;

pub use schemaless::decode_protobuf_fields;

use crate::{Import, SchemaError, schema::Parsed};

pub(crate) fn parse(_text: &str, _imports: &[Import<'_>]) -> Result<Arc<dyn Parsed>, SchemaError> {
    Err(SchemaError::new("This format is not supported"))
}
