//! Errors of the configuration, and of connections.

use std::{fmt, io};

use rustls::{AlertDescription, CertificateError};
use thiserror::Error;

/// A setting that cannot be used. The text names the setting and the cause, and contains no secret.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub struct ConfigError {
    /// The setting that has to be corrected, without a listener prefix.
    pub setting: &'static str,
    /// What has failed, in Apache Kafka's words where it has the same error.
    pub summary: String,
    /// The reason, unless the summary contains it.
    pub cause: Option<String>,
}

impl ConfigError {
    /// An error about `setting`, without a cause.
    #[must_use]
    pub fn new(setting: &'static str, summary: impl Into<String>) -> Self {
        Self {
            setting,
            summary: summary.into(),
            cause: None,
        }
    }

    pub(crate) fn because(self, cause: impl Into<String>) -> Self {
        Self {
            cause: Some(cause.into()),
            ..self
        }
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)?;
        if let Some(cause) = &self.cause {
            write!(f, ": {cause}")?;
        }
        write!(f, " (check {})", self.setting)
    }
}

/// A failure of the TLS protocol, as opposed to one of the network. Connecting again does not help.
///
/// Streams return it inside an [`io::Error`]; see [`TlsError::of`].
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{text}")]
pub struct TlsError {
    pub(crate) text: String,
    /// Whether a revocation list, or the lack of one, has refused a certificate.
    pub(crate) is_by_list: bool,
}

impl TlsError {
    pub(crate) const fn new(text: String) -> Self {
        Self {
            text,
            is_by_list: false,
        }
    }

    /// The TLS failure inside an error of a [`TlsStream`](crate::TlsStream), if it is one.
    #[must_use]
    pub fn of(error: &io::Error) -> Option<&Self> {
        error.get_ref()?.downcast_ref()
    }
}

impl From<TlsError> for io::Error {
    fn from(error: TlsError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

impl From<rustls::Error> for TlsError {
    fn from(error: rustls::Error) -> Self {
        use rustls::Error;
        Self::new(match error {
            Error::InvalidCertificate(CertificateError::Other(reason)) => {
                match reason.0.downcast_ref::<Self>() {
                    Some(refusal) => return refusal.clone(),
                    None => reason.to_string(),
                }
            }
            Error::NoCertificatesPresented => {
                "the client has sent no certificate, but ssl.client.auth is required".to_owned()
            }
            Error::AlertReceived(alert) => {
                let name = alert
                    .as_str()
                    .map_or_else(|| u8::from(alert).to_string(), str::to_owned);
                format!("the peer has sent the alert {name}{}", meaning(alert))
            }
            Error::PeerIncompatible(_) => format!(
                "there is no common protocol version, cipher suite or signature algorithm ({error}); check \
                 ssl.enabled.protocols and ssl.cipher.suites"
            ),
            other => other.to_string(),
        })
    }
}

fn meaning(alert: AlertDescription) -> &'static str {
    use AlertDescription as Alert;
    match alert {
        Alert::CertificateRequired => {
            ": it requires a certificate from an issuer that it trusts (ssl.keystore.location)"
        }
        Alert::BadCertificate
        | Alert::CertificateUnknown
        | Alert::CertificateExpired
        | Alert::UnsupportedCertificate
        | Alert::UnknownCA => {
            ": it does not accept this side's certificate, which may be missing, expired, revoked, for another host \
             or from an issuer that it does not trust. Its log has the reason"
        }
        Alert::ProtocolVersion | Alert::HandshakeFailure | Alert::InsufficientSecurity => {
            ": there may be no common protocol version or cipher suite (ssl.enabled.protocols, ssl.cipher.suites)"
        }
        _ => "",
    }
}
