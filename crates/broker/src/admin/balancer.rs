//! The thread of automatic balancing. It gives [`Balancer`] the node's settings, metadata and credentials.
//!
//! While the mode is off, the thread only reads the settings once a second, and has no runtime and no connections.

use std::{
    collections::BTreeSet,
    io,
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender};
use ottla_client::{
    Admin,
    admin::{
        balance::auto::{Balancer, Host, Mode, Settings, View},
        health::Monitor,
    },
};
use ottla_config::{BrokerConfig, Value};
use ottla_metadata::ConfigKind;
use ottla_types::{BrokerId, Saturate, extensions::client_ids, text::Escaped};
use tokio::time::sleep;
use tracing::{error, info, warn};

use super::{
    STOP_TIMEOUT, Shared,
    clients::{self, PerCertificate},
};

/// The time between two steps.
const STEP_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time for which a step goes on after the node has stopped.
const STOP_INTERVAL: Duration = Duration::from_millis(50);
/// The pause after the node could not create its runtime or its client.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// Dropping it ends the thread. A run that is under way stays in the cluster's journal, for the next broker.
#[derive(Debug)]
pub(super) struct Thread(Option<(Sender<()>, JoinHandle<()>)>);

impl Thread {
    pub(super) fn start(shared: &Arc<Shared>) -> io::Result<Self> {
        let (stop, stopping) = crossbeam_channel::bounded(0);
        let shared = Arc::clone(shared);
        let thread = thread::Builder::new().name("balancer".to_owned());
        let thread = thread.spawn(move || run(&shared, &stopping))?;
        Ok(Self(Some((stop, thread))))
    }
}

impl Drop for Thread {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.0.take() {
            drop(stop);
            if thread.join().is_err() {
                error!("The thread of automatic balancing has panicked.");
            }
        }
    }
}

fn run(shared: &Arc<Shared>, stopping: &Receiver<()>) {
    let is_stopped = |wait| stopping.recv_timeout(wait) != Err(RecvTimeoutError::Timeout);
    let (mut balancer, mut pause) = (Balancer::default(), STEP_INTERVAL);
    while !is_stopped(std::mem::replace(&mut pause, STEP_INTERVAL)) {
        if !Balancer::is_needed(&**shared) {
            continue;
        }
        let runtime = tokio::runtime::Builder::new_current_thread()
            .max_blocking_threads(super::BLOCKING_THREADS)
            .enable_all()
            .build();
        let result = runtime
            .map_err(|error| error.to_string())
            .and_then(|runtime| {
                let stopped = async {
                    while !is_stopped(Duration::ZERO) {
                        sleep(STOP_INTERVAL).await;
                    }
                };
                let result = runtime.block_on(async {
                    tokio::select! {
                        () = stopped => Ok(()),
                        result = steps(shared, &mut balancer) => result,
                    }
                });
                runtime.shutdown_timeout(STOP_TIMEOUT);
                result
            });
        if let Err(error) = result {
            warn!("Automatic balancing cannot run on this broker: {error}");
            pause = RETRY_INTERVAL;
        }
    }
}

/// Makes steps for as long as the balancer is needed.
async fn steps(shared: &Arc<Shared>, balancer: &mut Balancer) -> Result<(), String> {
    let cached = PerCertificate::default();
    while Balancer::is_needed(&**shared) {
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
        let mut view = View::default();
        view.node = node.node_id().0;
        view.settings = settings(&node.config());
        let brokers = image.cluster().brokers();
        let epochs = brokers.map(|it| (it.id.0, it.is_active().then_some(it.epoch.0)));
        view.brokers.extend(epochs);
        Some(view)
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
