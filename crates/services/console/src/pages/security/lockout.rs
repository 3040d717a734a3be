//! Changes to users and ACLs that would cut the nodes off from each other.
//!
//! A console knows only the node that serves it, so each result says what was not checked.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
};

use ottla_security::{
    Principal,
    acl::{
        Acl, AclFilter, AclIndex, AclOperation, Action, Authorizer, CLUSTER_NAME, Client,
        Permission, ResourceType,
    },
};

use crate::{NodeIdentity, change::Change, format, visit::Visit};

/// The right that the requests between nodes need.
const CLUSTER_ACTION: Action<'static> = Action::new(
    AclOperation::CLUSTER_ACTION,
    ResourceType::CLUSTER,
    CLUSTER_NAME,
);
/// The stand-in for all addresses that no ACL names.
const OTHER_HOST: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);

/// The warning before the SCRAM user `name` is deleted or gets a new password, if the node logs in with it.
pub(super) fn of_user(visit: &Visit, name: &str) -> Option<String> {
    let node = visit.settings.node.as_ref()?;
    let peers = node.peers_of(name);
    (!peers.is_empty()).then(|| {
        format!(
            "Node {} logs in to {} as {name}. After this change its next login fails: {}. Switch the nodes to \
             another user in their JAAS settings first.",
            node.id,
            Vec::from_iter(peers.iter().map(|it| it.name())).join(" and "),
            Vec::from_iter(peers.iter().map(|it| it.outage())).join(", and "),
        )
    })
}

/// The limit of what [`of_user`] knows.
pub(super) fn unknown_users(visit: &Visit) -> String {
    match &visit.settings.node {
        Some(node) => format!("This console knows only the logins of node {}. Other nodes may log in as other users.", node.id),
        None => "This console runs outside the nodes, and does not know as which users they log in to each other. \
                 Replication stops if such a user is deleted or gets a new password.".to_owned(),
    }
}

/// Adds to `change` what adding and removing these ACLs does to the nodes.
pub(super) async fn check_acls(
    visit: &Visit,
    change: Change,
    added: &[Acl],
    removed: &[Acl],
) -> Change {
    if !added
        .iter()
        .chain(removed)
        .any(|it| it.resource_type == ResourceType::CLUSTER)
    {
        return change;
    }
    let filter = AclFilter {
        resource_type: ResourceType::CLUSTER,
        ..AclFilter::default()
    };
    // This also keeps the node's principals from visitors who may not describe the cluster.
    let current = match visit.admin().describe_acls(&filter).await {
        Ok(current) => current,
        Err(error) => {
            return change.unchecked(format!(
                "The nodes need ClusterAction on the cluster, whose ACLs could not be read: {error}"
            ));
        }
    };
    let edit = Edit {
        current: &current,
        added,
        removed,
    };
    let node = visit.settings.node.as_ref();
    let lockouts = node.map(|it| edit.lockouts(it)).unwrap_or_default();
    if let Some((principal, _)) = lockouts.first() {
        let change = change.confirm_by_typing(principal.name());
        return lockouts
            .into_iter()
            .map(|(_, text)| text)
            .fold(change, Change::destructive);
    }
    match edit.risk() {
        Some(risk) => change.unchecked(format!("{risk} {}", unknown_principals(node))),
        None => change,
    }
}

/// The limit of what [`Edit::lockouts`] knows.
fn unknown_principals(node: Option<&NodeIdentity>) -> String {
    let Some(node) = node.filter(|it| it.authorizer.is_some()) else {
        return "This console does not know the nodes' principals or super.users.".to_owned();
    };
    match node.logins.iter().find(|it| it.principal.is_none()) {
        Some(login) => format!(
            "The principal with which node {} connects to {} is unknown.",
            node.id,
            login.peers.name()
        ),
        None => format!(
            "By its own settings, node {} is not affected. The principals and settings of other nodes are unknown.",
            node.id
        ),
    }
}

/// A change to the ACLs of the cluster resource.
struct Edit<'a> {
    current: &'a [Acl],
    added: &'a [Acl],
    removed: &'a [Acl],
}

impl Edit<'_> {
    /// The way in which some principal could lose ClusterAction.
    fn risk(&self) -> Option<&'static str> {
        let has = |acls: &[Acl], permission| {
            acls.iter().any(|it| {
                it.permission == permission
                    && [AclOperation::ALL, AclOperation::CLUSTER_ACTION].contains(&it.operation)
            })
        };
        if has(self.added, Permission::DENY) || has(self.removed, Permission::ALLOW) {
            return Some(
                "This change can take away ClusterAction, which the nodes need to talk to each other.",
            );
        }
        (self.current.is_empty() && !self.added.is_empty()).then_some(
            "The first ACL on the cluster locks out nodes that rely on allow.everyone.if.no.acl.found.",
        )
    }

    /// The principals of `node` that lose ClusterAction, each with a warning.
    fn lockouts<'n>(&self, node: &'n NodeIdentity) -> Vec<(&'n Principal, String)> {
        let lockouts = node.logins.iter().filter_map(|login| {
            let principal = login.principal.as_ref()?;
            let (lost, kept) = self.hosts(node.authorizer.as_ref()?, principal);
            let condition = match lost.contains(&OTHER_HOST) {
                _ if lost.is_empty() => return None,
                true if kept.is_empty() => String::new(),
                true => format!(" unless it connects from {}", format::list(kept)),
                false => format!(" if it connects from {}", format::list(lost)),
            };
            let text = format!(
                "Node {} connects to {} as {principal}, which is not a super user. It loses ClusterAction{condition}: \
                 {}. You may be unable to undo this without adding it to super.users and restarting the nodes.",
                node.id, login.peers.name(), login.peers.outage(),
            );
            Some((principal, text))
        });
        lockouts.collect()
    }

    /// The addresses from which `principal` loses ClusterAction, and those from which it has it afterwards.
    fn hosts(&self, authorizer: &Authorizer, principal: &Principal) -> (Vec<IpAddr>, Vec<IpAddr>) {
        let (mut before, mut after) = (AclIndex::default(), AclIndex::default());
        self.current.iter().for_each(|it| before.insert(it.clone()));
        let all = self.current.iter().chain(self.added);
        let remaining = all.clone().filter(|it| !self.removed.contains(it));
        remaining.for_each(|it| after.insert(it.clone()));
        let hosts: BTreeSet<IpAddr> = all
            .filter_map(|it| it.host.split('/').next()?.parse().ok())
            .chain([OTHER_HOST])
            .collect();
        let allows = |acls, host| {
            authorizer
                .decide(acls, Client::new(principal, host), CLUSTER_ACTION)
                .is_allowed()
        };
        let (kept, mut lost): (Vec<_>, Vec<_>) =
            hosts.into_iter().partition(|it| allows(&after, *it));
        lost.retain(|it| allows(&before, *it));
        (lost, kept)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Peers;

    fn allow(user: &str, host: &str) -> Acl {
        let mut acl = CLUSTER_ACTION.allowing(&Principal::user(user));
        acl.host = host.to_owned();
        acl
    }

    fn deny(user: &str, host: &str) -> Acl {
        let mut acl = allow(user, host);
        (acl.permission, acl.operation) = (Permission::DENY, AclOperation::ALL);
        acl
    }

    fn warning(authorizer: Authorizer, [current, added, removed]: [&[Acl]; 3]) -> String {
        let node = NodeIdentity::new(1, Some(authorizer))
            .principal(Peers::Brokers, Some(Principal::user("node")));
        let edit = Edit {
            current,
            added,
            removed,
        };
        let text: String = edit.lockouts(&node).into_iter().map(|it| it.1).collect();
        assert!(text.is_empty() || edit.risk().is_some());
        text
    }

    #[test]
    fn a_deny_or_the_removal_of_the_last_allow_locks_a_node_out() {
        let check = |acls: [&[Acl]; 3]| warning(Authorizer::default(), acls);
        let own = [allow("node", "*")];
        assert!(check([&own, &[], &own]).contains("loses ClusterAction:"));
        assert!(check([&own, &[deny("*", "*")], &[]]).contains("loses ClusterAction:"));
        assert!(
            check([&own, &[deny("node", "10.0.0.1")], &[]])
                .contains("if it connects from 10.0.0.1:")
        );
        assert!(
            check([&[allow("node", "*"), allow("node", "10.0.0.1")], &[], &own])
                .contains("unless it connects from 10.0.0.1:")
        );
        assert_eq!(check([&own, &[deny("alice", "*")], &[]]), "");
        assert_eq!(
            check([&[allow("node", "*"), allow("*", "*")], &[], &own]),
            ""
        );
    }

    #[test]
    fn the_first_acl_locks_out_a_node_that_is_no_super_user() {
        let acls: [&[Acl]; 3] = [&[], &[allow("alice", "*")], &[]];
        assert_ne!(warning(Authorizer::new("", true), acls), "");
        assert_eq!(warning(Authorizer::new("User:node", true), acls), "");
    }

    #[test]
    fn an_unknown_principal_is_not_called_unaffected() {
        let node =
            NodeIdentity::new(1, Some(Authorizer::default())).principal(Peers::Controllers, None);
        assert!(unknown_principals(Some(&node)).ends_with("the controllers is unknown."));
        assert!(unknown_principals(None).contains("does not know"));
    }
}
