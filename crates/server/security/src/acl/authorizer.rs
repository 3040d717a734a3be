//! [`Authorizer`]: the decision about one action.

use std::{collections::BTreeSet, fmt, net::IpAddr};

use super::{
    Acl, AclIndex, AclOperation, PatternType, Permission, ResourceType, entry::WILDCARD,
    index::Pattern,
};
use crate::Principal;

/// The principal and address of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Client<'a> {
    /// The authenticated principal.
    pub principal: &'a Principal,
    /// The address of the client. An IPv4-mapped address is converted to IPv4.
    pub host: IpAddr,
}

impl<'a> Client<'a> {
    /// A client that connects from `host`.
    #[must_use]
    pub const fn new(principal: &'a Principal, host: IpAddr) -> Self {
        Self {
            principal,
            host: host.to_canonical(),
        }
    }

    /// The address as the host of an ACL must spell it.
    #[must_use]
    pub fn host_text(self) -> impl fmt::Display + use<> {
        JavaAddress(self.host)
    }
}

/// An address as Java prints it: IPv6 has all eight groups.
pub(super) struct JavaAddress(pub(super) IpAddr);

impl fmt::Display for JavaAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            IpAddr::V4(address) => address.fmt(f),
            IpAddr::V6(address) => {
                let [first, rest @ ..] = address.segments();
                write!(f, "{first:x}")?;
                rest.iter().try_for_each(|group| write!(f, ":{group:x}"))
            }
        }
    }
}

/// An operation on one resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Action<'a> {
    /// The operation.
    pub operation: AclOperation,
    /// Type of the resource.
    pub resource_type: ResourceType,
    /// Name of the resource, which need not exist.
    pub resource_name: &'a str,
}

impl<'a> Action<'a> {
    /// An operation on the resource of this type and name.
    #[must_use]
    pub const fn new(
        operation: AclOperation,
        resource_type: ResourceType,
        resource_name: &'a str,
    ) -> Self {
        Self {
            operation,
            resource_type,
            resource_name,
        }
    }

    /// The ACL that allows this action to `principal` from any host, unless a DENY matches.
    #[must_use]
    pub fn allowing(self, principal: &Principal) -> Acl {
        let pattern = (self.resource_type, self.resource_name, PatternType::LITERAL);
        Acl::new(
            pattern,
            (principal.as_str(), WILDCARD),
            self.operation,
            Permission::ALLOW,
        )
    }
}

/// The outcome of an authorization, with the rule that decided it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision<'a> {
    /// Allowed: the principal is in `super.users`.
    SuperUser,
    /// Allowed by this ACL.
    Allowed(&'a Acl),
    /// Allowed by `allow.everyone.if.no.acl.found`: the resource has no ACL of any principal.
    DefaultAllow,
    /// Denied by this ACL, which wins against every ALLOW.
    Denied(&'a Acl),
    /// Denied, since no ACL allows it. [`Action::allowing`] gives one that would.
    DefaultDeny,
}

impl Decision<'_> {
    /// Whether the action is allowed.
    #[must_use]
    pub const fn is_allowed(self) -> bool {
        matches!(
            self,
            Self::SuperUser | Self::Allowed(_) | Self::DefaultAllow
        )
    }
}

/// The rule, as Apache Kafka's audit log names it.
impl fmt::Display for Decision<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SuperUser => f.write_str("SuperUser"),
            Self::Allowed(acl) | Self::Denied(acl) => write!(f, "MatchingAcl(acl={acl})"),
            Self::DefaultAllow => f.write_str("DefaultAllow"),
            Self::DefaultDeny => f.write_str("DefaultDeny"),
        }
    }
}

/// The settings of Apache Kafka's `StandardAuthorizer`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Authorizer {
    super_users: BTreeSet<Box<str>>,
    allows_without_acls: bool,
}

impl Authorizer {
    /// An authorizer with the values of `super.users` (principals, separated by `;`) and
    /// `allow.everyone.if.no.acl.found`.
    #[must_use]
    pub fn new(super_users: &str, allows_without_acls: bool) -> Self {
        let names = super_users.split(';').map(str::trim);
        Self {
            super_users: names.filter(|it| !it.is_empty()).map(Box::from).collect(),
            allows_without_acls,
        }
    }

    /// Whether the principal may do everything, even before the ACLs are loaded.
    #[must_use]
    pub fn is_super_user(&self, principal: &Principal) -> bool {
        self.super_users.contains(principal.as_str())
    }

    /// Decides an action. Allocates no memory.
    #[must_use]
    pub fn decide<'a>(
        &self,
        acls: &'a AclIndex,
        client: Client<'_>,
        action: Action<'_>,
    ) -> Decision<'a> {
        if self.is_super_user(client.principal) {
            return Decision::SuperUser;
        }
        let patterns = acls.covering(action.resource_type, action.resource_name);
        let patterns = patterns.chain(acls.wildcard(action.resource_type));
        self.decide_with(patterns, client, action.operation)
    }

    /// Decides whether the client may carry out `operation` on at least one resource of a type, as idempotent
    /// producers must. That needs an ALLOW which no single DENY covers completely.
    #[must_use]
    pub fn decide_for_any<'a>(
        &self,
        acls: &'a AclIndex,
        client: Client<'_>,
        operation: AclOperation,
        resource_type: ResourceType,
    ) -> Decision<'a> {
        if self.is_super_user(client.principal) {
            return Decision::SuperUser;
        }
        let for_all = self.decide_with(acls.wildcard(resource_type), client, operation);
        if for_all != Decision::DefaultDeny {
            return for_all;
        }
        let usable = acls.patterns(resource_type).find_map(|pattern| {
            let allow = pattern.find(client, |acl| acl.allows(operation))?;
            let is_as_wide = |other: &&Pattern| {
                [PatternType::PREFIXED, pattern.pattern_type].contains(&other.pattern_type)
            };
            let mut wider = acls
                .covering(resource_type, &pattern.name)
                .filter(is_as_wide);
            let is_denied =
                wider.any(|other| other.find(client, |acl| acl.denies(operation)).is_some());
            (!is_denied).then_some(allow)
        });
        usable.map_or(Decision::DefaultDeny, Decision::Allowed)
    }

    fn decide_with<'a>(
        &self,
        patterns: impl IntoIterator<Item = &'a Pattern>,
        client: Client<'_>,
        operation: AclOperation,
    ) -> Decision<'a> {
        let (mut allow, mut has_acls) = (None, false);
        for pattern in patterns {
            has_acls = true;
            let deny = pattern.find(client, |acl| {
                if acl.allows(operation) {
                    allow = Some(acl);
                }
                acl.denies(operation)
            });
            if let Some(acl) = deny {
                return Decision::Denied(acl);
            }
        }
        match allow {
            Some(acl) => Decision::Allowed(acl),
            None if self.allows_without_acls && !has_acls => Decision::DefaultAllow,
            None => Decision::DefaultDeny,
        }
    }
}
