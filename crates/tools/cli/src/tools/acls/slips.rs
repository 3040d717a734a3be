//! Command lines of `kafka-acls` that would grant, deny or remove something else than their author means.

use std::net::IpAddr;

use ottla_client::admin::acls::{Acl, PatternType, Permission, ResourceType};
use ottla_types::{properties::is_invisible, text::Quoted};

use crate::{
    args::{options::Parsed, principal},
    java::exception::Exception,
};

/// Refuses an option that narrows an ACL, but would be ignored for lack of a principal. The command would then grant or
/// remove more than it says.
pub(super) fn check_options(parsed: &Parsed) -> Result<(), Exception> {
    let (allows, denies) = (parsed.has("allow-principal"), parsed.has("deny-principal"));
    let (has_principal, either) = (allows || denies, "--allow-principal or --deny-principal");
    let needs = [
        ("allow-host", allows, "--allow-principal"),
        ("deny-host", denies, "--deny-principal"),
        ("operation", has_principal, either),
        ("producer", has_principal, either),
        ("consumer", has_principal, either),
    ];
    let mut needs = needs.into_iter();
    match needs.find(|(option, is_met, _)| parsed.has(option) && !is_met) {
        Some((option, _, needed)) => Err(Exception::illegal_argument(format!(
            "--{option} has no effect without {needed}. Add the principal, or leave --{option} out."
        ))),
        None => Ok(()),
    }
}

/// Refuses a new ACL that can match no request. Kafka's script refuses only a DENY, whose failure leaves access open.
pub(super) fn check_new(acl: &Acl, is_ottla: bool) -> Result<(), Exception> {
    if !is_ottla && acl.permission != Permission::DENY {
        return Ok(());
    }
    mistake(acl, OPTION_ADVICE).map_or(Ok(()), |it| Err(Exception::illegal_argument(it)))
}

/// The ways to write a host, a topic and an id correctly.
#[derive(Clone, Copy, Debug)]
pub(in crate::tools) struct Advice {
    host: &'static str,
    topic: &'static str,
    id: &'static str,
}

const OPTION_ADVICE: Advice = Advice {
    host: "Give one IP address with each option, or * for all.",
    topic: "Give one name with each --topic, a prefix with --resource-pattern-type prefixed, or the literal name * for all topics.",
    id: "Give one id with each option, without blanks around it, or a prefix with --resource-pattern-type prefixed.",
};

pub(in crate::tools) const FILE_ADVICE: Advice = Advice {
    host: "Give one IP address, or leave `host` out.",
    topic: FILE_NAMES,
    id: FILE_NAMES,
};

const FILE_NAMES: &str = "Give one name in each entry. A prefix ends with * under `users`, and has `pattern: prefixed` under `acls`.";

/// The reason why `acl` can match no request, if there is one.
pub(in crate::tools) fn mistake(acl: &Acl, advice: Advice) -> Option<String> {
    let of_principal = |text| principal::check(text).err().map(|it| it.text().to_owned());
    if let Some(reason) = of_principal(&acl.principal) {
        return Some(reason);
    }
    let name = &*acl.resource_name;
    let is_wildcard = name == "*" && acl.pattern_type == PatternType::LITERAL;
    let is_topic_name = (name.bytes()).all(|it| it.is_ascii_alphanumeric() || b"._-".contains(&it));
    // A prefix length or the zone of an IPv6 address may follow.
    let address = acl.host.split(['/', '%']).next().unwrap_or_default();
    let is_address = address.parse::<IpAddr>().is_ok() && !acl.host.contains([',', ' ']);
    Some(match acl.resource_type {
        _ if acl.host != "*" && !is_address => {
            format!(
                "The host {} matches no client. {}",
                Quoted(&acl.host),
                advice.host
            )
        }
        _ if let Some(meant) = java_spelling(&acl.host) => format!(
            "The host {} matches no client, since brokers compare addresses as text. Write {meant} instead.",
            Quoted(&acl.host)
        ),
        _ if is_wildcard => return None,
        ResourceType::TOPIC if !is_topic_name => {
            format!(
                "The name {} matches no topic. {}",
                Quoted(name),
                advice.topic
            )
        }
        ResourceType::GROUP | ResourceType::TRANSACTIONAL_ID
            if name.contains(['*', ',']) || name.trim_matches(is_invisible) != name =>
        {
            format!(
                "The name {} would match only an id with exactly these characters. {}",
                Quoted(name),
                advice.id
            )
        }
        ResourceType::USER if acl.pattern_type == PatternType::LITERAL => of_principal(name)?,
        _ => return None,
    })
}

/// The text that Java prints for the address `host`, if that differs from `host`.
fn java_spelling(host: &str) -> Option<String> {
    let meant = match host.parse::<IpAddr>().ok()?.to_canonical() {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => address
            .segments()
            .map(|group| format!("{group:x}"))
            .join(":"),
    };
    (meant != host).then_some(meant)
}
