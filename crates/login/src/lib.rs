//! The I/O of SASL: [`System`] implements [`Host`] with the real environment, files and services.
//!
//! ```no_run
//! let properties = [
//!     ("sasl.mechanism", "SCRAM-SHA-512"),
//!     (
//!         "sasl.jaas.config",
//!         r#"org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="secret";"#,
//!     ),
//! ];
//! let client = ottla_login::client(&properties.map(|(key, value)| (key.into(), value.into())).into())?;
//! # Ok::<(), ottla_security::sasl::ConfigError>(())
//! ```

mod java_options;

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read as _},
    sync::Arc,
};

use ottla_security::{
    Secret,
    sasl::{Client, ConfigError, Host, Properties},
};

/// The largest file or HTTP response that is read.
const MAX_BYTES: u64 = 4 << 20;

/// Creates a SASL client from the properties of a Kafka client, and from `KAFKA_OPTS` in the environment.
pub fn client(properties: &Properties) -> Result<Client, ConfigError> {
    Client::new(properties, &System::from_environment().shared())
}

/// The machine on which this process runs.
#[derive(Debug, Default)]
pub struct System {
    properties: BTreeMap<String, Secret>,
}

impl System {
    /// A system with the Java system properties (`-Dname=value`) of a JVM's command line.
    #[must_use]
    pub fn with_java_options(options: &str) -> Self {
        Self {
            properties: java_options::system_properties(options),
        }
    }

    /// A system with the Java system properties of `KAFKA_OPTS`.
    #[must_use]
    pub fn from_environment() -> Self {
        let options = std::env::var_os("KAFKA_OPTS").unwrap_or_default();
        Self::with_java_options(&options.to_string_lossy())
    }

    /// This system in the form that SASL clients and servers take.
    #[must_use]
    pub fn shared(self) -> Arc<dyn Host> {
        Arc::new(self)
    }
}

impl Host for System {
    fn system_property(&self, name: &str) -> Option<String> {
        self.properties.get(name).map(|it| it.expose().to_owned())
    }

    fn read_file(&self, path: &str) -> io::Result<String> {
        let mut reader = File::open(path)?.take(MAX_BYTES + 1);
        let mut text = String::new();
        reader.read_to_string(&mut text)?;
        if reader.limit() == 0 {
            return Err(io::Error::other(format!(
                "the file is larger than {MAX_BYTES} bytes"
            )));
        }
        Ok(text)
    }
}
