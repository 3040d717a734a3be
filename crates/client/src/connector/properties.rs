//! The security settings in the properties of Apache's clients.

use std::collections::BTreeMap;

use super::{Connector, invalid};
use crate::ClientError;

impl Connector {
    /// Applies `security.protocol`, and the `ssl.*` and `sasl.*` properties that this protocol uses. Other properties
    /// are not read. As in Java, the JVM options in `KAFKA_OPTS`, `JAVA_TOOL_OPTIONS` and similar variables name the
    /// default JAAS file and trust store. An option that asks for a restriction which Ottla lacks is an error.
    ///
    /// ```no_run
    /// # use ottla_client::{ClientConfig, Connector};
    /// let connector = Connector::from(ClientConfig::new("kafka.example.com:9093")?).with_properties([
    ///     ("security.protocol", "SSL"),
    ///     ("ssl.truststore.location", "truststore.jks"),
    ///     ("ssl.keystore.location", "client.p12"),
    ///     ("ssl.keystore.password", "changeit"),
    /// ])?;
    /// # Ok::<(), ottla_client::ClientError>(())
    /// ```
    ///
    /// # Errors
    /// [`ClientError::Config`], which names the property and the cause.
    pub fn with_properties<'a>(
        mut self,
        properties: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, ClientError> {
        let properties: BTreeMap<&str, &str> = properties.into_iter().collect();
        let protocol = properties
            .get("security.protocol")
            .map_or("PLAINTEXT", |it| it.trim());
        let (uses_tls, uses_sasl) = match protocol.to_ascii_uppercase().as_str() {
            "PLAINTEXT" => (false, false),
            "SSL" => (true, false),
            "SASL_PLAINTEXT" => (false, true),
            "SASL_SSL" => (true, true),
            _ => {
                return Err(invalid(format_args!(
                    "Invalid value {protocol} for configuration security.protocol: String must be one of (case \
                     insensitive): SASL_SSL, PLAINTEXT, SSL, SASL_PLAINTEXT"
                )));
            }
        };
        #[cfg(not(feature = "tls"))]
        if uses_tls {
            return Err(invalid(format_args!(
                "security.protocol {protocol} cannot be used: this program was built without the Cargo feature `tls`"
            )));
        }
        #[cfg(feature = "tls")]
        if uses_tls {
            let system = ottla_login::System::from_environment();
            for warning in system.warnings() {
                self.config
                    .warn("org.apache.kafka.common.security.ssl.SslFactory", warning);
            }
            let settings = system.tls_settings(ottla_login::TlsRole::Client, |key| {
                properties.get(key).copied()
            });
            self = self.with_tls(&settings.map_err(invalid)?)?;
        }
        if uses_sasl {
            let owned = properties
                .into_iter()
                .map(|(key, value)| (key.to_owned(), value.to_owned()));
            self = self.with_sasl(ottla_login::client(&owned.collect()).map_err(invalid)?);
        }
        Ok(self)
    }
}
