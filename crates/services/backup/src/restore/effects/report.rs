//! The effects as text and as JSON (E1).

use std::fmt;

use ottla_client::admin::acls::{Acl, PatternType, ResourceType};
use ottla_types::text::{Escaped, Quoted, joined};
use serde_json::{Value, json};

use super::Effects;
use crate::{restore::text::length, state::Quota};

fn acl_text(acl: &Acl) -> String {
    let kind = acl
        .resource_type
        .to_string()
        .to_lowercase()
        .replace('_', " ");
    let name = Quoted(&acl.resource_name);
    let resource = match acl.pattern_type {
        _ if acl.resource_type == ResourceType::CLUSTER => "the cluster".to_owned(),
        PatternType::PREFIXED => format!("every {kind} that begins with {name}"),
        _ if acl.resource_name == "*" => format!("every {kind}"),
        _ => format!("the {kind} {name}"),
    };
    let host = match &*acl.host {
        "*" => String::new(),
        host => format!(" from {}", Quoted(host)),
    };
    format!(
        "{} {}{host} {} on {resource}",
        acl.permission,
        Quoted(&acl.principal),
        acl.operation
    )
}

fn acl_json(acl: &Acl) -> Value {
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

fn pairs<'a>(values: impl IntoIterator<Item = (&'a String, impl fmt::Display)>) -> String {
    let pairs = values
        .into_iter()
        .map(|(key, value)| format!("{key}={value}"));
    Escaped(joined(pairs)).to_string()
}

fn entity(quota: &Quota) -> String {
    joined(quota.entity.iter().map(|(kind, name)| match name {
        Some(name) => format!("{} {}", Escaped(kind), Quoted(name)),
        None => format!("the default {}", Escaped(kind)),
    }))
}

impl Effects {
    /// The numbers of ACLs, quotas and groups, as the end of a sentence.
    pub(in crate::restore) fn counts(&self) -> String {
        format!(
            "{}, {}, and the offsets of {}",
            length(&self.acls.new, "ACL"),
            length(&self.quotas, "quota"),
            length(&self.groups, "group")
        )
    }

    /// Adds its members to the JSON object of a plan.
    pub(in crate::restore) fn add_to(&self, plan: &mut Value) {
        let groups = self
            .groups
            .iter()
            .map(|it| json!({"id": it.id, "offsets": it.offsets.len(), "moved": it.moved}));
        let left_out = self
            .acls
            .left_out
            .iter()
            .map(|(acl, reason)| json!({"acl": acl_json(acl), "reason": reason}));
        let quotas = self
            .quotas
            .iter()
            .map(|it| json!({"entity": it.entity, "values": it.values}));
        plan["groups"] = groups.collect();
        plan["groupConfigs"] = json!(self.group_settings);
        plan["acls"] = self.acls.new.len().into();
        plan["newAcls"] = self.acls.new.iter().map(acl_json).collect();
        plan["omittedAcls"] = left_out.collect();
        plan["quotas"] = self.quotas.len().into();
        plan["newQuotas"] = quotas.collect();
        plan["producerIdFloor"] = json!(self.floors.producer);
        plan["schemaIdFloor"] = json!(self.floors.schema);
    }
}

impl fmt::Display for Effects {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for acl in &self.acls.new {
            writeln!(f, "ACL: {}", acl_text(acl))?;
        }
        for (acl, reason) in &self.acls.left_out {
            writeln!(f, "ACL left out: {}, since {reason}", acl_text(acl))?;
        }
        for quota in &self.quotas {
            writeln!(f, "Quota of {}: {}", entity(quota), pairs(&quota.values))?;
        }
        for (group, settings) in &self.group_settings {
            writeln!(
                f,
                "Settings of group {}: {}",
                Quoted(group),
                pairs(settings)
            )?;
        }
        for group in &self.groups {
            let offsets = Vec::from_iter(group.offsets.keys());
            write!(
                f,
                "Group {}: {}",
                Quoted(&group.id),
                length(&offsets, "offset")
            )?;
            match group.moved {
                0 => writeln!(f)?,
                moved => writeln!(
                    f,
                    ", {moved} outside the restored records and moved to the nearest end"
                )?,
            }
        }
        if let Some(floor) = self.floors.producer {
            writeln!(f, "New producer ids: from {floor}")?;
        }
        if let Some(floor) = self.floors.schema {
            writeln!(f, "New schema ids: above {floor}")?;
        }
        Ok(())
    }
}
