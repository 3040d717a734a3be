//! `ottla backup search`: reads every object, whether or not a restore point or a topic names it.

use futures_util::future::join_all;
use ottla_backup::points::{chunk_batches, unpack};
use ottla_objects::{ObjectKind, ObjectName};
use ottla_tiering::{SegmentStore as _, StoreCause, StoreError};
use ottla_types::Saturate;

use super::failure;
use crate::{
    io::Io,
    java::exception::Exception,
    shared::{
        bucket::{BucketOptions, OpenBucket},
        text_search::{READ_BYTES, Scanner, Search},
    },
};

const PAGE_KEYS: usize = 1000;
const CONCURRENT_OBJECTS: usize = 8;

pub(super) async fn run(options: &BucketOptions, text: &str, io: &Io) -> Result<i32, Exception> {
    let mut search = Search::new(text, &io.out).map_err(Exception::illegal_argument)?;
    let store = options.open(&io.err)?;
    store.bucket.check_used().await.map_err(failure)?;
    let mut after = String::new();
    loop {
        let page = store
            .bucket
            .list_after("", &after, PAGE_KEYS)
            .await
            .map_err(failure)?;
        let Some(last) = page.last() else {
            return Ok(search.finish("object"));
        };
        after.clone_from(&last.key);
        for objects in page.chunks(CONCURRENT_OBJECTS) {
            let results = join_all(objects.iter().map(|it| read(&store, &search, &it.key))).await;
            for (object, result) in objects.iter().zip(results) {
                match result {
                    Ok(Some(scanner)) => search.add(&object.key, scanner),
                    Ok(None) => {}
                    Err(error) if error.reason().is_transient() => return Err(failure(error)),
                    Err(error) => search.add_unchecked(&object.key, error),
                }
            }
        }
    }
}

/// Searches the decoded contents of an object; `None` if it was deleted meanwhile.
async fn read(
    store: &OpenBucket,
    search: &Search<'_>,
    key: &str,
) -> Result<Option<Scanner>, StoreError> {
    if let Some(mut name) = ObjectName::parse(key).filter(|it| it.kind == ObjectKind::Log) {
        // Only the manifest tells how a segment is compressed and encrypted.
        name.kind = ObjectKind::Manifest;
        let segment = store.segments.describe(&name.to_string()).await?;
        let mut scanner = search.scanner(true);
        for start in (0..segment.size).step_by(READ_BYTES.saturate()) {
            let range = start..segment.size.min(start.saturating_add(READ_BYTES));
            scanner.feed(&store.segments.read(&segment, range, &[]).await?);
        }
        return Ok(Some(scanner));
    }
    let object = match store.bucket.get(key).await {
        Err(error) if error.reason() == StoreCause::Missing => return Ok(None),
        stored => unpack(&store.bucket, store.bucket.unseal(stored?)?)?,
    };
    let batches = chunk_batches(&object)?;
    let mut scanner = search.scanner(batches.is_some());
    scanner.feed(batches.unwrap_or(&object));
    Ok(Some(scanner))
}
