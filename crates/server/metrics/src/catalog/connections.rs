//! Listeners and their connections.

use crate::{Kind, metric::declare};

declare! {
    title: "Connections",
    introduction: "Served by every node. Ottla has no network processors, so their label is always 0.",

    /// Open connections.
    CONNECTIONS: Gauge ["listener"] =
        Confluent "kafka_server_socketservermetrics_connection_count".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_connection_count".fixed(&[("networkProcessor", "0")]);

    /// Open connections by the software that their ApiVersions request names, or `unknown`. Beyond 256 different
    /// values on a listener, or 64 bytes, the labels are `other`.
    BY_SOFTWARE: Gauge ["listener", "client_software_name", "client_software_version"] =
        Confluent "kafka_server_socketservermetrics_connections".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_connections_software"
            .fixed(&[("networkProcessor", "0")])
            .labels(&["listener", "clientSoftwareName", "clientSoftwareVersion"]);

    /// New connections.
    CREATIONS: Counter ["listener"] =
        Jmx "kafka_server_socket_server_metrics_connection_creation_total".fixed(&[("networkProcessor", "0")]);

    /// Closed connections.
    CLOSES: Counter ["listener"] =
        Jmx "kafka_server_socket_server_metrics_connection_close_total".fixed(&[("networkProcessor", "0")]);

    /// Requests received.
    REQUESTS: Counter ["listener"] =
        Jmx "kafka_server_socket_server_metrics_request_total".fixed(&[("networkProcessor", "0")]);

    /// Responses sent.
    RESPONSES: Counter ["listener"] =
        Jmx "kafka_server_socket_server_metrics_response_total".fixed(&[("networkProcessor", "0")]);

    /// New connections per second.
    CREATION_RATE: Gauge ["listener"] =
        Confluent "kafka_server_socketservermetrics_connection_creation_rate".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_connection_creation_rate".fixed(&[("networkProcessor", "0")]);

    /// Closed connections per second.
    CLOSE_RATE: Gauge ["listener"] =
        Confluent "kafka_server_socketservermetrics_connection_close_rate".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_connection_close_rate".fixed(&[("networkProcessor", "0")]);

    /// Connections that have completed their first SASL login, or their TLS handshake on a listener without SASL.
    AUTHENTICATIONS: Counter ["listener"] =
        Confluent "kafka_server_socketservermetrics_successful_authentication_total".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_successful_authentication_total".fixed(&[("networkProcessor", "0")]);

    /// Failed first SASL logins, refused TLS handshakes, and certificates without a principal.
    FAILED_AUTHENTICATIONS: Counter ["listener"] =
        Confluent "kafka_server_socketservermetrics_failed_authentication_total".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_failed_authentication_total".fixed(&[("networkProcessor", "0")]);

    /// SASL sessions that were renewed.
    REAUTHENTICATIONS: Counter ["listener"] =
        Confluent "kafka_server_socketservermetrics_successful_reauthentication_total".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_successful_reauthentication_total".fixed(&[("networkProcessor", "0")]);

    /// Failed attempts to renew a SASL session.
    FAILED_REAUTHENTICATIONS: Counter ["listener"] =
        Confluent "kafka_server_socketservermetrics_failed_reauthentication_total".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_failed_reauthentication_total".fixed(&[("networkProcessor", "0")]);

    /// Connections that were closed because they sent a request after their SASL session had expired.
    EXPIRED_CONNECTIONS: Counter ["listener"] =
        Confluent "kafka_server_socketservermetrics_expired_connections_killed_count".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_expired_connections_killed_count".fixed(&[("networkProcessor", "0")]).kind(Kind::Gauge);

    /// Connections of all listeners that were closed for an expired SASL session. A total, although its type is gauge.
    ALL_EXPIRED_CONNECTIONS: Gauge [] = Confluent "kafka_network_socketserver_expiredconnectionskilledcount";

    /// Failed first SASL logins, refused TLS handshakes, and certificates without a principal, per second.
    FAILED_AUTHENTICATION_RATE: Gauge ["listener"] =
        Confluent "kafka_server_socketservermetrics_failed_authentication_rate".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_failed_authentication_rate".fixed(&[("networkProcessor", "0")]);

    /// TLS handshakes per second that did not complete.
    FAILED_HANDSHAKE_RATE: Gauge ["listener"] =
        Extra "kafka_server_socketservermetrics_failed_handshake_rate".fixed(&[("network_processor", "0")]);

    /// Mean nanoseconds of a successful TLS handshake or SASL login.
    AUTHENTICATION_TIME: Gauge ["listener"] =
        Extra "kafka_server_socketservermetrics_authentication_time_ns_avg".fixed(&[("network_processor", "0")]);

    /// Requests received and responses sent per second.
    IO_RATE: Gauge ["listener"] =
        Confluent "kafka_server_socketservermetrics_network_io_rate".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_network_io_rate".fixed(&[("networkProcessor", "0")]);

    /// Mean bytes of a request.
    REQUEST_SIZE: Gauge ["listener"] =
        Confluent "kafka_server_socketservermetrics_request_size_avg".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_request_size_avg".fixed(&[("networkProcessor", "0")]);

    /// Mean nanoseconds for reading requests and writing responses, per wake-up of a connection.
    IO_TIME: Gauge ["listener"] =
        Confluent "kafka_server_socketservermetrics_io_time_ns_avg".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_io_time_ns_avg".fixed(&[("networkProcessor", "0")]);

    /// Mean nanoseconds between two wake-ups of a connection.
    IO_WAIT_TIME: Gauge ["listener"] =
        Confluent "kafka_server_socketservermetrics_io_wait_time_ns_avg".fixed(&[("network_processor", "0")]),
        Jmx "kafka_server_socket_server_metrics_io_wait_time_ns_avg".fixed(&[("networkProcessor", "0")]);

    /// Requests that were started before all earlier requests of their connection were answered. A total, although
    /// its type is gauge.
    PIPELINED_REQUESTS: Gauge ["listener"] = Extra "kafka_network_socketserver_requestpipelinedcount";

    /// Nanoseconds in which the listener has accepted nothing because it waited for the limits of connections.
    /// Counted when a wait ends.
    ACCEPTOR_BLOCKED: Counter ["listener"] =
        Confluent "kafka_network_acceptor_acceptorblockedpercent",
        Jmx "kafka_network_acceptor_acceptorblockedpercent_count_total";
}
