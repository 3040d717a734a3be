//! Checks that the target's registry has the schemas of the restored records, under the same ids.
//!
//! A schema belongs to a topic if its subject is named after the topic, or if a sample of the records has its id.

mod registry;

use std::collections::BTreeSet;

use ottla_records::{AnyBatch, Decompressor, any_batches};
use ottla_tiering::StoreError;
use ottla_types::{TopicId, system_topics::DEFAULT_REGISTRY_TOPIC, text::abridged};

pub(super) use self::registry::Registry;
use self::registry::{Fault, Version};
use super::{
    Plan, Source,
    batches::{BlockReader, Piece},
    choice::Backup,
    effects::Inputs,
    partition::PartitionPlan,
};
use crate::{Context, Error, archive::corrupt};

/// The number of partitions in a sample, which has the start of the first and the last object of each.
const SAMPLED_PARTITIONS: usize = 4;
/// The most ids in one sentence.
const SHOWN_IDS: usize = 20;

/// A restored topic.
struct User<'a> {
    name: &'a str,
    source_name: &'a str,
    /// The numbers in the sample that look like schema ids.
    ids: BTreeSet<i32>,
    /// The reason why a part of the sample could not be read.
    failure: Option<Error>,
}

impl User<'_> {
    fn uses(&self, version: &Version) -> bool {
        let suffix = version
            .subject
            .strip_prefix(self.source_name)
            .and_then(|it| it.strip_prefix('-'));
        // The suffix is `key`, `value` or the name of a record type.
        suffix.is_some_and(|it| !it.contains('-'))
            || version.context.is_empty() && self.ids.contains(&version.id)
    }
}

/// Reports the schemas that the restored records would lack. Returns the highest id of the source's registry, if it was read.
pub(super) async fn check(plan: &mut Plan, inputs: &Inputs<'_>) -> i32 {
    let mut highest_id = 0;
    if let Err(error) = compare(plan, inputs, &mut highest_id).await {
        let users = users(plan, inputs).await;
        let has_ids = users
            .iter()
            .any(|it| !it.ids.is_empty() || it.failure.is_some());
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
        let remedy = format!(
            "Restore the source's schemas with --topic {source_name} --as NEW_NAME, and give the consumers an \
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
    let mut users = users(plan, inputs).await;
    users.retain(|it| it.source_name != source_name);
    let sentences = Vec::from_iter(users.iter().flat_map(|it| describe(it, &faults)));
    if sentences.is_empty() && !users.is_empty() {
        plan.notes.push(format!(
            "This cluster's registry does not have the source's schemas with the ids {}. Neither their subjects nor a sample \
             of the records connects them with the restored topics.",
            listed(&faults.iter().map(|it| it.0.id).collect())
        ));
    }
    plan.missing
        .extend(sentences.iter().map(|it| format!("{it} {remedy}")));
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

async fn users<'a>(plan: &'a Plan, inputs: &'a Inputs<'_>) -> Vec<User<'a>> {
    let mut users = Vec::new();
    for topic in &plan.topics {
        let (ids, failure) = sample(&plan.source, &topic.partitions).await;
        users.push(User {
            name: &topic.name,
            source_name: &topic.source_name,
            ids,
            failure,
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
            ids: BTreeSet::new(),
            failure: None,
        })
    }));
    users
}

/// The schema ids in a sample of the records, and the reason why a part of it could not be read.
async fn sample(source: &Source, partitions: &[PartitionPlan]) -> (BTreeSet<i32>, Option<Error>) {
    let (mut ids, mut failure) = (BTreeSet::new(), None);
    let pieces = partitions
        .iter()
        .filter_map(|it| it.pieces.split_first())
        .take(SAMPLED_PARTITIONS);
    for piece in
        Vec::from_iter(pieces.flat_map(|(first, rest)| rest.last().into_iter().chain([first])))
    {
        if let Err(error) = add_ids(source, piece, &mut ids).await {
            failure = Some(piece.unreadable(&error));
        }
    }
    (ids, failure)
}

/// Adds the schema ids of the first block of `piece` that has a record.
async fn add_ids(
    source: &Source,
    piece: &Piece,
    ids: &mut BTreeSet<i32>,
) -> Result<(), StoreError> {
    let (mut reader, mut decompressor) = (BlockReader::new(source, piece), Decompressor::new());
    let mut has_records = false;
    while !has_records && let Some(block) = reader.next().await? {
        for batch in any_batches(&block) {
            let batch = batch.map_err(corrupt)?;
            if matches!(batch, AnyBatch::V2(it) if it.is_control()) {
                continue;
            }
            for record in batch.records(&mut decompressor).map_err(corrupt)? {
                let record = record.map_err(corrupt)?;
                if piece.offsets.contains(&record.offset.0) {
                    ids.extend([record.key, record.value].into_iter().filter_map(schema_id));
                    has_records = true;
                }
            }
        }
    }
    Ok(())
}

/// The id in the prefix of a key or value.
fn schema_id(data: Option<&[u8]>) -> Option<i32> {
    let id = data?.strip_prefix(&[0])?.first_chunk()?;
    Some(i32::from_be_bytes(*id)).filter(|it| *it > 0)
}

fn describe(user: &User<'_>, faults: &[(&Version, Fault)]) -> Vec<String> {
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
    let sentences = kinds.iter().filter_map(|(fault, result)| {
        let ids = BTreeSet::from_iter(
            faults
                .iter()
                .filter(|it| it.1 == *fault && user.uses(it.0))
                .map(|it| it.0.id),
        );
        (!ids.is_empty()).then(|| {
            format!(
                "The topic {} uses the schema ids {}. This cluster's registry {result}.",
                user.name,
                listed(&ids)
            )
        })
    });
    let unknown = user.failure.iter().map(|error| {
        format!(
            "It is unknown whether the topic {} uses schemas that this cluster's registry does not have. {}.",
            user.name,
            error.to_string().trim_end_matches('.')
        )
    });
    sentences.chain(unknown).collect()
}

fn listed(ids: &BTreeSet<i32>) -> String {
    abridged(ids, SHOWN_IDS)
}
