//! `ottla users`, and the verbs of `ottla acls`.

use serde_json::json;

use crate::{
    cluster_file::{Secured, assert_refused},
    server::tool::finish,
};

const RIGHTS: &str =
    "users: {a: {produce: [t], quotas: {producer_byte_rate: 1MiB}}, b: {produce: [t]}}
quotas: [{user: a, client-id: web, limits: {request_percentage: 5}}]
topics: {t: }";

#[test]
fn a_user_is_created_described_replaced_and_deleted_as_a_whole() {
    let secured = Secured::up(1);
    let run = |line: &str| secured.run("admin", line);
    secured.apply("admin", RIGHTS, "--execute").ok();
    finish(&mut secured.command("admin", "users create a"), "first\r\n").ok();
    assert_refused(&run("users create a --password-env A"), "exists already");
    assert_refused(&run("users create c"), "empty");
    assert_refused(
        &run("users password c --password-env A"),
        "ottla users create c",
    );
    secured.log_in("a", "first");
    secured
        .run("a", "delegation-tokens --create --max-life-time-period -1")
        .ok();
    run("users password a --password-env A").ok();
    assert_refused(&secured.run("a", "topics list"), "Authentication failed");

    let described = run("users describe a").ok();
    for words in [
        "SCRAM-SHA-512",
        "allow Write, Create, Describe on topic t",
        "producer_byte_rate 1MiB",
        "client id web",
        "until",
    ] {
        assert!(described.contains(words), "{words}: {described}");
    }
    assert!(run("users describe admin").ok().contains("from 127.0.0.1"));

    secured.write("new.txt", "\u{feff}second\n");
    run("users create a2 --like a --password-file new.txt").ok();
    secured.log_in("a2", "second");
    run("users delete a --dry-run").ok();
    assert_eq!(run("users describe a").ok(), described);
    run("users delete a").ok();
    finish(&mut secured.command("a2", "produce t"), "v\n").ok();
    assert_refused(&run("users describe a"), "no password, ACL or quota");
    assert_eq!(
        run("delegation-tokens --describe --output json").json(),
        json!([])
    );
    let listed = run("users list").ok();
    let names = Vec::from_iter(listed.lines().filter_map(|it| it.split(' ').next()));
    assert_eq!(names, ["USER", "a2", "admin", "b", "node"]);
    assert_eq!(
        run("users describe a2 --output json").json()["quotas"]
            .as_array()
            .unwrap()
            .len(),
        2
    );
    assert_refused(&run("users delete admin"), "You are logged in");
}

#[test]
fn acls_are_granted_listed_and_revoked_by_principal() {
    let secured = Secured::up(1);
    let run = |line: &str| secured.run("admin", line);
    let count = || {
        run("acls list --output json")
            .json()
            .as_array()
            .unwrap()
            .len()
    };
    run("acls grant --allow-principal User:a --allow-principal User:b --consumer -t t -g g").ok();
    run("acls grant --deny-principal User:a -t other").ok();
    assert_eq!(count(), 7);
    for (line, words) in [
        ("--principal User:c --force", "No ACL of User:c"),
        ("--principal User:a --operation Read --force", "--operation"),
        ("--principal User:a", "--force"),
        ("User:a --force", "unexpected"),
        (
            "--principal User:a --resource-pattern-type prefixed --force",
            "No ACL of User:a",
        ),
        (
            "--principal User:a --cluster --resource-pattern-type any --force",
            "--cluster",
        ),
    ] {
        assert_refused(&run(&format!("acls revoke {line}")), words);
    }
    assert!(
        run("acls revoke --principal User:a -g g --force")
            .ok()
            .starts_with("Removed 1 ACL")
    );
    assert!(
        run("acls revoke --principal User:a --force")
            .ok()
            .contains("DENY All on topic other")
    );
    assert_eq!(count(), 3);
    run("configs --alter --user b --add-config consumer_byte_rate=2MiB").ok();
    assert!(
        run("users describe b")
            .ok()
            .contains("consumer_byte_rate 2MiB")
    );
}
