//! The answer to "can I switch now, and what would I lose?".

use std::collections::BTreeSet;

use ottla_types::text::{counted, duration};
use serde::Serialize;

use super::{FRESH_MS, LinkStatus, State, TopicStatus};
use crate::Subject;

/// A summary of a link's facts.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Verdict {
    /// Whether the link has copies, all follow their source, and nothing is known to be left behind apart from their lag.
    pub is_ready: bool,
    /// A few sentences, of which the first is the answer.
    pub text: String,
}

impl LinkStatus {
    /// The age of the oldest offsets of any group; `None` if that is unknown for one, or there is no group.
    #[must_use]
    pub fn groups_age_ms(&self) -> Option<u64> {
        super::oldest(self.groups.iter().map(|it| it.age_ms))
    }

    /// One sentence on the groups that a switch would find here.
    #[must_use]
    pub fn groups_summary(&self) -> String {
        let count = counted(self.groups.len(), "group");
        match self.groups_age_ms() {
            _ if !self.is_detailed => "It is unknown which groups have copied offsets.".to_owned(),
            _ if self.groups.is_empty() => "No group has copied offsets.".to_owned(),
            Some(age) => format!(
                "The offsets of {count} are up to {} old.",
                duration(age.saturating_add(1000))
            ),
            None => format!("The offsets of {count} are of unknown age."),
        }
    }

    /// One sentence on the topics and partitions that the link may not know yet.
    pub(crate) fn unlisted_summary(&self) -> String {
        match self.listed_age_ms {
            Some(age) => format!(
                "Any topics and partitions that the source has added in the last {} may have no copy.",
                duration(age.saturating_add(1000))
            ),
            None => "It is unknown whether the source has further topics or partitions.".to_owned(),
        }
    }

    /// The selected topics of the source that have a problem instead of a copy.
    pub(crate) fn uncopied_topics(&self) -> Vec<&str> {
        let problems = self.remarks.iter().filter(|it| it.is_problem);
        let names = problems.filter_map(|it| match &it.subject {
            Subject::Topic(name) if self.topics.iter().all(|it| it.name != *name) => Some(&**name),
            _ => None,
        });
        Vec::from_iter(BTreeSet::from_iter(names))
    }

    /// Whether a selected topic of the source has a problem instead of a copy, or one that may concern its lost offsets.
    fn lacks_records(&self) -> bool {
        let mut problems = self.remarks.iter().filter(|it| it.is_problem);
        problems.any(|it| matches!(&it.subject, Subject::Topic(name) if self.topics.iter().all(|it| it.name != *name || it.lost_offsets() > 0)))
    }

    pub(super) fn judge(&self) -> Verdict {
        let obstacle = self.obstacle();
        let is_ready = obstacle.is_none() && self.copies().next().is_some();
        let text = if self.topics.is_empty() {
            "Not ready to switch: the link has no topics.".to_owned()
        } else if self.copies().next().is_none() {
            match self.topics.iter().any(|it| !it.late.is_empty()) {
                true => "Switched, but the old cluster has records that this one lacks.",
                false => "Switched: all topics of the link are stopped.",
            }
            .to_owned()
        } else {
            let answer = match obstacle {
                Some(reason) => format!("Not ready to switch: {reason}."),
                None if self.remarks.iter().any(|it| it.is_blind_spot) => {
                    "Ready to switch, apart from what the link cannot see.".to_owned()
                }
                None => "Ready to switch.".to_owned(),
            };
            format!("{answer} {} {}", self.loss(), self.groups_summary())
        };
        Verdict { is_ready, text }
    }

    /// The gravest reason against a planned switch.
    fn obstacle(&self) -> Option<String> {
        let of_topics = |start: &str, applies: fn(&TopicStatus) -> bool| {
            let count = self.copies().filter(|it| applies(it)).count();
            (count > 0).then(|| format!("{start} {}", counted(count, "topic")))
        };
        // A topic that has been switched does not hold up the others.
        let stopped = self.topics.iter().filter(|it| it.state == State::Stopped);
        let stopped = BTreeSet::from_iter(stopped.map(|it| Subject::Topic(it.name.clone())));
        let problems = self.remarks.iter().filter(|it| it.is_problem);
        let problems = problems.filter(|it| !stopped.contains(&it.subject)).count();
        let reasons = [
            of_topics("copying has failed for", |it| it.state == State::Failed),
            of_topics("a switch is unfinished for", |it| {
                it.state == State::Stopping
            }),
            of_topics("copying is paused for", |it| it.state == State::Paused),
            (problems > 0).then(|| format!("the link has {}", counted(problems, "problem"))),
            of_topics("copying does not advance for", |it| it.stall().is_some()),
            of_topics("the source's present end is unknown for", |it| {
                it.lag.is_none()
            }),
            (!self.locked.is_empty()).then(|| {
                format!(
                    "clients may be locked out of {}",
                    counted(self.locked.len(), "topic")
                )
            }),
            (!self.is_compared)
                .then(|| "no broker has compared the topics and groups yet".to_owned()),
        ];
        reasons.into_iter().flatten().next()
    }

    /// A summary of the records that only the source has.
    fn loss(&self) -> String {
        let mut partitions = self.copies().flat_map(|it| &it.partitions);
        let known = partitions.try_fold((0_i64, 0), |(sum, age), it| {
            let lag = it.source_end?.saturating_sub(it.end?).max(0);
            Some((sum.saturating_add(lag), it.source_end_age_ms?.max(age)))
        });
        let is_whole = self
            .copies()
            .all(|it| it.missing_partitions == 0 && it.state != State::Failed);
        let Some((lag, age)) = known.filter(|_| is_whole && !self.lacks_records()) else {
            return "It is unknown how many records a --stop would lose.".to_owned();
        };
        let is_open = self
            .copies()
            .flat_map(|it| &it.partitions)
            .any(|it| !it.open_transactions.is_empty());
        // Writes to a new topic or partition are unknown until the link has listed it.
        let (age, unlisted) = match self.listed_age_ms {
            Some(listed) if listed <= age.max(FRESH_MS) => (age.max(listed), String::new()),
            _ => (age, format!(" {}", self.unlisted_summary())),
        };
        format!(
            "A --stop would lose {}{} and any writes of the last {}.{unlisted}",
            counted(lag, "offset"),
            if is_open {
                ", the open transactions"
            } else {
                ""
            },
            duration(age.saturating_add(1000))
        )
    }
}
