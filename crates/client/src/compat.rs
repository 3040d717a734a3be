//! Names from earlier releases. See `docs/develop/compatibility.md`.

// Not a type alias, through which variants cannot be imported.
#[deprecated(note = "renamed to `AutoOffsetReset`")]
pub use crate::AutoOffsetReset as AutoReset;
use crate::ConsumedRecord;

/// The former name of [`ConsumedRecord`].
#[deprecated(note = "renamed to `ConsumedRecord`")]
pub type Consumed<'a> = ConsumedRecord<'a>;
