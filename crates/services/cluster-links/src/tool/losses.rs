//! Names and records the offsets that a command gives up.

use std::{collections::BTreeSet, sync::Arc};

use ottla_client::{Admin, AlterConfig, ConfigResource};
use ottla_types::{
    LeaderEpoch, Offset, WallMs,
    loss::{Loss, cause},
    text::counted,
};

use super::{Switch, Tool};
pub(super) use crate::late::Span;
use crate::{
    Context as _, Failure,
    late::{self, Late},
    listed,
};

/// The spans in words, such as `t-0 (offsets 2 to 3)`.
pub(super) fn named(spans: &[Span]) -> Vec<String> {
    let name = |(partition, offsets): &Span| {
        format!(
            "{partition} (offsets {} to {})",
            offsets.start,
            offsets.end - 1
        )
    };
    spans.iter().map(name).collect()
}

/// Fails if there are any `late` records at the source.
pub(super) fn check_none(late: &[Span]) -> Result<(), Failure> {
    match late {
        [] => Ok(()),
        _ => Err(Failure::new(format!(
            "The source has records that the open topics lack: {}. Stop its producers, send those records again, and \
             acknowledge the loss as `ottla health` shows.",
            listed(&named(late))
        ))),
    }
}

impl Tool<'_> {
    /// Shows each of the spans that a command deletes. `which` describes their records.
    pub(super) fn show_deleted(&self, spans: &[Span], which: &str) {
        for (partition, offsets) in spans {
            self.say(format_args!(
                "{partition}: deletes offsets {} to {}, records {which}.",
                offsets.start,
                offsets.end - 1
            ));
        }
    }

    /// The offsets that the source has beyond the forks of the selected topics.
    pub(super) async fn late(&self, source: &Admin, options: &Switch) -> Result<Late, Failure> {
        let metadata = source.describe_all_partitions().await;
        let mut metadata = metadata.context_at(source, "reach the source")?;
        metadata.topics.retain(|name, _| options.selects(name));
        let now = WallMs((self.clock)());
        late::find(
            [source, &self.target],
            &metadata,
            &self.store,
            &self.name,
            now,
            &mut late::Aborted::default(),
        )
        .await
    }

    /// Records `spans` as losses of this cluster's topics, unless an earlier run has done so.
    pub(super) async fn record_losses(&self, spans: &[Span]) -> Result<(), Failure> {
        let spans = Vec::from_iter(spans.iter().filter(|it| !it.1.is_empty()));
        if spans.is_empty() {
            return Ok(());
        }
        let (target, action) = (&self.target, "record the loss");
        let names = BTreeSet::from_iter(spans.iter().map(|it| Arc::clone(&it.0.topic)));
        let metadata = target.describe_partitions(&Vec::from_iter(names)).await;
        let metadata = metadata.context_at(target, action)?;
        let brokers = ConfigResource::new(ConfigResource::BROKER, "");
        let stored = late::recorded(target).await?;
        let stored = stored.iter().filter(|it| it.cause == cause::LINK);
        let stored = BTreeSet::from_iter(stored.map(|it| (it.id, it.start, it.end)));
        let (now, mut changes) = (WallMs((self.clock)()), Vec::new());
        for (partition, offsets) in &spans {
            let topic = metadata.topics.get(&partition.topic);
            let topic = topic.filter(|it| !it.id.is_zero()).ok_or_else(|| {
                Failure::new(format!("Cannot {action}: this cluster has no {partition}."))
            })?;
            let id = (topic.id, partition.partition);
            let (start, end) = (Offset(offsets.start), Offset(offsets.end));
            if !stored.contains(&(id, start, end)) {
                // No record that this cluster still has belongs to the loss.
                let loss = Loss::new(id, start..end, LeaderEpoch(-1), cause::LINK, now);
                changes.push(AlterConfig::set(loss.key(), Loss::VALUE));
            }
        }
        for batch in changes.chunks(Loss::PER_REQUEST) {
            let written = target.alter_configs(&brokers, batch).await;
            written.context_at(target, action)?;
        }
        self.say(format_args!(
            "Recorded {}. 'ottla health' reports losses until they are acknowledged.",
            counted(spans.len(), "lost range")
        ));
        Ok(())
    }
}
