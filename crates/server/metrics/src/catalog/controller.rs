//! The controller.

use crate::metric::declare;

declare! {
    title: "Controller",
    introduction: "Served by controllers. Unlike in Apache Kafka, only the active controller serves the numbers of brokers, topics and partitions, so that their sum over all nodes is right.",

    /// 1 on the active controller, 0 on the others.
    ACTIVE: Gauge [] =
        Core "kafka_controller_kafkacontroller_activecontrollercount",
        Bitnami "kafka_controller_kafkacontroller_activecontrollercount_value";

    /// Registered brokers that are not fenced.
    ACTIVE_BROKERS: Gauge [] = Core "kafka_controller_kafkacontroller_activebrokercount";

    /// Registered brokers that are fenced.
    FENCED_BROKERS: Gauge [] = Core "kafka_controller_kafkacontroller_fencedbrokercount";

    /// Topics in the cluster.
    TOPICS: Gauge [] = Core "kafka_controller_kafkacontroller_globaltopiccount";

    /// Partitions in the cluster.
    PARTITIONS: Gauge [] = Core "kafka_controller_kafkacontroller_globalpartitioncount";

    /// Partitions without a leader.
    OFFLINE_PARTITIONS: Gauge [] =
        Core "kafka_controller_kafkacontroller_offlinepartitionscount",
        Bitnami "kafka_controller_kafkacontroller_offlinepartitionscount_value";

    /// Partitions whose leader is not their preferred replica.
    IMBALANCED_PARTITIONS: Gauge [] =
        Core "kafka_controller_kafkacontroller_preferredreplicaimbalancecount",
        Bitnami "kafka_controller_kafkacontroller_preferredreplicaimbalancecount_value";

    /// Milliseconds since the timestamp of the last applied metadata record. It grows in an idle cluster, up to
    /// `metadata.max.idle.interval.ms`.
    APPLIED_LAG: Gauge [] = Core "kafka_controller_kafkacontroller_lastappliedrecordlagms";

    /// The timestamp of the last applied metadata record, in milliseconds since 1970.
    APPLIED_TIMESTAMP: Gauge [] = Core "kafka_controller_kafkacontroller_lastappliedrecordtimestamp";

    /// Times that this node has learned of a new active controller, including the first. A total, although its type is gauge.
    NEW_CONTROLLERS: Gauge [] = Core "kafka_controller_kafkacontroller_newactivecontrollerscount";

    /// Brokers that this controller has fenced because their session had ended. A total, although its type is
    /// gauge.
    TIMED_OUT_HEARTBEATS: Gauge [] = Core "kafka_controller_kafkacontroller_timedoutbrokerheartbeatcount";

    /// Leaders that this controller has elected for existing partitions.
    LEADER_ELECTIONS: Counter [] = Extra "kafka_controller_controllerstats_leaderelectionrateandtimems_count";

    /// Unclean leader elections by this controller.
    UNCLEAN_ELECTIONS: Counter [] =
        Jmx "kafka_controller_controllerstats_uncleanleaderelections_total",
        Confluent "kafka_controller_controllerstats_uncleanleaderelectionspersec",
        Reporter "kafka_controller_controllerstats_uncleanleaderelectionspersec_total";

    /// Milliseconds that a request has waited for the thread of the active controller. Requests of the quorum's
    /// members count too.
    EVENT_QUEUE_TIME: Gauge ["quantile"] = Core "kafka_controller_controllereventmanager_eventqueuetimems";

    /// Milliseconds for deciding such a request and appending its records, without the sync.
    EVENT_PROCESSING_TIME: Gauge ["quantile"] =
        Core "kafka_controller_controllereventmanager_eventqueueprocessingtimems";
}
