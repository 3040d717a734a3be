//! The cloud clients against real servers. Each needs an empty bucket `ottla-test`, and the user `ottlatest` with the
//! secret `ottla-test-secret`.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use futures_util::{FutureExt, StreamExt, future::join_all, stream};
use ottla_tiering::{SegmentStore, StoreErrorKind};
use tokio::time::{Instant, sleep};

use super::{
    MIB, cloud::open, contents, encryption, exercise_bucket, exercise_segments, key,
    memory::LATENCY, parse, upload, variable,
};
use crate::{
    ObjectKind, Segments,
    backend::{Backend, ListQuery, Page, Pieces, Reply},
};

fn s3(secret: &str) -> String {
    format!(
        "url=s3://ottla-test/p storage.s3.endpoint.url={} storage.aws.access.key.id=ottlatest storage.aws.secret.access.key={secret}",
        variable("OTTLA_TEST_S3_ENDPOINT")
    )
}

async fn exercise(settings: &str, with_wrong_secret: &str) {
    let keys = tempfile::tempdir().unwrap();
    let transformed = format!(
        "chunk.size=1024 compression.enabled=true {}",
        encryption(keys.path())
    );
    for (more, size) in [
        ("", 16 * MIB),
        ("storage.aws.checksum.check.enabled=true", 8 * MIB + 1),
        (&transformed, 20 * MIB + 1),
    ] {
        let (bucket, store) = open(&format!("{settings} {more}"), "").unwrap();
        exercise_bucket(&bucket).await;
        exercise_segments(&bucket, &store, size).await;
    }
    for settings in [
        &settings.replace("://ottla-test", "://missing"),
        with_wrong_secret,
    ] {
        let (bucket, _) = open(settings, "").unwrap();
        for error in [
            bucket.get("k").await.unwrap_err(),
            bucket.list("").await.unwrap_err(),
            bucket.put("k", contents(0, 1)).await.unwrap_err(),
            bucket.delete("k").await.unwrap_err(),
        ] {
            println!("{error}");
            assert_eq!(error.kind(), StoreErrorKind::Unavailable);
        }
    }
}

#[tokio::test]
#[ignore = "needs MinIO at OTTLA_TEST_S3_ENDPOINT"]
async fn s3_works_against_a_server() {
    exercise(&s3("ottla-test-secret"), &s3("wrong")).await;
}

#[tokio::test]
#[ignore = "needs Azurite at OTTLA_TEST_AZURE_ENDPOINT, such as http://127.0.0.1:10000/ottlatest"]
async fn azure_works_against_a_server() {
    let endpoint = variable("OTTLA_TEST_AZURE_ENDPOINT");
    let azure = |key| {
        format!(
            "url=az://ottla-test/p storage.azure.connection.string=AccountName=ottlatest;AccountKey={key};BlobEndpoint={endpoint}"
        )
    };
    exercise(&azure("b3R0bGEtdGVzdC1zZWNyZXQ="), &azure("d3Jvbmc=")).await;
}

/// A store whose reads take 30 ms longer.
#[derive(Debug)]
struct Distant(Arc<dyn Backend>);

impl Backend for Distant {
    fn put<'a>(&'a self, key: &'a str, pieces: Pieces<'a>) -> Reply<'a, ()> {
        self.0.put(key, pieces)
    }

    fn get<'a>(&'a self, key: &'a str, limit: u64) -> Reply<'a, Bytes> {
        Box::pin(sleep(LATENCY).then(move |()| self.0.get(key, limit)))
    }

    fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> Reply<'a, Bytes> {
        Box::pin(sleep(LATENCY).then(move |()| self.0.get_range(key, range)))
    }

    fn size<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        self.0.size(key)
    }

    fn list<'a>(&'a self, query: &'a ListQuery, token: Option<String>) -> Reply<'a, Page> {
        self.0.list(query, token)
    }

    fn delete<'a>(&'a self, key: &'a str) -> Reply<'a, ()> {
        self.0.delete(key)
    }
}

/// Prints the rates of ten concurrent uploads, of ten connections with ranges of 8 MiB, and of a sequential reader.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "a benchmark; needs MinIO at OTTLA_TEST_S3_ENDPOINT"]
async fn s3_throughput() {
    const SIZE: u64 = 64 << 20;
    let settings = s3("ottla-test-secret").replace("test/p", "test/throughput");
    let (mut bucket, store) = open(&settings, "").unwrap();
    bucket.backend = Arc::new(Distant(bucket.backend));
    let data = contents(0, 64 * MIB);
    let report = |name, start: Instant| {
        println!("{name}: {:.0} MiB/s", 640.0 / start.elapsed().as_secs_f64())
    };
    let start = Instant::now();
    let segments = join_all((0..10).map(|number| upload(&store, number, &data))).await;
    report("uploads", start);
    for _ in 0..5 {
        let start = Instant::now();
        let ranges = segments.iter().flat_map(|segment| {
            (0..8).map(move |part| (segment, part * SIZE / 8..(part + 1) * SIZE / 8))
        });
        let downloads = stream::iter(ranges).map(|(segment, range)| {
            let (bucket, key) = (
                bucket.clone(),
                bucket.full_key(&key(segment, ObjectKind::Log)),
            );
            tokio::spawn(async move { bucket.read_range(&key, range).await.unwrap().len() })
        });
        assert!(
            downloads
                .buffer_unordered(10)
                .all(async |size| size.unwrap() == 8 * MIB)
                .await
        );
        report("parallel download", start);

        let (cold, start) = (
            Segments::new(bucket.clone(), &parse(&settings).unwrap()),
            Instant::now(),
        );
        for (index, segment) in segments.iter().enumerate() {
            for position in (0..SIZE).step_by(MIB) {
                cold.indexes(segment).await.unwrap();
                let read = cold
                    .read(
                        segment,
                        position..position + MIB as u64,
                        &segments[index + 1..],
                    )
                    .await;
                assert_eq!(read.unwrap().len(), MIB);
            }
        }
        report("sequential reader", start);
    }
    for segment in segments {
        store.delete(&segment).await.unwrap();
    }
}
