//! The diagnosis of a denied request.

use ottla_types::text::{Escaped, Quoted};

mod access;
#[cfg(test)]
mod tests;

use std::{collections::BTreeSet, net::Ipv4Addr};

use ottla_client::{Admin, ClientError};
use ottla_security::acl::{
    Acl, AclFilter, AclIndex, AclOperation, Action, Authorizer, CLUSTER_NAME, Client, Decision,
    PatternType, Permission, ResourceType,
};

pub use access::{Access, InvalidAccess};

use super::{Cause, Diagnosis, Finding, diagnosis::Skipped};
use crate::text::listed;

/// Explains whether the ACLs allow `access`, and why not. The caller needs DESCRIBE on the cluster.
///
/// Brokers do not reveal `super.users` and `allow.everyone.if.no.acl.found`, so only the ACLs count.
///
/// # Errors
/// The errors of [`Admin::describe_acls`]. A cluster without an authorizer is no error.
pub async fn denied(admin: &Admin, access: &Access) -> Result<Diagnosis, ClientError> {
    let diagnosis = match admin.enforced_acls(&AclFilter::default()).await? {
        None => Diagnosis::new(
            "The cluster has no authorizer, so it denies nothing. A client that is refused has failed to authenticate."
                .to_owned(),
            Vec::new(),
        ),
        Some(acls) => explain(&acls, access),
    };
    Ok(diagnosis.completed(admin, Skipped::default()))
}

fn explain(acls: &[Acl], access: &Access) -> Diagnosis {
    let index = index_of(acls.iter().cloned());
    let (who, what) = (access.who(), access.what());
    let mut diagnosis = match decide(&index, access) {
        Decision::Allowed(acl) => Diagnosis::new(
            format!("{who} is allowed to {what}, by this ACL: {}.", rule(acl)),
            Vec::from_iter(related(&index, access)),
        ),
        decision => {
            let finding = match decision {
                Decision::Denied(acl) => with_acl_step(
                    Finding::new(
                        Cause::DenyAcl,
                        format!("This ACL overrides every ALLOW: {}.", rule(acl)),
                    ),
                    "Remove it",
                    "--remove",
                    acl,
                ),
                _ => near_miss(acls, access),
            };
            let mut diagnosis =
                Diagnosis::new(format!("{who} is not allowed to {what}."), vec![finding]);
            let (exception, risk) = match acls.iter().any(|acl| access.is_on(acl)) {
                true => ("", ""),
                false => (
                    ", or if allow.everyone.if.no.acl.found is true",
                    " With that setting, the first ACL on the resource locks all other principals out.",
                ),
            };
            let note = format!(
                "The request is still allowed if the principal is in super.users{exception}."
            );
            diagnosis
                .notes
                .push(note + " Brokers do not reveal that." + risk);
            diagnosis
        }
    };
    let bound = acls
        .iter()
        .filter(|acl| acl.host != "*" && access.is_on(acl) && access.is_for(acl));
    let hosts = BTreeSet::from_iter(bound.map(|acl| Escaped(&acl.host).to_string()));
    if access.host.is_none() && !hosts.is_empty() {
        let note = format!(
            "The answer depends on the client's address: some ACLs are only for {}.",
            listed(hosts)
        );
        diagnosis.notes.push(note);
    }
    diagnosis
}

fn index_of(acls: impl IntoIterator<Item = Acl>) -> AclIndex {
    let mut index = AclIndex::default();
    acls.into_iter().for_each(|acl| index.insert(acl));
    index
}

/// The client of `access`. Without an address it gets one that no connection has, so that only `*` matches.
fn client(access: &Access) -> Client<'_> {
    let host = access.host.unwrap_or_else(|| Ipv4Addr::BROADCAST.into());
    Client::new(&access.principal, host)
}

fn decide<'a>(index: &'a AclIndex, access: &Access) -> Decision<'a> {
    let (authorizer, client) = (Authorizer::default(), client(access));
    let own = authorizer.decide(index, client, access.action());
    // For these requests, brokers accept a second permission, even against a DENY of the first.
    let other = match (access.operation, access.resource_type) {
        _ if own.is_allowed() => own,
        (AclOperation::CREATE, ResourceType::TOPIC) => {
            let action = Action::new(access.operation, ResourceType::CLUSTER, CLUSTER_NAME);
            authorizer.decide(index, client, action)
        }
        (AclOperation::IDEMPOTENT_WRITE, ResourceType::CLUSTER) => {
            authorizer.decide_for_any(index, client, AclOperation::WRITE, ResourceType::TOPIC)
        }
        _ => own,
    };
    if other.is_allowed() { other } else { own }
}

/// The ACL that would allow `access` if it differed in one respect.
fn near_miss(acls: &[Acl], access: &Access) -> Finding {
    let allows = || {
        acls.iter()
            .filter(|acl| acl.permission == Permission::ALLOW)
    };
    let first_after = |correct: &dyn Fn(&mut Acl)| {
        allows().find(|acl| {
            let mut corrected = Acl::clone(acl);
            correct(&mut corrected);
            corrected != **acl && decide(&index_of([corrected]), access).is_allowed()
        })
    };
    let any_host = |acl: &mut Acl| "*".clone_into(&mut acl.host);
    let respelled = |acl: &mut Acl| {
        if bare_name(&acl.principal) == bare_name(access.principal.as_str()) {
            access.principal.as_str().clone_into(&mut acl.principal);
        }
    };
    let as_prefix = |acl: &mut Acl| {
        if let Some(prefix) = acl
            .resource_name
            .strip_suffix('*')
            .filter(|it| !it.is_empty())
        {
            acl.resource_name = prefix.trim_end_matches('.').to_owned();
            acl.pattern_type = PatternType::PREFIXED;
        }
    };
    let others = allows().filter(|acl| access.is_on(acl) && access.is_for(acl));
    let others = BTreeSet::from_iter(others.map(|acl| acl.operation));
    let (cause, text) = if let Some(acl) = first_after(&any_host) {
        let text = "The ACL that allows it applies to another address only. Hosts are compared as IP addresses";
        (Cause::OtherHost, format!("{text}: {}.", rule(acl)))
    } else if let Some(acl) = first_after(&respelled) {
        let text = "An ACL allows it to a similar principal, but names must match exactly";
        (Cause::OtherSpelling, format!("{text}: {}.", rule(acl)))
    } else if let Some(acl) = first_after(&as_prefix) {
        let text = "An ACL has * in its name, which is a wildcard only on its own. Use a prefixed pattern instead of";
        (Cause::LiteralPattern, format!("{text}: {}.", rule(acl)))
    } else if others.is_empty() {
        (
            Cause::NoAcl,
            "No ACL allows this principal anything on the resource.".to_owned(),
        )
    } else {
        let operation = access.operation;
        (
            Cause::OtherOperation,
            format!(
                "The principal has {} on the resource, but not {operation}.",
                listed(others)
            ),
        )
    };
    let mut remedy = access.action().allowing(&access.principal);
    let purpose = match (cause, access.host) {
        (Cause::OtherHost, Some(_)) => {
            remedy.host = client(access).host_text().to_string();
            "Allow it from this address"
        }
        (Cause::OtherHost, None) => "Allow it from every address",
        _ => "Allow it",
    };
    with_acl_step(Finding::new(cause, text), purpose, "--add", &remedy)
}

/// The name of a principal in lower case, without its type, Kerberos realm or certificate attributes.
fn bare_name(principal: &str) -> String {
    let lower = principal.to_lowercase();
    let name = lower
        .split_once(':')
        .map_or(&*lower, |(_, name)| name)
        .trim();
    let name = name.strip_prefix("cn=").unwrap_or(name);
    name.split([',', '@', '/'])
        .next()
        .unwrap_or(name)
        .to_owned()
}

/// The permission that clients usually need together with `access`, if the principal lacks it.
fn related(index: &AclIndex, access: &Access) -> Option<Finding> {
    if (access.operation, access.resource_type) != (AclOperation::READ, ResourceType::TOPIC) {
        return None;
    }
    let groups = Authorizer::default().decide_for_any(
        index,
        client(access),
        AclOperation::READ,
        ResourceType::GROUP,
    );
    let text = "A consumer also needs READ on its group, and this principal has it on none.";
    let acl =
        Action::new(AclOperation::READ, ResourceType::GROUP, "GROUP").allowing(&access.principal);
    let finding = Finding::new(Cause::RelatedPermission, text.to_owned());
    (!groups.is_allowed()).then(|| {
        with_acl_step(
            finding,
            "Allow it, with the name of the group",
            "--add",
            &acl,
        )
    })
}

/// An ACL in words.
fn rule(acl: &Acl) -> String {
    let host = match &*acl.host {
        "*" => String::new(),
        host => format!(" from {}", Escaped(host)),
    };
    let prefix = if acl.pattern_type == PatternType::PREFIXED {
        " prefix"
    } else {
        ""
    };
    format!(
        "{} {}{host} to {} {}{prefix} {}",
        acl.permission,
        Quoted(&acl.principal),
        acl.operation,
        access::type_name(acl.resource_type),
        Quoted(&acl.resource_name)
    )
}

/// Adds the command that adds or removes exactly `acl`.
fn with_acl_step(finding: Finding, purpose: &str, action: &str, acl: &Acl) -> Finding {
    let permission = if acl.permission == Permission::ALLOW {
        "allow"
    } else {
        "deny"
    };
    let operation = acl.operation.to_string().replace('_', "");
    let mut template = format!("acls {action} --{permission}-principal {{}} --operation {{}}");
    let mut values = vec![&*acl.principal, &*operation];
    if acl.host != "*" {
        template += &format!(" --{permission}-host {{}}");
        values.push(&acl.host);
    }
    template += &match acl.resource_type {
        ResourceType::CLUSTER => " --cluster".to_owned(),
        ResourceType::USER => " --user-principal {}".to_owned(),
        other => format!(" --{} {{}}", access::type_name(other)),
    };
    values.push(&acl.resource_name);
    if acl.pattern_type == PatternType::PREFIXED {
        template += " --resource-pattern-type prefixed";
    }
    finding.step(purpose, &template, &values)
}
