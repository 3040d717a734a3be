//! The deleted topics of a cluster, and the choice of one of them.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fmt,
    str::FromStr,
};

use jiff::Timestamp;
use ottla_client::{Admin, ClientError};
use ottla_protocol::broker::deleted_topics::{KeptTopic, Question};
use ottla_types::{
    Saturate, TopicId,
    text::{Escaped, Quoted, joined},
};

use super::{Result, refusal};
use crate::brokers::{Answers, ask_until};

/// The most candidates that an error names.
const MAX_CANDIDATES: usize = 10;

/// A deleted topic, as `NAME` or `NAME:ID`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selector {
    /// The topic's name at the deletion.
    pub name: String,
    /// The topic's id, which tells topics of one name apart.
    pub id: Option<TopicId>,
}

impl FromStr for Selector {
    type Err = ClientError;

    fn from_str(text: &str) -> Result<Self> {
        let Some((name, id)) = text.split_once(':') else {
            return Ok(Self {
                name: text.to_owned(),
                id: None,
            });
        };
        match id.parse::<TopicId>() {
            Ok(id) if !id.is_zero() => Ok(Self {
                name: name.to_owned(),
                id: Some(id),
            }),
            _ => Err(refusal(format!(
                "{} is not a topic id. --list-deleted shows the ids.",
                Quoted(id)
            ))),
        }
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Escaped(&self.name))?;
        self.id.iter().try_for_each(|id| write!(f, ":{id}"))
    }
}

/// A deleted topic, from the reports of all brokers.
#[derive(Clone, Debug)]
pub struct DeletedTopic {
    /// The topic. Its size and copies are totals, and its expiry is the earliest one.
    pub kept: KeptTopic,
    /// The brokers with copies.
    pub brokers: Vec<i32>,
    /// The number of registered brokers that have not said which copies they have.
    unknown_brokers: usize,
}

impl DeletedTopic {
    /// The selector that means only this topic.
    #[must_use]
    pub fn selector(&self) -> Selector {
        Selector {
            name: self.kept.name.clone(),
            id: Some(self.kept.id),
        }
    }

    /// The number of partitions that are known to have a complete copy.
    #[must_use]
    pub fn complete_partitions(&self) -> i32 {
        BTreeSet::from_iter(self.kept.complete_partitions.iter().flatten())
            .len()
            .saturate()
    }

    /// Whether the topic is neither undeleted nor purged.
    #[must_use]
    pub const fn can_be_purged(&self) -> bool {
        self.kept.undeleted_as.is_none() && !self.kept.is_purged
    }

    /// The state in one word: `kept`, `partial`, `gone`, `unknown`, `undeleting`, `undeleted` or `purging`.
    #[must_use]
    pub fn state(&self) -> &'static str {
        match self.kept.undeleted_as {
            Some(_) if self.kept.is_open => "undeleted",
            Some(_) => "undeleting",
            None if self.kept.is_purged => "purging",
            None if self.complete_partitions() == self.kept.partitions => "kept",
            None if self.unknown_brokers > 0 => "unknown",
            None if self.kept.copy_count > 0 => "partial",
            None => "gone",
        }
    }

    /// Combines the reports about each topic. `missing` is the number of brokers without an answer.
    pub(super) fn merge<T: IntoIterator<Item = KeptTopic>>(
        reports: Vec<(i32, T)>,
        missing: usize,
    ) -> Vec<Self> {
        let (mut topics, registered) = (BTreeMap::<TopicId, Self>::new(), reports.len() + missing);
        for (broker, reported) in reports {
            for kept in reported {
                let brokers =
                    Vec::from_iter((kept.copy_count > 0 || kept.is_pending).then_some(broker));
                let known = usize::from(kept.complete_partitions.is_some() && !kept.is_pending);
                if let Some(topic) = topics.get_mut(&kept.id) {
                    topic.unknown_brokers = topic.unknown_brokers.saturating_sub(known);
                    topic.add(kept, brokers);
                } else {
                    let unknown_brokers = registered - known;
                    topics.insert(
                        kept.id,
                        Self {
                            kept,
                            brokers,
                            unknown_brokers,
                        },
                    );
                }
            }
        }
        topics.into_values().collect()
    }

    fn add(&mut self, other: KeptTopic, brokers: Vec<i32>) {
        let kept = &mut self.kept;
        kept.expires_at = kept.expires_at.min(other.expires_at);
        kept.undeleted_as = kept.undeleted_as.take().or(other.undeleted_as);
        kept.is_open |= other.is_open;
        kept.may_lack_records |= other.may_lack_records;
        kept.is_purged &= other.is_purged;
        kept.is_pending |= other.is_pending;
        kept.copy_count = kept.copy_count.saturating_add(other.copy_count);
        kept.bytes = kept.bytes.saturating_add(other.bytes);
        kept.copies.extend(other.copies);
        if let Some(complete) = other.complete_partitions {
            kept.complete_partitions
                .get_or_insert_default()
                .extend(complete);
        }
        if let Some(lost) = other.lost_offset_topics {
            kept.lost_offset_topics.get_or_insert_default().extend(lost);
        }
        self.brokers.extend(brokers);
    }
}

/// The deleted topics that the user may describe.
#[derive(Debug)]
pub struct Listing {
    /// The topics, the latest deletion first.
    pub topics: Vec<DeletedTopic>,
    /// A sentence for each broker whose copies are not counted.
    pub unanswered: Vec<String>,
}

impl Listing {
    /// Asks all brokers.
    ///
    /// # Errors
    /// If none of them answers, as in a cluster of Apache Kafka.
    pub async fn load(admin: &Admin) -> Result<Self> {
        Self::load_when(admin, |it| !it.is_pending).await
    }

    /// Asks all brokers, until each reported topic is settled or the time is over.
    ///
    /// # Errors
    /// Those of [`Self::load`].
    pub async fn load_when(admin: &Admin, is_settled: impl Fn(&KeptTopic) -> bool) -> Result<Self> {
        let ask = |broker| admin.deleted_topics(broker, Question::default());
        let Answers { given, missing, .. } = ask_until(admin, ask, |all| {
            all.iter().flat_map(|it| &it.1).all(&is_settled)
        })
        .await?;
        let mut topics = DeletedTopic::merge(given, missing.len());
        topics.sort_by_key(|it| Reverse(it.kept.deleted_at));
        Ok(Self {
            topics,
            unanswered: missing,
        })
    }

    /// The topics that `selector` may mean.
    pub(super) fn matching(&self, selector: &Selector) -> Vec<&DeletedTopic> {
        let named = self
            .topics
            .iter()
            .filter(|it| it.kept.name == selector.name);
        named
            .filter(|it| {
                selector
                    .id
                    .map_or(!it.kept.is_purged, |id| id == it.kept.id)
            })
            .collect()
    }

    /// The topic that `selector` means.
    ///
    /// # Errors
    /// Unless there is exactly one.
    pub fn find(&self, selector: &Selector) -> Result<&DeletedTopic> {
        match self.matching(selector)[..] {
            [only] => Ok(only),
            [] => Err(not_kept(selector)),
            ref several => {
                let candidates = several.iter().take(MAX_CANDIDATES).map(|it| {
                    let time =
                        Timestamp::from_millisecond(it.kept.deleted_at.0).unwrap_or_default();
                    format!(
                        "{} (deleted {time:.0}, {} bytes)",
                        it.selector(),
                        it.kept.bytes
                    )
                });
                Err(refusal(format!(
                    "{} deleted topics had the name {selector}. Choose one with --topic NAME:ID: {}.",
                    several.len(),
                    joined(candidates)
                )))
            }
        }
    }
}

pub(super) fn not_kept(selector: &Selector) -> ClientError {
    refusal(format!(
        "No deleted topic {selector} is kept, or you lack the right to describe it; --list-deleted shows the kept \
         ones. If it has expired or was purged, a backup may still have it."
    ))
}
