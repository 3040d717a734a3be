//! The election state on the disk: `quorum-state`, and a copy with a checksum that outlives its deletion.
//!
//! The copy is named `quorum-state.tmp`. Apache Kafka and earlier releases never read that file, but they write each new
//! state to it and rename it. So the copy is gone as soon as it would be out of date.
//!
//! E1  no message has depended on a newer state than that of an intact copy

use std::{
    io::{self, IoSlice},
    path::Path,
};

use ottla_protocol::broker::quorum_state::QuorumStateError;
use ottla_raft::machine::ElectionState;
use ottla_records::crc32c;
use ottla_storage::fs::{Access, FileSystem};
use ottla_types::extensions::files;
use tracing::warn;

use crate::{
    MetadataLogError,
    log::damage::read_if_possible,
    quorum_state::{self, FILE, FileVersion},
};

/// The text between the copy's state and its checksum.
const CHECKSUM: &str = "\ncrc32c ";

/// The states in the two files; `None` for one that is missing or damaged.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StoredVote {
    pub(crate) original: Option<ElectionState>,
    pub(crate) copy: Option<ElectionState>,
}

impl StoredVote {
    pub(crate) fn load(fs: &dyn FileSystem, directory: &Path) -> Result<Self, MetadataLogError> {
        let read = |name| {
            let bytes = read_if_possible(fs, &directory.join(name))?;
            io::Result::Ok(bytes.map(|it| String::from_utf8_lossy(&it).into_owned()))
        };
        let original = match read(FILE)?.as_deref().map(quorum_state::parse).transpose() {
            Ok(state) => state,
            Err(error @ QuorumStateError::UnknownVersion(_)) => return Err(error.into()),
            Err(error) => {
                warn!(
                    "{} is damaged, and is not used: {error}",
                    directory.join(FILE).display()
                );
                None
            }
        };
        // A file without the checksum is an unfinished write of another server.
        let copy = read(files::VOTE_COPY)?.unwrap_or_default();
        let text = copy.split_once(CHECKSUM).map(|(text, _)| text);
        let text = text.filter(|text| with_checksum(text) == copy);
        let copy = text.map(quorum_state::parse).transpose()?;
        Ok(Self { original, copy })
    }

    /// The state to start with; `None` if it is lost, or was never stored.
    pub(crate) fn state(self) -> Option<ElectionState> {
        // Of equal epochs, the last one is taken.
        self.original
            .into_iter()
            .chain(self.copy)
            .max_by_key(|it| it.epoch)
    }
}

/// Replaces both files. After a power cut, each has the old state or the new one.
pub(crate) fn store(
    fs: &dyn FileSystem,
    directory: &Path,
    state: &ElectionState,
    form: &FileVersion,
) -> Result<(), MetadataLogError> {
    let text = quorum_state::to_text(state, form);
    let copy = (
        files::VOTE_COPY,
        files::STAGED_VOTE_COPY,
        with_checksum(&text),
    );
    for (name, staged, text) in [copy, (FILE, files::STAGED_VOTE, text)] {
        let staged = directory.join(staged);
        let file = fs.open(&staged, Access::Create)?;
        file.set_len(0)?;
        file.write_at(&[IoSlice::new(text.as_bytes())], 0)?;
        file.sync_data()?;
        fs.rename(&staged, &directory.join(name))?;
    }
    Ok(fs.sync_dir(directory)?)
}

fn with_checksum(text: &str) -> String {
    format!("{text}{CHECKSUM}{:08x}\n", crc32c(text.as_bytes()))
}
