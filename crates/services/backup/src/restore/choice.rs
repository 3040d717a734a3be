//! Chooses the cluster whose backup is restored, and the restore point that has the wanted topics.
//!
//! The newest backup is not a safe choice: the cluster that replaces a lost one writes its own. So a cluster is chosen only if
//! no other could be meant, or if it is the target and the wanted topics still exist there.

use std::{collections::BTreeSet, sync::Arc};

use ottla_types::text::{Escaped, joined};

pub(super) use super::backup::Backup;
use super::{
    Options, Source, marks,
    selection::{self, Wanted},
    series::{Point, Series, Unreadable},
    target::Target,
    text::backup_option,
    whole::{Objects, Search},
};
use crate::{
    BackupId, Context, Error,
    archive::{self, Archive, TopicEntry},
    state::MarkKind,
    utc,
};

/// How the restore point is determined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pin {
    Newest,
    /// The time in `--backup`.
    Named(i64),
    /// The time of the restore point with which an interrupted restore began.
    Resumed(i64),
}

/// The topics that the options ask of one cluster's backups.
#[derive(Clone, Copy, Debug)]
pub(super) struct Request<'a> {
    pub(super) options: &'a Options,
    pub(super) target: &'a Target,
    /// Whether the backups are the target's.
    pub(super) is_own: bool,
}

impl Request<'_> {
    /// The topics of `point` that the options can mean. In the target's own backup, they exclude what a restore has just written.
    pub(super) fn topics(self, point: &Point) -> Vec<&TopicEntry> {
        let is_result = |topic: &TopicEntry| {
            let mut marks = point.marks.iter();
            marks.any(|it| it.kind == MarkKind::UnfinishedRestore && it.topic == Some(topic.id))
                || self.target.is_result(topic.id, self.options)
        };
        let is_wanted = |topic: &&TopicEntry| {
            let mut wanted = selection::wanted(self.options);
            (self.options.topics.is_empty() || wanted.any(|it| it.is(&topic.name, topic.id)))
                && !(self.is_own && is_result(topic))
        };
        point.topics.iter().filter(is_wanted).collect()
    }

    fn has_all(self, point: &Point, wanted: &[Wanted<'_>]) -> bool {
        let topics = self.topics(point);
        let is_found = |wanted: &Wanted<'_>| topics.iter().any(|it| wanted.is(&it.name, it.id));
        wanted.iter().all(is_found)
    }

    /// Whether the cut of `point` had ended at the point in time.
    pub(super) fn is_in_time(self, point: &Point) -> bool {
        self.options.until.is_none_or(|it| point.cut_ended_at <= it)
    }

    /// Whether all wanted topics exist in the target, and did at the point in time.
    fn is_live(self, point: &Point) -> bool {
        let topics = self.topics(point);
        self.is_own
            && self.is_in_time(point)
            && self.has_all(point, &Vec::from_iter(selection::wanted(self.options)))
            && topics.iter().all(|it| self.target.has_id(it.id))
    }

    const fn owner(self) -> &'static str {
        if self.is_own { "this cluster's; " } else { "" }
    }
}

/// The backups of one cluster.
#[derive(Debug)]
struct Cluster<'a> {
    series: Series<'a>,
    request: Request<'a>,
}

impl Cluster<'_> {
    /// The last restore point up to the time `limit` that has all `wanted` topics. If the point in time is before all that have
    /// them, it is the first.
    async fn with_all(
        &mut self,
        wanted: &[Wanted<'_>],
        limit: i64,
    ) -> Result<Option<Arc<Point>>, Error> {
        let request = self.request;
        let until = request.options.until.unwrap_or(i64::MAX);
        let test = |it: &Point| request.is_in_time(it) && request.has_all(it, wanted);
        match self
            .series
            .last(limit.min(until), Unreadable::Fail, test)
            .await?
        {
            None => {
                let test = |it: &Point| it.time <= limit && request.has_all(it, wanted);
                self.series.first_after(i64::MIN, test).await
            }
            found => Ok(found),
        }
    }

    /// The restore point for those of the wanted topics that any has; `None` if there are none.
    async fn locate(&mut self, limit: i64) -> Result<Option<Arc<Point>>, Error> {
        let wanted = Vec::from_iter(selection::wanted(self.request.options));
        if let Some(point) = self.with_all(&wanted, limit).await? {
            return Ok(Some(point));
        }
        let (mut listed, mut lines) = (Vec::new(), Vec::new());
        for topic in wanted {
            if let Some(line) = self
                .last_listing(limit, |it| topic.is(&it.name, it.id))
                .await?
            {
                listed.push(topic);
                lines.push(line);
            }
        }
        if listed.is_empty() {
            return Ok(None);
        }
        let point = self.with_all(&listed, limit).await?;
        point.map(Some).ok_or_else(|| {
            let lines = lines.join("\n  ");
            Error::new(format!(
                "No backup has all these topics. Restore them separately:\n  {lines}"
            ))
        })
    }

    /// The restore point of this cluster for the options; `None` if it has nothing to restore.
    async fn candidate(&mut self) -> Result<Option<Arc<Point>>, Error> {
        let Some(point) = self.locate(i64::MAX).await? else {
            return Ok(None);
        };
        if !point.topics.is_empty() || marks::is_damaged(self.request, &point) {
            return Ok(Some(point));
        }
        let next = self.series.first_after(point.time, |_| true).await?;
        Ok(next.filter(|it| !it.topics.is_empty()).map(|_| point))
    }

    /// A line with the option for the last restore point that has a topic which passes `test`, and one for each of its losses.
    async fn last_listing(
        &mut self,
        limit: i64,
        test: impl Fn(&TopicEntry) -> bool,
    ) -> Result<Option<String>, Error> {
        let request = self.request;
        let name = |point: &Point| {
            Some(
                request
                    .topics(point)
                    .iter()
                    .find(|it| test(it))?
                    .name
                    .clone(),
            )
        };
        let point = self
            .series
            .last(limit, Unreadable::Skip, |it| name(it).is_some())
            .await?;
        let Some((topic, point)) = point.and_then(|it| Some((name(&it)?, it))) else {
            return Ok(None);
        };
        let (owner, topic, time) = (request.owner(), Escaped(topic), utc(point.time));
        let option = self.series.option(point.time);
        let mut lines = vec![format!("{option}  ({owner}last had {topic} at {time})")];
        let has_topic = |it: &Point| name(it).is_some();
        for time in marks::before_losses(&mut self.series, request, &point, has_topic).await? {
            let option = self.series.option(time);
            lines.push(format!("{option}  ({}, {})", utc(time), marks::BEFORE_LOSS));
        }
        Ok(Some(lines.join("\n  ")))
    }

    /// The line of this cluster in the error that asks the user to choose one.
    fn offer(&self, point: &Result<Arc<Point>, Error>) -> String {
        let (option, owner) = (backup_option(&self.series.archive.id), self.request.owner());
        match point {
            Ok(point) => {
                let kinds = marks::relevant(self.request, point)
                    .into_iter()
                    .map(|it| it.kind);
                let kinds = BTreeSet::from_iter(kinds);
                let marks = String::from_iter(kinds.iter().map(|it| format!(", {}", it.name())));
                let topics = super::text::length(&point.topics, "topic");
                format!("{option}  ({owner}{topics} at {}{marks})", utc(point.time))
            }
            Err(error) => format!("{option}  ({owner}{error})"),
        }
    }
}

/// The backups in a bucket.
#[derive(Debug)]
pub(super) struct Chooser<'a> {
    source: &'a Source,
    clusters: Vec<Cluster<'a>>,
    target: &'a Target,
    options: &'a Options,
}

impl<'a> Chooser<'a> {
    pub(super) async fn open(
        source: &'a Source,
        target: &'a Target,
        options: &'a Options,
    ) -> Result<Self, Error> {
        crate::points::check_not_erased(&source.bucket, options.backup.as_deref()).await?;
        let ids = match options.backup.as_deref() {
            Some("none") => Vec::new(),
            _ => archive::backups(&source.bucket)
                .await
                .context_at(source, "list the backups")?,
        };
        let mut clusters = Vec::new();
        for id in ids {
            let (is_own, bucket) = (
                target.backup_id.as_ref() == Some(&id),
                source.bucket.clone(),
            );
            clusters.push(Cluster {
                series: Series::open(Archive::new(bucket, id).caching(), options).await?,
                request: Request {
                    options,
                    target,
                    is_own,
                },
            });
        }
        Ok(Self {
            source,
            clusters,
            target,
            options,
        })
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.clusters.is_empty()
    }

    /// The time of the target's newest backup.
    pub(super) fn own_time(&self) -> Option<i64> {
        let own = self.clusters.iter().find(|it| it.request.is_own)?;
        own.series.times.last().copied()
    }

    /// The backup for the options; `None` if no backup has one of the topics.
    pub(super) async fn choose(
        &mut self,
        notes: &mut Vec<String>,
    ) -> Result<Option<Backup>, Error> {
        let (index, pin, point) = match self.given()? {
            Some((index, pin)) => {
                let cluster = &mut self.clusters[index];
                let (limit, is_exact) = match pin {
                    Pin::Named(time) | Pin::Resumed(time) => (time, self.options.until.is_none()),
                    Pin::Newest => (cluster.series.times.last().copied().unwrap_or(0), false),
                };
                let found = if is_exact {
                    None
                } else {
                    cluster.locate(limit).await?
                };
                match found {
                    Some(point) => (index, pin, point),
                    None => (index, pin, cluster.series.point(limit).await?),
                }
            }
            None => match self.find(notes).await? {
                Some((index, point)) => (index, Pin::Newest, point),
                None => return Ok(None),
            },
        };
        let Cluster { series, request } = &mut self.clusters[index];
        Box::pin(Backup::load(
            self.source,
            series,
            *request,
            point,
            pin,
            notes,
        ))
        .await
        .map(Some)
    }

    /// The obstacle for a `backup` that lacks `objects`, if an earlier restore point is whole.
    pub(super) async fn offer_whole(
        &mut self,
        backup: &Backup,
        objects: Objects,
    ) -> Result<Option<String>, Error> {
        let mut clusters = self.clusters.iter_mut();
        let Some(Cluster { series, request }) =
            clusters.find(|it| it.series.archive.id == backup.archive.id)
        else {
            return Ok(None);
        };
        let time = backup.base.time;
        // A point in time also takes records from the point that follows.
        let last = backup.next.as_ref().map_or(time, |it| it.time);
        let (as_it_is, point) = (series.option(last), series.point(time).await?);
        let search = Search {
            source: self.source,
            series,
            request: *request,
            point: &point,
            objects,
        };
        let offer = search.offer(time - 1).await?;
        Ok(offer.map(|offer| {
            format!(
                "The bucket lacks objects of this backup. If it is a replica, they may still arrive. {offer} (recommended). To go \
                 on without the missing records instead, add {as_it_is}"
            )
        }))
    }

    /// Fails if some restore point has a topic that the chosen one lacks. Its segments alone would come without its ACLs.
    pub(super) async fn check_unlisted(&mut self, topic: Wanted<'_>) -> Result<(), Error> {
        let mut lines = Vec::new();
        for cluster in &mut self.clusters {
            lines.extend(
                cluster
                    .last_listing(i64::MAX, |it| topic.is(&it.name, it.id))
                    .await?,
            );
        }
        if lines.is_empty() {
            return Ok(());
        }
        let (name, lines) = (Escaped(topic.name), lines.join("\n  "));
        Err(Error::new(format!(
            "The topic {name} was deleted, or did not exist at that time. To restore it, use --topic={name} with:\n  {lines}"
        )))
    }

    /// The cluster that the options or an interrupted restore name.
    fn given(&self) -> Result<Option<(usize, Pin)>, Error> {
        let mut interrupted = self
            .target
            .interrupted()
            .filter(|it| self.options.covers(it.0));
        let resumed = interrupted.find_map(|(_, origin)| origin.backup.as_deref());
        let resumed = resumed.and_then(|name| match self.named(name) {
            Ok((index, Pin::Named(time))) => Some((index, Pin::Resumed(time))),
            // The restore point is pruned. The digest of each topic tells whether the newest one can take its place.
            _ => self.named(name.rsplit_once('/')?.0).ok(),
        });
        let name = self.options.backup.as_deref().filter(|it| *it != "none");
        Ok(
            match (name.map(|it| self.named(it)).transpose()?, resumed) {
                (Some((index, Pin::Newest)), Some((same, _))) if index == same => resumed,
                (named, _) => named.or(resumed),
            },
        )
    }

    /// The cluster that `CLUSTER_ID[/INCARNATION[/TIME]]` names.
    fn named(&self, name: &str) -> Result<(usize, Pin), Error> {
        let mut found = self.clusters.iter().enumerate().filter_map(|(index, it)| {
            let text = format!("{}/", it.series.archive.id);
            if text.starts_with(&format!("{name}/")) {
                return Some((index, Pin::Newest));
            }
            let time: i64 = name.strip_prefix(&text)?.parse().ok()?;
            it.series
                .times
                .contains(&time)
                .then_some((index, Pin::Named(time)))
        });
        match (found.next(), found.next()) {
            (Some(only), None) => Ok(only),
            _ if self.is_empty() => Err(Error::new("The bucket has no backup.")),
            _ => Err(Error::new(format!(
                "--backup {} does not name one backup. The bucket has {}. `ottla backup list` shows their times.",
                Escaped(name),
                joined(self.ids())
            ))),
        }
    }

    fn ids(&self) -> impl Iterator<Item = &BackupId> {
        self.clusters.iter().map(|it| &it.series.archive.id)
    }

    async fn find(
        &mut self,
        notes: &mut Vec<String>,
    ) -> Result<Option<(usize, Arc<Point>)>, Error> {
        let is_everything = self.options.topics.is_empty();
        let own = self.clusters.iter().position(|it| it.request.is_own);
        if let Some(own) = own.filter(|_| !is_everything)
            && let Ok(Some(point)) = self.clusters[own].candidate().await
            && self.clusters[own].request.is_live(&point)
        {
            let others = self
                .ids()
                .filter(|it| self.target.backup_id.as_ref() != Some(it));
            notes.extend(others.map(|id| {
                let option = backup_option(id);
                format!(
                    "The source is this cluster's topic. For that of another cluster, add {option}"
                )
            }));
            return Ok(Some((own, point)));
        }
        let (mut candidates, mut lines) = (Vec::new(), Vec::new());
        for (index, cluster) in self.clusters.iter_mut().enumerate() {
            if is_everything && cluster.request.is_own {
                continue;
            }
            if let Some(point) = cluster.candidate().await.transpose() {
                lines.push(cluster.offer(&point));
                candidates.push(point.map(|it| (index, it)));
            } else if !cluster.request.is_own {
                let id = &cluster.series.archive.id;
                notes.push(format!("The backup {id} has none of the topics."));
            }
        }
        // The target may have had a topic of that name, with newer records, and have deleted it.
        if let (Some(own), [Ok((_, point))], true) = (own, &candidates[..], is_everything) {
            let names = BTreeSet::from_iter(point.topics.iter().map(|it| &it.name));
            let is_rival = |it: &TopicEntry| {
                it.offsets > 0 && names.contains(&it.name) && !self.target.has_id(it.id)
            };
            lines.extend(self.clusters[own].last_listing(i64::MAX, is_rival).await?);
        }
        if lines.len() > 1 {
            let lines = lines.join("\n  ");
            return Err(Error::new(format!(
                "The bucket has backups of several clusters. Choose one:\n  {lines}"
            )));
        }
        candidates.pop().transpose()
    }
}

#[cfg(test)]
mod tests;
