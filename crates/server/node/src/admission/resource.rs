//! The operations and resources of Kafka's ACLs.

use ottla_security::acl::{AclOperation, Action, CLUSTER_NAME, ResourceType};

/// An operation, with its number in the ACL protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(
    missing_docs,
    reason = "each is the operation of that name in Apache Kafka"
)]
pub enum Operation {
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    ClusterAction = 9,
    DescribeConfigs = 10,
    AlterConfigs = 11,
    IdempotentWrite = 12,
}

impl Operation {
    /// Its bit in the fields of authorized operations (KIP-430).
    pub(super) const fn bit(self) -> i32 {
        1 << self as i32
    }
}

/// A resource of an ACL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Resource<'r> {
    /// The topic of this name, which need not exist.
    Topic(&'r str),
    /// Any topic: the client needs the right on at least one.
    AnyTopic,
    /// The group of this id.
    Group(&'r str),
    /// The transactional id.
    TransactionalId(&'r str),
    /// The cluster.
    Cluster,
}

impl<'r> Resource<'r> {
    /// An operation on this resource, in the terms of ACLs.
    pub(super) const fn action(self, operation: Operation) -> Action<'r> {
        let (resource_type, name) = match self {
            Self::Topic(name) => (ResourceType::TOPIC, name),
            Self::AnyTopic => (ResourceType::TOPIC, "*"),
            Self::Group(id) => (ResourceType::GROUP, id),
            Self::TransactionalId(id) => (ResourceType::TRANSACTIONAL_ID, id),
            Self::Cluster => (ResourceType::CLUSTER, CLUSTER_NAME),
        };
        Action::new(AclOperation(operation as i8), resource_type, name)
    }

    /// The operations that Apache Kafka supports for this type of resource.
    pub(super) const fn operations(self) -> &'static [Operation] {
        use Operation as O;
        match self {
            Self::Topic(_) | Self::AnyTopic => &[
                O::Read,
                O::Write,
                O::Create,
                O::Delete,
                O::Describe,
                O::Alter,
                O::DescribeConfigs,
                O::AlterConfigs,
            ],
            Self::Group(_) => &[
                O::Read,
                O::Describe,
                O::Delete,
                O::DescribeConfigs,
                O::AlterConfigs,
            ],
            Self::TransactionalId(_) => &[O::Describe, O::Write],
            Self::Cluster => &[
                O::Create,
                O::ClusterAction,
                O::Describe,
                O::Alter,
                O::DescribeConfigs,
                O::AlterConfigs,
                O::IdempotentWrite,
            ],
        }
    }
}
