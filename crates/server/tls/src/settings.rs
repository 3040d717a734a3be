//! The `ssl.*` settings as typed values.

use std::path::PathBuf;

use ottla_security::Secret;
use ottla_types::text::Escaped;

use crate::ConfigError;

pub(crate) const KEYSTORE_LOCATION: &str = "ssl.keystore.location";
pub(crate) const KEYSTORE_PASSWORD: &str = "ssl.keystore.password";
pub(crate) const KEYSTORE_TYPE: &str = "ssl.keystore.type";
pub(crate) const KEYSTORE_KEY: &str = "ssl.keystore.key";
pub(crate) const KEYSTORE_CHAIN: &str = "ssl.keystore.certificate.chain";
pub(crate) const KEY_PASSWORD: &str = "ssl.key.password";
pub(crate) const TRUSTSTORE_LOCATION: &str = "ssl.truststore.location";
pub(crate) const TRUSTSTORE_PASSWORD: &str = "ssl.truststore.password";
pub(crate) const TRUSTSTORE_TYPE: &str = "ssl.truststore.type";
pub(crate) const TRUSTSTORE_CERTIFICATES: &str = "ssl.truststore.certificates";
pub(crate) const CRL_LOCATION: &str = "ottla.ssl.crl.location";
pub(crate) const ENABLED_PROTOCOLS: &str = "ssl.enabled.protocols";
pub(crate) const CIPHER_SUITES: &str = "ssl.cipher.suites";
pub(crate) const PROTOCOL: &str = "ssl.protocol";
const CLIENT_AUTH: &str = "ssl.client.auth";
const IDENTIFICATION: &str = "ssl.endpoint.identification.algorithm";

/// Settings that select Java implementations, with the values whose behaviour this crate has.
const JAVA_SETTINGS: [(&str, &[&str]); 4] = [
    (
        "ssl.engine.factory.class",
        &["org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"],
    ),
    ("ssl.provider", &["SunJSSE"]),
    (
        "ssl.keymanager.algorithm",
        &["SunX509", "NewSunX509", "PKIX"],
    ),
    (
        "ssl.trustmanager.algorithm",
        &["PKIX", "SunPKIX", "SunX509", "X509", "X.509"],
    ),
];

/// The TLS settings of a client or a listener.
///
/// The default is a client without a certificate that trusts the system's certificate authorities and verifies host
/// names.
#[derive(Clone, Debug)]
pub struct Settings {
    /// This side's private key and certificates.
    pub key_store: Option<KeyStore>,
    /// The trusted certificates. With `None`, those of the operating system are used.
    pub trust_store: Option<TrustStore>,
    /// A file of certificate revocation lists in PEM or DER (`ottla.ssl.crl.location`), which is read again when it
    /// changes. With it, every issuer in a peer's chain must have a current list in the file.
    pub crl_file: Option<PathBuf>,
    /// Whether the settings come from a cluster's metadata, which must not stop a start. A context then loads although
    /// [`Self::crl_file`] is unusable, and refuses peers until the file is usable. It also asks for client certificates without
    /// a trust store.
    pub is_stored: bool,
    /// The protocol versions, `TLSv1.2` and `TLSv1.3` (`ssl.enabled.protocols`). Empty means both.
    pub enabled_protocols: Vec<String>,
    /// Whether a client offers TLS 1.3 if that is enabled. False for `ssl.protocol=TLSv1.2`.
    pub offer_tls13: bool,
    /// The cipher suites by their standard names, preferred ones first (`ssl.cipher.suites`). Empty means all.
    pub cipher_suites: Vec<String>,
    /// Whether a client checks that the server's certificate is for the host to which it has connected
    /// (`ssl.endpoint.identification.algorithm`). The certificate's issuer and dates are always checked.
    pub verify_host_name: bool,
    /// Whether a server asks for a certificate (`ssl.client.auth`).
    pub client_auth: ClientAuth,
}

/// The source of a private key and its certificate chain.
#[derive(Clone, Debug)]
pub enum KeyStore {
    /// A JKS, JCEKS or PKCS12 file.
    File {
        /// The file.
        path: PathBuf,
        /// The format's name, for messages. The content decides how the file is read.
        format: String,
        /// The password of the store.
        password: Secret,
        /// The password of the key, if it differs from that of the store.
        key_password: Option<Secret>,
    },
    /// A PEM file with the key and the certificates, this side's own certificate first.
    PemFile {
        /// The file.
        path: PathBuf,
        /// The password, if the key is encrypted.
        key_password: Option<Secret>,
    },
    /// PEM text.
    Pem {
        /// The private key.
        key: Secret,
        /// The certificates, this side's own first.
        certificate_chain: String,
        /// The password, if the key is encrypted.
        key_password: Option<Secret>,
    },
}

/// The source of trusted certificates.
#[derive(Clone, Debug)]
pub enum TrustStore {
    /// A JKS, JCEKS or PKCS12 file.
    File {
        /// The file.
        path: PathBuf,
        /// The format's name, for messages. The content decides how the file is read.
        format: String,
        /// The password of the store. A JKS file is read without one too, but its integrity is not checked then.
        password: Option<Secret>,
    },
    /// A PEM file.
    PemFile(PathBuf),
    /// PEM text.
    Pem(String),
}

/// Whether a server asks its clients for certificates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClientAuth {
    /// It does not ask.
    #[default]
    None,
    /// A client may send none. One that is sent must be valid.
    Requested,
    /// A client must send a valid certificate.
    Required,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            key_store: None,
            trust_store: None,
            crl_file: None,
            is_stored: false,
            enabled_protocols: Vec::new(),
            offer_tls13: true,
            cipher_suites: Vec::new(),
            verify_host_name: true,
            client_auth: ClientAuth::None,
        }
    }
}

impl Settings {
    /// Reads Apache Kafka's `ssl.*` properties, and `ottla.ssl.crl.location`. `get` returns the value of a property that is set. No file is read.
    ///
    /// # Errors
    /// A value is invalid, contradicts another one, or selects a Java implementation.
    pub fn from_properties<'a>(get: impl Fn(&str) -> Option<&'a str>) -> Result<Self, ConfigError> {
        let get = |key: &str| get(key).map(str::trim);
        for (key, known) in JAVA_SETTINGS {
            let is_other = |value: &&str| !known.iter().any(|it| it.eq_ignore_ascii_case(value));
            if let Some(value) = get(key).filter(|value| !value.is_empty()).filter(is_other) {
                let reason = "Java classes and providers cannot be loaded. Without the setting, Ottla uses its own TLS \
                              with the ssl.* stores, and none of the checks of that class";
                return Err(invalid(key, value, reason));
            }
        }
        let list = |key| {
            let items = get(key).unwrap_or_default().split(',').map(str::trim);
            let items = items.filter(|item| !item.is_empty());
            items.map(str::to_owned).collect()
        };
        let choice = |key, default| get(key).unwrap_or(default).to_ascii_lowercase();
        let refuse = |key, reason| Err(invalid(key, get(key).unwrap_or_default(), reason));
        Ok(Self {
            key_store: key_store(&get)?,
            trust_store: trust_store(&get)?,
            crl_file: get(CRL_LOCATION)
                .filter(|it| !it.is_empty())
                .map(PathBuf::from),
            is_stored: false,
            enabled_protocols: list(ENABLED_PROTOCOLS),
            cipher_suites: list(CIPHER_SUITES),
            offer_tls13: match choice(PROTOCOL, "TLS").as_str() {
                "tlsv1.3" | "tls" | "ssl" => true,
                "tlsv1.2" => false,
                _ => return refuse(PROTOCOL, "it must be TLSv1.2 or TLSv1.3"),
            },
            verify_host_name: match choice(IDENTIFICATION, "https").as_str() {
                "https" => true,
                "" => false,
                _ => return refuse(IDENTIFICATION, "it must be https or empty"),
            },
            client_auth: match choice(CLIENT_AUTH, "none").as_str() {
                "none" => ClientAuth::None,
                "requested" => ClientAuth::Requested,
                "required" => ClientAuth::Required,
                _ => return refuse(CLIENT_AUTH, "it must be required, requested or none"),
            },
        })
    }
}

fn invalid(key: &'static str, value: &str, reason: &str) -> ConfigError {
    let value = Escaped(value);
    ConfigError::new(
        key,
        format!("Invalid value {value} for configuration {key}"),
    )
    .because(reason)
}

/// The value of a type setting, and whether it is PEM.
fn store_type<'a>(
    key: &'static str,
    value: Option<&'a str>,
) -> Result<(&'a str, bool), ConfigError> {
    let format = value.unwrap_or("JKS");
    match format.to_ascii_uppercase().as_str() {
        "JKS" | "JCEKS" | "PKCS12" => Ok((format, false)),
        "PEM" => Ok((format, true)),
        _ => Err(invalid(key, format, "it must be JKS, JCEKS, PKCS12 or PEM")),
    }
}

fn key_store<'a>(get: &impl Fn(&str) -> Option<&'a str>) -> Result<Option<KeyStore>, ConfigError> {
    const NO_PASSWORD: &str = "SSL key store password cannot be specified with PEM format, only key password may be specified";
    let (format, is_pem) = store_type(KEYSTORE_TYPE, get(KEYSTORE_TYPE))?;
    let key_password = get(KEY_PASSWORD).map(Secret::new);
    let refuse = |key, text: &str| Err(ConfigError::new(key, text));
    let inline = (get(KEYSTORE_KEY), get(KEYSTORE_CHAIN));
    match (inline, get(KEYSTORE_LOCATION), get(KEYSTORE_PASSWORD)) {
        ((Some(_), _), ..) if !is_pem => refuse(
            KEYSTORE_TYPE,
            &format!(
                "SSL private key can be specified only for PEM, but key store type is {format}."
            ),
        ),
        ((Some(_), None), ..) => refuse(
            KEYSTORE_CHAIN,
            "SSL private key is specified, but certificate chain is not specified.",
        ),
        ((None, Some(_)), ..) => refuse(
            KEYSTORE_KEY,
            "SSL certificate chain is specified, but private key is not specified",
        ),
        ((Some(_), _), Some(_), _) => refuse(
            KEYSTORE_LOCATION,
            "Both SSL key store location and separate private key are specified.",
        ),
        ((Some(_), _), _, Some(_)) => refuse(KEYSTORE_PASSWORD, NO_PASSWORD),
        ((Some(key), Some(chain)), ..) => Ok(Some(KeyStore::Pem {
            key: Secret::new(key),
            certificate_chain: chain.to_owned(),
            key_password,
        })),
        (_, Some(_), Some(_)) if is_pem => refuse(KEYSTORE_PASSWORD, NO_PASSWORD),
        (_, Some(path), None) if is_pem => Ok(Some(KeyStore::PemFile {
            path: path.into(),
            key_password,
        })),
        (_, Some(path), Some(password)) => Ok(Some(KeyStore::File {
            path: path.into(),
            format: format.to_owned(),
            password: Secret::new(password),
            key_password,
        })),
        (_, Some(_), None) => refuse(
            KEYSTORE_PASSWORD,
            "SSL key store is specified, but key store password is not specified.",
        ),
        (_, None, Some(_)) => refuse(
            KEYSTORE_LOCATION,
            "SSL key store is not specified, but key store password is specified.",
        ),
        (_, None, None) => Ok(None),
    }
}

fn trust_store<'a>(
    get: &impl Fn(&str) -> Option<&'a str>,
) -> Result<Option<TrustStore>, ConfigError> {
    let (format, is_pem) = store_type(TRUSTSTORE_TYPE, get(TRUSTSTORE_TYPE))?;
    let refuse = |key, text: &str| Err(ConfigError::new(key, text));
    let inline = get(TRUSTSTORE_CERTIFICATES);
    match (inline, get(TRUSTSTORE_LOCATION), get(TRUSTSTORE_PASSWORD)) {
        (Some(_), ..) if !is_pem => refuse(
            TRUSTSTORE_TYPE,
            &format!(
                "SSL trust store certs can be specified only for PEM, but trust store type is {format}."
            ),
        ),
        (Some(_), Some(_), _) => refuse(
            TRUSTSTORE_LOCATION,
            "Both SSL trust store location and separate trust certificates are specified.",
        ),
        (None, None, Some(_)) => refuse(
            TRUSTSTORE_LOCATION,
            "SSL trust store is not specified, but trust store password is specified.",
        ),
        (_, _, Some(_)) if is_pem => refuse(
            TRUSTSTORE_PASSWORD,
            "SSL trust store password cannot be specified for PEM format.",
        ),
        (Some(text), ..) => Ok(Some(TrustStore::Pem(text.to_owned()))),
        (None, Some(path), _) if is_pem => Ok(Some(TrustStore::PemFile(path.into()))),
        (None, Some(path), password) => Ok(Some(TrustStore::File {
            path: path.into(),
            format: format.to_owned(),
            password: password.map(Secret::new),
        })),
        (None, None, None) => Ok(None),
    }
}
