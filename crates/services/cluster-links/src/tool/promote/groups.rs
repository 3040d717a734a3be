//! Copies the last offsets and settings of groups, once both sides stand still.

use ottla_client::{TopicPartition, admin::groups::GroupKind};

use super::{Ends, Promotion, active_groups};
use crate::{
    Context as _, Failure, Switch, Tool,
    sync::groups::{self, Pass},
    tool::{claim::Claimed, wait::Pending},
};

impl Tool<'_> {
    /// Fails unless each group continues here where it has stopped at the source. The copies have `ends`.
    pub(super) async fn move_groups(
        &self,
        (promotion, claimed): (&Promotion<'_>, Claimed),
        ends: &Ends,
        options: &Switch,
    ) -> Result<(), Failure> {
        let active = active_groups::obstacles(promotion, self, options).await;
        self.guard(promotion, active.and_then(|it| super::none_of(&it)))?;
        let sync = async |pass| {
            let sides = groups::Sides {
                source: &promotion.source,
                target: &self.target,
                store: &self.store,
                now_ms: (self.clock)(),
                pass,
            };
            Box::pin(groups::sync(
                &sides,
                &promotion.settings.groups,
                &promotion.topics,
            ))
            .await
        };
        let moved = self.until(async || {
            self.confirm(claimed, &promotion.names)
                .await
                .map_err(Pending::Refused)?;
            let remarks = sync(Pass::Last).await?;
            if let Some(problem) = remarks.iter().find(|it| it.is_problem) {
                return Err(Pending::retry(problem.text.clone()));
            }
            if !options.allows_active_groups {
                self.check_shares(promotion, ends).await?;
            }
            Ok(remarks)
        });
        let notes = match self.guard(promotion, moved.await)? {
            Some(notes) => Some(notes),
            None => {
                // This pass copies the groups that can be read.
                self.confirm(claimed, &promotion.names).await?;
                self.guard(promotion, sync(Pass::Renewal).await)?
            }
        };
        for note in notes.iter().flatten() {
            self.say(format_args!("Note: {}", note.text));
        }
        Ok(())
    }

    /// Reads the positions of share groups back, since one without a position skips its backlog.
    async fn check_shares(&self, promotion: &Promotion<'_>, ends: &Ends) -> Result<(), Failure> {
        let mut shares = groups::list(&promotion.source, &promotion.settings.groups).await?;
        shares.retain(|it| it.kind == GroupKind::Share);
        for batch in shares.chunks(100) {
            let read = |side| groups::read_listed(side, batch, &promotion.topics, false);
            let (theirs, ours) = tokio::join!(read(&promotion.source), read(&self.target));
            for ((id, theirs), ours) in theirs.into_iter().zip(ours.into_values()) {
                let action = format!("read the positions of the share group {id}");
                let ours = ours.context_at(&self.target, &action)?;
                for (partition, position) in theirs.context_at(&promotion.source, &action)? {
                    let wanted = ends.get(&partition).map(|end| position.offset.min(*end));
                    let own = ours.get(&partition).map(|it| it.offset);
                    // Workers that have started here before the link gave them a position have begun at the end.
                    if own < wanted || own > wanted && !self.has_written(&id, &partition) {
                        return Err(Failure::new(format!(
                            "The share group {id} has not got its position in {partition}, offset {}. If it has run here, delete it here.",
                            position.offset
                        )));
                    }
                }
            }
        }
        Ok(())
    }

    /// Whether the link has ever given `group` an offset in `partition`.
    fn has_written(&self, group: &str, partition: &TopicPartition) -> bool {
        let records = self.store.read();
        let offsets = records
            .binding(&partition.topic)
            .and_then(|it| records.group(&it.run, group));
        offsets
            .and_then(|it| it.get(&partition.partition.0)?.written)
            .is_some()
    }
}
