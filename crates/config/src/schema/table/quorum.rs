//! The controller quorum.

use super::rows;

rows! {
    List "controller.quorum.voters" = "", Voters, High ReadOnly,
        "Voters of a static metadata quorum, `id@host:port`; empty for a dynamic quorum.";
    List "controller.quorum.bootstrap.servers" = "", BootstrapServers, High ReadOnly,
        "Controller addresses, `host:port`, used to discover the metadata quorum.";
    Int "controller.quorum.election.timeout.ms" = "1000", AtLeast(0), High ReadOnly,
        "How long a voter waits without a leader before it starts an election.";
    Int "controller.quorum.fetch.timeout.ms" = "2000", AtLeast(0), High ReadOnly,
        "Time without a successful fetch after which a voter starts an election. The quorum leader resigns if a majority stops fetching from it.";
    Int "controller.quorum.election.backoff.max.ms" = "1000", AtLeast(0), High ReadOnly,
        "Maximum random delay before a new election in the metadata quorum.";
    Int "controller.quorum.append.linger.ms" = "25", AtLeast(0), Medium ReadOnly,
        "How long metadata writes are batched before they are synced.";
    Int "controller.quorum.request.timeout.ms" = "2000", AtLeast(0), Medium ReadOnly,
        "Timeout of requests within the metadata quorum.";
    Int "controller.quorum.retry.backoff.ms" = "20", AtLeast(0), Low ReadOnly,
        "Delay before a quorum request is tried again.";
    Boolean "controller.quorum.auto.join.enable" = "false", Unchecked, Low ReadOnly,
        "Whether a controller adds itself to the voters of a dynamic quorum.";
    Int "controller.quorum.fetch.snapshot.max.bytes" = "1048576", AtLeast(1), Low ReadOnly,
        "Maximum bytes per fetch of a metadata snapshot.";
    Int "controller.quorum.fetch.max.bytes" = "1048576", AtLeast(1), Low ReadOnly,
        "Maximum bytes per fetch of the metadata log.";
}
