//! One broker's report on its links, which DescribeLogDirs carries as JSON in a tagged field.

use std::{fmt::Display, time::Duration};

use futures_util::future::join_all;
use ottla_client::{Admin, ErrorCode};
use ottla_types::cluster_mirror::MirrorState;
use serde::{Deserialize, Serialize};

use crate::{Context as _, Failure};

/// The time in which a broker must answer.
const PATIENCE: Duration = Duration::from_secs(5);

/// The reason why a copy does not advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Cause {
    /// An outage, or anything else that may end by itself.
    Passing,
    /// The source has other records from this offset on.
    Diverged(i64),
    /// The source may have removed tombstones or markers that the copy lacks.
    MissedDeletions,
    /// A gap has no room for the markers of the transactions before it.
    NoRoom,
    /// The source has another topic of this name.
    Recreated,
    /// The source has no such topic, or is another cluster.
    Missing,
    /// The copy was deleted.
    Deleted,
    /// The copy has lost `ottla.mirror.state`, or its link.
    Detached,
    /// The user may not ask for the state.
    Denied,
}

/// A [`Cause`], and a sentence that explains it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Problem {
    /// The kind.
    pub cause: Cause,
    /// The details.
    pub text: String,
}

impl Problem {
    pub(crate) fn new(cause: Cause, text: impl Into<String>) -> Self {
        let text = text.into();
        Self { cause, text }
    }

    pub(crate) fn passing(error: impl ToString) -> Self {
        Self::new(Cause::Passing, error.to_string())
    }

    /// Whether the copy stays as it is until somebody acts.
    #[must_use]
    pub fn is_failure(&self) -> bool {
        self.cause != Cause::Passing
    }
}

/// The resource that a reader must be allowed to describe.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Subject {
    /// None but the cluster.
    Link,
    /// A topic.
    Topic(String),
    /// A group.
    Group(String),
}

/// A finding about topics, settings, ACLs or groups.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Remark {
    /// Whether something is not copied that should be. Otherwise it is a note.
    pub is_problem: bool,
    /// The resource that the text names.
    pub subject: Subject,
    /// A sentence.
    pub text: String,
}

impl Remark {
    pub(crate) fn problem(subject: Subject, text: impl ToString) -> Self {
        Self {
            is_problem: true,
            subject,
            text: text.to_string(),
        }
    }

    pub(crate) fn note(subject: Subject, text: impl ToString) -> Self {
        Self {
            is_problem: false,
            ..Self::problem(subject, text)
        }
    }
}

/// The report of one broker.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    pub(crate) broker: i32,
    /// The offset up to which the broker has read the state of the links.
    pub(crate) offset: i64,
    /// The reason why it cannot read on.
    pub(crate) problem: Option<String>,
    /// The topic of the broker's schema registry.
    pub(crate) registry_topic: String,
    pub(crate) links: Vec<LinkReport>,
    /// The bound topics, and all that are not open.
    pub(crate) topics: Vec<TopicReport>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LinkReport {
    pub(crate) name: String,
    pub(crate) source: String,
    pub(crate) cluster: Option<String>,
    pub(crate) is_paused: bool,
    /// The last round of the broker that follows the source's topics, settings, ACLs and groups.
    pub(crate) round: Option<Round>,
    /// The switches that have begun, from the same broker.
    pub(crate) unfinished: Vec<Remark>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Round {
    /// The offset of the state from which the round began.
    pub(crate) offset: i64,
    /// The id of the cluster that has answered.
    pub(crate) cluster: Option<String>,
    pub(crate) remarks: Vec<Remark>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct TopicReport {
    pub(crate) name: String,
    pub(crate) link: Option<String>,
    /// `ottla.mirror.state` in the broker's metadata.
    setting: String,
    pub(crate) has_fork: bool,
    pub(crate) problem: Option<Problem>,
    /// The other cluster's run that this topic has been reversed from.
    pub(crate) reverses: Option<String>,
    pub(crate) count: usize,
    /// The number of further partitions that the source has.
    pub(crate) missing: usize,
    /// The partitions that the broker leads.
    pub(crate) partitions: Vec<PartitionReport>,
}

impl TopicReport {
    pub(crate) fn new(name: &str, state: MirrorState) -> Self {
        Self {
            name: name.to_owned(),
            setting: state.name().to_owned(),
            ..Self::default()
        }
    }

    pub(crate) fn state(&self) -> MirrorState {
        MirrorState::named(&self.setting)
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct PartitionReport {
    pub(crate) index: i32,
    pub(crate) epoch: i32,
    pub(crate) stable: i64,
    /// The high watermark.
    pub(crate) end: i64,
    /// Whether the partition has the topic's state, and all its records are committed.
    pub(crate) is_settled: bool,
    /// Whether the copy's last batch or epoch has been compared with the source.
    pub(crate) is_checked: bool,
    /// The source's high watermark, and the milliseconds since it was read.
    pub(crate) source: Option<(i64, u64)>,
    /// The first offsets of the source's open transactions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) open: Vec<i64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) lost: Vec<(i64, i64)>,
    /// The reason why the partition does not advance, and its age in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) problem: Option<(Problem, u64)>,
}

impl Report {
    /// The bytes of the tagged field, without the resources that the client may not describe.
    #[must_use]
    pub fn encode(mut self, may_describe: &dyn Fn(&Subject) -> bool) -> Vec<u8> {
        (self.topics).retain(|it| may_describe(&Subject::Topic(it.name.clone())));
        for link in &mut self.links {
            let of_round = link.round.as_mut().map(|it| &mut it.remarks);
            for remarks in of_round.into_iter().chain([&mut link.unfinished]) {
                remarks.retain(|it| may_describe(&it.subject));
            }
        }
        // A value of these types cannot fail to be written.
        serde_json::to_vec(&self).unwrap_or_default()
    }
}

/// The report of each unfenced broker, or the reason why it has given none.
pub(crate) async fn collect(admin: &Admin) -> Result<Vec<Result<Report, Problem>>, Failure> {
    let brokers = admin
        .brokers()
        .await
        .context_at(admin, "list the brokers")?;
    let ask = async |id: i32| {
        let failed = |cause, reason: &dyn Display| {
            Problem::new(cause, format!("Cannot ask broker {id}: {reason}"))
        };
        match tokio::time::timeout(PATIENCE, admin.mirror_report(id)).await {
            Err(_) => Err(failed(Cause::Passing, &"it does not answer.")),
            Ok(Err(error)) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => Err(
                failed(Cause::Denied, &"the user needs Describe on the cluster."),
            ),
            Ok(Err(error)) if error.is_retriable() => Err(failed(Cause::Passing, &error)),
            Ok(Err(error)) => Err(failed(Cause::Missing, &error)),
            Ok(Ok(None)) => Err(failed(
                Cause::Missing,
                &"it does not run a release of Ottla that links clusters.",
            )),
            Ok(Ok(Some(bytes))) => {
                serde_json::from_slice(&bytes).map_err(|it| failed(Cause::Missing, &it))
            }
        }
    };
    Ok(join_all(brokers.iter().map(|it| ask(it.id))).await)
}
