//! [`DurableNode`]: a [`Raft`] machine together with its log.
//!
//! Responsible for the calls of the application, and for the order in which it sees snapshots, records and reads. Not
//! responsible for sockets or clocks.
//!
//! D1  each committed record is returned once, in order, unless a returned snapshot contains it
//! D2  after a failed write, the node does nothing more
//! D3  a packet leaves only after the log is synced, so the mark in its stamp covers every record that it carries
//! D4  a record is stored as committed before it is returned
//! D5  a read is returned only after all records that were committed before it began

mod admission;
mod burst;
mod driving;
mod error;
mod format;
mod lineage;
mod log;
mod packet;
mod reads;
mod terms;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, VecDeque},
    hash::{BuildHasher as _, RandomState},
    path::Path,
};

pub use error::NodeError;
use ottla_types::{BrokerId, LeaderEpoch, Mono, Offset, RequestToken};
pub use packet::Packet;

use self::{
    admission::Admission,
    burst::Collector,
    driving::Caller,
    format::{Entry, Standing},
    log::{DiskLog, Owner, Start},
    packet::Payload,
    reads::Reads,
};
use crate::{
    Timing,
    machine::{Input, Raft, SnapshotId},
};

/// The most bytes of the name of a quorum.
const NAME_BYTES_MAX: usize = 255;
/// The most bytes of a proposed value.
const VALUE_BYTES_MAX: usize = 1 << 20;
/// The most bytes of a snapshot.
const STATE_BYTES_MAX: usize = 1 << 30;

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

/// Names a call of [`DurableNode::read`]. Later calls on the same node have greater ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReadId(u64);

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
    /// Answer this read from the application's state, which now has every value that was committed before the read began.
    Readable(ReadId),
    /// This node no longer leads the given epoch. Its waiting reads get no event, and its waiting proposals may or may not be
    /// committed. Send their clients to the next leader.
    LeadershipLost(LeaderEpoch),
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
/// let mut node = DurableNode::create(&dir, "settings-1", id, &[id], Timing::default(), now)?;
/// let record = node.propose(now, b"x = 1")?;
/// assert_eq!(node.poll(now)?, Some(Event::Committed(record, b"x = 1".to_vec())));
/// let read = node.read(now)?;
/// assert_eq!(node.poll(now)?, Some(Event::Readable(read)));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # A lost or reverted directory
///
/// The voters remember how far each other's directories have advanced. A node takes part only after all others have answered
/// it, or one [`Timing::fetch_timeout`] after the first answer; five with an empty directory. If any of them knows more than the
/// directory has, the node stops with [`NodeError::Reverted`]. Replace it with [`join`](Self::join).
///
/// A commit is lost only if no node that can be reached knows of the loss:
///
/// 1. A node is started with `open` on an older copy, or with `create` on a wiped directory. Every node that knows better stays
///    silent during the wait, and the node then forms a majority with nodes that lack the commit. This cannot be told from an
///    ordinary start during an outage. When a node that knows returns, the reverted node stops, unless it has started 15
///    more times since. Of two nodes with different commits, the one with the older history stops with
///    [`NodeError::Diverged`], and keeps its records.
/// 2. As in case 1, but the nodes that knew have had a power cut. They sync their knowledge of the others and of commits only with
///    their next record or vote, so the latest commit can be lost without an error.
/// 3. All directories that have the commit are lost or reverted, for example that of the only voter.
///
/// # Limits
///
/// - The snapshot and the records after it are also in memory, so call [`snapshot`](Self::snapshot) from time to time.
/// - A value has at most 1 MiB, and a snapshot 1 GiB.
/// - A packet carries at most 8 KiB, or one larger value. A round trip carries up to 128 packets, and fewer after a loss.
///
/// # Errors
///
/// [`NodeError::NotLeader`], [`NodeError::NotVoter`], [`NodeError::TooLarge`] and [`NodeError::InvalidPacket`] leave the node
/// running. After any other error, all calls fail until the directory is opened again.
#[derive(Debug)]
pub struct DurableNode {
    raft: Raft,
    log: DiskLog,
    timing: Timing,
    admission: Admission,
    collector: Collector,
    reads: Reads,
    /// The epochs whose end the application has not been told yet.
    lost_epochs: VecDeque<LeaderEpoch>,
    /// The sender of each request that has no response yet.
    callers: BTreeMap<RequestToken, Caller>,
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
    /// Creates the node `local` of a new quorum in `dir`, and locks that directory. It needs read access to the parent.
    /// Call it once for each voter, and [`open`](Self::open) at every later start. Never call it because the log is missing.
    ///
    /// All nodes must get the same `quorum` and `voters`. `quorum` is a name of at most 255 bytes. Choose a new one for each new
    /// quorum, so that the directories and packets of an earlier one are refused.
    ///
    /// # Errors
    /// [`NodeError::Exists`], [`NodeError::InUse`], [`NodeError::Foreign`] and [`NodeError::Io`] concern the directory;
    /// [`NodeError::NotVoter`], [`NodeError::TooLarge`] and [`NodeError::Start`] the arguments.
    pub fn create(
        dir: impl AsRef<Path>,
        quorum: &str,
        local: BrokerId,
        voters: &[BrokerId],
        timing: Timing,
        now: Mono,
    ) -> Result<Self, NodeError> {
        let owner = Owner {
            quorum,
            local,
            voters,
        };
        Self::start(dir.as_ref(), &owner, Start::Create, timing, now)
    }

    /// Opens the node that [`create`](Self::create) or [`join`](Self::join) has made in `dir` with the same arguments. After a
    /// crash, it removes an unfinished write. It converts the log of an earlier release.
    ///
    /// # Errors
    /// [`NodeError::Missing`], [`NodeError::OtherNode`], [`NodeError::Damaged`], [`NodeError::UnknownVersion`], and those of
    /// `create` except `Exists` and `Foreign`.
    pub fn open(
        dir: impl AsRef<Path>,
        quorum: &str,
        local: BrokerId,
        voters: &[BrokerId],
        timing: Timing,
        now: Mono,
    ) -> Result<Self, NodeError> {
        let owner = Owner {
            quorum,
            local,
            voters,
        };
        Self::start(dir.as_ref(), &owner, Start::Open, timing, now)
    }

    /// Creates a replacement in `dir` for the voter `local`, whose directory is lost, damaged or reverted. Later starts use
    /// [`open`](Self::open), even if the node [is still joining](Self::is_joining).
    ///
    /// The other voters go on serving. The node waits until enough of them have answered: both others of three, or three others of
    /// five. It then copies their records. Until it has caught up, it does not stand for election, and votes only for a log that
    /// has everything which the earlier directory may have acknowledged. The earlier directory is refused from then on.
    ///
    /// # Errors
    /// [`NodeError::OnlyVoter`], and those of [`create`](Self::create).
    pub fn join(
        dir: impl AsRef<Path>,
        quorum: &str,
        local: BrokerId,
        voters: &[BrokerId],
        timing: Timing,
        now: Mono,
    ) -> Result<Self, NodeError> {
        let owner = Owner {
            quorum,
            local,
            voters,
        };
        Self::start(dir.as_ref(), &owner, Start::Join, timing, now)
    }

    fn start(
        dir: &Path,
        owner: &Owner<'_>,
        start: Start,
        timing: Timing,
        now: Mono,
    ) -> Result<Self, NodeError> {
        // Wrong arguments must not be stored.
        driving::empty_start(owner.local, owner.voters, timing, now).check()?;
        check_size(owner.quorum.as_bytes(), NAME_BYTES_MAX)?;
        if !owner.voters.contains(&owner.local) {
            return Err(NodeError::NotVoter(owner.local));
        }
        if start == Start::Join && owner.voters.len() == 1 {
            return Err(NodeError::OnlyVoter);
        }
        let log = DiskLog::open(dir, owner, start)?;
        let mut node = Self {
            raft: Self::machine(&log, timing, now, None)?,
            admission: Admission::new(now, log.other_voters()),
            log,
            timing,
            collector: Collector::new(),
            reads: Reads::default(),
            lost_epochs: VecDeque::new(),
            callers: BTreeMap::new(),
            last_token: 0,
            packets: VecDeque::new(),
            applied: Offset(0),
            download: Vec::new(),
            is_sync_due: false,
            is_stopped: false,
        };
        node.seek_admission(now)?;
        Ok(node)
    }

    /// Whether this node is a [replacement](Self::join) that has not caught up yet.
    #[must_use]
    pub fn is_joining(&self) -> bool {
        self.log.standing() == Standing::Joining
    }

    /// The state machine, which tells the leader, the epoch and the high watermark.
    #[must_use]
    pub const fn raft(&self) -> &Raft {
        &self.raft
    }

    /// When [`poll`](Self::poll) is due, if nothing happens before.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        let deadlines = [
            self.machine_deadline(),
            self.admission.next_deadline(),
            self.collector.next_deadline(),
            self.reads.next_deadline(),
        ];
        deadlines.into_iter().flatten().min()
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
            let epoch = node.led_epoch()?;
            let offset = node.log.end();
            let entry = Entry {
                epoch,
                value: Some(value.to_vec()),
                term_id: 0,
            };
            node.append(now, entry)?;
            node.step(now, Input::Tick, Payload::default())?;
            Ok(RecordId { offset, epoch })
        })
    }

    /// Begins a linearizable read on the leader. Answer it at [`Event::Readable`] with the returned id, which takes one round
    /// trip and no write. Reads between two calls of [`poll`](Self::poll) share that round trip.
    ///
    /// Without this call, the application's state may be stale: a node that is cut off takes itself for the leader for a while.
    ///
    /// # Errors
    /// [`NodeError::NotLeader`].
    pub fn read(&mut self, now: Mono) -> Result<ReadId, NodeError> {
        self.guarded(|node| node.led_epoch().map(|_| node.reads.begin(now)))
    }

    /// Gives up the leadership, so that another voter is elected without a timeout. `successor` stands first, and wins if it has
    /// all records; with `None`, the voter with the longest log does. The only voter goes on leading.
    ///
    /// Before a shutdown, keep delivering packets while [`Raft::is_resigning`].
    ///
    /// # Errors
    /// [`NodeError::NotLeader`], [`NodeError::NotVoter`].
    pub fn resign(&mut self, now: Mono, successor: Option<BrokerId>) -> Result<(), NodeError> {
        self.guarded(|node| {
            node.led_epoch()?;
            match successor {
                Some(id) if !node.log.voters().contains(&id) => {
                    return Err(NodeError::NotVoter(id));
                }
                Some(id) => node.raft.hand_over(now, id),
                None => node.raft.handle(now, Input::Resign),
            }
            node.step(now, Input::Tick, Payload::default())
        })
    }

    /// Processes a packet of another node.
    ///
    /// # Errors
    /// [`NodeError::InvalidPacket`] if the packet is for another quorum or node, is not from a voter, or is from Ottla 0.1.3.
    /// [`NodeError::Reverted`] and [`NodeError::Diverged`] if it shows that this node must not go on.
    pub fn receive(&mut self, now: Mono, packet: Packet) -> Result<(), NodeError> {
        self.guarded(|node| {
            if node.log.standing() == Standing::Refused {
                return Err(node.refusal());
            }
            packet.check(node.log.quorum(), &node.raft)?;
            let stamp = packet.stamp.ok_or(NodeError::InvalidPacket(
                "it is from an earlier release. Upgrade its sender",
            ))?;
            if stamp.voters != node.log.voters() {
                return Err(NodeError::InvalidPacket(
                    "its sender was started with other voters",
                ));
            }
            if !node.screen(now, packet.from, &stamp, &packet.body)? {
                return Ok(());
            }
            node.dispatch(
                now,
                Caller::new(packet.from, packet.id, &stamp),
                packet.body,
            )
        })
    }

    /// Fires the timers, syncs the log, and returns the next event.
    ///
    /// After a start, it returns the values that the log knows to be committed without waiting for other nodes. So a program
    /// that delivers no packets can save the state of a node that has stopped.
    ///
    /// # Errors
    /// [`NodeError::Io`], [`NodeError::Fault`]. [`NodeError::Reverted`] after the last value of a log that was refused before.
    pub fn poll(&mut self, now: Mono) -> Result<Option<Event>, NodeError> {
        self.guarded(|node| {
            node.fire_timers(now)?;
            while std::mem::take(&mut node.is_sync_due) {
                node.log.sync()?;
                let end = node.log.end();
                node.step(now, Input::Synced { end }, Payload::default())?;
            }
            node.log.store_committed(node.committed())?;
            match node.next_event() {
                None if node.log.standing() == Standing::Refused => Err(node.refusal()),
                event => Ok(event),
            }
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
            let sealed = format::seal_snapshot(node.log.terms().before(end_offset), state);
            node.log.replace(id, sealed, later)?;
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

    fn led_epoch(&self) -> Result<LeaderEpoch, NodeError> {
        let other = self.raft.leader().filter(|it| *it != self.log.local());
        self.raft.append_epoch().ok_or(NodeError::NotLeader(other))
    }

    fn committed(&self) -> Offset {
        self.raft.high_watermark().unwrap_or(Offset(0))
    }

    fn next_event(&mut self) -> Option<Event> {
        self.next_packet()
            .or_else(|| self.next_committed())
            .or_else(|| self.lost_epochs.pop_front().map(Event::LeadershipLost))
            .or_else(|| self.next_read())
    }

    fn next_packet(&mut self) -> Option<Event> {
        let mut packet = self.packets.pop_front()?;
        // The log may have been synced since the packet was queued (D3).
        packet.stamp.as_mut()?.mark = self.log.mark();
        Some(Event::Send(packet))
    }

    fn next_read(&mut self) -> Option<Event> {
        // A new leader knows the earlier commits only once it has committed a record of its own (D5).
        if !self.raft.is_caught_up() {
            return None;
        }
        self.reads
            .take_ready(self.log.voters().len())
            .map(Event::Readable)
    }

    fn next_committed(&mut self) -> Option<Event> {
        if self.applied < self.log.start() {
            self.applied = self.log.start();
            return Some(Event::Restore(self.log.snapshot_state().to_vec()));
        }
        while self.applied < self.committed() {
            let offset = self.applied;
            let Entry { epoch, value, .. } = self.log.entries_from(offset).first()?.clone();
            self.applied = offset.next();
            if let Some(value) = value {
                return Some(Event::Committed(RecordId { offset, epoch }, value));
            }
        }
        None
    }
}

/// A number that no other run or term has. It is not zero, and below 2^53, so that a JSON number holds it exactly.
fn random_id() -> u64 {
    (RandomState::new().hash_one(0) >> 11).max(1)
}

fn check_size(bytes: &[u8], limit: usize) -> Result<(), NodeError> {
    match bytes.len() <= limit {
        true => Ok(()),
        false => Err(NodeError::TooLarge(limit)),
    }
}
