//! The notes of a plan about what the backup does not know of a topic, and about a new name.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::text::joined;

use super::choice::Backup;
use crate::{state::Topic, utc};

/// The notes about a topic. `listed` is its entry in the backup.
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
        notes.push(match backup.is_followed(topic.id) {
 true => "This topic has been deleted, and comes back.".to_owned(),
 false => "This topic has been deleted, and comes back as its last backup has it. Later records are unknown.".to_owned(),
});
    }
    let time = backup.base.time;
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
                        "It was neither tiered nor compacted, so the backup has none of its records (see ottla.backup.all.topics)."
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
    notes.extend(changes(topic, backup));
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

/// The note about settings that changed between the restore point and the next backup.
fn changes(topic: &Topic, backup: &Backup) -> Option<String> {
    let next = backup.next.as_ref()?.topic(topic.id)?;
    let (old, new) = (
        &topic.settings.as_ref()?.value,
        &next.settings.as_ref()?.value,
    );
    let keys = old.own.keys().chain(new.own.keys());
    let keys = BTreeSet::from_iter(keys.filter(|it| old.get(it) != new.get(it)));
    (!keys.is_empty()).then(|| {
        format!(
            "These settings changed before the next backup, and get their earlier values: {}.",
            joined(keys)
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::map;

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
}
