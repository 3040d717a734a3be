//! The options and the description of waiting topics, which Apache Kafka lacks.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_client::{Admin, ConfigEntry, DescribedTopic};
use ottla_operations::delivery::{self, Summary};
use ottla_protocol::broker::delivery_status::Mode;
use ottla_types::{
    delivery::{DELAY, Delays, TARGET, Time},
    text::{Escaped, utc},
};
use serde_json::{Value, json};

use crate::{args::options::Parsed, io::Sink, java::exception::Exception};

/// The wait for the leaders. One that has just failed must not hold the description up.
const PATIENCE: Duration = Duration::from_secs(3);

/// The settings that `--deliver-to` and `--delay` stand for.
pub(super) fn settings(parsed: &Parsed) -> Result<Vec<(String, String)>, Exception> {
    let mut settings = Vec::new();
    match (parsed.value("deliver-to")?, parsed.value("delay")?) {
        (Some(""), _) => {
            return Err(Exception::illegal_argument(
                "--deliver-to needs the name of a topic.",
            ));
        }
        (Some(target), delay) => {
            settings.push((TARGET.to_owned(), target.to_owned()));
            if let Some(text) = delay {
                let delay = Time::delay(text.as_bytes())
                    .map_err(|it| Exception::illegal_argument(format!("--delay: {it}")))?;
                settings.push((DELAY.to_owned(), delay.due(0).to_string()));
            }
        }
        (None, Some(_)) => return Err(Exception::illegal_argument("--delay needs --deliver-to.")),
        (None, None) => {}
    }
    Ok(settings)
}

/// Names the waiting topics among `names` that have undelivered records, before a command deletes records.
pub(super) async fn name_undelivered(
    admin: &Admin,
    names: &[&str],
    err: &Sink,
) -> Result<(), Exception> {
    let metadata = admin
        .describe_partitions(&Vec::from_iter(names.iter().map(|it| (*it).into())))
        .await?;
    let waiting = metadata.topics.iter().filter(|(_, it)| it.delays.is_some());
    let waiting = Vec::from_iter(waiting.map(|(name, it)| (&**name, it.partitions.len())));
    for (name, summary) in delivery::load(admin, &waiting, PATIENCE).await {
        if summary.waiting > 0 || summary.unknown_partitions > 0 {
            err.line(format_args!(
                "warning: {name} has records that wait for their delivery ({}). Deleted records are not delivered.",
                summary.waiting_text()
            ));
        }
    }
    Ok(())
}

/// The waiting topics among the described ones, with their targets.
pub(super) struct Deliveries(BTreeMap<Arc<str>, (Arc<str>, Summary)>);

impl Deliveries {
    pub(super) async fn load(
        admin: &Admin,
        topics: &[DescribedTopic],
        configs: &BTreeMap<String, Vec<ConfigEntry>>,
    ) -> Self {
        let target = |name: &str| {
            let value = |key: &str| {
                configs
                    .get(name)?
                    .iter()
                    .find(|it| it.name == key)?
                    .value
                    .as_deref()
            };
            Some(Delays::of(value)?.target)
        };
        let waiting = topics.iter().filter(|it| target(&it.name).is_some());
        let waiting = Vec::from_iter(waiting.map(|it| (&*it.name, it.partitions.len())));
        let summaries = delivery::load(admin, &waiting, PATIENCE).await.into_iter();
        Self(
            summaries
                .filter_map(|(name, it)| Some((Arc::clone(&name), (target(&name)?, it))))
                .collect(),
        )
    }

    /// The lines below the heading of `topic`.
    pub(super) fn lines(&self, topic: &str) -> Option<String> {
        let (target, summary) = self.0.get(topic)?;
        let figures = format!(
            "\tDeliversTo: {target}\tWaiting: {}\tNextDue: {}\tLateness: {}\n",
            summary.waiting_text(),
            summary.next_due_text(utc),
            summary.late_text()
        );
        let remarks = summary.remarks(topic).into_iter();
        Some(remarks.fold(figures, |text, it| format!("{text}\t{}\n", Escaped(it))))
    }

    pub(super) fn document(&self, topic: &str) -> Option<Value> {
        let (target, summary) = self.0.get(topic)?;
        let problems = (summary.problems.iter())
            .map(|(text, partitions)| json!({"partitions": partitions, "text": text}));
        Some(json!({
            "target": &**target,
            "state": match summary.mode {
                Mode::Active => "active",
                Mode::Paused => "paused",
                Mode::Closed => "inactive",
            },
            "waiting": summary.waiting,
            "waitingIsUpperBound": summary.is_upper_bound,
            "unknownPartitions": summary.unknown_partitions,
            "nextDueMs": summary.next_due_ms,
            "latenessMs": summary.late_ms,
            "possibleRepeats": summary.possible_repeats,
            "problems": problems.collect::<Value>(),
        }))
    }
}
