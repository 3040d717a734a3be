//! Subscriptions by regular expression.
//!
//! Responsible for when expressions are matched against the topics, and for the result. The matching itself is
//! a job that the caller runs, since it may take long, and since only the caller knows which topics a client may
//! see.
//!
//! R1  at most one job of a group is under way
//! R2  a job matches all regular expressions of its group

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ottla_types::{ErrorCode, Now, Offset, RequestToken, Saturate};

use super::{
    Change, TopicFilter,
    change::ConsumerChange,
    edit::Edit,
    re2::{self, compile},
    state::MatchedTopics,
};
use crate::{
    coordinator::Coordinator,
    journal::Continuation,
    recorded::{Conversion, GroupState},
    refusals::Refusal,
    topics::Topics,
};

/// A job that matches the regular expressions of a group against the names of all topics.
#[derive(Clone, Debug, PartialEq)]
pub struct RegexJob {
    group: Arc<str>,
    token: RequestToken,
    regexes: Vec<Arc<str>>,
    topics: Arc<Topics>,
    /// The rights of the members.
    filters: Vec<TopicFilter>,
}

/// The result of a [`RegexJob`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegexMatches {
    group: Arc<str>,
    version: Offset,
    matches: Vec<(Arc<str>, BTreeSet<Arc<str>>)>,
}

impl RegexJob {
    /// The heartbeat that caused the job. It is answered after the job was output. The result
    /// has the topics that its sender may describe, and those that the [`TopicFilter`] of any member allows.
    #[must_use]
    pub const fn token(&self) -> RequestToken {
        self.token
    }

    /// Does the job. Takes time in proportion to the number of topics times that of the expressions.
    #[must_use]
    pub fn run(&self, may_describe: impl Fn(&str) -> bool) -> RegexMatches {
        let matches = self.regexes.iter().map(|regex| {
            let compiled = compile(regex).ok();
            let names = self.topics.names().filter(|name| {
                compiled
                    .as_ref()
                    .is_some_and(|regex| regex.is_match(name.as_bytes()))
                    && (may_describe(name) || self.filters.iter().any(|it| it.allows(name)))
            });
            (Arc::clone(regex), names.map(Arc::clone).collect())
        });
        RegexMatches {
            group: Arc::clone(&self.group),
            version: self.topics.version(),
            matches: matches.collect(),
        }
    }
}

impl Coordinator {
    /// Takes the result of a [`RegexJob`]. The members get their partitions with their next heartbeats.
    pub fn regexes_matched(&mut self, now: Now, matched: &RegexMatches) {
        let Some(mut edit) = self.edit(now, &matched.group) else {
            return;
        };
        edit.group.progress.regex_runs.is_running = false;
        edit.group.progress.regex_runs.last = Some(now.wall);
        edit.update_regexes(matched);
        self.append_changes(
            now,
            &matched.group,
            Conversion::default(),
            Continuation::Nothing,
        );
        self.fail_unwritable(now);
    }
}

impl Edit<'_> {
    /// Creates a job if expressions are new, if topics were created, or if the last job is long
    /// ago.
    pub(super) fn regex_job(&mut self, token: RequestToken) -> Option<RegexJob> {
        let state = self.state();
        let runs = self.group.progress.regex_runs;
        let age = |last: ottla_types::WallMs| {
            Duration::from_millis(self.now.wall.0.saturating_sub(last.0).saturate())
        };
        // A run in the future means that the clock was set back.
        let age = runs.last.filter(|last| *last <= self.now.wall).map(age);
        let regexes: Vec<_> = state.used_regexes().map(Arc::clone).collect();
        // A group without any result has nothing to go on with, so it does not wait.
        let is_early = age.is_some_and(|age| age < RUNS_APART) && !state.regexes.is_empty();
        if runs.is_running || regexes.is_empty() || is_early {
            return None;
        }
        let last_creation = self.topics.last_creation().0;
        let is_outdated = |regex| {
            let matched = state.regexes.get(regex);
            matched.is_none_or(|matched| matched.version < last_creation)
        };
        let is_due =
            runs.has_new_viewer || age.is_none_or(|age| age >= self.config.regex_refresh_interval);
        if !is_due && !regexes.iter().any(is_outdated) {
            return None;
        }
        self.group.progress.regex_runs.is_running = true;
        self.group.progress.regex_runs.has_new_viewer = false;
        let viewers = self.group.progress.viewers.values();
        Some(RegexJob {
            filters: viewers.map(|viewer| viewer.filter.clone()).collect(),
            group: Arc::clone(&self.group.id),
            token,
            regexes,
            topics: Arc::clone(self.topics),
        })
    }

    fn update_regexes(&mut self, matched: &RegexMatches) {
        let mut has_changed = false;
        for (regex, topics) in &matched.matches {
            // Its members have left, or have another one by now.
            if !self.state().is_regex_used(regex) {
                continue;
            }
            let former = self.state().regexes.get(regex);
            has_changed |= former.map_or(!topics.is_empty(), |former| former.topics != *topics);
            let matched = MatchedTopics {
                topics: topics.clone(),
                version: matched.version.0,
                matched_at: self.now.wall,
            };
            let change = ConsumerChange::Regex(Arc::clone(regex), Some(Arc::new(matched)));
            self.put(Change::Own(change));
        }
        if self.state().exists() {
            self.raise_epoch(has_changed || self.has_needless_targets());
        }
    }

    /// Whether the target assignment gives a member topics that it does not subscribe to. This happens after a
    /// change from one regular expression to another, if the group as a whole still has the same topics.
    fn has_needless_targets(&self) -> bool {
        self.state().members.values().any(|member| {
            let subscribed = self.topic_ids_of(&member.metadata);
            let mut target = member.target.iter().flat_map(|target| target.iter());
            target.any(|partition| !subscribed.contains(&partition.topic))
        })
    }
}

/// Checks the syntax and the size of a regular expression.
pub(super) fn check(regex: &str) -> Result<(), Refusal> {
    re2::check(regex).map_err(|error| {
        let message =
            format!("SubscribedTopicRegex `{regex}` is not a valid regular expression: {error}.");
        Refusal::new(ErrorCode::INVALID_REGULAR_EXPRESSION, message)
    })
}

/// Least time between two jobs of a group, as in Apache Kafka.
const RUNS_APART: Duration = Duration::from_secs(10);
