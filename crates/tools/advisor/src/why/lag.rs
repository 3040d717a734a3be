//! The facts for the diagnosis of a group's lag.

use ottla_types::text::Quoted;

mod explain;
mod mirror;
mod progress;
mod queue;
#[cfg(test)]
mod tests;
mod topics;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_client::{
    Admin, ClientError, Isolation,
    admin::{
        OffsetQuery,
        groups::{GroupKind, GroupLag, GroupPositions, GroupResults, GroupStatus, PartitionLag},
        quotas::Quotas,
        transactions::{ProducerState, TransactionFilter},
    },
    internal::coordinator_topics::{OFFSETS, SHARE_STATE},
};
use ottla_types::{ErrorCode, TopicPartition};
use tokio::time::{Instant, sleep};

use super::diagnosis::{Cause, Diagnosis, Finding, Skipped};
use crate::health::{Check, Health, Monitor, Status};

/// A time to watch a group for. It is longer than the default `auto.commit.interval.ms`.
pub const LAG_INTERVAL: Duration = Duration::from_secs(6);

/// The time without an answer from the coordinator after which its topic is examined.
const COORDINATOR_PATIENCE: Duration = Duration::from_secs(1);

/// The findings of a health check that can stop fetches or commits, although the cluster is not failing.
const DISRUPTIONS: [Cause; 6] = [
    Cause::BrokerUnreachable,
    Cause::BrokerCutOff,
    Cause::LogDirOffline,
    Cause::DiskFull,
    Cause::DiskStalled,
    Cause::RecordsDamaged,
];

/// The state of a group and of its partitions.
#[derive(Debug)]
struct Facts {
    now: GroupLag,
    /// An earlier state, and the time since then.
    earlier: Option<(GroupLag, Duration)>,
    /// The partitions in which records were deleted before the group committed them.
    lost: BTreeSet<TopicPartition>,
    /// The partitions whose new leader has waited for a share group's members, at the start or the end of the watch.
    taken_over: BTreeSet<TopicPartition>,
    log_starts: BTreeMap<TopicPartition, i64>,
    /// The first offsets on the leaders' disks. Earlier records are only in the object store.
    local_starts: BTreeMap<TopicPartition, i64>,
    /// A sentence for each partition whose leader has trouble with the store.
    store_troubles: BTreeMap<TopicPartition, String>,
    producers: BTreeMap<TopicPartition, Vec<ProducerState>>,
    /// The transactional ids of the producers with open transactions, if they could be listed.
    transactional_ids: Option<BTreeMap<i64, String>>,
    quotas: Vec<Quotas>,
    /// The dead-letter topic of a share group.
    dead_letter_topic: Option<String>,
    /// A fault of a share group's state topic or dead-letter topic.
    topic_fault: Option<Finding>,
    /// The headline of a health check that has found a fault which can stop consumers.
    cluster_fault: Option<String>,
    /// Whether every check was made, and the cluster was healthy after the watch.
    is_cluster_sound: bool,
}

/// Explains why `group` is behind.
///
/// A group that has both members and lag is watched for `interval`, to tell a stalled consumer from a slow one.
/// With a zero interval the call does not wait, and names only the causes that show at once.
///
/// # Errors
/// [`ClientError::Api`] with `GROUP_ID_NOT_FOUND` if there is no such group, and the errors of
/// [`Admin::describe_groups`]. Other failures are listed in [`Diagnosis::notes`].
pub async fn lag(admin: &Admin, group: &str, interval: Duration) -> Result<Diagnosis, ClientError> {
    watch(admin, None, group, interval).await
}

/// Like [`lag`], but does not wait for the leaders that `health` has found not to be running.
///
/// # Errors
/// The errors of [`lag`].
pub async fn lag_after(
    admin: &Admin,
    health: &Health,
    group: &str,
    interval: Duration,
) -> Result<Diagnosis, ClientError> {
    watch(admin, Some(health), group, interval).await
}

async fn watch(
    admin: &Admin,
    health: Option<&Health>,
    group: &str,
    interval: Duration,
) -> Result<Diagnosis, ClientError> {
    let absent = &health.map(Health::absent_brokers).unwrap_or_default();
    let mut now = tokio::select! {
        found = find(admin, absent, group) => found?,
        // Without that diagnosis, the coordinator's own error is the answer.
        Ok(Some(diagnosis)) = without_coordinator(admin, group) => return Ok(diagnosis),
    };
    let mut earlier = None;
    let first = now.offset_differences();
    if first.is_mirror() {
        return Ok(mirror::explain(first).completed(admin, Skipped::default()));
    }
    let (mut skipped, mut earlier_waits) = (Skipped::default(), queue::Waits::new());
    let may_be_behind = first.partitions.values().any(|it| it.lag != Some(0));
    if may_be_behind && !first.group.members.is_empty() && !interval.is_zero() {
        let start = Instant::now();
        earlier_waits = queue::waits(admin, first, &mut skipped).await;
        sleep(interval).await;
        let later = sample(admin, absent, first.group.kind, group).await?;
        earlier = Some((first.clone(), start.elapsed()));
        now = later;
    }
    let now = result_for(
        group,
        admin.lags_at([(group.to_owned(), Ok(now))].into()).await,
    )?;
    let verdict = now.verdict.clone();
    let mut facts = gather(admin, now, earlier, &mut skipped).await;
    let lost = verdict.iter().flat_map(|it| &it.partitions);
    facts.lost = (lost.filter(|it| *it.1 == GroupStatus::Lost))
        .map(|it| it.0.clone())
        .collect();
    let waits = queue::waits(admin, &facts.now, &mut skipped).await;
    let paused = earlier_waits
        .iter()
        .chain(&waits)
        .filter(|it| it.1.is_taking_over);
    facts.taken_over = paused.map(|it| it.0.clone()).collect();
    if facts.now.group.kind == GroupKind::Share {
        gather_share_topics(admin, &mut facts, &mut skipped).await;
    }
    if facts.progress_over(facts.now.partitions.keys()).waiting > 0 {
        // A fault may have begun during the watch.
        facts.is_cluster_sound = skipped.is_empty();
        facts.add_health(&Monitor::new(admin).check().await);
    }
    if let Some(health) = health {
        facts.add_health(health);
    }
    let mut diagnosis = explain::explain(&facts);
    queue::add_waits(&facts.now, &waits, &mut diagnosis);
    let mut diagnosis = diagnosis.completed(admin, skipped);
    if let Some(it) = verdict.as_ref().filter(|it| it.status.needs_attention()) {
        diagnosis.summary = format!(
            "{} Its status is {}. {}",
            diagnosis.summary, it.status, it.reason
        );
    }
    diagnosis.verdict = verdict;
    Ok(diagnosis)
}

/// The diagnosis for a cluster that cannot create the offsets topic.
async fn without_coordinator(admin: &Admin, group: &str) -> Result<Option<Diagnosis>, ClientError> {
    sleep(COORDINATOR_PATIENCE).await;
    let mut skipped = Skipped::default();
    let finding = topics::uncreatable(admin, OFFSETS, &mut skipped).await?;
    let summary = format!("Group {} has no coordinator.", Quoted(group));
    Ok(finding.map(|it| Diagnosis::new(summary, vec![it]).completed(admin, skipped)))
}

async fn gather_share_topics(admin: &Admin, facts: &mut Facts, skipped: &mut Skipped) {
    let group = &facts.now.group;
    if facts.now.total().is_none() {
        let fault = topics::uncreatable(admin, SHARE_STATE, skipped).await;
        facts.topic_fault = skipped.note("Internal topics", fault).flatten();
    }
    if facts.topic_fault.is_some() || facts.now.partitions.values().all(|it| it.lag == Some(0)) {
        return;
    }
    let topic = topics::dead_letter_topic(admin, &group.id).await;
    facts.dead_letter_topic = skipped.note("The group's settings", topic).flatten();
    if let Some(topic) = &facts.dead_letter_topic {
        let fault = topics::dead_letter_fault(admin, group, topic, skipped).await;
        facts.topic_fault = skipped.note("Dead letters", fault).flatten();
    }
}

/// The positions of a group of any kind. Listing the groups instead would need every broker to answer.
async fn find(
    admin: &Admin,
    absent: &BTreeSet<i32>,
    group: &str,
) -> Result<GroupPositions, ClientError> {
    for kind in [
        GroupKind::Consumer,
        GroupKind::Share,
        GroupKind::Streams,
        GroupKind::Classic,
    ] {
        match sample(admin, absent, kind, group).await {
            Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => {}
            Err(ClientError::UnsupportedApi(_)) => {}
            result => return result,
        }
    }
    Err(ClientError::Api {
        code: ErrorCode::GROUP_ID_NOT_FOUND,
        message: Some(format!("Group {} does not exist.", Quoted(&group)).into()),
    })
}

async fn sample(
    admin: &Admin,
    absent: &BTreeSet<i32>,
    kind: GroupKind,
    group: &str,
) -> Result<GroupPositions, ClientError> {
    let ids = [group.to_owned()];
    result_for(group, admin.group_positions_of(kind, &ids, absent).await)
}

fn result_for<T>(group: &str, mut results: GroupResults<T>) -> Result<T, ClientError> {
    let missing = || Err(ClientError::api(ErrorCode::GROUP_ID_NOT_FOUND));
    let result = results.remove(group).unwrap_or_else(missing);
    result.map_err(|error| match error {
        ClientError::Timeout(cause) => {
            let text = format!(
                "The coordinator of group {} does not answer. {cause}",
                Quoted(&group)
            );
            ClientError::Timeout(text.into())
        }
        error => error,
    })
}

async fn gather(
    admin: &Admin,
    now: GroupLag,
    earlier: Option<(GroupLag, Duration)>,
    skipped: &mut Skipped,
) -> Facts {
    let mut facts = Facts::new(now, earlier);
    let behind = facts.now.partitions.iter();
    // A partition without waiting records can still have lost some.
    let behind = behind.filter(|(_, it)| it.error.is_none() && it.committed != it.end);
    let behind = Vec::from_iter(behind.map(|(partition, _)| partition.clone()));
    for error in facts
        .now
        .partitions
        .values()
        .filter_map(|it| it.error.clone())
    {
        if error.code() != Some(ErrorCode::LEADER_NOT_AVAILABLE) {
            skipped.note::<()>("Some partitions", Err(error));
        }
    }
    if behind.is_empty() {
        return facts;
    }
    let queries = Vec::from_iter(behind.iter().map(|it| (it.clone(), OffsetQuery::Earliest)));
    for (partition, start) in admin
        .partition_offsets(&queries, Isolation::ReadUncommitted)
        .await
    {
        let start = skipped.note("Log start offsets", start).flatten();
        facts
            .log_starts
            .extend(start.map(|it| (partition, it.offset)));
    }
    if facts.now.group.members.is_empty() {
        return facts;
    }
    let queries = Vec::from_iter(
        behind
            .iter()
            .map(|it| (it.clone(), OffsetQuery::EarliestLocal)),
    );
    for (partition, start) in admin
        .partition_offsets(&queries, Isolation::ReadUncommitted)
        .await
    {
        // A broker that does not know the query has no tiered storage.
        if start.as_ref().err().and_then(ClientError::code) != Some(ErrorCode::UNSUPPORTED_VERSION)
        {
            let start = skipped.note("Local start offsets", start).flatten();
            facts
                .local_starts
                .extend(start.map(|it| (partition, it.offset)));
        }
    }
    for (partition, producers) in admin.describe_producers(&behind, None).await {
        let producers = skipped.note("Open transactions", producers);
        facts.producers.extend(producers.map(|it| (partition, it)));
    }
    let open = facts.producers.values().flatten();
    let open = open.filter(|it| it.transaction_start_offset.is_some());
    let mut filter = TransactionFilter::default();
    filter.producer_ids = open.map(|it| it.producer_id).collect();
    if !filter.producer_ids.is_empty() {
        let listed = skipped.note("Transactional ids", admin.list_transactions(&filter).await);
        facts.transactional_ids = listed.map(|all| {
            all.into_iter()
                .map(|it| (it.producer_id, it.transactional_id))
                .collect()
        });
    }
    let quotas = skipped.note("Quotas", admin.describe_quotas(&[]).await);
    facts.quotas = quotas.unwrap_or_default();
    facts
}

impl Facts {
    const fn new(now: GroupLag, earlier: Option<(GroupLag, Duration)>) -> Self {
        Self {
            now,
            earlier,
            lost: BTreeSet::new(),
            taken_over: BTreeSet::new(),
            log_starts: BTreeMap::new(),
            local_starts: BTreeMap::new(),
            store_troubles: BTreeMap::new(),
            producers: BTreeMap::new(),
            transactional_ids: None,
            quotas: Vec::new(),
            dead_letter_topic: None,
            topic_fault: None,
            cluster_fault: None,
            is_cluster_sound: false,
        }
    }

    fn before(&self, partition: &TopicPartition) -> Option<&PartitionLag> {
        self.earlier.as_ref()?.0.partitions.get(partition)
    }

    fn add_health(&mut self, health: &Health) {
        let partitions = health.partition_metadata().into_iter().flatten();
        let read = partitions.filter(|(id, _)| self.local_starts.contains_key(id));
        let troubles =
            read.filter_map(|(id, it)| Some((id.clone(), health.store_trouble(it.leader)?)));
        self.store_troubles.extend(troubles);
        self.is_cluster_sound &= health.status == Status::Healthy;
        let mut findings = health.diagnosis.findings.iter();
        // A failed service may concern only another group. One that stops this group shows in failed requests too.
        let is_failing = health
            .checks
            .iter()
            .any(|it| it.status == Status::Failing && it.check != Check::Services);
        if is_failing
            || findings.any(|it| it.cause == Cause::RequestsFail || DISRUPTIONS.contains(&it.cause))
        {
            self.cluster_fault = Some(health.headline().to_owned());
        }
    }
}
