//! Names from earlier releases. See `docs/develop/compatibility.md`.

use ottla_types::Offset;

use crate::{
    fs::FileSystem,
    log::{
        Dirtiness, Log, LogSlice, OffsetMapFull, StorageError, Throttle, UnverifiedBatch,
        next_to_clean, sync_together,
    },
};

/// The former name of [`UnverifiedBatch`].
#[deprecated(note = "renamed to `UnverifiedBatch`")]
pub type FirstBatch = UnverifiedBatch;

/// The former name of the type [`OffsetMapFull`].
#[deprecated(note = "renamed to `OffsetMapFull`")]
pub type Full = OffsetMapFull;

/// The former name of the value [`OffsetMapFull`].
#[deprecated(note = "renamed to `OffsetMapFull`")]
#[expect(non_upper_case_globals, reason = "replaces a unit struct")]
pub const Full: OffsetMapFull = OffsetMapFull;

/// The former name of [`Throttle`].
#[deprecated(note = "renamed to `Throttle`")]
pub type Pace<'a> = Throttle<'a>;

/// The former name of [`LogSlice`].
#[deprecated(note = "renamed to `LogSlice`")]
pub type Slice = LogSlice;

/// The writer of a batch.
#[deprecated(
    note = "no function takes or returns it; each append method of `Log` implies the origin"
)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A producer: [`Log::append_as_leader`].
    Client,
    /// A coordinator, or the writer of a transaction marker: [`Log::append_control`].
    Coordinator,
    /// The leader of the partition: [`Log::append_as_follower`].
    Replication,
}

/// The former name of [`next_to_clean`].
#[deprecated(note = "renamed to `next_to_clean`")]
pub fn filthiest<'a, K>(logs: impl IntoIterator<Item = (K, &'a Dirtiness, f64)>) -> Option<K> {
    next_to_clean(logs)
}

/// The former name of [`sync_together`].
#[deprecated(note = "renamed to `sync_together`")]
pub fn put_on_file_together(
    fs: &dyn FileSystem,
    logs: &[&Log],
) -> Option<Vec<Result<Offset, StorageError>>> {
    sync_together(fs, logs)
}

impl Log {
    /// The former name of [`Self::synced_end_offset`].
    #[deprecated(note = "renamed to `synced_end_offset`")]
    #[must_use]
    pub fn on_file_end_offset(&self) -> Offset {
        self.synced_end_offset()
    }

    /// The former name of [`Self::write_index_entries`].
    ///
    /// # Errors
    /// The errors of [`Self::write_index_entries`].
    #[deprecated(note = "renamed to `write_index_entries`")]
    pub fn show_index_entries(&self) -> Result<(), StorageError> {
        self.write_index_entries()
    }

    /// The former name of [`Self::has_unwritten_index_entries`].
    #[deprecated(note = "renamed to `has_unwritten_index_entries`")]
    #[must_use]
    pub fn has_hidden_index_entries(&self) -> bool {
        self.has_unwritten_index_entries()
    }
}
