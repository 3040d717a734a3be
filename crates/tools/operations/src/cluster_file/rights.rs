//! The file's words for ACLs, and its short forms for the usual rights of applications.

use std::fmt::Display;

use ottla_client::admin::acls::{Acl, AclOperation, PatternType, Permission, ResourceType};
use ottla_types::text::Escaped;

pub(super) const RESOURCES: [ResourceType; 6] = [
    ResourceType::TOPIC,
    ResourceType::GROUP,
    ResourceType::CLUSTER,
    ResourceType::TRANSACTIONAL_ID,
    ResourceType::DELEGATION_TOKEN,
    ResourceType::USER,
];

/// A short form. Each grants the same operations as `--producer` or `--consumer` of `kafka-acls`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    Produce,
    ConsumeTopics,
    ConsumeGroups,
    Transactions,
}

impl Role {
    pub(super) const ALL: [Self; 4] = [
        Self::Produce,
        Self::ConsumeTopics,
        Self::ConsumeGroups,
        Self::Transactions,
    ];

    /// The ACLs for `pattern`, which is a name, a prefix followed by `*`, or `*` alone.
    pub(super) fn acls(self, principal: &str, pattern: &str) -> Vec<Acl> {
        use AclOperation as Op;
        let (kind, operations): (_, &[Op]) = match self {
            Self::Produce => (ResourceType::TOPIC, &[Op::WRITE, Op::DESCRIBE, Op::CREATE]),
            Self::ConsumeTopics => (ResourceType::TOPIC, &[Op::READ, Op::DESCRIBE]),
            Self::ConsumeGroups => (ResourceType::GROUP, &[Op::READ]),
            Self::Transactions => (ResourceType::TRANSACTIONAL_ID, &[Op::WRITE, Op::DESCRIBE]),
        };
        let resource = match pattern.strip_suffix('*').filter(|it| !it.is_empty()) {
            Some(prefix) => (kind, prefix, PatternType::PREFIXED),
            None => (kind, pattern, PatternType::LITERAL),
        };
        let acl = |it: &Op| Acl::new(resource, (principal, "*"), *it, Permission::ALLOW);
        operations.iter().map(acl).collect()
    }
}

/// The resources of `acl`, as a short form names them.
pub(super) fn pattern(acl: &Acl) -> String {
    match acl.pattern_type {
        PatternType::PREFIXED => format!("{}*", acl.resource_name),
        _ => acl.resource_name.clone(),
    }
}

/// The file's word for a type of resource, a type of pattern or a permission, such as `transactional-id`.
pub(super) fn word(code: impl Display) -> String {
    code.to_string().to_ascii_lowercase().replace('_', "-")
}

/// The name that Kafka's tools give to `operation`, such as `DescribeConfigs`.
#[must_use]
pub fn operation_name(operation: AclOperation) -> String {
    let name = operation.to_string();
    let words = name.split('_').map(|it| it.split_at(1));
    words
        .map(|(first, rest)| first.to_owned() + &rest.to_ascii_lowercase())
        .collect()
}

/// The resources of `acl` and its host in words, such as `topic shop.* from 10.0.0.1`.
#[must_use]
pub fn resource_text(acl: &Acl) -> String {
    let resource = match acl.resource_type {
        ResourceType::CLUSTER => "the cluster".to_owned(),
        kind => format!("{} {}", word(kind), Escaped(pattern(acl))),
    };
    match &*acl.host {
        "*" => resource,
        host => format!("{resource} from {}", Escaped(host)),
    }
}
