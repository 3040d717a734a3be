//! The definitions of all keys, and the parsing and checking of a single value.

pub(crate) mod check;
pub(crate) mod key;
pub(crate) mod table;
pub(crate) mod value;
pub(crate) mod voters;
