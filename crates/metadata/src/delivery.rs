//! The waiting topics in an image, and the conditions on them and their targets.

use std::{collections::BTreeMap, sync::Arc};

use ottla_types::{
    Saturate,
    delivery::{Delays, PAUSED, TARGET, is_paused},
    repartition::{self, Role, is_work_topic},
    text::{Escaped, counted},
};

use crate::{Image, state::ConfigKind, system_topics};

/// The waiting topics of each target.
pub type Targets = BTreeMap<Arc<str>, Vec<Arc<str>>>;

/// The delays of `topic`, if it is a waiting topic.
#[must_use]
pub fn delays(image: &Image, topic: &str) -> Option<Delays> {
    let own = image.configs().topic(topic)?;
    Delays::of(|key| own.get(key).map(String::as_str))
}

/// Whether the setting of `topic` holds its records back.
#[must_use]
pub fn is_topic_paused(image: &Image, topic: &str) -> bool {
    is_paused(image.configs().value(ConfigKind::TOPIC, topic, PAUSED))
}

/// All targets, including those that do not exist. The time is linear in the number of topics.
#[must_use]
pub fn targets(image: &Image) -> Targets {
    let mut targets = Targets::new();
    for (kind, name, own) in image.configs().iter() {
        if kind == ConfigKind::TOPIC
            && own.contains_key(TARGET)
            && let Some(Delays { target, .. }) = delays(image, name)
        {
            targets.entry(target).or_default().push(Arc::clone(name));
        }
    }
    targets
}

/// The reason why `target` cannot get the records of the topic `name`, which has this many `partitions`.
#[must_use]
pub fn mismatch(image: &Image, name: &str, partitions: usize, target: &str) -> Option<String> {
    let Some(found) = image.topics().by_name(target) else {
        return Some(format!(
            "The target {} of {name} does not exist. Create or undelete it.",
            Escaped(target)
        ));
    };
    let role = (image.configs()).value(ConfigKind::TOPIC, target, repartition::STATE);
    let reason = if system_topics::find(image, target).is_some() || is_work_topic(target) {
        "is a system topic".to_owned()
    } else if delays(image, target).is_some() {
        "is a waiting topic itself".to_owned()
    } else if role.and_then(Role::parse).is_some() {
        "is being repartitioned".to_owned()
    } else if found.partitions.len() != partitions {
        format!(
            "has {}, but {name} has {partitions}. Both need the same number, since a record keeps its partition",
            counted(found.partitions.len(), "partition")
        )
    } else {
        return None;
    };
    Some(format!("The target {target} of {name} {reason}."))
}

/// The number of partitions of `target`, which a new waiting topic gets unless it names a number.
#[must_use]
pub fn partitions_of(image: &Image, target: Option<&str>) -> Option<i32> {
    let topic = image.topics().by_name(target?.trim())?;
    Some(topic.partitions.len().saturate())
}
