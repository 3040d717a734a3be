//! [`Verification`]: reads one restore point back.

use std::{collections::BTreeMap, fmt::Display, ops::Range, sync::Arc};

use futures_util::{StreamExt as _, stream};
use ottla_objects::Bucket;
use ottla_tiering::{RemoteSegment, StoreCause, StoreError};
use ottla_types::text::{Escaped, joined};

use super::{Filter, PointMark, RestorePoint, UNREADABLE, list};
use crate::{
    BackupId, Context, Error,
    archive::{Archive, is_unreadable},
    restore::{check_chunk, gaps},
    state::{Chunk, Partition, State, Version},
};

const CONCURRENT_CHUNKS: usize = 8;

/// The findings about a restore point. The caller reads the segments, and then calls [`Self::finish`].
#[derive(Debug)]
pub struct Verification {
    /// The restore point, with its marks.
    pub point: RestorePoint,
    /// The segments that it names.
    pub segments: Vec<Arc<RemoteSegment>>,
    /// The number of chunks without a fault.
    pub chunks: usize,
    /// The size of the chunks without a fault.
    pub chunk_bytes: u64,
    /// A line for each missing or damaged object, and for each range of offsets that no object has.
    pub damaged: Vec<String>,
    /// A line for each thing that could not be checked.
    pub unchecked: Vec<String>,
    /// The topics of which the backup is not meant to have the records.
    pub unprotected: Vec<String>,
    archive: Archive,
}

impl Verification {
    /// Reads the parts and chunks of the newest restore point of `filter`. Unless that names a backup, `own` is the
    /// only one that counts, so that the backup of a lost cluster does not pass for that of its successor.
    ///
    /// # Errors
    /// When the store fails, or the filter matches no restore point, or those of several backups.
    pub async fn start(
        bucket: &Bucket,
        filter: &Filter,
        own: Option<&BackupId>,
    ) -> Result<Self, Error> {
        let point = choose(bucket, filter, own).await?;
        let archive = Archive::new(bucket.clone(), point.backup.clone()).caching();
        let mut found = Self {
            point,
            segments: Vec::new(),
            chunks: 0,
            chunk_bytes: 0,
            damaged: Vec::new(),
            unchecked: Vec::new(),
            unprotected: Vec::new(),
            archive: archive.clone(),
        };
        found.point.marks.retain(|it| it.kind != UNREADABLE);
        found
            .read(&archive, filter)
            .await
            .context_at(&archive, "read the restore point")?;
        if filter.topic.is_some() && !found.unprotected.is_empty() {
            let detail = "the records of the topic are not backed up";
            found
                .point
                .marks
                .push(PointMark::new("no-records", None, detail));
        }
        Ok(found)
    }

    /// Notes the failure to read `what`.
    pub fn add(&mut self, what: impl Display, error: &StoreError) {
        let lines = match error.reason() {
            StoreCause::Missing | StoreCause::Damaged => &mut self.damaged,
            _ => &mut self.unchecked,
        };
        lines.push(Escaped(format_args!("{what}: {error}")).to_string());
    }

    /// Confirms that missing objects are damage.
    ///
    /// # Errors
    /// When the restore point was pruned during the verification, or the store fails.
    pub async fn finish(&self) -> Result<(), Error> {
        if !self.damaged.is_empty() {
            let times = self
                .archive
                .state_times()
                .await
                .context_at(&self.archive, "list the backups")?;
            if !times.contains(&self.point.time) {
                return Err(Error::new(format!(
                    "The restore point {} was removed while it was read. Choose a newer one.",
                    self.point.name()
                )));
            }
        }
        Ok(())
    }

    async fn read(&mut self, archive: &Archive, filter: &Filter) -> Result<(), StoreError> {
        let root = match archive.root(self.point.time).await {
            Err(error) if is_unreadable(&error) => {
                self.add("the manifest", &error);
                return Ok(());
            }
            result => result?,
        };
        let erased = archive.erased(root.time).await?;
        let loaded = archive.load_readable(&root, |it| {
            filter.matches(&it.name, it.id) && !erased.contains(&it.id)
        });
        let (state, unreadable) = loaded.await?;
        for part in unreadable {
            self.add(part.what, &part.error);
        }
        let segments = BTreeMap::from_iter(state.segments().map(|it| (it.segment.id, &it.segment)));
        self.segments = segments.into_values().cloned().collect();
        self.segments
            .sort_by_key(|it| (it.topic_id, it.partition, it.start_offset));
        let chunks = self.check_offsets(&state);
        let reads = stream::iter(chunks)
            .map(|(name, chunk)| async move { (name, chunk, check_chunk(archive, chunk).await) });
        let mut reads = reads.buffered(CONCURRENT_CHUNKS);
        while let Some((name, chunk, result)) = reads.next().await {
            match result {
                Ok(()) => {
                    (self.chunks, self.chunk_bytes) =
                        (self.chunks + 1, self.chunk_bytes + chunk.size)
                }
                Err(error) if is_unreadable(&error) => {
                    self.add(offsets(&name, chunk.start..chunk.end), &error)
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Notes the offsets that no object has. Returns the chunks, each with the name of its partition.
    fn check_offsets<'a>(&mut self, state: &'a State) -> Vec<(String, &'a Chunk)> {
        let mut chunks = Vec::new();
        for topic in &state.topics {
            let is_inferred = state.version == Version::V1 && !topic.is_copied;
            if topic.is_unprotected() {
                self.unprotected.push(topic.name.clone());
            } else if is_inferred {
                self.unchecked.push(format!(
                    "{}: a backup of format version 1 does not name its segments. `ottla restore` without --execute finds them",
                    Escaped(&topic.name)
                ));
            }
            for (index, partition) in topic.partitions.iter().enumerate() {
                let name = format!("{}-{index}", Escaped(&topic.name));
                let own = partition.set.iter().flat_map(|it| &it.chunks);
                chunks.extend(own.map(|it| (name.clone(), it)));
                if topic.is_unprotected() || is_inferred {
                    continue;
                }
                if partition
                    .set
                    .as_ref()
                    .is_some_and(|it| it.may_lack_tombstones)
                {
                    self.damaged.push(format!(
                        "{name}: its copy may lack tombstones and abort markers"
                    ));
                }
                match uncovered(partition) {
                    Some(gaps) => {
                        let lines = gaps
                            .into_iter()
                            .map(|it| offsets(&name, it) + ": no object has them");
                        self.damaged.extend(lines);
                    }
                    None => self
                        .damaged
                        .push(format!("{name}: the partition was never read")),
                }
            }
        }
        chunks
    }
}

fn offsets(partition: &str, range: Range<i64>) -> String {
    format!(
        "{partition}, offsets {} to {}",
        range.start,
        range.end.saturating_sub(1)
    )
}

async fn choose(
    bucket: &Bucket,
    filter: &Filter,
    own: Option<&BackupId>,
) -> Result<RestorePoint, Error> {
    let newest = Filter {
        limit: Some(1),
        ..filter.clone()
    };
    let mut points = list(bucket, &newest).await?;
    if points.iter().any(|it| Some(&it.backup) == own) {
        points.retain(|it| Some(&it.backup) == own);
    } else if let Some(own) = own.filter(|_| filter.backup.is_none() && !points.is_empty()) {
        let names = joined(points.iter().map(|it| &it.backup));
        return Err(Error::new(format!(
            "The backup {own} of this cluster has no such restore point. To verify another cluster's, choose it with \
             --backup: {names}"
        )));
    }
    if points.len() > 1 {
        let names = joined(points.iter().map(|it| &it.backup));
        return Err(Error::new(format!(
            "The bucket has several backups. Choose one with --backup: {names}"
        )));
    }
    match points.pop() {
        Some(point) if point.topic_id.is_some() && point.topics == 0 => {
            Err(Error::new("The topic was erased from the backups."))
        }
        point => point.ok_or_else(|| {
            Error::new("The bucket has no such restore point. `ottla backup list` shows them all.")
        }),
    }
}

/// The offsets of a partition that no object has; `None` if its offsets are unknown.
fn uncovered(partition: &Partition) -> Option<Vec<Range<i64>>> {
    let bounds = partition.bounds.as_ref()?.value;
    let chunks = partition.set.iter().flat_map(|it| &it.chunks);
    let mut ranges = Vec::from_iter(chunks.map(|it| it.start..it.end));
    ranges.extend(partition.segments.iter().map(|it| it.start..it.end));
    ranges.sort_unstable_by_key(|it| it.start);
    Some(gaps(ranges, &(bounds.start..bounds.end)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{archive, full_state};

    #[tokio::test]
    async fn a_copy_that_may_lack_tombstones_is_not_intact() {
        let ((_directory, archive), mut state) = (archive("c", 1), full_state());
        let partition = &mut state.topics[0].partitions[0];
        let set = partition.set.as_mut().unwrap();
        (set.chunks, set.may_lack_tombstones) = (Vec::new(), true);
        partition.bounds.as_mut().unwrap().value.start = 20;
        archive.put_state(&state).await.unwrap();
        let found = Verification::start(&archive.bucket, &Filter::default(), None).await;
        assert!(found.unwrap().damaged.concat().contains("tombstones"));
        let listed = list(&archive.bucket, &Filter::default()).await.unwrap();
        let mut marks = listed[0].marks.iter();
        assert!(marks.any(|it| it.kind == "may-lack-tombstones"));
    }
}
