use super::*;

fn pairs(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    pairs
        .iter()
        .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
        .collect()
}

fn with_overrides(overrides: &[(&str, &str)]) -> Result<Loaded, ConfigError> {
    Sources {
        overrides: pairs(overrides),
        ..Sources::default()
    }
    .load()
}

fn from_file(text: &str) -> Result<Loaded, ConfigError> {
    let file = Some(Properties::parse(text.as_bytes()).unwrap());
    Sources {
        file,
        ..Sources::default()
    }
    .load()
}

fn from_environment(environment: &[(&str, &str)]) -> Result<Loaded, ConfigError> {
    Sources {
        environment: pairs(environment),
        ..Sources::default()
    }
    .load()
}

#[test]
fn without_file_the_sample_holds_on_loopback() {
    let sources = Sources {
        default_log_dir: "/data/ottla".to_owned(),
        ..Sources::default()
    };
    let Loaded {
        config,
        warnings,
        cluster_id,
    } = sources.load().unwrap();
    assert_eq!((warnings, cluster_id), (vec![], None));
    assert!(config.identity.roles.is_combined());
    assert_eq!(config.logs.dirs, ["/data/ottla"]);
    assert_eq!(config.metadata_log.dir, "/data/ottla");
    let hosts: Vec<_> = config
        .listeners
        .listeners
        .iter()
        .map(|endpoint| endpoint.host.as_deref())
        .collect();
    assert_eq!(hosts, [Some("127.0.0.1"); 2]);
    assert!(!config.is_reachable() && config.relative_directory().is_none());
    assert_eq!(config.text("broker.id").as_deref(), Some("1"));
}

#[test]
fn overrides_beat_the_environment_and_that_the_file() {
    let file = "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://:9092,C://:9093\n\
        controller.listener.names=C\ncontroller.quorum.voters=1@localhost:9093\n\
        num.partitions=2\nnum.io.threads=2\nbackground.threads=2\n";
    let sources = Sources {
        file: Some(Properties::parse(file.as_bytes()).unwrap()),
        environment: pairs(&[
            ("KAFKA_NUM_IO_THREADS", "3"),
            ("KAFKA_BACKGROUND_THREADS", "3"),
        ]),
        overrides: pairs(&[("background.threads", "4")]),
        default_log_dir: "/unused".to_owned(),
    };
    let config = sources.load().unwrap().config;
    let texts =
        ["num.partitions", "num.io.threads", "background.threads"].map(|key| config.text(key));
    assert_eq!(texts.map(Option::unwrap), ["2", "3", "4"]);
    assert_eq!(config.logs.dirs, ["/tmp/kafka-logs"]);
}

/// The listeners, and those that are advertised if they are others.
fn addresses(loaded: &Loaded) -> String {
    let text = |endpoints: &[crate::Endpoint]| {
        let endpoints: Vec<String> = endpoints.iter().map(ToString::to_string).collect();
        endpoints.join(",")
    };
    let listeners = &loaded.config.listeners;
    match listeners.advertised_given {
        true => [text(&listeners.listeners), text(&listeners.advertised)].join(" as "),
        false => text(&listeners.listeners),
    }
}

#[test]
fn another_port_or_address_is_all_that_a_start_needs() {
    for (setting, expected) in [
        (
            ("listeners", "PLAINTEXT://:9192"),
            "PLAINTEXT://:9192,CONTROLLER://127.0.0.1:0",
        ),
        (
            ("listeners", "PLAINTEXT://0.0.0.0:9092"),
            "PLAINTEXT://:9092,CONTROLLER://127.0.0.1:9093",
        ),
        (
            ("listeners", "PLAINTEXT://:9092,plaintext2://:9093"),
            "PLAINTEXT://:9092,PLAINTEXT2://:9093,CONTROLLER://127.0.0.1:0",
        ),
        (
            ("listeners", "PLAINTEXT://:9093"),
            "PLAINTEXT://:9093,CONTROLLER://127.0.0.1:0",
        ),
        (
            ("listeners", "PLAINTEXT://127.0.0.1:0"),
            "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
        ),
        (
            ("listeners", "CONTROLLER://:19093,PLAINTEXT://:19092"),
            "CONTROLLER://:19093,PLAINTEXT://:19092",
        ),
        (
            ("advertised.listeners", "PLAINTEXT://example.org:9192"),
            "PLAINTEXT://0.0.0.0:9192,CONTROLLER://127.0.0.1:0 as PLAINTEXT://example.org:9192",
        ),
        (
            ("port", "9192"),
            "PLAINTEXT://127.0.0.1:9192,CONTROLLER://127.0.0.1:0",
        ),
        (
            ("advertised.host.name", "example.org"),
            "PLAINTEXT://:9092,CONTROLLER://127.0.0.1:9093 as PLAINTEXT://example.org:9092",
        ),
    ] {
        let map = (
            "listener.security.protocol.map",
            "PLAINTEXT:PLAINTEXT,PLAINTEXT2:PLAINTEXT",
        );
        let loaded = with_overrides(&[setting, map]).unwrap();
        assert_eq!(addresses(&loaded), expected, "{setting:?}");
        assert_eq!(loaded.warnings, []);
        let variable = format!("KAFKA_{}", setting.0.replace('.', "_").to_uppercase());
        let map = ("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", map.1);
        let loaded = from_environment(&[(&variable, setting.1), map]).unwrap();
        assert_eq!(addresses(&loaded), expected, "{variable}");
        let bootstrap = &loaded.config.quorum.bootstrap_servers;
        let controller = loaded.config.listeners.controller_listeners().next();
        assert_eq!(bootstrap[0].1, controller.unwrap().port);
    }
}

#[test]
fn listeners_of_any_name_serve_brokers_too() {
    let loaded = with_overrides(&[
        ("listeners", "INSIDE://:9092,OUTSIDE://:9094"),
        (
            "listener.security.protocol.map",
            "INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT",
        ),
    ]);
    assert_eq!(loaded.unwrap().config.listeners.inter_broker, "INSIDE");
}

#[test]
fn variables_from_before_kraft_start_as_such_a_file_does() {
    let file = "broker.id=2\nzookeeper.connect=zk:2181\nhost.name=0.0.0.0\nport=9192\n\
        advertised.host.name=example.org\nadvertised.port=19192\n";
    let from_file = from_file(file).unwrap();
    let from_environment = from_environment(&[
        ("KAFKA_BROKER_ID", "2"),
        ("KAFKA_ZOOKEEPER_CONNECT", "zk:2181"),
        ("KAFKA_HOST_NAME", "0.0.0.0"),
        ("KAFKA_PORT", "9192"),
        ("KAFKA_ADVERTISED_HOST_NAME", "example.org"),
        ("KAFKA_ADVERTISED_PORT", "19192"),
    ])
    .unwrap();
    for (loaded, key) in [
        (from_file, "zookeeper.connect"),
        (from_environment, "KAFKA_ZOOKEEPER_CONNECT"),
    ] {
        assert_eq!(
            addresses(&loaded),
            "PLAINTEXT://0.0.0.0:9192,CONTROLLER://127.0.0.1:0 as PLAINTEXT://example.org:19192"
        );
        assert!(loaded.config.is_reachable());
        let node_id = ottla_types::BrokerId(2);
        let key = key.to_owned();
        assert_eq!(
            loaded.warnings,
            [
                Warning::BeforeKRaft { node_id },
                Warning::RemovedKey { key }
            ]
        );
    }
}

#[test]
fn addresses_of_kubernetes_services_are_no_settings() {
    let loaded = from_environment(&[
        ("KAFKA_PORT", "tcp://10.0.35.234:9092"),
        ("KAFKA_PORT_9092_TCP", "tcp://10.0.35.234:9092"),
        ("KAFKA_PORT_9092_TCP_ADDR", "10.0.35.234"),
        ("KAFKA_PORT_9092_TCP_PORT", "9092"),
        ("KAFKA_PORT_9092_TCP_PROTO", "tcp"),
        ("KAFKA_SERVICE_HOST", "10.0.35.234"),
        ("KAFKA_SERVICE_PORT", "9092"),
        ("KAFKA_SERVICE_PORT_TCP_CLIENTS", "9092"),
        ("KAFKA_UI_PORT", "tcp://10.0.35.235:80"),
        ("KAFKA_UI_PORT_80_TCP_PROTO", "tcp"),
        ("KAFKA_UI_SERVICE_HOST", "10.0.35.235"),
        ("KAFKA_0_PORT_53_UDP_PROTO", "udp"),
    ]);
    let loaded = loaded.unwrap();
    assert_eq!(loaded.warnings, []);
    assert_eq!(
        addresses(&loaded),
        "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"
    );
}

#[test]
fn warnings_name_the_variables_that_are_at_fault() {
    let file = "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://:9092,C://:9093\n\
        controller.listener.names=C\ncontroller.quorum.voters=1@localhost:9093\n\
        num.partitions=2\nnum.io.threads=2\n";
    let sources = Sources {
        file: Some(Properties::parse(file.as_bytes()).unwrap()),
        environment: pairs(&[
            ("KAFKA_NUM_PARTITIONS", "3"),
            ("KAFKA_NUM_IO_THREADS", "2"),
            ("KAFKA_FOO_BAR", "1"),
            ("KAFKA_CFG_ALLOW_EVERYONE_IF_NO_ACL_FOUND", "true"),
            ("KAFKA_SSL_TRUSTSTORE_FILENAME", "trust.jks"),
        ]),
        overrides: pairs(&[("foo.baz", "1")]),
        ..Sources::default()
    };
    let warnings = sources.load().unwrap().warnings;
    let lines: Vec<String> = warnings.iter().map(ToString::to_string).collect();
    assert_eq!(
        lines,
        [
            "Environment variables that override the configuration file: KAFKA_NUM_PARTITIONS",
            "KAFKA_CFG_ALLOW_EVERYONE_IF_NO_ACL_FOUND has no effect: authorizer.class.name does not name the authorizer that reads it",
            "KAFKA_FOO_BAR is not a known configuration",
            "foo.baz is not a known configuration",
            "KAFKA_NUM_IO_THREADS has no effect: thread counts follow the number of processors and of busy disks",
            "KAFKA_SSL_TRUSTSTORE_FILENAME has no effect: no listener of the static configuration uses it",
        ]
    );
}

#[test]
fn the_environment_of_a_container_stands_alone() {
    let loaded = from_environment(&[
        ("CLUSTER_ID", "4L6g3nShT-eMCtK--X86sw"),
        ("KAFKA_HEAP_OPTS", "-Xmx1G"),
        ("KAFKA_NODE_ID", "5"),
        ("KAFKA_PROCESS_ROLES", "broker,controller"),
        ("KAFKA_LISTENERS", "PLAINTEXT://:9092,CONTROLLER://:9093"),
        ("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
        ("KAFKA_CONTROLLER_QUORUM_VOTERS", "5@localhost:9093"),
        ("KAFKA_CFG_NUM_PARTITIONS", "7"),
        ("PATH", "/bin"),
    ])
    .unwrap();
    assert_eq!(loaded.cluster_id.as_deref(), Some("4L6g3nShT-eMCtK--X86sw"));
    assert_eq!(loaded.config.identity.node_id.0, 5);
    assert_eq!(loaded.config.topics.num_partitions, 7);
    assert_eq!(loaded.config.offsets.topic_replication_factor, 3);
    let name = "KAFKA_HEAP_OPTS".to_owned();
    assert_eq!(loaded.warnings, [Warning::JavaVariable { name }]);
}

#[test]
fn advertised_listeners_alone_are_listened_on() {
    let config = from_environment(&[
        ("KAFKA_NODE_ID", "5"),
        ("KAFKA_PROCESS_ROLES", "broker"),
        (
            "KAFKA_ADVERTISED_LISTENERS",
            "PLAINTEXT://kafka.example:9092",
        ),
        ("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
        ("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@localhost:9093"),
    ])
    .unwrap()
    .config;
    assert_eq!(
        config.listeners.listeners[0].to_string(),
        "PLAINTEXT://0.0.0.0:9092"
    );
    assert_eq!(
        config.listeners.advertised[0].to_string(),
        "PLAINTEXT://kafka.example:9092"
    );
}

#[test]
fn a_file_from_before_kraft_makes_a_combined_node() {
    let loaded = from_file(
        "broker.id=3\nzookeeper.connect=zk:2181\nlisteners=PLAINTEXT://:9092,SSL://:9093\n\
         inter.broker.protocol.version=2.8\nlog.dirs=/data\n",
    )
    .unwrap();
    let config = loaded.config;
    assert!(config.identity.roles.is_combined());
    assert_eq!(config.identity.node_id.0, 3);
    assert_eq!(config.listeners.controller_listeners().count(), 1);
    let lines: Vec<String> = loaded.warnings.iter().map(ToString::to_string).collect();
    assert_eq!(lines.len(), 3, "{lines:?}");
    assert!(lines[0].contains("before KRaft"), "{lines:?}");
    assert!(
        lines[1].starts_with("inter.broker.protocol.version is no longer"),
        "{lines:?}"
    );
}

#[test]
fn without_anything_of_a_node_the_roles_are_missing() {
    let error = from_file("num.partitions=2\n").unwrap_err();
    let text = "Missing required configuration \"process.roles\" which has no default value.";
    assert_eq!(error.to_string(), text);
}

#[test]
fn contradictions_are_refused_in_known_words() {
    for (overrides, text) in [
        (
            &[("num.io.threads", "0")][..],
            "Invalid value 0 for configuration num.io.threads: Value must be at least 1",
        ),
        (
            &[("num.io.threads", "x")],
            "Invalid value x for configuration num.io.threads: Not a number of type INT",
        ),
        (
            &[("node.id", "1"), ("broker.id", "2")],
            "You must set `node.id` to the same value as `broker.id`.",
        ),
        (
            &[("log.retention.ms", "0")],
            "requirement failed: log.retention.ms must be unlimited (-1) or, greater than or equal to 1",
        ),
        (
            &[("advertised.listeners", "PLAINTEXT://0.0.0.0:1")],
            "requirement failed: advertised.listeners cannot use the nonroutable meta-address 0.0.0.0. Use a routable IP address.",
        ),
        (
            &[("controller.quorum.voters", "2@localhost:1")],
            "requirement failed: If process.roles contains the 'controller' role, the node id 1 must be included in the set of voters controller.quorum.voters=Set(2)",
        ),
        (
            &[("group.consumer.session.timeout.ms", "100")],
            "group.consumer.session.timeout.ms must be greater than or equal to group.consumer.min.session.timeout.ms",
        ),
        (
            &[("listeners", "PLAINTEXT//:9092")],
            "Error creating broker listeners from '[PLAINTEXT//:9092]': Unable to parse PLAINTEXT//:9092 to a broker endpoint",
        ),
    ] {
        assert_eq!(with_overrides(overrides).unwrap_err().to_string(), text);
    }
}

#[test]
fn consumers_are_sent_to_the_nearest_replica_only_by_the_class_that_is_built_in() {
    let class = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
    let load = |class| with_overrides(&[("replica.selector.class", class)]);
    assert!(load(class).unwrap().config.replication.nearest_replica);
    let default = with_overrides(&[]).unwrap();
    assert!(!default.config.replication.nearest_replica);
    for class in ["com.example.Nearest", "", "java.lang.String"] {
        let refused = load(class).unwrap_err();
        let class = class.to_owned();
        assert_eq!(refused, ConfigError::UnknownSelector { class });
    }
}

#[test]
fn dynamic_configuration_lies_over_the_static_one() {
    let config = with_overrides(&[("num.io.threads", "4"), ("log.retention.hours", "1")])
        .unwrap()
        .config;
    let shared = [("num.io.threads", "5"), ("log.retention.ms", "7")]
        .map(|(k, v)| (k.to_owned(), v.to_owned()));
    let own = [
        ("num.io.threads".to_owned(), "6".to_owned()),
        ("num.partitions".to_owned(), "9".to_owned()),
    ];
    let changed = config.with_dynamic(&shared.into(), &own.into()).unwrap();
    assert_eq!(changed.network.io_threads, 6);
    assert_eq!(changed.topics.num_partitions, 1);
    let topic = crate::TopicConfig::resolve(&changed, &ConfigMap::new()).unwrap();
    assert_eq!(topic.retention_ms, 7);
    let back = changed
        .with_dynamic(&ConfigMap::new(), &ConfigMap::new())
        .unwrap();
    assert_eq!(back.network.io_threads, 4);
}

#[test]
fn a_secret_shows_up_nowhere() {
    let config = with_overrides(&[("ssl.key.password", "swordfish")])
        .unwrap()
        .config;
    assert!(!format!("{config:?}").contains("swordfish"));
    assert_eq!(config.text("ssl.key.password").as_deref(), Some("[hidden]"));
}

#[test]
fn overrides_are_split_at_the_first_equals_sign() {
    let parsed = parse_override("ssl.key.password=a=b").unwrap();
    assert_eq!(parsed, ("ssl.key.password".to_owned(), "a=b".to_owned()));
    let text = "Invalid command line properties: num.partitions";
    assert_eq!(
        parse_override("num.partitions").unwrap_err().to_string(),
        text
    );
}

#[test]
fn a_file_of_a_zookeeper_cluster_creates_no_cluster_of_one() {
    let dir = tempfile::tempdir().unwrap();
    let file = format!(
        "broker.id=2\nzookeeper.connect=zk:2181\ndefault.replication.factor=3\nlog.dirs={}",
        dir.path().display()
    );
    assert!(
        from_file(&file)
            .unwrap_err()
            .to_string()
            .contains("controller.quorum.voters=")
    );
    std::fs::write(dir.path().join("meta.properties"), "").unwrap();
    assert!(
        from_file(&file).unwrap().warnings[0]
            .to_string()
            .contains("controller.quorum.voters=")
    );
}

#[test]
fn compose_variables_load_for_every_role() {
    let common = "NODE_ID=1 CONTROLLER_LISTENER_NAMES=CONTROLLER INTER_BROKER_LISTENER_NAME=PLAINTEXT \
        CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093,3@c:9093 GROUP_INITIAL_REBALANCE_DELAY_MS=0 \
        OFFSETS_TOPIC_REPLICATION_FACTOR=1 TRANSACTION_STATE_LOG_MIN_ISR=1 LOG_DIRS=/data \
        TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1 SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR=1 \
        SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR=1";
    let broker = "LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT \
        ADVERTISED_LISTENERS=PLAINTEXT://a:19092,PLAINTEXT_HOST://localhost:29092 \
        LISTENERS=PLAINTEXT://:19092,PLAINTEXT_HOST://:9092";
    for variables in [
        format!("{common} PROCESS_ROLES=controller LISTENERS=CONTROLLER://:9093"),
        format!("{common} PROCESS_ROLES=broker NODE_ID=4 {broker}"),
        format!("{common} PROCESS_ROLES=broker,controller {broker},CONTROLLER://:9093"),
    ] {
        let environment = variables
            .split(' ')
            .map(|it| parse_override(&format!("KAFKA_{it}")).unwrap())
            .collect();
        let loaded = Sources {
            environment,
            ..Sources::default()
        }
        .load()
        .unwrap();
        assert_eq!(
            (loaded.config.quorum.voters.len(), loaded.warnings),
            (3, vec![])
        );
    }
}

#[test]
fn only_built_in_assignor_classes_are_accepted() {
    for (class, is_valid) in [
        ("RangeAssignor", true),
        ("SimpleAssignor", false),
        ("Other", false),
    ] {
        let class = format!("org.apache.kafka.coordinator.group.assignor.{class}");
        assert_eq!(
            with_overrides(&[("group.consumer.assignors", &class)]).is_ok(),
            is_valid
        );
    }
}

#[test]
fn keys_without_effect_are_reported() {
    for key in ["num.io.threads", "listener.name.plaintext.num.partitions"] {
        let warnings = with_overrides(&[(key, "8")]).unwrap().warnings;
        assert!(
            warnings[0]
                .to_string()
                .starts_with(&format!("{key} has no effect: "))
        );
    }
}

#[test]
fn sample_files_load_without_warnings() {
    for name in ["server", "broker", "controller", "cluster-node"] {
        let path = format!("{}/samples/{name}.properties", env!("CARGO_MANIFEST_DIR"));
        let loaded = from_file(&std::fs::read_to_string(path).unwrap()).unwrap();
        assert_eq!(loaded.warnings, [], "{name}");
        assert_eq!(loaded.config.missing_protections(), []);
        assert_eq!(loaded.config.mistakes(), []);
    }
}

#[test]
fn an_advertised_loopback_address_opens_no_other_interface_outside_the_image() {
    let advertised = ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://localhost:9092");
    for (variables, host) in [
        (&[advertised][..], "localhost"),
        (&[advertised, ("OTTLA_CONTAINER", "1")], "0.0.0.0"),
        (&[(advertised.0, "PLAINTEXT://example.org:9092")], "0.0.0.0"),
    ] {
        let config = from_environment(variables).unwrap().config;
        assert_eq!(config.listeners.listeners[0].host.as_deref(), Some(host));
        assert_eq!(config.is_reachable(), host != "localhost");
    }
}

#[test]
fn any_listener_beyond_loopback_makes_a_node_reachable() {
    for setting in [
        ("listeners", "PLAINTEXT://:9092"),
        (
            "listeners",
            "PLAINTEXT://[::1]:9092,CONTROLLER://10.0.0.1:9093",
        ),
        ("ottla.admin.listener", ":9644"),
        ("ottla.rest.proxy.listener", "0.0.0.0:8082"),
    ] {
        assert!(
            with_overrides(&[setting]).unwrap().config.is_reachable(),
            "{setting:?}"
        );
    }
}

#[test]
fn the_metadata_directory_is_recognized_in_another_spelling() {
    let absolute = std::env::current_dir().unwrap().join("data/a");
    for (dir, expected) in [
        ("data/a", "./data/a"),
        ("data//a/", "./data/a"),
        (absolute.to_str().unwrap(), "./data/a"),
        ("data/c", "data/c"),
    ] {
        let loaded = with_overrides(&[("log.dirs", "data/b,./data/a"), ("metadata.log.dir", dir)]);
        assert_eq!(loaded.unwrap().config.metadata_log.dir, expected);
    }
}

#[test]
fn debug_output_has_keys_but_no_values() {
    let pair = |key: &str| vec![(key.to_owned(), "hunter2".to_owned())];
    let sources = Sources {
        file: Some(Properties::parse(b"ssl.key.password=hunter2").unwrap()),
        environment: pair("KAFKA_SSL_KEYSTORE_PASSWORD"),
        overrides: pair("delegation.token.secret.key"),
        ..Sources::default()
    };
    let alteration = crate::Alteration {
        key: "ssl.key.password".to_owned(),
        op: crate::AlterOp::Set,
        value: Some("hunter2".to_owned()),
    };
    let standalone = Sources {
        file: None,
        ..sources.clone()
    };
    let text = format!(
        "{sources:?} {:?} {alteration:?}",
        standalone.load().unwrap()
    );
    assert!(
        text.contains("ssl.key.password") && !text.contains("hunter2"),
        "{text}"
    );
}

#[test]
fn ignored_sasl_settings_are_named_beside_a_secure_listener() {
    let used = "listener.name.controller.plain.sasl.jaas.config";
    let ignored = [
        "listener.name.controller.PLAIN.sasl.login.read.timeout.ms",
        "sasl.kerberos.kinit.cmd",
    ];
    let text = format!(
        "process.roles=broker\nnode.id=1\nlisteners=PLAINTEXT://:9092\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.voters=2@controller:9093\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n{used}=x\n{}=x",
        ignored.join("=x\n")
    );
    let sources = Sources {
        file: Some(Properties::parse(text.as_bytes()).unwrap()),
        ..Sources::default()
    };
    let warnings = sources.load().unwrap().warnings;
    let named = warnings.iter().map(|warning| match warning {
        Warning::NoEffect { key, .. } => key.as_str(),
        other => panic!("{other}"),
    });
    assert_eq!(Vec::from_iter(named), ignored);
    for key in [used, "sasl.enabled.mechanisms"] {
        let reason = crate::no_dynamic_effect(crate::Scope::Broker, key);
        assert_eq!(reason, None, "{key}");
    }
}

#[test]
fn super_users_must_be_principals_separated_by_semicolons() {
    let with = |users| {
        let class = crate::node::authorization::STANDARD_AUTHORIZER;
        with_overrides(&[("authorizer.class.name", class), ("super.users", users)])
    };
    assert_eq!(with("User:CN=a,O=b; User:c;").unwrap().warnings, []);
    let error = with("User:a;admin").unwrap_err().to_string();
    assert!(
        error.starts_with("Invalid value admin for configuration super.users"),
        "{error}"
    );
}
