//! The data of one update of `ottla top`.

use std::collections::BTreeSet;

use ottla_advisor::{
    health::Health,
    overview::{Overview, overview_after},
};
use ottla_client::{Admin, ClientError};

#[derive(Clone, Debug)]
pub(super) struct Snapshot {
    /// The verdict that the overview is based on.
    pub(super) health: Health,
    pub(super) overview: Overview,
}

impl Snapshot {
    pub(super) async fn take(
        admin: &Admin,
        health: Health,
        earlier: Option<&Self>,
    ) -> Result<Self, ClientError> {
        let overview = overview_after(admin, &health, earlier.map(|it| &it.overview)).await?;
        Ok(Self { health, overview })
    }
}

/// Tells which sums of log sizes are complete. A sum is incomplete if the leader of one of its partitions has reported no size.
pub(super) struct Sizes<'a> {
    incomplete_topics: BTreeSet<&'a str>,
    incomplete_leaders: BTreeSet<i32>,
}

impl<'a> Sizes<'a> {
    pub(super) fn of(overview: &'a Overview) -> Self {
        let unknown = overview.partitions.iter().filter(|it| it.bytes.is_none());
        let (incomplete_topics, incomplete_leaders) = unknown
            .map(|it| (&*it.id.topic, it.metadata.leader))
            .unzip();
        Self {
            incomplete_topics,
            incomplete_leaders,
        }
    }

    pub(super) fn knows_all(&self) -> bool {
        self.incomplete_topics.is_empty()
    }

    pub(super) fn knows_topic(&self, name: &str) -> bool {
        !self.incomplete_topics.contains(name)
    }

    pub(super) fn knows_leader(&self, broker: i32) -> bool {
        !self.incomplete_leaders.contains(&broker)
    }
}
