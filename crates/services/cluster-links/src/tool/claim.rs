//! Claims on topics (L6). They show an interrupted switch, and end an earlier one that still runs.

use super::Tool;
use crate::{
    Context as _, Failure,
    store::{Action, Change, Claim, Key, Value},
};

/// The id of this run's claims.
#[derive(Clone, Copy, Debug)]
pub(super) struct Claimed(u64);

impl Tool<'_> {
    /// Takes over `topics` from any other command.
    pub(super) async fn claim(&self, topics: &[&str], action: Action) -> Result<Claimed, Failure> {
        let id = getrandom::u64().context("read random numbers")?;
        let changes = Vec::from_iter(topics.iter().map(|&topic| {
            let earlier = self.store.read().claim(topic).cloned();
            let claim = Claim {
                link: self.name.clone(),
                action,
                id,
                has_sealed: earlier.as_ref().is_some_and(|it| it.has_sealed),
                replacement: earlier.and_then(|it| it.replacement),
            };
            (Key::Claim(topic.to_owned()), Some(Value::Claim(claim)))
        }));
        self.write(&changes).await?;
        Ok(Claimed(id))
    }

    /// The `topics` that no other command has taken over, or opened before the claim.
    pub(super) async fn still_claimed<'t>(
        &self,
        claimed: Claimed,
        topics: &[&'t str],
    ) -> Result<Vec<&'t str>, Failure> {
        self.load().await?;
        let records = self.store.read();
        let is_ours = |topic: &&str| {
            (records.claim(topic)).is_some_and(|it| {
                it.id == claimed.0
                    && (it.action == Action::Reverse || records.fork_of(topic).is_none())
            })
        };
        Ok(topics.iter().copied().filter(is_ours).collect())
    }

    /// Fails unless all `topics` are [still claimed](Self::still_claimed).
    pub(super) async fn confirm(&self, claimed: Claimed, topics: &[&str]) -> Result<(), Failure> {
        let mut ours = self.still_claimed(claimed, topics).await?.into_iter();
        match topics.iter().find(|it| ours.next() != Some(**it)) {
            Some(topic) => Err(Failure::new(format!(
                "Another command has taken over {topic}. --describe shows its state."
            ))),
            None => Ok(()),
        }
    }

    /// Whether `action` has claimed `topic`, and has not finished.
    pub(super) fn has_begun(&self, topic: &str, action: Action) -> bool {
        self.store
            .read()
            .claim(topic)
            .is_some_and(|it| it.action == action)
    }

    /// Whether a seal of the source's `topic` is that of this cluster's promote.
    pub(super) fn has_sealed(&self, topic: &str) -> bool {
        self.store
            .read()
            .claim(topic)
            .is_some_and(|it| it.has_sealed)
    }

    /// The claims on `topics` after `change`.
    pub(super) fn changed_claims(
        &self,
        topics: &[&str],
        change: impl Fn(&mut Claim),
    ) -> Vec<Change> {
        let changed = topics.iter().filter_map(|&topic| {
            let mut claim = self.store.read().claim(topic)?.clone();
            change(&mut claim);
            Some((Key::Claim(topic.to_owned()), Some(Value::Claim(claim))))
        });
        changed.collect()
    }

    /// The changes that delete the claims on `topics`.
    pub(super) fn releases(&self, topics: &[&str]) -> Vec<Change> {
        let records = self.store.read();
        let claimed = topics.iter().filter(|it| records.claim(it).is_some());
        claimed
            .map(|it| (Key::Claim((*it).to_owned()), None))
            .collect()
    }
}
