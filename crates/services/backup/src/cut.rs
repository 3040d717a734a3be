//! A cut: group offsets and log ends that contain each transaction wholly or not at all. The backup stores them.
//!
//! Responsible for the attempts and their order. An attempt takes the stamps of all transaction coordinators, reads the
//! cluster, and takes the stamps again.
//!
//! K1  group offsets are read before log ends, and the ends of schema topics last
//! K2  a cut is proved only if no commit was under way between the stamps, and the newest metadata afterwards still has
//!     the leaders that were asked
//! K3  commits are held back only after one has disturbed an attempt, and only while all coordinators answer
//! K4  under a hold, no read is retried, and none goes to a broker at which it has timed out before

mod brokers;
mod proof;
mod reads;
mod stamps;
mod uploads;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_client::{Admin, ClientError, admin::partitions::PartitionResults, internal::clock};
use ottla_tiering::cut::{CommitQuestion, MAX_LEASE_MS};
use ottla_types::{TopicId, TopicPartition};
use tokio::time::{Instant, sleep};

use self::{
    brokers::{Brokers, Step},
    proof::Verdict,
};

pub use ottla_client::internal::direct::GroupOffsets;
pub use ottla_tiering::cut::UploadQuestion;
pub use uploads::{PartitionUploads, uploads};

/// The lease of each attempt under a hold.
const LEASES_MS: [u32; 3] = [MAX_LEASE_MS / 4, MAX_LEASE_MS / 2, MAX_LEASE_MS];
/// The time for which attempts are repeated while a part of the cluster is unavailable.
const PATIENCE: Duration = Duration::from_secs(3);
/// The first pause between two attempts. It doubles with each one.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_millis(500);

/// Whether a group is a share group, and its id.
pub type GroupKey = (bool, String);

/// The contents of a cut.
#[derive(Clone, Debug, Default)]
pub struct CutRequest {
    /// The id and the number of partitions of each topic.
    pub topics: BTreeMap<Arc<str>, (TopicId, i32)>,
    /// The topics with schemas that the records of others name.
    pub schema_topics: BTreeSet<Arc<str>>,
    /// Groups to read even if no coordinator lists them.
    pub known_groups: BTreeSet<GroupKey>,
}

/// The offsets of a partition at a cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogBounds {
    /// The log start.
    pub start: i64,
    /// The high watermark.
    pub end: i64,
    /// The epoch of the leader that has answered.
    pub leader_epoch: i32,
}

/// The reason why a cut may have only a part of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Doubt {
    /// A clause for the user.
    pub reason: String,
    /// Only transactions with one of these partitions are concerned; `None` if any may be.
    pub partitions: Option<BTreeSet<TopicPartition>>,
}

/// The result of [`take`].
#[derive(Clone, Debug, Default)]
pub struct ClusterCut {
    /// The listed and the known groups.
    pub groups: BTreeMap<GroupKey, Result<GroupOffsets, ClientError>>,
    /// The reason why groups may be missing.
    pub listing_error: Option<ClientError>,
    /// All requested partitions.
    pub bounds: PartitionResults<LogBounds>,
    /// `None` if the cut is proved.
    pub doubt: Option<Doubt>,
    /// The first producer id that is not allocated; `None` if no broker reports it.
    pub next_producer_id: Option<i64>,
    /// The time from each hold to its release, in total.
    pub held_for: Duration,
}

/// Takes a cut that has everything that was acknowledged before the call. The user needs CLUSTER_ACTION.
///
/// # Errors
/// If no broker provides the metadata.
pub async fn take(admin: &Admin, request: &CutRequest) -> Result<ClusterCut, ClientError> {
    let deadline = Instant::now() + PATIENCE.min(admin.cluster().config().api_timeout);
    let mut brokers = Brokers::find(admin.cluster()).await?;
    let (mut leases, mut lease) = (LEASES_MS.into_iter(), None);
    let (mut pause, mut held_for) = (FIRST_PAUSE, Duration::ZERO);
    loop {
        let (cut, verdict) = Box::pin(attempt(&mut brokers, request, lease)).await?;
        held_for += cut.held_for;
        let waits = verdict.has_fault && Instant::now() < deadline;
        let needs_hold = !waits && verdict.is_disturbed && !verdict.is_hold_useless;
        lease = needs_hold.then(|| leases.next()).flatten();
        if !waits && lease.is_none() {
            return Ok(ClusterCut { held_for, ..cut });
        }
        // The applications get at least as much time as the hold has taken.
        sleep(pause.max(cut.held_for)).await;
        pause = LONGEST_PAUSE.min(pause * 2);
    }
}

async fn attempt(
    brokers: &mut Brokers<'_>,
    request: &CutRequest,
    lease_ms: Option<u32>,
) -> Result<(ClusterCut, Verdict), ClientError> {
    let (mut cut, id) = (ClusterCut::default(), clock::random().cast_signed());
    // Transactions change neither log starts nor share groups, so these need no hold.
    let starts = brokers.read_starts(request, &mut cut).await;
    brokers.read_groups(request, true, &mut cut).await;

    let began = Instant::now();
    let before = match lease_ms {
        Some(lease_ms) => brokers.hold(id, lease_ms).await,
        None => brokers.stamps(CommitQuestion::Report).await,
    };
    brokers.read_groups(request, false, &mut cut).await;
    for is_schema in [false, true] {
        let starts = starts
            .iter()
            .filter(|it| request.schema_topics.contains(&it.0.topic) == is_schema);
        brokers.read_ends(starts.collect(), &mut cut).await;
    }
    let after = brokers.stamps(CommitQuestion::Release(id)).await;
    cut.held_for = lease_ms.map(|_| began.elapsed()).unwrap_or_default();

    let asked = brokers.refresh().await?;
    let mut verdict = Verdict::new(&asked, &brokers.metadata);
    verdict.check_brokers(&brokers.silent());
    verdict.check_stamps(&brokers.metadata, &before, &after);
    verdict.check_reads(request, &cut, &asked, &brokers.metadata);
    if verdict.has_transactions || !cut.groups.is_empty() {
        let unlisted = proof::unlisted(request, &brokers.metadata);
        verdict.check_unlisted(brokers.offsets(Step::Ends, unlisted).await);
    }
    (cut.doubt, cut.next_producer_id) = (verdict.doubt.take(), brokers.next_producer_id);
    Ok((cut, verdict))
}
