//! Keeps a follower from joining two histories of the metadata in one log.
//!
//! Raft compares logs by epochs and offsets, which a controller uses again after it was reverted to an older copy. So the first
//! fetch from a leader begins one batch early, and that batch must equal the last one in this log.
//!
//! H1  no record is appended or committed until the leader has shown the last batch of this log
//! H2  a node that has refused to give up committed changes also refuses after a restart, until a leader has these changes
//! H3  a node that was stopped refuses to give up the changes that it had seen committed, as a running one does

use std::{io, path::PathBuf};

use ottla_raft::machine::{FetchRequest, FetchResponse};
use ottla_records::{BatchHeader, batches};
use ottla_storage::fs::FileSystem;
use ottla_types::{LeaderEpoch, Offset, extensions::files};
use tracing::{error, warn};

use crate::{
    MetadataLogError, Quorum,
    committed_end::CommittedEnd,
    end_mark::LogEnd,
    log::{MetadataLog, damage::read_if_possible},
};

const HEADER: &str = "version 1\nend ";

#[derive(Debug)]
pub(crate) struct Continuity {
    /// The epoch whose leader has shown the last batch, since the last truncation and the last closed connection.
    shown_in: Option<LeaderEpoch>,
    /// Whether the leader has answered without that batch. An ordinary fetch then asks where the logs diverge.
    asks_divergence: bool,
    /// The end of the records that this node has refused to give up (H2).
    refused_end: Option<Offset>,
    committed_end: CommittedEnd,
}

impl Continuity {
    pub(crate) fn load(fs: &dyn FileSystem, log: &MetadataLog) -> io::Result<Self> {
        let (path, end) = (refusal_file(log), log.end().1);
        let bytes = read_if_possible(fs, &path)?;
        let text = bytes.as_deref().map(String::from_utf8_lossy);
        let stored = text
            .as_ref()
            .map(|it| it.strip_prefix(HEADER)?.trim_end().parse().ok());
        if stored == Some(None) {
            let message = format!(
                "{} is damaged, or has an unknown version. Run the release that wrote it",
                path.display()
            );
            return Err(io::Error::new(io::ErrorKind::Unsupported, message));
        }
        if stored.is_some() {
            warn!(
                "This node has refused a controller that lacks records of its metadata log, as {} shows. It stops again unless the \
                 active controller has those records. See 'Older metadata' in operate/disks.md.",
                path.display()
            );
        }
        Ok(Self {
            refused_end: stored.flatten().map(|it| end.min(Offset(it))),
            committed_end: CommittedEnd::load(fs, log)?,
            shown_in: None,
            asks_divergence: false,
        })
    }

    /// The next response may come from another history, or concerns another last batch.
    pub(crate) const fn doubt(&mut self) {
        (self.shown_in, self.asks_divergence) = (None, false);
    }
}

fn refusal_file(log: &MetadataLog) -> PathBuf {
    log.directory().join(files::REFUSED)
}

impl Quorum {
    /// Makes a fetch begin with the last batch of the log, unless its leader has shown that.
    pub(crate) fn overlap(&self, fetch: &mut FetchRequest) -> Result<(), MetadataLogError> {
        let state = &self.continuity;
        if state.shown_in != Some(fetch.epoch) && !state.asks_divergence {
            let last = self.last_batch()?;
            fetch.offset = last.map_or(fetch.offset, |it| it.base_offset());
        }
        Ok(())
    }

    /// Turns the response to a fetch into that which `Raft` has asked for (H1). Returns `false` if it must count as a failure.
    ///
    /// # Errors
    /// When the leader has another history.
    pub(crate) fn check_fetched(
        &mut self,
        request: &FetchRequest,
        response: &mut FetchResponse,
        records: &mut Vec<u8>,
    ) -> Result<bool, MetadataLogError> {
        let (outcome, end) = (response.outcome, self.log.end().1);
        let asks_divergence = std::mem::take(&mut self.continuity.asks_divergence);
        if !outcome.error.is_none()
            || response.diverging.is_some()
            || response.snapshot.is_some()
            || self.continuity.shown_in == Some(request.epoch) && request.offset == end
        {
            return Ok(true);
        }
        let Some(own) = self.last_batch()? else {
            self.accept_leader(request.epoch)?;
            return Ok(true);
        };
        let epoch = own.partition_leader_epoch();
        if asks_divergence || (request.offset, request.last_epoch) != (own.base_offset(), epoch) {
            return Ok(false);
        }
        let first = batches(records).next().and_then(Result::ok);
        let first =
            first.filter(|it| it.partition_leader_epoch() == epoch && it.check_crc().is_ok());
        let Some((header, len)) = first.map(|it| (*it.header(), it.bytes().len())) else {
            self.continuity.asks_divergence = true;
            (response.high_watermark, response.records_from) = (Offset::NONE, None);
            return Ok(true);
        };
        if (header.base_offset(), header.crc()) != (own.base_offset(), own.crc()) {
            self.store_refusal(end);
            return Err(self.other_history());
        }
        records.drain(..len);
        response.records_from = (!records.is_empty()).then_some(end);
        self.accept_leader(request.epoch)?;
        Ok(true)
    }

    /// Notes that the leader of `epoch`, which may be this node, has all records of this log.
    pub(crate) fn accept_leader(&mut self, epoch: LeaderEpoch) -> io::Result<()> {
        self.continuity.shown_in = Some(epoch);
        if self.continuity.refused_end.take().is_some() {
            self.fs.remove_file(&refusal_file(&self.log))?;
            self.fs.sync_dir(self.log.directory())?;
        }
        Ok(())
    }

    /// Must precede the removal of the records from `offset` on (H2).
    pub(crate) fn give_up_from(&mut self, offset: Offset) -> Result<(), MetadataLogError> {
        self.continuity.doubt();
        match self.continuity.refused_end {
            Some(end) if offset < end => Err(self.other_history()),
            _ => Ok(()),
        }
    }

    /// Stores the end of the committed changes (H3).
    pub(crate) fn note_committed(&mut self) {
        let stored = &mut self.continuity.committed_end;
        stored.advance(&*self.fs, &self.log, self.high_watermark);
    }

    /// Refuses a leader whose log agrees with this one only up to `end`, or whose snapshot ends there, if that is before a committed
    /// change (H3).
    pub(crate) fn keep_committed(&self, new_end: LogEnd) -> Result<(), MetadataLogError> {
        let (epoch, end) = new_end;
        let committed = self.continuity.committed_end.get().min(self.log.end().1);
        let last_epoch = self.log.log().epoch_at(committed.plus(-1));
        if end < committed || Some(epoch) < last_epoch {
            self.store_refusal(committed);
            return Err(self.other_history());
        }
        Ok(())
    }

    /// Stores that this node has refused to truncate committed records to `offset`, unless they are only no-ops.
    pub(crate) fn refuse_truncation(&self, offset: Offset, high_watermark: Offset) {
        let snapshot = self.log.state().latest_snapshot;
        let changed_end =
            (self.log.last_change().map(|it| it.1)).max(snapshot.map(|it| it.end_offset));
        if changed_end > Some(offset) {
            self.store_refusal(high_watermark);
        }
    }

    /// A failure is logged, since the node stops with a more important error.
    fn store_refusal(&self, end: Offset) {
        let (path, text) = (refusal_file(&self.log), format!("{HEADER}{end}\n"));
        if let Err(error) = self.fs.replace(&path, text.as_bytes()) {
            error!(
                "Cannot write {}, so a restart may join the other metadata log: {error}",
                path.display()
            );
        }
    }

    fn other_history(&self) -> MetadataLogError {
        let path = self.log.directory().to_owned();
        MetadataLogError::OtherHistory { path }
    }

    /// `None` if the log is empty, or has only a snapshot.
    fn last_batch(&self) -> Result<Option<BatchHeader>, MetadataLogError> {
        let end = self.log.end().1;
        if end <= self.log.log().log_start_offset() {
            return Ok(None);
        }
        let bytes = self.log.read(end.plus(-1), 1, end)?;
        Ok(batches(&bytes).next().transpose()?.map(|it| *it.header()))
    }
}
