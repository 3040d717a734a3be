//! The automatic mode: a broker balances its cluster, and restores the replicas of brokers that are gone.
//!
//! Each broker has a [`AutoBalancer`], and one of them acts. Its state is the client metrics subscription
//! `ottla-balance-auto`, so another one continues after a failure. Operators use [`Balancer::automatic_status`] and
//! [`Balancer::set_automatic_mode`].
//!
//! # Guarantees
//!
//! - A1: only the broker that the state names acts. Another one takes over only if that broker is fenced, shuts down or
//!   has restarted, and the former one checks the record of its run before each change.
//! - A2: moves start only while the quorum and the other brokers, with their disks and replication, are healthy, and
//!   while nobody else reassigns partitions.
//! - A3: a rate that others have set is neither changed nor removed.
//! - A4: each throttle is in the record of the run or in the state until it has been removed.

mod balancer;
mod execute;
mod gate;
mod state;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

pub use balancer::AutoBalancer;
use ottla_client::{AlterConfig, ConfigResource};
use tokio::time::{Instant, sleep};

use self::state::State;
use super::{BalanceError, Balancer, DEFAULT_THROTTLE};

/// The broker setting that selects the [`Mode`].
const MODE_KEY: &str = "ottla.balance.mode";

/// How long the brokers may take to report a new mode.
const MODE_LIMIT: Duration = Duration::from_secs(30);

/// Whether the cluster balances itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Nothing moves, and no state is kept.
    #[default]
    Off,
    /// Replicas move when that is due.
    On,
    /// Nothing moves, but the brokers that join or fail are noted.
    Paused,
}

impl Mode {
    /// The value of `ottla.balance.mode`, such as `paused`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::On => "on",
            Self::Paused => "paused",
        }
    }

    /// The mode with this [name](Self::name).
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let mut all = [Self::Off, Self::On, Self::Paused].into_iter();
        all.find(|it| it.name() == name)
    }
}

/// The `ottla.balance.*` settings of a broker. A delay of `None` turns its trigger off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The mode.
    pub mode: Mode,
    /// Bytes per second that each broker may send and receive for the moves.
    pub throttle: u64,
    /// The time from the arrival of a broker to a balance.
    pub join_delay: Option<Duration>,
    /// The [skew](super::Skew) in percent above which a broker counts as skewed.
    pub skew_percent: u32,
    /// The time for which skew must persist before a balance.
    pub skew_delay: Option<Duration>,
    /// The time for which a broker must be gone before its replicas are restored on others.
    pub repair_delay: Option<Duration>,
}

impl Default for Settings {
    /// Off, and with all triggers off.
    fn default() -> Self {
        Self {
            mode: Mode::Off,
            throttle: DEFAULT_THROTTLE,
            join_delay: None,
            skew_percent: 20,
            skew_delay: None,
            repair_delay: None,
        }
    }
}

/// The cluster as one broker knows it, without a request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct View {
    /// Node id of this broker.
    pub node: i32,
    /// Its settings.
    pub settings: Settings,
    /// The registered brokers. Each has its epoch, unless it is fenced or shutting down.
    pub brokers: BTreeMap<i32, Option<i64>>,
}

impl View {
    fn epoch_of(&self, broker: i32) -> Option<i64> {
        self.brokers.get(&broker).copied().flatten()
    }

    fn is_running(&self, broker: i32) -> bool {
        self.epoch_of(broker).is_some()
    }
}

/// The broker in which a [`AutoBalancer`] runs.
pub trait Host {
    /// The present view. `None` while the broker starts or stops, or has no contact with the controller.
    fn view(&self) -> Option<View>;

    /// The node ids that any partition lists as replicas.
    fn brokers_with_replicas(&self) -> BTreeSet<i32>;

    /// The `metrics` of a client metrics subscription, if it exists.
    fn subscription(&self, name: &str) -> Option<String>;

    /// Logs a step of the automatic mode.
    fn info(&self, text: &str);

    /// Logs a problem.
    fn warn(&self, text: &str);
}

/// The state of the automatic mode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// Node id of the broker that acts.
    pub node: i32,
    /// Whether that broker is running. If it is not, the rest is out of date, and another broker should take over.
    pub is_node_running: bool,
    /// The mode that this broker has applied.
    pub mode: Mode,
    /// Whether it is moving replicas.
    pub is_moving: bool,
    /// A sentence about its present work, or about the reason why it waits.
    pub activity: String,
    /// The end of the latest run in ms since the Unix epoch, and a sentence about its result.
    pub last_run: Option<(i64, String)>,
}

impl Balancer<'_> {
    /// The state of the automatic mode. There is none if the mode is off, or if no broker supports it.
    ///
    /// # Errors
    /// The errors of [`Admin::describe_configs`](ottla_client::Admin::describe_configs), and [`BalanceError::UnreadableState`].
    pub async fn automatic_status(self) -> Result<Option<Status>, BalanceError> {
        let Some(text) = self.read_record(state::NAME, None).await? else {
            return Ok(None);
        };
        let state = State::decode(&text)?;
        let running = self.admin.describe_partitions(&[]).await?.brokers;
        Ok(Some(Status {
            node: state.owner.node,
            is_node_running: running.contains_key(&state.owner.node),
            mode: state.mode,
            is_moving: state.is_moving,
            activity: state.activity,
            last_run: state.last_run,
        }))
    }

    /// Sets `ottla.balance.mode` for all brokers, and waits until the acting one reports it. After a pause, the moves
    /// that were under way have then been reverted.
    ///
    /// # Errors
    /// The errors of [`Admin::alter_configs`](ottla_client::Admin::alter_configs) and [`Balancer::automatic_status`], and
    /// [`BalanceError::ModeNotApplied`].
    pub async fn set_automatic_mode(self, mode: Mode) -> Result<Option<Status>, BalanceError> {
        let all_brokers = ConfigResource::new(ConfigResource::BROKER, "");
        let change = [AlterConfig::set(MODE_KEY, mode.name())];
        self.admin.alter_configs(&all_brokers, &change).await?;
        let deadline = Instant::now() + MODE_LIMIT;
        loop {
            let status = self.automatic_status().await?;
            let is_applied = |it: &Status| it.is_node_running && it.mode == mode;
            if status.as_ref().map_or(mode == Mode::Off, is_applied) {
                return Ok(status);
            }
            if Instant::now() >= deadline {
                return Err(BalanceError::ModeNotApplied);
            }
            sleep(Duration::from_millis(200)).await;
        }
    }
}
