use super::*;

const READ: AclOperation = AclOperation::READ;

fn allow(principal: &str, host: &str, operation: AclOperation, topic: &str) -> Acl {
    let pattern = (ResourceType::TOPIC, topic, PatternType::LITERAL);
    Acl::new(pattern, (principal, host), operation, Permission::ALLOW)
}

fn reading() -> Access {
    Access::parse("alice", "read", "orders").unwrap()
}

#[test]
fn the_nearest_acl_names_the_mistake() {
    for (acl, cause) in [
        (allow("User:bob", "*", READ, "orders"), Cause::NoAcl),
        (allow("User:alice", "*", READ, "order"), Cause::NoAcl),
        (
            allow("User:alice", "10.0.0.1", READ, "orders"),
            Cause::OtherHost,
        ),
        (allow("User:Alice", "*", READ, "*"), Cause::OtherSpelling),
        (
            allow("User:CN=alice,O=shop", "*", AclOperation::ALL, "orders"),
            Cause::OtherSpelling,
        ),
        (
            allow("User:alice", "*", READ, "ord*"),
            Cause::LiteralPattern,
        ),
        (
            allow("User:*", "*", AclOperation::WRITE, "orders"),
            Cause::OtherOperation,
        ),
        (
            allow("User:alice", "*", READ, "orders"),
            Cause::RelatedPermission,
        ),
    ] {
        let diagnosis = explain(&[acl], &reading());
        assert_eq!(diagnosis.findings[0].cause, cause, "{diagnosis}");
    }
}

#[test]
fn a_deny_for_one_host_needs_the_address() {
    let mut deny = allow("User:*", "10.0.0.1", AclOperation::ALL, "ord");
    (deny.permission, deny.pattern_type) = (Permission::DENY, PatternType::PREFIXED);
    let acls = [allow("User:alice", "*", READ, "orders"), deny];
    let anywhere = explain(&acls, &reading()).to_string();
    assert!(
        anywhere.contains("is allowed to") && anywhere.contains("only for 10.0.0.1"),
        "{anywhere}"
    );
    let there = explain(&acls, &reading().with_host("10.0.0.1".parse().ok()));
    assert_eq!(
        there.command_line(&there.findings[0].steps[0]),
        "ottla acls --remove --deny-principal 'User:*' --operation ALL --deny-host 10.0.0.1 --topic ord \
         --resource-pattern-type prefixed"
    );
}

#[test]
fn the_remedy_for_another_host_stays_bound_to_a_host() {
    let acls = [allow("User:alice", "10.0.0.1", READ, "orders")];
    let text = explain(&acls, &reading().with_host("::1".parse().ok())).to_string();
    assert!(text.contains("--allow-host 0:0:0:0:0:0:0:1 "), "{text}");
}

#[test]
fn permissions_that_brokers_accept_instead_count() {
    let on_cluster = |operation| {
        let pattern = (ResourceType::CLUSTER, CLUSTER_NAME, PatternType::LITERAL);
        Acl::new(pattern, ("User:alice", "*"), operation, Permission::ALLOW)
    };
    let writer = allow("User:alice", "*", AclOperation::WRITE, "orders");
    for (acl, operation, resource, expected) in [
        (on_cluster(AclOperation::CREATE), "create", "orders", true),
        (on_cluster(AclOperation::CREATE), "delete", "orders", false),
        (on_cluster(AclOperation::ALL), "write", "orders", false),
        (writer, "IdempotentWrite", "cluster", true),
    ] {
        let access = Access::parse("alice", operation, resource).unwrap();
        let summary = explain(&[acl], &access).summary;
        assert_eq!(summary.contains("is allowed to"), expected, "{summary}");
    }
}

#[test]
fn arguments_are_parsed_leniently_and_mistakes_are_named() {
    let parsed =
        |operation, resource| Access::parse("User:a:b", operation, resource).map(|it| it.what());
    assert_eq!(
        parsed("DescribeConfigs", "Cluster").unwrap(),
        "DESCRIBE_CONFIGS the cluster"
    );
    assert_eq!(
        parsed("write", "TransactionalId:x:y").unwrap(),
        "WRITE transactional-id \"x:y\""
    );
    assert_eq!(
        parsed("read", "topic:cluster").unwrap(),
        "READ topic \"cluster\""
    );
    for (operation, resource, words) in [
        ("any", "t", "READ, WRITE"),
        ("read", "tpoic:t", "topic, group"),
        ("read", "group:", "a name"),
        ("write", "group:g", "are READ, DELETE"),
    ] {
        assert!(
            parsed(operation, resource)
                .unwrap_err()
                .to_string()
                .contains(words)
        );
    }
}
