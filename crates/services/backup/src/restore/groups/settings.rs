//! Restores the settings of groups, such as the isolation level of a share group. A value that the target has stays.

use std::collections::BTreeSet;

use ottla_client::{Admin, AlterConfig, ConfigResource};
use ottla_types::text::{Quoted, joined};

use crate::{
    Context, Error,
    restore::{
        Plan,
        effects::{Inputs, noted},
        origin::{Fact, Map},
        steps::{Step, Steps},
    },
    state::{GroupSettings, State, Version},
};

const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

fn resource(group: &str) -> ConfigResource {
    ConfigResource::new(ConfigResource::GROUP, group)
}

fn changes(settings: &Map) -> Vec<AlterConfig> {
    settings
        .iter()
        .map(|(key, value)| AlterConfig::set(key, value))
        .collect()
}

/// The groups with offsets in a topic that this run is the first to restore with its groups.
fn readers<'s>(plan: &Plan, inputs: &Inputs<'_>, state: &'s State) -> BTreeSet<&'s str> {
    let is_new = |name| {
        inputs
            .target
            .origin_of(name)
            .is_none_or(|it| it.has(Fact::NoGroups))
    };
    let topics = BTreeSet::from_iter(
        plan.topics
            .iter()
            .filter(|it| is_new(&it.name))
            .map(|it| it.origin.topic),
    );
    let groups = state.groups.iter().filter(|group| {
        group
            .offsets
            .value
            .iter()
            .any(|it| topics.contains(&it.topic))
    });
    groups.map(|it| &*it.id).collect()
}

/// Whether the target uses the group apart from this restore, so that a setting which it lacks may have been removed on purpose.
fn is_established(plan: &Plan, inputs: &Inputs<'_>, group: &str) -> bool {
    let is_other = |topic: &str| plan.topics.iter().all(|it| it.name != topic);
    let existing = inputs.groups.0.get(group);
    existing.is_some_and(|it| plan.is_own_backup || it.offsets.keys().any(|it| is_other(&it.topic)))
}

pub(super) async fn plan(plan: &mut Plan, inputs: &Inputs<'_>, state: &State) -> Result<(), Error> {
    let (readers, is_whole) = (readers(plan, inputs, state), inputs.whole().is_some());
    let Some(part) = &state.group_settings else {
        let text = "The backup has no settings of groups, such as share.isolation.level and the dead-letter topic. Set them \
                    before the consumers start.";
        let sentences = if state.version == Version::V1 {
            &mut plan.notes
        } else {
            &mut plan.missing
        };
        sentences.extend((!readers.is_empty()).then(|| text.to_owned()));
        return Ok(());
    };
    let stored = noted(part, "settings of groups", state.time, &mut plan.notes);
    let stored = Vec::from_iter(
        stored
            .iter()
            .filter(|it| is_whole || readers.contains(&**it.0)),
    );
    if is_whole && !stored.is_empty() {
        plan.effects.steps.due.push(Step::GroupSettings);
    }
    let resources = Vec::from_iter(stored.iter().map(|it| resource(it.0)));
    let described = inputs
        .admin
        .describe_configs(&resources)
        .await
        .context_at(inputs.admin, "read the settings of the groups")?;
    for ((group, settings), (resource, entries)) in stored.into_iter().zip(described) {
        let is_done = is_whole && plan.effects.steps.has_item(Step::GroupSettings, group);
        let is_settled = is_done || is_established(plan, inputs, group);
        let (mut new, mut left_out) = (Map::new(), Vec::new());
        for (key, value) in settings {
            let entry = entries.iter().find(|it| it.name == *key);
            if !is_settled && entry.is_none_or(|it| !it.is_set_on(&resource)) {
                new.insert(key.clone(), value.clone());
            } else if entry.and_then(|it| it.value.as_ref()) != Some(value) {
                left_out.push(format!("{key}={value}"));
            }
        }
        if !left_out.is_empty() {
            plan.notes.push(format!(
                "The group {} keeps its present settings. The backup has {}.",
                Quoted(group),
                joined(left_out)
            ));
        }
        if !new.is_empty() {
            check(plan, inputs, group, &new).await;
            plan.effects.group_settings.insert(group.clone(), new);
        }
    }
    Ok(())
}

async fn check(plan: &mut Plan, inputs: &Inputs<'_>, group: &str, settings: &Map) {
    let id = Quoted(group);
    if let Err(error) = inputs
        .admin
        .validate_configs(&resource(group), &changes(settings))
        .await
    {
        plan.obstacles.push(format!(
            "The group {id} cannot get its settings: {error} Give it a valid value with `ottla configs`, or use --no-groups."
        ));
    }
    if let Some(topic) = settings.get(DEAD_LETTER_TOPIC).filter(|it| !it.is_empty())
        && !plan.finished.contains(topic)
        && plan.topics.iter().all(|it| it.name != *topic)
    {
        plan.notes.push(format!(
            "The group {id} sends its dead letters to {}, which is not part of this restore.",
            Quoted(topic)
        ));
    }
}

pub(in crate::restore) async fn set_settings(
    admin: &Admin,
    groups: &GroupSettings,
    steps: &Steps,
) -> Result<(), Error> {
    for (group, settings) in groups {
        let altered = admin
            .alter_configs(&resource(group), &changes(settings))
            .await;
        altered.context_at(
            admin,
            format_args!("change the settings of the group {}", Quoted(group)),
        )?;
        steps.finish_item(admin, Step::GroupSettings, group).await?;
    }
    let items = Vec::from_iter(groups.keys().cloned());
    steps.finish(admin, Step::GroupSettings, &items).await
}
