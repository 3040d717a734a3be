//! Loading stores and settings.

use ottla_tls::{ConfigError, Context};
use serde_json::Value;

use crate::{STORES, load, pem, settings, text_of};

/// The recorded cases that Apache Kafka refuses and Ottla loads, with the certificates that it then presents.
const LOADED_ONLY_HERE: [(&str, &str); 3] = [
    ("pkcs1.pem, password null, key password null", "CN=one"),
    (
        "encrypted.pem, password null, key password secret",
        "CN=one < CN=mid",
    ),
    ("inline, no line ends", "CN=one"),
];

/// The common names of the preferred key's chain.
fn presented(context: &Context) -> String {
    let mut names = Vec::new();
    for certificate in context.own_certificates() {
        names.push(certificate.subject().split(',').next().unwrap().to_owned());
        if certificate.subject() == "CN=ca" {
            break;
        }
    }
    names.join(" < ")
}

/// Loads a store as the recording describes it.
fn load_recorded(format: &str, store: &str) -> Result<Context, ConfigError> {
    let mut properties = vec![("keystore.type", format)];
    let line_end = match store {
        "inline, spaces for line ends" => " ",
        "inline, no line ends" => "",
        _ => "\n",
    };
    let [key, chain] = ["one.key", "one.pem"].map(|file| text_of(file).replace('\n', line_end));
    if let [file, password, key_password] = store.split(", ").collect::<Vec<_>>()[..] {
        properties.push(("keystore.location", file));
        for (name, words) in [
            ("keystore.password", password),
            ("key.password", key_password),
        ] {
            let value = words.rsplit(' ').next().filter(|value| *value != "null");
            properties.extend(value.map(|value| (name, value)));
        }
    } else {
        properties.extend((!store.ends_with("no key")).then_some(("keystore.key", &*key)));
        properties.extend(
            (!store.ends_with("no chain")).then_some(("keystore.certificate.chain", &*chain)),
        );
        properties.extend(
            store
                .ends_with("location")
                .then_some(("keystore.location", "one-all.pem")),
        );
    }
    Context::load_server(&settings(&properties)?)
}

#[test]
fn stores_load_as_in_apache_kafka() {
    // `interop/reference.py security` records this file.
    let recording = include_str!("../data/keystores.jsonl");
    assert!(recording.lines().count() > 30);
    for line in recording.lines() {
        let case: Value = serde_json::from_str(line).unwrap();
        let text = |key: &str| case[key].as_str();
        let store = text("store").unwrap();
        let only_here = LOADED_ONLY_HERE.iter().find(|it| it.0 == store);
        let shows = only_here.map(|it| it.1).or_else(|| text("shows"));
        match (load_recorded(text("type").unwrap(), store), text("error")) {
            (Ok(context), _) => assert_eq!(Some(&*presented(&context)), shows, "{line}"),
            (Err(error), _) if shows.is_some_and(|it| it.starts_with("CN=")) => {
                panic!("{line}: {error}")
            }
            (Err(error), None) => assert!(error.to_string().contains("only trusted certificates")),
            (Err(error), Some(text)) if text.contains("UnrecoverableKeyException") => {
                assert_eq!(error.setting, "ssl.key.password");
            }
            (Err(error), Some(text)) => assert_eq!(error.summary.replace(STORES, "DIR"), text),
        }
    }
}

#[test]
fn stores_of_every_kind_are_read() {
    let chain = |properties: &[(&str, &str)]| presented(&load(properties).unwrap());
    let file =
        |file, password| chain(&[("keystore.location", file), ("keystore.password", password)]);
    assert_eq!(file("umlaut.jks", "sécret€"), "CN=curve < CN=mid < CN=ca");
    assert_eq!(file("legacy.p12", "secret"), "CN=curve");
    assert_eq!(file("indefinite.p12", "secret"), "CN=one < CN=mid < CN=ca");
    assert_eq!(file("old-ciphers.p12", "secret"), "CN=one");
    assert_eq!(file("empty-password.p12", ""), "CN=one");
    for (file, format) in [("otherkeypass.p12", "PKCS12"), ("one.jceks", "JCEKS")] {
        let mut properties = vec![
            ("keystore.location", file),
            ("keystore.type", format),
            ("keystore.password", "secret"),
        ];
        assert_eq!(load(&properties).unwrap_err().setting, "ssl.key.password");
        properties.push(("key.password", "different"));
        assert_eq!(chain(&properties), "CN=one < CN=mid < CN=ca");
    }
    assert_eq!(
        chain(&[pem("encrypted-md5.pem"), vec![("key.password", "secret")]].concat()),
        "CN=one"
    );
    let trust = vec![
        ("truststore.type", "PEM"),
        ("truststore.location", "trusted-ca.pem"),
    ];
    load(&[pem("curve-all.pem"), trust].concat())
        .unwrap()
        .check_own_handshake()
        .unwrap();
    for file in ["encrypted.pem", "encrypted-old.pem"] {
        assert_eq!(
            chain(&[pem(file), vec![("key.password", "secret")]].concat()),
            "CN=one < CN=mid"
        );
    }
    for file in ["trust.jks", "trust.p12", "trust-openssl.p12"] {
        let trust = vec![
            ("truststore.location", file),
            ("truststore.password", "secret"),
        ];
        load(&[pem("curve-all.pem"), trust].concat())
            .unwrap()
            .check_own_handshake()
            .unwrap();
    }
}

#[test]
fn an_error_names_the_setting_and_the_cause() {
    let store = |file, password| vec![("keystore.location", file), ("keystore.password", password)];
    let trust = |file| vec![("truststore.location", file)];
    let with = |key, value| vec![(key, value)];
    let encrypted = |file| [pem(file), with("key.password", "hunter2")].concat();
    for (properties, setting, cause) in [
        (
            store("one.jks", "hunter2"),
            "keystore.password",
            "password is wrong",
        ),
        (
            store("one.p12", "hunter2"),
            "keystore.password",
            "password is wrong",
        ),
        (
            store("otherkeypass.jks", "secret"),
            "key.password",
            "missing or wrong",
        ),
        (
            store("missing", "hunter2"),
            "keystore.location",
            "No such file",
        ),
        (
            store(".", "hunter2"),
            "keystore.location",
            "not a regular file",
        ),
        (
            store("make.sh", "hunter2"),
            "keystore.location",
            "neither a JKS nor",
        ),
        (
            store("one-all.pem", "hunter2"),
            "keystore.type",
            "must be PEM",
        ),
        (
            pem("mismatch.pem"),
            "keystore.location",
            "does not match the certificate",
        ),
        (encrypted("encrypted.pem"), "key.password", "is wrong"),
        (encrypted("encrypted-old.pem"), "key.password", "is wrong"),
        (
            trust("trust-openssl.p12"),
            "truststore.password",
            "without its password",
        ),
        (
            with("engine.factory.class", "a.B"),
            "engine.factory.class",
            "cannot be loaded",
        ),
        (
            with("enabled.protocols", "TLSv1.1"),
            "enabled.protocols",
            "Neither",
        ),
        (
            with("cipher.suites", "TLS_RSA_WITH_AES_128_CBC_SHA"),
            "cipher.suites",
            "TLS_AES_256_GCM_SHA384",
        ),
    ] {
        let text = load(&properties).unwrap_err().to_string();
        assert!(text.ends_with(&format!("(check ssl.{setting})")), "{text}");
        assert!(text.contains(cause) && !text.contains("hunter2"), "{text}");
        assert!(!format!("{:?}", settings(&properties)).contains("hunter2"));
    }
}

#[test]
fn a_truncated_store_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("store");
    for file in ["one.jks", "one.p12", "indefinite.p12"] {
        let bytes = std::fs::read(format!("{STORES}/{file}")).unwrap();
        for length in (0..bytes.len()).step_by(37) {
            std::fs::write(&path, &bytes[..length]).unwrap();
            let get = |key: &str| path.to_str().filter(|_| key == "ssl.truststore.location");
            let settings = ottla_tls::Settings::from_properties(get).unwrap();
            assert_eq!(
                Context::load(&settings).unwrap_err().setting,
                "ssl.truststore.location"
            );
        }
    }
}

#[test]
fn a_subject_is_written_as_java_writes_it() {
    let context = load(&pem("odd-subject.pem")).unwrap();
    assert_eq!(
        context.own_certificates().next().unwrap().subject(),
        r"CN=\ Zoë\=\#1\ ,1.2.840.113549.1.9.1=#16037a4078,OU=a+UID=b,O=Acme\, Inc.,DC=org"
    );
}
