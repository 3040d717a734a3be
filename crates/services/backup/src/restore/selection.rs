//! Decides which topics of the bucket a restore takes.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::{
    TopicId,
    text::{Escaped, joined},
};

use super::{
    Options,
    choice::{Backup, Chooser},
    target::Target,
};
use crate::{Error, state::Topic};

/// A topic of the source.
#[derive(Debug)]
pub(super) struct Selected<'b> {
    pub(super) name: String,
    pub(super) id: TopicId,
    /// The topic's entry in the backup, if it has one.
    pub(super) listed: Option<&'b Topic>,
    /// Whether the topic was created after the restore point, so that the entry is from the next one.
    pub(super) is_new: bool,
}

/// A value of `--topic`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Wanted<'a> {
    pub(super) name: &'a str,
    id: Option<&'a str>,
}

impl Wanted<'_> {
    pub(super) fn is(self, name: &str, id: TopicId) -> bool {
        self.name == name && self.id.is_none_or(|it| it == id.to_string())
    }
}

/// The name and the id in `NAME[:ID]`.
pub(super) fn split(wanted: &str) -> (&str, Option<&str>) {
    wanted
        .split_once(':')
        .map_or((wanted, None), |(name, id)| (name, Some(id)))
}

/// The topics that the options name.
pub(super) fn wanted(options: &Options) -> impl Iterator<Item = Wanted<'_>> {
    let all = options.topics.iter().map(|it| split(it));
    let all = all.filter(|(name, _)| options.excluded.iter().all(|it| it != name));
    all.map(|(name, id)| Wanted { name, id })
}

/// Whether the options select a topic of the source with this name.
pub(super) fn has_name(options: &Options, name: &str) -> bool {
    match options.topics.is_empty() {
        true => options.excluded.iter().all(|it| it != name),
        false => wanted(options).any(|it| it.name == name),
    }
}

/// Fails if the options cannot select any topics.
pub(super) fn check(options: &Options) -> Result<(), Error> {
    if options.new_name.is_some() && options.topics.len() != 1 {
        return Err(Error::new("--as needs exactly one --topic."));
    }
    let mut ids = BTreeMap::new();
    match wanted(options).find(|it| ids.insert(it.name, it.id).is_some_and(|id| id != it.id)) {
        Some(topic) => Err(Error::new(format!(
            "The topic {} is named twice.",
            Escaped(topic.name)
        ))),
        None => Ok(()),
    }
}

/// The topics to restore, in the order of their names. Those of the `stored` topics that are passed over get a note.
pub(super) async fn select<'b>(
    (chooser, backup): (&mut Chooser<'_>, Option<&'b Backup>),
    stored: &[(String, TopicId)],
    target: &Target,
    options: &Options,
    notes: &mut Vec<String>,
) -> Result<Vec<Selected<'b>>, Error> {
    let mut selected = BTreeMap::new();
    let base = backup.into_iter().flat_map(|it| &it.base.topics);
    let next = backup
        .into_iter()
        .flat_map(|it| &it.next)
        .flat_map(|it| &it.topics);
    for (topic, is_new) in base.map(|it| (it, false)).chain(next.map(|it| (it, true))) {
        let (name, id, listed) = (topic.name.clone(), topic.id, Some(topic));
        if selected.contains_key(&*name) {
            continue;
        }
        // Neither the restore point nor the newest backup has the ACLs of such a topic.
        if is_new && backup.is_some_and(|it| it.newest.topic(id).is_none()) {
            notes.push(format!("The topic {name} was created after this backup, and deleted later. --topic {name}:{id} restores it."));
        } else {
            selected.insert(
                &*topic.name,
                Selected {
                    name,
                    id,
                    listed,
                    is_new,
                },
            );
        }
    }
    let is_everything = options.topics.is_empty();
    // The objects that the target itself uploads are no source, unless a topic is copied under a new name.
    let is_targets = |id| is_everything && target.has_id(id) || target.is_result(id, options);
    let stored = Vec::from_iter(stored.iter().filter(|it| !is_targets(it.1)));
    let all = stored.iter().filter(|_| is_everything && backup.is_none());
    for topic in wanted(options).chain(all.map(|(name, _)| Wanted { name, id: None })) {
        if !selected.contains_key(topic.name) {
            let found = unlisted(topic, &stored);
            let id = found.as_ref().ok().map(|it| it.id.to_string());
            chooser
                .check_unlisted(Wanted {
                    id: id.as_deref().or(topic.id),
                    ..topic
                })
                .await?;
            selected.insert(topic.name, found?);
        }
    }
    let mut known = BTreeSet::from_iter(selected.values().map(|it| it.id));
    known.extend(
        backup
            .into_iter()
            .flat_map(|it| &it.newest.topics)
            .map(|it| it.id),
    );
    let others = stored.iter().filter(|it| !known.contains(&it.1));
    notes.extend(others.map(|(name, id)| {
        format!(
            "The bucket also has segments of a topic {name} that was deleted, is newer than the backup, or belongs to another \
             cluster. --topic {name}:{id} restores it."
        )
    }));
    Ok(selected.into_values().collect())
}

fn unlisted<'b>(topic: Wanted<'_>, stored: &[&(String, TopicId)]) -> Result<Selected<'b>, Error> {
    let found = Vec::from_iter(stored.iter().filter(|it| topic.is(&it.0, it.1)));
    match found[..] {
        [(name, id)] => Ok(Selected {
            name: name.clone(),
            id: *id,
            listed: None,
            is_new: false,
        }),
        [] => Err(Error::new(format!(
            "The bucket has no topic {}.",
            Escaped(topic.name)
        ))),
        _ => Err(Error::new(format!(
            "The bucket has several topics of one name. Choose one of {}, or use --exclude.",
            Escaped(joined(
                found
                    .iter()
                    .map(|(name, id)| format!("--topic {name}:{id}"))
            ))
        ))),
    }
}
