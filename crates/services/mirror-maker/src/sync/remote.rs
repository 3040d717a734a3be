//! Creation of remote topics and of their new partitions.

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::{ClientError, ErrorCode, NewPartitions, NewTopic, TopicResult};
use ottla_types::text::counted;

use super::{
    Shared,
    failures::Errors,
    internal::factor_advice,
    settings,
    skipped::{Omissions, Settings},
};

/// The limit of one request, counted in partitions plus [`RECORDS_PER_TOPIC`] for each topic. A controller refuses a
/// request that writes over 10,000 metadata records.
const RECORDS_PER_REQUEST: i32 = 9000;
/// An upper bound of the records for a topic and its settings.
const RECORDS_PER_TOPIC: i32 = 50;

/// A remote topic that is missing or lacks partitions.
#[derive(Debug)]
pub(super) struct Wanted {
    pub(super) source: Arc<str>,
    pub(super) remote: Arc<str>,
    pub(super) partitions: i32,
    pub(super) exists: bool,
}

/// Creates the `wanted` topics and partitions, and returns the errors by source topic.
///
/// If the need `is_recent`, the target's metadata may be stale, and the answer that they exist already is no error.
pub(super) async fn provide(shared: &Shared, wanted: &[Wanted], is_recent: bool) -> Errors {
    let mut errors = Errors::new();
    for exists in [false, true] {
        for batch in batches(wanted.iter().filter(|it| it.exists == exists)) {
            let results = if exists {
                grow(shared, &batch).await
            } else {
                create(shared, &batch, &mut errors).await
            };
            report(shared, &batch, results, is_recent, &mut errors);
        }
    }
    errors
}

fn batches<'a>(wanted: impl Iterator<Item = &'a Wanted>) -> Vec<Vec<&'a Wanted>> {
    let mut batches: Vec<Vec<_>> = Vec::new();
    let mut room = 0;
    for topic in wanted {
        let records = topic.partitions.saturating_add(RECORDS_PER_TOPIC);
        match batches.last_mut() {
            Some(batch) if records <= room => batch.push(topic),
            _ => {
                batches.push(vec![topic]);
                room = RECORDS_PER_REQUEST;
            }
        }
        room -= records;
    }
    batches
}

/// Creates topics with the settings of their sources, except those that the target refuses. Topics whose settings
/// cannot be read go to `errors`.
async fn create(
    shared: &Shared,
    batch: &[&Wanted],
    errors: &mut Errors,
) -> Result<Vec<TopicResult>, ClientError> {
    let rules = &shared.context.flow.topics;
    let names: Vec<_> = batch.iter().map(|it| &*it.source).collect();
    let described = settings::describe(&shared.source, &names).await;
    let mut drafts = BTreeMap::new();
    for (wanted, entries) in batch.iter().zip(&described) {
        match entries {
            Ok(entries) => {
                let draft = Draft {
                    partitions: wanted.partitions,
                    settings: settings::copied(rules, entries),
                    skipped: Omissions::default(),
                };
                drafts.insert(&*wanted.remote, draft);
            }
            Err(error) => {
                let error = format!("Its settings cannot be read: {error}");
                errors.insert(Arc::clone(&wanted.source), error);
            }
        }
    }
    // The target names one fault at a time. A topic is tried again only after it has lost a setting.
    let mut results = Vec::new();
    while !drafts.is_empty() {
        let topics = drafts
            .iter()
            .map(|(name, it)| it.topic(name, rules.replication_factor));
        let topics: Vec<_> = topics.collect();
        let mut tried = std::mem::take(&mut drafts);
        for created in shared.target.create_topics(&topics).await? {
            let Some((name, mut draft)) = tried.remove_entry(&*created.name) else {
                continue;
            };
            if let Err(error) = &created.result
                && draft.skipped.take(&mut draft.settings, error)
            {
                drafts.insert(name, draft);
                continue;
            }
            if created.result.is_ok() {
                shared
                    .skipped
                    .report(&shared.context.flow, name, draft.skipped);
            }
            results.push(created);
        }
    }
    Ok(results)
}

/// A remote topic that is about to be created.
struct Draft<'a> {
    partitions: i32,
    settings: Settings<'a>,
    skipped: Omissions,
}

impl Draft<'_> {
    fn topic(&self, name: &str, replication_factor: i16) -> NewTopic {
        let topic = NewTopic::new(name)
            .partitions(self.partitions)
            .replication_factor(replication_factor);
        let settings = self
            .settings
            .iter()
            .filter_map(|(key, value)| Some((*key, (*value)?)));
        settings.fold(topic, |topic, (key, value)| topic.config(key, value))
    }
}

async fn grow(shared: &Shared, batch: &[&Wanted]) -> Result<Vec<TopicResult>, ClientError> {
    let topics = batch.iter().map(|wanted| NewPartitions {
        topic: wanted.remote.to_string(),
        total: wanted.partitions,
        assignments: None,
    });
    let topics: Vec<_> = topics.collect();
    shared.target.create_partitions(&topics).await
}

/// Logs the changes that one request has made, and adds its failures to `errors`.
fn report(
    shared: &Shared,
    batch: &[&Wanted],
    results: Result<Vec<TopicResult>, ClientError>,
    is_recent: bool,
    errors: &mut Errors,
) {
    let flow = &shared.context.flow;
    let results: Result<BTreeMap<_, _>, _> =
        results.map(|all| all.into_iter().map(|it| (it.name, it.result)).collect());
    for wanted in batch {
        let (remote, count) = (&wanted.remote, wanted.partitions);
        let result = match &results {
            Ok(results) => results.get(&**remote).cloned(),
            Err(error) => Some(Err(error.clone())),
        };
        let done_before = match wanted.exists {
            true => ErrorCode::INVALID_PARTITIONS,
            false => ErrorCode::TOPIC_ALREADY_EXISTS,
        };
        match result {
            Some(Ok(())) if wanted.exists => {
                tracing::info!("[{flow}] Increased the topic {remote} to {count} partitions");
            }
            Some(Ok(())) => {
                shared.created.lock().insert(Arc::clone(&wanted.source));
                let partitions = counted(count, "partition");
                tracing::info!("[{flow}] Created the topic {remote} with {partitions}");
            }
            Some(Err(error)) if !is_recent || error.code() != Some(done_before) => {
                let mut text = explain(remote, &error);
                if error.code() == Some(ErrorCode::INVALID_REPLICATION_FACTOR) {
                    text += &factor_advice("replication.factor", flow.topics.replication_factor);
                }
                errors.entry(Arc::clone(&wanted.source)).or_insert(text);
            }
            Some(Err(_)) | None => {}
        }
    }
}

/// The message for an error of the target about the topic `remote`.
pub(super) fn explain(remote: &str, error: &ClientError) -> String {
    let advice = match error.code() {
        Some(ErrorCode::INVALID_CONFIG) => {
            " (config.properties.exclude keeps a setting from being copied)"
        }
        Some(ErrorCode::INVALID_TOPIC_EXCEPTION) => {
            " (a name has at most 249 letters, digits, '.', '_' and '-')"
        }
        Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
            " (the mirror's user needs Create, Write, Read, Alter and AlterConfigs on it)"
        }
        _ => "",
    };
    format!("Remote topic {remote}: {error}{advice}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_stay_within_the_limit_of_a_controller() {
        let wanted = |partitions| Wanted {
            source: "t".into(),
            remote: "A.t".into(),
            partitions,
            exists: false,
        };
        let sizes = |all: &[Wanted]| batches(all.iter()).iter().map(Vec::len).collect::<Vec<_>>();
        let small: Vec<_> = (0..400).map(|_| wanted(10)).collect();
        assert_eq!(sizes(&small), [150, 150, 100]);
        assert_eq!(
            sizes(&[1, i32::MAX, 4000, 4000, 4000].map(wanted)),
            [1, 1, 2, 1]
        );
    }
}
