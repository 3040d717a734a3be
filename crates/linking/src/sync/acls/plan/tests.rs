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
        "topic s.1 a, topic s.2 a, topic s.+ b, topic s.2 !x, group g b",
    );
}

#[test]
fn a_wildcard_keeps_its_limits_and_lasts_only_while_the_link_has_all_topics() {
    let (mut facts, source) = (copying("t"), "topic * a, topic __+ !a");
    facts.expect("topics.include=t", source, "topic t a");
    facts.expect("", source, source);
    facts.topics.foreign = names("payroll");
    facts.expect("", source, "topic t a");
    facts.expect(
        "",
        "topic t+ a, topic * !a",
        "topic t+ a, topic t+ !a, topic t !a",
    );
}

#[test]
fn a_wildcard_on_groups_is_narrowed_like_one_on_topics() {
    let (mut facts, source) = (copying("t"), "topic t a, group * a, group pay !a");
    facts.groups.active = names("shop");
    facts.expect("groups.include=shop.*", source, "topic t a, group shop a");
    facts.expect("groups.exclude=pay", source, source);
    facts.groups.foreign = names("pay");
    facts.expect("groups.exclude=pay", source, "topic t a, group shop a");
}

#[test]
fn the_source_does_not_change_the_rights_of_a_moved_application() {
    let source = "topic s.+ a, group g a";
    let half_moved = || {
        let mut facts = copying("s.1 s.2");
        facts.expect("", source, source);
        (facts.stopped, facts.topics.active) = (names("s.1"), names("s.2"));
        facts.expect("", source, source);
        facts
    };
    half_moved().expect("", "topic * b", "topic s.1 a, group g a, topic s.2 b");
    let mut facts = half_moved();
    facts.present.remove(&acl("group g a"));
    facts.expect("", source, "topic s.+ a");
    let mut facts = half_moved();
    facts.present.remove(&acl("topic s.+ a"));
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
    let (mut facts, source) = (
        copying("s.1 t"),
        "topic s.+ a, topic s.cards !a, topic t a, group g a",
    );
    facts.expect("", source, source);
    (facts.stopped, facts.topics.active) = (names("s.1"), names("t"));
    facts.expect("", &format!("{source}, group g !a"), source);
    facts.expect("", "topic t a", source);
}

#[test]
fn a_wildcard_is_narrowed_also_after_a_partial_switch() {
    let (mut facts, source) = (copying("t u"), "topic * a, topic hr.+ !a");
    facts.expect("", source, source);
    (facts.stopped, facts.topics.active, facts.topics.foreign) =
        (names("t"), names("u"), names("hr.pay"));
    facts.expect("", source, "topic t a, topic u a");
}

#[test]
fn a_plan_that_only_restricts_gives_nobody_a_right() {
    let (mut facts, source) = (
        copying("s.1 s.2"),
        "topic s.+ a, topic s.1 b, topic s.1 c, topic s.2 !d",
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
fn no_new_prefix_is_copied_while_groups_may_be_missing() {
    let mut facts = copying("t");
    facts.groups.active = names("g1 h1");
    facts.expect("", "topic t a, group g+ a", "topic t a, group g+ a");
    facts.may_lack_groups = true;
    facts.expect(
        "",
        "topic t a, group g+ a, group h+ a",
        "topic t a, group g+ a, group h1 a",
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
