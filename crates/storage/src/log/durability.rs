//! Making appended records survive a power cut: in the log's own files, or in the journal of its directory.

pub(super) mod close;
pub(super) mod flush;
pub(super) mod flush_turns;
pub(super) mod journaled;
pub(super) mod membership;
pub(super) mod sync;
pub(super) mod volume;
mod writeback;
