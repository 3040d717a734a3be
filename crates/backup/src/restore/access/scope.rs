//! [`Scope`]: the resources on which a whole restore may grant rights, and those on which it may not (E2).

use std::collections::BTreeSet;

use ottla_client::admin::{
    acls::{Acl, AclOperation, PatternType, ResourceType},
    transactions::TransactionFilter,
};
use ottla_types::{system_topics::SystemTopic, text::Quoted};

use crate::{
    Context, Error,
    restore::{Plan, effects::Inputs, origin::Fact},
};

type Resource = (ResourceType, String);

#[derive(Debug, Default)]
pub(super) struct Scope {
    /// The resources of the target whose rights are settled.
    settled: BTreeSet<Resource>,
    /// The topics and groups that get their rights from this run.
    restored: BTreeSet<Resource>,
    /// A topic of the target that does not come from the backup. Without one, the target counts as a new cluster.
    own_topic: Option<String>,
}

impl Scope {
    pub(super) async fn read(plan: &Plan, inputs: &Inputs<'_>) -> Result<Self, Error> {
        let (mut scope, target) = (Self::default(), inputs.target);
        let origin = |name: &str| {
            target.origin_of(name).filter(|it| {
                inputs
                    .backup
                    .is_some_and(|backup| it.is_from(&backup.archive.id))
            })
        };
        for name in target
            .topics
            .keys()
            .filter(|it| SystemTopic::named(it).is_none())
        {
            let resource = (ResourceType::TOPIC, name.clone());
            match origin(name) {
                Some(origin) if origin.has(Fact::NoAcls) => scope.restored.insert(resource),
                Some(_) => scope.settled.insert(resource),
                None => {
                    scope.own_topic.get_or_insert_with(|| name.clone());
                    scope.settled.insert(resource)
                }
            };
        }
        let new = plan.topics.iter().filter(|it| !it.is_resumed);
        scope
            .restored
            .extend(new.map(|it| (ResourceType::TOPIC, it.name.clone())));
        if scope.own_topic.is_none() {
            return Ok(scope);
        }
        let system = target
            .topics
            .keys()
            .filter(|it| SystemTopic::named(it).is_some());
        scope
            .settled
            .extend(system.map(|it| (ResourceType::TOPIC, it.clone())));
        let own = inputs.groups.0.iter().filter(|(_, it)| {
            it.offsets.is_empty() || it.offsets.keys().any(|it| origin(&it.topic).is_none())
        });
        scope
            .settled
            .extend(own.map(|it| (ResourceType::GROUP, it.0.clone())));
        let stored = inputs.backup.iter().flat_map(|it| &it.base.groups);
        let stored = stored.map(|it| (ResourceType::GROUP, it.id.clone()));
        scope
            .restored
            .extend(stored.filter(|it| !scope.settled.contains(it)));
        let transactions = inputs
            .admin
            .list_transactions(&TransactionFilter::default())
            .await;
        let ids = transactions
            .context("list the transactional ids")?
            .into_iter();
        scope
            .settled
            .extend(ids.map(|it| (ResourceType::TRANSACTIONAL_ID, it.transactional_id)));
        Ok(scope)
    }

    /// The description of a settled resource to which `acl` adds a rule that `existing` lacks.
    pub(super) fn changed_by(&self, acl: &Acl, existing: &BTreeSet<Acl>) -> Option<String> {
        let kind = match acl.resource_type {
            ResourceType::TOPIC => "topic",
            ResourceType::GROUP => "group",
            ResourceType::TRANSACTIONAL_ID => "transactional id",
            // Most rights on the cluster, on users and on tokens lead to rights on all topics.
            _ => {
                let is_harmless =
                    [AclOperation::CREATE, AclOperation::IDEMPOTENT_WRITE].contains(&acl.operation);
                let topic = self.own_topic.as_ref().filter(|_| !is_harmless)?;
                return Some(format!("a cluster with the topic {}", Quoted(topic)));
            }
        };
        let mut names = matched(&self.settled, acl).peekable();
        names.peek()?;
        let wider = Vec::from_iter(existing.iter().filter(|it| includes(it, acl)));
        let changed = names.filter(|name| !wider.iter().any(|it| matches(it, name)));
        // The user's own topic is a better example than an internal one.
        let name = changed.min_by_key(|it| it.starts_with('_'))?;
        Some(format!("the {kind} {}", Quoted(name)))
    }

    /// The literal ACLs that give the right of `acl` on the restored resources only.
    pub(super) fn limit(&self, acl: &Acl) -> impl Iterator<Item = Acl> {
        // A group may have the name that stands for all groups.
        matched(&self.restored, acl)
            .filter(|it| *it != "*")
            .map(|name| {
                let resource = (acl.resource_type, name, PatternType::LITERAL);
                Acl::new(
                    resource,
                    (&acl.principal, &acl.host),
                    acl.operation,
                    acl.permission,
                )
            })
    }
}

fn matches(acl: &Acl, name: &str) -> bool {
    match acl.pattern_type {
        PatternType::PREFIXED => name.starts_with(&acl.resource_name),
        _ => acl.resource_name == name || acl.resource_name == "*",
    }
}

/// The names of the `resources` to which `acl` applies.
fn matched<'a>(resources: &'a BTreeSet<Resource>, acl: &Acl) -> impl Iterator<Item = &'a str> {
    let first = if matches(acl, "") {
        String::new()
    } else {
        acl.resource_name.clone()
    };
    let from_first = resources.range((acl.resource_type, first)..);
    from_first
        .take_while(|it| it.0 == acl.resource_type && matches(acl, &it.1))
        .map(|it| &*it.1)
}

/// Whether `wider` has the effect of `acl` on the resources that both match.
fn includes(wider: &Acl, acl: &Acl) -> bool {
    (wider.resource_type, wider.permission) == (acl.resource_type, acl.permission)
        && [acl.operation, AclOperation::ALL].contains(&wider.operation)
        && [&*acl.principal, "User:*"].contains(&&*wider.principal)
        && [&*acl.host, "*"].contains(&&*wider.host)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::acl;

    #[test]
    fn a_pattern_that_reaches_a_settled_resource_is_limited_to_the_restored_ones() {
        let topics = |names: &[&str]| {
            names
                .iter()
                .map(|it| (ResourceType::TOPIC, (*it).to_owned()))
                .collect()
        };
        let scope = Scope {
            settled: topics(&["a", "salaries"]),
            restored: topics(&["*", "clicks", "sales"]),
            own_topic: None,
        };
        let existing = BTreeSet::from([acl("a", PatternType::PREFIXED)]);
        for (name, pattern, limited) in [
            ("*", PatternType::LITERAL, Some("clicks sales")),
            ("sal", PatternType::PREFIXED, Some("sales")),
            ("salaries", PatternType::LITERAL, Some("")),
            ("sal", PatternType::LITERAL, None),
            ("*", PatternType::PREFIXED, None),
            ("a", PatternType::LITERAL, None),
        ] {
            let acl = acl(name, pattern);
            let names = Vec::from_iter(scope.limit(&acl).map(|it| it.resource_name)).join(" ");
            assert_eq!(
                scope.changed_by(&acl, &existing).map(|_| &*names),
                limited,
                "{acl}"
            );
        }
    }
}
