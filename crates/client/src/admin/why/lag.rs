//! The facts for the diagnosis of a group's lag.

use ottla_types::text::Quoted;

mod explain;
mod mirror;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_types::{ErrorCode, TopicPartition};
use tokio::time::{Instant, sleep};

use super::diagnosis::{Diagnosis, Skipped};
use crate::{
    Admin, ClientError, Isolation,
    admin::{
        ConfigResource, OffsetQuery,
        groups::{GroupKind, GroupLag},
        health::Health,
        quotas::Quotas,
        transactions::{ProducerState, TransactionFilter},
    },
};

/// A time to watch a group for. It is longer than the default `auto.commit.interval.ms`.
pub const LAG_INTERVAL: Duration = Duration::from_secs(6);

/// The state of a group and of its partitions.
#[derive(Debug)]
struct Facts {
    now: GroupLag,
    /// An earlier state, and the time since then.
    earlier: Option<(GroupLag, Duration)>,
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
    let (mut now, mut earlier) = (find(admin, absent, group).await?, None);
    if now.is_mirror() {
        return Ok(mirror::explain(&now).completed(admin, Skipped::default()));
    }
    let is_behind = now.partitions.values().any(|it| it.lag != Some(0));
    if is_behind && !now.group.members.is_empty() && !interval.is_zero() {
        let start = Instant::now();
        sleep(interval).await;
        let later = sample(admin, absent, now.group.kind, group).await?;
        earlier = Some((std::mem::replace(&mut now, later), start.elapsed()));
    }
    let mut skipped = Skipped::default();
    let mut facts = gather(admin, now, earlier, &mut skipped).await;
    if let Some(health) = health {
        let partitions = health.partition_metadata().into_iter().flatten();
        let read = partitions.filter(|(id, _)| facts.local_starts.contains_key(id));
        let troubles =
            read.filter_map(|(id, it)| Some((id.clone(), health.store_trouble(it.leader)?)));
        facts.store_troubles = troubles.collect();
    }
    Ok(explain::explain(&facts).completed(admin, skipped))
}

/// The lag of a group of any kind. Listing the groups instead would need every broker to answer.
async fn find(admin: &Admin, absent: &BTreeSet<i32>, group: &str) -> Result<GroupLag, ClientError> {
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
) -> Result<GroupLag, ClientError> {
    let positions = admin.positions(kind, &[group.to_owned()]).await;
    let mut lags = admin.with_end_offsets(positions, absent).await;
    let missing = || Err(ClientError::api(ErrorCode::GROUP_ID_NOT_FOUND));
    let lag = lags.remove(group).unwrap_or_else(missing);
    lag.map_err(|error| match error {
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
    let behind = behind.filter(|(_, it)| it.error.is_none() && it.lag != Some(0));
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
    if facts.now.group.kind == GroupKind::Share && !behind.is_empty() {
        let group = [ConfigResource::new(
            ConfigResource::GROUP,
            &facts.now.group.id,
        )];
        let described = skipped.note("The group's settings", admin.describe_configs(&group).await);
        let mut entries = described
            .into_iter()
            .flatten()
            .flat_map(|(_, entries)| entries);
        let topic = entries.find(|it| it.name == "errors.deadletterqueue.topic.name");
        facts.dead_letter_topic = topic.and_then(|it| it.value).filter(|it| !it.is_empty());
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
    let filter = TransactionFilter {
        producer_ids: open.map(|it| it.producer_id).collect(),
        ..TransactionFilter::default()
    };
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
            log_starts: BTreeMap::new(),
            local_starts: BTreeMap::new(),
            store_troubles: BTreeMap::new(),
            producers: BTreeMap::new(),
            transactional_ids: None,
            quotas: Vec::new(),
            dead_letter_topic: None,
        }
    }
}
