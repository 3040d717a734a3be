//! Checks that the target's registry has the schemas of the restored records, under the same ids.
//!
//! A schema belongs to a topic if its subject is named after the topic, or if a sample of the records has its id. If the target
//! has another schema under that id, consumers would decode wrong values without an error, so the restore is refused.

mod registry;
mod sample;

use std::collections::BTreeSet;

use ottla_types::{TopicId, system_topics::DEFAULT_REGISTRY_TOPIC, text::abridged};

pub(super) use self::registry::Registry;
use self::{
    registry::{Fault, Version},
    sample::Sample,
};
use super::{Plan, choice::Backup, effects::Inputs};
use crate::{Context, Error};

/// The most ids in one sentence.
const SHOWN_IDS: usize = 20;

/// A restored topic.
struct User<'a> {
    name: &'a str,
    source_name: &'a str,
    /// Whether an earlier run has restored it.
    is_finished: bool,
    sample: Sample,
}

impl User<'_> {
    fn uses(&self, version: &Version) -> bool {
        let suffix = version
            .subject
            .strip_prefix(self.source_name)
            .and_then(|it| it.strip_prefix('-'));
        // The suffix is `key`, `value` or the name of a record type.
        suffix.is_some_and(|it| !it.contains('-'))
            || version.context.is_empty() && self.sample.ids.contains(&version.id)
    }
}

/// Reports the schemas that the restored records would lack. Returns the highest id of the source's registry, if it was read.
pub(super) async fn check(plan: &mut Plan, inputs: &Inputs<'_>) -> i32 {
    let mut highest_id = 0;
    if let Err(error) = compare(plan, inputs, &mut highest_id).await {
        let users = users(plan, inputs, false).await;
        let has_ids = users
            .iter()
            .any(|it| !it.sample.ids.is_empty() || it.sample.failure.is_some());
        let sentences = if has_ids {
            &mut plan.missing
        } else {
            &mut plan.notes
        };
        sentences.push(format!(
            "It is unknown whether this cluster's registry has the schemas of the records. {error}"
        ));
    }
    highest_id
}

async fn compare(plan: &mut Plan, inputs: &Inputs<'_>, highest_id: &mut i32) -> Result<(), Error> {
    let target = inputs.target;
    if plan.topics.is_empty() && (plan.is_own_backup || plan.finished.is_empty()) {
        return Ok(());
    }
    let has_default = target.topics.contains_key(DEFAULT_REGISTRY_TOPIC);
    let name = target
        .registry_topic
        .as_deref()
        .or_else(|| has_default.then_some(DEFAULT_REGISTRY_TOPIC));
    let Some((id, source_name, source)) = read_source(inputs.backup).await? else {
        let is_local = plan.is_own_backup
            || plan.finished.is_empty()
                && plan.topics.iter().all(|it| target.has_id(it.origin.topic));
        if !is_local && name.is_some_and(|it| target.topics.contains_key(it)) {
            let text = "The bucket has no schemas of the source. If the records have schema ids, this cluster's registry may \
                        have other schemas under them.";
            plan.notes.push(text.to_owned());
        }
        return Ok(());
    };
    *highest_id = source.highest_id;
    let name = name.unwrap_or(&source_name);
    // A registry that an earlier run has restored may lack the schemas of a later backup.
    let is_same_point =
        target.origin_of(name).and_then(|it| it.backup.clone()) == inputs.backup.map(Backup::name);
    if plan
        .topics
        .iter()
        .any(|it| it.origin.topic == id && it.name == name)
        || plan.finished.iter().any(|it| it == name) && (is_same_point || plan.topics.is_empty())
    {
        return Ok(());
    }
    let (present, remedy) = if target.topics.contains_key(name) {
        let present = Box::pin(Registry::of_cluster(inputs.admin, name)).await;
        // Without the option, a restore would take this cluster's own topic of that name.
        let point = inputs.backup.map(Backup::name).unwrap_or_default();
        let remedy = format!(
            "Restore the source's schemas with --backup={point} --topic {source_name} --as NEW_NAME, and give the consumers an \
             `ottla schema-registry` on that topic."
        );
        (
            present.context_at(inputs.admin, format_args!("read {name}"))?,
            remedy,
        )
    } else {
        let new_name = if name == source_name {
            String::new()
        } else {
            format!(" --as {name}")
        };
        (
            Registry::default(),
            format!("Restore the schemas with --topic {source_name}{new_name}."),
        )
    };
    let faults = source.faults_of(&present);
    if faults.is_empty() {
        return Ok(());
    }
    let has_collision = faults.iter().any(|it| it.1 == Fault::Different);
    // With a copy of the source's schemas beside the registry, the operator has followed the remedy.
    let mut others = target
        .topics
        .iter()
        .filter(|it| it.0 != name && !it.1.is_in_progress);
    let has_copy = others.any(|it| it.1.origin.as_ref().is_some_and(|it| it.topic == id));
    let mut users = users(plan, inputs, has_collision).await;
    users.retain(|it| it.source_name != source_name);
    let (mut obstacles, mut missing) = (Vec::new(), Vec::new());
    for user in &users {
        for (fault, text) in describe(user, &source, &faults) {
            if fault == Some(Fault::Different) && !has_copy && !user.is_finished {
                obstacles.push(format!("{text} {remedy} Then run this command again."));
            } else {
                missing.push(format!("{text} {remedy}"));
            }
        }
    }
    if obstacles.is_empty() && missing.is_empty() && !users.is_empty() {
        plan.notes.push(format!(
            "This cluster's registry does not have the source's schemas with the ids {}. Neither their subjects nor a sample \
             of the records connects them with the restored topics.",
            listed(&faults.iter().map(|it| it.0.id).collect())
        ));
    }
    plan.obstacles.extend(obstacles);
    plan.missing.extend(missing);
    Ok(())
}

/// The id, the name and the contents of the source's registry topic.
async fn read_source(
    backup: Option<&Backup>,
) -> Result<Option<(TopicId, String, Registry)>, Error> {
    let Some(Backup { archive, base, .. }) = backup else {
        return Ok(None);
    };
    let action = "read the schemas in the backup";
    let root = archive.root(base.time).await.context_at(archive, action)?;
    let entry = root.topics.iter().find(|it| it.is_registry);
    let Some(entry) = entry.or_else(|| {
        root.topics
            .iter()
            .find(|it| it.name == DEFAULT_REGISTRY_TOPIC)
    }) else {
        return Ok(None);
    };
    let topic = match base.topic(entry.id) {
        Some(topic) => Some(topic.clone()),
        None => archive
            .load(&root, |it| it.id == entry.id)
            .await
            .context_at(archive, action)?
            .topics
            .pop(),
    };
    let topic = topic
        .ok_or("their topic is missing")
        .context_at(archive, action)?;
    let registry = Registry::of_backup(archive, &topic)
        .await
        .context_at(archive, action)?;
    Ok(Some((topic.id, topic.name, registry)))
}

async fn users<'a>(plan: &'a Plan, inputs: &'a Inputs<'_>, is_thorough: bool) -> Vec<User<'a>> {
    let mut users = Vec::new();
    for topic in &plan.topics {
        users.push(User {
            name: &topic.name,
            source_name: &topic.source_name,
            is_finished: false,
            sample: Sample::read(&plan.source, &topic.partitions, is_thorough).await,
        });
    }
    users.extend(plan.finished.iter().filter_map(|name| {
        let source = inputs
            .backup?
            .base
            .topic(inputs.target.origin_of(name)?.topic)?;
        Some(User {
            name,
            source_name: &source.name,
            is_finished: true,
            sample: Sample::default(),
        })
    }));
    users
}

/// The sentences about the schemas that a topic lacks. The fault is `None` if it is unknown.
fn describe(
    user: &User<'_>,
    source: &Registry,
    faults: &[(&Version, Fault)],
) -> Vec<(Option<Fault>, String)> {
    let (name, sample, mut sentences) = (user.name, &user.sample, Vec::new());
    let kinds = [
        (
            Fault::Different,
            "has other schemas under them, so the records would be decoded wrongly",
        ),
        (
            Fault::Absent,
            "lacks them, so the records cannot be decoded",
        ),
    ];
    for (fault, result) in kinds {
        let versions = faults.iter().filter(|it| it.1 == fault).map(|it| it.0);
        let used = versions.clone().filter(|it| user.uses(it));
        let (mut ids, mut verb) = (BTreeSet::from_iter(used.map(|it| it.id)), "uses");
        // The unread records of a topic that uses the registry may have any id.
        if ids.is_empty()
            && fault == Fault::Different
            && !sample.is_whole
            && source.has_any(&sample.ids)
        {
            (ids, verb) = (
                versions.map(|it| it.id).collect(),
                "is too large to check, and may use",
            );
        }
        if !ids.is_empty() {
            let text = format!(
                "The topic {name} {verb} the schema ids {}. This cluster's registry {result}.",
                listed(&ids)
            );
            sentences.push((Some(fault), text));
        }
    }
    if let Some(error) = &sample.failure {
        let text = format!(
            "It is unknown whether the topic {name} uses schemas that this cluster's registry does not have. {}.",
            error.to_string().trim_end_matches('.')
        );
        sentences.push((None, text));
    }
    sentences
}

fn listed(ids: &BTreeSet<i32>) -> String {
    abridged(ids, SHOWN_IDS)
}
