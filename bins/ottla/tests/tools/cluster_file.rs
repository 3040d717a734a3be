//! `ottla export` and `ottla apply`.

mod model;
mod setups;

use std::{fs, process::Command};

use crate::server::{
    cluster::Cluster,
    tool::{Ran, command, finish},
};

/// A cluster with TLS, SCRAM and ACLs. Each user's password is its name.
pub(crate) struct Secured {
    pub(crate) cluster: Cluster,
}

impl Secured {
    pub(crate) fn up(nodes: u16) -> Self {
        let secured = Self {
            cluster: Cluster::up(&format!("--nodes {nodes} --secure")),
        };
        secured.write("admin.properties", &secured.read("client.properties"));
        secured
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::write(self.cluster.directory().join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.cluster.directory().join(name)).unwrap()
    }

    /// Writes the properties with which `user` logs in.
    pub(crate) fn log_in(&self, user: &str, password: &str) {
        let admin = self.read("admin.properties");
        let (before, _) = admin.split_once("username=").unwrap();
        let text = format!("{before}username=\"{user}\" password=\"{password}\";\n");
        self.write(&format!("{user}.properties"), &text);
    }

    pub(crate) fn command(&self, user: &str, line: &str) -> Command {
        let line = format!("{line} --bootstrap-server {{B}} --command-config {user}.properties");
        let mut command = command(self.cluster.bootstrap(), &line);
        command.current_dir(self.cluster.directory());
        command.envs(["a", "b", "ops"].map(|name| (name.to_uppercase(), name)));
        command
    }

    pub(crate) fn run(&self, user: &str, line: &str) -> Ran {
        finish(&mut self.command(user, line), "")
    }

    pub(crate) fn apply(&self, user: &str, text: &str, options: &str) -> Ran {
        self.write("file.yaml", text);
        self.run(user, &format!("apply file.yaml {options}"))
    }

    fn export(&self) -> String {
        self.run("admin", "export").ok()
    }
}

#[track_caller]
pub(crate) fn assert_refused(ran: &Ran, words: &str) {
    let output = format!("{}{}", ran.out, ran.err);
    assert!(
        ran.code == Some(1) && output.contains(words),
        "{words}: {ran:?}"
    );
}

const TEAMS: &str = "
users:
  a: {password: {env: A}}
  b: {password: {env: B}}
acls:
  - {principal: 'User:a', resource: topic, name: a., pattern: prefixed, operations: [All]}
  - {principal: 'User:a', resource: group, name: a., pattern: prefixed, operations: [All]}
  - {principal: 'User:b', resource: topic, name: b., pattern: prefixed, operations: [All]}
  - {principal: 'User:b', resource: group, name: b., pattern: prefixed, operations: [All]}
";

fn file_of(team: &str, topics: &[&str]) -> String {
    let topics = topics.iter().map(|it| {
        format!("  {team}.{it}:\n    partitions: 2\n    config: {{retention.ms: 30d}}\n")
    });
    let groups = format!("groups:\n  {team}.workers:\n    config: {{ottla.share.ordering: key}}\n");
    format!(
        "owns: [{team}.]\ntopics:\n{}{groups}",
        String::from_iter(topics)
    )
}

#[test]
fn two_teams_prune_only_their_own_prefixes() {
    let secured = Secured::up(1);
    secured.apply("admin", TEAMS, "--execute").ok();
    for team in ["a", "b"] {
        secured.log_in(team, team);
        secured
            .apply(team, &file_of(team, &["x", "y"]), "--execute --prune")
            .ok();
    }
    let of_b = secured.run("admin", "export --prefix b.").ok();
    let smaller = file_of("a", &["x"]);
    assert_eq!(secured.apply("a", &smaller, "--check").code, Some(0));
    assert_eq!(
        secured.apply("a", &smaller, "--check --prune").code,
        Some(3)
    );
    assert_refused(
        &secured.apply("a", &smaller, "--execute --prune"),
        "--accept-loss",
    );
    secured
        .apply("a", &smaller, "--execute --prune --accept-loss")
        .ok();
    assert_eq!(secured.run("admin", "topics list").ok(), "a.x\nb.x\nb.y\n");
    assert_eq!(secured.run("admin", "export --prefix b.").ok(), of_b);

    // A file that claims everything changes nothing of another team either.
    let greedy = smaller.replace("[a.]", "['*']");
    secured
        .apply("a", &greedy, "--execute --prune --accept-loss")
        .ok();
    assert_refused(
        &secured.apply("a", &file_of("b", &["z"]), "--execute"),
        "b.",
    );
    assert_refused(&secured.run("a", "export"), "--prefix");
    let own = secured.run("a", "export --prefix a.").ok();
    assert_eq!(secured.apply("a", &own, "--check --prune").code, Some(0));
    assert_eq!(secured.run("admin", "export --prefix b.").ok(), of_b);
}

#[test]
fn rights_and_quotas_outside_owns_stay() {
    let secured = Secured::up(1);
    let of_a =
        "owns: [a.]\nusers:\n  shared: {produce: [a.x], quotas: {producer_byte_rate: 1MiB}}\n";
    secured.apply("admin", of_a, "--execute --prune").ok();
    secured
        .apply(
            "admin",
            "owns: [b.]\nusers:\n  shared: {produce: [b.x]}\n",
            "--execute --prune",
        )
        .ok();
    secured
        .apply(
            "admin",
            "owns: [b.]\nusers: {}\n",
            "--execute --prune --accept-loss",
        )
        .ok();
    let export = secured.export();
    assert!(
        export.contains("a.x") && export.contains("1MiB") && !export.contains("b.x"),
        "{export}"
    );
}

#[test]
fn a_damaged_file_removes_nothing_without_consent() {
    let secured = Secured::up(1);
    let whole = file_of("a", &["x", "y"])
        + "users:\n  a.app:\n    password: {env: A}\n    produce:\n    - a.x\n    - a.y\n";
    secured.apply("admin", &whole, "--execute").ok();
    let before = secured.export();
    let ends = whole
        .match_indices(['\n', ':'])
        .map(|(at, _)| at)
        .chain([0]);
    let cut = ends.map(|end| whole[..end].to_owned());
    let misspelt = ["owns", "topics", "config", "retention.ms", "a.y", "produce"];
    for text in cut.chain(misspelt.map(|key| whole.replacen(key, &format!("{key}z"), 1))) {
        let ran = secured.apply("admin", &text, "--execute --prune");
        assert!(
            ran.code == Some(1) || ran.out.starts_with("No changes"),
            "{text}\n{ran:?}"
        );
    }
    assert_eq!(secured.export(), before);
}

#[test]
fn one_refused_change_keeps_all_others_from_running() {
    let secured = Secured::up(1);
    secured
        .apply("admin", "topics: {old: {partitions: 2}}", "--execute")
        .ok();
    let before = secured.export();
    for (rest, words) in [
        (
            "  bad:\n    config:\n      retention.msec: 1\n",
            "line 5: topic bad: Unknown topic config name",
        ),
        ("  bad: {replicas: 2}\n", "line 3"),
        ("  a.b:\n  a_b:\n", "collides"),
        (
            "  old: {partitions: 1}\n",
            "ottla topics repartition old --partitions 1",
        ),
        ("  old: {replicas: 2}\n", "cannot have 2 replicas"),
        ("  __consumer_offsets:\n", "system topic"),
        (
            "groups: {g: {config: {share.auto.offset.reset: never}}}\n",
            "group g",
        ),
        (
            "brokers: {config: {log.retention.msec: 1}}\n",
            "log.retention.ms",
        ),
        (
            "users: {u: {quotas: {producer_rate: 1}}}\n",
            "producer_rate",
        ),
        (
            "users: {u: {password: {env: ABSENT}}}\n",
            "ABSENT is not set",
        ),
        ("users: {'User:u': {produce: [t]}}\n", "matches no client"),
        ("users: {u: {produce: ['a*b']}}\n", "matches no topic"),
    ] {
        let ran = secured.apply(
            "admin",
            &format!("topics:\n  new:\n{rest}"),
            "--execute --accept-loss",
        );
        assert_refused(&ran, words);
    }
    assert_eq!(secured.export(), before);
}

#[test]
fn each_loss_needs_consent_and_is_named() {
    let secured = Secured::up(1);
    let first = "topics: {keyed: {partitions: 1}, plain: {partitions: 1, config: {segment.ms: 1d}}}\nusers: {a: {password: {env: A}, produce: [t]}}";
    secured.apply("admin", first, "--execute").ok();
    finish(&mut secured.command("admin", "produce keyed -k k"), "v\n").ok();
    finish(&mut secured.command("admin", "produce plain"), "v\n").ok();
    for (text, words) in [
        (
            "topics: {keyed: {config: {retention.ms: 1d}}}",
            "shorter retention",
        ),
        (
            "topics: {keyed: {config: {cleanup.policy: compact}}}",
            "last record of each key",
        ),
        ("topics: {keyed: {partitions: 2}}", "records with keys"),
        ("topics: {plain: {}}", "The default replaces segment.ms"),
        (
            "brokers: {config: {log.retention.ms: 1d}}",
            "inherit retention.ms: keyed, plain",
        ),
        (
            "users: {a: {password: {env: B}, produce: [t]}}",
            "old password",
        ),
    ] {
        assert_refused(&secured.apply("admin", text, "--execute"), words);
    }
    let harmless = "topics: {keyed: {config: {retention.ms: 8d}}, plain: {partitions: 2, config: {segment.ms: 1h}}}";
    secured.apply("admin", harmless, "--execute").ok();
    secured
        .apply(
            "admin",
            "users: {a: {password: {env: B}, produce: [t]}}",
            "--execute --accept-loss",
        )
        .ok();
    secured.log_in("a", "b");
    secured.run("a", "topics list").ok();
}

#[test]
fn a_plan_locks_out_neither_its_user_nor_the_nodes() {
    let secured = Secured::up(2);
    let rights = "acls: [{principal: 'User:ops', resource: cluster, operations: [All]}]";
    secured
        .apply(
            "admin",
            &format!("users: {{ops: {{password: {{env: OPS}}}}}}\n{rights}"),
            "--execute",
        )
        .ok();
    secured.log_in("ops", "ops");
    secured.run("admin", "topics create replicated").ok();
    ottla_test_wait::until("the nodes to be listed", || {
        secured.run("admin", "clients --all").out.contains("node")
    });
    let deny = rights.replace(
        "}]",
        "}, {principal: 'User:*', resource: cluster, operations: [Alter], permission: deny}]",
    );
    for (text, words) in [
        ("users: {ops: {}}", "lock you out"),
        (&deny, "lock you out"),
        (
            &format!("users: {{ops: {{password: {{env: A}}}}}}\n{rights}"),
            "your own login",
        ),
        ("owns: [op]\nusers: {}", "your own login"),
        ("owns: [nod]\nusers: {}", "The nodes log in"),
    ] {
        let prune = if text.starts_with("owns") {
            "--prune"
        } else {
            ""
        };
        assert_refused(
            &secured.apply("ops", text, &format!("--execute --accept-loss {prune}")),
            words,
        );
    }
    // A super user does not depend on the rights of all users.
    let shared = "topics: {t: }\nacls: [{principal: 'User:*', resource: topic, name: t, operations: [Read]}]";
    secured.apply("admin", shared, "--execute").ok();
    let narrowed = shared.replace("name: t,", "name: u,");
    secured
        .apply("admin", &narrowed, "--execute --accept-loss")
        .ok();
    // Ops may describe the cluster, but no topic.
    assert_refused(&secured.run("ops", "export"), "some topics");
}

#[test]
fn settings_that_ottla_manages_are_neither_exported_nor_removed() {
    let secured = Secured::up(1);
    let file = "topics: {t: {config: {retention.ms: 3d}}}";
    secured.apply("admin", file, "--execute").ok();
    let before = secured.export();
    secured
        .run(
            "admin",
            "topics set t ottla.partitioner=murmur2 leader.replication.throttled.replicas=0:1",
        )
        .ok();
    secured.run("admin", "topics delete t").ok();
    secured.run("admin", "topics undelete t --execute").ok();
    assert_eq!(secured.export(), before);
    assert_eq!(secured.apply("admin", file, "--check").code, Some(0));
    assert_refused(
        &secured.apply("admin", &file.replace("3d", "9d"), "--execute"),
        "--enable-retention",
    );
}

#[test]
fn ordinary_variants_of_a_file_give_the_same_plan() {
    let cluster = Cluster::start(1);
    let text = "topics:\n  t:\n    partitions: 2\n    config:\n      retention.ms: 1d\n";
    let plan = |bytes: &[u8]| {
        fs::write(cluster.directory().join("f"), bytes).unwrap();
        cluster.run("apply f -b {B}")
    };
    let expected = plan(text.as_bytes()).ok();
    let utf16 = format!("\u{feff}{text}");
    assert_eq!(
        plan(&Vec::from_iter(
            utf16.encode_utf16().flat_map(u16::to_le_bytes)
        ))
        .ok(),
        expected
    );
    for variant in [
        &format!("\u{feff}{text}"),
        &text.replace('\n', "  \r\n\r\n"),
        &format!("%YAML 1.2\n---\n# é\n{text}...\n"),
        &text.replace("  ", "    "),
        text.trim_end(),
        r#"{"topics": {"t": {"partitions": "2", "config": {"retention.ms": 86400000}}}}"#,
        "topics: {t: {<<: &usual {partitions: 2}, config: {retention.ms: 24 hours}}}",
    ] {
        assert_eq!(plan(variant.as_bytes()).ok(), expected, "{variant}");
    }
    assert_refused(&cluster.run("apply /dev/zero -b {B}"), "limit of 16 MiB");
    assert_refused(&plan(b"users: {a: {produce: [t]}}"), "no authorizer");
}

#[test]
fn a_topic_sets_its_own_retention_before_the_default_shrinks() {
    let cluster = Cluster::start(1);
    cluster.run("topics create ledger -b {B}").ok();
    let text =
        "brokers: {config: {log.retention.ms: 1s}}\ntopics: {ledger: {config: {retention.ms: -1}}}";
    fs::write(cluster.directory().join("f"), text).unwrap();
    cluster.run("apply f --execute -b {B}").ok();
    let log = "data-1/__cluster_metadata-0/00000000000000000000.log";
    let records = cluster
        .run(&format!(
            "dump-log --cluster-metadata-decoder --files {log}"
        ))
        .ok();
    let [own, default] =
        ["\"retention.ms\"", "\"log.retention.ms\""].map(|key| records.find(key).unwrap());
    assert!(own < default, "{records}");
}

#[test]
fn a_default_needs_consent_if_it_can_reach_hidden_or_deleted_topics() {
    let secured = Secured::up(1);
    let file = "topics: {t: }\nusers: {ops: {password: {env: OPS}}}\nacls: [{principal: 'User:ops', resource: cluster, operations: [All]}]";
    secured.apply("admin", file, "--execute").ok();
    secured.log_in("ops", "ops");
    assert_refused(
        &secured.apply(
            "ops",
            "brokers: {config: {log.retention.ms: 1s}}",
            "--execute",
        ),
        "cannot list",
    );
    secured.run("admin", "topics delete t").ok();
    let shorter = "brokers: {config: {ottla.deleted.topic.retention.ms: 0}}";
    assert_refused(
        &secured.apply("admin", shorter, "--execute"),
        "erased sooner",
    );
}

#[test]
fn pruning_spares_the_rights_of_an_absent_section() {
    let secured = Secured::up(1);
    let rights = "users: {a: {produce: [a.x]}}\nacls: [{principal: 'User:*', resource: topic, name: a.y, operations: [Read], permission: deny}]";
    secured.apply("admin", rights, "--execute").ok();
    for (section, removed, kept) in [
        ("users: {}", "User:a", "User:*"),
        ("acls: []", "User:*", "User:a"),
    ] {
        let plan = secured
            .apply("admin", &format!("owns: [a.]\n{section}"), "--prune")
            .ok();
        assert!(plan.contains(removed) && !plan.contains(kept), "{plan}");
    }
}

#[test]
fn the_nodes_keep_their_user_although_they_are_not_connected() {
    let cluster = Cluster::up_with("--nodes 1 --secure", "ottla.schema.registry.listener=");
    let ran = cluster.run("users delete node -b {B} --command-config client.properties");
    assert_refused(&ran, "The nodes log in to each other");
}
