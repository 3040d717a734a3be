//! The plan of a reverse: the topics that continue in place, and what becomes of their history.

use ottla_client::TopicPartition;

use super::Former;
use crate::{
    Failure, Switch, Tool, listed,
    tool::{compare::ranges, history::History, losses::named, replace::Origin},
};

impl Tool<'_> {
    /// Shows the plan, and returns its obstacles.
    pub(super) async fn plan_reverse(
        &self,
        origin: &Origin<'_>,
        topics: &[Former<'_>],
        options: &Switch,
    ) -> Result<Vec<String>, Failure> {
        let pairs = Vec::from_iter(topics.iter().map(Former::pair));
        let histories = Box::pin(self.histories(origin.source, &pairs)).await?;
        let (mut staying, mut replaced) = (Vec::new(), Vec::new());
        let mut open = Vec::new();
        for (topic, history) in topics.iter().zip(&histories) {
            let ends = self.ends(topic.name, topic.here).await?;
            open.extend(self.with_open_transactions(topic.name, &ends).await?);
            if topic.stays(&ends, history, (origin, options)) {
                self.show_staying((origin, topic.name), history, options);
                staying.push(&**topic.name);
            } else {
                replaced.push(topic.replaced(options));
            }
        }
        self.show_groups(origin, &staying, false).await?;
        let mut obstacles = Box::pin(self.plan_replacements(origin, &replaced, options)).await?;
        if !options.accepts_loss && histories.iter().any(History::is_longer) {
            obstacles.extend(self.check_keeping().await.err().map(|it| it.to_string()));
        }
        if !replaced.is_empty() && !options.executes {
            self.say("A new copy starts empty, so a --stop loses older records too until it has caught up.");
        }
        if !open.is_empty() {
            self.say(format_args!(
                "The reverse waits up to --timeout for the open transactions in {}. If their producers are gone, find them in this \
                 cluster with 'ottla transactions list', and abort them with 'ottla transactions forceTerminateTransaction'.",
                listed(&open)
            ));
        }
        Ok(obstacles)
    }

    /// The partitions of a topic of this cluster that have an open transaction before `ends`.
    async fn with_open_transactions(
        &self,
        name: &str,
        ends: &[i64],
    ) -> Result<Vec<String>, Failure> {
        let partitions = (0_i32..)
            .take(ends.len())
            .map(|it| TopicPartition::new(name, it));
        let stable = ranges(&self.target, &Vec::from_iter(partitions)).await?;
        let open = stable
            .iter()
            .zip(ends)
            .filter(|((_, stable), end)| stable.end < **end);
        Ok(open
            .map(|((partition, _), _)| partition.to_string())
            .collect())
    }

    fn show_staying(
        &self,
        (origin, name): (&Origin<'_>, &str),
        history: &History,
        options: &Switch,
    ) {
        if !options.executes {
            self.say(format_args!(
                "{name}: ends at the fork, and continues as a copy."
            ));
        }
        let keeps_history = history.is_longer() && !options.accepts_loss;
        if origin.settings.follows_start && !keeps_history {
            self.show_deleted(&history.older, "that only this cluster has");
            self.show_deleted(
                &history.expired,
                "that are past retention.ms, as at the source",
            );
        } else if !history.older.is_empty() {
            self.say(format_args!(
                "{name}: keeps older records that only this cluster has: {}.",
                listed(&named(&history.older))
            ));
        }
        self.show_settings((origin, name), history, keeps_history);
    }

    /// Fails if a broker does not know `Binding::keeps_history`.
    pub(super) async fn check_keeping(&self) -> Result<(), Failure> {
        match self.reports().await?.iter().find(|it| it.version == 0) {
            Some(report) => Err(Failure::new(format!(
                "Broker {} runs an earlier release, which would delete the longer history. Upgrade it, or give that history up with --accept-loss.",
                report.broker
            ))),
            None => Ok(()),
        }
    }
}
