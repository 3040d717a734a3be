//! The node's part in recognizing the cluster's bucket. The program that runs the node checks the bucket itself.

use std::sync::Arc;

use ottla_metadata::Image;
use ottla_tiering::{METADATA_TOPIC, RemoteSegment, SegmentState};
use ottla_types::{Mono, Uuid, text::Escaped};
use tracing::{error, info};

use super::{PartitionId, RemoteLogs};
use crate::context::has_metadata;

/// The most segments that are looked up in a bucket without a marker.
const SAMPLES: usize = 15;

#[derive(Debug, Default)]
pub(super) struct BucketState {
    /// Whether this process has seen the cluster without a catalogue, and so before its first use of a bucket.
    has_seen_beginning: bool,
    /// The time since which the location is refused, and the reason.
    pub(super) problem: Option<(Mono, String)>,
}

/// The cluster's use of a bucket so far.
#[derive(Clone, Debug)]
pub struct BucketUse {
    /// Finished segments from all over the catalogue. Empty only if it has none.
    pub segments: Vec<Arc<RemoteSegment>>,
    /// Whether a backup may be older than this process.
    pub may_have_backup: bool,
}

impl RemoteLogs {
    /// Notes whether the cluster has no catalogue yet. Must get each image before it is published.
    pub(crate) fn note_image(&self, image: &Image) {
        if has_metadata(image) && image.topics().by_name(METADATA_TOPIC).is_none() {
            self.bucket.lock().has_seen_beginning = true;
        }
    }

    /// The cluster's use of a bucket; `None` while an unread part of the catalogue may have the only segments.
    pub(crate) fn bucket_use(&self) -> Option<BucketUse> {
        let is_new = self.bucket.lock().has_seen_beginning;
        let catalogue = self.catalogue.read();
        let finished = || {
            let logs = catalogue
                .segments
                .partitions()
                .filter(|(id, _)| catalogue.is_loaded(*id));
            logs.flat_map(|(_, log)| log.segments())
                .filter(|(_, state)| *state == SegmentState::CopyFinished)
        };
        let step = finished().count().div_ceil(SAMPLES).max(1);
        let segments = Vec::from_iter(finished().step_by(step).map(|(it, _)| Arc::clone(it)));
        (is_new || catalogue.is_all_loaded() || !segments.is_empty()).then(|| BucketUse {
            segments,
            may_have_backup: !is_new && self.context.static_config().tiering().is_backup_enabled,
        })
    }

    /// Whether the catalogue lists a segment as finished, or its part for this partition cannot be read.
    pub(crate) fn may_read(&self, id: PartitionId, segment: Uuid) -> bool {
        let catalogue = self.catalogue.read();
        let state = catalogue.log(id).and_then(|it| it.state(segment));
        !catalogue.is_complete(id) || state == Some(SegmentState::CopyFinished)
    }

    pub(crate) fn report_bucket(&self, now: Mono, problem: Option<String>) {
        let mut state = self.bucket.lock();
        let since = state.problem.as_ref().map(|(since, _)| *since);
        match (since, &problem) {
            (None, Some(problem)) => error!(
                "Uploads, deletions and the backup wait. {}.",
                Escaped(problem)
            ),
            (Some(_), None) => info!("This broker has found the cluster's bucket."),
            _ => {}
        }
        state.problem = problem.map(|it| (since.unwrap_or(now), it));
    }
}
