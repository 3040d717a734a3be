//! The throttle of a run. It is added to the throttles of others, and taken away without a trace.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{
    AlterConfig, AlterConfigKind, ClientError, ConfigEntry, ConfigResource,
    admin::partitions::OngoingReassignment,
    internal::throttles::{Changes, RATE_KEYS, REPLICA_KEYS, list_entry, senders_and_receivers},
};
use ottla_types::{ErrorCode, TopicPartition};

use super::{
    Balancer, Move,
    journal::{Rate, Run, Step},
};

/// The rate of a run for which none is requested, on brokers that have none: 50 MiB per second.
pub const DEFAULT_THROTTLE: u64 = 50 << 20;

/// Kafka's value of a rate that is not set.
const UNLIMITED: u64 = i64::MAX.cast_unsigned();

pub(super) type Ongoing = BTreeMap<TopicPartition, OngoingReassignment>;

/// The throttled leaders and the throttled followers of a topic.
type Lists = [BTreeSet<String>; 2];

impl Run {
    /// The brokers that take part in reassignments of others.
    fn shared_brokers(&self, ongoing: &Ongoing) -> BTreeSet<i32> {
        let ours: BTreeMap<_, _> = self.moves().map(|it| (&it.partition, &it.to)).collect();
        let others = ongoing.iter();
        let others = others.filter(|(key, it)| ours.get(key).is_none_or(|to| **to != it.target()));
        others.flat_map(|(_, it)| it.replicas.clone()).collect()
    }

    /// Whether the run has set `rate` for a broker's side.
    fn has_set(&self, key: (i32, usize), rate: u64) -> bool {
        let saved = self.rates.get(&key);
        saved.is_some_and(|it| it.ours == rate || (self.is_automatic() && it.former == Some(rate)))
    }

    /// The entries that the run adds to the lists of each topic.
    fn list_entries(&self) -> BTreeMap<ConfigResource, Lists> {
        let mut topics: BTreeMap<_, Lists> = BTreeMap::new();
        for step in &self.steps {
            let partition = &step.change.partition;
            for (side, brokers) in step.throttled.iter().enumerate() {
                for broker in brokers {
                    let lists = topics.entry(ConfigResource::topic(&*partition.topic));
                    lists.or_default()[side].insert(list_entry(partition, *broker));
                }
            }
        }
        topics
    }
}

impl Balancer<'_> {
    /// The steps for `moves`, each with the replicas that are not throttled yet.
    pub(super) async fn steps_for(self, moves: &[Move]) -> Result<Vec<Step>, ClientError> {
        let topic = |change: &Move| ConfigResource::topic(&*change.partition.topic);
        let lists = self
            .throttle_lists(moves.iter().map(topic).collect())
            .await?;
        let steps = moves.iter().map(|change| {
            let mut throttled = senders_and_receivers(&change.from, &change.to);
            let copies = !change.added().is_empty();
            for (side, brokers) in throttled.iter_mut().enumerate() {
                let list = lists.get(&topic(change)).map(|lists| &lists[side]);
                let is_new = |list: &BTreeSet<String>, id| {
                    !list.contains("*") && !list.contains(&list_entry(&change.partition, id))
                };
                brokers.retain(|id| copies && list.is_some_and(|list| is_new(list, *id)));
            }
            let change = change.clone();
            Step { change, throttled }
        });
        Ok(steps.collect())
    }

    /// Adds the rates that the current wave needs to `run`. Returns the changes that throttle the
    /// wave, and the brokers that keep a rate that others have set, with that rate.
    ///
    /// A broker keeps its rate if none is requested, if the run is automatic, or if a reassignment of
    /// others depends on it.
    pub(super) async fn prepare_throttle(
        self,
        run: &mut Run,
        ongoing: &Ongoing,
    ) -> Result<(Changes, BTreeMap<i32, u64>), ClientError> {
        let copies = run.moves().filter(|it| !it.added().is_empty());
        let copies = copies.flat_map(|it| it.from.iter().chain(&it.to));
        let brokers: BTreeSet<_> = copies.copied().collect();
        let shared = run.shared_brokers(ongoing);
        let ours = run.throttle.unwrap_or(DEFAULT_THROTTLE).min(UNLIMITED);
        let (mut changes, mut kept) = (Changes::new(), BTreeMap::new());
        for (key @ (broker, side), (rate, is_own)) in self.rates_of(brokers).await? {
            let saved = run.rates.get(&key).copied();
            let foreign = rate.filter(|rate| !run.has_set(key, *rate));
            let is_needed =
                run.throttle.is_none() || run.is_automatic() || shared.contains(&broker);
            if let Some(rate) = foreign.filter(|_| is_needed) {
                let lowest = kept.entry(broker).or_insert(rate);
                *lowest = rate.min(*lowest);
                continue;
            }
            let former = match saved {
                Some(saved) if !run.is_automatic() => saved.former,
                _ => rate.filter(|_| is_own),
            };
            run.rates.insert(key, Rate { ours, former });
            let changes = changes.entry(ConfigResource::broker(broker)).or_default();
            changes.push(AlterConfig::set(RATE_KEYS[side], ours.to_string()));
        }
        for (topic, lists) in run.list_entries() {
            let sides = lists.iter().enumerate().filter(|(_, it)| !it.is_empty());
            let edits = sides.map(|(side, list)| edit(AlterConfigKind::Append, side, list));
            changes.insert(topic, edits.collect());
        }
        Ok((changes, kept))
    }

    /// Takes the replicas of the current wave out of the lists of their topics.
    pub(super) async fn unthrottle_replicas(self, run: &Run) -> Result<(), ClientError> {
        let ours = run.list_entries();
        let (mut changes, mut untouched) = (Changes::new(), BTreeSet::new());
        for (topic, lists) in self.throttle_lists(ours.keys().cloned().collect()).await? {
            let Some(ours) = ours.get(&topic) else {
                continue;
            };
            // A broker may not show our entries yet, so their absence proves nothing.
            let sides = (0..2).filter(|side| !ours[*side].is_empty());
            let edits = sides.map(|side| {
                if lists[side].is_subset(&ours[side]) {
                    AlterConfig::delete(REPLICA_KEYS[side])
                } else {
                    edit(AlterConfigKind::Subtract, side, &ours[side])
                }
            });
            if lists
                .iter()
                .zip(ours)
                .all(|(list, ours)| list.is_disjoint(ours))
            {
                untouched.insert(topic.clone());
            }
            changes.insert(topic, edits.collect());
        }
        for (topic, result) in self.admin.alter_each_config(&changes).await {
            match result {
                // The run may have stopped because it was not allowed to throttle this topic.
                Err(error)
                    if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
                        && untouched.contains(&topic) => {}
                Err(error) if !is_deleted(&error) => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    /// Gives the brokers their former rates, unless others have set one for a reassignment that is
    /// under way. An automatic run leaves every rate of others. Returns the brokers that keep the rate of the run because they are down.
    pub(super) async fn restore_rates(self, run: &Run) -> Result<BTreeSet<i32>, ClientError> {
        let shared = run.shared_brokers(&self.admin.list_partition_reassignments().await?);
        let brokers = run.rates.keys().map(|(broker, _)| *broker);
        let rates = self.rates_of(brokers.collect()).await?;
        let mut changes = Changes::new();
        let mut down = BTreeSet::new();
        for (key @ (broker, side), saved) in &run.rates {
            let Some((rate, is_own)) = rates.get(key) else {
                down.insert(*broker);
                continue;
            };
            let is_restored = if run.is_automatic() {
                !is_own || rate.is_none_or(|it| run.has_set(*key, it))
            } else {
                *rate == Some(saved.ours) || !shared.contains(broker)
            };
            if is_restored {
                let changes = changes.entry(ConfigResource::broker(*broker)).or_default();
                changes.push(match saved.former.filter(|_| !run.is_automatic()) {
                    Some(former) => AlterConfig::set(RATE_KEYS[*side], former.to_string()),
                    None => AlterConfig::delete(RATE_KEYS[*side]),
                });
            }
        }
        self.admin.apply_changes(&changes).await?;
        Ok(down)
    }

    /// For each side of those of `brokers` that are running: the rate if there is one, and whether
    /// it is the broker's own and not the default of the cluster.
    async fn rates_of(
        self,
        mut brokers: BTreeSet<i32>,
    ) -> Result<BTreeMap<(i32, usize), (Option<u64>, bool)>, ClientError> {
        let running = self.admin.describe_partitions(&[]).await?.brokers;
        brokers.retain(|id| running.contains_key(id));
        let resources: Vec<_> = brokers
            .iter()
            .copied()
            .map(ConfigResource::broker)
            .collect();
        let described = self.admin.describe_configs(&resources).await?;
        let mut rates = BTreeMap::new();
        for (broker, (resource, entries)) in brokers.into_iter().zip(described) {
            for (side, key) in RATE_KEYS.into_iter().enumerate() {
                let entry = entries.iter().find(|it| it.name == key && !it.is_default());
                let rate = entry.and_then(|it| it.value.as_deref()?.trim().parse().ok());
                let is_own = entry.is_some_and(|it| it.is_set_on(&resource));
                rates.insert((broker, side), (rate, is_own));
            }
        }
        Ok(rates)
    }

    /// The lists of those of `topics` that exist.
    async fn throttle_lists(
        self,
        topics: BTreeSet<ConfigResource>,
    ) -> Result<BTreeMap<ConfigResource, Lists>, ClientError> {
        let topics = Vec::from_iter(topics);
        let described = self.admin.describe_each_config(&topics, false).await;
        let mut lists = BTreeMap::new();
        for (topic, entries) in topics.into_iter().zip(described) {
            if !entries.as_ref().is_err_and(is_deleted) {
                let entries = entries?;
                lists.insert(topic, REPLICA_KEYS.map(|key| list_in(&entries, key)));
            }
        }
        Ok(lists)
    }

    /// Applies `changes`. A topic that has been deleted meanwhile is no error.
    pub(super) async fn change_existing(self, changes: &Changes) -> Result<(), ClientError> {
        let results = self.admin.alter_each_config(changes).await.into_values();
        results
            .filter(|result| !result.as_ref().is_err_and(is_deleted))
            .collect()
    }
}

pub(super) fn is_deleted(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
}

fn list_in(entries: &[ConfigEntry], key: &str) -> BTreeSet<String> {
    let entry = entries.iter().find(|entry| entry.name == key);
    let value = entry.and_then(|entry| entry.value.as_deref());
    let elements = value.unwrap_or_default().split(',').map(str::trim);
    let elements = elements.filter(|element| !element.is_empty());
    elements.map(str::to_owned).collect()
}

/// The controller applies such a change to the current list, so no entry of others is lost.
fn edit(kind: AlterConfigKind, side: usize, entries: &BTreeSet<String>) -> AlterConfig {
    AlterConfig {
        name: REPLICA_KEYS[side].to_owned(),
        kind,
        value: Some(Vec::from_iter(entries.iter().cloned()).join(",")),
    }
}
