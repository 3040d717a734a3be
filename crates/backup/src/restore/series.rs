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
    archive::{Archive, TopicEntry},
    state::{Mark, State, Version},
    utc,
};

/// The outline of a restore point.
#[derive(Clone, Debug)]
pub(super) struct Point {
    pub(super) time: i64,
    pub(super) cut_ended_at: i64,
    pub(super) version: Version,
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
    options: &'a Options,
    points: BTreeMap<i64, Result<Arc<Point>, StoreError>>,
}

impl<'a> Series<'a> {
    pub(super) async fn open(archive: Archive, options: &'a Options) -> Result<Self, Error> {
        Ok(Self {
            times: archive
                .state_times()
                .await
                .context_at(&archive, "list the backups")?,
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
        self.last(limit, Unreadable::Skip, |_| false).await?;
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

    async fn find(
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
