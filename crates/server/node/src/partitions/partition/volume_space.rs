//! [`VolumeSpace`]: the account of one volume, which all its log directories share.
//!
//! V1  a write is admitted only if it leaves the part of the reserve that its [`Claim`] may not use
//! V2  safety copies are removed before a write is refused
//! V3  a volume that cannot be measured admits every write, and the file system refuses those that do not fit
//! V4  a volume whose quota has refused a write is full until a probe finds room. Only coordinators may write meanwhile

use std::{
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicI64, Ordering},
    },
    time::Duration,
};

use ottla_storage::{
    broker::{Account, Balance, Counting, Footprint, Volume, directory::kept::KeptReplicas},
    fs::FileSystem,
};
use ottla_types::{Mono, Saturate};
use parking_lot::Mutex;
use tracing::{debug, warn};

use super::{
    PartitionLog, SetAsideFiles, preallocated::Preallocated, synced_traffic::SyncedTraffic,
};

/// The credit that each write costs beyond its bytes, since it may begin a block, or a segment.
const WRITE_BYTES: u64 = 4096;
pub(crate) const SEGMENT_FILES: u64 = 4;
const BYTES_PER_INODE: u64 = WRITE_BYTES / SEGMENT_FILES;
/// The credit of a volume that cannot be measured.
const UNMEASURED_CREDIT: u64 = 64 << 20;
/// The time within which Linux writes dirty pages back.
const WRITEBACK: Duration = Duration::from_secs(60);

/// The room that a quota needs before all writers return: that of the reserve file, and twice as much for them.
const QUOTA_MARGIN: u64 = 12 << 20;
/// The last room in a quota, which coordinators leave to the metadata log.
const QUOTA_FLOOR: u64 = 2 << 20;

/// The purpose of a write. Each may use more of the reserve than the one before. Writes without a claim, such as those of the
/// metadata log, the journal, checkpoints and retention, may use all of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Claim {
    /// New records, and moves between directories.
    Producer,
    /// Records that a leader has accepted, and the files of new replicas.
    Replica,
    /// The output of compaction.
    Cleaner,
    /// Transaction markers, and everything in the brokers' own topics.
    Coordinator,
}

impl Claim {
    /// Whether a write that takes `need` leaves enough of the reserve, without the removal of any safety copy.
    pub(crate) fn fits(self, account: &Account, need: Footprint) -> bool {
        let leaves = |it: Balance, amount| {
            let floor = match self {
                Self::Producer => it.reserved,
                Self::Replica => it.reserved / 2,
                Self::Cleaner => it.reserved / 8 * 3,
                Self::Coordinator => it.reserved / 4,
            };
            it.free.saturating_sub(amount) > floor
        };
        leaves(account.bytes, need.bytes)
            && (need.inodes == 0 || account.inodes.is_none_or(|it| leaves(it, need.inodes)))
    }
}

/// The space of a volume with log directories.
#[derive(Debug)]
pub(crate) struct VolumeSpace {
    fs: Arc<dyn FileSystem>,
    /// A directory on the volume.
    path: PathBuf,
    kept: Arc<KeptReplicas>,
    /// The indexes of the log directories, and their set-aside files.
    roots: Vec<usize>,
    set_aside: Vec<Arc<SetAsideFiles>>,
    /// The bytes that may be written before the next measurement.
    credit: AtomicI64,
    /// This lock is never held during I/O.
    state: Mutex<State>,
    /// Held while safety copies are removed, or while the volume is synced.
    settling: Mutex<()>,
    preallocated: Preallocated,
    has_failed: AtomicBool,
    /// Whether the last probe of a quota has found less than [`QUOTA_FLOOR`].
    is_quota_spent: AtomicBool,
    pub(super) synced_traffic: SyncedTraffic,
}

#[derive(Debug, Default)]
struct State {
    latest: Option<(Account, Counting)>,
    /// The credit after the last measurement.
    granted: i64,
    /// The bytes that were claimed until the last measurement.
    claimed: u64,
    /// The bytes that were claimed since `period_start`, and in the period before. [`Counting::Late`] may not show them yet.
    unsettled: [u64; 2],
    period_start: Mono,
}

impl VolumeSpace {
    pub(crate) fn new(
        kept: &Arc<KeptReplicas>,
        path: PathBuf,
        directories: impl Iterator<Item = (usize, Arc<SetAsideFiles>)>,
    ) -> Self {
        let (roots, set_aside): (Vec<_>, _) = directories.unzip();
        for root in &roots {
            kept.watch_quota(*root);
        }
        Self {
            fs: kept.file_system(),
            path,
            kept: Arc::clone(kept),
            roots,
            set_aside,
            credit: AtomicI64::new(0),
            state: Mutex::default(),
            settling: Mutex::default(),
            preallocated: Preallocated::default(),
            has_failed: AtomicBool::new(false),
            is_quota_spent: AtomicBool::new(false),
            synced_traffic: SyncedTraffic::default(),
        }
    }

    /// The account at the last measurement. No disk access.
    pub(crate) fn latest(&self) -> Option<Account> {
        self.state.lock().latest.map(|(account, _)| account)
    }

    /// Notes the first append of this process to a log.
    pub(super) fn note_growth(&self, log: &Arc<PartitionLog>) {
        if self.counts(Counting::Early) {
            self.preallocated.add(log);
        }
    }

    fn counts(&self, counting: Counting) -> bool {
        self.state.lock().latest.is_some_and(|it| it.1 == counting)
    }

    /// The current account; `None` if the volume cannot be measured. Waits for the disk.
    pub(crate) fn measure(&self) -> Option<Account> {
        let latest = self.volume().map(|mut volume| {
            let reported = volume.account(Footprint::default()).bytes;
            if self.is_at_quota() {
                if !self.is_quota_spent.load(Ordering::Relaxed) {
                    // Just too little for the cleaner, and enough for coordinators (V4).
                    volume.free.bytes = reported.reserved / 8 * 3 + WRITE_BYTES;
                }
            } else if volume.counting == Counting::Early {
                volume.free.bytes += self.preallocated.bytes(reported, self.claimed());
            }
            let kept = self.roots.iter().map(|it| self.kept.footprint(*it));
            let copies = kept.chain(self.set_aside.iter().map(|it| it.footprint()));
            (volume.account(copies.sum()), volume.counting)
        });
        let mut state = self.state.lock();
        state.latest = latest;
        let claimed: u64 = (state.granted - self.credit.swap(0, Ordering::Relaxed)).saturate();
        state.claimed += claimed;
        if matches!(latest, Some((_, Counting::Late))) {
            state.unsettled[0] = state.unsettled[0].saturating_add(claimed);
        }
        let unsettled = state.unsettled.iter().sum();
        state.granted = latest
            .map_or(UNMEASURED_CREDIT, |(it, _)| credit(&it, unsettled))
            .saturate();
        self.credit.fetch_add(state.granted, Ordering::Relaxed);
        latest.map(|(account, _)| account)
    }

    fn is_at_quota(&self) -> bool {
        self.roots.iter().any(|it| self.kept.is_at_quota(*it))
    }

    /// Finds out how much room a quota has that has refused a write (V4). Waits for the disk.
    pub(crate) fn review_quota(&self) {
        let Some(&root) = self.roots.iter().find(|it| self.kept.is_at_quota(**it)) else {
            return;
        };
        let has_room = |bytes| {
            let probed = self.kept.probe_quota(root, bytes);
            let path = self.path.display();
            probed
                .inspect_err(|error| debug!("{path} has no room for {bytes} bytes: {error}"))
                .is_ok()
        };
        let _settling = self.settling.lock();
        while !has_room(QUOTA_MARGIN) {
            if !self.release(Footprint::new(QUOTA_MARGIN, 0)) {
                return self
                    .is_quota_spent
                    .store(!has_room(QUOTA_FLOOR), Ordering::Relaxed);
            }
        }
        self.is_quota_spent.store(false, Ordering::Relaxed);
        self.kept.leave_quota(root);
    }

    /// The bytes that were claimed since the start.
    fn claimed(&self) -> u64 {
        let state = self.state.lock();
        let recent: u64 = (state.granted - self.credit.load(Ordering::Relaxed)).saturate();
        state.claimed + recent
    }

    fn volume(&self) -> Option<Volume> {
        let volume = self.fs.volume(&self.path);
        let had_failed = self.has_failed.swap(volume.is_err(), Ordering::Relaxed);
        if let (Err(error), false) = (&volume, had_failed) {
            let path = self.path.display();
            warn!("The free space of log directory {path} is unknown: {error}");
        }
        // Some network and FUSE file systems report no size.
        volume.ok()?.filter(|it| it.total.bytes > 0)
    }

    /// Admits a write of `bytes`, or returns its claim (V1). `purpose` gives the claim, and whether the write may begin a
    /// segment. May wait for the disk.
    #[inline]
    pub(crate) fn admit(
        &self,
        bytes: u64,
        purpose: impl FnOnce() -> (Claim, bool),
    ) -> Result<(), Claim> {
        let cost: i64 = bytes.saturating_add(WRITE_BYTES).saturate();
        if self.credit.fetch_sub(cost, Ordering::Relaxed) < cost || self.is_at_quota() {
            self.credit.fetch_add(cost, Ordering::Relaxed);
            let (claim, rolls) = purpose();
            if !self.has_room(
                claim,
                Footprint::new(bytes, u64::from(rolls) * SEGMENT_FILES),
            ) {
                return Err(claim);
            }
            self.credit.fetch_sub(cost, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Whether `need` fits, if necessary after the removal of safety copies (V2). Waits for the disk.
    #[cold]
    pub(crate) fn has_room(&self, claim: Claim, need: Footprint) -> bool {
        let fits = |it: &Account| claim.fits(it, need + Footprint::new(self.unsettled(), 0));
        let Some(account) = self.measure() else {
            return true;
        };
        if fits(&account) {
            // Fast producers must not bring a volume with safety copies to Kubernetes' limits between two reviews.
            if account.bytes.free < account.bytes.total / 6
                && !account.over_budget().is_zero()
                && let Some(_settling) = self.settling.try_lock()
            {
                self.release(account.over_budget());
            }
            return true;
        }
        let _settling = self.settling.lock();
        let mut has_synced = false;
        while let Some(account) = self.measure().filter(|it| !fits(it)) {
            if claim.fits(&account, need) {
                if std::mem::replace(&mut has_synced, true) {
                    break;
                }
                self.settle();
            } else if self.release(account.over_budget() + Footprint::new(need.bytes.max(1), 0)) {
                self.settle();
            } else {
                return false;
            }
        }
        true
    }

    fn unsettled(&self) -> u64 {
        self.state.lock().unsettled.iter().sum()
    }

    /// Makes a volume that counts late show all writes and removals.
    fn settle(&self) {
        if !self.counts(Counting::Late) {
            return;
        }
        let mut settled = self.unsettled();
        if let Err(error) = self.fs.sync_volumes(&[&self.path]) {
            warn!("Cannot sync the volume of {}: {error}", self.path.display());
        }
        for bytes in self.state.lock().unsettled.iter_mut().rev() {
            let part = settled.min(*bytes);
            (*bytes, settled) = (*bytes - part, settled - part);
        }
    }

    /// Forgets the writes that the system has had time to write back. To be called every few seconds.
    pub(crate) fn advance(&self, now: Mono) {
        self.preallocated.review();
        let mut state = self.state.lock();
        if now.since(state.period_start) >= WRITEBACK {
            (state.unsettled, state.period_start) = ([0, state.unsettled[0]], now);
        }
    }

    /// Removes the safety copies that exceed their budget. Waits for the disk.
    pub(crate) fn keep_budget(&self) {
        let _settling = self.settling.lock();
        if let Some(excess) = self.measure().map(|it| it.over_budget())
            && self.release(excess)
        {
            self.settle();
            self.measure();
        }
    }

    /// Removes safety copies that take `amount`. Set-aside records go first: they are mostly copies of live ones.
    fn release(&self, mut amount: Footprint) -> bool {
        let mut has_freed = false;
        for files in &self.set_aside {
            let before = files.footprint();
            has_freed |= !amount.is_zero() && files.release(&*self.fs, amount);
            amount = amount - (before - files.footprint());
        }
        !amount.is_zero() && self.kept.release(&self.roots, amount) || has_freed
    }
}

/// The bytes that any writer may take without another measurement. They are a small part of the reserve, since other
/// processes may fill the volume meanwhile.
fn credit(account: &Account, unsettled: u64) -> u64 {
    let spare = |it: Balance| it.free.saturating_sub(it.reserved);
    let by_inodes = account
        .inodes
        .map_or(u64::MAX, |it| spare(it).saturating_mul(BYTES_PER_INODE));
    let by_bytes = spare(account.bytes).saturating_sub(unsettled) / 2;
    by_bytes.min(by_inodes).min(account.bytes.reserved / 8)
}
