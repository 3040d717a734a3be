//! Gives the console the restore points of this cluster.

use std::sync::{Arc, Weak};

use ottla_backup::{
    BackupId,
    points::{self, PointMark},
};
use ottla_console::{
    Console,
    backups::{Listed, Remark, RestorePoint, RestorePoints},
};
use ottla_node::Node;
use ottla_objects::{Bucket, StoreSettings, identity::Identity};
use ottla_tiering::METADATA_TOPIC;
use tokio::sync::Mutex;

use super::Shared;

#[derive(Debug)]
struct Source {
    node: Weak<Node>,
    identity: Arc<Identity>,
    /// Opened at the first visit. The lock lets one listing run at a time.
    bucket: Mutex<Option<Bucket>>,
}

pub(super) fn attach(console: Console, shared: &Shared) -> Console {
    match shared.node().zip(shared.parts.bucket_identity.clone()) {
        Some((node, identity)) => console.restore_points(Source {
            node: Arc::downgrade(&node),
            identity,
            bucket: Mutex::default(),
        }),
        None => console,
    }
}

impl RestorePoints for Source {
    fn list(&self, before: Option<i64>, limit: usize) -> Listed<'_> {
        Box::pin(async move {
            let mut opened = self.bucket.lock().await;
            let node = self.node.upgrade().ok_or("The node is not running.")?;
            let Some(catalogue) = node.image().topics().id_of(METADATA_TOPIC) else {
                return Ok(Vec::new());
            };
            let id = BackupId::new(node.cluster_id(), catalogue);
            let bucket = match &mut *opened {
                Some(bucket) => bucket,
                empty => {
                    let settings = StoreSettings::parse(&node.config().remote_store_properties());
                    let bucket = settings.and_then(|it| Bucket::open(&it));
                    let bucket = bucket.map_err(|it| it.to_string())?.read_only();
                    empty.insert(bucket.guarded(Arc::clone(&self.identity)))
                }
            };
            drop(node);
            let points = points::newest(bucket, id, before, limit).await;
            Ok(points
                .map_err(|it| it.to_string())?
                .iter()
                .map(shown)
                .collect())
        })
    }
}

fn shown(point: &points::RestorePoint) -> RestorePoint {
    let remark = |mark: &PointMark, is_mark| {
        let mut remark = Remark::default();
        (remark.kind, remark.is_mark) = (mark.kind, is_mark);
        (remark.topic, remark.text) = (mark.topic.clone(), mark.to_string());
        remark
    };
    let mut shown = RestorePoint::default();
    (shown.name, shown.time) = (point.name(), point.time);
    shown.topics = point.version.and(Some(point.topics));
    shown.topics_without_records = point.topics_without_records;
    shown.bytes = (point.version > Some(1)).then_some(point.bytes);
    shown
        .remarks
        .extend(point.marks.iter().map(|it| remark(it, true)));
    shown
        .remarks
        .extend(point.events.iter().map(|it| remark(it, false)));
    shown
}
