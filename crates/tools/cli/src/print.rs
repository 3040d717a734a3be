//! The forms in which the tools print: JSON, tables, progress bars, log lines and errors.

pub(crate) mod columns;
pub(crate) mod log;
pub(crate) mod output;
pub(crate) mod pretty_table;
pub(crate) mod progress;
pub(crate) mod report;
