//! The groups of a deleted topic. Their coordinators restore the offsets when the topic returns.

use std::collections::BTreeSet;

use ottla_client::Admin;
use ottla_protocol::broker::saved_offsets::{GroupsQuestion, GroupsReport, SavedGroup};
use ottla_types::{Saturate, TopicId, text::counted};

use super::Result;
use crate::brokers::ask_until;

pub(crate) struct SavedGroups {
    pub(super) groups: Vec<SavedGroup>,
    /// The number of coordinators that did not answer.
    pub(crate) unavailable: usize,
}

impl SavedGroups {
    /// Asks all coordinators. `returns_as` announces the undelete to them.
    pub(crate) async fn load(
        admin: &Admin,
        topic: TopicId,
        returns_as: Option<String>,
    ) -> Result<Self> {
        Self::ask(admin, &GroupsQuestion { topic, returns_as }, |_| true).await
    }

    /// Waits for the offsets of an undeleted topic, and returns the groups that do not have them yet.
    pub(super) async fn outstanding(admin: &Admin, topic: TopicId) -> Result<Self> {
        let question = GroupsQuestion {
            topic,
            returns_as: None,
        };
        let mut left = Self::ask(admin, &question, |it| it.is_share).await?;
        left.groups.retain(|it| !it.is_share);
        Ok(left)
    }

    async fn ask(
        admin: &Admin,
        question: &GroupsQuestion,
        is_settled: fn(&SavedGroup) -> bool,
    ) -> Result<Self> {
        let ask = |broker| admin.saved_groups(broker, question);
        let answers = ask_until(admin, ask, |reports| {
            let all = Self::of(reports);
            all.unavailable == 0 && all.groups.iter().all(is_settled)
        });
        Ok(Self::of(&answers.await?.given))
    }

    fn of(reports: &[(i32, GroupsReport)]) -> Self {
        let reports = reports.iter().map(|it| &it.1);
        let all: usize = reports
            .clone()
            .map(|it| it.coordinators)
            .max()
            .unwrap_or(0)
            .saturate();
        let answered = BTreeSet::from_iter(reports.clone().flat_map(|it| &it.answered));
        let mut groups = Vec::from_iter(reports.flat_map(|it| &it.groups).cloned());
        groups.sort_by(|a, b| a.id.cmp(&b.id));
        groups.dedup_by(|a, b| a.id == b.id);
        Self {
            groups,
            unavailable: all.saturating_sub(answered.len()),
        }
    }

    /// A sentence about the coordinators that did not answer.
    pub(super) fn gap(&self) -> Option<String> {
        (self.unavailable > 0).then(|| {
            format!(
                "{} did not answer, so the offsets of some groups are unknown. Saved offsets are restored when their \
                 coordinator is back.",
                counted(self.unavailable, "group coordinator")
            )
        })
    }
}
