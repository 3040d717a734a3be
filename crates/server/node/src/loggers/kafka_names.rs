//! Logger names of Apache Kafka, and the modules that do the same work.

/// All names.
pub(super) fn all() -> impl Iterator<Item = &'static str> {
    MODULES.iter().flat_map(|(names, _)| names.iter().copied())
}

/// The names that stand for exactly this module.
pub(super) fn of(module: &str) -> impl Iterator<Item = &'static str> {
    let rows = MODULES
        .iter()
        .filter(move |(_, modules)| modules.contains(&module));
    rows.flat_map(|(names, _)| names.iter().copied())
}

const MODULES: &[(&[&str], &[&str])] = &[
    (
        &[
            "kafka.Kafka",
            "kafka.server.KafkaRaftServer",
            "kafka.server.BrokerServer",
            "kafka.server.ControllerServer",
        ],
        &["ottla::server", "ottla_broker::broker"],
    ),
    (
        &[
            "kafka.server.KafkaConfig",
            "kafka.server.DynamicBrokerConfig",
        ],
        &["ottla_node::publish::configs"],
    ),
    (
        &[
            "kafka.server.KafkaApis",
            "kafka.server.ControllerApis",
            "kafka.server.KafkaRequestHandler",
            "kafka.request.logger",
            "kafka.network.RequestChannel$",
        ],
        &[
            "ottla_node::api",
            "ottla_node::admission::connection",
            "ottla_node::request::call",
            "ottla_node::handle",
            "ottla_node::request::slow",
        ],
    ),
    // The audit log has this name itself.
    (&["kafka.authorizer.logger"], &[]),
    (
        &[
            "kafka.network.SocketServer",
            "kafka.network.Acceptor",
            "kafka.network.Processor",
            "org.apache.kafka.common.network.Selector",
        ],
        &[
            "ottla_net",
            "ottla_broker::listeners",
            "ottla_broker::network::sockets",
        ],
    ),
    (
        &["org.apache.kafka.clients.NetworkClient"],
        &["ottla_broker::network::peers", "ottla_interbroker"],
    ),
    (
        &["kafka.server.ReplicaManager", "kafka.cluster.Partition"],
        &[
            "ottla_node::partitions::partition",
            "ottla_node::partitions::log_creation",
            "ottla_node::partitions::isr_proposals",
            "ottla_node::publish::log_messages::isr",
            "ottla_node::partitions::roles",
            "ottla_node::partitions::watch",
            "ottla_node::peers::replica_fetchers",
        ],
    ),
    (
        &[
            "kafka.server.ReplicaFetcherManager",
            "kafka.server.ReplicaFetcherThread",
        ],
        &[
            "ottla_node::partitions::roles",
            "ottla_node::peers::replica_fetchers",
        ],
    ),
    (
        &["kafka.server.ReplicaAlterLogDirsThread"],
        &[
            "ottla_node::partitions::moves",
            "ottla_broker::threads::movers",
        ],
    ),
    (
        &["state.change.logger"],
        &[
            "ottla_node::publish::log_messages",
            "ottla_node::partitions::log_creation",
            "ottla_node::partitions::isr_proposals",
        ],
    ),
    (
        &[
            "kafka.log.LogManager",
            "kafka.log.UnifiedLog",
            "org.apache.kafka.storage.internals.log.LogManager",
            "org.apache.kafka.storage.internals.log.UnifiedLog",
            "org.apache.kafka.storage.internals.log.LogLoader",
        ],
        &[
            "ottla_storage",
            "ottla_node::partitions::directories",
            "ottla_node::partitions::disk_space",
            "ottla_node::partitions::journals",
            "ottla_broker::threads::housekeeping",
            "ottla_broker::threads::new_logs",
            "ottla_broker::threads::disks",
        ],
    ),
    (
        &[
            "kafka.log.LogCleaner",
            "org.apache.kafka.storage.internals.log.LogCleaner",
            "org.apache.kafka.storage.internals.log.LogCleaner$CleanerThread",
            "org.apache.kafka.storage.internals.log.Cleaner",
        ],
        &[
            "ottla_broker::threads::cleaner",
            "ottla_node::partitions::cleaning",
        ],
    ),
    (
        &[
            "kafka.controller",
            "org.apache.kafka.controller.QuorumController",
            "org.apache.kafka.controller.ReplicationControlManager",
            "org.apache.kafka.controller.ClusterControlManager",
        ],
        &[
            "ottla_quorum::active_controller",
            "ottla_quorum::decisions",
            "ottla_quorum::failover",
        ],
    ),
    (
        &[
            "kafka.raft.KafkaRaftManager",
            "org.apache.kafka.raft.KafkaRaftClient",
            "org.apache.kafka.raft.QuorumState",
            "kafka.server.BrokerLifecycleManager",
            "org.apache.kafka.server.BrokerLifecycleManager",
        ],
        &["ottla_quorum", "ottla_broker::threads::metadata"],
    ),
    (
        &[
            "kafka.server.metadata.BrokerMetadataPublisher",
            "org.apache.kafka.image.loader.MetadataLoader",
        ],
        &["ottla_node::publish", "ottla_broker::threads::publisher"],
    ),
    (
        &[
            "kafka.coordinator.group.GroupCoordinator",
            "org.apache.kafka.coordinator.group.GroupCoordinatorService",
            "org.apache.kafka.coordinator.group.GroupMetadataManager",
            "org.apache.kafka.coordinator.common.runtime.CoordinatorRuntime",
        ],
        &["ottla_node::coordinators"],
    ),
    (
        &[
            "kafka.coordinator.transaction.TransactionCoordinator",
            "kafka.coordinator.transaction.TransactionStateManager",
        ],
        &[
            "ottla_node::coordinators::transactions",
            "ottla_node::peers::messenger::markers",
            "ottla_node::coordinators::producer_ids",
        ],
    ),
    (
        &[
            "kafka.server.share.SharePartitionManager",
            "org.apache.kafka.coordinator.share.ShareCoordinatorService",
        ],
        &[
            "ottla_node::shares",
            "ottla_node::coordinators::shares",
            "ottla_node::peers::messenger::share_states",
        ],
    ),
];
