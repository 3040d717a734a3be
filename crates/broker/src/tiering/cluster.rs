//! [`NodeView`]: the node as the identity of the bucket sees it.

use std::sync::{Arc, OnceLock, Weak};

use crossbeam_channel::{Receiver, Sender, bounded};
use ottla_node::Node;
use ottla_objects::{
    ObjectName,
    identity::{Cluster, Traces},
};
use ottla_tiering::{METADATA_TOPIC, StoreError};
use ottla_types::{TopicId, Uuid};

use crate::{clock::Clock, threads::dispatch::Dispatch};

#[derive(Debug)]
pub(super) struct NodeView {
    node: OnceLock<(Weak<Node>, Clock)>,
    /// The values for the setting, on their way to the thread that hands replies to the node.
    ids: (Sender<String>, Receiver<String>),
}

impl NodeView {
    pub(super) fn new() -> Self {
        Self {
            node: OnceLock::new(),
            ids: bounded(4),
        }
    }

    /// Returns the values that the node is to record.
    pub(super) fn attach(&self, dispatch: &Dispatch) -> Receiver<String> {
        self.node
            .get_or_init(|| (Arc::downgrade(&dispatch.node), dispatch.clock));
        self.ids.1.clone()
    }

    fn node(&self) -> Option<Arc<Node>> {
        self.node.get()?.0.upgrade()
    }
}

impl Cluster for NodeView {
    fn setting(&self) -> Option<String> {
        let node = self.node()?;
        // The image is read first, since it is published after its settings.
        let is_active = node
            .image()
            .cluster()
            .broker(node.node_id())
            .is_some_and(|it| it.is_active());
        let value = node.config().tiering().bucket_id.clone();
        value
            .filter(|it| is_active || ottla_objects::identity::is_id(it))
            .or_else(|| is_active.then(String::new))
    }

    fn record(&self, value: &str) {
        // A full queue loses nothing, since the caller repeats the value until the metadata has it.
        drop(self.ids.0.try_send(value.to_owned()));
    }

    fn traces(&self) -> Option<Traces> {
        let node = self.node()?;
        let (image, used) = (node.image(), node.bucket_use()?);
        let incarnation = image.topics().id_of(METADATA_TOPIC).unwrap_or(Uuid::ZERO);
        Some(Traces {
            incarnation,
            backup_prefix: backup_prefix(&node, used.may_have_backup.then_some(incarnation)),
            segments: used.segments,
            has_other_brokers: image.cluster().brokers().count() > 1,
        })
    }

    fn may_read(&self, segment: &ObjectName) -> bool {
        let partition = (segment.topic_id, segment.partition);
        self.node()
            .is_none_or(|it| it.may_read_segment(partition, segment.id))
    }

    fn report(&self, problem: Option<&StoreError>) {
        if let Some((node, (_, clock))) = self.node().zip(self.node.get()) {
            node.report_bucket(clock.now(), problem.map(ToString::to_string));
        }
    }
}

#[cfg(feature = "backup")]
fn backup_prefix(node: &Node, incarnation: Option<TopicId>) -> Option<String> {
    let id = ottla_backup::BackupId::new(node.cluster_id(), incarnation?);
    let backups = ottla_types::extensions::objects::BACKUPS;
    Some(format!("{backups}{id}/states/"))
}

#[cfg(not(feature = "backup"))]
const fn backup_prefix(_: &Node, _: Option<TopicId>) -> Option<String> {
    None
}
