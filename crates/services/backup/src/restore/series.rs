//! [`Series`]: the restore points of one cluster, as far as the roots of their manifests describe them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::join_all;
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::TopicId;

use super::{CONCURRENT_READS, Options, inference, selection};
use crate::{
    Context, Error,
    archive::{Archive, Marker, TopicEntry},
    state::{Mark, State, Version},
    utc,
};

/// The interval that is assumed where nothing shows the real one.
pub(super) const DEFAULT_INTERVAL_MS: i64 = 30_000;
/// The longest interval of the releases that did not record it.
const MAX_UNRECORDED_INTERVAL_MS: i64 = 300_000;
/// The number of restore points from which an interval is estimated.
const SAMPLED_POINTS: usize = 16;
/// The number of restore points that a search reads in a row, and the length of its steps after those.
pub(super) const STRIDE: usize = 64;

/// The outline of a restore point.
#[derive(Clone, Debug)]
pub(super) struct Point {
    pub(super) time: i64,
    pub(super) cut_ended_at: i64,
    pub(super) version: Version,
    /// The configured time between two backups; 0 if it is not recorded.
    interval_ms: i64,
    /// The earlier restore points that are the last before a deletion or a loss.
    pins: Vec<i64>,
    pub(super) marks: Vec<Mark>,
    /// The topics with the names that the options select.
    pub(super) topics: Vec<TopicEntry>,
    /// The id and the number of offsets of each schema registry's topic.
    pub(super) registries: Vec<(TopicId, i64)>,
    /// The log ends in version 1, from which its marks are inferred.
    pub(super) ends: BTreeMap<(TopicId, i32), i64>,
}

impl Point {
    pub(super) fn has(&self, id: TopicId) -> bool {
        self.topics.iter().any(|it| it.id == id)
    }
}

/// The reaction of a search to a restore point that exists and cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unreadable {
    Fail,
    Skip,
}

#[derive(Debug)]
pub(super) struct Series<'a> {
    pub(super) archive: Archive,
    /// The times of all restore points, in ascending order.
    pub(super) times: Vec<i64>,
    /// The times of single restore points that were erased, in ascending order.
    pub(super) erased: Vec<i64>,
    options: &'a Options,
    points: BTreeMap<i64, Result<Arc<Point>, StoreError>>,
}

impl<'a> Series<'a> {
    pub(super) async fn open(archive: Archive, options: &'a Options) -> Result<Self, Error> {
        let index = archive.index().await;
        let index = index.context_at(&archive, "list the backups")?;
        let erased = index.markers.iter().filter(|it| it.1 == Marker::Erased);
        Ok(Self {
            times: index.states.keys().copied().collect(),
            erased: erased.map(|it| it.0).collect(),
            archive,
            options,
            points: BTreeMap::new(),
        })
    }

    /// The option that selects the restore point of `time`.
    pub(super) fn option(&self, time: i64) -> String {
        super::text::backup_option(format_args!("{}/{time}", self.archive.id))
    }

    pub(super) fn time_before(&self, time: i64) -> Option<i64> {
        self.times.iter().copied().rfind(|it| *it < time)
    }

    /// The time between two backups when `point` was written. For an older format, it is the median of the latest ones.
    pub(super) fn interval(&self, point: &Point) -> i64 {
        if point.interval_ms > 0 {
            return point.interval_ms;
        }
        let pairs = self.times.windows(2).rev().take(SAMPLED_POINTS);
        let mut steps = Vec::from_iter(pairs.map(|it| it[1] - it[0]));
        steps.sort_unstable();
        let median = steps.get(steps.len().saturating_sub(1) / 2).copied();
        let is_possible = |it: &i64| *it <= MAX_UNRECORDED_INTERVAL_MS + DEFAULT_INTERVAL_MS;
        median.filter(is_possible).unwrap_or(DEFAULT_INTERVAL_MS)
    }

    pub(super) async fn point(&mut self, time: i64) -> Result<Arc<Point>, Error> {
        let read = self.cached(time).await;
        read.map_err(|error| self.failure(time, &error))
    }

    /// The newest restore point up to the time `limit` that passes `test`.
    pub(super) async fn last(
        &mut self,
        limit: i64,
        unreadable: Unreadable,
        test: impl FnMut(&Point) -> bool,
    ) -> Result<Option<Arc<Point>>, Error> {
        let times = Vec::from_iter(self.times.iter().rev().copied().filter(|it| *it <= limit));
        self.find(&times, unreadable, test).await
    }

    /// The oldest readable restore point after `time` that passes `test`.
    pub(super) async fn first_after(
        &mut self,
        time: i64,
        test: impl FnMut(&Point) -> bool,
    ) -> Result<Option<Arc<Point>>, Error> {
        let times = Vec::from_iter(self.times.iter().copied().filter(|it| *it > time));
        self.find(&times, Unreadable::Skip, test).await
    }

    /// Gives the restore points of version 1 up to `limit` the marks that follow from their log ends.
    pub(super) async fn infer_marks(&mut self, limit: i64) -> Result<(), Error> {
        let times = Vec::from_iter(self.times.iter().copied().filter(|it| *it <= limit));
        self.scan(&times, Unreadable::Skip, |_| false).await?;
        let points = self.points.range_mut(..=limit).flat_map(|it| it.1);
        inference::mark_losses(points.map(Arc::make_mut));
        Ok(())
    }

    /// The state of `time` with only the topics `ids`.
    pub(super) async fn state(
        &self,
        time: i64,
        ids: &BTreeSet<TopicId>,
    ) -> Result<State, StoreError> {
        let root = self.archive.root(time).await?;
        self.archive.load(&root, |it| ids.contains(&it.id)).await
    }

    /// The error for a restore point that cannot be read.
    pub(super) fn failure(&self, time: i64, error: &StoreError) -> Error {
        let is_damaged = matches!(error.reason(), StoreCause::Missing | StoreCause::Damaged);
        let remedy = self.time_before(time).filter(|_| is_damaged);
        let remedy = remedy.map(|it| {
            format!(
                " The backup before it, of {}, is {}",
                utc(it),
                self.option(it)
            )
        });
        let (key, remedy) = (self.archive.id.state_key(time), remedy.unwrap_or_default());
        self.archive
            .failure(error, format!("Cannot read {key}: {error}.{remedy}"))
    }

    /// The first of `times` that passes `test`. A day has thousands of restore points, so a long search reads only a sample, and
    /// then those before its first match. The sample has the last point with each topic, and the last before each mark.
    async fn find(
        &mut self,
        times: &[i64],
        unreadable: Unreadable,
        mut test: impl FnMut(&Point) -> bool,
    ) -> Result<Option<Arc<Point>>, Error> {
        let (near, far) = times.split_at(times.len().min(STRIDE));
        let found = self.scan(near, unreadable, &mut test).await?;
        if found.is_some() || far.is_empty() {
            return Ok(found);
        }
        let latest = Vec::from_iter(self.times.iter().rev().copied());
        self.scan(&latest, Unreadable::Skip, |_| true).await?;
        let known = || self.points.values().flatten();
        let marked = known()
            .flat_map(|it| &it.marks)
            .filter_map(|it| it.last_good);
        let mut sample = BTreeSet::from_iter(marked);
        sample.extend(known().flat_map(|it| &it.pins));
        // Version 1 has no pins.
        let has_version_1 = known().any(|it| it.version == Version::V1);
        let step = if has_version_1 { 1 } else { STRIDE };
        sample.extend(self.times.iter().step_by(step).chain(far.last()));
        // The neighbour of an erased pin takes its place.
        sample.extend(self.erased.iter().filter_map(|it| self.time_before(*it)));
        let sampled = Vec::from_iter(far.iter().copied().filter(|it| sample.contains(it)));
        let Some(found) = self.scan(&sampled, unreadable, &mut test).await? else {
            return Ok(None);
        };
        let end = far.iter().take_while(|it| **it != found.time).count();
        let skipped = &far[end.saturating_sub(STRIDE)..end];
        Ok(self.scan(skipped, unreadable, test).await?.or(Some(found)))
    }

    /// Reads `times` in their order, until one passes `test`.
    async fn scan(
        &mut self,
        times: &[i64],
        unreadable: Unreadable,
        mut test: impl FnMut(&Point) -> bool,
    ) -> Result<Option<Arc<Point>>, Error> {
        // Most searches end at once, so the first roots are read singly.
        let (first, rest) = times.split_at(times.len().min(2));
        for batch in first.chunks(1).chain(rest.chunks(CONCURRENT_READS / 2)) {
            let new = Vec::from_iter(batch.iter().filter(|it| !self.points.contains_key(it)));
            let read = join_all(new.iter().map(|it| self.read(**it))).await;
            self.points.extend(new.into_iter().copied().zip(read));
            for time in batch {
                match self.cached(*time).await {
                    Ok(point) if test(&point) => return Ok(Some(point)),
                    Ok(_) => {}
                    // The restore point was pruned after the listing.
                    Err(error) if error.reason() == StoreCause::Missing => {}
                    Err(error) if unreadable == Unreadable::Skip && super::is_of_object(&error) => {
                    }
                    Err(error) => return Err(self.failure(*time, &error)),
                }
            }
        }
        Ok(None)
    }

    async fn cached(&mut self, time: i64) -> Result<Arc<Point>, StoreError> {
        if let Some(point) = self.points.get(&time) {
            return point.clone();
        }
        let point = self.read(time).await;
        self.points.insert(time, point.clone());
        point
    }

    async fn read(&self, time: i64) -> Result<Arc<Point>, StoreError> {
        let root = self.archive.root(time).await?;
        let is_chosen = |it: &TopicEntry| selection::has_name(self.options, &it.name);
        let registries = root.topics.iter().filter(|it| it.is_registry);
        let mut point = Point {
            time,
            cut_ended_at: root.cut_ended_at,
            version: root.version,
            interval_ms: root.interval_ms,
            pins: root.pins.clone(),
            marks: root.marks.clone(),
            topics: Vec::from_iter(root.topics.iter().filter(|it| is_chosen(it)).cloned()),
            registries: Vec::from_iter(registries.map(|it| (it.id, it.offsets))),
            ends: BTreeMap::new(),
        };
        if root.version == Version::V1 {
            inference::outline(&self.archive.load(&root, is_chosen).await?, &mut point);
        }
        Ok(Arc::new(point))
    }
}
