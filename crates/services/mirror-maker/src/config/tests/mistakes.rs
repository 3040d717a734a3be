//! Files with a line that is probably a mistake, and files with other programs' keys.

use std::collections::BTreeSet;

use ottla_config::{Properties, references::security_keys};

use super::{BASE, config, file, flow, problems};
use crate::config::{
    File, MirrorConfig, read_flows,
    rules::{RULES, Rule},
};

#[track_caller]
fn check_refused(line: &str, refusal: &str) {
    let key = line.split(' ').next().unwrap();
    let text = problems(line);
    let expected = format!("line 5: {key} {refusal}");
    assert!(
        text.starts_with(&expected) && text.lines().count() == 1,
        "{text}"
    );
}

#[test]
fn a_misspelt_key_is_refused_with_its_line_and_correction() {
    let level = "is unknown. Begin the key with CLUSTER. or SOURCE->TARGET.";
    for (line, refusal) in [
        (
            "A->B.topic = orders",
            "is unknown. Did you mean A->B.topics?",
        ),
        (
            "topics.exlude = secret",
            "is unknown. Did you mean topics or topics.exclude?",
        ),
        (
            "topics.include = a",
            "is unknown. Did you mean topics or topics.exclude?",
        ),
        (
            "A->B.groups.whitelist = a",
            "is unknown. Did you mean A->B.groups",
        ),
        (
            "sync.group.offsets = true",
            "is unknown. Did you mean sync.group.offsets.enabled?",
        ),
        (
            "emit.checkpoints.interval.ms = 5",
            "is unknown. Did you mean emit.checkpoints.interval.seconds?",
        ),
        (
            "B.offset.storage.partition = 1",
            "is unknown. Did you mean B.offset.storage.partitions?",
        ),
        (
            "config.provider = file",
            "is unknown. Did you mean config.providers?",
        ),
        (
            "A.security.protocl = SSL",
            "is unknown. Did you mean A.security.protocol?",
        ),
        (
            "A.ssl.trustore.location = x",
            "is unknown. Did you mean A.ssl.truststore.location?",
        ),
        (
            "A.consumers.isolation.level = x",
            "is unknown. Did you mean A.consumer.isolation.level?",
        ),
        (
            "a.security.protocol = SSL",
            "is unknown. Did you mean A.security.protocol?",
        ),
        (
            "A-B.topics = orders",
            "is unknown. Did you mean A->B.topics?",
        ),
        (
            "A\u{2192}B.topics = orders",
            "is unknown. Did you mean A->B.topics?",
        ),
        (
            "a->b.topics = orders",
            "names no flow. Did you mean A->B.topics?",
        ),
        ("A->C.enabled = true", "names no flow. Begin the key"),
        ("A->A.topics = orders", "names no flow. Begin the key"),
        ("B -> A.enabled = true", "is followed by a space"),
        ("B-> A.enabled = true", "is followed by a space"),
        ("C.security.protocol = SSL", level),
        ("C.consumer.isolation.level = read_committed", level),
    ] {
        check_refused(line, refusal);
    }
}

#[test]
fn a_misplaced_key_or_a_mistaken_filter_is_refused() {
    for (line, refusal) in [
        (
            "A.ssl.truststore.location = x",
            "is read by no client. Write it as CLUSTER.ssl.truststore.location",
        ),
        ("consumer.sasl.mechanism = PLAIN", "is read by no client"),
        (
            "A->B.security.protocol = SSL",
            "is misplaced: security.protocol is read with the prefix of a cluster",
        ),
        (
            "A.topics.exclude = secret",
            "is misplaced: topics.exclude is read with the prefix SOURCE->TARGET.",
        ),
        ("B.sync.topic.acls.enabled = false", "is misplaced"),
        (
            "password =\"secret\";",
            "is unknown. If it continues sasl.jaas.config",
        ),
        ("topics = \"orders\"", "has quotes, spaces or semicolons"),
        (
            "config.properties.exclude = a; b",
            "has quotes, spaces or semicolons",
        ),
        ("A->B.groups = .* # all", "includes the text after '#'"),
        ("topics.exclude = a, secret-*", "takes regular expressions"),
    ] {
        check_refused(line, refusal);
    }
    assert!(flow("groups = a, \\\n topics\ntopics = x\\\\w*, [ab]*, c.*").copies("xy"));
}

#[test]
fn a_misspelt_alias_is_told_from_a_cluster_that_is_no_longer_listed() {
    let parse = |lines: &str| {
        let base = "clusters = east, west\nwest.bootstrap.servers = w:1\neast->west.enabled = true";
        MirrorConfig::parse(format!("{base}\n{lines}")).map_err(|error| error.to_string())
    };
    let both = "east.bootstrap.servers = e:1\nnorth.bootstrap.servers = n:1";
    for (lines, refusal) in [
        (
            "esat.bootstrap.servers = e:1",
            "Did you mean east.bootstrap.servers?",
        ),
        (
            "bootstrap.servers = w:1\nsource.bootstrap.servers = e:1",
            "listed in clusters: east, west",
        ),
        (
            &format!("{both}\neast->wets.topics = a"),
            "Did you mean east->west.topics?",
        ),
        (
            &format!("{both}\nnorth->west.enabled = true"),
            "names no flow",
        ),
    ] {
        let text = parse(lines).unwrap_err();
        assert!(text.contains(refusal), "{text}");
    }
    let leftovers =
        "north.security.protocol = SSL\nnorth->west.enabled = false\neast->north.topics = a";
    assert_eq!(
        parse(&format!("{both}\n{leftovers}"))
            .unwrap()
            .warnings
            .len(),
        4
    );
    let text = MirrorConfig::parse("cluster = A, B")
        .unwrap_err()
        .to_string();
    assert_eq!(text, "line 1: cluster is unknown. Did you mean clusters?");
}

#[test]
fn harmless_lines_and_keys_of_other_programs_start() {
    for lines in [
        "A.security.protocol = PLAINTEXT\nA.ssl.truststore.location = x\nA.sasl.mechanism = PLAIN",
        "security.protocol = PLAINTEXT\nproducer.security.protocol = PLAINTEXT",
        "ssl.endpoint.identification.algorithm =",
        "listeners = https://localhost:8443\nssl.keystore.location = x",
        "topics = a\nA.topics = a",
        "confluent.topic.bootstrap.servers = c:1\nconfluent.topic.replication.factor = 1\nconfluent.license = x",
        "A.consumer.confluent.monitoring.interceptor.security.protocol = SSL",
        "schema.registry.ssl.truststore.location = x\nreporter.bootstrap.servers = r:1",
        "tracing = opentelemetry\njmx.enabled = true\nA.consumer.zookeeper.session.timeout.ms = 1",
        "admin.listeners = http://localhost:8084\nB.client.dns.lookup = default\nB.rest.advertised.port = 1",
        "A.consumer.fetch.message.max.bytes = 1\nB.producer.block.on.buffer.full = true",
        "offsets.topic.replication.factor = 1\nA.sasl.kerberos.kinit.cmd = kinit",
    ] {
        assert!(!config(lines).warnings.is_empty(), "{lines}");
    }
}

/// Every name that the mirror applies, refuses or ignores.
fn known_names() -> BTreeSet<&'static str> {
    let text = file("B.producer.compression.type = gzip\nsecurity.protocol = PLAINTEXT");
    let properties = Properties::decode(text.as_bytes()).unwrap();
    let file = File::new(properties.clone(), properties);
    read_flows(&file, &[]).unwrap();
    let others = RULES.iter().flat_map(|rule| rule.names.iter().copied());
    let mut names = file.known_names();
    names.extend(security_keys().chain(others.filter(|name| !name.ends_with('*'))));
    names
}

/// `name` with a letter left out, doubled or swapped, in capitals, and with other separators.
fn misspellings(name: &str) -> [String; 6] {
    let (most, last) = name.split_at(name.len() - 1);
    let (first, second, rest) = (&name[..1], &name[1..2], &name[2..]);
    [
        most.to_owned(),
        format!("{name}{last}"),
        format!("{second}{first}{rest}"),
        name.to_uppercase(),
        name.replace('.', "_"),
        name.replace('.', "\u{2013}"),
    ]
}

#[test]
fn every_known_key_is_refused_when_it_is_misspelt_or_repeated() {
    let names = known_names();
    assert!(names.len() > 150, "{names:?}");
    // Each file has many lines, because a file takes much longer than a line.
    for prefix in ["", "A->B.consumer."] {
        let is_ignored = |name: &str| Rule::find(name).is_some();
        let typed = names.iter().flat_map(|name| misspellings(name));
        let typed =
            BTreeSet::from_iter(typed.filter(|it| !names.contains(&**it) && !is_ignored(it)));
        let lines = String::from_iter(typed.iter().map(|name| format!("{prefix}{name} = 1\n")));
        let text = problems(&lines);
        for (line, name) in (BASE.lines().count() + 1..).zip(&typed) {
            let expected = format!("line {line}: {prefix}{name} is unknown. Did you mean ");
            assert!(text.contains(&expected), "{expected}");
        }

        let twice = |name| format!("{prefix}{name} = 1\n{prefix}{name} = 2\n");
        let text = problems(&String::from_iter(names.iter().map(twice)));
        for (earlier, name) in (BASE.lines().count() + 1..).step_by(2).zip(&names) {
            let expected = format!(
                "line {}: {prefix}{name} has another value on line {earlier}.",
                earlier + 1
            );
            assert!(text.contains(&expected), "{expected}");
        }
    }
    assert!(flow("topics = a\ntopics = a").copies("a"));
}

#[test]
fn every_switch_refuses_other_words_than_true_and_false() {
    for name in known_names()
        .iter()
        .filter(|name| name.ends_with("enabled"))
    {
        let text = problems(&format!("A->B.{name} = yes"));
        assert!(
            text.contains(&format!(
                "{name} cannot be \"yes\": expected one of true, false"
            )),
            "{text}"
        );
    }
}
