//! When topics were last written and read, and which of them are unused.
//!
//! Each broker knows only the clients that it has served. A topic is therefore unused only if all its brokers say so.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_client::{
    Admin, ClientError,
    admin::groups::{GroupFilter, GroupListing, GroupState},
};
use ottla_protocol::broker::use_report;
use ottla_types::{ErrorCode, TopicId};

use crate::brokers::ask_all;

/// A time is shown if the true one cannot be later by more than this.
const PRECISION: Duration = Duration::from_secs(3600);

/// The default topic of schema registries, which may come from a registry that does not mark it.
const REGISTRY_TOPIC: &str = "_schemas";

/// The last write or read of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Last {
    /// The last use was this long ago.
    Ago(Duration),
    /// There has been none since the topic was created.
    Never,
    /// There has been none for this long, and earlier ones are unknown.
    NotWithin(Duration),
    /// A broker has not answered, or its record has only just begun.
    Unknown,
}

/// The use of a topic, from the records of its brokers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicUse {
    /// The time for which every use is known. `None` if a broker of the topic has not answered.
    pub known: Option<Duration>,
    /// Whether that time began with the creation of the topic.
    is_since_creation: bool,
    is_of_service: bool,
    /// The times since the last known write and read.
    ages: [Option<Duration>; 2],
}

/// Whether a topic was used within a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The topic was read, is new, or belongs to a service or to a group with members.
    Used,
    /// The topic was written, but not read.
    Unread,
    /// The topic was neither written nor read.
    Unused,
    /// The brokers do not know of the whole period.
    Unknown,
}

/// The use of the topics that the user may describe.
#[derive(Clone, Debug, Default)]
pub struct Uses {
    topics: BTreeMap<TopicId, TopicUse>,
    /// A sentence for each broker that has not answered.
    pub unanswered: Vec<String>,
}

/// A topic with its verdict.
#[derive(Clone, Debug)]
pub struct Judged {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: TopicId,
    /// Its use.
    pub usage: TopicUse,
    /// Whether it was used within the period.
    pub verdict: Verdict,
    /// Whether the members of a group that the user may not describe could have paused it.
    pub may_be_paused: bool,
}

impl Last {
    /// Words for a person. `length` formats a duration.
    pub fn text(self, length: impl FnOnce(Duration) -> String) -> String {
        match self {
            Self::Ago(time) if time < Duration::from_secs(1) => "just now".to_owned(),
            Self::Ago(time) => format!("{} ago", length(time)),
            Self::Never => "never".to_owned(),
            Self::NotWithin(time) => format!("not for {}", length(time)),
            Self::Unknown => "unknown".to_owned(),
        }
    }
}

impl TopicUse {
    /// The last write.
    #[must_use]
    pub fn written(&self) -> Last {
        self.last(self.ages[0])
    }

    /// The last fetch, with or without records.
    #[must_use]
    pub fn read(&self) -> Last {
        self.last(self.ages[1])
    }

    fn last(&self, age: Option<Duration>) -> Last {
        let known = self.known.unwrap_or_default();
        match age {
            Some(age) if age <= known.saturating_add(PRECISION) => Last::Ago(age),
            None if self.is_since_creation => Last::Never,
            _ if known >= PRECISION => Last::NotWithin(known),
            _ => Last::Unknown,
        }
    }

    fn verdict(&self, period: Duration) -> Verdict {
        let [is_written, is_read] = self.ages.map(|age| age.is_some_and(|it| it < period));
        let is_covered = self.known.is_some_and(|it| it >= period);
        match (is_written, is_covered, self.is_since_creation) {
            _ if is_read || self.is_of_service => Verdict::Used,
            (true, false, false) | (false, false, true) => Verdict::Used,
            (true, ..) => Verdict::Unread,
            (false, true, _) => Verdict::Unused,
            (false, false, false) => Verdict::Unknown,
        }
    }

    fn merge(reports: &BTreeMap<i32, use_report::TopicUse>) -> Self {
        let all = || reports.values();
        let is_complete = all()
            .flat_map(|it| &it.brokers)
            .all(|it| reports.contains_key(&it.0));
        let least = |age: fn(&use_report::TopicUse) -> Option<u64>| {
            all().filter_map(age).min().map(Duration::from_millis)
        };
        Self {
            known: least(|it| Some(it.known_ms)).filter(|_| is_complete),
            is_since_creation: is_complete && all().all(|it| it.is_since_creation),
            is_of_service: all().any(|it| it.is_of_service),
            ages: [least(|it| it.written_ms), least(|it| it.read_ms)],
        }
    }
}

impl Uses {
    /// Asks all brokers about `topics`. An empty list stands for all topics.
    ///
    /// # Errors
    /// If no broker answers, the user lacks Describe on the cluster, or the brokers do not record the use of topics.
    pub async fn load(admin: &Admin, topics: &[&str]) -> Result<Self, ClientError> {
        let answers = ask_all(admin, |broker| admin.topic_use_of(broker, topics)).await?;
        let mut by_topic = BTreeMap::<TopicId, BTreeMap<_, _>>::new();
        for (broker, report) in answers.given {
            for topic in report.topics {
                by_topic.entry(topic.id).or_default().insert(broker, topic);
            }
        }
        let topics = by_topic
            .iter()
            .map(|(id, reports)| (*id, TopicUse::merge(reports)));
        Ok(Self {
            topics: topics.collect(),
            unanswered: answers.missing,
        })
    }

    /// The use of a topic. It is unknown if no broker has reported it.
    #[must_use]
    pub fn of(&self, topic: TopicId) -> TopicUse {
        self.topics.get(&topic).copied().unwrap_or_default()
    }

    /// The verdict on each topic for the last `period`.
    ///
    /// # Errors
    /// If the topics cannot be listed, or a group with members cannot be described.
    pub async fn judge(&self, admin: &Admin, period: Duration) -> Result<Vec<Judged>, ClientError> {
        let listed = admin.list_topics().await?.into_iter().map(|topic| {
            let mut usage = self.of(topic.id);
            usage.is_of_service |= topic.is_internal || topic.name == REGISTRY_TOPIC;
            Judged {
                verdict: usage.verdict(period),
                name: topic.name,
                id: topic.id,
                usage,
                may_be_paused: false,
            }
        });
        let mut topics = Vec::from_iter(listed);
        if topics
            .iter()
            .any(|it| matches!(it.verdict, Verdict::Unused | Verdict::Unread))
        {
            // A consumer that has paused its partitions sends no fetches.
            let mut groups = admin.list_groups(&GroupFilter::default()).await?;
            groups.retain(|it| !matches!(it.state, GroupState::Empty | GroupState::Dead));
            let (held, has_hidden_group) = topics_of_members(admin, &groups).await?;
            let ids = BTreeSet::from_iter(groups.iter().map(|it| it.id.as_str()));
            for topic in &mut topics {
                topic.may_be_paused = has_hidden_group;
                if held.contains(&topic.name) || is_of_streams(&topic.name, &ids) {
                    topic.verdict = Verdict::Used;
                }
            }
        }
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(topics)
    }
}

/// Whether `topic` is named like an internal topic of a Kafka Streams application with one of these `groups`. An
/// application reads its changelogs only when it starts.
fn is_of_streams(topic: &str, groups: &BTreeSet<&str>) -> bool {
    let mut prefixes = topic.match_indices('-').map(|it| &topic[..it.0]);
    let suffixes = ["-changelog", "-repartition", "-topic"];
    suffixes.iter().any(|it| topic.ends_with(it)) && prefixes.any(|it| groups.contains(it))
}

/// The topics in which one of the `groups` has an assignment or an offset, and whether ACLs hide one of them.
async fn topics_of_members(
    admin: &Admin,
    groups: &[GroupListing],
) -> Result<(BTreeSet<String>, bool), ClientError> {
    let (mut topics, mut has_hidden_group) = (BTreeSet::new(), false);
    for positions in admin
        .group_positions(groups, &BTreeSet::new())
        .await
        .into_values()
    {
        match positions {
            Ok(positions) => topics.extend(positions.partitions().map(|it| it.topic.to_string())),
            Err(error) => match error.code() {
                Some(ErrorCode::GROUP_ID_NOT_FOUND) => {}
                Some(
                    ErrorCode::GROUP_AUTHORIZATION_FAILED | ErrorCode::TOPIC_AUTHORIZATION_FAILED,
                ) => has_hidden_group = true,
                _ => return Err(error),
            },
        }
    }
    Ok((topics, has_hidden_group))
}

/// Whether `error` only says that this user, or these brokers, cannot be told about clients and the use of topics.
#[must_use]
pub fn is_unavailable(error: &ClientError) -> bool {
    matches!(
        error,
        ClientError::UnsupportedApi(_) | ClientError::Encode(_)
    ) || matches!(
        error.code(),
        Some(ErrorCode::UNSUPPORTED_VERSION | ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
    )
}

#[cfg(test)]
mod tests {
    use ottla_types::BrokerId;

    use super::*;

    const HOUR: u64 = 3_600_000;

    /// A broker's report on a topic with two brokers. Times are in hours.
    fn report(
        known: u64,
        is_since_creation: bool,
        written: Option<u64>,
        read: Option<u64>,
    ) -> use_report::TopicUse {
        use_report::TopicUse {
            brokers: vec![BrokerId(0), BrokerId(1)],
            known_ms: known * HOUR,
            is_since_creation,
            written_ms: written.map(|it| it * HOUR),
            read_ms: read.map(|it| it * HOUR),
            ..use_report::TopicUse::default()
        }
    }

    fn seen(reports: &[use_report::TopicUse]) -> String {
        let usage = TopicUse::merge(&(0..).zip(reports.iter().cloned()).collect());
        let text = |last: Last| last.text(|it| format!("{} h", it.as_secs() / 3600));
        let verdict = usage.verdict(Duration::from_millis(24 * HOUR));
        format!(
            "{}, {}: {verdict:?}",
            text(usage.written()),
            text(usage.read())
        )
    }

    #[test]
    fn the_changelog_of_a_running_application_is_in_use() {
        let groups = BTreeSet::from(["my-app"]);
        let topics = [
            "my-app-counts-changelog",
            "my-app-counts",
            "my-apple-changelog",
        ];
        assert_eq!(
            topics.map(|it| is_of_streams(it, &groups)),
            [true, false, false]
        );
    }

    #[test]
    fn a_topic_is_unused_only_if_all_its_brokers_know_of_the_whole_period() {
        let old = || report(100, true, Some(50), None);
        assert_eq!(seen(&[old(), old()]), "50 h ago, never: Unused");
        assert_eq!(
            seen(&[old(), report(100, true, None, Some(3))]),
            "50 h ago, 3 h ago: Used"
        );
        assert_eq!(
            seen(&[old(), report(100, true, Some(3), None)]),
            "3 h ago, never: Unread"
        );
        assert_eq!(
            seen(&[old(), report(30, false, None, None)]),
            "not for 30 h, not for 30 h: Unused"
        );
        assert_eq!(
            seen(&[old(), report(5, false, None, None)]),
            "not for 5 h, not for 5 h: Unknown"
        );
        assert_eq!(seen(&[old()]), "unknown, unknown: Unknown");
        assert_eq!(
            seen(&[report(100, true, Some(1), Some(2))]),
            "1 h ago, unknown: Used"
        );
        assert_eq!(
            seen(&[report(2, true, None, None), report(2, true, None, None)]),
            "never, never: Used"
        );
        let of_service = use_report::TopicUse {
            is_of_service: true,
            ..old()
        };
        assert_eq!(seen(&[old(), of_service]), "50 h ago, never: Used");
        assert_eq!(
            TopicUse::default().verdict(Duration::ZERO),
            Verdict::Unknown
        );
    }
}
