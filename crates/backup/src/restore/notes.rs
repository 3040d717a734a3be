//! The notes of a plan about what the backup does not know of a topic, and about a new name.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::text::joined;

use super::choice::Backup;
use crate::{
    state::{Partition, Topic},
    utc,
};

/// `listed` is the topic's entry in the backup.
pub(super) fn of_topic(listed: Option<(&Topic, &Backup)>) -> Vec<String> {
    let Some((topic, backup)) = listed else {
        return vec![
            "No backup lists this topic. Unknown: its settings, replication factor, ACLs and group offsets, its log ends, \
             and partitions after the last one with a segment (see --partitions). If the topic or records of it were \
             deleted and are still in the bucket, they come back."
                .to_owned(),
        ];
    };
    let mut notes = Vec::new();
    if backup.newest.topic(topic.id).is_none() {
        notes.push("This topic has been deleted, and comes back.".to_owned());
    }
    let time = backup.state_of(topic.id).time;
    match &topic.settings {
        None => notes.push("Its settings could never be read, and are unknown.".to_owned()),
        Some(settings) => {
            if settings.read_at < time {
                notes.push(format!(
                    "Its settings are older, from {}.",
                    utc(settings.read_at)
                ));
            }
            if topic.is_unprotected() {
                let text = match settings.value.is_tiered() {
                    true => {
                        "It had remote.log.copy.disable=true, so the bucket has none of its records since that was set."
                    }
                    false => {
                        "It was neither tiered nor compacted, so the backup has none of its records."
                    }
                };
                notes.push(text.to_owned());
            }
        }
    }
    for (index, partition) in topic.partitions.iter().enumerate() {
        let bounds = partition.bounds.as_ref().map(|it| it.read_at);
        match (bounds, partition.set.as_ref().map(|it| it.read_at)) {
            (None, _) => notes.push(format!(
                "The log start and end of partition {index} are unknown."
            )),
            (Some(older), _) | (_, Some(older)) if older < time => {
                notes.push(format!(
                    "The backup of partition {index} is older, from {}.",
                    utc(older)
                ));
            }
            _ => {}
        }
    }
    notes.extend(changes(topic, backup).unwrap_or_default());
    notes
}

/// The notes for a topic that gets the new `name`, from which its schema validation derives other subjects.
pub(super) fn of_new_name(name: &str, settings: &BTreeMap<String, String>) -> Vec<String> {
    let value = |key: &str| settings.get(key).map_or("", |it| it.trim());
    let notes = ["key", "value"].into_iter().filter_map(|part| {
        let strategy = value(&format!("confluent.{part}.subject.name.strategy"));
        let suffix = match strategy.rsplit('.').next() {
            Some("RecordNameStrategy") => return None,
            Some("TopicRecordNameStrategy") => "RECORD_NAME",
            _ => part,
        };
        let keys = [format!("confluent.{part}.schema.validation"), format!("ottla.{part}.schema.data.validation")];
        let enabled = keys.iter().filter(|it| value(it).eq_ignore_ascii_case("true"));
        let options = String::from_iter(enabled.map(|it| format!(" --config {it}=false")));
        (!options.is_empty()).then(|| format!(
            "It keeps its schema validation, and refuses a new {part} unless its schema is registered under the subject \
             {name}-{suffix}. Register the schemas there, or add{options}."
        ))
    });
    notes.collect()
}

/// The notes about changes between the last state before the point in time and the one that is restored.
fn changes(topic: &Topic, backup: &Backup) -> Option<Vec<String>> {
    let state = backup.before.as_ref()?;
    let (before, time, mut notes) = (state.topic(topic.id)?, utc(state.time), Vec::new());
    if let Some((old, new)) = before.settings.as_ref().zip(topic.settings.as_ref()) {
        let (old, new) = (&old.value, &new.value);
        let keys = old.own.keys().chain(new.own.keys());
        let keys = BTreeSet::from_iter(keys.filter(|it| old.get(it) != new.get(it)));
        if !keys.is_empty() {
            notes.push(format!(
                "These settings changed after {time}, and get their later values unless --config names them: {}.",
                joined(keys)
            ));
        }
    }
    let start = |it: &Partition| it.bounds.as_ref().map(|it| it.value.start);
    let mut pairs = before.partitions.iter().zip(&topic.partitions);
    if pairs.any(|(old, new)| old.set.is_some() && (new.set.is_none() || start(old) < start(new))) {
        notes.push(format!(
            "The backup of {time} has records that the next one lacks. --backup {}/{} restores the topic and its ACLs as of then.",
            backup.archive.id, state.time
        ));
    }
    Some(notes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{self, full_state, map};

    #[test]
    fn a_new_name_gets_a_note_if_validation_depends_on_it() {
        let on = ("ottla.value.schema.data.validation", "true");
        let notes = of_new_name("new", &map(&[on])).concat();
        assert!(
            notes.contains("new-value") && notes.contains(on.0) && !notes.contains("new-key"),
            "{notes}"
        );
        let by_record = (
            "confluent.value.subject.name.strategy",
            "io.confluent.kafka.serializers.subject.RecordNameStrategy",
        );
        for settings in [map(&[on, by_record]), map(&[(on.0, "false")])] {
            assert!(of_new_name("new", &settings).is_empty());
        }
    }

    #[test]
    fn a_change_of_the_policy_after_the_point_in_time_names_the_backup_with_the_records() {
        let mut base = full_state();
        let topic = &mut base.topics[0];
        topic.settings.as_mut().unwrap().value.own = map(&[("cleanup.policy", "delete")]);
        (topic.is_copied, topic.partitions[0].set) = (false, None);
        let backup = Backup {
            archive: testing::archive("c", 1).1,
            times: Vec::new(),
            newest: base.clone(),
            base,
            earlier: Some(full_state()),
            before: Some(full_state()),
        };
        let notes = of_topic(Some((&backup.base.topics[0], &backup))).concat();
        let option = format!("--backup {}/1000", backup.archive.id);
        for text in ["neither tiered", ": cleanup.policy.", &option] {
            assert!(notes.contains(text), "{notes}");
        }
    }
}
