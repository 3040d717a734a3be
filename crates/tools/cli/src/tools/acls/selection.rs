//! The resources and ACLs that a command line of `kafka-acls` selects.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use ottla_client::admin::acls::{
    Acl, AclFilter, AclOperation as Op, CLUSTER_NAME, PatternType, Permission, ResourceType,
    supported_operations,
};

use crate::{
    args::{
        options::{ParseError, Parsed},
        principal::principals,
    },
    io::Sink,
    java::exception::Exception,
    shared::tool_error::ToolError,
};

/// A resource pattern, or a filter for such patterns.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pattern {
    resource_type: ResourceType,
    name: String,
    pattern_type: PatternType,
}

/// An ACL without its resource.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Entry {
    pub(super) principal: String,
    host: String,
    operation: Op,
    permission: Permission,
}

/// ACLs by resource.
pub(super) type Acls = BTreeMap<Pattern, BTreeSet<Entry>>;

impl Pattern {
    /// The filter for `entry` on this pattern, or for all entries.
    pub(super) fn filter(&self, entry: Option<&Entry>) -> AclFilter {
        let mut filter = AclFilter {
            resource_type: self.resource_type,
            resource_name: Some(self.name.clone()),
            pattern_type: self.pattern_type,
            ..AclFilter::default()
        };
        if let Some(entry) = entry {
            filter.principal = Some(entry.principal.clone());
            filter.host = Some(entry.host.clone());
            (filter.operation, filter.permission) = (entry.operation, entry.permission);
        }
        filter
    }

    pub(super) fn acl(&self, entry: &Entry) -> Acl {
        let resource = (self.resource_type, &*self.name, self.pattern_type);
        Acl::new(
            resource,
            (&entry.principal, &entry.host),
            entry.operation,
            entry.permission,
        )
    }

    fn cluster() -> Self {
        Self {
            resource_type: ResourceType::CLUSTER,
            name: CLUSTER_NAME.to_owned(),
            pattern_type: PatternType::LITERAL,
        }
    }
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            resource_type,
            name,
            pattern_type,
        } = self;
        write!(
            f,
            "ResourcePattern(resourceType={resource_type}, name={name}, patternType={pattern_type})"
        )
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            principal,
            host,
            operation,
            permission,
        } = self;
        write!(
            f,
            "(principal={principal}, host={host}, operation={operation}, permissionType={permission})"
        )
    }
}

/// Groups ACLs by their resource.
pub(super) fn by_resource(acls: impl IntoIterator<Item = Acl>) -> Acls {
    let mut grouped = Acls::new();
    for acl in acls {
        let pattern = Pattern {
            resource_type: acl.resource_type,
            name: acl.resource_name,
            pattern_type: acl.pattern_type,
        };
        grouped.entry(pattern).or_default().insert(Entry {
            principal: acl.principal,
            host: acl.host,
            operation: acl.operation,
            permission: acl.permission,
        });
    }
    grouped
}

pub(super) fn pattern_type(parsed: &Parsed) -> Result<PatternType, ParseError> {
    const OPTION: &str = "resource-pattern-type";
    let name = parsed.value(OPTION)?.unwrap_or_default();
    let mut types = [
        PatternType::ANY,
        PatternType::MATCH,
        PatternType::LITERAL,
        PatternType::PREFIXED,
    ]
    .into_iter();
    let found = types.find(|it| it.to_string().eq_ignore_ascii_case(name));
    found.ok_or_else(|| ParseError::Conversion {
        option: OPTION.to_owned(),
        value: name.to_owned(),
    })
}

/// The resources that the options name.
pub(super) fn patterns(parsed: &Parsed) -> Result<BTreeSet<Pattern>, ParseError> {
    let pattern_type = pattern_type(parsed)?;
    let mut patterns = BTreeSet::new();
    for (option, resource_type) in [
        ("topic", ResourceType::TOPIC),
        ("group", ResourceType::GROUP),
        ("transactional-id", ResourceType::TRANSACTIONAL_ID),
        ("delegation-token", ResourceType::DELEGATION_TOKEN),
        ("user-principal", ResourceType::USER),
    ] {
        patterns.extend(parsed.values(option).into_iter().map(|name| {
            let is_verbatim = resource_type == ResourceType::TRANSACTIONAL_ID;
            let name = if is_verbatim { name } else { name.trim() }.to_owned();
            Pattern {
                resource_type,
                name,
                pattern_type,
            }
        }));
    }
    if pattern_type == PatternType::LITERAL && (parsed.has("cluster") || parsed.has("idempotent")) {
        patterns.insert(Pattern::cluster());
    }
    Ok(patterns)
}

/// The ACLs to add or remove. A resource has no entries if no principal was named.
pub(super) fn selected(parsed: &Parsed, err: &Sink) -> Result<Acls, ToolError> {
    let (is_producer, is_consumer) = (parsed.has("producer"), parsed.has("consumer"));
    let named = operations(parsed);
    let mut patterns = patterns(parsed)?;
    if patterns.is_empty() {
        return Err(ToolError::usage(
            "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token <Delegation Token ID>",
        ));
    }
    if parsed.has("idempotent") {
        patterns.insert(Pattern::cluster());
    }
    let mut acls = Acls::new();
    for pattern in patterns {
        let operations: &[Op] = match (pattern.resource_type, is_producer, is_consumer) {
            (_, false, false) => &named,
            (ResourceType::TOPIC, true, true) => &[Op::READ, Op::WRITE, Op::DESCRIBE, Op::CREATE],
            (ResourceType::TOPIC, true, false) => &[Op::WRITE, Op::DESCRIBE, Op::CREATE],
            (ResourceType::TOPIC, false, true) => &[Op::READ, Op::DESCRIBE],
            (ResourceType::TRANSACTIONAL_ID, true, _) => &[Op::WRITE, Op::DESCRIBE],
            (ResourceType::GROUP, _, true) => &[Op::READ],
            (ResourceType::CLUSTER, ..) if parsed.has("idempotent") => &[Op::IDEMPOTENT_WRITE],
            _ => continue,
        };
        let entries = entries(parsed, operations, err)?;
        let supported = supported_operations(pattern.resource_type);
        if entries.iter().any(|it| !supported.contains(&it.operation)) {
            let names: Vec<_> = supported.iter().map(Op::to_string).collect();
            let (resource_type, names) = (pattern.resource_type, names.join(", "));
            let message =
                format!("ResourceType {resource_type} only supports operations [{names}]");
            let given = parsed.values("operation").join(", ");
            let precise =
                Exception::illegal_argument(format!("{message}, but --operation is: {given}"));
            return Err(ToolError::usage(message).caused_by(precise));
        }
        acls.insert(pattern, entries);
    }
    Ok(acls)
}

/// The values of `--operation`, such as `DescribeConfigs`, in any case. An unknown name becomes an operation that
/// no resource supports.
fn operations(parsed: &Parsed) -> Vec<Op> {
    if !parsed.has("operation") {
        return vec![Op::ALL];
    }
    let operation = |name: &str| {
        let is_named = |it: &Op| {
            it.to_string()
                .replace('_', "")
                .eq_ignore_ascii_case(name.trim())
        };
        (Op::ALL.0..=Op::TWO_PHASE_COMMIT.0)
            .map(Op)
            .find(is_named)
            .unwrap_or(Op(0))
    };
    parsed
        .values("operation")
        .into_iter()
        .map(operation)
        .collect()
}

/// An entry for each combination of principal, host and operation.
fn entries(parsed: &Parsed, operations: &[Op], err: &Sink) -> Result<BTreeSet<Entry>, ToolError> {
    let mut entries = BTreeSet::new();
    for (prefix, permission) in [("allow", Permission::ALLOW), ("deny", Permission::DENY)] {
        let mut hosts = parsed.values(&format!("{prefix}-host"));
        if hosts.is_empty() {
            hosts.push("*");
        }
        for principal in principals(parsed, &format!("{prefix}-principal"), err)? {
            for host in &hosts {
                entries.extend(operations.iter().map(|operation| Entry {
                    principal: principal.to_string(),
                    host: host.trim().to_owned(),
                    operation: *operation,
                    permission,
                }));
            }
        }
    }
    Ok(entries)
}
