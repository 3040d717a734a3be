//! Names that dashboards need, and for which Ottla has nothing to measure.

use crate::metric::declare;

declare! {
    title: "Names without a meaning in Ottla",
    introduction: "These names are served only because dashboards and alert rules ask for them. Brokers serve them, unless the description says otherwise.",

    /// Always 0, on every node. A metric of the ZooKeeper controller, from which some dashboards take their list of
    /// nodes.
    CONTROLLER_STATE: Gauge [] = Extra "kafka_controller_kafkacontroller_controllerstate";

    /// Always 0, on controllers: a node that cannot apply a metadata record stops.
    METADATA_ERRORS: Gauge [] = Core "kafka_controller_kafkacontroller_metadataerrorcount";

    /// Always 0: a broker that cannot load or apply a metadata record stops. A log that cannot be opened is an offline replica.
    BROKER_METADATA_ERRORS: Gauge [] =
        Jmx "kafka_server_brokermetadatametrics_metadata_apply_error_count",
        Jmx "kafka_server_brokermetadatametrics_metadata_load_error_count",
        Reporter "kafka_server_broker_metadata_metrics_metadata_apply_error_count",
        Reporter "kafka_server_broker_metadata_metrics_metadata_load_error_count";

    /// Always 0: Ottla removes a dead group at once.
    DEAD_GROUPS: Gauge [] = Core "kafka_coordinator_group_groupmetadatamanager_numgroupsdead";

    /// The number of metrics that Ottla declares, since it has no Yammer registry.
    DECLARED_METRICS: Gauge [] = Core "kafka_server_kafkaserver_yammer_metrics_count";

    /// Always 0: a metric of Confluent Server.
    MISCLASSIFIED_STRAYS: Gauge [] = Extra "kafka_server_replicamanager_straypartitionsmisclassifiedcount";
}
