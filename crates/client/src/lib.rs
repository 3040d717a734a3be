//! A Kafka client: producer, consumer and administration, for programs that run on Tokio.
//!
//! This program writes a record and reads it back. It needs two dependencies, this crate and
//! `tokio` (with the features `macros` and `rt`):
//!
//! ```no_run
//! use std::{ops::ControlFlow, time::Duration};
//!
//! use ottla_client::{
//!     AutoOffsetReset, ClientConfig, ClientError, Consumer, ConsumerConfig, Decompressor, ProduceRecord,
//!     Producer, ProducerConfig, TopicPartition,
//! };
//!
//! #[tokio::main(flavor = "current_thread")]
//! async fn main() -> Result<(), ClientError> {
//!     let client = ClientConfig::new("localhost:9092")?;
//!
//!     let producer = Producer::new(client.clone(), ProducerConfig::default());
//!     let record = ProduceRecord {
//!         topic: "greetings",
//!         value: Some(b"hello"),
//!         ..ProduceRecord::default()
//!     };
//!     let written = producer.send(&record).await?.wait().await?;
//!     println!("written to partition {} at offset {}", written.partition, written.offset);
//!     producer.close().await;
//!
//!     let config = ConsumerConfig {
//!         auto_offset_reset: AutoOffsetReset::Earliest,
//!         ..ConsumerConfig::default()
//!     };
//!     let mut consumer = Consumer::new(client, config);
//!     consumer.assign([TopicPartition::new("greetings", written.partition)]);
//!     let mut decompressor = Decompressor::new();
//!     for batches in consumer.poll(Duration::from_secs(5)).await? {
//!         batches.for_each(&mut decompressor, |consumed| {
//!             let value = String::from_utf8_lossy(consumed.record.value.unwrap_or_default());
//!             println!("offset {}: {value}", consumed.record.offset);
//!             ControlFlow::Continue(())
//!         })?;
//!     }
//!     Ok(())
//! }
//! ```
//!
//! # Groups
//!
//! Consumers with the same `group_id` share the partitions of the topics that they subscribe to,
//! and continue from the offsets that the group has committed:
//!
//! ```no_run
//! # use std::time::Duration;
//! # use ottla_client::{ClientConfig, ClientError, Consumer, ConsumerConfig, Subscription};
//! # async fn example(client: ClientConfig) -> Result<(), ClientError> {
//! let config = ConsumerConfig { group_id: Some("billing".into()), ..ConsumerConfig::default() };
//! let mut consumer = Consumer::new(client, config);
//! consumer.subscribe(Subscription::Topics(vec!["orders".into()]));
//! for _ in 0..100 {
//!     for batches in consumer.poll(Duration::from_secs(1)).await? {
//!         println!("records of {} from offset {}", batches.partition(), batches.from());
//!     }
//! }
//! consumer.close().await;
//! # Ok(())
//! # }
//! ```
//!
//! [`Consumer::with_protocol`] chooses the assignors, or the consumer group protocol of Kafka 4.
//! [`Consumer::poll_event`] also reports the partitions that are assigned, revoked and lost.
//!
//! ```no_run
//! # use ottla_client::{ClientConfig, ClientError, Consumer, ConsumerConfig, GroupProtocol};
//! # fn example(client: ClientConfig, config: ConsumerConfig) -> Result<(), ClientError> {
//! let mut consumer = Consumer::with_protocol(client, config, GroupProtocol::Consumer(None))?;
//! consumer.subscribe_regex("orders-.*")?;
//! # Ok(())
//! # }
//! ```
//!
//! # Queues
//!
//! The members of a share group read the same partitions, and acknowledge each record. See
//! [`ShareConsumer`], and the example `share_worker`.
//!
//! # Transactions
//!
//! [`Producer::transactional`] writes records to several partitions atomically, together with the
//! offsets of a consumer. Consumers with [`Isolation::ReadCommitted`] see only committed records.
//! Each [`TransactionError`] says whether to repeat the call, abort the transaction or close the
//! producer. The example `exactly_once` is a complete consume-transform-produce loop.
//!
//! # Administration
//!
//! [`Admin`] creates, lists, describes and deletes topics, reads and changes configurations, and
//! looks up offsets:
//!
//! ```no_run
//! # async fn example() -> Result<(), ottla_client::ClientError> {
//! use ottla_client::{Admin, ClientConfig, NewTopic};
//!
//! let admin = Admin::new(ClientConfig::new("localhost:9092")?);
//! for topic in admin.create_topics(&[NewTopic::new("greetings").partitions(3)]).await? {
//!     topic.result?;
//! }
//! assert!(admin.list_topics().await?.iter().any(|topic| topic.name == "greetings"));
//! # Ok(())
//! # }
//! ```
//!
//! Every other request of the protocol can be sent over a [`Connection`]. The messages are in
//! [`protocol`]:
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
//! use ottla_client::protocol::messages::{ListGroupsRequest, ListGroupsResponse};
//!
//! let broker = admin.cluster().node(1).await?;
//! let reply = broker.call(&ListGroupsRequest::default()).await?;
//! for group in reply.decode(ListGroupsResponse::decode)?.groups {
//!     println!("{}", group.group_id);
//! }
//! # Ok(())
//! # }
//! ```
//!
//! # TLS and SASL
//!
//! Pass a [`Connector`] in place of the `ClientConfig`. It takes typed settings, or the `security.protocol`, `ssl.*` and
//! `sasl.*` properties of Apache's clients. A refused certificate or password ends a call at once; see
//! [`ClientError::is_authentication_failure`].
//!
//! ```no_run
//! # async fn example(password: &str) -> Result<(), ottla_client::ClientError> {
//! use ottla_client::{Admin, ClientConfig, Connector, admin::credentials::ScramMechanism, sasl::Mechanism, tls};
//!
//! let mut settings = tls::Settings::default();
//! settings.trust_store = Some(tls::TrustStore::PemFile("ca.pem".into()));
//! let connector = Connector::from(ClientConfig::new("node1.example.com:9092")?)
//!     .with_tls(&settings)?
//!     .with_password(Mechanism::Scram(ScramMechanism::Sha512), "alice", password)?;
//! let topics = Admin::new(connector).list_topics().await?;
//! # Ok(())
//! # }
//! ```
//!
//! The default features `tls` and `kerberos` can be turned off. Properties that need one are then refused.
//!
//! [`Admin`] also manages [ACLs](admin::acls), [SCRAM users](admin::credentials), [quotas](admin::quotas) and
//! [delegation tokens](admin::tokens).
//!
//! # Configuration and errors
//!
//! The fields of [`ClientConfig`], [`ProducerConfig`] and [`ConsumerConfig`] are the settings of
//! Apache's clients, with the same defaults. [`ClientError::is_retriable`] says whether a failed
//! call may succeed later. The client prints nothing: warnings go to the [`Notices`] of the
//! configuration.
//!
//! # Guarantees
//!
//! - C1: no call waits for ever. Each has a time limit, and so has each request that it sends.
//! - C2: the records for a partition are written in the order in which they were sent, and each of
//!   them once, if the producer is idempotent (the default, which needs [`Acks::All`]).
//! - C3: the position of a consumer moves only past records that [`Consumer::poll`] has returned, and never past a
//!   corrupt batch. It follows the truncation of a log (Kafka 2.7 or later), and the recreation of a topic.
//! - C4: a commit that may have taken effect is never reported as abortable, and cannot be aborted.
//! - C5: a consumer does not start at a committed offset that an open transaction may replace.
//! - C6: a partition without a leader delays no other partition, and older metadata of a topic never replaces newer.
//!
//! The section "Failures" of `docs/reference/client-properties.md`, in Ottla's repository, compares the client's behaviour
//! under faults with that of Apache Kafka's Java client.
//!
//! Spec: the Kafka protocol guide; KIP-35 (versions), KIP-98, KIP-447 and KIP-890 (idempotence and
//! transactions), KIP-320 (truncation), KIP-429 (incremental rebalances), KIP-480 (sticky partitioner), KIP-848 (consumer
//! groups) and the classic group protocol, KIP-932 (share groups), KIP-966 (eligible leader replicas).

pub mod admin;
mod clock;
mod cluster;
mod config;
mod connection;
mod connector;
mod consumer;
mod coordinator;
mod error;
#[doc(hidden)]
pub mod internal;
mod membership;
mod metadata;
mod producer;
mod record_requests;
pub mod relay;
mod retry;
mod share;

pub use admin::{
    Admin, AlterConfig, AlterConfigKind, BrokerNode, ConfigEntry, ConfigResource,
    DescribedPartition, DescribedTopic, NewPartitions, NewTopic, OffsetSpec, Reassignment,
    TopicListing, TopicResult,
};
pub use cluster::Cluster;
pub use config::{ClientConfig, Notice, Notices, host_and_port};
pub use connection::{
    ApiVersionRange, Connection, Reply, ResponseMemory, failure::ConnectionFailure,
};
pub use connector::Connector;
pub use consumer::{
    Assignor, AutoOffsetReset, CommitResults, ConsumedRecord, Consumer, ConsumerConfig,
    ConsumerEvent, GroupMetadata, GroupProtocol, Isolation, OffsetAndMetadata, PartitionBatches,
    Subscription,
};
pub use error::{Awaited, ClientError, TimedOut, TransactionError, TransactionErrorKind};
pub use metadata::{ClusterMetadata, PartitionMetadata, TopicMetadata};
/// The messages of the protocol, for requests that this crate has no function for.
pub use ottla_protocol as protocol;
pub use ottla_records::{Compression, Decompressor, Header, RecordView, TimestampType};
pub use ottla_security::Secret;
/// SASL mechanisms and credentials, for [`Connector::with_sasl`].
pub use ottla_security::sasl;
/// Key stores and trust stores, for [`Connector::with_tls`].
#[cfg(feature = "tls")]
pub use ottla_tls as tls;
pub use ottla_types::{ErrorCode, LeaderEpoch, Offset, PartitionIndex, TopicPartition, Uuid};
pub use producer::{
    Acks, Delivery, DeliveryRun, FailedRecord, OnFailure, ProduceRecord, Producer, ProducerConfig,
    RecordMetadata, TransactionConfig, partition_for_key,
};
pub use share::{
    AcknowledgeType, Acknowledged, AcknowledgementMode, AcquireMode, OnAcknowledged, ShareConsumer,
    ShareConsumerConfig, ShareRecord, ShareRecords,
};
