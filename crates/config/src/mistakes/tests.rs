use super::*;
use crate::{
    ConfigError, Key, Properties, Sources, entries_to_validate, keys,
    node::authorization::STANDARD_AUTHORIZER, validate_client_metrics, validate_dynamic_broker,
    validate_group, validate_topic,
};

/// The five lines of a node with plaintext listeners.
const NODE: &str = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
                    controller.quorum.voters=1@localhost:9093\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n";

fn config(lines: &str) -> BrokerConfig {
    let file = Properties::parse_text(&format!("{NODE}{lines}")).unwrap();
    let sources = Sources {
        file: Some(file),
        ..Sources::default()
    };
    sources.load().unwrap().config
}

fn refusal(lines: &str) -> String {
    let mistakes = config(lines).mistakes();
    Vec::from_iter(mistakes.iter().map(ToString::to_string)).join("\n")
}

/// The lines that give the node a listener OUTSIDE with `protocol`, followed by `more`.
fn with_listener(protocol: &str, more: &str) -> String {
    format!(
        "listeners=PLAINTEXT://:9092,CONTROLLER://:9093,OUTSIDE://:9094\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTSIDE:{protocol}\n{more}"
    )
}

fn entry(key: &str, value: &str) -> ConfigMap {
    [(key.to_owned(), value.to_owned())].into()
}

/// The outcome of a change that sets one key of a resource.
fn change(node: &BrokerConfig, scope: Scope, key: &str, value: &str) -> Result<(), ConfigError> {
    let configs = entry(key, value);
    match scope {
        Scope::Broker => validate_dynamic_broker(node, true, &configs),
        Scope::Topic => validate_topic(node, &configs),
        Scope::Group => validate_group(node, &configs),
        Scope::ClientMetrics => validate_client_metrics("all", &configs),
    }
}

#[test]
fn a_misnamed_key_gets_its_line_and_its_correction() {
    assert_eq!(
        refusal("log.retention.hour=-1"),
        "On line 6 of the file, \"log.retention.hour\" is not a setting. Did you mean log.retention.hours?"
    );
    for (key, correction) in [
        ("authorizer.class", "mean authorizer.class.name?"),
        ("super.user", "mean super.users?"),
        ("retention.ms", "mean log.retention.ms?"),
        ("max.message.bytes", "mean message.max.bytes?"),
        ("log.segment.ms", "mean log.roll.ms?"),
        ("share.isolation.level", "for each group"),
        ("confluent.value.schema.validation", "for each topic"),
        ("log.retention.forever", "Correct or remove it"),
        ("KAFKA_CFG_LOG_RETENTION_MS", "mean log.retention.ms?"),
        ("default.min.insync.replicas", "mean min.insync.replicas?"),
        ("ottla.backup.enabled", "mean ottla.backup.enable?"),
        ("kafka.log.retention.hour", "mean log.retention.hours?"),
        (
            "listener.name.plaintext.log.retention.ms",
            "mean log.retention.ms?",
        ),
        ("ottla.unheard.of", "Correct or remove it"),
        ("ottla.backup.brokers", "Remove it"),
        (
            "listener.name.plaintext.ssl.client.auht",
            "mean listener.name.plaintext.ssl.client.auth?",
        ),
        (
            "listeners.name.plaintext.ssl.client.auth",
            "listener.name.LISTENER.ssl.client.auth",
        ),
        (
            "listener.name.PLAINTEXT.max.connections",
            "mean listener.name.plaintext.max.connections?",
        ),
        (
            "listener.name.plaintxt.max.connections",
            "mean listener.name.plaintext.max.connections?",
        ),
        ("ssl.enabled", "protocol"),
    ] {
        let text = refusal(&format!("{key}=1"));
        let is_corrected = text.contains(correction);
        assert!(
            text.starts_with("On line 6 ") && is_corrected,
            "{key}: {text}"
        );
    }
}

#[test]
fn a_line_is_refused_if_its_value_shows_the_intended_key() {
    for (line, meant) in [
        ("log. retention.hours=-1", "log.retention.hours"),
        ("log retention.hours=-1", "log.retention.hours"),
        ("export log.retention.hours=-1", "log.retention.hours"),
        ("- super.users: User:a", "super.users"),
        (
            &format!("authorizer={STANDARD_AUTHORIZER}"),
            "authorizer.class.name",
        ),
    ] {
        assert!(
            refusal(line).ends_with(&format!("Did you mean {meant}?")),
            "{line}"
        );
    }
}

#[test]
fn a_variable_is_corrected_as_a_variable() {
    let sources = Sources {
        environment: Vec::from_iter(entry("KAFKA_CFG_LOG_RETENTION_HOUR", "-1")),
        ..Sources::default()
    };
    assert_eq!(
        sources.load().unwrap().config.mistakes()[0].to_string(),
        "In KAFKA_CFG_LOG_RETENTION_HOUR, \"log.retention.hour\" is not a setting. Did you mean KAFKA_CFG_LOG_RETENTION_HOURS?"
    );
}

/// A few slips of the hand in `name`. `round` selects the letter that each one affects.
fn misspellings(name: &str, round: usize) -> [String; 5] {
    let at = 1 + round % (name.len() - 2);
    let (head, tail) = name.split_at(at);
    [
        format!("{head}{}", &tail[1..]),
        format!("{head}q{tail}"),
        format!("{head}{}{}{}", &tail[1..2], &tail[..1], &tail[2..]),
        name.replace('.', "_"),
        name.replace('.', "\u{2013}"),
    ]
}

#[test]
fn every_misspelt_setting_is_refused_in_a_file_and_in_a_change() {
    let node = config("");
    for scope in [
        Scope::Broker,
        Scope::Topic,
        Scope::Group,
        Scope::ClientMetrics,
    ] {
        for (round, key) in keys(scope).iter().enumerate() {
            let typed = &misspellings(key.name, round)[round % 5];
            if crate::find(scope, typed).is_some() {
                continue;
            }
            assert!(change(&node, scope, typed, "1").is_err(), "{typed}");
            if scope == Scope::Broker {
                assert!(node.static_name_mistake(typed, "1").is_some(), "{typed}");
            }
        }
    }
}

#[test]
fn every_key_of_a_topic_or_group_is_refused_for_a_broker() {
    let node = config("");
    for key in [Scope::Topic, Scope::Group].into_iter().flat_map(keys) {
        if crate::find(Scope::Broker, key.name).is_none() {
            assert!(
                node.static_name_mistake(key.name, "1").is_some(),
                "{}",
                key.name
            );
            assert!(
                change(&node, Scope::Broker, key.name, "1").is_err(),
                "{}",
                key.name
            );
        }
    }
}

#[test]
fn every_repeated_number_is_refused_or_takes_its_last_value() {
    let is_tried =
        |key: &&&Key| ["5", "6"].iter().all(|text| key.parse(text).is_ok()) && !key.is_sensitive();
    for key in keys(Scope::Broker).iter().filter(is_tried) {
        let name = key.name;
        let file = Properties::parse_text(&format!("{NODE}{name}=5\n{name}=6")).unwrap();
        let sources = Sources {
            file: Some(file),
            ..Sources::default()
        };
        let Ok(loaded) = sources.load() else { continue };
        let is_refused = loaded
            .config
            .mistakes()
            .iter()
            .any(|mistake| mistake.key == name);
        assert!(
            is_refused || crate::topic::deletion_key(name).is_none(),
            "{name}"
        );
        assert_eq!(loaded.config.value(name), key.parse("6").ok().as_ref());
    }
}

#[test]
fn a_line_may_replace_a_default_but_no_retention_or_protection() {
    assert_eq!(
        refusal("log.retention.hours=-1\nlog.retention.hours=168"),
        "On line 7 of the file, log.retention.hours has another value than on line 6. Remove one of the two lines."
    );
    assert!(
        refusal("log.retention.ms=3600000\nlog.retention.hours=-1")
            .contains("log.retention.ms on line 6 keeps")
    );
    let opened = with_listener("SASL_SSL", &with_listener("PLAINTEXT", ""));
    assert!(refusal(&opened).contains("another value than on line 7"));
    let switched_off =
        format!("authorizer.class.name={STANDARD_AUTHORIZER}\nauthorizer.class.name=");
    assert!(refusal(&switched_off).contains("than on line 6"));
    for lines in [
        "log.retention.hours=168\nlog.retention.hours=-1",
        "log.retention.ms=-1\nlog.retention.ms=-1",
        "num.partitions=2\nnum.partitions=3",
        "log.retention.hours=168\nlog.retention.ms=1000",
    ] {
        assert_eq!(refusal(lines), "");
    }
}

#[test]
fn a_protection_without_effect_is_refused() {
    let handler = "sasl.server.callback.handler.class=org.apache.kafka.Handler";
    for (lines, words) in [
        (
            "super.users=User:admin".to_owned(),
            "Set authorizer.class.name=",
        ),
        (
            "allow.everyone.if.no.acl.found=false".to_owned(),
            "without an authorizer",
        ),
        (
            "security.protocol=SASL_SSL".to_owned(),
            "no listener uses SASL",
        ),
        (
            "ottla.admin.tls=true\nssl.client.auth=required".to_owned(),
            "Set listener.name.admin.ssl.client.auth",
        ),
        (
            with_listener("SSL,SSL:SSL", "listener.name.ssl.ssl.client.auth=required"),
            "mean listener.name.outside.ssl.client.auth?",
        ),
        ("opa.authorizer.url=http://opa".to_owned(), "OpaAuthorizer"),
        (
            format!("listener.name.plaintext.authorizer.class.name={STANDARD_AUTHORIZER}"),
            "whole node",
        ),
        (
            "ssl.keystore.location=/store".to_owned(),
            "no listener uses TLS",
        ),
        (
            "ssl.client.auth=required".to_owned(),
            "no listener uses TLS",
        ),
        (
            "sasl.enabled.mechanisms=SCRAM-SHA-512".to_owned(),
            "no listener uses SASL",
        ),
        (
            "listener.name.admin.ssl.client.auth=required".to_owned(),
            "ottla.admin.tls=true",
        ),
        (
            with_listener("SSL", "sasl.jaas.config=x"),
            "no listener uses SASL",
        ),
        (
            with_listener("SASL_PLAINTEXT", "ssl.keystore.location=/store"),
            "no listener uses TLS",
        ),
        (
            with_listener("SASL_SSL", "ssl.client.auth=required"),
            "Set listener.name.outside.ssl.client.auth",
        ),
        (
            with_listener("SSL", "listener.name.outside.plain.sasl.jaas.config=x"),
            "uses SSL, without SASL",
        ),
        (
            with_listener("SSL", "listener.name.plaintext.ssl.client.auth=required"),
            "uses PLAINTEXT, without TLS",
        ),
        (
            with_listener("SSL", "listener.name.external.ssl.client.auth=required"),
            "no listener \"external\"",
        ),
        (
            with_listener("SSL", "listener.name.OUTSIDE.ssl.client.auth=required"),
            "mean listener.name.outside.",
        ),
        (with_listener("SASL_SSL", handler), "names no mechanism"),
        (
            with_listener("SASL_SSL", &format!("listener.name.outside.{handler}")),
            "outside.MECHANISM.",
        ),
    ] {
        let text = refusal(&lines);
        assert!(text.contains(words), "{lines}: {text}");
    }
}

#[test]
fn harmless_leftovers_and_keys_of_other_programs_are_no_mistakes() {
    let leftovers = "allow.everyone.if.no.acl.found=true super.users= sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512 \
        sasl.mechanism.inter.broker.protocol=PLAIN ssl.client.auth=requested ssl.endpoint.identification.algorithm= \
        ssl.keystore.password=unused acks=all ssl.truststore.location=/store ssl.enabled=false zookeeper.set.acl=true \
        log.message.format.version=2.8 offsets.commit.required.acks=-1 delegation.token.master.key=a max.partition.fetch.bytes=1 \
        fetch.message.max.bytes=1 leader.replication.throttled.rate=1 confluent.balancer.enable=true \
        confluent.license.topic.replication.factor=1 confluent.metrics.reporter.ssl.keystore.location=/store \
        kafka.rest.enable=true cruise.control.metrics.reporter.bootstrap.servers=a:1 ldap.search.mode=GROUPS \
        client.quota.callback.static.produce=1 broker.rack=${RACK} vendor.secret=${vault:a}";
    assert_eq!(refusal(&leftovers.replace(' ', "\n")), "");
    for lines in [
        with_listener("SSL", "ssl.client.auth=required\nssl.keystore.location=/store"),
        with_listener("SASL_SSL", "ssl.client.auth=required\nlistener.name.outside.ssl.client.auth=none"),
        with_listener("SASL_SSL", "listener.name.outside.oauthbearer.sasl.mechanism=OAUTHBEARER"),
        "ottla.admin.tls=true\nssl.keystore.location=/store\nlistener.name.admin.ssl.client.auth=required".to_owned(),
        "authorizer.class.name=\nallow.everyone.if.no.acl.found=true\nsuper.users=User:admin".to_owned(),
        // A dedicated controller has the settings of the brokers' listeners too.
        with_listener(
            "SASL_SSL",
            "process.roles=controller\nlisteners=CONTROLLER://:9093\nssl.keystore.location=/store\n\
             listener.name.outside.plain.sasl.jaas.config=x",
        ),
    ] {
        assert_eq!(refusal(&lines), "", "{lines}");
    }
}

#[test]
fn a_listener_of_the_dynamic_configuration_gives_static_keys_their_effect() {
    let fixed = config("ssl.keystore.location=/store");
    assert!(fixed.mistakes()[0].depends_on_listeners);
    let added = Properties::parse_text(&with_listener("SSL", ""))
        .unwrap()
        .to_map();
    let (dynamic, _) = fixed.with_dynamic_lenient(&ConfigMap::new(), &added);
    assert_eq!(dynamic.mistakes(), []);
}

#[test]
fn a_dynamic_protection_may_precede_its_listener() {
    for (listener, count) in [("later", 0), ("plaintext", 1), ("plaintxt", 1)] {
        let own = entry(
            &format!("listener.name.{listener}.ssl.client.auth"),
            "required",
        );
        let (dynamic, _) = config("").with_dynamic_lenient(&ConfigMap::new(), &own);
        assert_eq!(
            dynamic.unmet_dynamic_protections().len(),
            count,
            "{listener}"
        );
    }
}

#[test]
fn broken_values_are_refused_without_showing_secrets() {
    let authorizer = format!("authorizer.class.name={STANDARD_AUTHORIZER}");
    for (lines, words) in [
        (
            "ssl.key.password=a\nhushA\nhushB==".to_owned(),
            "value of ssl.key.password seems to continue",
        ),
        (
            format!("{authorizer}\nsuper.users=User:a;\nUser:b"),
            "value of super.users seems to continue",
        ),
        (
            format!("{authorizer}\nsuper.users=User:a,User:b"),
            "with semicolons",
        ),
        (format!("{authorizer}\nsuper.users=user:a"), "exactly User:"),
        (
            "delegation.token.secret.key=${file:/hush:key}".to_owned(),
            "config.providers does not list",
        ),
        (
            "delegation.token.secret.key=${HUSH}".to_owned(),
            "EnvVarConfigProvider",
        ),
        ("max.connections=0".to_owned(), "For no limit"),
    ] {
        let text = refusal(&lines);
        assert!(
            text.contains(words) && !text.to_lowercase().contains("hush"),
            "{lines}: {text}"
        );
    }
    let sources = Sources {
        file: Some(Properties::parse_text(&format!("{NODE}ssl.key.password=a\nhush")).unwrap()),
        ..Sources::default()
    };
    assert!(!format!("{:?}", sources.load().unwrap().warnings).contains("hush"));
}

#[test]
fn no_change_stores_an_invisible_character_that_java_keeps() {
    let node = config("");
    for scope in [
        Scope::Broker,
        Scope::Topic,
        Scope::Group,
        Scope::ClientMetrics,
    ] {
        for (round, key) in keys(scope)
            .iter()
            .filter(|key| key.is_dynamic())
            .enumerate()
        {
            let invisible = ['\u{a0}', '\u{2003}', '\u{200b}', '\u{feff}', '\u{85}'][round % 5];
            let value = format!(
                "{}{invisible}",
                key.default_value().to_text().unwrap_or_default()
            );
            assert!(
                change(&node, scope, key.name, &value).is_err(),
                "{}",
                key.name
            );
        }
    }
    let error = change(
        &node,
        Scope::Topic,
        "cleanup.policy",
        "compact,\u{a0}delete",
    )
    .unwrap_err();
    assert!(error.to_string().contains("U+00A0"), "{error}");
    assert_eq!(
        change(&node, Scope::Topic, "cleanup.policy", " compact,\tdelete "),
        Ok(())
    );
}

#[test]
fn a_change_is_refused_if_apache_kafka_could_not_apply_it() {
    let node = config("");
    for (key, value) in [
        ("max.connections", "0"),
        ("max.connection.creation.rate", "+0"),
        ("listener.name.plaintext.max.connections", "0"),
        ("metric.reporters", "com.example.Reporter"),
        ("super.users", "User:admin"),
        ("ssl.engine.factory.class", "org.apache.kafka.Missing"),
        ("max.connections.per.ip.overrides", ",a:5"),
        ("max.connections.per.ip.overrides", "[::1]:5"),
        ("listener.name.plaintext.plain.ssl.client.auth", "required,"),
        ("listener.name.plaintext.num.network.threads", "7"),
    ] {
        assert!(change(&node, Scope::Broker, key, value).is_err(), "{key}");
    }
    for (key, value) in [
        (
            "metric.reporters",
            "org.apache.kafka.common.metrics.JmxReporter",
        ),
        ("metric.reporters", ""),
        ("max.connections.per.ip.overrides", "a:5, ::1:6,"),
        ("listener.name.plaintext.num.network.threads", "6"),
        ("confluent.balancer.enable", "true"),
        ("ottla.restore.done.step", "1"),
    ] {
        assert_eq!(change(&node, Scope::Broker, key, value), Ok(()), "{key}");
    }
    let of_listener = entry("listener.name.plaintext.num.partitions", "1");
    assert!(validate_dynamic_broker(&node, false, &of_listener).is_err());
    let is_accepted = |pattern: &&str| {
        change(
            &node,
            Scope::ClientMetrics,
            "match",
            &format!("client_id={pattern}"),
        )
        .is_ok()
    };
    let common = [
        "none",
        r"^app-\d+(\.[a-z_]*?)?$",
        "(?i)a|(?:b){2}",
        r"\p{Alpha}\Q(\E",
        "(?!test).*",
    ];
    assert_eq!(
        Vec::from_iter(common.into_iter().filter(is_accepted)),
        common
    );
    let refused = [
        "(?P<n>a)",
        "(?<a_b>a)",
        "a**",
        "a{",
        "[z-a]",
        r"\p{Greek}",
        r"\u{41}",
        "(?R)a",
        "a)",
        "*",
    ];
    assert_eq!(refused.into_iter().find(is_accepted), None);
}

#[test]
fn stored_mistakes_are_named_and_block_no_other_change() {
    let node = config("");
    for (scope, key, value) in [
        (Scope::Broker, "retention.ms", "-1"),
        (Scope::Broker, "log.retention.ms", "-1\u{a0}"),
        (Scope::Broker, "max.connections", "0"),
        (Scope::Broker, "metric.reporters", "com.example.Reporter"),
        (Scope::Topic, "retention.ms", "-1\u{a0}"),
        (Scope::ClientMetrics, "match", "client_id=(?P<n>a)"),
    ] {
        let stored = entry(key, value);
        assert_eq!(dynamic_mistakes(scope, &stored).len(), 1, "{key}");
        assert_eq!(
            dynamic_mistakes(scope, &entries_to_validate(&node, scope, &stored, &stored)),
            []
        );
    }
    let stored = ConfigMap::from_iter(
        [
            entry("log.retention.ms", "-1\u{a0}"),
            entry("max.connections", "0"),
        ]
        .into_iter()
        .flatten(),
    );
    let (dynamic, _) = node.with_dynamic_lenient(&stored, &ConfigMap::new());
    assert_eq!(dynamic.text("log.retention.ms").unwrap(), "-1");
    assert_eq!(dynamic.network.max_connections, i32::MAX);
}
