//! Maintains the two cluster-wide settings that follow from `ottla.backup.enable`.
//!
//! The floor of producer ids is set once, from the clock, before the broker gives out an id. So a cluster that replaces a
//! lost one has other ids than that, also before its restore. The brokers do this, since dedicated controllers do not know
//! whether there is a backup.
//!
//! The list of the brokers with a backup lets health notice that none is left. Each broker adds or removes its own id, and
//! does so again if a concurrent change has undone that. In a cluster without the list, the thread ends after the start.

use std::{io, sync::Arc, time::Duration};

use ottla_client::{Admin, AlterConfig, ConfigResource, relay::producer_floor::producer_floor};
use ottla_metadata::state::ConfigKind;
use ottla_node::{
    Node,
    health::{Problem, Severity},
};
use ottla_types::{
    WallMs,
    extensions::{
        client_ids,
        cluster_settings::{BACKUP_BROKERS, PRODUCER_ID_FLOOR},
    },
    text::Escaped,
};
use tracing::{debug, warn};

use crate::{
    admin::{Shared, clients},
    threads::{
        dispatch::Dispatch,
        service_thread::{ServiceThread, Stop},
    },
};

/// The time between two looks at a starting node. The first producers of a new cluster wait for it.
const START_INTERVAL: Duration = Duration::from_millis(10);
/// The time between two looks at the settings.
const STEP_INTERVAL: Duration = Duration::from_millis(500);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// After this many failures in a row, the problem is reported, and producers no longer wait for the floor.
const ATTEMPTS: u32 = 3;
/// The time between the attempts after those.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Must be called before the node serves clients.
pub(super) fn start(shared: &Arc<Shared>, dispatch: &Dispatch) -> io::Result<ServiceThread> {
    let is_enabled = shared.config.tiering().is_backup_enabled;
    dispatch.node.await_producer_id_floor(is_enabled);
    let shared = Arc::clone(shared);
    ServiceThread::start("backup-settings", &dispatch.failed, move |stop| {
        run(&shared, is_enabled, &stop);
    })
}

fn run(shared: &Shared, is_enabled: bool, stop: &Stop) {
    let (mut pause, mut failures, mut raised) = (START_INTERVAL, 0, None);
    while !stop.is_requested_within(pause) {
        let Some(node) = shared.serving_node() else {
            continue;
        };
        if !is_enabled && node.backup_brokers().is_none() {
            return;
        }
        let changes = changes(&node, is_enabled, shared.parts.clock.now().wall);
        drop(node);
        let Err(error) = apply(shared, &changes, stop) else {
            (pause, failures) = (STEP_INTERVAL, 0);
            drop(raised.take());
            continue;
        };
        let text = format!(
            "The cluster-wide settings {PRODUCER_ID_FLOOR} and {BACKUP_BROKERS} could not be updated: {}. Until they are, \
             producer ids may repeat those of a lost cluster, and health may miss a backup that is turned off. Brokers \
             need AlterConfigs on the cluster.",
            Escaped(error.trim_end_matches('.'))
        );
        failures += 1;
        if failures < ATTEMPTS {
            debug!("{text}");
            pause = STEP_INTERVAL;
        } else if let Some(node) = shared.node() {
            if raised.is_none() {
                warn!("{text}");
            }
            node.await_producer_id_floor(false);
            let problem = Problem::new(Severity::Notice, "the backup lacks its settings", text);
            (pause, raised) = (RETRY_INTERVAL, Some(node.problems().raise(problem)));
        }
    }
}

fn changes(node: &Node, is_enabled: bool, now: WallMs) -> Vec<AlterConfig> {
    let (image, mut changes) = (node.image(), Vec::new());
    let floor = image
        .configs()
        .value(ConfigKind::BROKER, "", PRODUCER_ID_FLOOR);
    if is_enabled && floor.is_none() {
        let floor = producer_floor(now.0, None);
        changes.push(AlterConfig::set(PRODUCER_ID_FLOOR, floor.to_string()));
    }
    let mut brokers = node.backup_brokers().unwrap_or_default();
    let is_changed = if is_enabled {
        brokers.insert(node.node_id())
    } else {
        brokers.remove(&node.node_id())
    };
    if is_changed {
        let ids = Vec::from_iter(brokers.iter().map(ToString::to_string)).join(",");
        let value = if ids.is_empty() { "none" } else { &ids };
        changes.push(AlterConfig::set(BACKUP_BROKERS, value));
    }
    changes
}

fn apply(shared: &Shared, changes: &[AlterConfig], stop: &Stop) -> Result<(), String> {
    if changes.is_empty() {
        return Ok(());
    }
    let mut connector = clients::of_node(shared)?;
    client_ids::BACKUP.clone_into(&mut connector.config.client_id);
    connector.config.api_timeout = REQUEST_TIMEOUT;
    stop.run(Box::pin(async {
        let all_brokers = ConfigResource::new(ConfigResource::BROKER, "");
        let altered = Admin::new(connector)
            .alter_configs(&all_brokers, changes)
            .await;
        altered.map_err(|error| error.to_string())
    }))
}
