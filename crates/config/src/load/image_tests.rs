//! The security variables and defaults of container images.

use super::{Loaded, Sources, parse_override};
use crate::{error::ConfigError, properties::Properties, terms::ConfigMap};

const NODE: &str = "~NODE_ID=0 ~PROCESS_ROLES=controller,broker ~CONTROLLER_LISTENER_NAMES=C \
    ~LISTENERS=PLAINTEXT://:9092,C://:9093";
const SECURE: &str = "~LISTENERS=PLAINTEXT://:9092,C://:9093,MY_TLS://:1,SASL_SSL://:2 \
    ~LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,C:PLAINTEXT,MY_TLS:SSL,SASL_SSL:SASL_SSL";
const STORES: &str = "~SSL_KEYSTORE_LOCATION=/key KAFKA_TLS_TRUSTSTORE_FILE=/trust";

/// The sources with these assignments, of which later ones win. `~` stands for `KAFKA_CFG_`.
fn sources(parts: &[&str]) -> Sources {
    let text = parts.join(" ").replace('~', "KAFKA_CFG_");
    let pairs = text
        .split_whitespace()
        .map(|it| parse_override(it).unwrap());
    Sources {
        environment: Vec::from_iter(ConfigMap::from_iter(pairs)),
        ..Sources::default()
    }
}

fn load(parts: &[&str]) -> Loaded {
    sources(parts).load().unwrap()
}

#[test]
fn client_certificates_are_required_as_in_bitnamis_image() {
    for (variables, expected) in [
        ("", ["required", ""]),
        ("KAFKA_TLS_CLIENT_AUTH=", ["required", ""]),
        ("KAFKA_TLS_CLIENT_AUTH=none", ["none", ""]),
        (
            "KAFKA_TLS_CLIENT_AUTH=none ~SSL_CLIENT_AUTH=requested",
            ["requested", ""],
        ),
        (
            "KAFKA_TLS_CLIENT_AUTH=none KAFKA_TLS_MY_TLS_CLIENT_AUTH=required",
            ["required", ""],
        ),
        ("KAFKA_TLS_SASL_SSL_CLIENT_AUTH=required", ["required"; 2]),
        (
            "~LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=required",
            ["required"; 2],
        ),
    ] {
        let config = load(&[NODE, SECURE, STORES, variables]).config;
        let of = |name| {
            config
                .tls_properties(name)
                .remove("ssl.client.auth")
                .unwrap_or_default()
        };
        assert_eq!(["MY_TLS", "SASL_SSL"].map(of), expected, "{variables}");
    }
    let of_apache = load(&[
        &SECURE.replace('~', "KAFKA_"),
        "KAFKA_CONTROLLER_LISTENER_NAMES=C",
    ]);
    assert_eq!(of_apache.config.text("ssl.client.auth").unwrap(), "none");
}

#[test]
fn a_tls_variable_does_not_override_the_file() {
    for (variable, is_refused) in [
        ("KAFKA_TLS_CLIENT_AUTH=none", true),
        ("KAFKA_TLS_MY_TLS_CLIENT_AUTH=none", true),
        ("KAFKA_TLS_CLIENT_AUTH=required", false),
    ] {
        let mut sources = sources(&[
            NODE,
            SECURE,
            STORES,
            "~CONTROLLER_QUORUM_VOTERS=0@a:1",
            variable,
        ]);
        sources.file = Some(Properties::parse(b"ssl.client.auth=required").unwrap());
        let error = sources.load().err();
        assert_eq!(error.is_some(), is_refused, "{variable}: {error:?}");
    }
}

#[test]
fn the_certificate_password_opens_the_stores_that_have_one() {
    for (format, count) in [("KAFKA_TLS_TYPE=JKS", 3), ("KAFKA_TLS_TYPE=PEM", 1)] {
        let config = load(&[
            NODE,
            SECURE,
            STORES,
            format,
            "KAFKA_CERTIFICATE_PASSWORD=hush",
        ])
        .config;
        let tls = config.tls_properties("MY_TLS");
        assert_eq!(tls.values().filter(|it| *it == "hush").count(), count);
    }
}

#[test]
fn a_security_variable_that_is_not_honoured_is_refused_by_name() {
    for variable in [
        "ALLOW_PLAINTEXT_LISTENER=no",
        "CUSTOM_INIT_SCRIPT=hush",
        "JAVA_TOOL_OPTIONS_FILE=hush",
        "KAFKA_CFG_SASL_ENABLED_MECHANISMS_FILE=hush",
        "KAFKA_CLIENT_PASSWORDS_FILE=hush",
        "KAFKA_CLIENT_USERS=hush",
        "KAFKA_CONTROLLER_PASSWORD=hush",
        "KAFKA_MOUNTED_CONF_DIR=hush",
        "KAFKA_OPTS_FILE=hush",
        "KAFKA_SSL_TRUSTSTORE_LOCATION=hush",
        "KAFKA_TLS_CLIENT_AUTH_FILE=hush",
    ] {
        let sources = sources(&[NODE, SECURE, STORES, variable]);
        let error = sources.clone().load().expect_err(variable);
        assert!(
            matches!(&error, ConfigError::Variable { name, .. } if variable.starts_with(&format!("{name}="))),
            "{error}"
        );
        assert!(!error.to_string().contains("hush"), "{error}");
        assert_eq!(sources.inspect(None).errors[0].error, error);
    }
}

#[test]
fn a_misspelt_security_variable_is_a_mistake() {
    for variable in [
        "KAFKA_CFG_TLS_CLIENT_AUTH=hush",
        "KAFKA_ENABLE_FIPS=true",
        "KAFKA_LISTENER_NAME_MY_TLS_SSL_CLIENT_AUTH=hush",
        "KAFKA_SASL_ENABLED=true",
    ] {
        let mistakes = load(&[NODE, SECURE, STORES, variable]).config.mistakes();
        let [mistake] = &mistakes[..] else {
            panic!("{variable}: {mistakes:?}");
        };
        let (name, _) = variable.split_once('=').unwrap();
        let text = mistake.to_string();
        assert!(
            text.starts_with(&format!("In {name}, ")) && !text.contains("hush"),
            "{text}"
        );
    }
}

#[test]
fn variables_that_protect_no_listener_do_not_stop_the_start() {
    for variable in [
        "ALLOW_PLAINTEXT_LISTENER=yes",
        "KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND=true",
        "KAFKA_CLIENT_USERS=a",
        "KAFKA_CONFLUENT_SECURITY_EVENT_LOGGER_EXPORTER_KAFKA_TOPIC_REPLICAS=1",
        "KAFKA_ENABLE_FIPS=false",
        "KAFKA_SASL_USERNAME=a",
        "KAFKA_SECURITY_PROTOCOL=PLAINTEXT",
        "KAFKA_ZOOKEEPER_SET_ACL=true",
        "KAFKA_BROKER_RACKS=a ~BROKER_RACK=${e:KAFKA_BROKER_RACKS} ~CONFIG_PROVIDERS=e \
         ~CONFIG_PROVIDERS_E_CLASS=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
    ] {
        assert_eq!(load(&[NODE, variable]).config.mistakes(), []);
    }
}

#[test]
fn the_name_of_a_store_replaces_its_path_as_in_apaches_image() {
    let both = "KAFKA_ADVERTISED_LISTENERS=SSL://a:1 KAFKA_SSL_TRUSTSTORE_FILENAME=b KAFKA_SSL_TRUSTSTORE_LOCATION=/c";
    for (more, path) in [
        ("", "/c"),
        ("KAFKA_SSL_CLIENT_AUTH=required", "/etc/kafka/secrets/b"),
    ] {
        let (keys, _) = sources(&[both, more]).variable_settings().unwrap();
        assert_eq!(keys["ssl.truststore.location"], path);
    }
}

#[test]
fn bitnamis_initial_controllers_are_refused() {
    assert!(
        sources(&[NODE, "KAFKA_INITIAL_CONTROLLERS=1@a:1:x"])
            .load()
            .is_err()
    );
}
