//! The ACLs of a topic that is restored or undeleted, possibly under another name.

use std::collections::BTreeSet;

use ottla_types::text::joined;

use super::{Acl, AclOperation, PatternType, Permission, ResourceType};

/// The ACLs to add so that `new_name` has the rules that `name` has in the same cluster, and the obstacle, if there is one.
#[must_use]
pub fn for_new_name(
    existing: &BTreeSet<Acl>,
    name: &str,
    new_name: &str,
) -> (BTreeSet<Acl>, Option<String>) {
    let stored = Vec::from_iter(existing.iter().cloned());
    let rules = Rules {
        stored: &stored,
        earlier: &[],
        existing,
        is_other_cluster: false,
    };
    rules.of_topic(name, new_name)
}

/// Whether the ACL applies to the topic.
#[must_use]
pub fn covers(acl: &Acl, topic: &str) -> bool {
    let name = acl.resource_name.as_str();
    acl.resource_type == ResourceType::TOPIC
        && match acl.pattern_type {
            PatternType::PREFIXED => topic.starts_with(name),
            _ => name == topic || name == "*",
        }
}

/// Whether the ACL allows the principal of `reader` to read from its host.
fn lets_read(acl: &Acl, reader: &Acl) -> bool {
    acl.permission == Permission::ALLOW && decides_reading(acl, reader)
}

/// Whether the ACL allows or denies the principal of `reader` to read from its host.
fn decides_reading(acl: &Acl, reader: &Acl) -> bool {
    [AclOperation::READ, AclOperation::ALL].contains(&acl.operation)
        && (acl.principal == reader.principal || acl.principal == "User:*")
        && (acl.host == reader.host || acl.host == "*")
}

/// The ACLs that bear on a restored topic.
#[derive(Debug)]
pub struct Rules<'a> {
    /// Those of the newest state.
    pub stored: &'a [Acl],
    /// Those around the point in time, if the topic was deleted since. Its ACLs may have been deleted with it.
    pub earlier: &'a [Acl],
    /// Those of the target.
    pub existing: &'a BTreeSet<Acl>,
    /// Whether the source is another cluster, to which the target's ACLs have never applied.
    pub is_other_cluster: bool,
}

impl Rules<'_> {
    /// The ACLs that give `new_name` the rules of `name`, and change the rules of no other topic. Denials come from all
    /// sources, and rights only from the newest state. The text is an obstacle, if the topic would still have more readers.
    #[must_use]
    pub fn of_topic(&self, name: &str, new_name: &str) -> (BTreeSet<Acl>, Option<String>) {
        let existing = self.existing;
        let others = self.earlier.iter().chain(existing);
        let denials = others
            .clone()
            .filter(|it| it.permission == Permission::DENY);
        let is_in_force = |acl: &Acl| existing.contains(acl) && covers(acl, new_name);
        let needed = self.stored.iter().chain(denials);
        let literal = needed
            .filter(|it| covers(it, name) && !is_in_force(it))
            .map(|acl| {
                let mut acl = acl.clone();
                (acl.resource_name, acl.pattern_type) = (new_name.to_owned(), PatternType::LITERAL);
                acl
            });
        let new = BTreeSet::from_iter(literal.filter(|it| !existing.contains(it)));

        let mut current = Vec::from_iter(self.stored.iter().filter(|it| covers(it, name)));
        // The readers of another cluster's topic are unknown if it had no ACLs.
        if !self.is_other_cluster || current.is_empty() {
            current.extend(existing.iter().filter(|it| covers(it, name)));
        }
        let present = Vec::from_iter(existing.iter().filter(|it| covers(it, new_name)));
        let is_denied = |acl: &Acl| {
            let mut rules = present.iter().copied().chain(&new);
            rules.any(|it| it.permission == Permission::DENY && decides_reading(it, acl))
        };
        let is_new_reader = |acl: &Acl| {
            lets_read(acl, acl) && !current.iter().any(|it| lets_read(it, acl)) && !is_denied(acl)
        };
        let readers = present.iter().filter(|it| is_new_reader(it));
        let readers = BTreeSet::from_iter(readers.map(|it| &it.principal));
        let obstacle = if !readers.is_empty() {
            Some(format!(
                "Existing ACLs let {} read {new_name}, but not its source {name}. Choose another name with --as, deny them \
                 Read on {new_name}, or set up its ACLs yourself and use --no-acls.",
                joined(readers)
            ))
        } else if new.is_empty()
            && present.is_empty()
            && others.into_iter().any(|it| covers(it, name))
        {
            Some(format!(
                "The source of {new_name} had ACLs, but none would cover the restored topic, so it may be open to everybody. \
                 Create its ACLs first, or use --no-acls."
            ))
        } else {
            None
        };
        (new, obstacle)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn acl(name: &str, pattern: PatternType) -> Acl {
        let resource = (ResourceType::TOPIC, name, pattern);
        Acl::new(
            resource,
            ("User:alice", "*"),
            AclOperation::READ,
            Permission::ALLOW,
        )
    }

    #[test]
    fn a_single_topic_gets_its_rules_under_its_new_name_only() {
        let stored = [
            acl("ord", PatternType::PREFIXED),
            acl("other", PatternType::LITERAL),
        ];
        let of = |existing: &[Acl], new_name| {
            let existing = BTreeSet::from_iter(existing.iter().cloned());
            let rules = Rules {
                stored: &stored,
                earlier: &[],
                existing: &existing,
                is_other_cluster: false,
            };
            let (acls, obstacle) = rules.of_topic("orders", new_name);
            assert_eq!(obstacle, None);
            Vec::from_iter(acls)
        };
        assert_eq!(of(&[], "orders"), [acl("orders", PatternType::LITERAL)]);
        assert_eq!(of(&stored, "copy"), [acl("copy", PatternType::LITERAL)]);
        assert_eq!(of(&stored, "orders-2"), []);
    }

    fn denial(name: &str) -> Acl {
        let mut acl = acl(name, PatternType::LITERAL);
        acl.permission = Permission::DENY;
        acl
    }

    #[test]
    fn a_deleted_topic_gets_its_denials_back_but_not_its_rights() {
        let earlier = [acl("pay", PatternType::LITERAL), denial("pay")];
        let of = |earlier| {
            let rules = Rules {
                stored: &[],
                earlier,
                existing: &BTreeSet::new(),
                is_other_cluster: false,
            };
            rules.of_topic("pay", "pay")
        };
        assert_eq!(of(&earlier[..]), ([denial("pay")].into(), None));
        let (acls, obstacle) = of(&earlier[..1]);
        assert!(acls.is_empty() && obstacle.unwrap().contains("open to everybody"));
    }

    #[test]
    fn a_new_name_gives_the_records_to_no_new_reader() {
        let existing = BTreeSet::from([acl("app-", PatternType::PREFIXED), denial("app-pay")]);
        let rules = Rules {
            stored: &[],
            earlier: &[],
            existing: &existing,
            is_other_cluster: false,
        };
        let obstacle = rules.of_topic("secret", "app-copy").1.unwrap();
        assert!(
            obstacle.contains("let User:alice read app-copy"),
            "{obstacle}"
        );
        assert_eq!(
            rules.of_topic("app-pay", "app-copy"),
            ([denial("app-copy")].into(), None)
        );
    }
}
