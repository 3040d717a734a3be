//! Looks for missing and damaged objects of the newest state, a few in each round. Their number grows with its size.
//!
//! Listings find missing objects. Reads find damaged ones, and begin again at most once an hour. A lost part is written again
//! by the next commit. Lost chunks and segments are left to the next round, which copies their records or marks the backup.

use std::{
    collections::{BTreeMap, btree_map::IntoValues},
    sync::Arc,
};

use ottla_objects::{ObjectKind, ObjectName, Segments};
use ottla_tiering::{RemoteSegment, StoreCause, StoreError};
use ottla_types::{Saturate, Uuid};

use super::{HOUR_MS, INTERVAL_MS, Pruner, is_due, sweep::KeyPage};
use crate::{
    Context, Error,
    archive::{Archive, is_unreadable},
    restore::check_chunk_batches,
    state::{Chunk, NamedSegment, State},
};

/// The most objects of each kind that one round reads, and the most listings of segments that it makes.
const CHECKED_OBJECTS: usize = 16;
/// The size of the backup for which a round checks one more object of each kind.
const BYTES_PER_CHECK: u64 = 4 << 30;
/// The number of bytes after which a round reads no further chunk.
const CHECKED_BYTES: u64 = 8 << 20;
/// The number of keys in one listing, which has room for the three objects of each of [`LISTED_SEGMENTS`] segments.
const LISTED_KEYS: usize = 1000;
const LISTED_SEGMENTS: usize = 300;

#[derive(Debug, Default)]
pub(super) struct Scrub {
    /// The time of the last round, and whether it was the turn of the segments.
    checked_at: i64,
    had_segments: bool,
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
    /// The next `count` of `items`. After their end it begins again, if the last beginning is `pause_ms` ago.
    fn next<T>(
        &mut self,
        items: impl Iterator<Item = T>,
        count: usize,
        now: i64,
        pause_ms: i64,
    ) -> Vec<T> {
        let items = Vec::from_iter(items);
        if self.position >= items.len() && is_due(self.started_at, now, pause_ms) {
            self.position = 0;
        }
        if self.position == 0 {
            self.started_at = now;
        }
        let next = Vec::from_iter(items.into_iter().skip(self.position).take(count));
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
            .filter(|it| is_missing(archive.id.chunk_key(it)));
        self.lost.extend(chunks.map(Chunk::label));
        if let Some(base) = &mut self.base {
            base.parts
                .retain(|key, name| !is_missing(archive.id.part_key((key.0, *name))));
        }
    }

    /// Checks the backup's own objects and its segments. If rounds are frequent, the two take turns.
    pub(super) async fn look_for_damage(
        &mut self,
        archive: &Archive,
        newest: &State,
    ) -> Result<(), Error> {
        let sizes = newest
            .chunks()
            .map(|it| it.size)
            .chain(newest.segments().map(|it| it.segment.size));
        let count: usize = (1 + sizes.fold(0, u64::saturating_add) / BYTES_PER_CHECK).saturate();
        let (count, archive) = (count.min(CHECKED_OBJECTS), &archive.uncached());
        let checks_all = is_due(self.scrub.checked_at, newest.time, INTERVAL_MS);
        let has_segments = !self.scrub.had_segments;
        (self.scrub.checked_at, self.scrub.had_segments) = (newest.time, has_segments);
        if checks_all || !has_segments {
            self.check_parts(archive, newest.time, count).await?;
            self.check_chunks(archive, newest, count).await?;
        }
        if checks_all || has_segments {
            let result = self.scrub.check_segments(archive, newest, count).await;
            self.lost_segments = self.scrub.lost.keys().copied().collect();
            result?;
        }
        Ok(())
    }

    async fn check_parts(
        &mut self,
        archive: &Archive,
        now: i64,
        count: usize,
    ) -> Result<(), Error> {
        let Some(base) = &mut self.base else {
            return Ok(());
        };
        let places = base.parts.iter().map(|(key, name)| (key.0, *name));
        let packs = grouped(places, |it| it.1.slot.map(|it| it.pack));
        for places in self.scrub.parts.next(packs, count, now, HOUR_MS) {
            let contents = archive.part_contents(base.root.salt, places).await;
            for (place @ (folder, name), result) in
                contents.context_at(archive, "check the backup")?
            {
                if is_lost(archive, result)? {
                    base.parts.remove(&(folder, name.digest));
                    self.scrub.finding = finding(&archive.id.part_key(place));
                }
            }
        }
        Ok(())
    }

    async fn check_chunks(
        &mut self,
        archive: &Archive,
        newest: &State,
        count: usize,
    ) -> Result<(), Error> {
        let objects = grouped(newest.chunks(), |&it| (it.slot.map(|it| it.pack), &it.name));
        let mut bytes = 0;
        for chunks in self.scrub.chunks.next(objects, count, newest.time, HOUR_MS) {
            if bytes >= CHECKED_BYTES {
                self.scrub.chunks.position -= 1;
                continue;
            }
            let entries = archive
                .entries(chunks.iter().filter_map(|it| it.slot).collect())
                .await;
            let entries = entries.context_at(archive, "check the backup")?;
            for chunk in chunks {
                let read = archive.chunk_from(&entries, chunk).await;
                if is_lost(archive, read.and_then(|it| check_chunk_batches(chunk, &it)))? {
                    self.lost.insert(chunk.label());
                    self.scrub.finding = finding(&archive.id.chunk_key(chunk));
                }
                bytes = chunk.size.saturating_add(bytes);
            }
        }
        Ok(())
    }
}

/// The `items` of each object, in the order of the objects.
fn grouped<T, K: Ord>(
    items: impl Iterator<Item = T>,
    object: impl Fn(&T) -> K,
) -> IntoValues<K, Vec<T>> {
    let mut groups = BTreeMap::<K, Vec<T>>::new();
    for item in items {
        groups.entry(object(&item)).or_default().push(item);
    }
    groups.into_values()
}

impl Scrub {
    async fn check_segments(
        &mut self,
        archive: &Archive,
        newest: &State,
        count: usize,
    ) -> Result<(), Error> {
        let now = newest.time;
        self.lost.retain(|_, segment| is_in_log(newest, segment));
        let mut suspects = self
            .repairs
            .next(self.lost.values().cloned(), CHECKED_OBJECTS, now, 0);
        let next = self.segments.next(newest.segments(), count, now, HOUR_MS);
        suspects.extend(next.into_iter().map(|it| Arc::clone(&it.segment)));
        let partitions = newest.topics.iter().flat_map(|it| &it.partitions);
        let runs = partitions.flat_map(|it| it.segments.chunks(LISTED_SEGMENTS));
        for run in self.listings.next(runs, count, now, 0) {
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
