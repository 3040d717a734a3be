//! Names the rights at the source that an application would lack after its switch. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::admin::acls::{Acl, AclOperation};
use ottla_types::text::abridged;

use super::plan::{EVERYBODY, Facts, Plan, allows, brief, contains, covered, is_on_topic, prefix};
use crate::Settings;

/// The most rights that the note names.
const SHOWN: usize = 50;

/// Whether `outer` allows all that `inner` does, if it is for the same user.
fn implies(outer: &Acl, inner: &Acl) -> bool {
    outer.resource_type == inner.resource_type
        && contains(outer, inner)
        && [&*inner.host, "*"].contains(&&*outer.host)
        && [inner.operation, AclOperation::ALL].contains(&outer.operation)
}

/// The note on the source's ALLOW ACLs that the target lacks after `plan`, and that no note of the plan names.
pub(super) fn note(facts: &Facts, plan: &Plan, settings: &Settings) -> Option<String> {
    let grants = || facts.source.iter().filter(|it| allows(it));
    let is_linked = |acl: &Acl| {
        let name =
            prefix(acl).map_or_else(|| acl.resource_name.clone(), |it| format!("{it}new-name"));
        covered(acl, &facts.topics.active).next().is_some() || settings.selects(&name, "")
    };
    // A user whose topics all stay at the source does not move.
    let mut moves = BTreeMap::<&str, bool>::new();
    for acl in grants().filter(|it| is_on_topic(it)) {
        *moves.entry(&acl.principal).or_default() |= is_linked(acl);
    }
    let mut held = BTreeMap::<&str, Vec<&Acl>>::new();
    let kept = facts.present.difference(&plan.deletions);
    for acl in kept.chain(&plan.creations).filter(|it| allows(it)) {
        held.entry(&acl.principal).or_default().push(acl);
    }
    let is_held = |acl: &Acl| {
        let users = [&*acl.principal, EVERYBODY].into_iter();
        (users.filter_map(|it| held.get(it)).flatten()).any(|it| implies(it, acl))
    };
    let left_out = grants().filter(|acl| {
        let has_moved = prefix(acl).is_none()
            && is_on_topic(acl)
            && facts.stopped.contains(&*acl.resource_name);
        moves.get(&*acl.principal) != Some(&false)
            && !(has_moved
                || plan.wanted.contains(acl)
                || plan.narrowed.contains(acl)
                || is_held(acl))
    });
    let names = BTreeSet::from_iter(left_out.map(brief));
    (!names.is_empty()).then(|| {
        format!(
            "These rights at the source are not copied. Before the switch, grant here those that applications need: {}.",
            abridged(&names, SHOWN)
        )
    })
}
