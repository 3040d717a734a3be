//! The security options of the JVM. Each is honoured, refused where it would apply, or reported as having no effect.

mod builtin;
#[cfg(feature = "tls")]
mod proxy;
mod security_file;
#[cfg(feature = "tls")]
mod tls;

use ottla_security::{jvm::Property, sasl::ConfigError};

#[cfg(feature = "tls")]
pub use self::tls::TlsRole;
pub(crate) use self::{builtin::builtin_property, security_file::SecurityFile};
use crate::System;

/// The prefixes of the system properties that configure TLS, certificates and Kerberos in Java.
const SECURITY_PREFIXES: [&str; 11] = [
    "com.sun.net.ssl.",
    "com.sun.security.",
    "javax.net.ssl.",
    "jdk.certpath.",
    "jdk.disabled.",
    "jdk.sasl.",
    "jdk.security.",
    "jdk.tls.",
    "jsse.",
    "ocsp.",
    "sun.security.",
];

/// The prefixes of the properties that are honoured or refused where they apply, or ask for what Ottla always does.
const HANDLED: [&str; 16] = [
    "com.sun.net.ssl.checkRevocation",
    "com.sun.security.enableCRLDP",
    "javax.net.ssl.trustStore",
    "jdk.tls.allowLegacy",
    "jdk.tls.client.SignatureSchemes",
    "jdk.tls.client.cipherSuites",
    "jdk.tls.ephemeralDHKeySize",
    "jdk.tls.maxCertificateChainLength",
    "jdk.tls.namedGroups",
    "jdk.tls.rejectClientInitiatedRenegotiation",
    "jdk.tls.server.SignatureSchemes",
    "jdk.tls.server.cipherSuites",
    "ocsp.enable",
    "sun.security.jgss.native",
    "sun.security.krb5.principal",
    "sun.security.krb5.rcache",
];

impl System {
    /// Checks the JVM options that concern the whole process.
    ///
    /// # Errors
    /// The options cannot be read, or ask for a security manager, FIPS mode or another security provider.
    pub fn check(&self) -> Result<(), ConfigError> {
        if let Some(error) = &self.error {
            return Err(error.clone());
        }
        if let Some(option) = self.options.property("java.security.manager")
            && !matches!(option.value(), "allow" | "disallow")
        {
            let reason = "Ottla has no security manager. Confine the process with systemd or a container, and then \
                          remove the option";
            return Err(refusal(option, reason));
        }
        if let Some(option) = self.option_if("com.redhat.fips", "true") {
            let reason =
                "Ottla has no FIPS mode. Remove the option only if this host does not need one";
            return Err(refusal(option, reason));
        }
        self.security_file.check_providers()
    }

    /// Like [`Self::check`], and also checks the options that concern SASL.
    ///
    /// # Errors
    /// The file in `java.security.properties` restricts the mechanisms, or changes how JAAS files are read.
    pub fn check_sasl(&self) -> Result<(), ConfigError> {
        self.check()?;
        self.security_file.check_sasl()
    }

    /// One message for each security option of the JVM that has no effect. No message contains a value.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let warning = |option: &Property| Some(format!("{option} {}", no_effect(option.name())?));
        let downloads = self.option_if("com.sun.security.enableCRLDP", "true").map(|option| {
            format!("{option} downloads nothing: only the lists in ottla.ssl.crl.location are checked")
        });
        self.options
            .properties()
            .filter_map(warning)
            .chain(downloads)
            .collect()
    }

    #[cfg(feature = "kerberos")]
    pub(crate) fn check_kerberos(&self) -> Result<(), ConfigError> {
        let in_file = "Ottla's Kerberos library reads no JVM options. Name the realm and its KDC in a krb5.conf file";
        let in_entry = "Ottla does not read this option. Set principal in the JAAS entry instead";
        for (name, reason) in [
            ("java.security.krb5.kdc", in_file),
            ("java.security.krb5.realm", in_file),
            ("sun.security.krb5.principal", in_entry),
        ] {
            if let Some(option) = self.options.property(name) {
                return Err(refusal(option, reason));
            }
        }
        Ok(())
    }

    /// The system property `name`, if it has `value` in any case.
    fn option_if(&self, name: &str, value: &str) -> Option<&Property> {
        let option = self.options.property(name);
        option.filter(|it| it.value().eq_ignore_ascii_case(value))
    }
}

fn refusal(option: &Property, reason: &str) -> ConfigError {
    ConfigError::new(option.to_string(), reason)
}

/// The warning about a property that has no effect. `None` if it has one, or does not concern security.
fn no_effect(name: &str) -> Option<&'static str> {
    let starts_with = |prefixes: &[&str]| prefixes.iter().any(|it| name.starts_with(it));
    if !starts_with(&SECURITY_PREFIXES) || starts_with(&HANDLED) {
        return None;
    }
    Some(match name {
        "javax.net.ssl.keyStore" => {
            "has no effect, as in Apache Kafka. A certificate comes only from ssl.keystore.*"
        }
        _ if name.starts_with("javax.net.ssl.keyStore") => return None,
        "jdk.tls.client.protocols" | "jdk.tls.server.protocols" => {
            "has no effect, as in Apache Kafka. Set ssl.enabled.protocols instead"
        }
        "jdk.tls.disabledAlgorithms" | "jdk.certpath.disabledAlgorithms" => {
            "has no effect, as in Java, which reads it only from the file in java.security.properties"
        }
        _ => "has no effect: Ottla does not use Java's TLS and Kerberos libraries",
    })
}

#[cfg(test)]
mod tests;
