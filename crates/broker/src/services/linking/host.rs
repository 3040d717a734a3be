//! The node as its links see it.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};

use ottla_cluster_links::{AppendKind, Host, LocalTopic, OpenTransaction, Position, Replica, View};
use ottla_metadata::{
    Consent, Image,
    state::{ConfigKind, Topic},
};
use ottla_node::{Node, Partition};
use ottla_storage::broker::ReadError;
use ottla_types::{
    LeaderEpoch, Mono, Offset,
    cluster_mirror::{CopyOf, LINK, MirrorState, STATE},
    system_topics::FIRST_RESTORED_PRODUCER,
};
use parking_lot::Mutex;

use crate::{admin::Shared, error::with_causes, threads::dispatch::Dispatch};

/// The time after which a view that lacks a led replica is built again. The log may have been created meanwhile.
const INCOMPLETE_AGE: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) struct NodeHost {
    shared: Weak<Shared>,
    dispatch: Arc<Dispatch>,
    cached: Mutex<Option<Cached>>,
}

#[derive(Debug)]
struct Cached {
    image: Arc<Image>,
    /// The time at which it was built, if a led replica was missing.
    incomplete_at: Option<Mono>,
    view: Arc<View>,
}

impl NodeHost {
    pub(super) fn new(shared: &Arc<Shared>, dispatch: &Dispatch) -> Self {
        Self {
            shared: Arc::downgrade(shared),
            dispatch: Arc::new(dispatch.clone()),
            cached: Mutex::default(),
        }
    }

    /// The view of `image`, and whether it has all led replicas.
    fn build(&self, node: &Node, image: &Image) -> (View, bool) {
        let (mut view, mut is_complete, config) = (View::default(), true, node.config());
        let brokers = || image.cluster().brokers();
        view.broker = node.node_id().0;
        node.cluster_id().clone_into(&mut view.cluster_id);
        view.is_first =
            brokers().filter(|it| it.is_active()).map(|it| it.id).min() == Some(node.node_id());
        view.brokers = brokers().count();
        view.foreign_broker = (brokers()
            .find(|it| !it.fenced && !Consent::of(it.incarnation_id).compares_logs()))
        .map(|it| it.id.0);
        view.replication_factor = image.default_factor(&config, "");
        view.allows_without_acls = config.allows_without_acls() == Ok(true);
        view.registry_topic.clone_from(&config.admin.registry_topic);
        for topic in image.topics().iter() {
            view.ids.insert(Arc::clone(&topic.name), topic.id);
            let value = |key| image.configs().value(ConfigKind::TOPIC, &topic.name, key);
            let state = value(STATE).map_or(MirrorState::Open, MirrorState::named);
            if state != MirrorState::Open {
                let mut local = LocalTopic::default();
                (local.state, local.copy_of) = (state, value(LINK).and_then(CopyOf::parse));
                is_complete &= self.add_partitions(node, topic, &mut local);
                view.closed.insert(Arc::clone(&topic.name), local);
            }
        }
        (view, is_complete)
    }

    fn add_partitions(&self, node: &Node, topic: &Topic, local: &mut LocalTopic) -> bool {
        (local.id, local.partitions) = (topic.id, topic.partitions.len());
        let mut is_complete = true;
        for (index, record) in topic.partitions.iter() {
            local.leaders.extend(record.leader.map(|it| it.0));
            if record.leader != Some(node.node_id()) {
                continue;
            }
            let hosted = node.hosted_partition(topic.id, index);
            match hosted.filter(|it| {
                it.mirror_position()
                    .is_some_and(|it| it.epoch == record.leader_epoch)
            }) {
                Some(partition) => {
                    let dispatch = Arc::clone(&self.dispatch);
                    local.led.insert(
                        index.0,
                        Arc::new(Led {
                            partition,
                            dispatch,
                        }),
                    );
                }
                None => is_complete = false,
            }
        }
        is_complete
    }
}

impl Host for NodeHost {
    fn view(&self) -> Option<Arc<View>> {
        let node = self.shared.upgrade()?.serving_node()?;
        let (mut cached, image, now) =
            (self.cached.lock(), node.image(), self.dispatch.clock.mono());
        let is_current = |it: &&Cached| {
            // An idle cluster publishes new images too, which share these parts.
            std::ptr::eq(it.image.topics(), image.topics())
                && std::ptr::eq(it.image.configs(), image.configs())
                && std::ptr::eq(it.image.cluster(), image.cluster())
                && it
                    .incomplete_at
                    .is_none_or(|at| now.since(at) < INCOMPLETE_AGE)
        };
        if let Some(current) = cached.as_ref().filter(is_current) {
            return Some(Arc::clone(&current.view));
        }
        let (view, is_complete) = self.build(&node, &image);
        let cached = cached.insert(Cached {
            image: Arc::clone(&image),
            incomplete_at: (!is_complete).then_some(now),
            view: Arc::new(view),
        });
        Some(Arc::clone(&cached.view))
    }

    fn resolve(
        &self,
        settings: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, String> {
        let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
            Some((name.into_string().ok()?, value.into_string().ok()?))
        };
        let environment = Vec::from_iter(std::env::vars_os().filter_map(text));
        let system = ottla_login::System::from_environment();
        ottla_config::references::resolve(
            &self.dispatch.node.config(),
            settings,
            (&environment, &system),
        )
    }

    fn now_ms(&self) -> i64 {
        self.dispatch.clock.now().wall.0
    }
}

/// A partition that this broker led when the view was built.
#[derive(Debug)]
struct Led {
    partition: Arc<Partition>,
    dispatch: Arc<Dispatch>,
}

impl Replica for Led {
    fn position(&self) -> Option<Position> {
        let (at, mut position) = (self.partition.mirror_position()?, Position::default());
        (position.epoch, position.state, position.is_appending) =
            (at.epoch.0, at.state, at.is_appending);
        [
            position.start,
            position.stable,
            position.committed,
            position.end,
        ] = at.offsets.map(|it| it.0);
        let config = self.partition.config();
        position.delete_retention_ms = config.delete_retention_ms;
        position.is_compacted = config.cleanup.compact;
        position.segment_bytes = config.segment_bytes;
        Some(position)
    }

    fn append(&self, at: Position, kind: AppendKind, batches: Vec<u8>) -> Result<(), String> {
        let state = match kind {
            AppendKind::Copied => MirrorState::Copy,
            AppendKind::Aborts => MirrorState::Stopping,
        };
        let (terms, mut out) = ((LeaderEpoch(at.epoch), state, Offset(at.end)), Vec::new());
        let appended =
            (self.partition).append_mirrored(self.dispatch.clock.now(), terms, batches, &mut out);
        self.dispatch.carry_out(out);
        appended
    }

    fn batch_at(&self, offset: i64) -> Result<Option<Vec<u8>>, String> {
        let log = self.partition.log();
        match log.read(Offset(offset), 1, log.log_end_offset(), true) {
            Ok(slice) => Ok((!slice.data.is_empty()).then(|| slice.data.to_vec())),
            Err(ReadError::OutOfRange { .. }) => Ok(None),
            Err(error) => Err(format!("Cannot read the copy: {}", with_causes(&error))),
        }
    }

    fn open_transactions(&self) -> Vec<OpenTransaction> {
        let producers = self.partition.log().producers().into_iter();
        let is_copy = self.partition.config().mirror_state().is_copy();
        let open = producers
            .filter(|it| !is_copy || it.0.0 >= FIRST_RESTORED_PRODUCER)
            .filter_map(|(id, state)| {
                Some(OpenTransaction {
                    first_offset: state.current_txn_first_offset?.0,
                    producer: (id.0, state.epoch.0),
                    timestamp: state.last_timestamp,
                })
            });
        let mut open = Vec::from_iter(open);
        open.sort_unstable();
        open
    }

    fn has_markers(&self) -> bool {
        let mut producers = self.partition.log().producers().into_iter();
        producers.any(|(id, state)| id.0 >= FIRST_RESTORED_PRODUCER && state.coordinator_epoch >= 0)
    }

    fn raise_start(&self, offset: i64) -> Result<(), String> {
        let mut out = Vec::new();
        let raised = (self.partition).raise_mirrored_start(
            self.dispatch.clock.now(),
            Offset(offset),
            &mut out,
        );
        self.dispatch.carry_out(out);
        raised.map_err(|code| code.to_string())
    }
}
