//! The table of Kafka's error codes.

use std::fmt;

/// An error code of a Kafka response. [`NONE`](Self::NONE) (0) means success.
///
/// Codes that are not in the table, such as those of a newer broker, are valid values too.
///
/// ```
/// use ottla_types::ErrorCode;
///
/// let code = ErrorCode(3);
/// assert_eq!(code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
/// assert!(code.is_retriable());
/// assert_eq!(ErrorCode(12_345).name(), "UNKNOWN_ERROR_CODE");
///
/// let error: Box<dyn std::error::Error> = code.into();
/// assert_eq!(error.to_string(), "UNKNOWN_TOPIC_OR_PARTITION");
/// ```
///
/// Spec: the error table of the Kafka protocol guide, Apache Kafka 4.3.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct ErrorCode(pub i16);

/// One row of the table.
struct Entry {
    name: &'static str,
    exception: &'static str,
    retriable: bool,
    refresh_metadata: bool,
}

macro_rules! error_codes {
    ($($name:ident = $code:literal $exception:ident $($flag:ident)*;)*) => {
        #[allow(missing_docs, reason = "the names are the protocol's own")]
        impl ErrorCode {
            $(pub const $name: Self = Self($code);)*

            /// Every code of the table, in its order.
            pub const ALL: &'static [Self] = &[$(Self::$name),*];

            fn entry(self) -> Option<Entry> {
                match self.0 {
                    $($code => Some(Entry {
                        name: stringify!($name),
                        exception: stringify!($exception),
                        retriable: is_set(&[$(stringify!($flag)),*], "retriable"),
                        refresh_metadata: is_set(&[$(stringify!($flag)),*], "refresh"),
                    }),)*
                    _ => None,
                }
            }
        }
    };
}

fn is_set(flags: &[&str], flag: &str) -> bool {
    flags.contains(&flag)
}

impl ErrorCode {
    /// Kafka's name for the code, or `UNKNOWN_ERROR_CODE` if the code is not in the table.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.entry()
            .map_or("UNKNOWN_ERROR_CODE", |entry| entry.name)
    }

    /// Name, without its package, of the exception class that Apache's clients raise for this code.
    #[must_use]
    pub fn exception(self) -> &'static str {
        self.entry()
            .map_or("UnknownServerException", |entry| entry.exception)
    }

    /// Whether the same request may succeed when it is sent again.
    #[must_use]
    pub fn is_retriable(self) -> bool {
        self.entry().is_some_and(|entry| entry.retriable)
    }

    /// Whether a client should refresh its metadata before it sends the request again.
    #[must_use]
    pub fn needs_metadata_refresh(self) -> bool {
        self.entry().is_some_and(|entry| entry.refresh_metadata)
    }

    /// Whether this is [`NONE`](Self::NONE), the code of success.
    #[must_use]
    pub const fn is_none(self) -> bool {
        self.0 == 0
    }

    /// The code that a coordinator returns to its client after an append to the coordinator's own
    /// partition has failed with this code. Codes about that partition would mean nothing to the
    /// client.
    #[must_use]
    pub const fn to_coordinator_error(self) -> Self {
        match self {
            Self::UNKNOWN_TOPIC_OR_PARTITION
            | Self::NOT_ENOUGH_REPLICAS
            | Self::REQUEST_TIMED_OUT => Self::COORDINATOR_NOT_AVAILABLE,
            Self::NOT_LEADER_OR_FOLLOWER | Self::KAFKA_STORAGE_ERROR => Self::NOT_COORDINATOR,
            Self::MESSAGE_TOO_LARGE | Self::RECORD_LIST_TOO_LARGE | Self::INVALID_FETCH_SIZE => {
                Self::UNKNOWN_SERVER_ERROR
            }
            other => other,
        }
    }
}

impl fmt::Display for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A code can be returned with `?` as a `Box<dyn Error>`. Check [`is_none`](ErrorCode::is_none) first.
impl std::error::Error for ErrorCode {}

impl fmt::Debug for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}({})", self.name(), self.0)
    }
}

error_codes! {
    NONE = 0 None;
    UNKNOWN_SERVER_ERROR = -1 UnknownServerException;
    OFFSET_OUT_OF_RANGE = 1 OffsetOutOfRangeException;
    CORRUPT_MESSAGE = 2 CorruptRecordException retriable;
    UNKNOWN_TOPIC_OR_PARTITION = 3 UnknownTopicOrPartitionException retriable refresh;
    INVALID_FETCH_SIZE = 4 InvalidFetchSizeException;
    LEADER_NOT_AVAILABLE = 5 LeaderNotAvailableException retriable refresh;
    NOT_LEADER_OR_FOLLOWER = 6 NotLeaderOrFollowerException retriable refresh;
    REQUEST_TIMED_OUT = 7 TimeoutException retriable;
    BROKER_NOT_AVAILABLE = 8 BrokerNotAvailableException;
    REPLICA_NOT_AVAILABLE = 9 ReplicaNotAvailableException retriable refresh;
    MESSAGE_TOO_LARGE = 10 RecordTooLargeException;
    STALE_CONTROLLER_EPOCH = 11 ControllerMovedException;
    OFFSET_METADATA_TOO_LARGE = 12 OffsetMetadataTooLarge;
    NETWORK_EXCEPTION = 13 NetworkException retriable refresh;
    COORDINATOR_LOAD_IN_PROGRESS = 14 CoordinatorLoadInProgressException retriable;
    COORDINATOR_NOT_AVAILABLE = 15 CoordinatorNotAvailableException retriable;
    NOT_COORDINATOR = 16 NotCoordinatorException retriable;
    INVALID_TOPIC_EXCEPTION = 17 InvalidTopicException;
    RECORD_LIST_TOO_LARGE = 18 RecordBatchTooLargeException;
    NOT_ENOUGH_REPLICAS = 19 NotEnoughReplicasException retriable;
    NOT_ENOUGH_REPLICAS_AFTER_APPEND = 20 NotEnoughReplicasAfterAppendException retriable;
    INVALID_REQUIRED_ACKS = 21 InvalidRequiredAcksException;
    ILLEGAL_GENERATION = 22 IllegalGenerationException;
    INCONSISTENT_GROUP_PROTOCOL = 23 InconsistentGroupProtocolException;
    INVALID_GROUP_ID = 24 InvalidGroupIdException;
    UNKNOWN_MEMBER_ID = 25 UnknownMemberIdException;
    INVALID_SESSION_TIMEOUT = 26 InvalidSessionTimeoutException;
    REBALANCE_IN_PROGRESS = 27 RebalanceInProgressException;
    INVALID_COMMIT_OFFSET_SIZE = 28 InvalidCommitOffsetSizeException;
    TOPIC_AUTHORIZATION_FAILED = 29 TopicAuthorizationException;
    GROUP_AUTHORIZATION_FAILED = 30 GroupAuthorizationException;
    CLUSTER_AUTHORIZATION_FAILED = 31 ClusterAuthorizationException;
    INVALID_TIMESTAMP = 32 InvalidTimestampException;
    UNSUPPORTED_SASL_MECHANISM = 33 UnsupportedSaslMechanismException;
    ILLEGAL_SASL_STATE = 34 IllegalSaslStateException;
    UNSUPPORTED_VERSION = 35 UnsupportedVersionException;
    TOPIC_ALREADY_EXISTS = 36 TopicExistsException;
    INVALID_PARTITIONS = 37 InvalidPartitionsException;
    INVALID_REPLICATION_FACTOR = 38 InvalidReplicationFactorException;
    INVALID_REPLICA_ASSIGNMENT = 39 InvalidReplicaAssignmentException;
    INVALID_CONFIG = 40 InvalidConfigurationException;
    NOT_CONTROLLER = 41 NotControllerException retriable;
    INVALID_REQUEST = 42 InvalidRequestException;
    UNSUPPORTED_FOR_MESSAGE_FORMAT = 43 UnsupportedForMessageFormatException;
    POLICY_VIOLATION = 44 PolicyViolationException;
    OUT_OF_ORDER_SEQUENCE_NUMBER = 45 OutOfOrderSequenceException;
    DUPLICATE_SEQUENCE_NUMBER = 46 DuplicateSequenceException;
    INVALID_PRODUCER_EPOCH = 47 InvalidProducerEpochException;
    INVALID_TXN_STATE = 48 InvalidTxnStateException;
    INVALID_PRODUCER_ID_MAPPING = 49 InvalidPidMappingException;
    INVALID_TRANSACTION_TIMEOUT = 50 InvalidTxnTimeoutException;
    CONCURRENT_TRANSACTIONS = 51 ConcurrentTransactionsException retriable;
    TRANSACTION_COORDINATOR_FENCED = 52 TransactionCoordinatorFencedException;
    TRANSACTIONAL_ID_AUTHORIZATION_FAILED = 53 TransactionalIdAuthorizationException;
    SECURITY_DISABLED = 54 SecurityDisabledException;
    OPERATION_NOT_ATTEMPTED = 55 OperationNotAttemptedException;
    KAFKA_STORAGE_ERROR = 56 KafkaStorageException retriable refresh;
    LOG_DIR_NOT_FOUND = 57 LogDirNotFoundException;
    SASL_AUTHENTICATION_FAILED = 58 SaslAuthenticationException;
    UNKNOWN_PRODUCER_ID = 59 UnknownProducerIdException;
    REASSIGNMENT_IN_PROGRESS = 60 ReassignmentInProgressException;
    DELEGATION_TOKEN_AUTH_DISABLED = 61 DelegationTokenDisabledException;
    DELEGATION_TOKEN_NOT_FOUND = 62 DelegationTokenNotFoundException;
    DELEGATION_TOKEN_OWNER_MISMATCH = 63 DelegationTokenOwnerMismatchException;
    DELEGATION_TOKEN_REQUEST_NOT_ALLOWED = 64 UnsupportedByAuthenticationException;
    DELEGATION_TOKEN_AUTHORIZATION_FAILED = 65 DelegationTokenAuthorizationException;
    DELEGATION_TOKEN_EXPIRED = 66 DelegationTokenExpiredException;
    INVALID_PRINCIPAL_TYPE = 67 InvalidPrincipalTypeException;
    NON_EMPTY_GROUP = 68 GroupNotEmptyException;
    GROUP_ID_NOT_FOUND = 69 GroupIdNotFoundException;
    FETCH_SESSION_ID_NOT_FOUND = 70 FetchSessionIdNotFoundException retriable;
    INVALID_FETCH_SESSION_EPOCH = 71 InvalidFetchSessionEpochException retriable;
    LISTENER_NOT_FOUND = 72 ListenerNotFoundException retriable refresh;
    TOPIC_DELETION_DISABLED = 73 TopicDeletionDisabledException;
    FENCED_LEADER_EPOCH = 74 FencedLeaderEpochException retriable refresh;
    UNKNOWN_LEADER_EPOCH = 75 UnknownLeaderEpochException retriable;
    UNSUPPORTED_COMPRESSION_TYPE = 76 UnsupportedCompressionTypeException;
    STALE_BROKER_EPOCH = 77 StaleBrokerEpochException;
    OFFSET_NOT_AVAILABLE = 78 OffsetNotAvailableException retriable;
    MEMBER_ID_REQUIRED = 79 MemberIdRequiredException;
    PREFERRED_LEADER_NOT_AVAILABLE = 80 PreferredLeaderNotAvailableException retriable refresh;
    GROUP_MAX_SIZE_REACHED = 81 GroupMaxSizeReachedException;
    FENCED_INSTANCE_ID = 82 FencedInstanceIdException;
    ELIGIBLE_LEADERS_NOT_AVAILABLE = 83 EligibleLeadersNotAvailableException retriable refresh;
    ELECTION_NOT_NEEDED = 84 ElectionNotNeededException retriable refresh;
    NO_REASSIGNMENT_IN_PROGRESS = 85 NoReassignmentInProgressException;
    GROUP_SUBSCRIBED_TO_TOPIC = 86 GroupSubscribedToTopicException;
    INVALID_RECORD = 87 InvalidRecordException;
    UNSTABLE_OFFSET_COMMIT = 88 UnstableOffsetCommitException retriable;
    THROTTLING_QUOTA_EXCEEDED = 89 ThrottlingQuotaExceededException retriable;
    PRODUCER_FENCED = 90 ProducerFencedException;
    RESOURCE_NOT_FOUND = 91 ResourceNotFoundException;
    DUPLICATE_RESOURCE = 92 DuplicateResourceException;
    UNACCEPTABLE_CREDENTIAL = 93 UnacceptableCredentialException;
    INCONSISTENT_VOTER_SET = 94 InconsistentVoterSetException;
    INVALID_UPDATE_VERSION = 95 InvalidUpdateVersionException;
    FEATURE_UPDATE_FAILED = 96 FeatureUpdateFailedException;
    PRINCIPAL_DESERIALIZATION_FAILURE = 97 PrincipalDeserializationException;
    SNAPSHOT_NOT_FOUND = 98 SnapshotNotFoundException;
    POSITION_OUT_OF_RANGE = 99 PositionOutOfRangeException;
    UNKNOWN_TOPIC_ID = 100 UnknownTopicIdException retriable refresh;
    DUPLICATE_BROKER_REGISTRATION = 101 DuplicateBrokerRegistrationException;
    BROKER_ID_NOT_REGISTERED = 102 BrokerIdNotRegisteredException;
    INCONSISTENT_TOPIC_ID = 103 InconsistentTopicIdException retriable refresh;
    INCONSISTENT_CLUSTER_ID = 104 InconsistentClusterIdException;
    TRANSACTIONAL_ID_NOT_FOUND = 105 TransactionalIdNotFoundException;
    FETCH_SESSION_TOPIC_ID_ERROR = 106 FetchSessionTopicIdException retriable;
    INELIGIBLE_REPLICA = 107 IneligibleReplicaException;
    NEW_LEADER_ELECTED = 108 NewLeaderElectedException;
    OFFSET_MOVED_TO_TIERED_STORAGE = 109 OffsetMovedToTieredStorageException;
    FENCED_MEMBER_EPOCH = 110 FencedMemberEpochException;
    UNRELEASED_INSTANCE_ID = 111 UnreleasedInstanceIdException;
    UNSUPPORTED_ASSIGNOR = 112 UnsupportedAssignorException;
    STALE_MEMBER_EPOCH = 113 StaleMemberEpochException;
    MISMATCHED_ENDPOINT_TYPE = 114 MismatchedEndpointTypeException;
    UNSUPPORTED_ENDPOINT_TYPE = 115 UnsupportedEndpointTypeException;
    UNKNOWN_CONTROLLER_ID = 116 UnknownControllerIdException;
    UNKNOWN_SUBSCRIPTION_ID = 117 UnknownSubscriptionIdException;
    TELEMETRY_TOO_LARGE = 118 TelemetryTooLargeException;
    INVALID_REGISTRATION = 119 InvalidRegistrationException;
    TRANSACTION_ABORTABLE = 120 TransactionAbortableException;
    INVALID_RECORD_STATE = 121 InvalidRecordStateException;
    SHARE_SESSION_NOT_FOUND = 122 ShareSessionNotFoundException retriable;
    INVALID_SHARE_SESSION_EPOCH = 123 InvalidShareSessionEpochException retriable;
    FENCED_STATE_EPOCH = 124 FencedStateEpochException;
    INVALID_VOTER_KEY = 125 InvalidVoterKeyException;
    DUPLICATE_VOTER = 126 DuplicateVoterException;
    VOTER_NOT_FOUND = 127 VoterNotFoundException;
    INVALID_REGULAR_EXPRESSION = 128 InvalidRegularExpression;
    REBOOTSTRAP_REQUIRED = 129 RebootstrapRequiredException;
    STREAMS_INVALID_TOPOLOGY = 130 StreamsInvalidTopologyException;
    STREAMS_INVALID_TOPOLOGY_EPOCH = 131 StreamsInvalidTopologyEpochException;
    STREAMS_TOPOLOGY_FENCED = 132 StreamsTopologyFencedException;
    SHARE_SESSION_LIMIT_REACHED = 133 ShareSessionLimitReachedException retriable;
    GROUP_DELETION_FAILED = 134 GroupDeletionFailedException;
    STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED = 135 StreamsTopologyDescriptionUpdateFailedException;
    CONTROLLER_ID_NOT_REGISTERED = 136 ControllerIdNotRegisteredException;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_finds_its_row_in_the_table() {
        assert_eq!(ErrorCode(0), ErrorCode::NONE);
        assert_eq!(ErrorCode::REQUEST_TIMED_OUT.exception(), "TimeoutException");
        assert!(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.needs_metadata_refresh());
        assert_eq!(ErrorCode(12_345).name(), "UNKNOWN_ERROR_CODE");
    }

    #[test]
    fn codes_are_distinct() {
        let codes: std::collections::BTreeSet<_> = ErrorCode::ALL.iter().collect();
        assert_eq!(codes.len(), ErrorCode::ALL.len());
    }
}
