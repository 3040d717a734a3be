//! The APIs that this node serves, most of them in a file of their own.
//!
//! The table `apis!` below is the only list of them. ApiVersions answers from it, requests are dispatched by
//! it, and it declares the rights that clients need (see `admission`).

pub(crate) mod acls;
pub(crate) mod add_offsets_to_txn;
pub(crate) mod add_partitions_to_txn;
pub(crate) mod alter_client_quotas;
pub(crate) mod alter_configs;
pub(crate) mod alter_partition;
pub(crate) mod alter_partition_reassignments;
pub(crate) mod alter_replica_log_dirs;
pub(crate) mod alter_user_scram_credentials;
pub(crate) mod api_versions;
pub(crate) mod consumer_groups;
pub(crate) mod create_partitions;
pub(crate) mod create_topics;
pub(crate) mod delegation_tokens;
pub(crate) mod delete_records;
pub(crate) mod delete_topics;
pub(crate) mod describe_client_quotas;
pub(crate) mod describe_cluster;
pub(crate) mod describe_configs;
pub(crate) mod describe_log_dirs;
pub(crate) mod describe_producers;
pub(crate) mod describe_quorum;
pub(crate) mod describe_topic_partitions;
pub(crate) mod describe_transactions;
pub(crate) mod describe_user_scram_credentials;
pub(crate) mod elect_leaders;
pub(crate) mod end_txn;
pub(crate) mod envelope;
pub(crate) mod fetch;
pub(crate) mod find_coordinator;
pub(crate) mod groups;
pub(crate) mod init_producer_id;
pub(crate) mod list_config_resources;
pub(crate) mod list_offsets;
pub(crate) mod list_partition_reassignments;
pub(crate) mod list_transactions;
pub(crate) mod members;
pub(crate) mod metadata;
mod metadata_disk;
pub(crate) mod newer_groups;
pub(crate) mod offset_commit;
pub(crate) mod offset_delete;
pub(crate) mod offset_fetch;
pub(crate) mod offset_for_leader_epoch;
pub(crate) mod produce;
pub(crate) mod raft;
pub(crate) mod sasl;
mod saved_offsets;
pub(crate) mod share_acknowledge;
pub(crate) mod share_fetch;
pub(crate) mod share_groups;
pub(crate) mod share_offsets;
pub(crate) mod share_state;
pub(crate) mod streams_groups;
pub(crate) mod transactions;
pub(crate) mod txn_offset_commit;
pub(crate) mod update_features;
pub(crate) mod voters;
pub(crate) mod write_txn_markers;

use std::ops::RangeInclusive;

use ottla_protocol::{ApiKey, messages};
use ottla_types::effort;
use ottla_wire::Reader;

use crate::{
    admission::{Operation, QuotaClass, Rights},
    request::{Api, Call, Reply, ServedOn},
};

/// Apache Kafka's message for invalid requests without a specific message.
pub(crate) const MALFORMED: &str = "This most likely occurs because of a request being malformed by the client library or the \
     message was sent to an incompatible broker. See the broker logs for more details.";

/// The table of APIs. A row is: key, versions, listeners, rights, quota, request type and handler.
///
/// If a row has `or`, the right on the cluster is checked before the handler runs. The handler then takes an
/// `Admitted` request, and the function after `or` answers clients that lack the right.
macro_rules! apis {
    ($($key:ident $versions:expr, $on:ident, { $($kind:ident: $operation:ident),* }, $quota:ident
        $(, $($request:ident)::+ => $handler:path $(, or $refuse:path)?)?;)*) => {
        static APIS: &[Api] = &[$(Api {
            key: ApiKey::$key,
            versions: $versions,
            on: ServedOn::$on,
            rights: Rights { $($kind: Some(Operation::$operation),)* ..Rights::NONE },
            quota: QuotaClass::$quota,
        }),*];

        /// Decodes the body of a request and calls the handler of its API. If the body cannot be decoded, the
        /// connection is closed, as in Apache Kafka.
        pub(crate) fn dispatch(call: &mut Call<'_>, body: &mut Reader<'_>) -> Reply {
            if !call.admits_body(body) {
                return Reply::Close;
            }
            match call.context.api.key {
                $($(ApiKey::$key => match messages::$($request)::+::decode(body, call.version()) {
                    Ok(_) if !call.context.admits_entries(call.connection, body) => Reply::Close,
                    Ok(request) => {
                        effort::advance(&mut call.now);
                        call_handler!(call, request, $handler $(, $refuse)?)
                    }
                    Err(fault) => {
                        let key = call.context.api.key;
                        call.connection.closing(format_args!("its {key}({}) request cannot be read: {fault}", key.0));
                        Reply::Close
                    }
                },)?)*
                _ => Reply::Close,
            }
        }
    };
}

macro_rules! call_handler {
    ($call:ident, $request:ident, $handler:path) => {
        $handler($call, $request)
    };
    ($call:ident, $request:ident, $handler:path, $refuse:path) => {
        match $call.access().cluster($request) {
            Ok(request) => $handler($call, request),
            Err(request) => $refuse($call, &request),
        }
    };
}

apis! {
    // Produce has no handler here: `handle.rs` passes these requests to `produce::ProduceRequests`.
    PRODUCE 3..=13, Brokers, { topics: Write, transactional_ids: Write }, Produce;
    FETCH 4..=18, All, { topics: Read, cluster: ClusterAction }, Fetch, FetchRequest => fetch::handle;
    LIST_OFFSETS 1..=11, Brokers, { topics: Describe }, Request,
        ListOffsetsRequest => list_offsets::handle;
    METADATA 0..=13, Brokers, { topics: Describe }, Request, MetadataRequest => metadata::handle;
    OFFSET_COMMIT 2..=10, Brokers, { groups: Read, topics: Read }, Request,
        OffsetCommitRequest => offset_commit::handle;
    OFFSET_FETCH 1..=10, Brokers, { groups: Describe, topics: Describe }, Request,
        OffsetFetchRequest => offset_fetch::handle;
    FIND_COORDINATOR 0..=6, Brokers, { groups: Describe, transactional_ids: Describe }, Request,
        FindCoordinatorRequest => find_coordinator::handle;
    JOIN_GROUP 0..=9, Brokers, { groups: Read }, Request, JoinGroupRequest => groups::join;
    HEARTBEAT 0..=4, Brokers, { groups: Read }, Request, HeartbeatRequest => groups::heartbeat;
    LEAVE_GROUP 0..=5, Brokers, { groups: Read }, Request, LeaveGroupRequest => groups::leave;
    SYNC_GROUP 0..=5, Brokers, { groups: Read }, Request, SyncGroupRequest => groups::sync;
    DESCRIBE_GROUPS 0..=6, Brokers, { groups: Describe }, Request,
        DescribeGroupsRequest => groups::describe;
    LIST_GROUPS 0..=5, Brokers, { groups: Describe, or_cluster: Describe }, Request,
        ListGroupsRequest => groups::list;
    SASL_HANDSHAKE 0..=1, All, {}, Request, SaslHandshakeRequest => sasl::handshake;
    API_VERSIONS 0..=5, All, {}, Request, ApiVersionsRequest => api_versions::handle;
    CREATE_TOPICS 2..=7, All, { topics: Create, or_cluster: Create }, ControllerMutation,
        CreateTopicsRequest => create_topics::handle;
    DELETE_TOPICS 1..=6, All, { topics: Delete, cluster: Delete }, ControllerMutation,
        DeleteTopicsRequest => delete_topics::handle;
    DELETE_RECORDS 0..=2, Brokers, { topics: Delete }, Request,
        DeleteRecordsRequest => delete_records::handle;
    INIT_PRODUCER_ID 0..=5, Brokers, { transactional_ids: Write, cluster: IdempotentWrite }, Request,
        InitProducerIdRequest => init_producer_id::handle;
    OFFSET_FOR_LEADER_EPOCH 2..=4, Brokers, { topics: Describe, or_cluster: ClusterAction }, Request,
        OffsetForLeaderEpochRequest => offset_for_leader_epoch::handle;
    ADD_PARTITIONS_TO_TXN 0..=5, Brokers, { transactional_ids: Write, topics: Write }, Request,
        AddPartitionsToTxnRequest => add_partitions_to_txn::handle;
    ADD_OFFSETS_TO_TXN 0..=4, Brokers, { transactional_ids: Write, groups: Read }, Request,
        AddOffsetsToTxnRequest => add_offsets_to_txn::handle;
    END_TXN 0..=5, Brokers, { transactional_ids: Write }, Request, EndTxnRequest => end_txn::handle;
    WRITE_TXN_MARKERS 1..=2, Brokers, { cluster: Alter, or_cluster: ClusterAction }, Request,
        WriteTxnMarkersRequest => write_txn_markers::handle, or write_txn_markers::refuse;
    TXN_OFFSET_COMMIT 0..=6, Brokers, { transactional_ids: Write, groups: Read, topics: Read }, Request,
        TxnOffsetCommitRequest => txn_offset_commit::handle;
    DESCRIBE_ACLS 1..=3, All, { cluster: Describe }, Request,
        DescribeAclsRequest => acls::describe, or acls::refuse_describe;
    CREATE_ACLS 1..=3, All, { cluster: Alter }, Request,
        CreateAclsRequest => acls::create, or acls::refuse_create;
    DELETE_ACLS 1..=3, All, { cluster: Alter }, Request,
        DeleteAclsRequest => acls::delete, or acls::refuse_delete;
    DESCRIBE_CONFIGS 1..=4, All,
        { topics: DescribeConfigs, groups: DescribeConfigs, cluster: DescribeConfigs }, Request,
        DescribeConfigsRequest => describe_configs::handle;
    ALTER_CONFIGS 0..=2, All,
        { topics: AlterConfigs, groups: AlterConfigs, cluster: AlterConfigs }, Request,
        AlterConfigsRequest => alter_configs::handle_legacy;
    ALTER_REPLICA_LOG_DIRS 1..=2, Brokers, { cluster: Alter }, Request,
        AlterReplicaLogDirsRequest => alter_replica_log_dirs::handle, or alter_replica_log_dirs::refuse;
    DESCRIBE_LOG_DIRS 1..=5, Brokers, { cluster: Describe }, Request,
        DescribeLogDirsRequest => describe_log_dirs::handle, or describe_log_dirs::refuse;
    SASL_AUTHENTICATE 0..=2, All, {}, Request, SaslAuthenticateRequest => sasl::authenticate;
    CREATE_PARTITIONS 0..=3, All, { topics: Alter }, ControllerMutation,
        CreatePartitionsRequest => create_partitions::handle;
    CREATE_DELEGATION_TOKEN 1..=3, All, {}, Request, CreateDelegationTokenRequest => delegation_tokens::create;
    RENEW_DELEGATION_TOKEN 1..=2, All, {}, Request, RenewDelegationTokenRequest => delegation_tokens::renew;
    EXPIRE_DELEGATION_TOKEN 1..=2, All, {}, Request, ExpireDelegationTokenRequest => delegation_tokens::expire;
    DESCRIBE_DELEGATION_TOKEN 1..=3, All, {}, Request,
        DescribeDelegationTokenRequest => delegation_tokens::describe;
    DELETE_GROUPS 0..=3, Brokers, { groups: Delete }, Request, DeleteGroupsRequest => groups::delete;
    ELECT_LEADERS 0..=2, All, { cluster: Alter }, Request,
        ElectLeadersRequest => elect_leaders::handle, or elect_leaders::refuse;
    INCREMENTAL_ALTER_CONFIGS 0..=1, All,
        { topics: AlterConfigs, groups: AlterConfigs, cluster: AlterConfigs }, Request,
        IncrementalAlterConfigsRequest => alter_configs::handle_incremental;
    ALTER_PARTITION_REASSIGNMENTS 0..=1, All, { cluster: Alter }, Request,
        AlterPartitionReassignmentsRequest => alter_partition_reassignments::handle,
        or alter_partition_reassignments::refuse;
    LIST_PARTITION_REASSIGNMENTS 0..=0, All, { cluster: Describe }, Request,
        ListPartitionReassignmentsRequest => list_partition_reassignments::handle,
        or list_partition_reassignments::refuse;
    OFFSET_DELETE 0..=0, Brokers, { groups: Delete, topics: Read }, Request,
        OffsetDeleteRequest => offset_delete::handle;
    DESCRIBE_CLIENT_QUOTAS 0..=1, Brokers, { cluster: DescribeConfigs }, Request,
        DescribeClientQuotasRequest => describe_client_quotas::handle, or describe_client_quotas::refuse;
    ALTER_CLIENT_QUOTAS 0..=1, All, { cluster: AlterConfigs }, Request,
        AlterClientQuotasRequest => alter_client_quotas::handle, or alter_client_quotas::refuse;
    DESCRIBE_USER_SCRAM_CREDENTIALS 0..=0, All, { cluster: Describe }, Request,
        DescribeUserScramCredentialsRequest => describe_user_scram_credentials::handle,
        or describe_user_scram_credentials::refuse;
    ALTER_USER_SCRAM_CREDENTIALS 0..=0, All, { cluster: Alter }, Request,
        AlterUserScramCredentialsRequest => alter_user_scram_credentials::handle,
        or alter_user_scram_credentials::refuse;
    DESCRIBE_QUORUM 0..=2, All, { cluster: Describe }, Request,
        DescribeQuorumRequest => describe_quorum::handle, or describe_quorum::refuse;
    DESCRIBE_CLUSTER 0..=2, All, {}, Request, DescribeClusterRequest => describe_cluster::handle;
    DESCRIBE_PRODUCERS 0..=0, Brokers, { topics: Read }, Request,
        DescribeProducersRequest => describe_producers::handle;
    DESCRIBE_TRANSACTIONS 0..=0, Brokers, { transactional_ids: Describe, topics: Describe }, Request,
        DescribeTransactionsRequest => describe_transactions::handle;
    LIST_TRANSACTIONS 0..=2, Brokers, { transactional_ids: Describe }, Request,
        ListTransactionsRequest => list_transactions::handle;
    CONSUMER_GROUP_HEARTBEAT 0..=1, Brokers, { groups: Read, topics: Describe }, Request,
        ConsumerGroupHeartbeatRequest => consumer_groups::heartbeat;
    CONSUMER_GROUP_DESCRIBE 0..=1, Brokers, { groups: Describe, topics: Describe }, Request,
        ConsumerGroupDescribeRequest => consumer_groups::describe;
    SHARE_GROUP_HEARTBEAT 1..=1, Brokers, { groups: Read, topics: Describe }, Request,
        ShareGroupHeartbeatRequest => share_groups::heartbeat;
    SHARE_GROUP_DESCRIBE 1..=1, Brokers, { groups: Describe, topics: Describe }, Request,
        ShareGroupDescribeRequest => share_groups::describe;
    DESCRIBE_SHARE_GROUP_OFFSETS 0..=1, Brokers, { groups: Describe, topics: Describe }, Request,
        DescribeShareGroupOffsetsRequest => share_offsets::describe;
    ALTER_SHARE_GROUP_OFFSETS 0..=0, Brokers, { groups: Read, topics: Read }, Request,
        AlterShareGroupOffsetsRequest => share_offsets::alter;
    DELETE_SHARE_GROUP_OFFSETS 0..=0, Brokers, { groups: Delete, topics: Read }, Request,
        DeleteShareGroupOffsetsRequest => share_offsets::delete;
    SHARE_FETCH 1..=2, Brokers, { groups: Read, topics: Read }, Fetch, ShareFetchRequest => share_fetch::handle;
    SHARE_ACKNOWLEDGE 1..=2, Brokers, { groups: Read, topics: Read }, Request,
        ShareAcknowledgeRequest => share_acknowledge::handle;
    INITIALIZE_SHARE_GROUP_STATE 0..=0, Brokers, { cluster: ClusterAction }, Request,
        InitializeShareGroupStateRequest => share_state::initialize, or share_state::refuse_initialize;
    READ_SHARE_GROUP_STATE 0..=0, Brokers, { cluster: ClusterAction }, Request,
        ReadShareGroupStateRequest => share_state::read, or share_state::refuse_read;
    WRITE_SHARE_GROUP_STATE 0..=1, Brokers, { cluster: ClusterAction }, Request,
        WriteShareGroupStateRequest => share_state::write, or share_state::refuse_write;
    DELETE_SHARE_GROUP_STATE 0..=0, Brokers, { cluster: ClusterAction }, Request,
        DeleteShareGroupStateRequest => share_state::delete, or share_state::refuse_delete;
    READ_SHARE_GROUP_STATE_SUMMARY 0..=1, Brokers, { cluster: ClusterAction }, Request,
        ReadShareGroupStateSummaryRequest => share_state::summarize, or share_state::refuse_summarize;
    STREAMS_GROUP_HEARTBEAT 0..=1, Brokers, { groups: Read, topics: Describe }, Request,
        // Version 1 has the fields of version 0.
        StreamsGroupHeartbeatRequest => streams_groups::heartbeat;
    STREAMS_GROUP_DESCRIBE 0..=1, Brokers, { groups: Describe, topics: Describe }, Request,
        StreamsGroupDescribeRequest => streams_groups::describe;
    STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE 0..=0, Brokers, { groups: Read }, Request,
        StreamsGroupTopologyDescriptionUpdateRequest => streams_groups::update_description;
    LIST_CONFIG_RESOURCES 0..=1, Brokers, { cluster: DescribeConfigs }, Request,
        ListConfigResourcesRequest => list_config_resources::handle, or list_config_resources::refuse;
    DESCRIBE_TOPIC_PARTITIONS 0..=0, Brokers, { topics: Describe }, Request,
        DescribeTopicPartitionsRequest => describe_topic_partitions::handle;
    VOTE 0..=2, Controllers, { cluster: ClusterAction }, Request,
        VoteRequest => raft::vote, or raft::refuse_vote;
    BEGIN_QUORUM_EPOCH 0..=1, Controllers, { cluster: ClusterAction }, Request,
        BeginQuorumEpochRequest => raft::begin, or raft::refuse_begin;
    END_QUORUM_EPOCH 0..=1, Controllers, { cluster: ClusterAction }, Request,
        EndQuorumEpochRequest => raft::end, or raft::refuse_end;
    FETCH_SNAPSHOT 0..=1, Controllers, { cluster: ClusterAction }, Request,
        FetchSnapshotRequest => raft::fetch_snapshot, or raft::refuse_fetch_snapshot;
    ALTER_PARTITION 2..=3, Controllers, { cluster: ClusterAction }, Request,
        AlterPartitionRequest => alter_partition::handle, or alter_partition::refuse;
    ENVELOPE 0..=0, Controllers, { cluster: ClusterAction }, Request,
        EnvelopeRequest => envelope::handle, or envelope::refuse;
    BROKER_REGISTRATION 0..=4, Controllers, { cluster: ClusterAction }, Request,
        BrokerRegistrationRequest => members::register_broker, or members::refuse_register_broker;
    BROKER_HEARTBEAT 0..=2, Controllers, { cluster: ClusterAction }, Request,
        BrokerHeartbeatRequest => members::heartbeat, or members::refuse_heartbeat;
    ALLOCATE_PRODUCER_IDS 0..=0, Controllers, { cluster: ClusterAction }, Request,
        AllocateProducerIdsRequest => members::allocate_producer_ids,
        or members::refuse_allocate_producer_ids;
    CONTROLLER_REGISTRATION 0..=0, Controllers, { cluster: ClusterAction }, Request,
        ControllerRegistrationRequest => members::register_controller,
        or members::refuse_register_controller;
    ASSIGN_REPLICAS_TO_DIRS 0..=0, Controllers, { cluster: ClusterAction }, Request,
        AssignReplicasToDirsRequest => members::assign_directories,
        or members::refuse_assign_directories;
    UPDATE_FEATURES 0..=2, All, { cluster: Alter }, Request,
        UpdateFeaturesRequest => update_features::handle, or update_features::refuse;
    UNREGISTER_BROKER 0..=0, All, { cluster: Alter }, Request,
        UnregisterBrokerRequest => members::unregister_broker, or members::refuse_unregister_broker;
    UNREGISTER_CONTROLLER 0..=0, All, { cluster: Alter }, Request,
        UnregisterControllerRequest => members::unregister_controller,
        or members::refuse_unregister_controller;
    ADD_RAFT_VOTER 0..=1, All, { cluster: Alter }, Request,
        AddRaftVoterRequest => voters::add, or voters::refuse_add;
    REMOVE_RAFT_VOTER 0..=0, All, { cluster: Alter }, Request,
        RemoveRaftVoterRequest => voters::remove, or voters::refuse_remove;
    UPDATE_RAFT_VOTER 0..=0, Controllers, { cluster: ClusterAction }, Request,
        UpdateRaftVoterRequest => voters::update, or voters::refuse_update;
}

/// First advertised version of Produce. As in Apache Kafka, it is lower than the first served one: for
/// librdkafka before 2.11, a minimum above 0 means that the broker does not support idempotent producers.
const PRODUCE_ADVERTISED_MIN: i16 = 0;

/// The APIs and versions that ApiVersions advertises on a listener.
pub(crate) fn served(controller: bool) -> impl Iterator<Item = (ApiKey, RangeInclusive<i16>)> {
    APIS.iter()
        .filter(move |api| api.is_on(controller))
        .map(|api| {
            if api.key == ApiKey::PRODUCE {
                (api.key, PRODUCE_ADVERTISED_MIN..=*api.versions.end())
            } else {
                (api.key, api.versions.clone())
            }
        })
}

/// The row of an API, if the listener serves it.
pub(crate) fn row(key: ApiKey, controller: bool) -> Option<&'static Api> {
    APIS.iter()
        .find(|api| api.key == key && api.is_on(controller))
}
