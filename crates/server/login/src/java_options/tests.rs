use std::fs;

use ottla_security::sasl::Host as _;
use tempfile::NamedTempFile;

use crate::System;

/// A system whose security file has this text.
fn with_file(text: &str) -> System {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, text).unwrap();
    System::with_java_options(&format!(
        "-Djava.security.properties={}",
        file.path().display()
    ))
}

const HARMLESS: &str = "-Xmx1g -XX:+UseG1GC -Djava.awt.headless=true -Djava.security.egd=file:/dev/./urandom \
    -Dcom.sun.management.jmxremote.ssl=false -Dlog4j2.configurationFile=a -Djava.net.preferIPv4Stack=true \
    -Djava.security.manager=allow -Djdk.tls.ephemeralDHKeySize=2048 -Dcom.sun.net.ssl.checkRevocation=false \
    -Djdk.tls.rejectClientInitiatedRenegotiation=true -Dcom.redhat.fips=false -Dhttps.proxyHost=proxy";

#[test]
fn common_options_are_accepted_silently() {
    let system = System::with_java_options(HARMLESS);
    assert_eq!((system.check_sasl(), system.warnings()), (Ok(()), vec![]));
}

#[test]
fn options_without_effect_are_named_without_their_values() {
    for name in [
        "javax.net.ssl.keyStore",
        "jdk.tls.server.protocols",
        "jdk.tls.other",
    ] {
        let warnings = System::with_java_options(&format!("-D{name}=pencil"))
            .warnings()
            .concat();
        assert!(warnings.starts_with(&format!("-D{name} in KAFKA_OPTS has no effect")));
        assert!(!warnings.contains("pencil"));
    }
}

#[test]
fn restrictions_of_the_process_and_of_logins_are_refused() {
    for (system, name) in [
        (
            System::with_java_options("-Djava.security.manager"),
            "security.manager",
        ),
        (System::with_java_options("@/no/such/file"), "/no/such/file"),
        (
            System::with_java_options("-Djava.security.properties=/no/such/file"),
            "/no/such/file",
        ),
        (
            with_file("security.provider.1=SunPKCS11 nss.cfg"),
            "security.provider.1",
        ),
        (with_file("include other"), "include"),
        (
            with_file("jdk.sasl.disabledMechanisms : A,\\\r\n PLAIN"),
            "disabledMechanisms",
        ),
        (
            with_file("login.config.url.1=file:/a"),
            "login.config.url.1",
        ),
    ] {
        let error = system.check_sasl().unwrap_err().to_string();
        assert!(
            error.contains(name) && error.contains("KAFKA_OPTS"),
            "{error}"
        );
    }
    assert_eq!(
        with_file("security.provider.1=SUN\nnetworkaddress.cache.ttl=1").check_sasl(),
        Ok(())
    );
}

#[test]
fn options_override_the_properties_of_every_jvm() {
    let directory = |options| System::with_java_options(options).system_property("java.io.tmpdir");
    assert_eq!(directory("").unwrap(), "/tmp");
    assert_eq!(directory("-Djava.io.tmpdir=/a").unwrap(), "/a");
}

#[cfg(feature = "tls")]
mod tls {
    use ottla_tls::{Settings, TrustStore};

    use super::*;
    use crate::TlsRole::{self, Client, Listener, Provider};

    fn settings(
        system: &System,
        role: TlsRole,
        properties: &[(&str, &str)],
    ) -> Result<Settings, String> {
        let get = |key: &str| Some(properties.iter().find(|it| it.0 == key)?.1);
        system
            .tls_settings(role, get)
            .map_err(|error| error.to_string())
    }

    #[test]
    fn restrictions_that_ottla_lacks_are_refused() {
        assert!(settings(&System::with_java_options(HARMLESS), Listener, &[]).is_ok());
        for option in [
            "-Dcom.sun.net.ssl.checkRevocation=TRUE",
            "-Dcom.sun.security.enableCRLDP=true",
            "-Docsp.enable=true",
            "-Djdk.tls.namedGroups=secp384r1",
            "-Djdk.tls.server.SignatureSchemes=ed25519",
            "-Djdk.tls.allowLegacyMasterSecret=false",
            "-Djdk.tls.maxCertificateChainLength=2",
            "-Djdk.tls.client.cipherSuites=TLS_AES_256_GCM_SHA384",
            "-Djavax.net.ssl.trustStore=/no/such/file",
            "-Djavax.net.ssl.trustStore=NONE",
            "-Djavax.net.ssl.trustStoreType=PKCS11",
        ] {
            let error = settings(&System::with_java_options(option), Listener, &[]).unwrap_err();
            let name = option.split_once('=').unwrap().0;
            assert!(
                error.starts_with(&format!("{name} in KAFKA_OPTS: ")),
                "{error}"
            );
        }
    }

    #[test]
    fn a_crl_file_stands_in_for_downloads_but_not_for_ocsp() {
        let crl = [("ottla.ssl.crl.location", "ca.crl")];
        let options = "-Dcom.sun.net.ssl.checkRevocation=true -Dcom.sun.security.enableCRLDP=true";
        assert!(settings(&System::with_java_options(options), Client, &crl).is_ok());
        let error = settings(&with_file("ocsp.enable=true"), Client, &crl).unwrap_err();
        assert!(error.contains("OCSP"), "{error}");
        let error = settings(&System::with_java_options(options), Provider, &[]).unwrap_err();
        assert!(error.contains("crl.location in the JAAS entry"), "{error}");
    }

    #[test]
    fn settings_take_precedence_over_the_defaults_of_the_jvm() {
        let system = System::with_java_options(
            "-Djavax.net.ssl.trustStore=/no/such/file -Djdk.tls.client.cipherSuites=TLS_A,TLS_B -Dhttps.protocols=TLSv1.3",
        );
        let own = [
            ("ssl.truststore.location", "own.jks"),
            ("ssl.cipher.suites", "TLS_C"),
        ];
        let listener = settings(&system, Listener, &own).unwrap();
        assert!(
            matches!(listener.trust_store, Some(TrustStore::File { path, .. }) if path.ends_with("own.jks"))
        );
        assert_eq!(listener.cipher_suites, ["TLS_C"]);
        assert!(listener.enabled_protocols.is_empty());
        let provider = settings(&system, Provider, &own[..1]).unwrap();
        assert_eq!(provider.cipher_suites, ["TLS_A", "TLS_B"]);
        assert_eq!(provider.enabled_protocols, ["TLSv1.3"]);
    }

    #[test]
    fn forbidden_algorithms_are_turned_off_or_refused() {
        let with = |entries| {
            let system = with_file(&format!("jdk.tls.disabledAlgorithms={entries}"));
            settings(&system, Client, &[]).map(|it| it.enabled_protocols)
        };
        let usual = "SSLv3, TLSv1, RC4, DH keySize < 2048, \\\n EC keySize < 256, RSA keySize < 2048, SHA1, 3DES_EDE_CBC, TLS_RSA_*, TLSv1.2";
        assert_eq!(with(usual).unwrap(), ["TLSv1.3"]);
        for entries in [
            "TLSv1.2, TLSv1.3",
            "RSA keySize < 3072",
            "AES_128_GCM",
            "SHA256",
        ] {
            assert!(
                with(entries)
                    .unwrap_err()
                    .contains("jdk.tls.disabledAlgorithms in ")
            );
        }
    }

    #[test]
    fn a_proxy_is_never_bypassed() {
        for (options, url, is_direct) in [
            ("-Dhttps.proxyHost=p", "https://a.example/keys", false),
            ("-DsocksProxyHost=p", "http://a.example", false),
            ("-Dhttp.proxyHost=p", "https://a.example", true),
            ("-Dhttps.proxyHost=p", "https://127.0.0.1:1", true),
            (
                "-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=",
                "https://localhost",
                false,
            ),
            (
                "-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=b|*.Example",
                "https://a.example",
                true,
            ),
        ] {
            let checked = System::with_java_options(options).check_proxy(&url.parse().unwrap());
            assert_eq!(checked.is_ok(), is_direct, "{options} {url}");
        }
    }
}
