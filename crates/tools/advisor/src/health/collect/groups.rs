//! The search for committed offsets beyond the end of their log, and for groups that need attention. It reads all offsets,
//! so it is not repeated at each check.
//!
//! Offsets are read before the ends, so the progress of a consumer cannot look like a fault. They are read again
//! afterwards, since a topic may have been deleted and created in between.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures_util::future::join_all;
use ottla_client::{
    Admin, ClientError, ConfigResource, Connection, OffsetSpec, admin::groups::GroupFilter,
    internal::direct,
};
use ottla_types::{
    ErrorCode, TopicPartition,
    cluster_mirror::MirrorState,
    extensions::topic_settings,
    system_topics::{OFFSETS_TOPIC, PROBE_TOPIC},
};
use tokio::time::{Instant, timeout_at};

use super::{REFRESH_INTERVAL, pool::address_of, topics::Source};
use crate::health::observations::{Groups, Observations, OffsetBeyondEnd};

/// The time after which a search that found something is repeated, so that a reset shows soon.
const RECHECK_INTERVAL: Duration = Duration::from_secs(10);

/// The committed offset of each group in each partition.
type Commits = BTreeMap<TopicPartition, BTreeMap<String, i64>>;

pub(super) async fn search(source: &Source<'_>, seen: &Observations) -> Groups {
    let known = source.monitor.memory().groups.clone();
    if let Some((_, found)) = known.filter(|(due, _)| Instant::now() < *due) {
        return found;
    }
    let mut search = Search {
        source,
        seen,
        found: Groups::default(),
    };
    if seen.is_stale() {
        // A former leader may name an old end.
        search.found.is_partial = true;
        return search.found;
    }
    search.run().await;
    Box::pin(search.judge()).await;
    let found = search.found;
    if found.omission.is_none() {
        let interval = if found.beyond_end.is_empty() {
            REFRESH_INTERVAL
        } else {
            RECHECK_INTERVAL
        };
        source.monitor.memory().groups = Some((Instant::now() + interval, found.clone()));
    }
    found
}

struct Search<'a> {
    source: &'a Source<'a>,
    seen: &'a Observations,
    found: Groups,
}

impl Search<'_> {
    async fn run(&mut self) {
        let commits = self.commits(None).await;
        let mut suspects = Vec::new();
        for (partition, end) in self.ends(&commits).await {
            for (group, &committed) in commits.get(&partition).into_iter().flatten() {
                if committed > end {
                    let (group, partition) = (group.clone(), partition.clone());
                    suspects.push(OffsetBeyondEnd {
                        group,
                        partition,
                        committed,
                        end,
                    });
                }
            }
        }
        if suspects.is_empty() {
            return;
        }
        let groups = BTreeSet::from_iter(suspects.iter().map(|it| it.group.clone()));
        let (again, topics) = (
            self.commits(Some(&groups)).await,
            self.complete_topics(&suspects).await,
        );
        suspects.retain(|it| {
            let now = again.get(&it.partition).and_then(|all| all.get(&it.group));
            now >= Some(&it.committed) && topics.contains(&*it.partition.topic)
        });
        self.found.beyond_end = suspects;
    }

    /// Finds the groups that need attention, unless that would mean waiting for a faulty broker.
    async fn judge(&mut self) {
        let seen = self.seen;
        let is_faulty = |id: &i32| seen.is_unfenced(*id) && !seen.is_running(*id);
        if self.found.omission.is_some() || seen.brokers.keys().any(is_faulty) {
            return;
        }
        let mut connector = self.source.monitor.pool.connector().clone();
        connector.config.bootstrap = vec![self.source.address.clone()];
        let admin = Admin::new(connector);
        let judged = async {
            let groups = admin.list_groups(&GroupFilter::default()).await?;
            Ok::<_, ClientError>(admin.group_statuses(&groups).await)
        };
        let Ok(Ok(verdicts)) = timeout_at(self.source.deadline, judged).await else {
            self.found.is_partial = true;
            return;
        };
        let statuses = verdicts.into_iter().map(|(id, it)| (id, it.status));
        self.found.troubled = statuses.filter(|it| it.1.needs_attention()).collect();
        self.found
            .troubled
            .sort_by_key(|it| std::cmp::Reverse(it.1));
    }

    /// The value of `result`. An error is noted in the result of the search.
    fn note<T>(&mut self, result: Result<T, ClientError>) -> Option<T> {
        let note = |error: ClientError| match error.code() {
            // The group or the topic has just been deleted.
            Some(ErrorCode::GROUP_ID_NOT_FOUND | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {}
            Some(ErrorCode::GROUP_AUTHORIZATION_FAILED | ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                self.found.is_partial = true
            }
            _ => self.found.omission = Some(error),
        };
        result.map_err(note).ok()
    }

    /// The offsets of the groups in `only`, or of all groups.
    async fn commits(&mut self, only: Option<&BTreeSet<String>>) -> Commits {
        let (seen, pool, deadline) = (self.seen, &*self.source.monitor.pool, self.source.deadline);
        let ask = move |connection: Arc<Connection>| async move {
            let mut ids = direct::list_groups(Arc::clone(&connection), false).await?;
            ids.retain(|id| !id.starts_with(PROBE_TOPIC) && only.is_none_or(|it| it.contains(id)));
            direct::group_offsets(connection, ids, None, &pool.connector().config).await
        };
        let mut requests = Vec::new();
        for (id, broker) in &seen.brokers {
            if seen.is_running(*id) && broker.directories.is_ok() {
                requests
                    .push(async move { pool.with(&address_of(&broker.node), deadline, ask).await });
            } else {
                self.found.is_partial |= seen.is_unfenced(*id);
            }
        }
        self.found.is_partial |= seen
            .partitions()
            .iter()
            .any(|it| &*it.id.topic == OFFSETS_TOPIC && !seen.is_running(it.metadata.leader));
        let mut commits = Commits::new();
        for answer in join_all(requests).await {
            for (group, offsets) in self.note(answer).unwrap_or_default() {
                for (partition, offset, _) in self.note(offsets).unwrap_or_default() {
                    commits
                        .entry(partition)
                        .or_default()
                        .insert(group.clone(), offset);
                }
            }
        }
        commits
    }

    /// The high watermarks of the partitions in `commits`. A new leader refuses the request while its own may lag.
    async fn ends(&mut self, commits: &Commits) -> BTreeMap<TopicPartition, i64> {
        let (seen, pool, deadline) = (self.seen, &*self.source.monitor.pool, self.source.deadline);
        let mut by_leader = BTreeMap::<i32, BTreeMap<_, _>>::new();
        for it in seen
            .partitions()
            .iter()
            .filter(|it| commits.contains_key(&it.id))
        {
            let epochs = by_leader.entry(it.metadata.leader).or_default();
            epochs.insert(it.id.clone(), it.metadata.leader_epoch);
        }
        let mut requests = Vec::new();
        for (leader, epochs) in &by_leader {
            let Some(broker) = seen
                .brokers
                .get(leader)
                .filter(|it| seen.is_running(*leader) && it.directories.is_ok())
            else {
                self.found.is_partial = true;
                continue;
            };
            let epoch = move |it: &TopicPartition| epochs.get(it).copied().unwrap_or(-1);
            let ask = move |to| {
                direct::list_offsets(
                    to,
                    epochs.keys().cloned().collect(),
                    OffsetSpec::Latest,
                    epoch,
                )
            };
            requests.push(async move { pool.with(&address_of(&broker.node), deadline, ask).await });
        }
        let mut ends = BTreeMap::new();
        for answer in join_all(requests).await {
            for (partition, end) in self.note(answer).unwrap_or_default() {
                ends.extend(self.note(end).map(|it| (partition, it)));
            }
        }
        ends
    }

    /// The topics of `suspects` that no link or restore is still filling.
    async fn complete_topics(&mut self, suspects: &[OffsetBeyondEnd]) -> BTreeSet<String> {
        let names = BTreeSet::from_iter(suspects.iter().map(|it| &*it.partition.topic));
        let resources = Vec::from_iter(names.into_iter().map(ConfigResource::topic));
        let keys = [
            topic_settings::LINK_STATE,
            topic_settings::RESTORE_IN_PROGRESS,
        ];
        let answer = self.source.settings(&resources, keys).await;
        let mut topics = BTreeSet::new();
        for (topic, values) in self.note(answer).unwrap_or_default() {
            if let Some([link, restore]) = self.note(values)
                && !link.is_some_and(|it| MirrorState::named(&it).is_copy())
                && !restore.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
            {
                topics.insert(topic);
            }
        }
        topics
    }
}
