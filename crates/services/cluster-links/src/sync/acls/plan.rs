//! The decisions about ACLs. No I/O.
//!
//! A1  the link deletes only ACLs that it has created, or taken over with a reversed topic
//! A2  a prefix or a wildcard on topics or groups is narrowed to the copied names, since it would cover any that the target
//!     creates later
//! A3  the source no longer changes the rights on a stopped topic, and revokes none of its users' other rights
//! A4  a copied ALLOW comes with each DENY that limits it
//! A5  the link does not undo the target's deletion of its own ACL on a group or a transactional id, since the source's may be
//!     a copy of that one
//! A6  a plan that only restricts gives nobody a right, and deletes no DENY

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
    sync::Arc,
};

use ottla_client::admin::acls::{Acl, AclOperation, PatternType, Permission, ResourceType};

use crate::{Settings, listed, store::AclOwner};

pub(super) const EVERYBODY: &str = "User:*";

pub(super) type Names = BTreeSet<Arc<str>>;

#[derive(Default)]
pub(super) struct Topics {
    /// The names that the link copies.
    pub(super) active: Names,
    /// The target's own names.
    pub(super) foreign: Names,
}

/// The facts from which the changes follow.
#[derive(Default)]
pub(super) struct Facts {
    pub(super) source: BTreeSet<Acl>,
    /// The target's ACLs.
    pub(super) present: BTreeSet<Acl>,
    pub(super) owners: BTreeMap<Acl, AclOwner>,
    pub(super) of_other_links: BTreeSet<Acl>,
    pub(super) topics: Topics,
    /// The groups that the link copies.
    pub(super) groups: Names,
    /// The copies that may stay without an ACL, since everybody may use them at the source.
    pub(super) open: Names,
    /// A6
    pub(super) only_restricts: bool,
    pub(super) stopped: Names,
    /// The copies whose source topic is deleted or replaced, and the topics with saved records. They get no further readers.
    pub(super) orphaned: Names,
    /// The active topics that were the source before a reverse.
    pub(super) reversed: Names,
    /// Set if the target opens topics without ACLs to everybody: the principal of a DENY that only prevents this.
    pub(super) closer: Option<String>,
}

/// The changes of one round, in their order.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) wanted: BTreeSet<Acl>,
    pub(super) stored_before: Vec<(Acl, Option<AclOwner>)>,
    pub(super) creations: BTreeSet<Acl>,
    pub(super) deletions: BTreeSet<Acl>,
    pub(super) stored_after: Vec<(Acl, Option<AclOwner>)>,
    /// The source's ACLs that are copied only for some names.
    pub(super) narrowed: BTreeSet<Acl>,
    pub(super) notes: Vec<String>,
}

/// The start of the names that a prefixed or wildcard ACL covers.
pub(super) fn prefix(acl: &Acl) -> Option<&str> {
    match acl.pattern_type {
        PatternType::PREFIXED => Some(&acl.resource_name),
        _ => (acl.resource_name == "*").then_some(""),
    }
}

pub(super) fn covered<'a>(acl: &'a Acl, names: &'a Names) -> impl Iterator<Item = &'a Arc<str>> {
    let start = prefix(acl).unwrap_or(&acl.resource_name);
    let from = names.range::<str, _>((Bound::Included(start), Bound::Unbounded));
    from.take_while(move |it| &***it == start || prefix(acl).is_some() && it.starts_with(start))
}

fn covers(acl: &Acl, names: &Names) -> bool {
    covered(acl, names).next().is_some()
}

fn covers_topic(acl: &Acl, topics: &Names) -> bool {
    is_on_topic(acl) && covers(acl, topics)
}

pub(super) fn is_on_topic(acl: &Acl) -> bool {
    acl.resource_type == ResourceType::TOPIC
}

pub(super) fn allows(acl: &Acl) -> bool {
    acl.permission == Permission::ALLOW
}

fn with_resource(acl: &Acl, name: &str, pattern: PatternType) -> Acl {
    Acl::new(
        (acl.resource_type, name, pattern),
        (&acl.principal, &acl.host),
        acl.operation,
        acl.permission,
    )
}

/// A literal ACL for each of `names` that `acl` covers. A group can be named `*`, but its ACL would be a wildcard.
fn narrowed<'a>(acl: &'a Acl, names: &'a Names) -> impl Iterator<Item = Acl> {
    let names = covered(acl, names).filter(|it| &***it != "*");
    names.map(|it| with_resource(acl, it, PatternType::LITERAL))
}

/// Whether the names of `outer` include those of `inner`.
pub(super) fn contains(outer: &Acl, inner: &Acl) -> bool {
    (&outer.resource_name, outer.pattern_type) == (&inner.resource_name, inner.pattern_type)
        || prefix(outer).is_some_and(|it| {
            prefix(inner)
                .unwrap_or(&inner.resource_name)
                .starts_with(it)
        })
}

/// The part of `deny` that limits `allow`.
fn limit(allow: &Acl, deny: &Acl) -> Option<Acl> {
    let principals = [&*allow.principal, &*deny.principal];
    if allow.resource_type != deny.resource_type
        || allow.principal != deny.principal && !principals.contains(&EVERYBODY)
    {
        return None;
    }
    let inner = contains(allow, deny)
        .then_some(deny)
        .or_else(|| contains(deny, allow).then_some(allow))?;
    Some(with_resource(
        deny,
        &inner.resource_name,
        inner.pattern_type,
    ))
}

/// Whether the ACL applies to one of `users`.
fn applies_to(acl: &Acl, users: &BTreeSet<&str>) -> bool {
    users.contains(&*acl.principal)
        || users.contains(EVERYBODY)
        || acl.principal == EVERYBODY && !users.is_empty()
}

/// The principal and the resource of an ACL.
pub(super) fn brief(acl: &Acl) -> String {
    let kind = match acl.resource_type {
        ResourceType::TOPIC => "topic",
        ResourceType::GROUP => "group",
        ResourceType::TRANSACTIONAL_ID => "transactional id",
        ResourceType::CLUSTER => return format!("{} on the cluster", acl.principal),
        ResourceType::USER => "user",
        _ => "delegation token",
    };
    let name = prefix(acl).map_or_else(|| acl.resource_name.clone(), |it| format!("{it}*"));
    format!("{} on {kind} {name}", acl.principal)
}

impl Plan {
    fn note<'a>(&mut self, text: &str, acls: impl IntoIterator<Item = &'a Acl>) {
        let acls = Vec::from_iter(BTreeSet::from_iter(acls.into_iter().map(brief)));
        self.notes
            .extend((!acls.is_empty()).then(|| format!("{text}: {}.", listed(&acls))));
    }
}

impl Facts {
    pub(super) fn is_created(&self, acl: &Acl) -> bool {
        self.owners.get(acl) == Some(&AclOwner::Link)
    }

    /// Whether the target has the ACL, and no link has created it.
    fn is_targets(&self, acl: &Acl) -> bool {
        self.present.contains(acl) && !self.is_created(acl) && !self.of_other_links.contains(acl)
    }

    /// Whether the ACL may be copied as it is (A2).
    fn fits(&self, acl: &Acl) -> bool {
        prefix(acl).is_none()
            || self.is_targets(acl)
            || acl.resource_type == ResourceType::TRANSACTIONAL_ID
    }

    /// Finds the ACLs that the target is to have.
    fn select(&self, settings: &Settings, plan: &mut Plan) {
        // A DENY is copied for any principal, since it may limit what a wildcard allows.
        let included = || {
            self.source
                .iter()
                .filter(|it| !allows(it) || settings.principals.matches(&it.principal))
        };
        let on_topics =
            Vec::from_iter(included().filter(|it| covers_topic(it, &self.topics.active)));
        let mut users = BTreeSet::from_iter(on_topics.iter().map(|it| &*it.principal));
        users.extend(self.open.first().map(|_| EVERYBODY));
        let others = included().filter(|acl| {
            let is_selected = match acl.resource_type {
                ResourceType::GROUP => {
                    prefix(acl).is_some() || settings.groups.accepts(&acl.resource_name)
                }
                kind => kind == ResourceType::TRANSACTIONAL_ID,
            };
            is_selected && (applies_to(acl, &users) || self.is_created(acl))
        });
        let (whole, wide): (Vec<_>, Vec<_>) = on_topics
            .iter()
            .copied()
            .chain(others)
            .partition(|it| self.fits(it));
        plan.wanted.extend(whole.iter().copied().cloned());
        for acl in &wide {
            let names = match is_on_topic(acl) {
                true => &self.topics.active,
                false => &self.groups,
            };
            plan.wanted.extend(narrowed(acl, names));
        }
        let opens_orphan =
            |it: &Acl| allows(it) && !self.present.contains(it) && covers_topic(it, &self.orphaned);
        plan.wanted.retain(|it| !opens_orphan(it));
        if self.only_restricts {
            self.keep_granted(plan);
        }
        // A4
        let grants = plan.wanted.iter().filter(|it| {
            allows(it) && !self.is_targets(it) && (prefix(it).is_some() || !is_on_topic(it))
        });
        let denials = Vec::from_iter(
            self.source
                .iter()
                .filter(|it| !allows(it) && !plan.wanted.contains(it)),
        );
        let limits = grants.flat_map(|allow| denials.iter().filter_map(|deny| limit(allow, deny)));
        let limits = Vec::from_iter(limits.filter(|it| {
            !covers_topic(it, &self.stopped) && !covers_topic(it, &self.topics.foreign)
        }));
        plan.wanted.extend(limits);
        plan.narrowed = wide.iter().copied().cloned().collect();
        self.note_narrowed(&wide, plan);
        let wildcards = whole
            .into_iter()
            .filter(|it| allows(it) && prefix(it) == Some("") && !self.is_targets(it));
        plan.note(
            "These wildcards are copied as they are, so they apply to this whole cluster",
            wildcards,
        );
    }

    /// Names the narrowed ALLOW ACLs, and the DENY ACLs that an operator has to create with them.
    fn note_narrowed(&self, narrowed: &[&Acl], plan: &mut Plan) {
        let grants = Vec::from_iter(narrowed.iter().copied().filter(|it| allows(it)));
        let denials = self.source.iter().filter(|it| !allows(it));
        let limits = denials.flat_map(|deny| grants.iter().filter_map(move |it| limit(it, deny)));
        let limits = Vec::from_iter(
            limits.filter(|it| !plan.wanted.contains(it) && !self.present.contains(it)),
        );
        plan.note(
            "These ACLs are copied only for the link's topics and groups. If an application creates new ones after the switch, grant its ACL here",
            grants,
        );
        plan.note(
            "Before you grant such an ACL, create the source's Deny ACLs that limit it",
            &limits,
        );
    }

    /// Limits the wanted rights to those that the target grants now (A6).
    fn keep_granted(&self, plan: &mut Plan) {
        let grants = |outer: &Acl, inner: &Acl| {
            contains(outer, inner)
                && with_resource(outer, &inner.resource_name, inner.pattern_type) == *inner
        };
        let copied = self
            .present
            .iter()
            .filter(|it| allows(it) && self.is_created(it));
        let prefixes = Vec::from_iter(copied.clone().filter(|it| prefix(it).is_some()));
        let withheld = Vec::from_iter(plan.wanted.extract_if(.., |acl| {
            allows(acl) && !self.present.contains(acl) && !prefixes.iter().any(|it| grants(it, acl))
        }));
        // A right that the source has replaced by a wider one stays until a round copies that.
        let wider = Vec::from_iter(withheld.iter().filter(|it| prefix(it).is_some()));
        plan.wanted.extend(
            copied
                .filter(|acl| wider.iter().any(|it| grants(it, acl)))
                .cloned(),
        );
    }

    /// Adds an ACL for each copy that would be open to everybody without one.
    fn close(&self, principal: &str, plan: &mut Plan) {
        let all = plan
            .wanted
            .iter()
            .chain(self.present.iter().filter(|it| !self.is_created(it)));
        let guarded = BTreeSet::from_iter(
            all.filter(|it| is_on_topic(it))
                .flat_map(|it| covered(it, &self.topics.active)),
        );
        let open = self
            .topics
            .active
            .difference(&self.open)
            .filter(|it| !guarded.contains(it));
        let closing = Vec::from_iter(open.map(|name| {
            let resource = (ResourceType::TOPIC, &**name, PatternType::LITERAL);
            Acl::new(
                resource,
                (principal, "*"),
                AclOperation::ALL,
                Permission::DENY,
            )
        }));
        plan.note("Topics without an ACL are open to everybody in this cluster, so these Deny ACLs close copies to all but super users", &closing);
        plan.wanted.extend(closing);
    }

    /// Plans the creations. `moved` has the users of stopped topics.
    fn add(&self, moved: &BTreeSet<&str>, plan: &mut Plan) {
        let has_moved = |acl: &Acl| !is_on_topic(acl) && applies_to(acl, moved);
        let grants = Vec::from_iter(plan.wanted.iter().filter(|it| {
            allows(it) && !self.present.contains(it) && !self.owners.contains_key(it)
        }));
        for acl in &plan.wanted {
            let own = (acl.clone(), Some(AclOwner::Link));
            match self.owners.get(acl) {
                None if prefix(acl).is_none() && covers_topic(acl, &self.reversed) => {
                    plan.stored_before.push(own)
                }
                None if self.is_targets(acl) && is_on_topic(acl) => {}
                None if self.is_targets(acl) => plan
                    .stored_before
                    .push((acl.clone(), Some(AclOwner::Target))),
                None if !has_moved(acl) => plan.stored_before.push(own),
                // Such an ACL is created only once, so it must exist before it is stored.
                None if allows(acl) || grants.iter().any(|it| limit(it, acl).is_some()) => {
                    plan.stored_after.push(own)
                }
                Some(AclOwner::Link) if !has_moved(acl) => {}
                _ => continue,
            }
            plan.creations
                .extend((!self.present.contains(acl)).then(|| acl.clone()));
        }
    }

    /// Plans the deletions.
    fn remove(&self, moved: &BTreeSet<&str>, plan: &mut Plan) {
        let mut surplus =
            Vec::from_iter(self.owners.iter().filter(|it| !plan.wanted.contains(it.0)));
        surplus.retain(|it| !self.only_restricts || allows(it.0) && *it.1 == AclOwner::Link);
        // The fate of a DENY depends on the ALLOW ACLs that stay.
        surplus.sort_by_key(|it| !allows(it.0));
        for (acl, owner) in surplus {
            let is_copied = covers_topic(acl, &self.topics.active);
            let is_others = *owner == AclOwner::Target
                || self.of_other_links.contains(acl)
                || prefix(acl).is_none() && covers_topic(acl, &self.topics.foreign);
            // A moved application may have created topics under a prefix that an earlier release has copied whole.
            let is_moved_prefix = acl.pattern_type == PatternType::PREFIXED
                && allows(acl)
                && plan.narrowed.contains(acl);
            if self.present.contains(acl) && !is_others {
                if !is_on_topic(acl) && applies_to(acl, moved)
                    || (!is_copied || is_moved_prefix) && covers_topic(acl, &self.stopped)
                    || !allows(acl)
                        && (covers_topic(acl, &self.orphaned) || self.is_last_limit(acl, plan))
                {
                    continue;
                }
                if is_copied {
                    plan.creations.extend(narrowed(acl, &self.stopped));
                }
                plan.deletions.insert(acl.clone());
            }
            plan.stored_after.push((acl.clone(), None));
        }
    }

    /// Whether deleting `deny` would widen a copied prefix or wildcard beyond the source's (A4).
    fn is_last_limit(&self, deny: &Acl, plan: &Plan) -> bool {
        let mut staying = self.owners.keys().filter(|it| {
            prefix(it).is_some()
                && allows(it)
                && self.present.contains(it)
                && !plan.deletions.contains(it)
        });
        staying.any(|allow| {
            limit(allow, deny)
                .filter(|it| !plan.wanted.contains(it))
                .is_some_and(|part| {
                    !plan.wanted.contains(allow)
                        || self
                            .source
                            .iter()
                            .any(|it| !allows(it) && limit(allow, it).as_ref() == Some(&part))
                })
        })
    }

    pub(super) fn plan(&self, settings: &Settings) -> Plan {
        let mut plan = Plan::default();
        self.select(settings, &mut plan);
        self.closer.iter().for_each(|it| self.close(it, &mut plan));
        let moved = self
            .present
            .iter()
            .filter(|it| allows(it) && covers_topic(it, &self.stopped));
        let moved = BTreeSet::from_iter(moved.map(|it| &*it.principal));
        self.add(&moved, &mut plan);
        self.remove(&moved, &mut plan);
        let kept = self.present.iter().filter(|it| {
            let is_relevant = match is_on_topic(it) {
                true => allows(it) && self.is_targets(it) && covers(it, &self.topics.active),
                false => self.is_created(it) && !plan.deletions.contains(it),
            };
            is_relevant && !self.source.contains(it) && !plan.wanted.contains(it)
        });
        let kept = Vec::from_iter(kept);
        plan.note(
            "This cluster has ACLs that the source lacks, and the link does not revoke them",
            kept,
        );
        let absent = plan
            .wanted
            .iter()
            .filter(|it| !self.present.contains(it) && !plan.creations.contains(it));
        let absent = Vec::from_iter(absent.cloned());
        plan.note(
            "These ACLs of the source are not copied, since they were deleted here or would lock out a moved application",
            &absent,
        );
        plan
    }
}

#[cfg(test)]
mod tests;
