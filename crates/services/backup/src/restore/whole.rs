//! Finds the newest restore point whose objects are all in the bucket.
//!
//! A replica of a bucket can get a restore point long before its objects. Merges and uploads move old records into new
//! objects, so one absent object can hold most of a topic, while the point before is whole.

use std::{collections::BTreeSet, sync::Arc};

use ottla_types::TopicId;

use super::{
    Source,
    batches::Piece,
    choice::Request,
    marks,
    partition::{Facts, PartitionPlan},
    series::{Point, STRIDE, Series, Unreadable},
};
use crate::{Context as _, Error, state::Version, utc};

/// The objects of a backup that were found, and those that are missing.
#[derive(Debug, Default)]
pub(super) struct Objects {
    present: BTreeSet<String>,
    lost: BTreeSet<String>,
    /// The topics that have lacked an object. They are checked first, so that a point with the same gap costs few reads.
    suspects: BTreeSet<TopicId>,
}

impl Objects {
    pub(super) fn note(&mut self, topic: TopicId, plan: &PartitionPlan) {
        self.present.extend(plan.pieces.iter().map(Piece::name));
        self.lost.extend(plan.lost.iter().cloned());
        self.suspects
            .extend((!plan.lost.is_empty()).then_some(topic));
    }
}

/// A search for a point that can take the place of `point`.
pub(super) struct Search<'a, 's> {
    pub(super) source: &'a Source,
    pub(super) series: &'a mut Series<'s>,
    pub(super) request: Request<'a>,
    pub(super) point: &'a Point,
    pub(super) objects: Objects,
}

impl Search<'_, '_> {
    /// The sentence that names the newest whole point up to the time `limit`, if there is one.
    pub(super) async fn offer(mut self, limit: i64) -> Result<Option<String>, Error> {
        Ok(self.newest(limit).await?.map(|time| {
            format!(
                "The newest whole backup, of {}, is {}",
                utc(time),
                self.series.option(time)
            )
        }))
    }

    /// A day has thousands of points. So a long search checks a sample, and then the points after its first match.
    async fn newest(&mut self, limit: i64) -> Result<Option<i64>, Error> {
        let times = self.series.times.iter().rev().copied();
        let (times, mut unchecked) = (Vec::from_iter(times.filter(|it| *it <= limit)), 0);
        let is_sampled =
            |it: &usize| *it < STRIDE || it.is_multiple_of(STRIDE) || it + 1 == times.len();
        for index in (0..times.len()).filter(is_sampled) {
            if self.is_whole(times[index]).await? {
                for time in &times[unchecked..index] {
                    if self.is_whole(*time).await? {
                        return Ok(Some(*time));
                    }
                }
                return Ok(Some(times[index]));
            }
            unchecked = index + 1;
        }
        Ok(None)
    }

    async fn is_whole(&mut self, time: i64) -> Result<bool, Error> {
        let (request, wanted) = (self.request, self.point);
        let kinds =
            |it: &Point| BTreeSet::from_iter(marks::relevant(request, it).iter().map(|it| it.kind));
        let outline = self.series.last(time, Unreadable::Skip, |_| true).await?;
        let Some(point) = outline.filter(|it| {
            it.time == time
                && it.version != Version::V1
                && marks::has_topics_of(request, wanted, it)
                && kinds(it).is_subset(&kinds(wanted))
        }) else {
            return Ok(false);
        };
        let archive = &self.series.archive;
        let erased = archive.erased(time).await;
        let erased = erased.context_at(archive, "list the backups")?;
        let ids = request.topics(&point).into_iter().map(|it| it.id);
        let (first, rest): (BTreeSet<_>, BTreeSet<_>) = ids
            .filter(|it| !erased.contains(it) || wanted.has(*it))
            .partition(|it| self.objects.suspects.contains(it));
        Ok(erased
            .iter()
            .all(|it| !first.contains(it) && !rest.contains(it))
            && self.has_objects(time, &first).await?
            && self.has_objects(time, &rest).await?)
    }

    /// Whether the bucket has the manifest and the records of the topics `ids` in the point of `time`.
    async fn has_objects(&mut self, time: i64, ids: &BTreeSet<TopicId>) -> Result<bool, Error> {
        let state = match self.series.state(time, ids).await {
            Err(error) if super::is_of_object(&error) => return Ok(false),
            state => state.map_err(|error| self.series.failure(time, &error))?,
        };
        let facts = Facts {
            archive: Some(Arc::new(self.series.archive.clone())),
            skipped_segments: &self.request.options.skipped_segments,
            ..Facts::default()
        };
        for topic in &state.topics {
            for partition in &topic.partitions {
                let bounds = partition.bounds.as_ref().map(|it| it.value);
                let mut pieces =
                    facts.pieces(partition, &bounds.map_or(0..0, |it| it.start..it.end));
                pieces.retain(|it| !self.objects.present.contains(&it.name()));
                if pieces
                    .iter()
                    .any(|it| self.objects.lost.contains(&it.name()))
                {
                    return Ok(false);
                }
                let mut plan = PartitionPlan::default();
                plan.add_checked(self.source, pieces, &facts).await?;
                self.objects.note(topic.id, &plan);
                if !plan.lost.is_empty() {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }
}
