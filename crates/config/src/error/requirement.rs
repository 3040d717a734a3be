//! Errors in the combination of several keys.

use thiserror::Error;

/// A condition that the values of a node break, with the error message of Apache Kafka.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum Requirement {
    /// The maximum age of segments is not positive.
    #[error("log.roll.ms must be greater than or equal to 1")]
    SegmentAge,
    /// The jitter of the segment age is negative.
    #[error("log.roll.jitter.ms must be greater than or equal to 0")]
    SegmentJitter,
    /// The retention time is zero.
    #[error("log.retention.ms must be unlimited (-1) or, greater than or equal to 1")]
    Retention,
    /// Too little memory for compaction.
    #[error("log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread.")]
    DedupeBuffer,
    /// Follower fetches would always time out.
    #[error(
        "replica.socket.timeout.ms should always be at least replica.fetch.wait.max.ms to prevent unnecessary socket timeouts"
    )]
    FetchWaitOverSocketTimeout,
    /// Followers would always seem to lag.
    #[error(
        "replica.fetch.wait.max.ms should always be less than or equal to replica.lag.time.max.ms to prevent frequent changes in ISR"
    )]
    FetchWaitOverLagTime,
    /// A single request may not fit the queue.
    #[error("queued.max.request.bytes must be larger or equal to socket.request.max.bytes")]
    QueuedBytes,
    /// No client could connect.
    #[error(
        "max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides property is set."
    )]
    NoConnections,
    /// An idle connection would be closed before the delayed answer to its failed authentication.
    #[error(
        "connection.failed.authentication.delay.ms={delay} should always be less than connections.max.idle.ms={idle} to prevent failed authentication responses from timing out"
    )]
    AuthenticationDelay {
        /// `connection.failed.authentication.delay.ms`
        delay: i32,
        /// `connections.max.idle.ms`
        idle: i64,
    },
    /// Brokers could not authenticate among themselves.
    #[error(
        "sasl.mechanism.inter.broker.protocol must be included in sasl.enabled.mechanisms when SASL is used for inter-broker communication"
    )]
    InterBrokerMechanism,
    /// The node is a voter, but has the broker role only.
    #[error(
        "If process.roles contains just the 'broker' role, the node id {id} must not be included in the set of voters controller.quorum.voters=Set({voters})"
    )]
    BrokerIsVoter {
        /// Its id.
        id: i32,
        /// Ids of the voters.
        voters: String,
    },
    /// The node has the controller role, but is not among the voters.
    #[error(
        "If process.roles contains the 'controller' role, the node id {id} must be included in the set of voters controller.quorum.voters=Set({voters})"
    )]
    ControllerIsNotVoter {
        /// Its id.
        id: i32,
        /// Ids of the voters.
        voters: String,
    },
    /// A node with the broker role only has a controller listener.
    #[error(
        "controller.listener.names must not contain a value appearing in the 'listeners' configuration when running KRaft with just the broker role"
    )]
    BrokerHasControllerListener,
    /// A controller has no controller listener.
    #[error(
        "controller.listener.names must contain at least one value appearing in the 'listeners' configuration when running the KRaft controller role"
    )]
    NoControllerListener,
    /// A node with the controller role only has a listener for clients.
    #[error(
        "The listeners config must only contain KRaft controller listeners from controller.listener.names when process.roles=controller"
    )]
    ControllerHasOtherListener,
    /// `controller.listener.names` has a name that is not in `listeners`.
    #[error(
        "controller.listener.names must only contain values appearing in the 'listeners' configuration when running the KRaft controller role"
    )]
    MissingControllerListener,
    /// A node with the controller role only has a controller listener as `inter.broker.listener.name`.
    #[error(
        "controller.listener.names must not contain an explicitly set inter.broker.listener.name configuration value when process.roles=controller'"
    )]
    InterBrokerIsController,
    /// `cordoned.log.dirs` has `*` and other values.
    #[error("When cordoned.log.dirs is set to *, it must not contain other values")]
    CordonedAllAndSome,
    /// `cordoned.log.dirs` has a directory that is no log directory.
    #[error(
        "All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing entries : {missing}"
    )]
    CordonedUnknown {
        /// The entries that are not log directories.
        missing: String,
    },
    /// A node with the broker role only is to join the voters.
    #[error(
        "controller.quorum.auto.join.enable is only supported when process.roles contains the 'controller' role."
    )]
    BrokerJoins,
    /// No listener for clients is advertised.
    #[error(
        "There must be at least one broker advertised listener. Perhaps all listeners appear in controller.listener.names?"
    )]
    NothingAdvertised,
    /// The listener that brokers use among themselves is not advertised.
    #[error(
        "inter.broker.listener.name must be a listener name defined in advertised.listeners. The valid options based on currently configured listeners are {options}"
    )]
    InterBrokerNotAdvertised {
        /// Names of the listeners.
        options: String,
    },
    /// `advertised.listeners` has a name that is not in `listeners`.
    #[error(
        "advertised.listeners listener names must be equal to or a subset of the ones defined in listeners. Found {found}. The valid options based on the current configuration are {options}"
    )]
    AdvertisedUnknown {
        /// Names that are advertised.
        found: String,
        /// Names of the listeners.
        options: String,
    },
    /// The advertised address 0.0.0.0 cannot be reached.
    #[error(
        "advertised.listeners cannot use the nonroutable meta-address 0.0.0.0. Use a routable IP address."
    )]
    AdvertisedWildcard,
}
