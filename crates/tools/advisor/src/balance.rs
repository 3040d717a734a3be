//! Plans that even out the load of brokers, empty a broker or change a replication factor, and their
//! throttled execution.
//!
//! ```no_run
//! use ottla_advisor::balance::{BalanceError, Balancer, Goal};
//!
//! # async fn example(admin: ottla_client::Admin) -> Result<(), BalanceError> {
//! let balancer = Balancer::new(&admin);
//! if let Some(run) = balancer.unfinished_run().await? {
//!     balancer.finish_run(run, None, |event| println!("{event:?}")).await?;
//! }
//! let plan = balancer.plan(&Goal::drain([4])).await?;
//! println!("{} bytes to copy", plan.bytes_to_copy());
//! balancer.execute_plan(&plan, None, |event| println!("{event:?}")).await?;
//! # Ok(())
//! # }
//! ```
//!
//! # Plans
//!
//! A plan puts the replicas of each partition in as many racks as possible. Within that limit it
//! brings each broker close to its fair share of disk use, traffic, replicas and leaders, and of each
//! large topic. It makes a move only if the gain is worth the bytes to copy, so a second plan is
//! empty. A drain, or a new replication factor, changes only the replicas that it has to.
//!
//! All new replicas of a plan fit into their log directories even if no old one is deleted, so the
//! moves are safe in any order.
//!
//! # Runs
//!
//! A run moves the partitions in waves. Before it changes anything it writes a record of the change
//! to the cluster, so a run may be dropped or killed at any point, and finished or cancelled from
//! any machine. The record is the client metrics subscription `ottla-balance`, which matches no
//! client; it needs Kafka 3.7. There is one run at a time.
//!
//! A drain of all topics first closes its brokers to new replicas, until [`Balancer::undo_drain`].
//!
//! Ottla's brokers can start runs themselves: see [`auto`].

pub mod auto;
mod damage;
mod drained;
mod event;
mod journal;
mod layout;
mod plan;
mod planner;
mod restrictions;
mod run;
mod shortage;
mod space;
#[cfg(test)]
mod tests;
mod throttle;
mod topics;
mod traffic;
mod volumes;
mod wave;

pub use damage::Damage;
pub use event::{Event, Progress};
pub use journal::Run;
pub use layout::{BrokerLayout, Layout, PartitionLayout};
use ottla_client::{Admin, ClientError};
use ottla_types::{TopicPartition, text::counted};
pub use plan::{BrokerChange, Goal, Load, Measure, Move, Plan, Skew};
pub use shortage::Shortage;
use thiserror::Error;

pub use throttle::DEFAULT_THROTTLE;

/// Plans and runs the moves of a cluster's replicas.
#[derive(Clone, Copy, Debug)]
pub struct Balancer<'a> {
    admin: &'a Admin,
}

impl<'a> Balancer<'a> {
    /// A balancer for the cluster of `admin`.
    #[must_use]
    pub const fn new(admin: &'a Admin) -> Self {
        Self { admin }
    }
}

/// Why there is no plan, or why a run has stopped.
#[derive(Clone, Debug, Error)]
pub enum BalanceError {
    /// A request has failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The goal names a broker that is not running and has no replicas.
    #[error(
        "Broker {0} is not running and has no replicas of the topics that this user may describe."
    )]
    UnknownBroker(i32),
    /// The goal names a topic that does not exist, or that the user may not describe.
    #[error("There is no topic {}.", ottla_types::text::Quoted(.0))]
    UnknownTopic(String),
    /// A broker cannot be emptied, because the ACLs hide topics that it may hold.
    #[error(
        "Broker {0} may hold replicas of topics that this user cannot see. A drain needs Describe on all topics, unless it names its topics."
    )]
    HiddenReplicas(i32),
    /// The parts of the goal do not fit together, or exceed a limit.
    #[error("{0}")]
    InvalidGoal(&'static str),
    /// Some brokers have a rack, and this one has none.
    #[error("Broker {0} has no rack, but other brokers have one.")]
    MissingRack(i32),
    /// The new replication factor exceeds the number of brokers that can hold a replica.
    #[error(
        "{partition} cannot have {factor} replicas, because only {} can hold one.",
        counted(*.brokers, "broker")
    )]
    FactorTooHigh {
        /// The partition.
        partition: TopicPartition,
        /// The requested replication factor.
        factor: usize,
        /// Number of brokers that keep a replica of it or can take one.
        brokers: usize,
    },
    /// Replicas have nowhere to go.
    #[error(transparent)]
    TooFewBrokers(Box<Shortage>),
    /// A partition has to move, but there is no leader to copy it from.
    #[error(
        "{0} has no leader, so it cannot be copied. Start one of its brokers, or repair its disk."
    )]
    NoLeader(TopicPartition),
    /// A replica does not fit into any log directory of a broker.
    #[error(
        "Broker {broker} would grow by {needed} bytes on one disk, but has only {free} bytes free there, apart from a reserve."
    )]
    NoSpace {
        /// Node id of the broker.
        broker: i32,
        /// Bytes that its roomiest volume would receive.
        needed: u64,
        /// Free bytes of that volume, less the reserve.
        free: u64,
    },
    /// Another run has to be finished or cancelled first.
    #[error("Another run is in progress or was interrupted.")]
    Unfinished(Box<Run>),
    /// The controller has refused to move a partition.
    #[error("{partition} cannot be reassigned: {error}")]
    Refused {
        /// The partition.
        partition: TopicPartition,
        /// The controller's error.
        error: ClientError,
    },
    /// Another client has changed or cancelled the assignment of a partition in the plan.
    #[error("Another client has changed the replicas of {0} or cancelled its move.")]
    Changed(TopicPartition),
    /// The record of the run has an entry or a version that this release does not know.
    #[error("The client metrics subscription {name} is not the record of a run, or a later release wrote it: {}", ottla_types::text::Quoted(.0), name = journal::NAME)]
    Unreadable(String),
    /// The state of the automatic mode has an entry or a version that this release does not know.
    #[error("The client metrics subscription ottla-balance-auto is not the state of automatic balancing, or a later release wrote it: {}", ottla_types::text::Quoted(.0))]
    UnreadableState(String),
    /// The setting of the automatic mode was stored, but no broker has reported that it applies.
    #[error(
        "ottla.balance.mode is set for all brokers, but none has reported within 30 s that it applies. Apache Kafka and earlier releases of Ottla ignore it, and a broker's own dynamic value takes precedence. Otherwise look for \"Automatic balancing\" in the brokers' logs."
    )]
    ModeNotApplied,
    /// A broker of the plan has stopped taking new replicas.
    #[error(
        "Broker {0} takes no new replicas any more: its log directories are cordoned or offline. Plan again."
    )]
    Closed(i32),
    /// All moves have ended, except those of these partitions, which have damaged or set-aside records.
    #[error("Damaged or set-aside records have kept {} from moving. All other moves have ended. Follow the advice of `ottla health`, and then repeat the run.", crate::text::listed(.0))]
    Damaged(Vec<TopicPartition>),
}

#[cfg(test)]
#[test]
fn runs_can_move_between_threads_and_connect_only_when_polled() {
    fn is_send(_: impl Future + Send) {}
    let config = ottla_client::ClientConfig::new("127.0.0.1:1").expect("an address");
    let admin = Admin::new(config);
    let balancer = Balancer::new(&admin);
    is_send(crate::overview::overview(&admin, None));
    is_send(balancer.layout());
    is_send(balancer.set_automatic_mode(auto::Mode::On));
    is_send(balancer.plan(&Goal::balance()));
    is_send(balancer.execute_plan(&Plan::default(), None, drop));
    is_send(balancer.finish_run(Run::default(), None, drop));
    is_send(balancer.cancel_run(&Run::default(), drop));
    assert!(admin.cluster().metadata().brokers.is_empty());
}
