//! Plans the partitions of one topic, from the manifest if that names their objects and from a listing otherwise.

use std::{collections::BTreeSet, sync::Arc};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use ottla_tiering::RemoteSegment;
use ottla_types::Saturate;

use super::{
    Source,
    choice::Backup,
    inference::{self, Uploads},
    origin::Origin,
    partition::{Facts, PartitionPlan},
    selection::Selected,
};
use crate::{
    Error,
    state::{Topic, Version},
    utc,
};

/// The most partitions of one topic. An object's name can claim any number.
const MAX_PARTITIONS: i32 = 100_000;
const CONCURRENT_PARTITIONS: usize = 4;

/// A topic of the source, and all that decides which of its records are restored.
pub(super) struct SourceTopic<'a> {
    pub(super) source: &'a Source,
    pub(super) selected: &'a Selected<'a>,
    /// The backup, if it lists the topic.
    pub(super) backup: Option<&'a Backup>,
    /// Whether the target still has the topic itself.
    pub(super) is_live: bool,
    /// Whether the bucket has segments of the topic.
    pub(super) has_segments: bool,
    pub(super) origin: &'a Origin,
    /// The origin of the interrupted restore that this one continues.
    pub(super) earlier: Option<&'a Origin>,
}

impl SourceTopic<'_> {
    /// Plans all partitions. `least` is the value of `--partitions`.
    pub(super) async fn partitions(&self, least: Option<i32>) -> Result<Vec<PartitionPlan>, Error> {
        let name = &self.selected.name;
        let stored = match self.is_inferred() {
            true => inference::list_partitions(self.source, self.selected).await?,
            false => BTreeSet::new(),
        };
        let [listed, next] = self
            .entries()
            .map(|it| it.map(|it| it.partitions.len().saturate()));
        let is_open_ended =
            next.is_none() && self.backup.is_none_or(|it| !it.is_named && !it.is_late);
        let uploaded = stored
            .last()
            .filter(|_| is_open_ended)
            .map(|it| it.saturating_add(1));
        let count = listed.max(next).or(least).max(uploaded).unwrap_or(1);
        if count > MAX_PARTITIONS {
            return Err(Error::new(format!(
                "The topic {name} would have {count} partitions. The limit is {MAX_PARTITIONS}."
            )));
        }
        let plans = stream::iter(0..count).map(async |index| {
            let plan = Box::pin(self.partition(index, stored.contains(&index))).await;
            plan.map_err(|error| error.reworded(format!("{name}-{index}: {error}")))
        });
        let mut plans: Vec<_> = plans.buffered(CONCURRENT_PARTITIONS).try_collect().await?;
        // Only a record proves that the partitions which the next backup adds existed at the point in time.
        let certain: usize = listed.unwrap_or(0).saturate();
        if next.is_some() && plans.iter().skip(certain).all(|it| it.pieces.is_empty()) {
            plans.truncate(certain);
        }
        self.report_later_uploads(&mut plans).await?;
        Ok(plans)
    }

    fn is_inferred(&self) -> bool {
        self.backup.is_none_or(|it| it.base.version == Version::V1)
    }

    /// The topic in the restore point, and in the next backup.
    fn entries(&self) -> [Option<&Topic>; 2] {
        let next = self
            .backup
            .and_then(|it| it.next.as_ref()?.topic(self.selected.id));
        [self.selected.listed.filter(|_| !self.selected.is_new), next]
    }

    async fn partition(&self, index: i32, has_uploads: bool) -> Result<PartitionPlan, Error> {
        let place: usize = index.saturate();
        let [listed, next] = self.entries().map(|it| it?.partitions.get(place));
        let settings = self.selected.listed.and_then(|it| it.settings.as_ref());
        let mut facts = Facts {
            archive: self.backup.map(|it| Arc::new(it.archive.clone())),
            listed,
            time: self.backup.map_or(0, |it| it.base.time),
            next,
            next_cut_at: self
                .backup
                .and_then(|it| {
                    if it.is_late {
                        Some(&it.base)
                    } else {
                        it.next.as_ref()
                    }
                })
                .map(|it| it.cut_ended_at),
            until: self.origin.until,
            is_late: self.backup.is_some_and(|it| it.is_late),
            is_named: self.backup.is_some_and(|it| it.is_named),
            is_compacted: settings.is_none_or(|it| it.value.is_compacted()),
            last_upload: self.earlier.map(|it| it.last_upload),
            skipped_segments: &self.origin.skipped_segments,
        };
        if !self.is_inferred() {
            return PartitionPlan::make(self.source, &facts).await;
        }
        if listed.is_none() && next.is_some() {
            (facts.listed, facts.next, facts.is_late) = (next, None, true);
        }
        let uploads = match has_uploads {
            true => inference::list_uploads(self.source, self.selected, index).await?,
            false => Uploads::new(),
        };
        inference::plan(self.source, &uploads, &facts).await
    }

    /// Names the records that reached the bucket after the topic's last backup, also in partitions that were added since.
    async fn report_later_uploads(&self, plans: &mut [PartitionPlan]) -> Result<(), Error> {
        let is_last =
            |it: &&Backup| !(it.is_named || it.is_late || it.is_followed(self.selected.id));
        let backup = self
            .backup
            .filter(is_last)
            .filter(|_| self.has_segments && !self.is_inferred());
        let (Some(backup), [Some(topic), _]) = (backup, self.entries()) else {
            return Ok(());
        };
        let indexes = inference::list_partitions(self.source, self.selected).await?;
        let searches = stream::iter(indexes).map(async |index| {
            let place: usize = index.saturate();
            let (listed, time) = (topic.partitions.get(place), backup.base.time);
            let last =
                inference::last_upload_after(self.source, (self.selected, index), listed, time);
            last.await.map(|it| (place, it))
        });
        let found: Vec<_> = searches
            .buffered(CONCURRENT_PARTITIONS)
            .try_collect()
            .await?;
        for (place, upload) in found {
            // The last partition reports those that the backup does not have.
            let shown = place.min(plans.len().saturating_sub(1));
            match (plans.get_mut(shown), upload) {
                (Some(plan), Some(Ok(segment))) => self.report_upload(plan, backup, &segment),
                (Some(plan), Some(Err(error))) => {
                    let text = format!(
                        "It is unknown whether records were uploaded after this backup: {error}."
                    );
                    // The run that can read the blocked objects also answers this.
                    match self.is_live || !plan.blocked.is_empty() {
                        true => plan.notes.push(text),
                        false => plan.damage.push(text),
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Reports a segment from after `backup`. Its records count as missing if the topic is gone, or a backup was overdue.
    fn report_upload(&self, plan: &mut PartitionPlan, backup: &Backup, segment: &RemoteSegment) {
        let Selected { name, id, .. } = self.selected;
        let (offset, time) = (segment.end_offset.0, segment.started_at.0);
        let text = format!(
            "Records up to at least offset {offset} were uploaded to partition {} after this backup, by {}. To restore the \
             segments alone, use --topic {name}:{id} --backup none",
            segment.partition,
            utc(time)
        );
        let wanted = self.origin.until.unwrap_or(time).min(time);
        match wanted > backup.overdue_at || wanted == time && !self.is_live {
            true => plan.damage.push(text),
            false => plan.notes.push(text),
        }
    }
}
