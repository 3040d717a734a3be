//! Names the topics that a moving application uses, and that its promote leaves behind.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{Admin, ClusterMetadata, ErrorCode, admin::groups::GroupListing};
use ottla_types::text::Escaped;

use super::Promotion;
use crate::{Tool, listed, sync::groups};

/// The endings of the names of the topics that Kafka Streams creates. They begin with the group's id and a hyphen.
const STREAMS_ENDINGS: [&str; 4] = [
    "-changelog",
    "-repartition",
    "-subscription-registration-topic",
    "-subscription-response-topic",
];

/// The group whose Kafka Streams application has created `topic`. The longest id wins, since `shop` begins `shop-eu` too.
fn owner<'a>(topic: &str, ids: &BTreeSet<&'a str>) -> Option<&'a str> {
    let stem = STREAMS_ENDINGS
        .iter()
        .find_map(|it| topic.strip_suffix(it))?;
    let mut starts = stem.rmatch_indices('-').map(|it| &stem[..it.0]);
    starts.find_map(|it| ids.get(it).copied())
}

/// Whether the user is refused a topic that does not exist, or the source does not answer.
async fn may_hide_topics(source: &Admin) -> bool {
    let found = source
        .partitions_by_topic(&["no-such-topic".to_owned()])
        .await;
    found.ok().is_none_or(|it| {
        let mut errors = it.into_values().filter_map(Result::err);
        errors.any(|it| it.code() != Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))
    })
}

impl Tool<'_> {
    /// `readers` are those of `all` groups that have offsets in the promoted topics.
    pub(super) async fn show_other_topics(
        &self,
        promotion: &Promotion<'_>,
        source: &ClusterMetadata,
        all: &[GroupListing],
        readers: &[String],
    ) {
        let ids = BTreeSet::from_iter(all.iter().map(|it| &*it.id));
        let owners = promotion.names.iter().filter_map(|it| owner(it, &ids));
        let moving = BTreeSet::from_iter(readers.iter().map(String::as_str).chain(owners));
        // Each topic that stays, and whether it has a copy.
        let rest = {
            let records = self.store.read();
            let rest = source.topics.iter().filter(|(name, topic)| {
                !topic.is_internal
                    && !promotion.topics.contains_key(*name)
                    && records.fork_of(name).is_none()
            });
            BTreeMap::from_iter(rest.map(|it| (it.0.clone(), records.binding(it.0).is_some())))
        };
        let mut used = BTreeMap::<String, BTreeSet<_>>::new();
        for name in rest.keys() {
            if let Some(id) = owner(name, &ids).filter(|it| moving.contains(it)) {
                used.entry(id.to_owned()).or_default().insert(name.clone());
            }
        }
        let asked = all
            .iter()
            .filter(|it| !rest.is_empty() && moving.contains(&*it.id));
        for batch in Vec::from_iter(asked.cloned()).chunks(super::plan::BATCH) {
            for (id, offsets) in groups::read_listed(&promotion.source, batch, &rest, false).await {
                match offsets {
                    Ok(offsets) => {
                        (used.entry(id).or_default()).extend(offsets.into_keys().map(|it| it.topic))
                    }
                    Err(error) => self.say(format_args!(
                        "Note: It is unknown which other topics the group {} reads: {error}",
                        Escaped(&id)
                    )),
                }
            }
        }
        if !moving.is_empty() && may_hide_topics(&promotion.source).await {
            self.say(
                "Note: The source's user may not describe all topics, so the groups may use others that are not named here.",
            );
        }
        for (id, topics) in &used {
            let (copies, others): (Vec<_>, Vec<_>) =
                topics.iter().partition(|it| rest.get(*it) == Some(&true));
            for (topics, text) in [
                (copies, "stay read-only here. Add them to --topics"),
                (others, "the link does not copy"),
            ] {
                if !topics.is_empty() {
                    self.say(format_args!(
                        "Note: The group {} also uses topics that {text}: {}.",
                        Escaped(id),
                        listed(&topics)
                    ));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_internal_topic_belongs_to_the_group_with_the_longest_id() {
        let ids = BTreeSet::from(["shop", "shop-eu"]);
        for (topic, expected) in [
            ("shop-store-changelog", Some("shop")),
            ("shop-eu-KSTREAM-0001-repartition", Some("shop-eu")),
            ("shop-eu-changelog", Some("shop")),
            ("shop-orders", None),
            ("shopping-store-changelog", None),
        ] {
            assert_eq!(owner(topic, &ids), expected, "{topic}");
        }
    }
}
