//! [`DroppedWrites`]: reports lost writes with `acks=0`, of which their producers never learn.
//!
//! It counts occasions, not records: a refusal closes the connection, and the requests behind it are never read.

use std::{collections::BTreeMap, time::Duration};

use ottla_types::{
    Mono,
    text::{Escaped, Quoted, counted},
};
use parking_lot::Mutex;
use tracing::warn;

use crate::health::{HealthSource, Problem, Severity};

/// Clients choose their ids, so only this many are told apart.
const MAX_CLIENTS: usize = 64;
/// The id under which further clients are counted.
const OTHERS: &str = "(others)";
/// The length of the longest valid topic name.
const MAX_NAME_BYTES: usize = 249;
/// The shortest time between two warnings about a client.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);
/// The time for which a loss stays in the health report.
const REPORTED_FOR: Duration = Duration::from_secs(3600);
const REMEDY: &str = "The producer gets no error. Configure it with acks=all.";

/// The losses by client id.
#[derive(Debug, Default)]
pub(crate) struct DroppedWrites(Mutex<BTreeMap<String, Losses>>);

#[derive(Debug, Default)]
struct Losses {
    count: u64,
    last_at: Mono,
    last_topic: String,
    /// The partition and the cause of the last loss.
    last_details: String,
    next_warning: Mono,
}

/// The part of a client's text that is kept.
pub(super) fn bounded(text: &str) -> &str {
    text.split_at(text.floor_char_boundary(MAX_NAME_BYTES)).0
}

impl DroppedWrites {
    #[cold]
    pub(crate) fn note(
        &self,
        now: Mono,
        client_id: &str,
        (topic, index): (&str, i32),
        cause: &str,
    ) {
        let (client_id, topic) = (bounded(client_id), bounded(topic));
        let details = format!("{}-{index}: {cause}", Escaped(topic));
        let mut all = self.0.lock();
        if all.len() >= MAX_CLIENTS {
            all.retain(|_, it| now < it.last_at + REPORTED_FOR);
        }
        let has_room = all.len() < MAX_CLIENTS || all.contains_key(client_id);
        let losses = all
            .entry(if has_room { client_id } else { OTHERS }.to_owned())
            .or_default();
        losses.count += 1;
        (losses.last_at, losses.last_topic, losses.last_details) =
            (now, topic.to_owned(), details.clone());
        if now >= losses.next_warning {
            losses.next_warning = now + WARNING_INTERVAL;
            drop(all);
            warn!(
                "Dropped writes with acks=0 from client {} to {details}. {REMEDY}",
                Quoted(client_id)
            );
        }
    }

    pub(crate) fn counts(&self) -> BTreeMap<String, u64> {
        self.0
            .lock()
            .iter()
            .map(|(id, it)| (id.clone(), it.count))
            .collect()
    }
}

impl HealthSource for DroppedWrites {
    fn report(&self, now: Mono, problems: &mut Vec<Problem>) {
        let all = self.0.lock();
        for (client_id, losses) in all.iter().filter(|(_, it)| now < it.last_at + REPORTED_FOR) {
            let text = format!(
                "Writes with acks=0 from client {} were dropped {}, last {} s ago in {}. {REMEDY}",
                Quoted(client_id),
                counted(losses.count, "time"),
                now.since(losses.last_at).as_secs(),
                losses.last_details
            );
            // Any move of a leader can drop such writes, so a worse status would hold up rolling restarts.
            let problem = Problem::new(Severity::Notice, "writes with acks=0 were dropped", text);
            problems.push(problem.of_topic(&losses.last_topic));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_ids_are_bounded_and_escaped_and_old_losses_make_room() {
        let (dropped, mut problems) = (DroppedWrites::default(), Vec::new());
        for number in 0..MAX_CLIENTS + 5 {
            let id = format!("{number}\n{}", "é".repeat(5000));
            dropped.note(Mono(0), &id, (&id, 0), "a cause");
        }
        assert_eq!(dropped.counts()[OTHERS], 5);
        dropped.report(Mono(0), &mut problems);
        assert_eq!(problems.len(), MAX_CLIENTS + 1);
        assert!(
            problems
                .drain(..)
                .all(|it| it.content.text.len() < 1000 && !it.content.text.contains('\n'))
        );

        let later = Mono(0) + REPORTED_FOR;
        dropped.report(later, &mut problems);
        assert!(problems.is_empty());
        dropped.note(later, "new", ("t", 0), "a cause");
        assert_eq!(dropped.counts(), [("new".to_owned(), 1)].into());
    }
}
