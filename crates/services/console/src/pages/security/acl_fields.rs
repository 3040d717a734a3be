//! ACLs in forms, URLs and command lines.

use std::net::IpAddr;

use ottla_client::admin::acls::{
    Acl, AclOperation as Op, CLUSTER_NAME, PatternType, Permission, ResourceType,
};
pub(super) use ottla_operations::cluster_file::operation_name;

use crate::{
    command::CommandLine,
    error::{Error, Result},
    form::Fields,
    urls,
};

/// A type of resource.
pub(super) struct Kind {
    pub(super) code: ResourceType,
    pub(super) label: &'static str,
    /// The option of `ottla acls`.
    option: &'static str,
    /// The operations that apply, apart from `ALL`.
    operations: &'static [Op],
}

impl Kind {
    /// The kind that the form for a custom ACL names.
    pub(super) fn chosen(form: &Fields) -> Option<&'static Self> {
        KINDS.iter().find(|it| it.label == form.text("type"))
    }

    /// The operations that apply.
    pub(super) fn supported(&self) -> impl Iterator<Item = Op> {
        [Op::ALL].into_iter().chain(self.operations.iter().copied())
    }
}

pub(super) const KINDS: [Kind; 6] = [
    Kind {
        code: ResourceType::TOPIC,
        label: "Topic",
        option: "--topic",
        operations: &[
            Op::READ,
            Op::WRITE,
            Op::CREATE,
            Op::DELETE,
            Op::ALTER,
            Op::DESCRIBE,
            Op::DESCRIBE_CONFIGS,
            Op::ALTER_CONFIGS,
        ],
    },
    Kind {
        code: ResourceType::GROUP,
        label: "Group",
        option: "--group",
        operations: &[
            Op::READ,
            Op::DELETE,
            Op::DESCRIBE,
            Op::DESCRIBE_CONFIGS,
            Op::ALTER_CONFIGS,
        ],
    },
    Kind {
        code: ResourceType::CLUSTER,
        label: "Cluster",
        option: "--cluster",
        operations: &[
            Op::CREATE,
            Op::ALTER,
            Op::DESCRIBE,
            Op::CLUSTER_ACTION,
            Op::DESCRIBE_CONFIGS,
            Op::ALTER_CONFIGS,
            Op::IDEMPOTENT_WRITE,
        ],
    },
    Kind {
        code: ResourceType::TRANSACTIONAL_ID,
        label: "Transactional id",
        option: "--transactional-id",
        operations: &[Op::WRITE, Op::DESCRIBE, Op::TWO_PHASE_COMMIT],
    },
    Kind {
        code: ResourceType::DELEGATION_TOKEN,
        label: "Delegation token",
        option: "--delegation-token",
        operations: &[Op::DESCRIBE],
    },
    Kind {
        code: ResourceType::USER,
        label: "User",
        option: "--user-principal",
        operations: &[Op::CREATE_TOKENS, Op::DESCRIBE_TOKENS],
    },
];

fn kind_of(code: ResourceType) -> Option<&'static Kind> {
    KINDS.iter().find(|it| it.code == code)
}

/// The name of the type of resource that `acl` is about.
pub(super) fn type_label(acl: &Acl) -> &'static str {
    kind_of(acl.resource_type).map_or("Unknown", |it| it.label)
}

/// `ALL`, and then the other operations.
pub(super) fn operations() -> impl Iterator<Item = Op> {
    (Op::ALL.0..=Op::TWO_PHASE_COMMIT.0).map(Op)
}

/// The ACLs that the form for a grant asks for.
pub(super) fn granted(form: &Fields) -> Result<Vec<Acl>> {
    let principal: String = form.required("principal")?;
    let principal = if principal.contains(':') {
        principal
    } else {
        format!("User:{principal}")
    };
    if principal.starts_with(':') || principal.ends_with(':') {
        return Err(
            Error::invalid("A principal has a type and a name, as in User:alice.").at("principal"),
        );
    }
    let host = host(form.get("host").unwrap_or("*")).map_err(|it| it.at("host"))?;
    let mut permission = Permission::ALLOW;
    let mut grants: Vec<(ResourceType, String, Vec<Op>)> = Vec::new();
    match form.text("role") {
        "producer" => {
            grants.push((
                ResourceType::TOPIC,
                form.required("topic")?,
                vec![Op::WRITE, Op::DESCRIBE, Op::CREATE],
            ));
            let id = form.optional("transactional_id")?;
            grants.extend(id.map(|id| {
                (
                    ResourceType::TRANSACTIONAL_ID,
                    id,
                    vec![Op::WRITE, Op::DESCRIBE],
                )
            }));
        }
        "consumer" => {
            grants.push((
                ResourceType::TOPIC,
                form.required("topic")?,
                vec![Op::READ, Op::DESCRIBE],
            ));
            grants.push((ResourceType::GROUP, form.required("group")?, vec![Op::READ]));
        }
        "custom" => {
            permission = match form.text("permission") {
                "Allow" => Permission::ALLOW,
                "Deny" => Permission::DENY,
                _ => return Err(Error::invalid("Choose Allow or Deny.")),
            };
            grants.push(custom(form)?);
        }
        _ => return Err(Error::invalid("Choose what the principal does.")),
    }
    let mut acls = Vec::new();
    for (resource_type, name, operations) in grants {
        let pattern = pattern(form, resource_type);
        if pattern == PatternType::PREFIXED
            && (name.ends_with('*') || resource_type == ResourceType::CLUSTER)
        {
            return Err(Error::invalid(
                "A prefix has no * at its end, and does not apply to the cluster.",
            ));
        }
        let acl = |operation| {
            Acl::new(
                (resource_type, &name, pattern),
                (&principal, &host),
                operation,
                permission,
            )
        };
        acls.extend(operations.into_iter().map(acl));
    }
    Ok(acls)
}

/// The field that overrides the checkbox `prefixed` for one type of resource, with `prefixed` or `literal`.
pub(super) fn pattern_field(resource_type: ResourceType) -> String {
    format!("pattern_{}", resource_type.0)
}

/// The way in which the form's name for a type of resource is matched.
pub(super) fn pattern(form: &Fields, resource_type: ResourceType) -> PatternType {
    match form.get(&pattern_field(resource_type)) {
        Some("prefixed") => PatternType::PREFIXED,
        None if form.has("prefixed") => PatternType::PREFIXED,
        _ => PatternType::LITERAL,
    }
}

fn custom(form: &Fields) -> Result<(ResourceType, String, Vec<Op>)> {
    let kind = Kind::chosen(form);
    let kind = kind.ok_or_else(|| Error::invalid("Choose the type of the resource."))?;
    let name = match (kind.code, form.get("name")) {
        (ResourceType::CLUSTER, None | Some(CLUSTER_NAME)) => CLUSTER_NAME.to_owned(),
        (ResourceType::CLUSTER, Some(_)) => {
            return Err(Error::invalid("Leave the name empty for the cluster.").at("name"));
        }
        _ => form.required("name")?,
    };
    let mut chosen = Vec::new();
    for name in form.all("operation") {
        chosen.push(
            kind.supported()
                .find(|it| operation_name(*it) == name)
                .ok_or_else(|| {
                    let names: Vec<_> = kind.supported().map(operation_name).collect();
                    Error::invalid(format!(
                        "{name} does not apply to this resource. Its operations are {}.",
                        names.join(", ")
                    ))
                    .at("operation")
                })?,
        );
    }
    if chosen.is_empty() {
        return Err(Error::invalid("Choose at least one operation.").at("operation"));
    }
    chosen.sort_unstable();
    chosen.dedup();
    Ok((kind.code, name, chosen))
}

/// The host of an ACL. Brokers compare it as text with the client's address, in which Java omits no zero group.
fn host(text: &str) -> Result<String> {
    match text.parse::<IpAddr>().map(|it| it.to_canonical()) {
        Ok(IpAddr::V4(address)) => Ok(address.to_string()),
        Ok(IpAddr::V6(address)) => Ok(address.segments().map(|it| format!("{it:x}")).join(":")),
        Err(_) if text == "*" || ottla_security::acl::AddressRange::parse(text).is_ok() => {
            Ok(text.to_owned())
        }
        Err(_) => Err(Error::invalid(format!(
            "The host {text} would match no client. Use an IP address, a range such as 10.0.0.0/8, or *."
        ))),
    }
}

/// `path` with `acl` in its query. Unlike a hidden field, a query keeps line breaks in names as they are.
pub(super) fn link(path: &str, acl: &Acl) -> String {
    let codes = [
        acl.resource_type.0,
        acl.pattern_type.0,
        acl.operation.0,
        acl.permission.0,
    ]
    .map(|it| it.to_string());
    let codes = ["type", "pattern", "operation", "permission"]
        .into_iter()
        .zip(codes.iter().map(String::as_str));
    let texts = [
        ("name", &*acl.resource_name),
        ("principal", &*acl.principal),
        ("host", &*acl.host),
    ];
    urls::with_query(path, codes.chain(texts))
}

/// The ACL of a [`link`]. It has no wildcard code, so its filter matches no other ACL.
pub(super) fn linked(query: &Fields) -> Result<Acl> {
    let acl = Acl::new(
        (
            ResourceType(query.required("type")?),
            query.text("name"),
            PatternType(query.required("pattern")?),
        ),
        (query.text("principal"), query.text("host")),
        Op(query.required("operation")?),
        Permission(query.required("permission")?),
    );
    acl.validate().map_err(Error::invalid)?;
    Ok(acl)
}

/// `start` completed for each resource in `acls`, which have one principal, host and permission.
pub(super) fn commands(start: &CommandLine, acls: &[Acl]) -> Vec<CommandLine> {
    let resources = acls.chunk_by(|left, right| left.resource_type == right.resource_type);
    let command = |acls: &[Acl]| {
        let first = acls.first()?;
        let verb = if first.permission == Permission::ALLOW {
            "allow"
        } else {
            "deny"
        };
        let mut line = start
            .clone()
            .option(&format!("--{verb}-principal"), &first.principal);
        if first.host != "*" {
            line = line.option(&format!("--{verb}-host"), &first.host);
        }
        line = acls.iter().fold(line, |line, acl| {
            line.option("--operation", operation_name(acl.operation))
        });
        let option = kind_of(first.resource_type)?.option;
        line = match first.resource_type {
            ResourceType::CLUSTER => line.arg(option),
            _ => line.option(option, &first.resource_name),
        };
        if first.pattern_type == PatternType::PREFIXED {
            line = line.option("--resource-pattern-type", "prefixed");
        }
        Some(line)
    };
    resources.filter_map(command).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(query: &str) -> Option<Vec<String>> {
        let acls = granted(&Fields::decode(query.as_bytes())).ok()?;
        let commands = commands(&CommandLine::verbatim("acls"), &acls);
        Some(commands.iter().map(|it| it.text().to_owned()).collect())
    }

    #[test]
    fn presets_grant_what_the_tool_does() {
        assert_eq!(
            lines("role=consumer&principal=a&topic=t&group=*&permission=Deny").expect("valid"),
            [
                "acls --allow-principal User:a --operation Read --operation Describe --topic t",
                "acls --allow-principal User:a --operation Read --group '*'"
            ]
        );
        assert_eq!(
            lines("role=producer&principal=Team:a&topic=t.&prefixed=on").expect("valid"),
            [
                "acls --allow-principal Team:a --operation Write --operation Describe --operation Create --topic t. \
              --resource-pattern-type prefixed"
            ]
        );
    }

    #[test]
    fn a_custom_acl_has_the_host_as_brokers_spell_it() {
        assert_eq!(
            lines("role=custom&principal=a&type=Cluster&operation=AlterConfigs&permission=Deny&host=::1").expect("valid"),
            ["acls --deny-principal User:a --deny-host 0:0:0:0:0:0:0:1 --operation AlterConfigs --cluster"]
        );
    }

    #[test]
    fn an_acl_that_could_not_have_its_intended_effect_is_refused() {
        for fields in [
            "role=consumer&topic=t",
            "role=producer&topic=t&host=example.com",
            "role=producer&topic=t*&prefixed=on",
            "role=custom&permission=Allow&type=Group&name=g&operation=Write",
            "role=custom&permission=Allow&type=Group&name=g",
            "role=custom&permission=Allow&type=Cluster&name=other&operation=All",
        ] {
            assert_eq!(lines(&format!("principal=a&{fields}")), None, "{fields}");
        }
    }

    #[test]
    fn a_link_names_exactly_one_acl() {
        let resource = (ResourceType::GROUP, " a&b\n", PatternType::PREFIXED);
        let mut acl = Acl::new(resource, ("User:<i>/", "*"), Op::ALL, Permission::DENY);
        let read_back = |acl: &Acl| linked(&Fields::decode(&link("", acl).as_bytes()[1..])).ok();
        assert_eq!(read_back(&acl).as_ref(), Some(&acl));
        acl.operation = Op::ANY;
        assert_eq!(read_back(&acl), None);
    }
}
