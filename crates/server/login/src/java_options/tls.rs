//! The JVM options that change TLS in Apache Kafka.

use ottla_security::{Secret, jvm::Property, sasl::ConfigError as Refusal};
use ottla_tls::{ConfigError, Context, Settings, TrustStore};
use ottla_types::text::Quoted;

use super::refusal;
use crate::System;

const CRL_LOCATION: &str = "ottla.ssl.crl.location";
const VERSIONS: [&str; 2] = ["TLSv1.3", "TLSv1.2"];

/// The security properties that list forbidden algorithms.
const DISABLED_LISTS: [&str; 4] = [
    "jdk.tls.disabledAlgorithms",
    "jdk.certpath.disabledAlgorithms",
    "jdk.disabled.namedCurves",
    "jdk.crypto.disabledAlgorithms",
];

/// The algorithms that Ottla never uses, or that the JDK forbids by default, in lower case.
const UNUSED: [&str; 26] = [
    "3des_ede_cbc",
    "anon",
    "des",
    "desede",
    "dh",
    "dhe",
    "dhe_dss",
    "dhe_rsa",
    "diffiehellman",
    "dsa",
    "dtlsv1.0",
    "dtlsv1.2",
    "ecdh",
    "include",
    "md2",
    "md5",
    "md5withrsa",
    "null",
    "rc2",
    "rc4",
    "sha-1",
    "sha1",
    "sslv2hello",
    "sslv3",
    "tlsv1",
    "tlsv1.1",
];

/// Parts of the names of the cipher suites and curves that Ottla never uses, and of rules that do not concern it.
const UNUSED_PARTS: [&str; 13] = [
    "_cbc",
    "_anon",
    "_null",
    "rc4_",
    "des_",
    "tls_rsa_",
    "tls_dh",
    "tls_ecdh_",
    "secp256k1",
    "sect",
    "x9.62",
    "usage signedjar",
    "sha1 jdkca",
];

/// The use of TLS settings, which decides the JVM options that apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsRole {
    /// Connections to brokers and controllers.
    Client,
    /// A listener, and the node's connections to the same listener of other nodes.
    Listener,
    /// Requests to an OAuth provider.
    Provider,
    /// A server that verifies no peer, such as the standalone console.
    Server,
}

impl System {
    /// Like [`Settings::from_properties`], with the defaults and restrictions of the JVM options.
    ///
    /// # Errors
    /// A property is invalid, the JVM's trust store is needed and cannot be read, or an option asks for a restriction
    /// that Ottla does not have.
    pub fn tls_settings<'a>(
        &self,
        role: TlsRole,
        get: impl Fn(&str) -> Option<&'a str>,
    ) -> Result<Settings, ConfigError> {
        let mut settings = Settings::from_properties(&get)?;
        let has_crl = get(CRL_LOCATION).is_some_and(|it| !it.trim().is_empty());
        let applied = self.apply(role, has_crl, &mut settings);
        applied.map_err(|error| ConfigError::new("the JVM options", error.to_string()))?;
        Ok(settings)
    }

    fn apply(&self, role: TlsRole, has_crl: bool, settings: &mut Settings) -> Result<(), Refusal> {
        self.check()?;
        let verifies = role != TlsRole::Server;
        if verifies {
            self.check_revocation(role, has_crl)?;
        }
        self.check_handshake(role)?;
        if verifies && settings.trust_store.is_none() {
            settings.trust_store = self.trust_store()?;
        }
        self.choose_suites(role, settings)?;
        self.disable_algorithms(settings)
    }

    /// The system property `name`, unless it is empty.
    fn filled(&self, name: &str) -> Option<&Property> {
        let option = self.options.property(name);
        option.filter(|it| !it.value().is_empty())
    }

    /// A CRL file stands in for the lists that Java downloads, but not for the current answers of an OCSP responder.
    fn check_revocation(&self, role: TlsRole, has_crl: bool) -> Result<(), Refusal> {
        let place = match role {
            TlsRole::Provider => " in the JAAS entry",
            TlsRole::Client | TlsRole::Listener | TlsRole::Server => "",
        };
        let ocsp = "ocsp.enable";
        let reason = format!(
            "Ottla does not check revocation with OCSP. Set {CRL_LOCATION}{place} to a file with the current CRLs, and \
             then turn OCSP off"
        );
        if let Some(option) = self.option_if(ocsp, "true") {
            return Err(refusal(option, &reason));
        }
        let file = &self.security_file;
        if file
            .get(ocsp)
            .is_some_and(|it| it.eq_ignore_ascii_case("true"))
        {
            return Err(file.refusal(ocsp, &reason));
        }
        let option = [
            "com.sun.net.ssl.checkRevocation",
            "com.sun.security.enableCRLDP",
        ]
        .into_iter()
        .find_map(|name| self.option_if(name, "true"));
        let reason = format!(
            "Ottla does not download revocation lists. Set {CRL_LOCATION}{place} to a file with the CRLs, and keep it \
             current"
        );
        match option {
            Some(option) if !has_crl => Err(refusal(option, &reason)),
            _ => Ok(()),
        }
    }

    /// Refuses the restrictions of handshakes for which Ottla has no setting.
    fn check_handshake(&self, role: TlsRole) -> Result<(), Refusal> {
        let of_listener = ["jdk.tls.server.SignatureSchemes"];
        let of_listener = of_listener
            .into_iter()
            .filter(|_| matches!(role, TlsRole::Listener | TlsRole::Server));
        let lists = of_listener.chain(["jdk.tls.namedGroups", "jdk.tls.client.SignatureSchemes"]);
        let legacy = [
            "jdk.tls.allowLegacyMasterSecret",
            "jdk.tls.allowLegacyResumption",
        ];
        let lengths = [
            "jdk.tls.maxCertificateChainLength",
            "jdk.tls.client.maxInboundCertificateChainLength",
            "jdk.tls.server.maxInboundCertificateChainLength",
        ];
        let lengths = lengths.into_iter().filter_map(|name| self.filled(name));
        let mut restrictions = lists
            .filter_map(|name| self.filled(name))
            .chain(
                legacy
                    .into_iter()
                    .filter_map(|name| self.option_if(name, "false")),
            )
            .chain(lengths.filter(|it| it.value().parse().is_ok_and(|length: u32| length < 10)));
        let reason = "Ottla cannot enforce this restriction. Remove the option only if ssl.enabled.protocols and \
                      ssl.cipher.suites can meet your policy";
        restrictions
            .next()
            .map_or(Ok(()), |option| Err(refusal(option, reason)))
    }

    /// The store in `javax.net.ssl.trustStore`. Where Java would fall back to the public authorities, this fails.
    fn trust_store(&self) -> Result<Option<TrustStore>, Refusal> {
        let part = |suffix: &str| self.filled(&format!("javax.net.ssl.trustStore{suffix}"));
        let other = |suffix, known: &[&str]| {
            part(suffix).filter(|it| !known.contains(&it.value().to_uppercase().as_str()))
        };
        let unsupported = other("Type", &["JKS", "JCEKS", "PKCS12"])
            .or_else(|| other("Provider", &["SUN", "SUNJSSE"]))
            .or_else(|| part("").filter(|it| it.value() == "NONE"));
        if let Some(option) = unsupported {
            let reason = "Ottla reads only JKS, JCEKS and PKCS12 files here. Set ssl.truststore.location instead";
            return Err(refusal(option, reason));
        }
        let Some(option) = part("") else {
            return Ok(None);
        };
        let alone = Settings {
            trust_store: Some(TrustStore::File {
                path: option.value().into(),
                format: part("Type").map_or("PKCS12", Property::value).to_owned(),
                password: part("Password").map(|it| Secret::new(it.value())),
            }),
            ..Settings::default()
        };
        // A later error would name ssl.truststore.location, which is not set.
        Context::load(&alone).map_err(|error| {
            let cause = error.cause.map(|it| format!(": {it}")).unwrap_or_default();
            refusal(option, &format!("{}{cause}", error.summary))
        })?;
        Ok(alone.trust_store)
    }

    /// Applies the JVM's default cipher suites, and for a provider the options of Java's HTTPS client.
    fn choose_suites(&self, role: TlsRole, settings: &mut Settings) -> Result<(), Refusal> {
        let list = |option: &Property| {
            let names = option.value().trim_matches('"').split(',').map(str::trim);
            Vec::from_iter(names.filter(|it| !it.is_empty()).map(str::to_owned))
        };
        if role == TlsRole::Provider {
            if let Some(option) = self.filled("https.protocols") {
                settings.enabled_protocols = list(option);
            }
            if let Some(option) = self.filled("https.cipherSuites") {
                settings.cipher_suites = list(option);
            }
        }
        if !settings.cipher_suites.is_empty() {
            return Ok(());
        }
        let client = self.filled("jdk.tls.client.cipherSuites");
        let own = match role {
            TlsRole::Listener | TlsRole::Server => self.filled("jdk.tls.server.cipherSuites"),
            TlsRole::Client | TlsRole::Provider => client,
        };
        settings.cipher_suites = own.map(list).unwrap_or_default();
        match client.filter(|it| role != TlsRole::Server && list(it) != settings.cipher_suites) {
            Some(option) => Err(refusal(
                option,
                "Ottla uses one list for a listener and for its connections to other nodes. Set ssl.cipher.suites",
            )),
            None => Ok(()),
        }
    }

    /// Turns off the TLS versions that the security file forbids, and refuses its other restrictions.
    fn disable_algorithms(&self, settings: &mut Settings) -> Result<(), Refusal> {
        let file = &self.security_file;
        for key in DISABLED_LISTS {
            for entry in file.list(key) {
                if key == DISABLED_LISTS[0]
                    && VERSIONS.iter().any(|it| it.eq_ignore_ascii_case(entry))
                {
                    let enabled = &mut settings.enabled_protocols;
                    if enabled.is_empty() {
                        enabled.extend(VERSIONS.map(str::to_owned));
                    }
                    enabled.retain(|it| !it.eq_ignore_ascii_case(entry));
                    if enabled.is_empty() {
                        return Err(
                            file.refusal(key, "It forbids every version in ssl.enabled.protocols")
                        );
                    }
                } else if !is_unused(entry) {
                    let reason = format!(
                        "Ottla cannot enforce the entry {}. Remove it only if ssl.cipher.suites and the \
                         certificates that your authorities issue meet your policy",
                        Quoted(&entry)
                    );
                    return Err(file.refusal(key, &reason));
                }
            }
        }
        Ok(())
    }
}

/// Whether an entry of a list of forbidden algorithms holds without further checks.
fn is_unused(entry: &str) -> bool {
    let entry = entry.to_lowercase();
    let words: Vec<&str> = entry.split_whitespace().collect();
    let is_at_most = |bits: &str, limit: u32| bits.parse().is_ok_and(|bits: u32| bits <= limit);
    match words[..] {
        ["rsa", "keysize", "<", bits] => is_at_most(bits, 2048),
        ["ec", "keysize", "<", bits] => is_at_most(bits, 256),
        // rustls signs no handshake with SHA-1.
        [scheme, "usage", "handshakesignature"] => scheme.ends_with("_sha1"),
        [name, ..] if UNUSED.contains(&name) => true,
        _ => UNUSED_PARTS.iter().any(|it| entry.contains(it)),
    }
}
