//! The request that a diagnosis is about.

use std::net::IpAddr;

use ottla_client::internal::supported_operations;
use ottla_security::{
    Principal,
    acl::{Acl, AclFilter, AclOperation, Action, CLUSTER_NAME, PatternType, ResourceType},
};
use ottla_types::text::Quoted;

const TYPES: [(&str, ResourceType); 6] = [
    ("topic", ResourceType::TOPIC),
    ("group", ResourceType::GROUP),
    ("cluster", ResourceType::CLUSTER),
    ("transactional-id", ResourceType::TRANSACTIONAL_ID),
    ("delegation-token", ResourceType::DELEGATION_TOKEN),
    ("user", ResourceType::USER),
];

/// An operation of a principal on a resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Access {
    pub(super) principal: Principal,
    pub(super) operation: AclOperation,
    pub(super) resource_type: ResourceType,
    resource_name: String,
    pub(super) host: Option<IpAddr>,
}

/// The reason why [`Access::parse`] refused a text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidAccess(String);

impl Access {
    /// Parses the arguments of `ottla why denied`.
    ///
    /// - `principal` is `TYPE:NAME`, or the name of a user.
    /// - `operation` is an operation of ACLs in any case, such as `read` or `DescribeConfigs`.
    /// - `resource` is `cluster`, the name of a topic, or `TYPE:NAME` with the type `topic`, `group`,
    ///   `transactional-id`, `delegation-token` or `user`.
    ///
    /// # Errors
    /// If a name is empty, the operation or the type is unknown, or the operation does not apply to the type.
    pub fn parse(principal: &str, operation: &str, resource: &str) -> Result<Self, InvalidAccess> {
        let principal = Principal::parse(principal).unwrap_or_else(|| Principal::user(principal));
        let is_same = |text: &str, name: &str| {
            text.replace(['-', '_'], "")
                .eq_ignore_ascii_case(&name.replace(['-', '_'], ""))
        };
        let operations = || {
            (AclOperation::READ.0..)
                .map_while(|code| Some((AclOperation(code).name()?, AclOperation(code))))
        };
        let Some((_, operation)) = operations().find(|(name, _)| is_same(operation, name)) else {
            let names = Vec::from_iter(operations().map(|(name, _)| name)).join(", ");
            return Err(InvalidAccess(format!(
                "{} is not an operation. The operations are {names}.",
                Quoted(&operation)
            )));
        };
        let (kind, name) = match resource.split_once(':') {
            None if is_same(resource, "cluster") => ("cluster", CLUSTER_NAME),
            parts => parts.unwrap_or(("topic", resource)),
        };
        let Some((_, resource_type)) = TYPES.into_iter().find(|(name, _)| is_same(kind, name))
        else {
            let names = TYPES.map(|(name, _)| name).join(", ");
            return Err(InvalidAccess(format!(
                "{} is not a resource type. The types are {names}.",
                Quoted(&kind)
            )));
        };
        let supported = supported_operations(resource_type);
        if !supported.contains(&operation) {
            let names = supported.iter().filter(|it| **it != AclOperation::ALL);
            return Err(InvalidAccess(format!(
                "{operation} does not apply to a {}. Its operations are {}.",
                type_name(resource_type),
                Vec::from_iter(names.map(AclOperation::to_string)).join(", ")
            )));
        }
        let name = if resource_type == ResourceType::CLUSTER {
            CLUSTER_NAME
        } else {
            name
        };
        if name.is_empty() || principal.name().is_empty() {
            return Err(InvalidAccess(
                "The principal and the resource need a name.".to_owned(),
            ));
        }
        Ok(Self {
            principal,
            operation,
            resource_type,
            resource_name: name.to_owned(),
            host: None,
        })
    }

    /// Sets the client's address. Without it, only the ACLs for all hosts apply.
    #[must_use]
    pub const fn with_host(mut self, host: Option<IpAddr>) -> Self {
        self.host = host;
        self
    }

    pub(super) fn action(&self) -> Action<'_> {
        Action::new(self.operation, self.resource_type, &self.resource_name)
    }

    /// Whether the pattern of `acl` covers the resource.
    pub(super) fn is_on(&self, acl: &Acl) -> bool {
        let filter = AclFilter {
            resource_type: self.resource_type,
            resource_name: Some(self.resource_name.clone()),
            pattern_type: PatternType::MATCH,
            ..AclFilter::default()
        };
        filter.matches(acl)
    }

    /// Whether `acl` names the principal.
    pub(super) fn is_for(&self, acl: &Acl) -> bool {
        [self.principal.as_str(), "User:*"].contains(&&*acl.principal)
    }

    /// The subject of a sentence about the request.
    pub(super) fn who(&self) -> String {
        let host = self.host.map(|host| format!(" at {host}"));
        format!(
            "Principal {}{}",
            Quoted(self.principal.as_str()),
            host.unwrap_or_default()
        )
    }

    /// The operation and the resource, in words.
    pub(super) fn what(&self) -> String {
        match self.resource_type {
            ResourceType::CLUSTER => format!("{} the cluster", self.operation),
            other => format!(
                "{} {} {}",
                self.operation,
                type_name(other),
                Quoted(&self.resource_name)
            ),
        }
    }
}

/// The name of a resource type on the command line.
pub(super) fn type_name(resource_type: ResourceType) -> &'static str {
    let known = TYPES.into_iter().find(|(_, it)| *it == resource_type);
    known.map_or("resource", |(name, _)| name)
}
