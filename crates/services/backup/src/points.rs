//! The restore points in a bucket, for `ottla backup` and the console. Times are in ms since 1970.

mod erase;
mod stored;
mod topics;
mod verify;

use std::{collections::BTreeMap, fmt};

use futures_util::{StreamExt as _, stream};
use ottla_objects::Bucket;
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::{
    TopicId,
    text::{Escaped, Quoted},
};

pub use self::{
    erase::{Erasure, ErasureStep},
    stored::Stored,
    topics::topic_ids,
    verify::Verification,
};
pub use crate::pack::unpack;
use crate::{
    BackupId, Context, Error,
    archive::{self, Archive, CONCURRENT_REQUESTS, Root, TopicEntry, is_unreadable},
    endpoint_of, utc,
};

/// The kind of mark of a restore point whose root cannot be read.
pub const UNREADABLE: &str = "unreadable";

/// The batches in an unsealed object of a backup; `None` if it is another kind of object than a chunk.
///
/// # Errors
/// When the object is damaged, or has an unknown version.
pub fn chunk_batches(object: &[u8]) -> Result<Option<&[u8]>, StoreError> {
    crate::format::batches(object)
}

/// A choice of restore points. The default is all.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// `CLUSTER_ID[/INCARNATION[/TIME]]`
    pub backup: Option<String>,
    /// `NAME[:ID]`
    pub topic: Option<String>,
    /// The time before which the restore points must lie.
    before: Option<i64>,
    /// The most restore points of each backup. The newest are taken.
    limit: Option<usize>,
}

/// One state of a backup. With a topic in the [`Filter`], the figures, marks and events are those of that topic.
#[derive(Clone, Debug)]
pub struct RestorePoint {
    /// The backup to which it belongs.
    pub backup: BackupId,
    /// The time before which all acknowledged changes are in the restore point, unless it has a mark.
    pub time: i64,
    /// The time after which no change is in the restore point.
    pub cut_ended_at: i64,
    /// The version of its format; `None` if it is unreadable.
    pub version: Option<i16>,
    /// The id of the filter's topic.
    pub topic_id: Option<TopicId>,
    /// The number of topics.
    pub topics: usize,
    /// The number of topics of which it has only the settings.
    pub topics_without_records: usize,
    /// The number of offsets of the topics whose records it has.
    pub offsets: i64,
    /// The size of its segments and chunks. Version 1 counts only chunks.
    pub bytes: u64,
    /// The reasons why it is not a complete and consistent copy of a healthy cluster.
    pub marks: Vec<PointMark>,
    /// The deletions that followed it, and the topics that were erased from it.
    pub events: Vec<PointMark>,
}

/// A mark or an event of a [`RestorePoint`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PointMark {
    /// A stable name, such as `records-lost`.
    pub kind: &'static str,
    /// The name of the topic, unless it concerns the cluster.
    pub topic: Option<String>,
    /// The partition, unless it concerns all.
    pub partition: Option<i32>,
    /// The time of the last restore point before the damage.
    pub last_good: Option<i64>,
    /// A clause that says what happened.
    pub detail: String,
}

impl PointMark {
    /// Whether the mark only says that a topic is a link's copy with transactions. Every restore point of that copy has it.
    #[must_use]
    pub fn is_of_copy(&self) -> bool {
        self.detail == crate::state::Mark::OF_COPY
    }

    fn new(kind: &'static str, topic: Option<&TopicEntry>, detail: impl fmt::Display) -> Self {
        Self {
            kind,
            topic: topic.map(|it| it.name.clone()),
            partition: None,
            last_good: None,
            detail: detail.to_string(),
        }
    }
}

impl fmt::Display for PointMark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.topic, self.partition) {
            (Some(topic), Some(partition)) => write!(f, "{}-{partition}: ", Escaped(topic))?,
            (Some(topic), None) => write!(f, "{}: ", Escaped(topic))?,
            (None, _) => {}
        }
        write!(f, "{}.", Escaped(self.detail.trim_end_matches('.')))?;
        match self.last_good {
            Some(time) => write!(
                f,
                " Last restore point before it: {time}, of {}.",
                utc(time)
            ),
            None => Ok(()),
        }
    }
}

impl Filter {
    /// The name of the backup without its time, and the time.
    fn split(&self) -> Result<(Option<&str>, Option<i64>), Error> {
        let name = self.backup.as_deref();
        match name
            .and_then(|it| it.rsplit_once('/'))
            .filter(|it| it.0.contains('/'))
        {
            Some((backup, time)) => match time.parse() {
                Ok(time) => Ok((Some(backup), Some(time))),
                Err(_) => Err(Error::new(format!(
                    "{} is not the time of a restore point.",
                    Quoted(time)
                ))),
            },
            None => Ok((name, None)),
        }
    }

    /// Fails if the filter names a backup that the bucket lacks.
    async fn archives(&self, bucket: &Bucket) -> Result<Vec<Archive>, Error> {
        let (name, _) = self.split()?;
        let mut all = archive::archives(bucket)
            .await
            .context_at(endpoint_of(bucket), "list the backups")?;
        if let Some(name) = name {
            all.retain(|it| format!("{}/", it.id).starts_with(&format!("{name}/")));
            if all.is_empty() {
                return Err(Error::new(format!(
                    "The bucket has no backup {}.",
                    Quoted(name)
                )));
            }
        }
        Ok(all)
    }

    fn matches(&self, name: &str, id: TopicId) -> bool {
        self.topic
            .as_deref()
            .is_none_or(|topic| match topic.split_once(':') {
                Some((wanted, wanted_id)) => wanted == name && wanted_id == id.to_string(),
                None => topic == name,
            })
    }
}

impl RestorePoint {
    /// Its value for `--backup`.
    #[must_use]
    pub fn name(&self) -> String {
        format!("{}/{}", self.backup, self.time)
    }

    fn empty(backup: &BackupId, time: i64) -> Self {
        Self {
            backup: backup.clone(),
            time,
            cut_ended_at: time,
            version: None,
            topic_id: None,
            topics: 0,
            topics_without_records: 0,
            offsets: 0,
            bytes: 0,
            marks: Vec::new(),
            events: Vec::new(),
        }
    }

    fn describe(
        &mut self,
        root: &Root,
        next: Option<&Root>,
        erased: &BTreeMap<TopicId, i64>,
        filter: &Filter,
    ) {
        (self.cut_ended_at, self.version) = (root.cut_ended_at, Some(root.version as i16));
        let later = next.map(|it| BTreeMap::from_iter(it.topics.iter().map(|it| (it.id, it))));
        let chosen = root
            .topics
            .iter()
            .filter(|it| filter.matches(&it.name, it.id));
        for topic in chosen.clone() {
            self.topic_id = filter.topic.is_some().then_some(topic.id);
            let mut event =
                |kind, detail| self.events.push(PointMark::new(kind, Some(topic), detail));
            if erased.get(&topic.id) >= Some(&root.time) {
                // The marker is written first, so it does not show that the erasure has finished.
                event(
                    "erased",
                    "erased from the restore points. If `ottla backup erase` did not finish, records remain until it is run again",
                );
                continue;
            }
            match later.as_ref().map(|it| it.get(&topic.id)) {
                Some(None) => event("before-deletion", "gone after this restore point"),
                Some(Some(it)) if it.before_removal >= Some(root.time) => {
                    event(
                        "before-removal",
                        "records were removed after this restore point",
                    );
                }
                Some(Some(it)) if it.shortened_at > Some(root.time) => {
                    event(
                        "before-change",
                        "its retention, cleanup or backup changed after this restore point",
                    );
                }
                _ => {}
            }
            if topic.may_lack_tombstones {
                let detail =
                    "its copy took longer than delete.retention.ms, so deleted keys may return";
                self.marks
                    .push(PointMark::new("may-lack-tombstones", Some(topic), detail));
            }
            self.topics += 1;
            self.bytes = self.bytes.saturating_add(topic.bytes);
            match topic.has_records {
                true => self.offsets = self.offsets.saturating_add(topic.offsets),
                false => self.topics_without_records += 1,
            }
        }
        let chosen = BTreeMap::from_iter(chosen.map(|it| (it.id, it)));
        for mark in &root.marks {
            let topic = mark.topic.and_then(|it| chosen.get(&it).copied());
            if filter.topic.is_none() || mark.topic.is_none() || topic.is_some() {
                self.marks.push(PointMark {
                    partition: mark.partition,
                    last_good: mark.last_good,
                    ..PointMark::new(mark.kind.name(), topic, &mark.detail)
                });
            }
        }
    }
}

/// Fails if the value of `--backup` names a backup or a restore point that was erased.
pub(crate) async fn check_not_erased(bucket: &Bucket, name: Option<&str>) -> Result<(), Error> {
    let name = name.unwrap_or_default();
    let mut words = name.splitn(3, '/');
    let (Some(cluster), Some(Ok(incarnation))) = (words.next(), words.next().map(str::parse))
    else {
        return Ok(());
    };
    let archive = Archive::new(bucket.clone(), BackupId::new(cluster, incarnation));
    let index = archive
        .index()
        .await
        .context_at(&archive, "list the backups")?;
    let is_erased = match words.next() {
        Some(time) => time.parse().is_ok_and(|it| index.is_erased(it)),
        None => index.states.is_empty() && index.is_erased(0),
    };
    match is_erased {
        true => Err(Error::new(format!(
            "The backup {} was erased.",
            Escaped(name)
        ))),
        false => Ok(()),
    }
}

/// The kept restore points, by backup and then in ascending order of time. Reads one object for each.
///
/// # Errors
/// When the store fails, or lacks the filter's backup. An unreadable restore point gets the mark [`UNREADABLE`].
pub async fn list(bucket: &Bucket, filter: &Filter) -> Result<Vec<RestorePoint>, Error> {
    check_not_erased(bucket, filter.backup.as_deref()).await?;
    let mut points = Vec::new();
    for archive in filter.archives(bucket).await? {
        let own = list_of(&archive, filter, filter.split()?.1).await;
        points.extend(
            own.context_at(&archive, "list the restore points")?
                .into_iter()
                .rev(),
        );
    }
    Ok(points)
}

/// The last `limit` restore points of one backup before the time `before`, with the newest first.
///
/// # Errors
/// When the store fails.
pub async fn newest(
    bucket: &Bucket,
    id: BackupId,
    before: Option<i64>,
    limit: usize,
) -> Result<Vec<RestorePoint>, Error> {
    let filter = Filter {
        before,
        limit: Some(limit),
        ..Filter::default()
    };
    let archive = Archive::new(bucket.clone(), id);
    list_of(&archive, &filter, None)
        .await
        .context_at(&archive, "list the restore points")
}

/// The restore points of one backup, with the newest first.
async fn list_of(
    archive: &Archive,
    filter: &Filter,
    only: Option<i64>,
) -> Result<Vec<RestorePoint>, StoreError> {
    let index = archive.index().await?;
    let (erased, lapsed_at) = (index.erased_topics(), archive.holds().lapsed_at().await?);
    let is_wanted =
        |time: i64| only.is_none_or(|it| it == time) && filter.before.is_none_or(|it| time < it);
    let mut times = Vec::from_iter(index.states.keys().copied().filter(|it| is_wanted(*it)));
    // The events of the newest one follow from its successor.
    let successor = times.last().and_then(|it| index.states.range(it..).nth(1));
    times.extend(successor.map(|it| *it.0));
    let reads = stream::iter(times.into_iter().rev())
        .map(|time| async move { (time, archive.root(time).await) });
    let mut reads = reads.buffered(CONCURRENT_REQUESTS);
    let (mut points, mut next) = (Vec::new(), None);
    while filter.limit.is_none_or(|it| points.len() < it)
        && let Some((time, root)) = reads.next().await
    {
        let mut point = RestorePoint::empty(&archive.id, time);
        match root {
            Ok(root) => {
                point.describe(&root, next.as_ref(), &erased, filter);
                next = Some(root);
            }
            // The restore point was pruned after the listing.
            Err(error) if error.reason() == StoreCause::Missing => continue,
            Err(error) if is_unreadable(&error) => {
                point.marks.push(PointMark::new(UNREADABLE, None, error))
            }
            Err(error) => return Err(error),
        }
        if Some(time) < lapsed_at {
            let detail = "the backup was off for longer than its retention, so deleted segments were not kept";
            point.marks.push(PointMark::new("expired", None, detail));
        }
        if is_wanted(time)
            && (filter.topic.is_none() || point.topic_id.is_some() || point.version.is_none())
        {
            points.push(point);
        }
    }
    Ok(points)
}
