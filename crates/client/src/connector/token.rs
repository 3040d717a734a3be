//! The login with an OAuth token that the caller already has.

use std::{io, sync::Arc};

use ottla_security::{
    Secret,
    kerberos::Gssapi,
    sasl::{self, Host, HttpRequest},
};
use ottla_types::WallMs;

use super::invalid;
use crate::{ClientError, Connector};

impl Connector {
    /// [`Self::with_sasl`] for OAUTHBEARER with `token`, which is never renewed.
    ///
    /// # Errors
    /// [`ClientError::Config`] if `token` has characters that a bearer token cannot have.
    pub fn with_token(self, token: &str) -> Result<Self, ClientError> {
        Ok(self.with_sasl(bearer(token)?))
    }
}

/// A SASL client that presents `token`.
fn bearer(token: &str) -> Result<sasl::Client, ClientError> {
    let properties = [
        ("sasl.mechanism", "OAUTHBEARER"),
        (
            "sasl.jaas.config",
            "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;",
        ),
        (
            "sasl.login.callback.handler.class",
            "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
        ),
        ("sasl.oauthbearer.token.endpoint.url", TokenFile::URL),
    ];
    let properties = properties.map(|(key, value)| (key.to_owned(), value.to_owned()));
    let host: Arc<dyn Host> = Arc::new(TokenFile(token.into()));
    sasl::Client::new(&properties.into(), &host).map_err(|_| invalid("this is not a bearer token"))
}

/// A host whose only file holds a token, in memory.
#[derive(Debug)]
struct TokenFile(Secret);

impl TokenFile {
    const URL: &str = "file:token";
}

impl Host for TokenFile {
    fn system_property(&self, name: &str) -> Option<String> {
        (name == "org.apache.kafka.sasl.oauthbearer.allowed.urls").then(|| Self::URL.to_owned())
    }

    fn read_file(&self, _: &str) -> io::Result<String> {
        Ok(self.0.expose().to_owned())
    }

    fn now(&self) -> WallMs {
        WallMs(crate::clock::wall_ms())
    }

    fn http(&self, _: &HttpRequest) -> io::Result<String> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn gssapi(&self) -> io::Result<Arc<dyn Gssapi>> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_sent_as_it_was_pasted() {
        let message = bearer(" a.b.c\n")
            .expect("a token")
            .exchange("broker")
            .step(&[]);
        assert_eq!(
            message.expect("a step"),
            Some(b"n,,\x01auth=Bearer a.b.c\x01\x01".to_vec())
        );
        assert!(bearer("a\x01b=c").is_err());
    }
}
