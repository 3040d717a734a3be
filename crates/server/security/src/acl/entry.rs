//! One ACL, and the filters of DescribeAcls and DeleteAcls.

use std::fmt;

use ottla_types::text::Escaped;

use super::{AclOperation, PatternType, Permission, ResourceType};

/// The only name of the resource type `CLUSTER`.
pub const CLUSTER_NAME: &str = "kafka-cluster";

/// The literal resource name, or the host, that matches all others.
pub(super) const WILDCARD: &str = "*";

/// The principal that matches all others, of any type.
pub(super) const ANY_PRINCIPAL: &str = "User:*";

/// An access control entry with its resource pattern.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Acl {
    /// Type of the resources.
    pub resource_type: ResourceType,
    /// Name or prefix of the resources. The literal name `*` matches all.
    pub resource_name: String,
    /// `LITERAL` or `PREFIXED`.
    pub pattern_type: PatternType,
    /// The principal as `Type:name`. `User:*` matches all.
    pub principal: String,
    /// The numeric client address as Java prints it, a [range](super::AddressRange), or `*`. Any other text matches no client.
    pub host: String,
    /// The operation.
    pub operation: AclOperation,
    /// `ALLOW` or `DENY`.
    pub permission: Permission,
}

impl Acl {
    /// An ACL of a resource pattern, a principal and a host.
    #[must_use]
    pub fn new(
        (resource_type, resource_name, pattern_type): (ResourceType, &str, PatternType),
        (principal, host): (&str, &str),
        operation: AclOperation,
        permission: Permission,
    ) -> Self {
        Self {
            resource_type,
            resource_name: resource_name.to_owned(),
            pattern_type,
            principal: principal.to_owned(),
            host: host.to_owned(),
            operation,
            permission,
        }
    }

    /// Checks that the ACL can be stored.
    ///
    /// # Errors
    /// The message for the client, in Apache Kafka's words.
    pub fn validate(&self) -> Result<(), String> {
        let is_specific =
            |code: i8, name: Option<&str>| name.is_some() && code != ResourceType::ANY.0;
        if self.resource_type == ResourceType::CLUSTER && self.resource_name != CLUSTER_NAME {
            Err(format!(
                "The only valid name for the CLUSTER resource is {CLUSTER_NAME}"
            ))
        } else if self.resource_name.is_empty() {
            Err("Invalid empty resource name".to_owned())
        } else if !is_specific(self.resource_type.0, self.resource_type.name()) {
            Err(format!("Invalid resourceType {}", self.resource_type))
        } else if !matches!(
            self.pattern_type,
            PatternType::LITERAL | PatternType::PREFIXED
        ) {
            Err(format!("Invalid patternType {}", self.pattern_type))
        } else if !is_specific(self.operation.0, self.operation.name()) {
            Err(format!("Invalid operation {}", self.operation))
        } else if !matches!(self.permission, Permission::ALLOW | Permission::DENY) {
            Err(format!("Invalid permissionType {}", self.permission))
        } else if !self.principal.contains(':') {
            Err(format!(
                "Could not parse principal from `{}` (no colon is present separating the principal type from the \
                 principal name)",
                self.principal
            ))
        } else {
            Ok(())
        }
    }

    /// Whether this ACL denies `operation`. A DENY implies no other operation.
    pub(super) fn denies(&self, operation: AclOperation) -> bool {
        self.permission != Permission::ALLOW && self.names(operation)
    }

    pub(super) fn allows(&self, operation: AclOperation) -> bool {
        self.permission == Permission::ALLOW
            && (self.names(operation) || self.operation.implies(operation))
    }

    fn names(&self, operation: AclOperation) -> bool {
        self.operation == operation || self.operation == AclOperation::ALL
    }
}

/// The form of Apache Kafka's audit log. Control characters are escaped.
impl fmt::Display for Acl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "StandardAcl[resourceType={}, resourceName={}, patternType={}, principal={}, host={}, operation={}, \
             permissionType={}]",
            self.resource_type,
            Escaped(&self.resource_name),
            self.pattern_type,
            Escaped(&self.principal),
            Escaped(&self.host),
            self.operation,
            self.permission
        )
    }
}

/// Whether a resource pattern applies to the resource `name`.
pub(super) fn covers(pattern: &str, pattern_type: PatternType, name: &str) -> bool {
    match pattern_type {
        PatternType::LITERAL => pattern == name || pattern == WILDCARD,
        PatternType::PREFIXED => name.starts_with(pattern),
        _ => false,
    }
}

/// A selection of ACLs. `None` and `ANY` match everything, and so does the default filter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AclFilter {
    /// Type of the resources.
    pub resource_type: ResourceType,
    /// The resource name of the ACL; with `MATCH`, the name of a resource to which the ACL applies.
    pub resource_name: Option<String>,
    /// The pattern type of the ACL, `ANY` or `MATCH`.
    pub pattern_type: PatternType,
    /// The exact principal.
    pub principal: Option<String>,
    /// The exact host.
    pub host: Option<String>,
    /// The exact operation: `ALL` selects only ACLs that were stored with `ALL`.
    pub operation: AclOperation,
    /// The permission.
    pub permission: Permission,
}

impl Default for AclFilter {
    fn default() -> Self {
        Self {
            resource_type: ResourceType::ANY,
            resource_name: None,
            pattern_type: PatternType::ANY,
            principal: None,
            host: None,
            operation: AclOperation::ANY,
            permission: Permission::ANY,
        }
    }
}

impl AclFilter {
    /// Checks that the filter has only known numbers.
    ///
    /// # Errors
    /// The message for the client, in Apache Kafka's words.
    pub fn validate(&self) -> Result<(), &'static str> {
        if self.resource_type.name().is_none() || self.pattern_type.name().is_none() {
            Err("Unknown patternFilter.")
        } else if self.operation.name().is_none() || self.permission.name().is_none() {
            Err("Unknown entryFilter.")
        } else {
            Ok(())
        }
    }

    /// Whether the filter selects `acl`.
    #[must_use]
    pub fn matches(&self, acl: &Acl) -> bool {
        let is = |wanted: &Option<String>, text: &str| wanted.as_ref().is_none_or(|it| it == text);
        let has_pattern = if self.pattern_type == PatternType::MATCH {
            let name = self.resource_name.as_ref();
            name.is_none_or(|name| covers(&acl.resource_name, acl.pattern_type, name))
        } else {
            [PatternType::ANY, acl.pattern_type].contains(&self.pattern_type)
                && is(&self.resource_name, &acl.resource_name)
        };
        has_pattern
            && [ResourceType::ANY, acl.resource_type].contains(&self.resource_type)
            && [AclOperation::ANY, acl.operation].contains(&self.operation)
            && [Permission::ANY, acl.permission].contains(&self.permission)
            && is(&self.principal, &acl.principal)
            && is(&self.host, &acl.host)
    }
}
