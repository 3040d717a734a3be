//! Every listing, with names that have control characters or an extreme length, on a terminal and in a pipe.

use ottla_types::text::is_unprintable;

use crate::{
    conventions::in_both_places,
    daily::{Running, produce},
    replicas::tool,
    server::{
        cluster::Cluster,
        tool::{command, finish},
    },
};

const PIECES: [&str; 8] = [
    "\x1b]0;title\x07",
    "\x1b[2J",
    "\u{9b}2J",
    "\u{202e}",
    "\r",
    "\nforged ",
    "\x08",
    "\x7f",
];
const LONG: usize = 14_000;

const LISTINGS: [&str; 22] = [
    "groups list",
    "groups list --state",
    "groups list --status",
    "groups list --output json",
    "consumer-groups --list",
    "consumer-groups --describe --all-groups",
    "consumer-groups --describe --all-groups --state",
    "consumer-groups --describe --all-groups --members",
    "consumer-groups --reset-offsets --all-groups --all-topics --to-current --dry-run",
    "consumer-groups --reset-offsets --all-groups --all-topics --to-current --dry-run --export",
    "configs --describe --entity-type groups",
    "configs --describe --entity-type clients",
    "configs --describe --entity-type users",
    "share-groups --list",
    "share-groups --list --state",
    "acls --list",
    "clients",
    "clients --details",
    "transactions list",
    "client-metrics --list",
    "top --once",
    "health --verbose",
];

/// Names from all pieces, and two long ones.
fn names() -> Vec<String> {
    let mixed = (0..3).map(|seed| {
        let pieces = PIECES.iter().cycle().skip(seed * 3).take(4);
        format!("name{seed}{}z", String::from_iter(pieces.copied()))
    });
    mixed
        .chain(["x".repeat(LONG), "\x01".repeat(LONG)])
        .collect()
}

#[test]
fn no_listing_passes_escapes_to_a_terminal_or_is_widened_by_a_long_name() {
    let cluster = Cluster::start_with(
        1,
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS",
    );
    produce(&cluster, "t --create-topic", "one\n").ok();
    tool(
        &cluster,
        "groups reset plain -t t -o earliest --new-group --execute",
    )
    .ok();
    for name in names() {
        for line in [
            "consumer-groups --reset-offsets -t t -o earliest --new-group --execute --group",
            "configs --alter --add-config consumer.session.timeout.ms=50000 --group",
            "configs --alter --add-config producer_byte_rate=1000000 --client",
            "kafka-configs.sh --alter --add-config producer_byte_rate=1000000 --user",
            "acls --add --allow-principal User:a --operation Read --group",
            "client-metrics --alter --interval 1000 --name",
        ] {
            let line = line.replacen(' ', " --bootstrap-server {B} ", 1);
            finish(command(cluster.bootstrap(), &line).arg(&name), "").ok();
        }
        let line = "share-groups --bootstrap-server {B} --reset-offsets -t t -o earliest --new-group --execute --group";
        finish(
            command(cluster.bootstrap(), line).arg(format!("queue-{name}")),
            "",
        )
        .ok();
        let mut load = command(
            cluster.bootstrap(),
            "producer-perf-test --bootstrap-server {B} --topic t --num-records 1 --record-size 1 --throughput -1 --transactional-id",
        );
        finish(load.arg(&name), "").ok();
    }
    let _member = Running::start(
        &cluster,
        &format!(
            "consume t -g live --command-property client.id=id{}",
            PIECES[..4].concat()
        ),
    );
    for listing in LISTINGS {
        let (tool, options) = listing.split_once(' ').unwrap_or((listing, ""));
        let line = format!(
            "{tool} --bootstrap-server {} {options}",
            cluster.bootstrap()
        );
        for mut command in in_both_places(&line) {
            let ran = finish(&mut command, "");
            let text = format!("{}{}", ran.out, ran.err).replace("\r\n", "\n");
            let start = String::from_iter(text.chars().take(600));
            // The group with a member cannot be reset.
            let is_refused = ran.code == Some(1) && text.contains("can only be reset");
            assert!(
                matches!(ran.code, Some(0 | 3)) || is_refused,
                "{listing}: {start:?}"
            );
            let is_padded = text.contains(&" ".repeat(300));
            let is_raw = text.contains(|it| is_unprintable(it) && !matches!(it, '\n' | '\t'));
            let is_terminal = command.get_program() == "script";
            assert!(
                !(is_padded || is_terminal && is_raw),
                "{listing}: {start:?}"
            );
            let is_whole = !text.contains("xxxx") || text.contains(&"x".repeat(LONG));
            assert!(
                is_terminal || is_whole || listing.starts_with("health"),
                "{listing}: {start:?}"
            );
        }
    }
}
