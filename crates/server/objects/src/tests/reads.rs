//! The cache and the read-ahead, on a paused clock.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::{
    StreamExt,
    future::{join, join_all},
    stream,
};
use ottla_tiering::{RemoteSegment, SegmentStore, StoreErrorKind};
use ottla_types::{Saturate, SplitMix64};
use tokio::time::{Instant, sleep, timeout};

use super::{
    MIB, contents, indexes, key,
    memory::{LATENCY, Memory},
    segment, upload,
};
use crate::{ObjectKind, Segments, backend::Backend};

/// Segments with the same contents. They share their objects, so that a large partition takes little memory.
async fn partition(
    memory: &Memory,
    store: &Segments,
    count: u8,
    data: &Bytes,
) -> Vec<Arc<RemoteSegment>> {
    let first = upload(store, 0, data).await;
    let segments: Vec<_> = (0..count)
        .map(|number| Arc::new(segment(number, data.len())))
        .collect();
    let objects = &mut memory.0.lock().objects;
    for kind in ObjectKind::ALL {
        let object = objects[&key(&first, kind)].clone();
        objects.extend(
            segments
                .iter()
                .map(|segment| (key(segment, kind), object.clone())),
        );
    }
    segments
}

/// Reads like a consumer with fetches of 1 MiB, each of which begins a little before the end of the last.
async fn consume(store: &Segments, segments: &[Arc<RemoteSegment>], data: &Bytes, pause: Duration) {
    for (index, segment) in segments.iter().enumerate() {
        let mut end = 0usize;
        while end < data.len() {
            let start = end.saturating_sub(20_000);
            end = data.len().min(start + MIB);
            store.indexes(segment).await.unwrap();
            let read = store
                .read(segment, start as u64..end as u64, &segments[index + 1..])
                .await
                .unwrap();
            assert!(read == data[start..end]);
            if !pause.is_zero() {
                sleep(pause).await;
            }
        }
    }
}

async fn settle() {
    sleep(Duration::from_secs(1)).await;
}

#[tokio::test(start_paused = true)]
async fn a_sequential_reader_keeps_up_with_a_parallel_download() {
    // zstd cannot shrink this, since its window is shorter than the period.
    let mut random = SplitMix64::new(1);
    let noise: Vec<[u8; 8]> = (0..MIB / 2).map(|_| random.next().to_le_bytes()).collect();
    let noise = Bytes::from(noise.as_flattened().repeat(8));
    for (settings, count, size) in [
        ("", 32, 32 * MIB),
        ("", 128, 2 * MIB),
        ("compression.enabled=true", 32, 32 * MIB),
    ] {
        let (memory, store) = Memory::store(settings);
        let data = noise.slice(..size);
        let segments = partition(&memory, &store, count, &data).await;
        let start = Instant::now();
        consume(&store, &segments, &data, Duration::ZERO).await;
        let (cold, log) = (start.elapsed(), key(&segments[0], ObjectKind::Log));
        let stored = memory.0.lock().objects[&log].len();
        assert_eq!(
            memory.log_reads().1,
            stored * segments.len(),
            "each byte is downloaded once"
        );

        // Ten connections with ranges of 8 MiB.
        let (start, range) = (Instant::now(), size.min(8 * MIB));
        let ranges = stream::iter(0..segments.len() * size / range)
            .map(|_| memory.get_range(&log, 0..range as u64));
        assert!(ranges.buffer_unordered(10).all(async |it| it.is_ok()).await);
        let plain = start.elapsed();
        println!(
            "{count} segments of {} MiB {settings}: {cold:?}; parallel download {plain:?}",
            size / MIB
        );
        assert!(cold * 8 <= plain * 10);
    }
}

#[tokio::test(start_paused = true)]
async fn a_long_read_makes_large_requests() {
    let (memory, store) = Memory::store("");
    let data = contents(0, 32 * MIB);
    let segments = partition(&memory, &store, 16, &data).await;
    consume(&store, &segments, &data, Duration::ZERO).await;
    let (requests, bytes) = memory.log_reads();
    assert_eq!(bytes, 512 * MIB);
    assert!(bytes / requests >= 3 * MIB, "{requests}");
}

#[tokio::test(start_paused = true)]
async fn a_large_request_does_not_hide_the_bytes_before_damage() {
    let data = contents(0, 48 * MIB);
    for intact in 40..44 {
        let (memory, store) = Memory::store("");
        let segment = upload(&store, 0, &data).await;
        let log = key(&segment, ObjectKind::Log);
        memory
            .0
            .lock()
            .objects
            .insert(log, data.slice(..intact * MIB));
        for number in 0..=intact {
            let range = (number * MIB) as u64..((number + 1) * MIB) as u64;
            let read = store.read(&segment, range, &[]).await;
            assert_eq!(read.is_ok(), number < intact, "{number} of {intact}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_single_read_downloads_nothing_ahead() {
    let (memory, store) = Memory::store("");
    let segments = partition(&memory, &store, 2, &contents(0, 4 * MIB)).await;
    for _ in 0..3 {
        store
            .read(&segments[0], 100..200, &segments[1..])
            .await
            .unwrap();
    }
    settle().await;
    assert_eq!(memory.log_reads(), (1, MIB));
    let statistics = store.statistics();
    assert_eq!((statistics.misses, statistics.hits), (2, 4));
}

#[tokio::test(start_paused = true)]
async fn the_read_ahead_has_the_next_segment_ready() {
    let (memory, store) = Memory::store("");
    let data = contents(0, 2 * MIB);
    let segments = partition(&memory, &store, 2, &data).await;
    for start in [0, MIB as u64] {
        store
            .read(&segments[0], start..start + MIB as u64, &segments[1..])
            .await
            .unwrap();
    }
    settle().await;
    memory.0.lock().is_down = true;
    consume(&store, &segments[1..], &data, Duration::ZERO).await;
}

#[tokio::test(start_paused = true)]
async fn readers_share_a_download_that_outlives_the_first_of_them() {
    let (memory, store) = Memory::store("");
    let segment = upload(&store, 0, &contents(0, MIB)).await;
    for _ in 0..2 {
        timeout(LATENCY / 2, store.read(&segment, 0..10, &[]))
            .await
            .unwrap_err();
        settle().await;
    }
    memory.0.lock().is_down = true;
    store.read(&segment, 0..10, &[]).await.unwrap();
    memory.0.lock().is_down = false;
    store.forget(&segment);
    for read in join_all((0..20).map(|_| store.read(&segment, 0..10, &[]))).await {
        read.unwrap();
    }
    assert_eq!(
        memory.0.lock().reads.len(),
        4,
        "the manifest and the block, twice"
    );
}

#[tokio::test(start_paused = true)]
async fn errors_are_not_cached_and_a_check_uses_no_cache() {
    let (memory, store) = Memory::store("");
    let segment = upload(&store, 0, &contents(0, 2 * MIB)).await;
    for start in [0, MIB as u64] {
        memory.0.lock().is_down = true;
        let error = store
            .read(&segment, start..start + 10, &[])
            .await
            .unwrap_err();
        assert_eq!(error.kind(), StoreErrorKind::Unavailable);
        memory.0.lock().is_down = false;
        store.read(&segment, start..start + 10, &[]).await.unwrap();
    }
    assert_eq!(store.indexes(&segment).await.unwrap(), indexes());
    memory.0.lock().objects.clear();
    assert_eq!(
        store.check(&segment).await.unwrap_err().kind(),
        StoreErrorKind::NotFound
    );
}

/// KAFKA-15481: a download raced with the removal of the same entry from the cache.
#[tokio::test(start_paused = true)]
async fn a_download_that_was_forgotten_in_flight_is_not_cached() {
    let (_, store) = Memory::store("");
    let segment = upload(&store, 0, &contents(0, MIB)).await;
    store.indexes(&segment).await.unwrap();
    let forget = async {
        sleep(LATENCY / 2).await;
        store.forget(&segment);
    };
    join(store.read(&segment, 0..10, &[]), forget)
        .await
        .0
        .unwrap();
    assert_eq!(store.statistics().bytes, 0);
}

#[tokio::test(start_paused = true)]
async fn small_chunks_are_grouped_into_large_requests() {
    for compression in [false, true] {
        let (memory, store) = Memory::store(&format!(
            "chunk.size=1024 compression.enabled={compression}"
        ));
        let data = contents(0, 3 * MIB - 5);
        let segments = partition(&memory, &store, 1, &data).await;
        consume(&store, &segments, &data, Duration::ZERO).await;
        assert_eq!(memory.log_reads().0, 3);
        assert!(memory.0.lock().largest_piece <= MIB + MIB / 16);
    }
}

#[tokio::test(start_paused = true)]
async fn a_cache_that_is_smaller_than_a_chunk_still_serves_all_readers() {
    for capacity in [0, 100_000] {
        let (memory, store) = Memory::store(&format!(
            "cache.bytes={capacity} chunk.size=1000000 compression.enabled=true"
        ));
        let data = contents(0, 3 * MIB);
        let segments = partition(&memory, &store, 4, &data).await;
        join_all(
            segments
                .chunks(2)
                .map(|it| consume(&store, it, &data, Duration::ZERO)),
        )
        .await;
        assert!(store.statistics().bytes <= capacity);
    }
}

#[tokio::test(start_paused = true)]
async fn readers_of_any_speed_stay_within_the_cache_and_waste_little() {
    let capacity = 32 * MIB as u64;
    let (memory, store) = Memory::store(&format!("cache.bytes={capacity}"));
    let data = contents(0, 16 * MIB);
    let segments = partition(&memory, &store, 18, &data).await;
    let pauses = [0, 0, 1, 20, 100, 400].map(Duration::from_millis);
    let readers = join_all(
        segments
            .chunks(3)
            .zip(pauses)
            .map(|(it, pause)| consume(&store, it, &data, pause)),
    );
    let watch = async {
        loop {
            assert!(store.statistics().bytes <= capacity);
            sleep(Duration::from_millis(7)).await;
        }
    };
    tokio::select! {
        _ = readers => {}
        () = watch => {}
    }
    let needed = segments.len() * data.len();
    assert!(
        memory.log_reads().1 <= needed + needed / 20,
        "{:?} for {needed}",
        memory.log_reads()
    );
}

#[tokio::test(start_paused = true)]
async fn random_reads_wait_for_memory() {
    let capacity = 256 << 10;
    let (memory, store) = Memory::store(&format!("cache.bytes={capacity}"));
    let data = contents(0, 2 * MIB);
    let segments = partition(&memory, &store, 8, &data).await;
    let mut random = SplitMix64::new(7);
    let reads = (0..100).map(|index| {
        let start: usize = random.below(MIB as u64).saturate();
        let end = start + Saturate::<usize>::saturate(random.below(600_000));
        let (store, data, segment) = (&store, &data, &segments[index % 8]);
        async move {
            assert!(
                store
                    .read(segment, start as u64..end as u64, &[])
                    .await
                    .unwrap()
                    == data[start..end]
            )
        }
    });
    join_all(reads).await;
    let peak = memory.0.lock().peak_in_flight;
    assert!((capacity / 2..=capacity).contains(&peak), "{peak}");
}

#[tokio::test(start_paused = true)]
async fn uploads_obey_the_rate_limit_together() {
    let (_, store) = Memory::store("upload.rate.limit.bytes.per.second=1048576");
    let (data, start) = (contents(0, 3 * MIB), Instant::now());
    join(upload(&store, 0, &data), upload(&store, 1, &data)).await;
    assert_eq!(start.elapsed().as_secs(), 6);
}
