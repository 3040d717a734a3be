//! The order of an audit's steps.
//!
//! The cluster changes while it is read, so each fact is read before the one that could excuse it (A3):
//!
//! - A deletion is recorded before its objects go. So a damaged segment counts only if it is still finished in the
//!   catalogue after its objects were checked.
//! - An upload is recorded before its objects appear. So an object is unknown only if the catalogue had no such segment
//!   at any time from before the listing until after it.
//! - A local segment goes after its upload is recorded, and a remote one after the log start has passed it. So the local
//!   start is read before the catalogue, and the log start after it. A gap must also show twice, since the brokers learn
//!   of a change of a topic at different times.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use jiff::Timestamp;
use ottla_client::{Admin, ClientError, ConfigResource, admin::OffsetQuery};
use ottla_objects::identity::SETTING;
use ottla_tiering::{SegmentState, StoreCause, StoreError};
use tokio::time::sleep;

use super::{
    AuditOptions,
    catalogue::CatalogueReader,
    gaps::{self, Coverage},
    judge::{Evidence, judge},
    report::{Check, Report, sentence},
    topics::{self, Topics},
};
use crate::{
    io::Sink,
    shared::{bucket::OpenBucket, segments},
};

/// The most times that the offsets are compared with the catalogue, and the pause between them.
const ROUNDS: usize = 3;
const ROUND_PAUSE: Duration = Duration::from_secs(1);

pub(super) async fn run(
    admin: &Admin,
    store: &OpenBucket,
    options: &AuditOptions,
    err: &Sink,
) -> Report {
    let mut report = Report::new(&store.location, Timestamp::now().as_millisecond());
    match collect(admin, store, options, err).await {
        Ok(evidence) => {
            // Other failures of the store show in the listing.
            if let Err(error) = check_identity(admin, store).await
                && error.reason() == StoreCause::WrongBucket
            {
                report.skip(Check::Objects, sentence(&error));
            }
            judge(&evidence, options.grace_ms, &mut report);
        }
        Err(reason) => report.skip_all(&reason),
    }
    report
}

/// Compares the location with the cluster's id of its bucket, if it has one that the user may read.
async fn check_identity(admin: &Admin, store: &OpenBucket) -> Result<(), StoreError> {
    let defaults = [ConfigResource::new(ConfigResource::BROKER, "")];
    let described = admin.describe_config_keys(&defaults, &[SETTING]).await;
    let entry = described
        .into_iter()
        .flatten()
        .flatten()
        .find(|it| it.name == SETTING);
    store
        .bucket
        .check_marker(&entry.and_then(|it| it.value).unwrap_or_default())
        .await
}

/// The error is a sentence.
async fn collect(
    admin: &Admin,
    store: &OpenBucket,
    options: &AuditOptions,
    err: &Sink,
) -> Result<Evidence, String> {
    let started_ms = Timestamp::now().as_millisecond();
    let mut reader = CatalogueReader::open(admin).await?;
    let listing = store.bucket.list("").await;
    let listing = listing.map(|all| Vec::from_iter(all.into_iter().map(|it| (it.key, it.size))));
    let segments = reader.view.readable().flat_map(|(_, log)| log.segments());
    let finished = segments.filter(|(_, state)| *state == SegmentState::CopyFinished);
    let finished = Vec::from_iter(finished.map(|(segment, _)| Arc::clone(segment)));
    // If the bucket itself is missing, so is every object, but that says nothing about the segments.
    let checks = match listing {
        Ok(_) => segments::check_all(&store.segments, finished, options.verify_data, err).await,
        Err(_) => segments::Checks::default(),
    };
    let hosted = topics::hosted(admin).await;
    let none = BTreeSet::new();
    let surveyed = survey(admin, &mut reader, hosted.as_ref().unwrap_or(&none)).await;
    let (topics, coverage) = surveyed?;
    Ok(Evidence {
        started_ms,
        catalogue: reader.view,
        listing,
        backed_up: ottla_backup::points::topic_ids(&store.bucket).await,
        checks,
        topics,
        hosted_error: hosted.err(),
        coverage,
    })
}

/// Reads the topics, the rest of the catalogue and the offsets, until the result is clear.
async fn survey(
    admin: &Admin,
    reader: &mut CatalogueReader,
    hosted: &BTreeSet<Arc<str>>,
) -> Result<(Topics, Coverage), String> {
    let unlisted = |error: ClientError| format!("The topics were not listed: {}", sentence(&error));
    let mut topics = Topics::load(admin, &reader.view, hosted)
        .await
        .map_err(unlisted)?;
    let mut coverage = Coverage::default();
    for round in 1..=ROUNDS {
        let local_starts = gaps::offsets(admin, &topics, OffsetQuery::EarliestLocal).await;
        reader.catch_up().await?;
        let log_starts = gaps::offsets(admin, &topics, OffsetQuery::Earliest).await;
        let mut found = gaps::find(admin, &topics, &reader.view, &local_starts, &log_starts).await;
        topics = Topics::load(admin, &reader.view, hosted)
            .await
            .map_err(unlisted)?;
        found.keep_current(&topics);
        found.confirm(&coverage);
        coverage = found;
        if coverage.is_settled() || round == ROUNDS {
            break;
        }
        sleep(ROUND_PAUSE).await;
    }
    Ok((topics, coverage))
}
