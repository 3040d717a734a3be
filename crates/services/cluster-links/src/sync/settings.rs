//! Keeps the settings of copies equal to those in effect at the source.

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::{
    Admin, AlterConfig, ClientError, ConfigEntry, ConfigResource, ErrorCode, NewTopic,
};
use ottla_config::Scope;
use ottla_types::{
    cluster_mirror::{CopyOf, LINK, MirrorState, STATE},
    system_topics::OwnSetting,
    text::joined,
};
use tracing::info;

use crate::{
    Remark, Settings, Subject,
    guarantees::{self, RETENTION_LIMITS, TIERING},
    service::Context,
    store::{Binding, Replacement},
};

/// The number of topics in one request. Each can change some 40 metadata records, of which a request may have 10,000.
pub(crate) const TOPICS_PER_REQUEST: usize = 200;

/// The settings that decide which records are kept. They are set on every copy, so that no default of the target applies.
const RETENTION: [&str; 4] = [
    "cleanup.policy",
    "retention.ms",
    "retention.bytes",
    "delete.retention.ms",
];

/// Whether the link sets and removes `key` on its copies.
pub(crate) fn is_followed(settings: &Settings, key: &str) -> bool {
    let is_retention = RETENTION_LIMITS.contains(&key);
    is_copied(settings, key) && (settings.follows_start || !is_retention)
}

fn is_copied(settings: &Settings, key: &str) -> bool {
    is_portable(key) && !settings.excluded_configs.iter().any(|it| it.matches(key))
}

fn is_portable(key: &str) -> bool {
    OwnSetting::of(key).is_none_or(|it| {
        matches!(
            it,
            OwnSetting::Portable | OwnSetting::Validation | OwnSetting::Delivery
        )
    })
}

fn is_of_tiering(key: &str) -> bool {
    key.starts_with("remote.") || key.starts_with("local.retention.")
}

/// The settings of a topic that are left to its own cluster, apart from the throttles of its present replicas. They include
/// its tiering, which a link never turns off.
pub(crate) fn not_followed(
    settings: &Settings,
    topic: &ConfigResource,
    entries: Vec<ConfigEntry>,
) -> BTreeMap<String, String> {
    let own = entries.into_iter().filter(|it| {
        it.is_set_on(topic)
            && is_portable(&it.name)
            && (!is_followed(settings, &it.name) || is_of_tiering(&it.name))
            && !it.name.ends_with("throttled.replicas")
    });
    own.filter_map(|it| Some((it.name, it.value?))).collect()
}

/// The values that a copy is to have, including those of keys that Ottla lacks.
fn wanted<'a>(settings: &Settings, source: &'a [ConfigEntry]) -> BTreeMap<&'a str, &'a str> {
    let applies = |it: &&ConfigEntry| {
        (!it.is_default() || RETENTION.contains(&&*it.name)) && is_copied(settings, &it.name)
    };
    let entries = source.iter().filter(applies);
    entries
        .filter_map(|it| Some((&*it.name, it.value.as_deref()?)))
        .collect()
}

/// A new copy of a topic that has the settings `source`. Most of them follow in [`sync`], which goes on without those that
/// are refused.
pub(crate) fn new_copy(
    settings: &Settings,
    (name, copy_of): (&str, &CopyOf),
    source: &[ConfigEntry],
    own: &Replacement,
) -> NewTopic {
    let mut first = wanted(settings, source);
    // A copy of a waiting topic without its target would deliver nothing after a switch.
    first.retain(|key, _| {
        RETENTION.contains(key)
            || key.ends_with("compaction.lag.ms")
            || OwnSetting::of(key) == Some(OwnSetting::Delivery)
    });
    first.extend(own.settings.iter().map(|(key, value)| (&**key, &**value)));
    let topic = NewTopic::new(name)
        .partitions(copy_of.partitions)
        .replication_factor(
            settings
                .replication_factor
                .unwrap_or(own.replication_factor),
        )
        .config(STATE, MirrorState::Copy.name())
        .config(LINK, copy_of.to_string());
    first
        .into_iter()
        .fold(topic, |topic, (key, value)| topic.config(key, value))
}

/// The changes of a copy that has `current`, and the source's own settings that Ottla lacks.
fn changes(
    settings: &Settings,
    topic: &ConfigResource,
    (source, current): (&[ConfigEntry], &[ConfigEntry]),
    keeps_history: bool,
) -> (Vec<AlterConfig>, Vec<String>) {
    let mut kept = guarantees::lowered(current, source);
    kept.retain(|it| keeps_history && it.is_limit());
    let is_tiered = |entries| guarantees::value(entries, TIERING) == Some("true");
    let has_own_tiering = is_tiered(current) && !is_tiered(source);
    let follows = |key: &str| {
        let is_own = has_own_tiering && is_of_tiering(key) || kept.iter().any(|it| it.key == key);
        is_followed(settings, key) && !is_own
    };
    let (wanted, unknown): (BTreeMap<_, _>, BTreeMap<_, _>) = (wanted(settings, source)
        .into_iter())
    .filter(|it| follows(it.0))
    .partition(|it| ottla_config::find(Scope::Topic, it.0).is_some());
    let own = current
        .iter()
        .filter(|it| it.is_set_on(topic) && follows(&it.name));
    let own =
        BTreeMap::from_iter(own.map(|it| (&*it.name, it.value.as_deref().unwrap_or_default())));
    let different = wanted
        .iter()
        .filter(|(key, value)| own.get(*key) != Some(*value));
    let mut changes = Vec::from_iter(different.map(|(key, value)| AlterConfig::set(*key, *value)));
    // Turning tiered storage off would delete the uploaded records.
    let surplus = own
        .keys()
        .filter(|key| !wanted.contains_key(*key) && !key.starts_with("remote."));
    changes.extend(surplus.map(|key| AlterConfig::delete(*key)));
    let unknown = source
        .iter()
        .filter(|it| it.is_set_on(topic) && unknown.contains_key(&*it.name));
    (changes, unknown.map(|it| it.name.clone()).collect())
}

pub(super) async fn sync(
    context: &Context<'_>,
    source: &Admin,
    topics: &BTreeMap<Arc<str>, Binding>,
) -> Vec<Remark> {
    let mut remarks = Vec::new();
    let all = Vec::from_iter(topics.keys().map(|it| ConfigResource::topic(&**it)));
    for batch in all.chunks(TOPICS_PER_REQUEST) {
        let (sources, targets) = tokio::join!(
            source.describe_each_config(batch, false),
            context.target.describe_each_config(batch, false)
        );
        let mut updates = BTreeMap::new();
        for (topic, described) in batch.iter().zip(sources.iter().zip(&targets)) {
            let (name, subject) = (&topic.name, || Subject::Topic(topic.name.clone()));
            match described {
                (Ok(source), Ok(target)) => {
                    let keeps_history = topics.get(&**name).is_some_and(|it| it.keeps_history);
                    let (changes, unknown) =
                        changes(&context.settings, topic, (source, target), keeps_history);
                    updates.extend((!changes.is_empty()).then(|| (topic.clone(), changes)));
                    let text = |key| {
                        format!(
                            "The setting {key} of {name} is not copied, since Ottla does not have it."
                        )
                    };
                    remarks.extend(unknown.iter().map(|key| Remark::note(subject(), text(key))));
                }
                (Err(error), _) | (_, Err(error)) => {
                    remarks.push(Remark::problem(
                        subject(),
                        format!("The settings of {name} cannot be read: {error}"),
                    ));
                }
            }
        }
        for (topic, result) in context.target.alter_each_config(&updates).await {
            let changes = updates.get(&topic).map_or(&[][..], Vec::as_slice);
            match result {
                Ok(()) => info!(
                    "The link {} has given {} the source's {}.",
                    context.name,
                    topic.name,
                    joined(changes.iter().map(|it| &it.name))
                ),
                Err(_) => remarks.extend(alter_one_by_one(context.target, &topic, changes).await),
            }
        }
    }
    remarks
}

/// Applies the changes that the target accepts, since one refused value fails all changes of its topic.
async fn alter_one_by_one(
    target: &Admin,
    topic: &ConfigResource,
    changes: &[AlterConfig],
) -> Vec<Remark> {
    let (mut left, mut refused) = (Vec::from_iter(changes), Vec::new());
    // Some values are valid only beside another one, such as a local retention.
    for _ in 0..2 {
        refused.clear();
        for change in std::mem::take(&mut left) {
            if let Err(error) = target
                .alter_configs(topic, std::slice::from_ref(change))
                .await
            {
                left.push(change);
                refused.push((&change.name, error));
            }
        }
    }
    let remark = |(key, error): (&String, ClientError)| {
        let is_refusal = matches!(
            error.code(),
            Some(ErrorCode::INVALID_CONFIG | ErrorCode::POLICY_VIOLATION)
        );
        let text = format!("The setting {key} of {} is not copied: {error}", topic.name);
        Remark {
            is_problem: !is_refusal || RETENTION.contains(&&**key),
            ..Remark::note(Subject::Topic(topic.name.clone()), text)
        }
    };
    refused.into_iter().map(remark).collect()
}

/// Changes the settings of any number of topics.
pub(crate) async fn alter(
    admin: &Admin,
    changes: BTreeMap<ConfigResource, Vec<AlterConfig>>,
) -> BTreeMap<ConfigResource, Result<(), ClientError>> {
    let (mut rest, mut results) = (changes.into_iter().peekable(), BTreeMap::new());
    while rest.peek().is_some() {
        // These changes have few keys each.
        let batch = rest.by_ref().take(TOPICS_PER_REQUEST * 10).collect();
        results.extend(admin.alter_each_config(&batch).await);
    }
    results
}
