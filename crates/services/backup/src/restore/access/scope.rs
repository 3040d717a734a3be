//! [`Scope`]: the resources on which a whole restore may grant rights, and those on which it may not (E2).

use std::collections::BTreeSet;

use ottla_client::admin::{
    acls::{Acl, AclOperation, PatternType, ResourceType},
    transactions::TransactionFilter,
};
use ottla_types::{system_topics::SystemTopic, text::Quoted};

use crate::{
    Context, Error,
    restore::{Plan, brokers::ask_all, effects::Inputs, origin::Fact},
};

type Resource = (ResourceType, String);

#[derive(Debug, Default)]
pub(super) struct Scope {
    /// The resources of the target on which nobody may gain a right.
    settled: BTreeSet<Resource>,
    /// The topics and groups that get their rights from this run.
    restored: BTreeSet<Resource>,
    /// A resource of the target that does not come from the backup. Without one, the target counts as a new cluster.
    own: Option<Resource>,
}

impl Scope {
    pub(super) async fn read(plan: &Plan, inputs: &Inputs<'_>) -> Result<Self, Error> {
        let (mut scope, target) = (Self::default(), inputs.target);
        let origin = |name: &str| {
            let backup = &inputs.backup?.archive.id;
            target.origin_of(name).filter(|it| it.is_from(backup))
        };
        let (system, topics): (Vec<_>, Vec<_>) = target
            .topics
            .keys()
            .partition(|it| SystemTopic::named(it).is_some());
        for name in topics {
            let resource = (ResourceType::TOPIC, name.clone());
            match origin(name) {
                Some(origin) if origin.has(Fact::NoAcls) => scope.restored.extend([resource]),
                Some(_) => scope.settled.extend([resource]),
                None => scope.add_own(resource),
            }
        }
        let new = plan.topics.iter().filter(|it| !it.is_resumed);
        scope
            .restored
            .extend(new.map(|it| (ResourceType::TOPIC, it.name.clone())));
        for (id, group) in &inputs.groups.0 {
            if group.is_own(|topic| origin(topic).is_some()) {
                scope.add_own((ResourceType::GROUP, id.clone()));
            }
        }
        let stored = inputs.backup.iter().flat_map(|it| &it.base.groups);
        let stored = stored.map(|it| (ResourceType::GROUP, it.id.clone()));
        scope
            .restored
            .extend(stored.filter(|it| !scope.settled.contains(it)));
        let (admin, action) = (inputs.admin, "list the transactional ids");
        admin
            .check_transaction_coordinators()
            .await
            .context_at(admin, action)?;
        let list = async |_: &[i32]| admin.list_transactions(&TransactionFilter::default()).await;
        let transactions = Box::pin(ask_all(admin, list)).await;
        for transaction in transactions.context_at(admin, action)? {
            scope.add_own((ResourceType::TRANSACTIONAL_ID, transaction.transactional_id));
        }
        if scope.own.is_some() {
            let system = system
                .into_iter()
                .map(|it| (ResourceType::TOPIC, it.clone()));
            scope.settled.extend(system);
        }
        Ok(scope)
    }

    fn add_own(&mut self, resource: Resource) {
        self.own.get_or_insert_with(|| resource.clone());
        self.settled.insert(resource);
    }

    /// The description of a settled resource to which `acl` adds a rule that `existing` lacks.
    pub(super) fn changed_by(&self, acl: &Acl, existing: &BTreeSet<Acl>) -> Option<String> {
        let Some(kind) = noun(acl.resource_type) else {
            // Most rights on the cluster, on users and on tokens lead to rights on all resources.
            let is_harmless =
                [AclOperation::CREATE, AclOperation::IDEMPOTENT_WRITE].contains(&acl.operation);
            let (kind, name) = self.own.as_ref().filter(|_| !is_harmless)?;
            return Some(format!(
                "a cluster with the {} {}",
                noun(*kind)?,
                Quoted(name)
            ));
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

/// The noun for a type of resource that a [`Scope`] lists.
const fn noun(kind: ResourceType) -> Option<&'static str> {
    match kind {
        ResourceType::TOPIC => Some("topic"),
        ResourceType::GROUP => Some("group"),
        ResourceType::TRANSACTIONAL_ID => Some("transactional id"),
        _ => None,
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
            own: None,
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
