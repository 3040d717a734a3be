//! The format protobuf.

use std::sync::Arc;

use crate::{Import, SchemaError, schema::Parsed};

pub(crate) fn parse(_text: &str, _imports: &[Import<'_>]) -> Result<Arc<dyn Parsed>, SchemaError> {
    Err(SchemaError::new("This format is not supported"))
}
