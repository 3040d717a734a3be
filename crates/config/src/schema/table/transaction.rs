//! Transactions and producer ids.

use super::rows;

rows! {
    Int "transaction.state.log.min.isr" = "2", AtLeast(1), High ReadOnly,
        "`min.insync.replicas` of `__transaction_state`. Unless it is set, it is 1 while the topic has fewer than three replicas.";
    Int "transaction.state.log.load.buffer.size" = "5242880", AtLeast(1), High ReadOnly,
        "Bytes read at a time when transaction state is loaded.";
    Short "transaction.state.log.replication.factor" = "3", AtLeast(1), High ReadOnly,
        "Replication factor of `__transaction_state`. Unless it is set, the topic gains one replica per broker, up to three.";
    Int "transaction.state.log.num.partitions" = "50", AtLeast(1), High ReadOnly,
        "Partitions of `__transaction_state`; must not change once it exists.";
    Int "transaction.state.log.segment.bytes" = "104857600", AtLeast(1), High ReadOnly,
        "Segment size of `__transaction_state`.";
    Boolean "transaction.partition.verification.enable" = "true", Unchecked, Low ClusterWide,
        "Whether a leader verifies with the transaction coordinator that a partition belongs to a transaction before appending to it.";
    Int "producer.id.expiration.ms" = "86400000", AtLeast(1), Low ClusterWide,
        "How long a partition remembers a producer that no longer writes.";
    Int "producer.id.expiration.check.interval.ms" = "600000", AtLeast(1), Low ReadOnly hidden,
        "Interval between checks for expired producers.";
    Int "transactional.id.expiration.ms" = "604800000", AtLeast(1), High ReadOnly,
        "How long an unused transactional id is remembered.";
    Int "transaction.max.timeout.ms" = "900000", AtLeast(1), High ReadOnly,
        "Longest transaction timeout a client may ask for.";
    Int "transaction.abort.timed.out.transaction.cleanup.interval.ms" = "10000", AtLeast(1), Low ReadOnly,
        "Interval between checks for transactions past their timeout.";
    Int "transaction.remove.expired.transaction.cleanup.interval.ms" = "3600000", AtLeast(1), Low ReadOnly,
        "Interval between checks for expired transactional ids.";
    Boolean "transaction.two.phase.commit.enable" = "false", Unchecked, Low ReadOnly,
        "Whether clients may hold prepared transactions open (two-phase commit).";
    Int "add.partitions.to.txn.retry.backoff.max.ms" = "100", AtLeast(0), High ReadOnly,
        "How long a leader retries to add a partition to a transaction while the previous transaction is still completing.";
    Int "add.partitions.to.txn.retry.backoff.ms" = "20", AtLeast(1), High ReadOnly,
        "Maximum delay between a leader's attempts to add a partition to a transaction.";
}
