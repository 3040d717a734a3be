//! Decides which topics of the bucket a restore takes.

use ottla_types::{
    TopicId,
    text::{Escaped, joined},
};

use super::{Options, choice::Backup, inventory::Inventory, target::Target};
use crate::{Error, state::Topic};

/// A topic of the source.
#[derive(Debug)]
pub(super) struct Selected<'b> {
    pub(super) name: String,
    pub(super) id: TopicId,
    /// Its entry in the backup, if it has one.
    pub(super) listed: Option<&'b Topic>,
}

/// The name and the id in `NAME[:ID]`.
pub(super) fn split(wanted: &str) -> (&str, Option<&str>) {
    wanted
        .split_once(':')
        .map_or((wanted, None), |(name, id)| (name, Some(id)))
}

pub(super) fn is_listed(topic: &Topic, (name, id): (&str, Option<&str>)) -> bool {
    topic.name == name && id.is_none_or(|id| id == topic.id.to_string())
}

/// The topics to restore. Topics of the bucket that are passed over get a note.
pub(super) fn select<'b>(
    inventory: &Inventory,
    backup: Option<&'b Backup>,
    target: &Target,
    options: &Options,
    notes: &mut Vec<String>,
) -> Result<Vec<Selected<'b>>, Error> {
    let listed = Vec::from_iter(backup.into_iter().flat_map(Backup::topics));
    let mut wanted = Vec::from_iter(options.topics.iter().map(|it| split(it)));
    let is_everything = wanted.is_empty();
    // The objects that the target itself uploads are no source, unless a topic is copied under a new name.
    let is_targets =
        |id: &TopicId| is_everything && target.has_id(*id) || target.is_result(*id, options);
    let stored = Vec::from_iter(inventory.topics.iter().filter(|it| !is_targets(it.0)));
    match backup {
        Some(_) if is_everything => wanted.extend(listed.iter().map(|it| (&*it.name, None))),
        None if is_everything => wanted.extend(stored.iter().map(|it| (&*it.1.name, None))),
        _ => {}
    }
    let is_excluded = |name: &str| options.excluded.iter().any(|it| it == name);
    wanted.retain(|it| !is_excluded(it.0));
    wanted.sort_unstable();
    wanted.dedup();
    if let Some(pair) = wanted.windows(2).find(|it| it[0].0 == it[1].0) {
        let name = Escaped(pair[0].0);
        return Err(Error(format!("The topic {name} is named twice.")));
    }
    let mut selected = Vec::new();
    for (name, id) in wanted {
        let listed = listed.iter().copied().find(|it| is_listed(it, (name, id)));
        let ids = stored
            .iter()
            .filter(|it| *it.1.name == *name)
            .map(|it| *it.0);
        let ids = Vec::from_iter(ids.filter(|it| id.is_none_or(|id| id == it.to_string())));
        let id = match (listed, &ids[..]) {
            (Some(topic), _) => topic.id,
            (None, [only]) => *only,
            (None, []) => {
                let name = Escaped(name);
                return Err(Error(format!("The bucket has no topic {name}.")));
            }
            (None, _) => {
                let choices = ids.iter().map(|id| format!("--topic {name}:{id}"));
                return Err(Error(format!(
                    "The bucket has several topics of one name. Choose one of {}, or use --exclude.",
                    Escaped(joined(choices))
                )));
            }
        };
        let name = name.to_owned();
        selected.push(Selected { name, id, listed });
    }
    for (id, topic) in stored {
        let name = &*topic.name;
        let is_relevant = is_everything || selected.iter().any(|it| it.name == name);
        if is_relevant && !is_excluded(name) && selected.iter().all(|it| it.id != *id) {
            let owner = match target.has_id(*id) {
                true => "They belong to this cluster's topic",
                false => {
                    "That topic was deleted, is newer than the backup, or belongs to another cluster"
                }
            };
            notes.push(format!(
                "The bucket also has segments of {name} with the id {id}, which are not restored. {owner}. \
                 --topic {name}:{id} restores it."
            ));
        }
    }
    Ok(selected)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        restore::inventory::StoredTopic,
        testing::{self, full_state, id},
    };

    fn inventory(topics: &[(&str, u8)]) -> Inventory {
        let mut inventory = Inventory::default();
        for (name, number) in topics {
            let (name, partitions) = ((*name).into(), Default::default());
            let topic = StoredTopic { name, partitions };
            inventory.topics.insert(id(*number), topic);
        }
        inventory
    }

    #[test]
    fn a_topic_that_the_backup_does_not_list_is_announced_and_not_restored() {
        let backup = Backup {
            archive: testing::archive("c", 1).1,
            newest: full_state(),
            base: full_state(),
            times: Vec::new(),
            earlier: None,
            before: None,
        };
        let inventory = inventory(&[("prices", 2), ("deleted", 3)]);
        let (target, options, mut notes) = (Target::default(), Options::default(), Vec::new());
        let selected = select(&inventory, Some(&backup), &target, &options, &mut notes).unwrap();
        assert_eq!(Vec::from_iter(selected.iter().map(|it| it.id)), [id(1)]);
        assert!(notes[0].contains(&format!("--topic prices:{}", id(2))));
        assert!(notes[1].contains(&format!("--topic deleted:{}", id(3))));
    }

    #[test]
    fn without_a_backup_two_topics_of_one_name_need_a_choice() {
        let inventory = inventory(&[("orders", 1), ("orders", 2)]);
        let select = |topics: &[String]| {
            let options = Options {
                topics: topics.to_vec(),
                ..Options::default()
            };
            let target = Target::default();
            select(&inventory, None, &target, &options, &mut Vec::new()).map(|it| it[0].id)
        };
        assert!(select(&[]).is_err());
        assert!(select(&["orders".to_owned()]).is_err());
        assert!(select(&["other".to_owned()]).is_err());
        assert_eq!(select(&[format!("orders:{}", id(2))]), Ok(id(2)));
    }
}
