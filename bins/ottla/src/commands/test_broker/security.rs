//! The certificate, the user and the settings of `ottla test-broker --secure`.

use std::{fs, io, path::Path};

use ottla_broker::{Builder, SecurityProtocol};
use ottla_tls::Authority;
use serde_json::{Value, json};

use super::options::Options;

const PROTOCOL: &str = "SASL_SSL";
const MECHANISM: &str = "SCRAM-SHA-512";
const MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";
const USER: &str = "admin";
const DAY: i64 = 24 * 3600;

/// The secrets of one run.
pub(super) struct Security {
    password: String,
    token_key: String,
    ca_file: String,
    key_file: String,
}

impl Security {
    /// Writes an authority's certificate and the nodes' key store to `directory`, which only its owner can read.
    pub(super) fn create(directory: &Path) -> io::Result<Self> {
        let now = jiff::Timestamp::now().as_second();
        let valid = now - DAY..now + 365 * DAY;
        let authority = Authority::new("Ottla test broker", valid.clone())?;
        let issued = authority.issue("ottla-node", &["localhost", "127.0.0.1"], valid)?;
        let write = |name: &str, text: &str| {
            let path = directory.join(name);
            fs::write(&path, text).map(|()| path.to_string_lossy().into_owned())
        };
        Ok(Self {
            password: random_text()?,
            token_key: random_text()?,
            ca_file: write("ca.pem", &authority.certificate())?,
            key_file: write("node.pem", issued.key_store().expose())?,
        })
    }

    /// Secures the clients' listener. The user's own settings take precedence, and add to the super users.
    pub(super) fn apply(&self, mut builder: Builder, options: &Options) -> Builder {
        let login = format!("{MODULE} required;");
        let defaults = [
            ("ssl.keystore.type", "PEM"),
            ("ssl.keystore.location", &self.key_file),
            ("ssl.truststore.type", "PEM"),
            ("ssl.truststore.location", &self.ca_file),
            ("sasl.enabled.mechanisms", MECHANISM),
            (
                "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config",
                &login,
            ),
            ("delegation.token.secret.key", &self.token_key),
            (
                "authorizer.class.name",
                "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            ),
        ];
        for (key, value) in defaults {
            builder = builder.set(key, options.setting(key).unwrap_or(value));
        }
        // The nodes are anonymous on their own listeners.
        let mut super_users = format!("User:{USER};User:ANONYMOUS");
        super_users.extend(options.setting("super.users").map(|it| format!(";{it}")));
        builder
            .set("super.users", super_users)
            .security_protocol(SecurityProtocol::SaslSsl)
            .scram_user(USER, &self.password)
    }

    /// Adds the login to the first line.
    pub(super) fn describe(&self, description: &mut Value) {
        let Self {
            password, ca_file, ..
        } = self;
        description["security"] = json!({
            "protocol": PROTOCOL,
            "mechanism": MECHANISM,
            "username": USER,
            "password": password,
            "ca_file": ca_file,
        });
        let login = format!(r#"{MODULE} required username="{USER}" password="{password}";"#);
        for (client, key, value) in [
            ("java", "security.protocol", PROTOCOL),
            ("java", "sasl.mechanism", MECHANISM),
            ("java", "sasl.jaas.config", &login),
            ("java", "ssl.truststore.type", "PEM"),
            ("java", "ssl.truststore.location", ca_file),
            ("librdkafka", "security.protocol", PROTOCOL),
            ("librdkafka", "sasl.mechanism", MECHANISM),
            ("librdkafka", "sasl.username", USER),
            ("librdkafka", "sasl.password", password),
            ("librdkafka", "ssl.ca.location", ca_file),
        ] {
            description[client][key] = value.into();
        }
    }
}

/// 128 random bits in hexadecimal.
fn random_text() -> io::Result<String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(io::Error::other)?;
    Ok(format!("{:032x}", u128::from_le_bytes(bytes)))
}
