//! The health problems of topics that brokers create on demand, and cannot.

use std::{collections::BTreeMap, time::Duration};

use ottla_metadata::Refusal;
use ottla_types::{
    ErrorCode, Mono, Saturate,
    system_topics::COORDINATOR_TOPICS,
    text::{Escaped, Quoted, counted},
};
use parking_lot::Mutex;

use super::{Node, internal_replicas::Replicas};
use crate::{
    health::{Problem, Severity, Subject},
    topics::is_internal_topic,
};

/// The time for which a refusal counts. A client that still waits causes another one sooner.
const MEMORY: Duration = Duration::from_secs(60);
/// The number of remembered refusals from which on only those of internal topics are added.
const MAX_TOPICS: usize = 8;

/// The last refusal of each topic that the controller has not created, with its time.
#[derive(Debug, Default)]
pub(super) struct RefusedCreations(Mutex<BTreeMap<String, (Mono, String)>>);

impl RefusedCreations {
    pub(super) fn note(&self, now: Mono, topic: &str, refusal: &Refusal) {
        let mut all = self.0.lock();
        all.retain(|_, (at, _)| now < *at + MEMORY);
        let counts = match is_internal_topic(topic) {
            true => refusal.code != ErrorCode::TOPIC_ALREADY_EXISTS && !refusal.code.is_retriable(),
            // Rights, names, quotas and policies are the client's business.
            false => {
                refusal.code == ErrorCode::INVALID_REPLICATION_FACTOR && all.len() < MAX_TOPICS
            }
        };
        if counts {
            let reason = refusal
                .message
                .clone()
                .unwrap_or_else(|| refusal.code.to_string());
            all.insert(
                topic.to_owned(),
                (now, Escaped(reason.trim_end_matches('.')).to_string()),
            );
        }
    }
}

impl Node {
    pub(super) fn report_missing_topics(&self, now: Mono, problems: &mut Vec<Problem>) {
        let (image, config) = (self.image(), self.static_config());
        let is_missing = |topic: &str| image.topics().by_name(topic).is_none();
        let mut refused = self.refused_creations.0.lock().clone();
        refused.retain(|topic, (at, _)| now < *at + MEMORY && is_missing(topic));
        let brokers: i16 = image.open_brokers().count().saturate();
        let remedy = if image.cluster().brokers().any(|it| it.is_cordoned()) {
            "Lift the cordon of a broker (cordoned.log.dirs), start more brokers"
        } else {
            "Start more brokers"
        };
        // Nearly every cluster has consumer groups, but many never see a transaction or a share group.
        let severities = [Severity::Degraded, Severity::Notice, Severity::Notice];
        for (row, if_untried) in COORDINATOR_TOPICS.iter().zip(severities) {
            let (topic, setting, users) = (row.name, row.factor_key, row.users.to_lowercase());
            let refusal = refused.remove(topic);
            let severity = if refusal.is_some() {
                Severity::Failing
            } else {
                if_untried
            };
            let reason = match (Replicas::of(config, topic).factor, refusal) {
                (Some(factor), _) if factor > brokers && is_missing(topic) => format!(
                    "{setting} is {factor}, and only {} can take replicas. {remedy}, or lower the setting and restart",
                    counted(brokers, "broker")
                ),
                (_, Some((_, reason))) => reason,
                (_, None) => continue,
            };
            let text = format!("Topic {topic}, which {users} need, cannot be created: {reason}.");
            problems.push(Problem::new(severity, format!("{users} cannot work"), text));
        }
        for (topic, (_, reason)) in refused {
            let text = format!(
                "Topic {} was asked for, and cannot be created: {reason}.",
                Quoted(&topic)
            );
            let problem = Problem::new(
                Severity::Degraded,
                "the automatic creation of topics fails",
                text,
            );
            problems.push(problem.naming([Subject::Topic(topic.into())]));
        }
    }
}
