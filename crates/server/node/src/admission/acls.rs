//! The check of one action against the ACLs of the metadata image, and the audit log.
//!
//! As in Apache Kafka, denials are logged at INFO and grants at DEBUG. Probes are logged at TRACE only. Each
//! requested change has a DEBUG line of its own, also without an authorizer.

use std::fmt;

use ottla_metadata::Image;
use ottla_protocol::ApiKey;
use ottla_security::acl::{Action, Authorizer, Client, Decision, ResourceType};
use ottla_types::text::Escaped;
use tracing::{Level, debug, event_enabled, info, trace};

use crate::context::{PolicyVerdict, has_metadata};

/// Name of the audit logger.
const AUDIT: &str = "kafka.authorizer.logger";

/// The reason for a check, which decides the level of its line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The request needs this right.
    Required,
    /// This right suffices, and another one is checked if it is denied.
    Alternative,
    /// The client has not asked for this resource.
    Probe,
}

/// Logs the changes that a client has requested and may make. `changes` is called only if the lines are written.
pub(super) fn log_changes<I: IntoIterator<Item: fmt::Display>>(
    client: Client<'_>,
    api: ApiKey,
    changes: impl FnOnce() -> I,
) {
    if !event_enabled!(target: AUDIT, Level::DEBUG) {
        return;
    }
    for change in changes() {
        debug!(
            target: AUDIT,
            "Principal = {} from host = {} for request = {api} requested change = {}",
            Escaped(client.principal),
            client.host_text(),
            Escaped(change)
        );
    }
}

/// One authorization.
#[derive(Clone, Copy)]
pub(super) struct Check<'a> {
    pub(super) client: Client<'a>,
    pub(super) action: Action<'a>,
    /// Whether any resource of the type will do. The name in `action` is then only for the log.
    pub(super) is_for_any: bool,
    pub(super) api: ApiKey,
    pub(super) purpose: Purpose,
}

impl Check<'_> {
    /// Decides and logs the action.
    pub(super) fn passes(self, authorizer: &Authorizer, image: &Image) -> bool {
        let (acls, action) = (image.acls().index(), self.action);
        if !has_metadata(image) && !authorizer.is_super_user(self.client.principal) {
            return false;
        }
        let decision = if self.is_for_any {
            authorizer.decide_for_any(acls, self.client, action.operation, action.resource_type)
        } else {
            authorizer.decide(acls, self.client, action)
        };
        self.log(Rule::Acls(decision))
    }

    /// Writes the line of a decision, and returns whether the action is allowed.
    pub(super) fn log(self, rule: Rule<'_>) -> bool {
        let line = AuditLine(self, rule);
        match (self.purpose, rule.is_allowed()) {
            (Purpose::Probe, _) | (Purpose::Alternative, false) => trace!(target: AUDIT, "{line}"),
            (_, true) => debug!(target: AUDIT, "{line}"),
            (Purpose::Required, false) => info!(target: AUDIT, "{line}"),
        }
        rule.is_allowed()
    }
}

/// The source of a decision.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Rule<'a> {
    Acls(Decision<'a>),
    Agent(PolicyVerdict),
}

impl Rule<'_> {
    const fn is_allowed(self) -> bool {
        match self {
            Self::Acls(decision) => decision.is_allowed(),
            Self::Agent(verdict) => matches!(
                verdict,
                PolicyVerdict::Allowed | PolicyVerdict::AllowedOnError
            ),
        }
    }
}

impl fmt::Display for Rule<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Acls(decision) => decision.fmt(f),
            Self::Agent(PolicyVerdict::Allowed | PolicyVerdict::Denied) => f.write_str("OpaPolicy"),
            Self::Agent(_) => f.write_str("OpaError"),
        }
    }
}

/// Apache Kafka's line, followed by the missing ACL if that is why the action is denied.
struct AuditLine<'a>(Check<'a>, Rule<'a>);

impl fmt::Display for AuditLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(
            Check {
                client,
                action,
                api,
                ..
            },
            decision,
        ) = *self;
        let resource_type = match action.resource_type {
            ResourceType::TOPIC => "Topic",
            ResourceType::GROUP => "Group",
            ResourceType::CLUSTER => "Cluster",
            ResourceType::TRANSACTIONAL_ID => "TransactionalId",
            ResourceType::DELEGATION_TOKEN => "DelegationToken",
            _ => "User",
        };
        write!(
            f,
            "Principal = {} is {} operation = {} from host = {} on resource = {resource_type}:LITERAL:{} for request \
             = {} with resourceRefCount = 1 based on rule {decision}",
            Escaped(client.principal),
            if decision.is_allowed() {
                "Allowed"
            } else {
                "Denied"
            },
            action.operation,
            client.host_text(),
            Escaped(action.resource_name),
            api.name(),
        )?;
        if decision == Rule::Acls(Decision::DefaultDeny) {
            write!(
                f,
                ". This ACL would allow it: {}",
                action.allowing(client.principal)
            )?;
        }
        Ok(())
    }
}
