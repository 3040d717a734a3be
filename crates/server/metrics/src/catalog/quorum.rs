//! The metadata quorum.

use crate::{Kind, metric::declare};

declare! {
    title: "Metadata quorum",
    introduction: "Served by every node. The traffic is that of the connections that this node opens to controllers, including heartbeats and forwarded requests.",

    /// Always 1. The label is the role: `leader`, `follower`, `observer`, `candidate`, `prospective`,
    /// `prospective-voted`, `unattached`, `unattached-voted` or `resigned`.
    STATE: Gauge ["current_state"] =
        Jmx "kafka_server_raftmetrics_current_state",
        Reporter "kafka_server_raft_metrics_current_state_info";

    /// The current epoch.
    EPOCH: Gauge [] =
        Core "kafka_server_raft_metrics_current_epoch",
        Jmx "kafka_server_raftmetrics_current_epoch";

    /// The id of the leader; -1 if it is unknown.
    LEADER: Gauge [] =
        Core "kafka_server_raft_metrics_current_leader",
        Jmx "kafka_server_raftmetrics_current_leader";

    /// The id of the node that this one has voted for in the epoch; -1 for none.
    VOTE: Gauge [] =
        Core "kafka_server_raft_metrics_current_vote",
        Jmx "kafka_server_raftmetrics_current_vote";

    /// The high watermark of the metadata log; -1 if it is unknown.
    HIGH_WATERMARK: Gauge [] =
        Core "kafka_server_raft_metrics_high_watermark",
        Jmx "kafka_server_raftmetrics_high_watermark";

    /// The end offset of the metadata log.
    LOG_END: Gauge [] =
        Core "kafka_server_raft_metrics_log_end_offset",
        Jmx "kafka_server_raftmetrics_log_end_offset";

    /// Records appended per second as the leader.
    APPEND_RATE: Gauge [] =
        Core "kafka_server_raft_metrics_append_records_rate",
        Jmx "kafka_server_raftmetrics_append_records_rate";

    /// Records fetched per second from the leader.
    FETCH_RATE: Gauge [] =
        Core "kafka_server_raft_metrics_fetch_records_rate",
        Jmx "kafka_server_raftmetrics_fetch_records_rate";

    /// Mean milliseconds from an append as the leader to its commit.
    COMMIT_LATENCY: Gauge [] =
        Core "kafka_server_raft_metrics_commit_latency_avg",
        Jmx "kafka_server_raftmetrics_commit_latency_avg";

    /// Milliseconds of the longest election that this node has started in the last five minutes; NaN without any.
    ELECTION_LATENCY: Gauge [] = Core "kafka_server_raft_metrics_election_latency_max";

    /// Requests sent.
    REQUESTS: Counter [] =
        Jmx "kafka_server_raftchannelmetrics_request_total",
        Reporter "kafka_server_raft_channel_metrics_request".kind(Kind::Gauge);

    /// Bytes sent.
    OUTGOING_BYTES: Counter [] =
        Jmx "kafka_server_raftchannelmetrics_outgoing_byte_total",
        Reporter "kafka_server_raft_channel_metrics_outgoing_byte".kind(Kind::Gauge);

    /// Responses received.
    RESPONSES: Counter [] =
        Jmx "kafka_server_raftchannelmetrics_response_total",
        Reporter "kafka_server_raft_channel_metrics_response".kind(Kind::Gauge);

    /// Bytes received.
    INCOMING_BYTES: Counter [] =
        Jmx "kafka_server_raftchannelmetrics_incoming_byte_total",
        Reporter "kafka_server_raft_channel_metrics_incoming_byte".kind(Kind::Gauge);
}
