//! Looks for missing and damaged objects of the newest state, a few in each pass.
//!
//! Listings find missing objects. Reads find damaged ones, and begin again at most once an hour. A lost part is written again
//! by the next commit. Lost chunks and segments are left to the next round, which copies their records or marks the backup.

use std::{collections::BTreeMap, sync::Arc};

use ottla_objects::{ObjectKind, ObjectName, Segments};
use ottla_tiering::{RemoteSegment, StoreCause, StoreError};
use ottla_types::{Saturate, Uuid};

use super::{HOUR_MS, Pruner, is_due, sweep::KeyPage};
use crate::{
    Context, Error,
    archive::{Archive, is_unreadable},
    manifest::PartName,
    state::{NamedSegment, State},
};

/// The most objects of each kind that one pass reads, and the most listings of segments that it makes.
const CHECKED_OBJECTS: usize = 16;
/// The number of bytes after which a pass reads no further chunk.
const CHECKED_BYTES: u64 = 8 << 20;
/// The number of keys in one listing, which has room for the three objects of each of [`LISTED_SEGMENTS`] segments.
const LISTED_KEYS: usize = 1000;
const LISTED_SEGMENTS: usize = 300;

#[derive(Debug, Default)]
pub(super) struct Scrub {
    parts: Cycle,
    chunks: Cycle,
    segments: Cycle,
    listings: Cycle,
    repairs: Cycle,
    lost: BTreeMap<Uuid, Arc<RemoteSegment>>,
    /// A lost object that has not been reported yet.
    pub(super) finding: Option<Error>,
}

/// A position in a list that is gone through again and again.
#[derive(Debug, Default)]
struct Cycle {
    position: usize,
    started_at: i64,
}

impl Cycle {
    /// The next few of `items`. After their end it begins again, if the last beginning is `pause_ms` ago.
    fn next<T>(&mut self, items: impl Iterator<Item = T>, now: i64, pause_ms: i64) -> Vec<T> {
        let items = Vec::from_iter(items);
        if self.position >= items.len() && is_due(self.started_at, now, pause_ms) {
            self.position = 0;
        }
        if self.position == 0 {
            self.started_at = now;
        }
        let next = Vec::from_iter(items.into_iter().skip(self.position).take(CHECKED_OBJECTS));
        self.position += next.len();
        next
    }
}

fn finding(key: &str) -> Option<Error> {
    Some(Error::new(format!(
        "The object {key} is missing or damaged. The next backup replaces it, or is marked as incomplete."
    )))
}

/// Whether `result` shows that its object is lost.
fn is_lost<T>(archive: &Archive, result: Result<T, StoreError>) -> Result<bool, Error> {
    match result {
        Err(error) if is_unreadable(&error) => Ok(true),
        result => result
            .map(|_| false)
            .context_at(archive, "check the backup"),
    }
}

impl Pruner {
    pub(super) fn find_missing(&mut self, archive: &Archive, newest: &State, page: &KeyPage) {
        let mut is_missing = |key: String| {
            let is_missing = page.lacks(&key);
            if is_missing {
                self.scrub.finding = finding(&key);
            }
            is_missing
        };
        let chunks = newest
            .chunks()
            .filter(|it| is_missing(archive.id.chunk_key(&it.name)));
        self.lost.extend(chunks.map(|it| it.name.clone()));
        if let Some(base) = &mut self.base {
            base.parts.retain(|&(folder, digest), &mut time| {
                !is_missing(archive.id.part_key((folder, PartName { time, digest })))
            });
        }
    }

    pub(super) async fn look_for_damage(
        &mut self,
        archive: &Archive,
        newest: &State,
    ) -> Result<(), Error> {
        self.check_parts(archive, newest.time).await?;
        self.check_chunks(archive, newest).await?;
        let result = self.scrub.check_segments(archive, newest).await;
        self.lost_segments = self.scrub.lost.keys().copied().collect();
        result
    }

    async fn check_parts(&mut self, archive: &Archive, now: i64) -> Result<(), Error> {
        let Some(base) = &mut self.base else {
            return Ok(());
        };
        let parts = base.parts.iter().map(|(key, time)| (*key, *time));
        for ((folder, digest), time) in self.scrub.parts.next(parts, now, HOUR_MS) {
            let place = (folder, PartName { time, digest });
            if is_lost(archive, archive.part_contents(base.root.salt, place).await)? {
                base.parts.remove(&(folder, digest));
                self.scrub.finding = finding(&archive.id.part_key(place));
            }
        }
        Ok(())
    }

    async fn check_chunks(&mut self, archive: &Archive, newest: &State) -> Result<(), Error> {
        let mut bytes = 0;
        for chunk in self
            .scrub
            .chunks
            .next(newest.chunks(), newest.time, HOUR_MS)
        {
            if bytes >= CHECKED_BYTES {
                self.scrub.chunks.position -= 1;
            } else if is_lost(archive, archive.chunk(chunk).await)? {
                self.lost.insert(chunk.name.clone());
                self.scrub.finding = finding(&archive.id.chunk_key(&chunk.name));
            }
            bytes = chunk.size.saturating_add(bytes);
        }
        Ok(())
    }
}

impl Scrub {
    async fn check_segments(&mut self, archive: &Archive, newest: &State) -> Result<(), Error> {
        let now = newest.time;
        self.lost.retain(|_, segment| is_in_log(newest, segment));
        let mut suspects = self.repairs.next(self.lost.values().cloned(), now, 0);
        let next = self.segments.next(newest.segments(), now, HOUR_MS);
        suspects.extend(next.into_iter().map(|it| Arc::clone(&it.segment)));
        let partitions = newest.topics.iter().flat_map(|it| &it.partitions);
        let runs = partitions.flat_map(|it| it.segments.chunks(LISTED_SEGMENTS));
        for run in self.listings.next(runs, now, 0) {
            for segment in unlisted(archive, run)
                .await
                .context_at(archive, "check the backup")?
            {
                self.lose(segment);
            }
        }
        let mut result = Ok(());
        for segment in suspects {
            match Segments::check_in(&archive.bucket, &segment).await {
                Ok(()) => drop(self.lost.remove(&segment.id)),
                Err(error) => match error.reason() {
                    StoreCause::Missing | StoreCause::Damaged => self.lose(segment),
                    // A key pair or a right brings its records back, so the backups go on naming it.
                    _ if is_unreadable(&error) => result = Err(error),
                    _ => return Err(error).context_at(archive, "check the backup"),
                },
            }
        }
        result.context_at(archive, "check the backup")
    }

    fn lose(&mut self, segment: Arc<RemoteSegment>) {
        let key = ObjectName::of(&segment, ObjectKind::Log).to_string();
        if self.lost.insert(segment.id, segment).is_none() {
            self.finding = finding(&format!("{key}, or another of its segment,"));
        }
    }
}

fn is_in_log(state: &State, segment: &RemoteSegment) -> bool {
    let index: usize = segment.partition.0.saturate();
    let topic = state.topic(segment.topic_id);
    let bounds = topic.and_then(|it| it.partitions.get(index)?.bounds.as_ref());
    bounds.is_some_and(|it| it.value.start <= segment.end_offset.0)
}

/// The segments of one partition for which a listing lacks an object.
async fn unlisted(
    archive: &Archive,
    run: &[NamedSegment],
) -> Result<Vec<Arc<RemoteSegment>>, StoreError> {
    let key = |it: &RemoteSegment, kind| ObjectName::of(it, kind).to_string();
    let mut after = run
        .iter()
        .map(|it| key(&it.segment, ObjectKind::Indexes))
        .min()
        .unwrap_or_default();
    after.pop();
    let prefix = &after[..after.rfind('/').map_or(0, |it| it + 1)];
    let page = KeyPage::list(archive, prefix, &after, LISTED_KEYS).await?;
    let segments = run.iter().map(|it| &it.segment).filter(|segment| {
        let lacks = |kind| page.lacks(&key(segment, kind));
        // Custom metadata may put the other two objects elsewhere.
        lacks(ObjectKind::Manifest)
            || segment.custom_metadata.is_none()
                && (lacks(ObjectKind::Log) || lacks(ObjectKind::Indexes))
    });
    Ok(segments.cloned().collect())
}
