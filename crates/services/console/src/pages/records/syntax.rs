//! Parsers for the text in links, forms and records. The fuzz target `console_records` includes
//! these files, so they use nothing else from this crate.

pub(super) mod input;
pub(super) mod json;
