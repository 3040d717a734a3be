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
        &["ottla_node::apply::configs"],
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
            "ottla_node::call",
            "ottla_node::handle",
            "ottla_node::slow",
        ],
    ),
    (&["kafka.authorizer.logger"], &["ottla_node::admission"]),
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
            "ottla_broker::sockets",
        ],
    ),
    (
        &["org.apache.kafka.clients.NetworkClient"],
        &["ottla_broker::peers", "ottla_node::links"],
    ),
    (
        &["kafka.server.ReplicaManager", "kafka.cluster.Partition"],
        &[
            "ottla_node::partition",
            "ottla_node::creations",
            "ottla_node::in_sync_changes",
            "ottla_node::announce::isr",
            "ottla_node::replicas",
        ],
    ),
    (
        &[
            "kafka.server.ReplicaFetcherManager",
            "kafka.server.ReplicaFetcherThread",
        ],
        &["ottla_node::replicas"],
    ),
    (
        &["kafka.server.ReplicaAlterLogDirsThread"],
        &["ottla_node::moves", "ottla_broker::movers"],
    ),
    (
        &["state.change.logger"],
        &[
            "ottla_node::announce",
            "ottla_node::creations",
            "ottla_node::in_sync_changes",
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
            "ottla_node::directories",
            "ottla_node::disk_space",
            "ottla_node::journals",
            "ottla_broker::housekeeping",
            "ottla_broker::new_logs",
            "ottla_broker::disk_threads",
        ],
    ),
    (
        &[
            "kafka.log.LogCleaner",
            "org.apache.kafka.storage.internals.log.LogCleaner",
            "org.apache.kafka.storage.internals.log.LogCleaner$CleanerThread",
            "org.apache.kafka.storage.internals.log.Cleaner",
        ],
        &["ottla_broker::cleaner", "ottla_node::cleaning"],
    ),
    (
        &[
            "kafka.controller",
            "org.apache.kafka.controller.QuorumController",
            "org.apache.kafka.controller.ReplicationControlManager",
            "org.apache.kafka.controller.ClusterControlManager",
        ],
        &["ottla_node::quorum::active_controller"],
    ),
    (
        &[
            "kafka.raft.KafkaRaftManager",
            "org.apache.kafka.raft.KafkaRaftClient",
            "org.apache.kafka.raft.QuorumState",
            "kafka.server.BrokerLifecycleManager",
            "org.apache.kafka.server.BrokerLifecycleManager",
        ],
        &["ottla_node::quorum", "ottla_broker::metadata"],
    ),
    (
        &[
            "kafka.server.metadata.BrokerMetadataPublisher",
            "org.apache.kafka.image.loader.MetadataLoader",
        ],
        &["ottla_node::apply", "ottla_broker::publisher"],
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
            "ottla_node::messenger::markers",
            "ottla_node::producer_ids",
        ],
    ),
    (
        &[
            "kafka.server.share.SharePartitionManager",
            "org.apache.kafka.coordinator.share.ShareCoordinatorService",
        ],
        &[
            "ottla_node::share_partitions",
            "ottla_node::coordinators::shares",
            "ottla_node::messenger::share_states",
        ],
    ),
];
