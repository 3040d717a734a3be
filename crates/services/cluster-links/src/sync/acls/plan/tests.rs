use super::*;

/// An ACL from `KIND NAME USER`. A name may end in `+` for a prefix, and a user may begin with `!` for DENY.
fn acl(text: &str) -> Acl {
    let [kind, name, user] = Vec::from_iter(text.split(' '))[..] else {
        panic!("{text}")
    };
    let kind = match kind {
        "topic" => ResourceType::TOPIC,
        "group" => ResourceType::GROUP,
        _ => ResourceType::CLUSTER,
    };
    let pattern = if name.ends_with('+') {
        PatternType::PREFIXED
    } else {
        PatternType::LITERAL
    };
    let permission = if user.starts_with('!') {
        Permission::DENY
    } else {
        Permission::ALLOW
    };
    let principal = format!("User:{}", user.trim_start_matches('!'));
    Acl::new(
        (kind, name.trim_end_matches('+'), pattern),
        (&principal, "*"),
        AclOperation::READ,
        permission,
    )
}

fn acls(list: &str) -> BTreeSet<Acl> {
    list.split_terminator(", ").map(acl).collect()
}

fn names(list: &str) -> Names {
    list.split_whitespace().map(Arc::from).collect()
}

fn copying(topics: &str) -> Facts {
    let mut facts = Facts::default();
    facts.topics.active = names(topics);
    facts
}

impl Facts {
    /// Runs a round against the ACLs `source`, and checks that the next one changes nothing.
    #[track_caller]
    fn expect(&mut self, settings: &str, source: &str, expected: &str) {
        self.source = acls(source);
        for _ in 0..2 {
            let plan = self.plan(&crate::settings::tests::parse(settings).unwrap());
            self.present = &(&self.present | &plan.creations) - &plan.deletions;
            for (acl, owner) in plan.stored_before.into_iter().chain(plan.stored_after) {
                self.owners.remove(&acl);
                self.owners.extend(owner.map(|it| (acl, it)));
            }
            assert_eq!(self.present, acls(expected));
        }
    }
}

#[test]
fn copied_acls_open_nothing_of_the_target() {
    let mut facts = copying("s.1 s.2");
    facts.topics.foreign = names("payroll");
    facts.expect(
        "acls.include=User:[a-d]",
        "topic * a, topic s.+ b, topic s.2 !x, topic s.2 x, topic other c, group g b, group g d, cluster kafka-cluster a",
        "topic s.1 a, topic s.2 a, topic s.1 b, topic s.2 b, topic s.2 !x, group g b",
    );
}

#[test]
fn wildcards_and_prefixes_are_narrowed_with_their_limits() {
    let mut facts = copying("t");
    facts.groups = names("shop");
    facts.expect("", "topic * a, topic __+ !a", "topic t a");
    facts.expect("", "topic t+ a, topic * !a", "topic t a, topic t !a");
    facts.expect(
        "",
        "topic t a, group * a, group s+ !a",
        "topic t a, group shop a, group shop !a",
    );
}

#[test]
fn a_prefix_that_the_target_has_itself_is_not_narrowed() {
    let mut facts = copying("t");
    facts.present = acls("topic t+ a");
    facts.expect("", "topic t+ a", "topic t+ a");
}

/// Earlier releases have copied wildcards and prefixes unchanged.
fn with_copied(topics: &str, copied: &str) -> Facts {
    let mut facts = copying(topics);
    facts.present = acls(copied);
    facts.owners = acls(copied)
        .into_iter()
        .map(|it| (it, AclOwner::Link))
        .collect();
    facts
}

#[test]
fn a_copied_wildcard_is_replaced_without_revoking_a_right() {
    let source = "topic * a, topic __+ !a, group * a";
    for only_restricts in [false, true] {
        let mut facts = with_copied("t", source);
        (facts.groups, facts.only_restricts) = (names("g"), only_restricts);
        facts.source = acls(source);
        let plan = facts.plan(&crate::settings::tests::parse("").unwrap());
        assert_eq!(plan.creations, acls("topic t a, group g a"));
        assert!(plan.deletions.is_superset(&acls("topic * a, group * a")));
    }
}

#[test]
fn the_source_does_not_change_the_rights_of_a_moved_application() {
    let (source, copied) = (
        "topic s.+ a, group g a",
        "topic s.1 a, topic s.2 a, group g a",
    );
    let half_moved = || {
        let mut facts = copying("s.1 s.2");
        facts.expect("", source, copied);
        (facts.stopped, facts.topics.active) = (names("s.1"), names("s.2"));
        facts.expect("", source, copied);
        facts
    };
    half_moved().expect("", "topic * b", "topic s.1 a, group g a, topic s.2 b");
    let mut facts = half_moved();
    facts.present.remove(&acl("group g a"));
    facts.expect("", source, "topic s.1 a, topic s.2 a");
    let mut facts = half_moved();
    facts.present.remove(&acl("topic s.1 a"));
    facts.expect("", source, "topic s.2 a, group g a");
}

#[test]
fn a_revoked_right_does_not_return_from_its_own_copy() {
    let (mut facts, source) = (copying("t"), "topic t a, group g a");
    facts.present = acls("group g a");
    facts.expect("", source, source);
    facts.present.remove(&acl("group g a"));
    facts.expect("", source, "topic t a");
}

#[test]
fn a_reversed_topic_follows_the_revocations_of_its_new_source() {
    let mut facts = copying("t");
    (facts.present, facts.reversed) = (acls("topic t a, topic t b"), names("t"));
    facts.expect("", "topic t a", "topic t a, topic t b");
    facts.expect("", "", "topic t b");
}

#[test]
fn the_readers_of_a_new_source_topic_do_not_get_the_old_copy() {
    let mut facts = copying("t u");
    facts.expect("", "topic t !a", "topic t !a");
    facts.orphaned = names("t");
    facts.expect("", "topic * b, topic t c", "topic t !a, topic u b");
}

#[test]
fn no_copy_is_left_without_an_acl_where_that_would_open_it() {
    let mut facts = copying("t u");
    (facts.source, facts.closer) = (acls("topic t a"), Some("User:link".to_owned()));
    let created = facts
        .plan(&crate::settings::tests::parse("").unwrap())
        .creations;
    let created = Vec::from_iter(created.iter().map(|it| (&*it.resource_name, allows(it))));
    assert_eq!(created, [("t", true), ("u", false)]);
}

#[test]
fn a_prefix_that_stays_for_a_moved_application_keeps_its_limits() {
    let source = "topic s.+ a, topic s.cards !a, topic t a, group g a";
    let mut facts = with_copied("s.1 t", source);
    (facts.stopped, facts.topics.active) = (names("s.1"), names("t"));
    facts.expect("", &format!("{source}, group g !a"), source);
    facts.expect("", "topic t a", source);
}

#[test]
fn a_wildcard_is_narrowed_also_after_a_partial_switch() {
    let source = "topic * a, topic hr.+ !a";
    let mut facts = with_copied("t u", source);
    (facts.stopped, facts.topics.active, facts.topics.foreign) =
        (names("t"), names("u"), names("hr.pay"));
    facts.expect("", source, "topic t a, topic u a");
}

#[test]
fn a_plan_that_only_restricts_gives_nobody_a_right() {
    let (mut facts, source) = (
        copying("s.1 s.2"),
        "topic s.1 a, topic s.2 a, topic s.1 b, topic s.1 c, topic s.2 !d",
    );
    facts.expect("", source, source);
    facts.only_restricts = true;
    facts.expect(
        "",
        "topic s.1 a, topic s.+ b, topic s.1 e, topic s.1 !f",
        "topic s.1 a, topic s.1 b, topic s.2 !d, topic s.1 !f",
    );
}

#[test]
fn the_rights_that_stay_behind_are_named() {
    let mut facts = copying("s.1");
    facts.present = acls("group * d");
    facts.source = acls(
        "topic s.1 a, topic other a, cluster kafka-cluster a, topic s.export.+ b, group g b, topic other c, group g c, \
         group g d, topic * e, group g !f",
    );
    let settings = crate::settings::tests::parse("topics.include=s.*").unwrap();
    let note = super::super::left_out::note(&facts, &facts.plan(&settings), &settings).unwrap();
    assert!(
        note.ends_with(": User:a on the cluster, User:a on topic other, User:b on group g, User:b on topic s.export.*."),
        "{note}"
    );
}

#[test]
fn a_copied_prefix_stays_once_one_of_its_topics_is_switched() {
    let mut facts = with_copied("s.1 s.2", "topic s.+ a");
    (facts.stopped, facts.topics.active) = (names("s.1"), names("s.2"));
    facts.expect("", "topic s.+ a", "topic s.+ a, topic s.2 a");
}

#[test]
fn a_group_named_like_the_wildcard_gets_no_acl() {
    let mut facts = copying("t");
    facts.groups = names("* g");
    facts.expect("", "topic t a, group * a", "topic t a, group g a");
}

#[test]
fn the_limits_of_a_narrowed_acl_are_named_as_such() {
    let mut facts = copying("t hr.pay");
    facts.source = acls("topic * a, topic hr.+ !a, topic secret.+ !a, topic x !b");
    let notes = facts
        .plan(&crate::settings::tests::parse("").unwrap())
        .notes;
    assert!(
        notes[0].ends_with("grant its ACL here: User:a on topic *."),
        "{notes:?}"
    );
    let limits = "Deny ACLs that limit it: User:a on topic hr.*, User:a on topic secret.*.";
    assert!(
        notes[1].replace(" and ", ", ").ends_with(limits),
        "{notes:?}"
    );
}
