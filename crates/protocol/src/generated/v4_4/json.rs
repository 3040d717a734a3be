// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

use super::*;

crate::json::structs! {
    api_versions_request ApiVersionsRequest<'a> unknown_tags {
        client_software_name "clientSoftwareName" 3..=i16::MAX, field;
        client_software_version "clientSoftwareVersion" 3..=i16::MAX, field;
        cluster_id "clusterId" 5..=i16::MAX, field;
        node_id "nodeId" 5..=i16::MAX, field;
    }
    api_versions_response ApiVersionsResponse<'a> unknown_tags {
        error_code "errorCode" 0..=i16::MAX, field;
        api_keys "apiKeys" 0..=i16::MAX, field;
        throttle_time_ms "throttleTimeMs" 1..=i16::MAX, field;
        supported_features "supportedFeatures" 3..=i16::MAX, tagged;
        finalized_features_epoch "finalizedFeaturesEpoch" 3..=i16::MAX, tagged;
        finalized_features "finalizedFeatures" 3..=i16::MAX, tagged;
        zk_migration_ready "zkMigrationReady" 3..=i16::MAX, tagged;
    }
    api_versions_response ApiVersion<'a> unknown_tags {
        api_key "apiKey" 0..=i16::MAX, field;
        min_version "minVersion" 0..=i16::MAX, field;
        max_version "maxVersion" 0..=i16::MAX, field;
    }
    api_versions_response SupportedFeatureKey<'a> unknown_tags {
        name "name" 3..=i16::MAX, field;
        min_version "minVersion" 3..=i16::MAX, field;
        max_version "maxVersion" 3..=i16::MAX, field;
    }
    api_versions_response FinalizedFeatureKey<'a> unknown_tags {
        name "name" 3..=i16::MAX, field;
        max_version_level "maxVersionLevel" 3..=i16::MAX, field;
        min_version_level "minVersionLevel" 3..=i16::MAX, field;
    }
    delete_groups_request DeleteGroupsRequest<'a> unknown_tags {
        groups_names "groupsNames" 0..=i16::MAX, field;
    }
    delete_groups_response DeleteGroupsResponse<'a> unknown_tags {
        throttle_time_ms "throttleTimeMs" 0..=i16::MAX, field;
        results "results" 0..=i16::MAX, field;
    }
    delete_groups_response DeletableGroupResult<'a> unknown_tags {
        group_id "groupId" 0..=i16::MAX, field;
        error_code "errorCode" 0..=i16::MAX, field;
        error_message "errorMessage" 3..=i16::MAX, field;
    }
    streams_group_describe_request StreamsGroupDescribeRequest<'a> unknown_tags {
        group_ids "groupIds" 0..=i16::MAX, field;
        include_authorized_operations "includeAuthorizedOperations" 0..=i16::MAX, field;
        include_topology_description "includeTopologyDescription" 1..=i16::MAX, field;
    }
    streams_group_describe_response StreamsGroupDescribeResponse<'a> unknown_tags {
        throttle_time_ms "throttleTimeMs" 0..=i16::MAX, field;
        groups "groups" 0..=i16::MAX, field;
    }
    streams_group_describe_response DescribedGroup<'a> unknown_tags {
        error_code "errorCode" 0..=i16::MAX, field;
        error_message "errorMessage" 0..=i16::MAX, field;
        group_id "groupId" 0..=i16::MAX, field;
        group_state "groupState" 0..=i16::MAX, field;
        group_epoch "groupEpoch" 0..=i16::MAX, field;
        assignment_epoch "assignmentEpoch" 0..=i16::MAX, field;
        topology "topology" 0..=i16::MAX, field;
        members "members" 0..=i16::MAX, field;
        authorized_operations "authorizedOperations" 0..=i16::MAX, field;
        topology_description "topologyDescription" 1..=i16::MAX, field;
        topology_description_status "topologyDescriptionStatus" 1..=i16::MAX, field;
        assignor_name "assignorName" 1..=i16::MAX, field;
    }
    streams_group_describe_response Topology<'a> unknown_tags {
        epoch "epoch" 0..=i16::MAX, field;
        subtopologies "subtopologies" 0..=i16::MAX, field;
    }
    streams_group_describe_response Subtopology<'a> unknown_tags {
        subtopology_id "subtopologyId" 0..=i16::MAX, field;
        source_topics "sourceTopics" 0..=i16::MAX, field;
        repartition_sink_topics "repartitionSinkTopics" 0..=i16::MAX, field;
        state_changelog_topics "stateChangelogTopics" 0..=i16::MAX, field;
        repartition_source_topics "repartitionSourceTopics" 0..=i16::MAX, field;
    }
    streams_group_describe_response Member<'a> unknown_tags {
        member_id "memberId" 0..=i16::MAX, field;
        member_epoch "memberEpoch" 0..=i16::MAX, field;
        instance_id "instanceId" 0..=i16::MAX, field;
        rack_id "rackId" 0..=i16::MAX, field;
        client_id "clientId" 0..=i16::MAX, field;
        client_host "clientHost" 0..=i16::MAX, field;
        topology_epoch "topologyEpoch" 0..=i16::MAX, field;
        process_id "processId" 0..=i16::MAX, field;
        user_endpoint "userEndpoint" 0..=i16::MAX, field;
        client_tags "clientTags" 0..=i16::MAX, field;
        task_offsets "taskOffsets" 0..=i16::MAX, field;
        task_end_offsets "taskEndOffsets" 0..=i16::MAX, field;
        assignment "assignment" 0..=i16::MAX, field;
        target_assignment "targetAssignment" 0..=i16::MAX, field;
        is_classic "isClassic" 0..=i16::MAX, field;
    }
    streams_group_describe_response Endpoint<'a> unknown_tags {
        host "host" 0..=i16::MAX, field;
        port "port" 0..=i16::MAX, field;
    }
    streams_group_describe_response TaskOffset<'a> unknown_tags {
        subtopology_id "subtopologyId" 0..=i16::MAX, field;
        partition "partition" 0..=i16::MAX, field;
        offset "offset" 0..=i16::MAX, field;
    }
    streams_group_describe_response Assignment<'a> unknown_tags {
        active_tasks "activeTasks" 0..=i16::MAX, field;
        standby_tasks "standbyTasks" 0..=i16::MAX, field;
        warmup_tasks "warmupTasks" 0..=i16::MAX, field;
    }
    streams_group_describe_response TaskIds<'a> unknown_tags {
        subtopology_id "subtopologyId" 0..=i16::MAX, field;
        partitions "partitions" 0..=i16::MAX, field;
    }
    streams_group_describe_response KeyValue<'a> unknown_tags {
        key "key" 0..=i16::MAX, field;
        value "value" 0..=i16::MAX, field;
    }
    streams_group_describe_response TopicInfo<'a> unknown_tags {
        name "name" 0..=i16::MAX, field;
        partitions "partitions" 0..=i16::MAX, field;
        replication_factor "replicationFactor" 0..=i16::MAX, field;
        topic_configs "topicConfigs" 0..=i16::MAX, field;
    }
    streams_group_describe_response TopologyDescription<'a> unknown_tags {
        subtopologies "subtopologies" 1..=i16::MAX, field;
        global_stores "globalStores" 1..=i16::MAX, field;
    }
    streams_group_describe_response TopologyDescriptionSubtopology<'a> unknown_tags {
        subtopology_id "subtopologyId" 1..=i16::MAX, field;
        nodes "nodes" 1..=i16::MAX, field;
    }
    streams_group_describe_response TopologyDescriptionNode<'a> unknown_tags {
        name "name" 1..=i16::MAX, field;
        node_type "nodeType" 1..=i16::MAX, field;
        source_topics "sourceTopics" 1..=i16::MAX, field;
        sink_topic "sinkTopic" 1..=i16::MAX, field;
        stores "stores" 1..=i16::MAX, field;
        successors "successors" 1..=i16::MAX, field;
    }
    streams_group_describe_response TopologyDescriptionGlobalStore<'a> unknown_tags {
        source "source" 1..=i16::MAX, field;
        processor "processor" 1..=i16::MAX, field;
    }
    streams_group_heartbeat_request StreamsGroupHeartbeatRequest<'a> unknown_tags {
        group_id "groupId" 0..=i16::MAX, field;
        member_id "memberId" 0..=i16::MAX, field;
        member_epoch "memberEpoch" 0..=i16::MAX, field;
        endpoint_information_epoch "endpointInformationEpoch" 0..=i16::MAX, field;
        instance_id "instanceId" 0..=i16::MAX, field;
        rack_id "rackId" 0..=i16::MAX, field;
        rebalance_timeout_ms "rebalanceTimeoutMs" 0..=i16::MAX, field;
        topology "topology" 0..=i16::MAX, field;
        active_tasks "activeTasks" 0..=i16::MAX, field;
        standby_tasks "standbyTasks" 0..=i16::MAX, field;
        warmup_tasks "warmupTasks" 0..=i16::MAX, field;
        process_id "processId" 0..=i16::MAX, field;
        user_endpoint "userEndpoint" 0..=i16::MAX, field;
        client_tags "clientTags" 0..=i16::MAX, field;
        task_offsets "taskOffsets" 0..=i16::MAX, field;
        task_end_offsets "taskEndOffsets" 0..=i16::MAX, field;
        shutdown_application "shutdownApplication" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_request Topology<'a> unknown_tags {
        epoch "epoch" 0..=i16::MAX, field;
        subtopologies "subtopologies" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_request Subtopology<'a> unknown_tags {
        subtopology_id "subtopologyId" 0..=i16::MAX, field;
        source_topics "sourceTopics" 0..=i16::MAX, field;
        source_topic_regex "sourceTopicRegex" 0..=i16::MAX, field;
        state_changelog_topics "stateChangelogTopics" 0..=i16::MAX, field;
        repartition_sink_topics "repartitionSinkTopics" 0..=i16::MAX, field;
        repartition_source_topics "repartitionSourceTopics" 0..=i16::MAX, field;
        copartition_groups "copartitionGroups" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_request CopartitionGroup<'a> unknown_tags {
        source_topics "sourceTopics" 0..=i16::MAX, field;
        source_topic_regex "sourceTopicRegex" 0..=i16::MAX, field;
        repartition_source_topics "repartitionSourceTopics" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_request KeyValue<'a> unknown_tags {
        key "key" 0..=i16::MAX, field;
        value "value" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_request TopicInfo<'a> unknown_tags {
        name "name" 0..=i16::MAX, field;
        partitions "partitions" 0..=i16::MAX, field;
        replication_factor "replicationFactor" 0..=i16::MAX, field;
        topic_configs "topicConfigs" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_request Endpoint<'a> unknown_tags {
        host "host" 0..=i16::MAX, field;
        port "port" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_request TaskOffset<'a> unknown_tags {
        subtopology_id "subtopologyId" 0..=i16::MAX, field;
        partition "partition" 0..=i16::MAX, field;
        offset "offset" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_request TaskIds<'a> unknown_tags {
        subtopology_id "subtopologyId" 0..=i16::MAX, field;
        partitions "partitions" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_response StreamsGroupHeartbeatResponse<'a> unknown_tags {
        throttle_time_ms "throttleTimeMs" 0..=i16::MAX, field;
        error_code "errorCode" 0..=i16::MAX, field;
        error_message "errorMessage" 0..=i16::MAX, field;
        member_id "memberId" 0..=i16::MAX, field;
        member_epoch "memberEpoch" 0..=i16::MAX, field;
        heartbeat_interval_ms "heartbeatIntervalMs" 0..=i16::MAX, field;
        acceptable_recovery_lag_legacy "acceptableRecoveryLagLegacy" 0..=0, field;
        task_offset_interval_ms "taskOffsetIntervalMs" 0..=i16::MAX, field;
        acceptable_recovery_lag "acceptableRecoveryLag" 1..=i16::MAX, field;
        status "status" 0..=i16::MAX, field;
        active_tasks "activeTasks" 0..=i16::MAX, field;
        standby_tasks "standbyTasks" 0..=i16::MAX, field;
        warmup_tasks "warmupTasks" 0..=i16::MAX, field;
        topology_description_required "topologyDescriptionRequired" 1..=i16::MAX, field;
        endpoint_information_epoch "endpointInformationEpoch" 0..=i16::MAX, field;
        partitions_by_user_endpoint "partitionsByUserEndpoint" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_response EndpointToPartitions<'a> unknown_tags {
        user_endpoint "userEndpoint" 0..=i16::MAX, field;
        active_partitions "activePartitions" 0..=i16::MAX, field;
        standby_partitions "standbyPartitions" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_response Status<'a> unknown_tags {
        status_code "statusCode" 0..=i16::MAX, field;
        status_detail "statusDetail" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_response TopicPartition<'a> unknown_tags {
        topic "topic" 0..=i16::MAX, field;
        partitions "partitions" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_response TaskIds<'a> unknown_tags {
        subtopology_id "subtopologyId" 0..=i16::MAX, field;
        partitions "partitions" 0..=i16::MAX, field;
    }
    streams_group_heartbeat_response Endpoint<'a> unknown_tags {
        host "host" 0..=i16::MAX, field;
        port "port" 0..=i16::MAX, field;
    }
    streams_group_metadata_value StreamsGroupMetadataValue<'a> unknown_tags {
        epoch "epoch" 0..=i16::MAX, field;
        metadata_hash "metadataHash" 0..=i16::MAX, field;
        validated_topology_epoch "validatedTopologyEpoch" 0..=i16::MAX, tagged;
        last_assignment_configs "lastAssignmentConfigs" 0..=i16::MAX, tagged;
        stored_description_topology_epoch "storedDescriptionTopologyEpoch" 0..=i16::MAX, tagged;
        failed_description_topology_epoch "failedDescriptionTopologyEpoch" 0..=i16::MAX, tagged;
    }
    streams_group_metadata_value LastAssignmentConfig<'a> unknown_tags {
        key "key" 0..=i16::MAX, field;
        value "value" 0..=i16::MAX, field;
    }
    streams_group_topology_description_update_request StreamsGroupTopologyDescriptionUpdateRequest<'a> unknown_tags {
        group_id "groupId" 0..=i16::MAX, field;
        member_id "memberId" 0..=i16::MAX, field;
        topology_epoch "topologyEpoch" 0..=i16::MAX, field;
        topology_description "topologyDescription" 0..=i16::MAX, field;
    }
    streams_group_topology_description_update_request TopologyDescription<'a> unknown_tags {
        subtopologies "subtopologies" 0..=i16::MAX, field;
        global_stores "globalStores" 0..=i16::MAX, field;
    }
    streams_group_topology_description_update_request TopologyDescriptionSubtopology<'a> unknown_tags {
        subtopology_id "subtopologyId" 0..=i16::MAX, field;
        nodes "nodes" 0..=i16::MAX, field;
    }
    streams_group_topology_description_update_request TopologyDescriptionNode<'a> unknown_tags {
        name "name" 0..=i16::MAX, field;
        node_type "nodeType" 0..=i16::MAX, field;
        source_topics "sourceTopics" 0..=i16::MAX, field;
        sink_topic "sinkTopic" 0..=i16::MAX, field;
        stores "stores" 0..=i16::MAX, field;
        successors "successors" 0..=i16::MAX, field;
    }
    streams_group_topology_description_update_request TopologyDescriptionGlobalStore<'a> unknown_tags {
        source "source" 0..=i16::MAX, field;
        processor "processor" 0..=i16::MAX, field;
    }
    streams_group_topology_description_update_response StreamsGroupTopologyDescriptionUpdateResponse<'a> unknown_tags {
        throttle_time_ms "throttleTimeMs" 0..=i16::MAX, field;
        error_code "errorCode" 0..=i16::MAX, field;
        error_message "errorMessage" 0..=i16::MAX, field;
    }
    txn_offset_commit_request TxnOffsetCommitRequest<'a> unknown_tags {
        transactional_id "transactionalId" 0..=i16::MAX, field;
        group_id "groupId" 0..=i16::MAX, field;
        producer_id "producerId" 0..=i16::MAX, field;
        producer_epoch "producerEpoch" 0..=i16::MAX, field;
        generation_id_or_member_epoch "generationIdOrMemberEpoch" 3..=i16::MAX, field;
        member_id "memberId" 3..=i16::MAX, field;
        group_instance_id "groupInstanceId" 3..=i16::MAX, field;
        topics "topics" 0..=i16::MAX, field;
    }
    txn_offset_commit_request TxnOffsetCommitRequestTopic<'a> unknown_tags {
        name "name" 0..=5, field;
        topic_id "topicId" 6..=i16::MAX, field;
        partitions "partitions" 0..=i16::MAX, field;
    }
    txn_offset_commit_request TxnOffsetCommitRequestPartition<'a> unknown_tags {
        partition_index "partitionIndex" 0..=i16::MAX, field;
        committed_offset "committedOffset" 0..=i16::MAX, field;
        committed_leader_epoch "committedLeaderEpoch" 2..=i16::MAX, field;
        committed_metadata "committedMetadata" 0..=i16::MAX, field;
    }
    txn_offset_commit_response TxnOffsetCommitResponse<'a> unknown_tags {
        throttle_time_ms "throttleTimeMs" 0..=i16::MAX, field;
        topics "topics" 0..=i16::MAX, field;
    }
    txn_offset_commit_response TxnOffsetCommitResponseTopic<'a> unknown_tags {
        name "name" 0..=5, field;
        topic_id "topicId" 6..=i16::MAX, field;
        partitions "partitions" 0..=i16::MAX, field;
    }
    txn_offset_commit_response TxnOffsetCommitResponsePartition<'a> unknown_tags {
        partition_index "partitionIndex" 0..=i16::MAX, field;
        error_code "errorCode" 0..=i16::MAX, field;
    }
    unregister_controller_record UnregisterControllerRecord<'a> unknown_tags {
        controller_id "controllerId" 0..=i16::MAX, field;
    }
    unregister_controller_request UnregisterControllerRequest<'a> unknown_tags {
        controller_id "controllerId" 0..=i16::MAX, field;
    }
    unregister_controller_response UnregisterControllerResponse<'a> unknown_tags {
        throttle_time_ms "throttleTimeMs" 0..=i16::MAX, field;
        error_code "errorCode" 0..=i16::MAX, field;
        error_message "errorMessage" 0..=i16::MAX, field;
    }
}
