//! The thread of automatic balancing. It gives [`AutoBalancer`] the node's settings, metadata and credentials.
//!
//! While the mode is off, the thread only reads the settings once a second, and has no runtime and no connections.

use std::{collections::BTreeSet, io, sync::Arc, time::Duration};

use ottla_advisor::{
    balance::auto::{AutoBalancer, Host, Mode, Settings, View},
    health::Monitor,
};
use ottla_client::Admin;
use ottla_config::{BrokerConfig, Value};
use ottla_metadata::state::ConfigKind;
use ottla_types::{BrokerId, Saturate, extensions::client_ids, text::Escaped};
use tokio::time::sleep;
use tracing::{info, warn};

use crate::{
    admin::{
        Shared,
        clients::{self, PerCertificate},
    },
    failure::Failure,
    threads::service_thread::{ServiceThread, Stop},
};

/// The time between two steps.
const STEP_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after the node could not create its runtime or its client.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// Starts the thread. A stop leaves an unfinished run in the cluster's journal, for the next broker.
pub(super) fn start(shared: &Arc<Shared>, failure: &Failure) -> io::Result<ServiceThread> {
    let shared = Arc::clone(shared);
    ServiceThread::start("balancer", failure, move |stop| run(&shared, &stop))
}

fn run(shared: &Arc<Shared>, stop: &Stop) {
    let mut balancer = AutoBalancer::default();
    let mut pause = STEP_INTERVAL;
    while !stop.is_requested_within(std::mem::replace(&mut pause, STEP_INTERVAL)) {
        if AutoBalancer::is_needed(&**shared)
            && let Err(error) = stop.run(steps(shared, &mut balancer))
        {
            warn!("Automatic balancing cannot run on this broker: {error}");
            pause = RETRY_INTERVAL;
        }
    }
}

/// Makes steps for as long as the balancer is needed.
async fn steps(shared: &Arc<Shared>, balancer: &mut AutoBalancer) -> Result<(), String> {
    let cached = PerCertificate::default();
    while AutoBalancer::is_needed(&**shared) {
        let listener = &shared.config.listeners.inter_broker;
        let (admin, monitor) = cached.get(shared, listener, connect).await?;
        // Boxed, since a step is too large for the stack of a debug build.
        Box::pin(balancer.step(&admin, &monitor, &**shared)).await;
        sleep(STEP_INTERVAL).await;
    }
    Ok(())
}

fn connect(shared: &Shared) -> Result<(Admin, Monitor), String> {
    let mut connector = clients::of_node(shared)?;
    client_ids::BALANCER.clone_into(&mut connector.config.client_id);
    let admin = Admin::new(connector);
    let monitor = Monitor::new(&admin);
    Ok((admin, monitor))
}

fn settings(config: &BrokerConfig) -> Settings {
    // A negative number has no value.
    let number = |key| match config.value(key)? {
        Value::Long(number) => u64::try_from(*number).ok(),
        Value::Int(number) => u64::try_from(*number).ok(),
        _ => None,
    };
    let mut settings = Settings::default();
    let mode = config.text("ottla.balance.mode");
    settings.mode = mode.as_deref().and_then(Mode::named).unwrap_or_default();
    let throttle = number("ottla.balance.throttle.bytes.per.second");
    settings.throttle = throttle.unwrap_or(settings.throttle);
    let percent = number("ottla.balance.skew.percent");
    settings.skew_percent = percent.map_or(settings.skew_percent, Saturate::saturate);
    settings.join_delay = number("ottla.balance.join.delay.ms").map(Duration::from_millis);
    settings.skew_delay = number("ottla.balance.skew.delay.ms").map(Duration::from_millis);
    settings.repair_delay = number("ottla.balance.repair.delay.ms").map(Duration::from_millis);
    settings
}

impl Host for Shared {
    fn view(&self) -> Option<View> {
        let node = self.serving_node()?;
        let image = node.image();
        let own = image.cluster().broker(node.node_id())?;
        if own.epoch != node.broker_epoch() || node.active_controller() == BrokerId::NONE {
            return None;
        }
        let brokers = image.cluster().brokers();
        let epochs = brokers.map(|it| (it.id.0, it.is_active().then_some(it.epoch.0)));
        Some(View {
            node: node.node_id().0,
            settings: settings(&node.config()),
            brokers: epochs.collect(),
        })
    }

    fn brokers_with_replicas(&self) -> BTreeSet<i32> {
        let mut ids = BTreeSet::new();
        if let Some(node) = self.node() {
            for (_, _, partition) in node.image().topics().partitions() {
                ids.extend(partition.replicas.iter().map(|it| it.0));
            }
        }
        ids
    }

    fn subscription(&self, name: &str) -> Option<String> {
        let image = self.serving_node()?.image();
        let value = image
            .configs()
            .value(ConfigKind::CLIENT_METRICS, name, "metrics");
        value.filter(|it| !it.is_empty()).map(str::to_owned)
    }

    fn info(&self, text: &str) {
        info!("{}", Escaped(text));
    }

    fn warn(&self, text: &str) {
        warn!("{}", Escaped(text));
    }
}
