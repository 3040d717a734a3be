//! Names from earlier releases. See `docs/develop/compatibility.md`.

// Not a type alias, through which variants cannot be imported.
#[deprecated(note = "renamed to `RecodeError`")]
pub use crate::RecodeError as Fault;
