//! Makes each remote topic keep all that its source keeps, and only then passes it on for copying.
//!
//! Records keep their timestamps, so a target with a shorter retention would delete old ones as soon as they arrive. This job
//! compares the effective settings, wherever they come from, and sets the source's values where the copy would keep less. It
//! lowers no limit. It also sets the values that the copy inherits, because a lower default of the target would delete records
//! before the next comparison. Every process runs it, because every process writes records.
//!
//! R1  no record is written to a remote topic before the topic with that id has been checked
//! R2  if the settings cannot be read or corrected, the topic has a [`Hazard`], which holds back the records at risk

mod describe;
mod limits;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::{AlterConfig, ConfigResource, ErrorCode, Uuid};
use ottla_types::text::joined;
use tokio::{sync::watch, time::Instant};

use self::describe::Unreadable;
pub(super) use self::{
    describe::{compare, target_defaults},
    limits::keys,
};
use super::{
    Hazard, MirroredTopic, MirroredTopics, Shared, schedule::Schedule, settings::TOPICS_PER_REQUEST,
};
use crate::config::Flow;

/// The longest time between two checks of all topics.
const INTERVAL: Duration = Duration::from_secs(600);

/// The time in which a new topic, and the settings that its creator adds, reach all brokers.
const PROPAGATION: Duration = Duration::from_secs(1);

enum Outcome {
    /// The copy keeps all that the source keeps, apart from excluded settings.
    Safe,
    /// The settings were corrected. The next check shows whether all brokers have the change.
    Corrected,
    /// The check has failed for a reason that may pass. The previous result still holds.
    Failed(String),
    Unsafe(Hazard),
}

/// The state of the checks of one remote topic.
struct Check {
    remote_id: Uuid,
    first_seen: Instant,
    /// Whether the topic is checked in the next retry, and not only in the next full round.
    is_due: bool,
    /// The id of the remote topic at the last conclusive check, and the hazard that it found.
    result: Option<(Uuid, Option<Hazard>)>,
    warning: Option<String>,
}

/// Checks the discovered topics, and publishes those that have a result in `to_copy`.
pub(super) async fn run(shared: &Shared, to_copy: &watch::Sender<MirroredTopics>) {
    let rules = &shared.context.flow.topics;
    let interval = rules.sync_configs.or(rules.refresh).unwrap_or(INTERVAL);
    let mut schedule = Schedule::new(Some(interval.min(INTERVAL)));
    let mut discovered = shared.topics.subscribe();
    let mut checks = BTreeMap::<Arc<str>, Check>::new();
    loop {
        let topics: MirroredTopics = Arc::clone(&discovered.borrow_and_update());
        let is_full = schedule.take_due();
        checks.retain(|name, _| topics.contains_key(name));
        let mut due = Vec::new();
        for (name, topic) in &*topics {
            let check = checks.entry(Arc::clone(name));
            let check = check.or_insert_with(|| Check::new(topic.remote_id));
            if check.remote_id != topic.remote_id {
                (check.remote_id, check.first_seen) = (topic.remote_id, Instant::now());
                check.is_due = true;
            }
            if check.is_due && check.first_seen.elapsed() < PROPAGATION {
                schedule.retry_soon();
            }
            due.extend((is_full || check.is_due).then_some((&**name, &*topic.remote)));
        }
        for batch in due.chunks(TOPICS_PER_REQUEST) {
            let (outcomes, is_complete) = correct(shared, batch).await;
            for (&(name, _), outcome) in batch.iter().zip(outcomes) {
                if let Some(check) = checks.get_mut(name) {
                    check.note(shared, name, outcome);
                    check.is_due |= !is_complete;
                }
            }
        }
        publish(shared, &topics, &checks, to_copy);
        tokio::select! {
            () = schedule.wait(checks.values().all(|check| !check.is_due)) => {}
            Ok(()) = discovered.changed() => {}
        }
    }
}

impl Check {
    fn new(remote_id: Uuid) -> Self {
        Self {
            remote_id,
            first_seen: Instant::now(),
            is_due: true,
            result: None,
            warning: None,
        }
    }

    /// Takes in the `outcome` for the source topic `name`, and logs a change.
    fn note(&mut self, shared: &Shared, name: &str, outcome: Outcome) {
        self.is_due = !matches!(outcome, Outcome::Safe);
        let warning = match outcome {
            Outcome::Safe => {
                shared.created.lock().remove(name);
                self.result = Some((self.remote_id, None));
                None
            }
            Outcome::Corrected => return,
            _ if self.first_seen.elapsed() < PROPAGATION => return,
            Outcome::Failed(cause) => Some(format!(
                "The retention of the copy of {name} cannot be checked. {cause}"
            )),
            Outcome::Unsafe(hazard) => {
                let warning = hazard.explanation.to_string();
                self.result = Some((self.remote_id, Some(hazard)));
                Some(warning)
            }
        };
        let flow = &shared.context.flow;
        match &warning {
            _ if warning == self.warning => {}
            Some(warning) => tracing::warn!("[{flow}] {warning}"),
            None => {
                tracing::info!("[{flow}] The copy of {name} keeps records as long as its source")
            }
        }
        self.warning = warning;
    }
}

fn publish(
    shared: &Shared,
    topics: &MirroredTopics,
    checks: &BTreeMap<Arc<str>, Check>,
    to_copy: &watch::Sender<MirroredTopics>,
) {
    let checked = topics.iter().filter_map(|(name, topic)| {
        let (remote_id, hazard) = checks.get(name)?.result.clone()?;
        let topic = MirroredTopic {
            remote_id,
            hazard,
            ..topic.clone()
        };
        Some((Arc::clone(name), topic))
    });
    let checked = Arc::new(checked.collect());
    to_copy.send_if_modified(|published| {
        *std::mem::replace(published, Arc::clone(&checked)) != *checked
    });
    let warnings = checks.iter();
    let warnings =
        warnings.filter_map(|(name, check)| Some((name.to_string(), check.warning.clone()?)));
    shared
        .context
        .status
        .set_retention_warnings(warnings.collect());
}

/// Raises the settings of the copies that would keep less than their sources. `topics` has the names on the source and on
/// the target. Also returns whether all brokers were asked.
async fn correct(shared: &Shared, topics: &[(&str, &str)]) -> (Vec<Outcome>, bool) {
    let flow = &shared.context.flow;
    let excluded = &flow.topics.excluded_configs;
    if keys().all(|key| excluded.matches(key)) {
        return (topics.iter().map(|_| Outcome::Safe).collect(), true);
    }
    let compared = compare(shared, topics).await;
    let mut changes = BTreeMap::new();
    for (&(name, remote), comparison) in topics.iter().zip(&compared.topics) {
        // Without the settings sync, the mirror chooses the settings only of the topics that it creates.
        let may_change = flow.topics.sync_configs.is_some() || shared.created.lock().contains(name);
        // Inherited values are set once the copy keeps enough, so that their refusal cannot hold up a correction.
        let needed = comparison
            .iter()
            .flat_map(|it| match it.shortfalls(excluded) {
                shortfalls if shortfalls.is_empty() => it.inherited(excluded),
                shortfalls => shortfalls,
            });
        let needed = Vec::from_iter(needed.map(|(key, value)| AlterConfig::set(key, value)));
        if may_change && !needed.is_empty() {
            changes.insert(ConfigResource::topic(remote), needed);
        }
    }
    let results = shared.target.alter_each_config(&changes).await;
    let outcomes = topics.iter().zip(&compared.topics).map(|(&(name, remote), comparison)| {
        let comparison = match comparison {
            Ok(comparison) => comparison,
            Err(unreadable) => return unchecked(flow, name, unreadable),
        };
        let needed = comparison.shortfalls(excluded);
        if needed.is_empty() {
            if let Some(Err(error)) = results.get(&ConfigResource::topic(remote)) {
                tracing::warn!(
                    "[{flow}] The retention of {remote} cannot be set on the topic, so it follows the defaults of {}: {}",
                    flow.target.name,
                    error.to_string().replace(char::is_control, " "),
                );
            }
            return Outcome::Safe;
        }
        let values = joined(needed.iter().map(|(key, value)| format!("{key}={value}")));
        let cause = match results.get(&ConfigResource::topic(remote)) {
            Some(Ok(())) => {
                tracing::info!("[{flow}] Set {values} for the topic {remote}, so that it keeps all that {name} keeps");
                return Outcome::Corrected;
            }
            Some(Err(error)) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                "the mirror's user lacks AlterConfigs on it".to_owned()
            }
            Some(Err(error)) => error.to_string().replace(char::is_control, " "),
            None => "the settings sync is turned off".to_owned(),
        };
        let explanation = format!(
            "{remote} on {} would lose records that {name} keeps, and its settings cannot be changed: {}. Set {values} for \
             that topic. To accept the loss, restart the mirror with this line: {}",
            flow.target.name,
            cause.trim_end_matches('.'),
            flow.line_that_excludes(needed.keys()),
        );
        Outcome::Unsafe(Hazard {
            age_limit_ms: comparison.only_age_limit(excluded),
            explanation: explanation.into(),
        })
    });
    (outcomes.collect(), compared.is_complete)
}

fn unchecked(flow: &Flow, name: &str, Unreadable { is_denied, text }: &Unreadable) -> Outcome {
    if !is_denied {
        return Outcome::Failed(text.clone());
    }
    let explanation = format!(
        "The copy of {name} may lose records that its source keeps. {}. The mirror's user needs DescribeConfigs on that \
         topic. To copy without this check, restart the mirror with this line: {}",
        text.trim_end_matches('.'),
        flow.line_that_excludes(keys()),
    );
    Outcome::Unsafe(Hazard {
        age_limit_ms: None,
        explanation: explanation.into(),
    })
}
