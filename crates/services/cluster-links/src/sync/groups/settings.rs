//! Copies the settings of groups, such as `share.isolation.level`.
//!
//! The link stores nothing about them. So it removes only a value that it has seen at the source since its start, and reports
//! any other that only this cluster has.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{
    AlterConfig, ClientError, ConfigEntry, ConfigResource, ErrorCode, admin::groups::GroupFilter,
};
use ottla_types::text::{Escaped, counted};
use tracing::info;

use super::{GROUPS_PER_STEP, Sides, Topics};
use crate::{Context as _, Failure, Remark, Subject, sync::source::metadata_version};

/// The version of Metadata in Kafka 4.0, the first release whose groups have settings.
const WITH_GROUP_SETTINGS: i16 = 13;

type Values = BTreeMap<String, String>;

/// The results of earlier comparisons.
#[derive(Default)]
pub(crate) struct Seen {
    /// The source's settings, by group.
    values: BTreeMap<String, Values>,
    /// The groups whose settings the source has refused. They are not asked for again, since it logs each refusal.
    pub(crate) denied: BTreeSet<String>,
}

/// Copies the settings of the source's groups `ids`.
pub(crate) async fn sync(
    sides: &Sides<'_>,
    mut ids: BTreeSet<String>,
    topics: &Topics,
    seen: &mut Seen,
) -> Result<Vec<Remark>, Failure> {
    let (source, target, action) = (sides.source, sides.target, "copy the settings of groups");
    // A group without members and offsets is no longer listed once its last setting is removed.
    ids.extend(seen.values.keys().cloned());
    if ids.is_empty()
        || metadata_version(source).await.context_at(source, action)? < WITH_GROUP_SETTINGS
    {
        return Ok(Vec::new());
    }
    retain_followed(sides, &mut ids, topics).await?;
    seen.denied.retain(|it| ids.contains(it));
    let asked = ids.difference(&seen.denied);
    let all = Vec::from_iter(asked.map(|it| ConfigResource::new(ConfigResource::GROUP, it)));
    let mut remarks = Vec::new();
    for batch in all.chunks(GROUPS_PER_STEP) {
        let (theirs, ours) = tokio::join!(
            source.describe_each_config(batch, false),
            target.describe_each_config(batch, false)
        );
        for (group, (theirs, ours)) in batch.iter().zip(theirs.into_iter().zip(ours)) {
            let id = group.name.clone();
            match theirs {
                Err(error) if error.code() == Some(ErrorCode::GROUP_AUTHORIZATION_FAILED) => {
                    seen.denied.insert(id);
                }
                Err(error) if is_refusal(&error) => {
                    let text =
                        format!("The source does not show the settings of the group {id}: {error}");
                    remarks.push(Remark::blind_spot(Subject::Group(id), text));
                }
                theirs => {
                    let theirs = own(group, theirs.context_at(source, action)?);
                    let ours = own(group, ours.context_at(target, action)?);
                    let notes = follow(sides, group, (&theirs, &ours), seen.values.get(&id)).await;
                    remarks.extend(notes.context_at(target, action)?);
                    seen.values.remove(&id);
                    seen.values
                        .extend((!theirs.is_empty()).then_some((id, theirs)));
                }
            }
        }
    }
    if !seen.denied.is_empty() {
        let count = counted(seen.denied.len(), "group");
        let text = format!(
            "Any settings of {count} are not copied: the user needs DescribeConfigs on the groups."
        );
        remarks.push(Remark::blind_spot(Subject::Link, text));
    }
    Ok(remarks)
}

/// Removes the groups that belong to this cluster: those that have moved here, and those that only share a name with the source's.
async fn retain_followed(
    sides: &Sides<'_>,
    ids: &mut BTreeSet<String>,
    topics: &Topics,
) -> Result<(), Failure> {
    let here = sides.target.list_groups(&GroupFilter::default()).await;
    let here = here.context_at(sides.target, "list the groups")?;
    let records = sides.store.read();
    let copied = BTreeSet::from_iter(topics.values().flat_map(|it| records.groups(&it.run)));
    let stopped = records
        .bindings()
        .filter(|it| records.fork(&it.1.run).is_some());
    let own = here
        .iter()
        .map(|it| &*it.id)
        .filter(|it| !copied.contains(it));
    for id in own.chain(stopped.flat_map(|it| records.groups(&it.1.run))) {
        ids.remove(id);
    }
    Ok(())
}

fn own(group: &ConfigResource, entries: Vec<ConfigEntry>) -> Values {
    let own = entries.into_iter().filter(|it| it.is_set_on(group));
    own.filter_map(|it| Some((it.name, it.value?))).collect()
}

fn is_refusal(error: &ClientError) -> bool {
    error.code().is_some() && !error.is_retriable()
}

/// Changes one group, and returns a note for each difference that remains.
async fn follow(
    sides: &Sides<'_>,
    group: &ConfigResource,
    (theirs, ours): (&Values, &Values),
    earlier: Option<&Values>,
) -> Result<Vec<Remark>, ClientError> {
    let (id, mut notes) = (&group.name, Vec::new());
    let different = theirs.iter().filter(|it| ours.get(it.0) != Some(it.1));
    let mut changes = Vec::from_iter(different.map(|(key, value)| AlterConfig::set(key, value)));
    for (key, value) in ours.iter().filter(|it| !theirs.contains_key(it.0)) {
        match earlier.and_then(|it| it.get(key)) == Some(value) {
            true => changes.push(AlterConfig::delete(key)),
            false => notes.push(format!(
                "The group {id} has {key}={value} here, but not at the source."
            )),
        }
    }
    // Some values are valid only together, but one refused value fails all changes of a request.
    let is_done = changes.len() > 1 && sides.target.alter_configs(group, &changes).await.is_ok();
    for change in &changes {
        let result = match is_done {
            true => Ok(()),
            false => {
                sides
                    .target
                    .alter_configs(group, std::slice::from_ref(change))
                    .await
            }
        };
        let key = Escaped(&change.name);
        match result {
            Ok(()) => info!(
                "The setting {key} of the group {} has followed a link's source.",
                Escaped(id)
            ),
            Err(error) if is_refusal(&error) => notes.push(format!(
                "The setting {key} of the group {id} is not copied: {error}"
            )),
            Err(error) => return Err(error),
        }
    }
    Ok(notes
        .iter()
        .map(|it| Remark::note(Subject::Group(id.clone()), it))
        .collect())
}
