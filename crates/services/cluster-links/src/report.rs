//! One broker's report on its links, which DescribeLogDirs carries as JSON in a tagged field.
//!
//! Tools and brokers of different releases exchange it, so a new field needs a default, and no enum may get a new variant.

use std::{collections::BTreeMap, fmt::Display, time::Duration};

use futures_util::future::join_all;
use ottla_client::{Admin, ErrorCode};
use ottla_types::{Saturate, cluster_mirror::MirrorState, text::shell_word};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::{Context as _, Failure, ForkStatus, GroupStatus, listed};

/// The value of [`Report::version`].
pub(crate) const VERSION: u32 = 1;
/// The text in the place of a setting that is not shown.
pub(crate) const HIDDEN: &str = "(hidden)";
/// The [`PartitionReport::commit_age`] of a copy without commit markers.
pub(crate) const NO_COMMIT: u64 = u64::MAX;
/// The time in which a broker must answer.
const PATIENCE: Duration = Duration::from_secs(5);

/// The reason why a copy does not advance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
pub struct Remark {
    /// Whether something is not copied that should be. Otherwise it is a note.
    pub is_problem: bool,
    /// The resource that the text names.
    pub subject: Subject,
    /// A sentence.
    pub text: String,
    /// Whether it names something that the link cannot see, and so cannot know to be copied.
    #[serde(default)]
    pub is_blind_spot: bool,
}

impl Remark {
    pub(crate) fn problem(subject: Subject, text: impl ToString) -> Self {
        Self {
            is_problem: true,
            subject,
            text: text.to_string(),
            is_blind_spot: false,
        }
    }

    pub(crate) fn blind_spot(subject: Subject, text: impl ToString) -> Self {
        Self {
            is_blind_spot: true,
            ..Self::note(subject, text)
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
    /// 0 from the first release with links, which lacks the fields that have a default.
    #[serde(default)]
    pub(crate) version: u32,
    /// `allow.everyone.if.no.acl.found`, for the links that copy from this cluster.
    #[serde(default)]
    pub(crate) allows_without_acls: Option<bool>,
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
    /// The groups that have offsets in its copies, from the same broker.
    #[serde(default)]
    pub(crate) groups: Option<Vec<GroupStatus>>,
    /// The given settings, without the details of the login.
    #[serde(default)]
    pub(crate) settings: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Round {
    /// The offset of the state from which the round began.
    pub(crate) offset: i64,
    /// The id of the cluster that has answered.
    pub(crate) cluster: Option<String>,
    pub(crate) remarks: Vec<Remark>,
    /// The source's topics that the link does not select.
    #[serde(default)]
    pub(crate) excluded: Vec<String>,
    /// The copies that are closed here, although clients may use them without an ACL at the source.
    #[serde(default)]
    pub(crate) locked: Vec<String>,
    /// The topic, partition, first offset and end of the source's records beyond a fork; `None` if that is unknown.
    #[serde(default)]
    pub(crate) late: Option<Vec<(String, i32, i64, i64)>>,
    /// The last time at which the source had no further topic or partition, apart from those with a problem in `remarks`.
    #[serde(skip)]
    pub(crate) listed_at: Option<Instant>,
    /// The milliseconds between that time and the report.
    #[serde(default)]
    pub(crate) listed_age: Option<u64>,
    /// The last time at which the link may have changed the offset of a group, and the milliseconds until the report.
    #[serde(skip)]
    pub(crate) offsets_changed_at: Option<Instant>,
    #[serde(default)]
    pub(crate) offsets_change_age: Option<u64>,
    /// Whether a source topic was a copy itself when the link last looked.
    #[serde(default)]
    pub(crate) is_chained: Option<bool>,
}

impl Round {
    /// A copy for a report.
    pub(crate) fn reported(&self) -> Self {
        let age = |time: Instant| time.elapsed().as_millis().saturate();
        Self {
            listed_age: self.listed_at.map(age),
            offsets_change_age: self.offsets_changed_at.map(age),
            ..self.clone()
        }
    }

    /// The advice for the selected topics among [`Self::locked`], if there is any.
    pub(crate) fn lockout(&self, selects: impl Fn(&str) -> bool) -> Option<String> {
        let topics = Vec::from_iter(self.locked.iter().filter(|it| selects(it)));
        let first = shell_word(topics.first()?);
        Some(format!(
            "Clients may be locked out of {}: the source may admit them without an ACL, but this cluster does not. Give each topic \
             an ACL here, and check the rights on its groups. To open one to everybody: ottla acls --bootstrap-server HOST:PORT \
             --add --allow-principal 'User:*' --operation All --topic {first}",
            listed(&topics)
        ))
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct TopicReport {
    pub(crate) name: String,
    pub(crate) link: Option<String>,
    /// `ottla.mirror.state` in the broker's metadata.
    setting: String,
    pub(crate) has_fork: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) fork: Option<ForkStatus>,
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
    /// The milliseconds since the copy last got records, or was found to lack none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) progress_age: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_throttled: bool,
    /// The least number of milliseconds since the copy got a commit marker, or [`NO_COMMIT`].
    #[serde(default)]
    pub(crate) commit_age: u64,
    /// The milliseconds since a time whose records the copy has, each with the outcome of its transaction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) synced_age: Option<u64>,
    /// The offsets that the source has lost at its log start, and that the copy keeps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) kept: Option<(i64, i64)>,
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
        let shows_topic = |name: &String| may_describe(&Subject::Topic(name.clone()));
        self.topics.retain(|it| shows_topic(&it.name));
        for link in &mut self.links {
            if let Some(groups) = link.groups.as_mut().filter(|it| !it.is_empty()) {
                groups.retain(|it| may_describe(&Subject::Group(it.name.clone())));
                // An empty list would say that no group is copied.
                link.groups.take_if(|it| it.is_empty());
            }
            if let Some(round) = &mut link.round {
                round.excluded.retain(shows_topic);
                round.locked.retain(shows_topic);
                if let Some(late) = &mut round.late {
                    late.retain(|it| shows_topic(&it.0));
                }
            }
            // The patterns name topics and groups too.
            for (key, value) in &mut link.settings {
                let all = match key.split_once('.') {
                    Some(("topics", _)) => Subject::Topic("*".to_owned()),
                    Some(("groups", _)) => Subject::Group("*".to_owned()),
                    _ => continue,
                };
                if !may_describe(&all) {
                    HIDDEN.clone_into(value);
                }
            }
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
