//! The check of one action against the ACLs of the metadata image, and the audit log.
//!
//! As in Apache Kafka, denials are logged at INFO and grants at DEBUG. Probes are logged at TRACE only.

use std::fmt;

use ottla_metadata::Image;
use ottla_protocol::ApiKey;
use ottla_security::acl::{Action, Authorizer, Client, Decision, ResourceType};
use tracing::{debug, info, trace};

use crate::context::has_metadata;

/// Name of the audit logger.
const AUDIT: &str = "kafka.authorizer.logger";

/// One authorization.
#[derive(Clone, Copy)]
pub(super) struct Check<'a> {
    pub(super) client: Client<'a>,
    pub(super) action: Action<'a>,
    /// Whether any resource of the type will do. The name in `action` is then only for the log.
    pub(super) is_for_any: bool,
    pub(super) api: ApiKey,
    /// Whether the client has not asked for this resource, or has another way to it.
    pub(super) is_probe: bool,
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
        let line = AuditLine(self, decision);
        match (self.is_probe, decision.is_allowed()) {
            (true, _) => trace!(target: AUDIT, "{line}"),
            (false, true) => debug!(target: AUDIT, "{line}"),
            (false, false) => info!(target: AUDIT, "{line}"),
        }
        decision.is_allowed()
    }
}

/// Apache Kafka's line, followed by the missing ACL if that is why the action is denied.
struct AuditLine<'a>(Check<'a>, Decision<'a>);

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
            client.principal.as_str().escape_debug(),
            if decision.is_allowed() {
                "Allowed"
            } else {
                "Denied"
            },
            action.operation,
            client.host_text(),
            action.resource_name.escape_debug(),
            api.name(),
        )?;
        if decision == Decision::DefaultDeny {
            write!(
                f,
                ". This ACL would allow it: {}",
                action.allowing(client.principal)
            )?;
        }
        Ok(())
    }
}
