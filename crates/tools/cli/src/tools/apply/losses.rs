//! Decides whether a change of settings or of partitions loses something.

use std::time::Duration;

use ottla_client::{Admin, ClientError};
use ottla_operations::{
    deleted::{self, DeletionPolicy},
    records::{Budget, Direction, Scan, Search, Stop, Topic},
};
use ottla_types::{
    delivery::DELAY,
    text::{Escaped, abridged, joined},
};

use super::{Job, change::Difference};
use crate::{
    java::exception::Exception,
    print::report::own_words,
    shared::cluster_state::{self, FoundTopic, LIFETIME_KEYS},
};

/// The number of a topic's newest records that are searched for a key.
const SAMPLED_RECORDS: usize = 1000;
const SAMPLED_BYTES: usize = 64 << 20;
const SAMPLING_TIME: Duration = Duration::from_secs(10);

const KEEPS_DELETED: &str = "ottla.deleted.topic.retention.ms";

pub(super) fn of_removals<V>(changed: &[Difference<V>]) -> Option<String> {
    let removed = Vec::from_iter(changed.iter().filter(|it| it.new.is_none()));
    let keys = joined(removed.iter().map(|it| Escaped(&it.key)));
    let decides_lifetime =
        |key: &str| key == KEEPS_DELETED || LIFETIME_KEYS.as_flattened().contains(&key);
    let effect = match removed.iter().any(|it| decides_lifetime(&it.key)) {
        true => " Records that the default does not keep are deleted.",
        false => "",
    };
    (!removed.is_empty()).then(|| format!("The default replaces {keys}.{effect}"))
}

pub(super) fn of_topic(topic: &FoundTopic, changed: &[Difference<String>]) -> Vec<String> {
    let losses = changed.iter().filter_map(|it| {
        let old = it.old.as_ref().or_else(|| topic.inherited.get(&it.key))?;
        Some(format!("{}.", of_value(&it.key, old, it.new.as_ref()?)?))
    });
    losses.chain(of_removals(changed)).collect()
}

/// The losses of the topics that inherit the changed defaults, and of the deleted topics that are still kept.
pub(super) async fn of_defaults(
    job: &Job<'_>,
    changed: &[Difference<String>],
) -> Result<Vec<String>, Exception> {
    let mut losses = Vec::from_iter(of_removals(changed));
    let keeping = changed.iter().find(|it| it.key == KEEPS_DELETED);
    if let Some(new) = keeping.and_then(|it| it.new.as_ref()) {
        let old = DeletionPolicy::load(job.admin)
            .await?
            .retention_ms(job.admin, &[])
            .await?;
        let is_shorter = of_value("retention.ms", &old.to_string(), new).is_some();
        if is_shorter && !deleted::Listing::load(job.admin).await?.topics.is_empty() {
            losses.push(
                "Deleted topics are erased sooner, and can then no longer be undeleted.".to_owned(),
            );
        }
    }
    let inheritable = Vec::from_iter(changed.iter().filter_map(|it| {
        let [key, _] = LIFETIME_KEYS
            .iter()
            .find(|[_, default]| *default == it.key)?;
        Some((*key, it.new.as_ref()?))
    }));
    if inheritable.is_empty() {
        return Ok(losses);
    }
    if cluster_state::may_hide_topics(job.admin).await? {
        losses.push("Topics that you cannot list may inherit this, and lose records.".to_owned());
    }
    let topics = cluster_state::topics(job.admin, |_| true)
        .await
        .map_err(own_words)?;
    for (key, new) in inheritable {
        let sets_own = |name: &String| {
            let wanted = job.file.topics.as_ref().and_then(|it| it.get(name));
            wanted.is_some_and(|it| it.config.contains_key(key))
        };
        let heirs = topics.found.iter().filter(|(name, _)| !sets_own(name));
        let affected = Vec::from_iter(heirs.filter_map(|(name, topic)| {
            Some((name, of_value(key, topic.inherited.get(key)?, new)?))
        }));
        if let Some((_, loss)) = affected.first() {
            let names = abridged(affected.iter().map(|(name, _)| Escaped(name)), 5);
            losses.push(format!(
                "{loss}, in the topics that inherit {key}: {names}."
            ));
        }
    }
    Ok(losses)
}

/// The loss when the topic setting `key` goes from `old` to `new`.
fn of_value(key: &str, old: &str, new: &str) -> Option<&'static str> {
    // A negative value stands for no limit.
    let limit = |text: &str| text.trim().parse::<u64>().unwrap_or(u64::MAX);
    let is_lower = limit(new) < limit(old);
    let gains = |word| new.contains(word) && !old.contains(word);
    Some(match key {
        "retention.ms" | "retention.bytes" if is_lower => {
            "Records beyond the shorter retention are deleted"
        }
        "delete.retention.ms" if is_lower => "Compaction removes tombstones sooner",
        "min.compaction.lag.ms" | "max.compaction.lag.ms" if is_lower => {
            "Compaction removes overwritten records sooner"
        }
        "cleanup.policy" if gains("compact") => "Compaction keeps only the last record of each key",
        "cleanup.policy" if gains("delete") => "Retention begins to delete old records",
        DELAY if is_lower => "Records that wait with the fixed delay are delivered sooner",
        "remote.storage.enable" if gains("false") => "The records in remote storage are deleted",
        "unclean.leader.election.enable" if gains("true") => {
            "An unclean election can drop acknowledged records"
        }
        _ => return None,
    })
}

/// The loss when the topic `name` gets more partitions. There is none if its newest records have no key.
pub(super) async fn of_growth(admin: &Admin, name: &str) -> Option<String> {
    const EFFECT: &str =
        "Keys get other partitions, so their order is lost. `ottla topics repartition` keeps it.";
    match has_keys(admin, name).await {
        Ok(false) => None,
        Ok(true) => Some(format!("The topic has records with keys. {EFFECT}")),
        Err(error) => Some(format!(
            "The topic may have records with keys, since they cannot be read ({}). {EFFECT}",
            Escaped(error)
        )),
    }
}

async fn has_keys(admin: &Admin, name: &str) -> Result<bool, ClientError> {
    let topic = Topic::open(admin, name).await?;
    let partitions = Vec::from_iter(topic.metadata().partitions.iter().map(|it| it.index));
    let mut search = Search::new(Direction::Backward);
    search.shows_aborted = true;
    let plan = search.resolve(&topic, &partitions).await?.plan;
    let budget = Budget::new(SAMPLED_RECORDS, SAMPLED_BYTES as u64, SAMPLING_TIME);
    let found = Scan::new(topic, plan, budget)
        .collect(SAMPLED_BYTES)
        .await?;
    if found.records.iter().any(|it| it.content.key.is_some()) {
        return Ok(true);
    }
    match (found.problems.into_iter().next(), found.stop) {
        (Some(problem), _) => Err(ClientError::Argument(problem.into())),
        (None, Stop::Time) => Err(ClientError::Timeout("The search has timed out.".into())),
        (None, _) => Ok(false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_change_that_removes_records_sooner_is_a_loss() {
        for (key, old, new, is_loss) in [
            ("retention.ms", "-1", "1000", true),
            ("retention.ms", "1000", "999", true),
            ("retention.ms", "1000", "-1", false),
            ("retention.bytes", "-1", "0", true),
            ("retention.bytes", "5", "6", false),
            ("cleanup.policy", "delete", "compact,delete", true),
            ("cleanup.policy", "compact", "delete", true),
            ("cleanup.policy", "compact,delete", "compact", false),
            ("remote.storage.enable", "true", "false", true),
            ("remote.storage.enable", "false", "true", false),
            ("segment.ms", "1000", "1", false),
        ] {
            assert_eq!(
                of_value(key, old, new).is_some(),
                is_loss,
                "{key} {old} {new}"
            );
        }
    }
}
