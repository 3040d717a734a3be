//! [`DurableNode`]: a [`Raft`] machine together with its log.
//!
//! Responsible for carrying out the outputs of the machine, and for the order in which the application sees snapshots and
//! records. Not responsible for sockets or clocks.
//!
//! D1  each committed record is returned once, in order, unless a returned snapshot contains it
//! D2  after a failed write, the node does nothing more

mod error;
mod format;
mod log;
mod packet;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, VecDeque},
    path::Path,
};

pub use error::NodeError;
use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Mono, Offset, RequestToken, Saturate};
pub use packet::Packet;

use self::{
    format::Entry,
    log::DiskLog,
    packet::{Body, Payload},
};
use crate::{
    Timing,
    machine::{
        Destination, Input, LogState, Output, Raft, RaftStart, ReplicaKey, RequestId, Response,
        SnapshotId,
    },
};

/// The most bytes of the name of a quorum.
const NAME_BYTES_MAX: usize = 255;
/// The most bytes of a proposed value.
const VALUE_BYTES_MAX: usize = 1 << 20;
/// The most bytes of a snapshot.
const STATE_BYTES_MAX: usize = 1 << 30;
/// The most bytes of records or of a snapshot in a packet. Even as JSON, such a packet fits a UDP datagram.
const PAYLOAD_BYTES: usize = 8 << 10;

/// Names a record. A new leader may put another record at the same offset, but only with a higher epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub struct RecordId {
    /// Its position in the log.
    pub offset: Offset,
    /// The epoch of the leader that has appended it.
    pub epoch: LeaderEpoch,
}

/// Something that the application must do.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// Deliver the packet to [`DurableNode::receive`] of the node [`Packet::to`].
    Send(Packet),
    /// Replace the application's state with this one, which a node has passed to [`DurableNode::snapshot`].
    Restore(Vec<u8>),
    /// Apply this value to the application's state. A majority has synced it, so it can be acknowledged.
    Committed(RecordId, Vec<u8>),
}

/// A node of a quorum with fixed voters, which keeps its vote, its records and its snapshot in a directory.
///
/// Call [`poll`](Self::poll) until it returns `None`: at the start, after each other call, and at
/// [`next_deadline`](Self::next_deadline). After a start, the events rebuild the application's state from nothing. Calls block
/// while the disk writes. The [crate's page](crate#the-transport) says what the transport may do.
///
/// ```
/// use ottla_raft::{BrokerId, DurableNode, Event, Mono, Timing};
///
/// # let dir = tempfile::tempdir()?;
/// let (id, now) = (BrokerId(1), Mono(0));
/// let mut node = DurableNode::open(&dir, "settings-1", id, &[id], Timing::default(), now)?;
/// let record = node.propose(now, b"x = 1")?;
/// assert_eq!(node.poll(now)?, Some(Event::Committed(record, b"x = 1".to_vec())));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Limits
///
/// - The snapshot and the records after it are also in memory, so call [`snapshot`](Self::snapshot) from time to time.
/// - A value has at most 1 MiB, and a snapshot 1 GiB. A packet carries at most 8 KiB, or one larger value.
/// - A node whose directory is lost, reverted, unmounted or mistyped must not rejoin: it has forgotten its votes and
///   acknowledgements. [`open`](Self::open) cannot tell that from a first start.
///
/// # Errors
///
/// [`NodeError::NotLeader`], [`NodeError::TooLarge`] and [`NodeError::InvalidPacket`] leave the node running. After any other
/// error, all calls fail until the directory is opened again.
#[derive(Debug)]
pub struct DurableNode {
    raft: Raft,
    log: DiskLog,
    /// The sender and the id of each request that has no response yet.
    callers: BTreeMap<RequestToken, (BrokerId, RequestId)>,
    last_token: u64,
    packets: VecDeque<Packet>,
    /// The offset after the last record or snapshot that the application has got.
    applied: Offset,
    /// The received part of the leader's snapshot.
    download: Vec<u8>,
    is_sync_due: bool,
    is_stopped: bool,
}

impl DurableNode {
    /// Opens or creates the node `local` in `dir`, and locks that directory. It needs read access to the parent.
    /// After a crash, it removes an unfinished write.
    ///
    /// All nodes must get the same `quorum` and `voters`. `quorum` is a name of at most 255 bytes. Choose a new one whenever you
    /// start with empty directories, so that the directories and packets of an earlier quorum are refused.
    ///
    /// # Errors
    /// [`NodeError::InUse`], [`NodeError::OtherNode`], [`NodeError::Damaged`], [`NodeError::UnknownVersion`] and
    /// [`NodeError::Io`] concern the directory; [`NodeError::NotVoter`], [`NodeError::TooLarge`] and [`NodeError::Start`]
    /// the arguments.
    pub fn open(
        dir: impl AsRef<Path>,
        quorum: &str,
        local: BrokerId,
        voters: &[BrokerId],
        timing: Timing,
        now: Mono,
    ) -> Result<Self, NodeError> {
        let keys = voters.iter().copied().map(ReplicaKey::without_directory);
        let mut start = RaftStart {
            now,
            local: ReplicaKey::without_directory(local),
            voters: keys.collect(),
            voter_changes: Vec::new(),
            election: crate::machine::ElectionState::default(),
            log: LogState::default(),
            timing,
            seed: 0,
        };
        // Wrong arguments must not be stored.
        start.check()?;
        check_size(quorum.as_bytes(), NAME_BYTES_MAX)?;
        if !voters.contains(&local) {
            return Err(NodeError::NotVoter(local));
        }
        let log = DiskLog::open(dir.as_ref(), quorum, local, voters)?;
        (start.election, start.log) = (log.election(), log.state()?);
        start.seed = u64::from(local.0.cast_unsigned()) << 32 | u64::from(log.start_count());
        let mut node = Self {
            raft: Raft::try_new(start)?,
            log,
            callers: BTreeMap::new(),
            last_token: 0,
            packets: VecDeque::new(),
            applied: Offset(0),
            download: Vec::new(),
            is_sync_due: false,
            is_stopped: false,
        };
        node.step(now, Input::Tick, Payload::default())?;
        Ok(node)
    }

    /// The state machine, which tells the leader, the epoch and the high watermark.
    #[must_use]
    pub const fn raft(&self) -> &Raft {
        &self.raft
    }

    /// When [`poll`](Self::poll) is due, if nothing happens before.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        self.raft.next_deadline()
    }

    /// Appends a value on the leader. Proposals between two calls of [`poll`](Self::poll) share one sync.
    ///
    /// The value counts once [`Event::Committed`] has the returned id. If the leader changes first, there may be no such event,
    /// although the value may be committed. So give each value an id by which the application recognizes a retry.
    ///
    /// # Errors
    /// [`NodeError::NotLeader`], [`NodeError::TooLarge`].
    pub fn propose(&mut self, now: Mono, value: &[u8]) -> Result<RecordId, NodeError> {
        check_size(value, VALUE_BYTES_MAX)?;
        self.guarded(|node| {
            let Some(epoch) = node.raft.append_epoch() else {
                let leader = node.raft.leader().filter(|it| *it != node.raft.local().id);
                return Err(NodeError::NotLeader(leader));
            };
            let (offset, value) = (node.log.end(), Some(value.to_vec()));
            node.append(now, Entry { epoch, value })?;
            node.step(now, Input::Tick, Payload::default())?;
            Ok(RecordId { offset, epoch })
        })
    }

    /// Processes a packet of another node.
    ///
    /// # Errors
    /// [`NodeError::InvalidPacket`] if the packet is for another quorum or node, or is not from a voter.
    pub fn receive(&mut self, now: Mono, packet: Packet) -> Result<(), NodeError> {
        self.guarded(|node| {
            packet.check(node.log.quorum(), &node.raft)?;
            let Packet { from, id, body, .. } = packet;
            match body {
                Body::Request(request) => {
                    node.last_token += 1;
                    let token = RequestToken(node.last_token);
                    node.callers.insert(token, (from, id));
                    node.step(now, Input::Request { token, request }, Payload::default())
                }
                Body::Response(response, payload) => {
                    node.step(now, Input::Response { id, response }, payload)
                }
            }
        })
    }

    /// Fires the timers, syncs the log, and returns the next event.
    ///
    /// # Errors
    /// [`NodeError::Io`], [`NodeError::Fault`].
    pub fn poll(&mut self, now: Mono) -> Result<Option<Event>, NodeError> {
        self.guarded(|node| {
            if node.next_deadline().is_some_and(|due| due <= now) {
                node.step(now, Input::Tick, Payload::default())?;
            }
            // Packets go first, so that the followers sync while the leader does.
            if node.packets.is_empty() && std::mem::take(&mut node.is_sync_due) {
                node.log.sync()?;
                let end = node.log.end();
                node.step(now, Input::Synced { end }, Payload::default())?;
            }
            let packet = node.packets.pop_front();
            Ok(packet.map(Event::Send).or_else(|| node.next_committed()))
        })
    }

    /// Stores the application's `state`, and deletes the records that it contains. The state must result from exactly the events
    /// that [`poll`](Self::poll) has returned. Does nothing if the stored snapshot is as recent.
    ///
    /// A follower that is downloading the previous snapshot starts again, so leave enough time between two snapshots.
    ///
    /// # Errors
    /// [`NodeError::TooLarge`], [`NodeError::Io`].
    pub fn snapshot(&mut self, now: Mono, state: &[u8]) -> Result<(), NodeError> {
        check_size(state, STATE_BYTES_MAX)?;
        self.guarded(|node| {
            let end_offset = node.applied;
            let Some(last) = node.log.entries_from(end_offset.plus(-1)).first() else {
                return Ok(());
            };
            let epoch = last.epoch;
            let id = SnapshotId { end_offset, epoch };
            let later = node.log.entries_from(end_offset).to_vec();
            node.log.replace(id, format::seal(state), later)?;
            let input = Input::SnapshotsChanged {
                log_start: end_offset,
                oldest: Some(id),
                latest: Some(id),
            };
            node.step(now, input, Payload::default())
        })
    }

    /// Runs a call, and stops the node if it fails halfway (D2).
    fn guarded<T>(
        &mut self,
        call: impl FnOnce(&mut Self) -> Result<T, NodeError>,
    ) -> Result<T, NodeError> {
        if self.is_stopped {
            return Err(NodeError::Stopped);
        }
        let result = call(self);
        self.is_stopped = result.as_ref().is_err_and(NodeError::is_fatal);
        result
    }

    fn next_committed(&mut self) -> Option<Event> {
        if self.applied < self.log.start() {
            self.applied = self.log.start();
            return Some(Event::Restore(self.log.snapshot_state().to_vec()));
        }
        while Some(self.applied) < self.raft.high_watermark() {
            let offset = self.applied;
            let Entry { epoch, value } = self.log.entries_from(offset).first()?.clone();
            self.applied = offset.next();
            if let Some(value) = value {
                return Some(Event::Committed(RecordId { offset, epoch }, value));
            }
        }
        None
    }

    /// Passes an input to the machine, and carries out all outputs. `payload` came with the input.
    fn step(&mut self, now: Mono, input: Input, mut payload: Payload) -> Result<(), NodeError> {
        self.raft.handle(now, input);
        while let Some(output) = self.raft.poll_output() {
            if let Some(result) = self.carry_out(now, output, &mut payload)? {
                self.raft.handle(now, result);
            }
        }
        Ok(())
    }

    /// Returns the input that reports the result, if there is one.
    fn carry_out(
        &mut self,
        now: Mono,
        output: Output,
        payload: &mut Payload,
    ) -> Result<Option<Input>, NodeError> {
        match output {
            Output::PersistElection(election) => {
                self.log.store_election(election)?;
                return Ok(Some(Input::ElectionPersisted));
            }
            Output::AppendLeaderChange { epoch, .. } => {
                self.append(now, Entry { epoch, value: None })?;
            }
            Output::AppendFetched { id, at, max_epoch } => {
                let mut last_epoch = self.log.last_epoch();
                for entry in std::mem::take(&mut payload.entries) {
                    if !(last_epoch..=max_epoch).contains(&entry.epoch) {
                        break;
                    }
                    last_epoch = entry.epoch;
                    self.append(now, entry)?;
                }
                return Ok((self.log.end() == at).then_some(Input::AppendRefused { id }));
            }
            Output::SyncLog => self.is_sync_due = true,
            Output::Truncate { to } => {
                self.log.truncate(to)?;
                let end = self.log.end();
                return Ok(Some(Input::Truncated { end }));
            }
            Output::StoreSnapshotPart {
                snapshot, position, ..
            } => {
                self.download.truncate(position.saturate());
                self.download.append(&mut payload.part);
                let position = self.download.len().saturate();
                return Ok(Some(Input::SnapshotPartStored { snapshot, position }));
            }
            Output::InstallSnapshot { snapshot } => {
                let sealed = std::mem::take(&mut self.download);
                // The machine asks again after its fetch timeout.
                format::unseal(&sealed).ok_or(NodeError::InvalidPacket(
                    "it completes a snapshot with a wrong checksum",
                ))?;
                self.log.replace(snapshot, sealed, Vec::new())?;
                let voters = None;
                return Ok(Some(Input::SnapshotInstalled { snapshot, voters }));
            }
            Output::Send { id, to, request } => match to {
                Destination::Node(to) => self.send(to, id, Body::Request(request)),
                Destination::Bootstrap => return Ok(Some(Input::RequestFailed { id })),
            },
            Output::Respond { token, response } => self.respond(token, response),
            Output::Fault(fault) => return Err(NodeError::Fault(fault)),
            Output::BecameLeader { .. }
            | Output::BecameFollower { .. }
            | Output::BecameUnattached { .. }
            | Output::Resigned { .. }
            | Output::HighWatermark(_) => {}
        }
        Ok(None)
    }

    fn append(&mut self, now: Mono, entry: Entry) -> Result<(), NodeError> {
        let epoch = entry.epoch;
        self.log.append(entry)?;
        let end = self.log.end();
        self.raft.handle(now, Input::Appended { end, epoch });
        Ok(())
    }

    /// Sends a response, with the records or the part of the snapshot that it announces.
    fn respond(&mut self, token: RequestToken, mut response: Response) {
        let mut payload = Payload::default();
        if let Response::Fetch(fetch) = &response
            && let Some(from) = fetch.records_from
        {
            let mut bytes = 0;
            let fits = |(index, entry): &(usize, &Entry)| {
                bytes += entry.stored_bytes();
                *index == 0 || bytes <= PAYLOAD_BYTES
            };
            let entries = self.log.entries_from(from).iter().enumerate();
            payload.entries = entries.take_while(fits).map(|it| it.1.clone()).collect();
        } else if let Response::FetchSnapshot(part) = &mut response
            && part.outcome.error.is_none()
        {
            let sealed = self.log.sealed_snapshot(part.snapshot);
            let rest = sealed.and_then(|it| it.get(part.position.saturate()..));
            match (sealed, rest.and_then(|it| it.chunks(PAYLOAD_BYTES).next())) {
                (Some(sealed), Some(bytes)) => {
                    (part.size, part.length) = (sealed.len().saturate(), bytes.len().saturate());
                    payload.part = bytes.to_vec();
                }
                (Some(_), None) => part.outcome.error = ErrorCode::POSITION_OUT_OF_RANGE,
                (None, _) => part.outcome.error = ErrorCode::SNAPSHOT_NOT_FOUND,
            }
        }
        if let Some((to, id)) = self.callers.remove(&token) {
            self.send(to, id, Body::Response(response, payload));
        }
    }

    fn send(&mut self, to: BrokerId, id: RequestId, body: Body) {
        let (quorum, from) = (self.log.quorum().to_owned(), self.raft.local().id);
        self.packets.push_back(Packet {
            quorum,
            from,
            to,
            id,
            body,
        });
    }
}

fn check_size(bytes: &[u8], limit: usize) -> Result<(), NodeError> {
    match bytes.len() <= limit {
        true => Ok(()),
        false => Err(NodeError::TooLarge(limit)),
    }
}
