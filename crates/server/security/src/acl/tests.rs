//! The rules by example, and the index against a matcher that looks at every ACL.

use std::net::IpAddr;

use proptest::{collection::vec, prelude::*, sample::select};

use super::{AclOperation as Op, *};
use crate::Principal;

const LOCAL: [u8; 4] = [127, 0, 0, 1];
const TOPIC: ResourceType = ResourceType::TOPIC;

/// A topic ACL from `PERMISSION PRINCIPAL HOST NAME`. A name that ends in `...` is a prefix.
fn acl(operation: Op, text: &str) -> Acl {
    let [permission, principal, host, name] = text.split(' ').collect::<Vec<_>>()[..] else {
        panic!("{text}");
    };
    let pattern = match name.strip_suffix("...") {
        Some(prefix) => (TOPIC, prefix, PatternType::PREFIXED),
        None => (TOPIC, name, PatternType::LITERAL),
    };
    let permission = if permission == "allow" {
        Permission::ALLOW
    } else {
        Permission::DENY
    };
    Acl::new(pattern, (principal, host), operation, permission)
}

fn index(acls: &[Acl]) -> AclIndex {
    let mut index = AclIndex::default();
    acls.iter().for_each(|acl| index.insert(acl.clone()));
    index
}

fn alice_may(
    authorizer: &Authorizer,
    acls: &[Acl],
    host: IpAddr,
    operation: Op,
    topic: &str,
) -> bool {
    let (alice, action) = (
        Principal::user("alice"),
        Action::new(operation, TOPIC, topic),
    );
    let index = index(acls);
    authorizer
        .decide(&index, Client::new(&alice, host), action)
        .is_allowed()
}

#[test]
fn a_deny_wins_and_only_an_allow_implies_describe() {
    let may = |acls: &[Acl], operation| {
        alice_may(&Authorizer::default(), acls, LOCAL.into(), operation, "ab")
    };
    let read = acl(Op::READ, "allow User:alice * ab");
    assert!(may(std::slice::from_ref(&read), Op::DESCRIBE));
    assert!(!may(std::slice::from_ref(&read), Op::WRITE));
    let hidden = [read.clone(), acl(Op::DESCRIBE, "deny User:alice * ab")];
    assert!(may(&hidden, Op::READ) && !may(&hidden, Op::DESCRIBE));
    let prefix = [read, acl(Op::READ, "deny User:* * a...")];
    assert!(!may(&prefix, Op::READ) && may(&prefix, Op::DESCRIBE));
}

#[test]
fn super_users_pass_a_deny_and_the_default_needs_an_untouched_resource() {
    let deny = [acl(Op::ALL, "deny User:* * *")];
    let authorizer = Authorizer::new("User:bob; User:alice ;", false);
    assert!(alice_may(&authorizer, &deny, LOCAL.into(), Op::READ, "t"));
    let (open, bob) = (
        Authorizer::new("", true),
        [acl(Op::READ, "allow User:bob * t")],
    );
    assert!(!alice_may(&open, &bob, LOCAL.into(), Op::READ, "t"));
    assert!(alice_may(&open, &bob, LOCAL.into(), Op::READ, "u"));
}

#[test]
fn a_denied_range_overrides_every_allowed_host() {
    let acls = [
        "allow User:alice * t",
        "allow User:alice 10.1.2.3 t",
        "allow User:alice 10.0.0.0/8 t",
        "deny User:alice 10.0.0.0/16 t",
        "deny User:* 10.1.0.0/16 t",
    ];
    let acls = acls.map(|text| acl(Op::READ, text));
    let may = |host: [u8; 4]| alice_may(&Authorizer::default(), &acls, host.into(), Op::READ, "t");
    let hosts = [[10, 0, 0, 1], [10, 1, 2, 3], [10, 2, 0, 0]];
    assert_eq!(hosts.map(may), [false, false, true]);
}

#[test]
fn hosts_are_ranges_or_numeric_addresses_as_java_prints_them() {
    for (host, client, is_allowed) in [
        ("127.0.0.1", "127.0.0.1", true),
        ("127.0.0.1", "::ffff:127.0.0.1", true),
        ("localhost", "127.0.0.1", false),
        ("127.0.0.0/8", "127.0.0.1", true),
        ("127.0.0.0/8", "128.0.0.0", false),
        ("127.0.0.0/33", "127.0.0.1", false),
        ("::/64", "::1", true),
        ("0:0:0:0:0:0:0:1", "::1", true),
        ("::1", "::1", false),
    ] {
        let acls = [acl(Op::READ, &format!("allow User:alice {host} t"))];
        let may = alice_may(
            &Authorizer::default(),
            &acls,
            client.parse().unwrap(),
            Op::READ,
            "t",
        );
        assert_eq!(may, is_allowed, "{host} {client}");
    }
}

#[test]
fn the_text_of_an_acl_stays_on_one_line() {
    let text = acl(Op::READ, "deny User:a\nb * t").to_string();
    assert!(
        text.contains(r"principal=User:a\nb, host=*, operation=READ, permissionType=DENY"),
        "{text}"
    );
}

/// Short names that are prefixes of one another, and names longer than the keys of the tree.
fn names() -> Vec<String> {
    let long = "a".repeat(254);
    let short = ["*", "*a", "a", "ab", "abc", "abd", "ac", "b", "é", "è"];
    let long = ["", "a", "aa", "ab", "é", "éa"].map(|end| format!("{long}{end}"));
    short.map(String::from).into_iter().chain(long).collect()
}

const OPERATIONS: [Op; 6] = [
    Op::ALL,
    Op::READ,
    Op::WRITE,
    Op::DESCRIBE,
    Op::ALTER_CONFIGS,
    Op::DESCRIBE_CONFIGS,
];

fn any_acl() -> impl Strategy<Value = Acl> {
    let pattern = (
        select(vec![TOPIC, TOPIC, ResourceType::GROUP]),
        select(names()),
        3..=4i8,
    );
    let principal = select(vec![
        "User:alice",
        "User:alice",
        "User:*",
        "User:al",
        "Group:alice",
    ]);
    let host = select(vec!["*", "*", "127.0.0.1", "10.0.0.1", "localhost", ""]);
    let permission = select(vec![Permission::ALLOW, Permission::ALLOW, Permission::DENY]);
    (
        pattern,
        (principal, host),
        select(OPERATIONS.to_vec()),
        permission,
    )
        .prop_map(
            |((kind, name, pattern_type), client, operation, permission)| {
                Acl::new(
                    (kind, &name, PatternType(pattern_type)),
                    client,
                    operation,
                    permission,
                )
            },
        )
}

fn brute_force(acls: &[Acl], is_open: bool, operation: Op, name: &str) -> bool {
    let touches = |acl: &&Acl| {
        let is_literal = acl.pattern_type == PatternType::LITERAL;
        let pattern = acl.resource_name.as_str();
        acl.resource_type == TOPIC
            && if is_literal {
                pattern == name || pattern == "*"
            } else {
                name.starts_with(pattern)
            }
    };
    let touching: Vec<_> = acls.iter().filter(touches).collect();
    let has = |permission, operations: &[Op]| {
        touching.iter().any(|acl| {
            ["User:alice", "User:*"].contains(&&*acl.principal)
                && ["*", "127.0.0.1"].contains(&&*acl.host)
                && acl.permission == permission
                && operations.contains(&acl.operation)
        })
    };
    let mut allowing = vec![Op::ALL, operation];
    match operation {
        Op::DESCRIBE => allowing.extend([Op::READ, Op::WRITE]),
        Op::DESCRIBE_CONFIGS => allowing.push(Op::ALTER_CONFIGS),
        _ => {}
    }
    !has(Permission::DENY, &[Op::ALL, operation])
        && (has(Permission::ALLOW, &allowing) || is_open && touching.is_empty())
}

fn compare(index: &AclIndex, acls: &[Acl], is_open: bool) {
    let (authorizer, alice) = (
        Authorizer::new("User:al", is_open),
        Principal::user("alice"),
    );
    let client = Client::new(&alice, LOCAL.into());
    // No ACL names a `z`, so these include a topic below each prefix that only wider patterns cover.
    let topics: Vec<_> = names()
        .into_iter()
        .flat_map(|name| [format!("{name}z"), name])
        .chain(["z".into()])
        .collect();
    for &operation in &OPERATIONS[1..] {
        let mut any = false;
        for name in &topics {
            let decision = authorizer.decide(index, client, Action::new(operation, TOPIC, name));
            assert_eq!(
                decision.is_allowed(),
                brute_force(acls, is_open, operation, name),
                "{operation} {name}"
            );
            any |= decision.is_allowed();
        }
        assert_eq!(
            authorizer
                .decide_for_any(index, client, operation, TOPIC)
                .is_allowed(),
            any,
            "{operation}"
        );
    }
    let (mut stored, mut expected) = (Vec::from_iter(index.iter()), Vec::from_iter(acls));
    stored.sort();
    expected.sort();
    assert_eq!(stored, expected);
}

proptest! {
    #![proptest_config(ProptestConfig {
        failure_persistence: None,
        ..ProptestConfig::with_cases(96)
    })]

    #[test]
    fn the_index_agrees_with_brute_force(mut acls in vec(any_acl(), 1..24), is_open: bool, stride in 1..7usize) {
        acls.push(acls[0].clone());
        let mut index = index(&acls);
        let (full_index, full) = (index.clone(), acls.clone());
        while !acls.is_empty() {
            let removed = acls.remove(stride % acls.len());
            index.remove(&removed);
            assert_eq!(index.contains(&removed), acls.contains(&removed));
            if acls.len() % 3 == 0 {
                compare(&index, &acls, is_open);
            }
        }
        compare(&full_index, &full, is_open);
    }
}
