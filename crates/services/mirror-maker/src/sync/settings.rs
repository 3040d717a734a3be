//! Keeps the settings of remote topics equal to those of their sources.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_client::{Admin, AlterConfig, ClientError, ConfigEntry, ConfigResource, ErrorCode};
use ottla_types::{
    delivery::Delays,
    system_topics::{OwnSetting, RESTORE_SOURCE},
};

use super::{
    Shared,
    failures::{Errors, Failures},
    remote, retention,
    schedule::Schedule,
    skipped::{Omissions, Settings},
};
use crate::config::Topics;

/// The number of topics whose settings are in memory at a time. Each can change some 40 metadata records, of which a
/// request may have 10,000.
pub(super) const TOPICS_PER_REQUEST: usize = 200;

/// The [`ConfigEntry::source`] of a value that is set on the topic.
pub(super) const TOPIC_SOURCE: i8 = 1;
/// The [`ConfigEntry::source`] of a value from the broker's file.
const STATIC_BROKER_SOURCE: i8 = 4;

pub(super) async fn run(shared: &Shared) {
    let Some(interval) = shared.context.flow.topics.sync_configs else {
        return;
    };
    let mut failures = Failures::new(&shared.context.status, "Copying the settings of the topic");
    let mut schedule = Schedule::new(Some(interval));
    let mut errors = Errors::new();
    loop {
        let mirrored = shared.mirrored().await;
        let is_full = schedule.take_due();
        let mut topics = Vec::new();
        for (name, topic) in &*mirrored {
            if is_full || errors.contains_key(name) {
                topics.push((&**name, &*topic.remote));
            }
        }
        errors.clear();
        for batch in topics.chunks(TOPICS_PER_REQUEST) {
            copy(shared, batch, &mut errors).await;
        }
        failures.set(&errors);
        schedule.wait(errors.is_empty()).await;
    }
}

/// Changes the settings that differ. `topics` has the names on the source and on the target.
async fn copy(shared: &Shared, topics: &[(&str, &str)], errors: &mut Errors) {
    let flow = &shared.context.flow;
    let (names, remote_names): (Vec<_>, Vec<_>) = topics.iter().copied().unzip();
    let (sources, targets) = tokio::join!(
        describe(&shared.source, &names),
        describe(&shared.target, &remote_names)
    );
    let mut updates = Vec::new();
    for (&(name, remote), described) in topics.iter().zip(sources.iter().zip(&targets)) {
        let error = match described {
            (Ok(source), Ok(target)) => {
                // A description has every key that the broker knows, except Ottla's own.
                let known: BTreeSet<_> = target.iter().map(|it| &*it.name).collect();
                let (wanted, unknown): (Vec<_>, Vec<_>) = copied(&flow.topics, source)
                    .into_iter()
                    .partition(|(key, _)| known.contains(key) || OwnSetting::of(key).is_some());
                let copied = unknown.iter().filter(|it| it.1.is_some()).map(|it| it.0);
                // The default exclusions have a key that Kafka 4 has removed.
                let own = source
                    .iter()
                    .filter(|it| it.source == TOPIC_SOURCE && OwnSetting::of(&it.name).is_none())
                    .map(|it| &*it.name);
                let unknown = copied.chain(own.filter(|key| !known.contains(key)));
                updates.push(Update {
                    source: name,
                    remote,
                    changes: changes(wanted, target),
                    needed: Vec::new(),
                    skipped: Omissions::of_unknown(unknown),
                });
                continue;
            }
            // Discovery has yet to notice that the topic was deleted.
            (Err(error), _) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                continue;
            }
            (Err(error), _) => error.to_string(),
            (_, Err(error)) => remote::explain(remote, error),
        };
        errors.insert(Arc::from(name), error);
    }
    let (at_risk, others) = updates.into_iter().partition(Update::changes_retention);
    apply(shared, others, errors).await;
    apply_with_retention(shared, at_risk, errors).await;
}

/// Like [`apply`], but corrects the changes with which a copy would keep less than its source. For example, a value that the
/// source inherits stays set on the remote topic, so that no lower default of the target applies.
async fn apply_with_retention(shared: &Shared, updates: Vec<Update<'_>>, errors: &mut Errors) {
    if updates.is_empty() {
        return;
    }
    let topics = Vec::from_iter(updates.iter().map(|update| (update.source, update.remote)));
    let (compared, defaults) = tokio::join!(
        retention::compare(shared, &topics),
        retention::target_defaults(shared)
    );
    let excluded = &shared.context.flow.topics.excluded_configs;
    let mut corrected = Vec::new();
    for (mut update, comparison) in updates.into_iter().zip(&compared.topics) {
        match comparison {
            Ok(comparison) => {
                comparison.protect(&mut update.changes, &defaults, excluded);
                update.needed = comparison.needed(&update.changes, &defaults, excluded);
                corrected.push(update);
            }
            Err(unreadable) => drop(errors.insert(update.source.into(), unreadable.text.clone())),
        }
    }
    apply(shared, corrected, errors).await;
}

/// The changes for one remote topic.
struct Update<'a> {
    source: &'a str,
    remote: &'a str,
    changes: Settings<'a>,
    /// The keys in `changes` without which the other changes would make the copy keep less than its source.
    needed: Vec<&'static str>,
    skipped: Omissions,
}

impl Update<'_> {
    fn changes_retention(&self) -> bool {
        retention::keys().any(|key| self.changes.contains_key(key))
    }

    fn operations(&self) -> Vec<AlterConfig> {
        let operations = self.changes.iter().map(|(key, value)| match value {
            Some(value) => AlterConfig::set(*key, *value),
            None => AlterConfig::delete(*key),
        });
        operations.collect()
    }
}

/// Makes the changes that the target accepts.
async fn apply(shared: &Shared, mut updates: Vec<Update<'_>>, errors: &mut Errors) {
    let flow = &shared.context.flow;
    // One rejected value fails all changes of its topic, so they are tried again without it.
    while !updates.is_empty() {
        let needed = updates.iter().filter(|it| !it.changes.is_empty());
        let all = needed.map(|it| (ConfigResource::topic(it.remote), it.operations()));
        let all: BTreeMap<_, _> = all.collect();
        let results = shared.target.alter_each_config(&all).await;
        for mut update in std::mem::take(&mut updates) {
            let remote = update.remote;
            match results.get(&ConfigResource::topic(remote)) {
                Some(Err(error)) => {
                    if update.skipped.take(&mut update.changes, error)
                        && update
                            .needed
                            .iter()
                            .all(|key| update.changes.contains_key(key))
                    {
                        updates.push(update);
                    } else {
                        errors.insert(Arc::from(update.source), remote::explain(remote, error));
                    }
                    continue;
                }
                Some(Ok(())) => {
                    tracing::info!("[{flow}] Changed the settings of the topic {remote}");
                }
                None => {}
            }
            shared.skipped.report(flow, remote, update.skipped);
        }
    }
}

pub(super) async fn describe(
    admin: &Admin,
    topics: &[&str],
) -> Vec<Result<Vec<ConfigEntry>, ClientError>> {
    let resources: Vec<_> = topics.iter().copied().map(ConfigResource::topic).collect();
    let mut described = admin.describe_each_config(&resources, false).await;
    for entries in described.iter_mut().flatten() {
        let value = |key: &str| entries.iter().find(|it| it.name == key)?.value.as_deref();
        // A waiting topic has no retention, since its brokers trim it. Its copy must not grow for ever.
        if let Some(delays) = Delays::of(value)
            && let Some(retention) = entries.iter_mut().find(|it| it.name == "retention.ms")
        {
            retention.value = Some(delays.copy_retention_ms().to_string());
        }
    }
    described
}

/// The settings of a source topic that apply to its remote topic.
///
/// As in MirrorMaker 2, a value from the source broker's file is neither copied nor removed.
pub(super) fn copied<'a>(rules: &Topics, entries: &'a [ConfigEntry]) -> Settings<'a> {
    let applies = |entry: &&ConfigEntry| {
        !entry.read_only
            && !entry.is_sensitive
            && entry.source != STATIC_BROKER_SOURCE
            && is_portable(&entry.name)
            && !rules.excluded_configs.matches(&entry.name)
    };
    let settings = entries.iter().filter(applies).map(|entry| {
        let is_copied = !entry.is_default() || rules.copies_source_defaults;
        (&*entry.name, entry.value.as_deref().filter(|_| is_copied))
    });
    settings.collect()
}

/// Whether a setting has the same meaning for a copy. Validation, for example, refers to the subjects of the source's registry.
fn is_portable(key: &str) -> bool {
    OwnSetting::of(key).is_none_or(|it| it == OwnSetting::Portable)
}

/// The changes that give a topic with the settings `current` those in `wanted`. The settings that a restore holds stay
/// until `ottla restore --enable-retention`.
fn changes<'a>(wanted: Vec<(&'a str, Option<&'a str>)>, current: &[ConfigEntry]) -> Settings<'a> {
    let own = current.iter().filter(|entry| entry.source == TOPIC_SOURCE);
    let own: BTreeMap<_, _> = own.map(|it| (&*it.name, it.value.as_deref())).collect();
    let differs = |(key, value): &(&str, Option<&str>)| own.get(key).copied().flatten() != *value;
    let origin = own
        .get(RESTORE_SOURCE)
        .copied()
        .flatten()
        .unwrap_or_default();
    let held = BTreeSet::from_iter(
        origin
            .split(' ')
            .filter_map(|it| Some(it.split_once('=')?.0)),
    );
    wanted
        .into_iter()
        .filter(|it| differs(it) && !held.contains(it.0))
        .collect()
}
