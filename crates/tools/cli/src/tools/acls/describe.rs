//! ACLs in words and in JSON.

use std::collections::BTreeMap;

use ottla_client::admin::acls::{Acl, Permission};
use ottla_operations::cluster_file::{operation_name, resource_text};
use ottla_types::text::joined;
use serde_json::{Value, json};

/// Returns a line for each resource of `acls`, such as `allow Read, Describe on topic orders`.
pub(in crate::tools) fn in_words(acls: &[Acl]) -> Vec<String> {
    let mut lines: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for acl in acls {
        let permission = if acl.permission == Permission::DENY {
            "DENY"
        } else {
            "allow"
        };
        let operations = lines.entry((permission, resource_text(acl))).or_default();
        operations.push(operation_name(acl.operation));
    }
    let line = |((permission, resource), operations): ((&str, String), Vec<String>)| {
        format!("{permission} {} on {resource}", joined(operations))
    };
    lines.into_iter().map(line).collect()
}

pub(in crate::tools) fn document(acl: &Acl) -> Value {
    json!({
        "resourceType": acl.resource_type.to_string(),
        "resourceName": acl.resource_name,
        "patternType": acl.pattern_type.to_string(),
        "principal": acl.principal,
        "host": acl.host,
        "operation": acl.operation.to_string(),
        "permissionType": acl.permission.to_string(),
    })
}
