//! [`Uploads`]: streams a local segment into its three objects. The manifest comes last, and proves the other two.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use ottla_tiering::{RemoteSegment, SegmentData, SegmentIndexes, StoreError, StoreErrorKind};
use ottla_types::Saturate;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::{
    Bucket, ObjectKind, ObjectName, StoreSettings,
    error::{StoreResult, blocking, corrupt, unavailable},
    keys::DataKey,
    layout::{
        chunks::{self, ChunkIndex, MAX_COMPRESSED_CHUNKS},
        custom::CustomFields,
        indexes,
        manifest::Manifest,
    },
    settings::{Compression, MIB},
    threads::{ThreadLimit, UPLOAD_THREADS},
};

/// The bytes of the file that are read at once, unless a compressed or encrypted chunk is larger.
const PIECE_BYTES: u64 = MIB;
/// The limit for reading and transforming one piece.
const PIECE_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) struct Uploads {
    bucket: Bucket,
    chunk_size: u64,
    compression: Compression,
    custom_fields: CustomFields,
    rate_limit: Option<RateLimit>,
    threads: ThreadLimit,
}

/// The local file, and the transformation of its chunks.
#[derive(Clone)]
struct Source {
    data: Arc<dyn SegmentData>,
    size: u64,
    is_compressed: bool,
    key: Option<Arc<DataKey>>,
}

impl Uploads {
    pub(super) fn new(bucket: Bucket, settings: &StoreSettings) -> Self {
        Self {
            bucket,
            chunk_size: settings.chunk_size,
            compression: settings.compression,
            custom_fields: settings.custom_fields,
            rate_limit: settings.upload_bytes_per_second.map(RateLimit::new),
            threads: ThreadLimit::new(UPLOAD_THREADS),
        }
    }

    /// A failed upload can leave whole objects behind. The deletion of the segment removes them.
    pub(super) async fn copy(
        &self,
        segment: &RemoteSegment,
        data: Arc<dyn SegmentData>,
        indexes: &SegmentIndexes,
    ) -> StoreResult<Option<Bytes>> {
        let stem = ObjectName::of(segment, ObjectKind::Log).stem();
        let [log_key, indexes_key, manifest_key] =
            ObjectKind::ALL.map(|kind| self.bucket.full_key(&stem) + kind.suffix());
        let failed = |error| self.bucket.failure("write", &log_key, &error);
        let (keys, indexes, size) = (self.bucket.keys.clone(), indexes.clone(), segment.size);
        let (compression, chunk_size) = (self.compression, self.chunk_size);
        let prepare = move || {
            let is_compressed = should_compress(compression, &*data, size)?;
            check_limits(chunk_size, size, is_compressed)?;
            let (key, wrapped) = keys.map(|keys| keys.new_key()).transpose()?.unzip();
            let indexes = indexes::encode(&indexes, key.as_ref())?;
            let key = key.map(Arc::new);
            Ok((
                Source {
                    data,
                    size,
                    is_compressed,
                    key,
                },
                wrapped,
                indexes,
            ))
        };
        let (source, encryption, (stored_indexes, indexes)) =
            local(&self.threads, prepare).await.map_err(failed)?;

        let sizes = self
            .bucket
            .attempt(|| self.write_log(&log_key, &source))
            .await?;
        let sizes = source.is_compressed.then_some(sizes.as_slice());
        let chunks =
            ChunkIndex::new(chunk_size, size, encryption.is_some(), sizes).map_err(failed)?;
        let mut total = chunks.stored_size();
        let (manifest, described) = (
            Manifest {
                chunks,
                indexes,
                encryption,
            },
            segment.clone(),
        );
        let manifest = blocking(move || manifest.to_json(&described))
            .await
            .map_err(failed)?;
        for (key, contents) in [(indexes_key, stored_indexes), (manifest_key, manifest)] {
            total += contents.len() as u64;
            self.throttle(contents.len()).await;
            self.bucket.write_bytes(&key, &contents).await?;
        }
        Ok(self.custom_fields.encode(total, &self.bucket.prefix, &stem))
    }

    /// Returns the stored sizes of the chunks if they are compressed.
    async fn write_log(&self, key: &str, source: &Source) -> StoreResult<Vec<u32>> {
        let chunk_size = self.chunk_size;
        let piece_size = if source.is_compressed || source.key.is_some() {
            (PIECE_BYTES / chunk_size).max(1) * chunk_size
        } else {
            PIECE_BYTES
        };
        let all_sizes = Mutex::new(Vec::new());
        let piece = |number: u64| {
            let (source, all_sizes) = (source.clone(), &all_sizes);
            let encode = move || {
                let start = number * piece_size;
                let plain = read_local(&*source.data, start, piece_size.min(source.size - start))?;
                chunks::encode(
                    plain,
                    chunk_size,
                    source.is_compressed,
                    source.key.as_deref(),
                )
            };
            async move {
                let (stored, sizes) = local(&self.threads, encode).await?;
                all_sizes.lock().extend(sizes);
                self.throttle(stored.len()).await;
                Ok(stored)
            }
        };
        let pieces = stream::iter(0..source.size.div_ceil(piece_size)).then(piece);
        self.bucket.write(key, pieces.boxed()).await?;
        Ok(all_sizes.into_inner())
    }

    async fn throttle(&self, bytes: usize) {
        if let Some(limit) = &self.rate_limit {
            tokio::time::sleep_until(limit.reserve(Instant::now(), bytes as u64)).await;
        }
    }
}

/// Runs work that reads the local disk.
async fn local<T: Send + 'static>(
    threads: &ThreadLimit,
    work: impl FnOnce() -> StoreResult<T> + Send + 'static,
) -> StoreResult<T> {
    let late = |_| unavailable("reading the local segment has taken more than two minutes");
    tokio::time::timeout(PIECE_TIMEOUT, threads.clone().run(work))
        .await
        .map_err(late)?
}

fn read_local(data: &dyn SegmentData, position: u64, length: u64) -> StoreResult<Vec<u8>> {
    let mut buffer = vec![0; length.saturate()];
    data.read_at(position, &mut buffer)
        .map_err(|error| StoreError::new(StoreErrorKind::Local, error))?;
    Ok(buffer)
}

fn check_limits(chunk_size: u64, size: u64, is_compressed: bool) -> StoreResult<()> {
    if ChunkIndex::new(chunk_size, size, false, None)?.count() > MAX_COMPRESSED_CHUNKS
        && is_compressed
    {
        return Err(corrupt(format_args!(
            "a compressed segment may have at most {MAX_COMPRESSED_CHUNKS} chunks. Raise rsm.config.chunk.size"
        )));
    }
    Ok(())
}

fn should_compress(
    compression: Compression,
    data: &dyn SegmentData,
    size: u64,
) -> StoreResult<bool> {
    /// The positions in a batch of its magic byte, and of the byte with the codec before and since magic 2.
    const MAGIC: usize = 16;
    const LEGACY_CODEC: usize = 17;
    const CODEC: usize = 22;
    match compression {
        Compression::Always => Ok(size > 0),
        Compression::Heuristic if size > CODEC as u64 => {
            let header = read_local(data, 0, CODEC as u64 + 1)?;
            Ok(header[if header[MAGIC] < 2 {
                LEGACY_CODEC
            } else {
                CODEC
            }] & 7
                == 0)
        }
        _ => Ok(false),
    }
}

/// Spaces the pieces of all uploads.
struct RateLimit {
    bytes_per_second: u64,
    /// The time at which the reserved bytes are paid for.
    free_at: Mutex<Option<Instant>>,
}

impl RateLimit {
    const fn new(bytes_per_second: u64) -> Self {
        Self {
            bytes_per_second,
            free_at: Mutex::new(None),
        }
    }

    /// Returns the time at which `bytes` may be sent.
    fn reserve(&self, now: Instant, bytes: u64) -> Instant {
        let mut free_at = self.free_at.lock();
        let start = free_at.map_or(now, |it| it.max(now));
        *free_at = Some(start + Duration::from_micros(bytes * 1_000_000 / self.bytes_per_second));
        start
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_limit_spaces_pieces_and_saves_no_credit() {
        let (limit, now, second) = (RateLimit::new(MIB), Instant::now(), Duration::from_secs(1));
        assert_eq!(limit.reserve(now, 2 * MIB), now);
        assert_eq!(limit.reserve(now, MIB), now + 2 * second);
        assert_eq!(limit.reserve(now + 60 * second, MIB), now + 60 * second);
        assert_eq!(limit.reserve(now + 60 * second, MIB), now + 61 * second);
    }
}
