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
//!
//! The default features `tls` and `kerberos` add the HTTP client for OAuth providers and GSSAPI. Without them, a
//! configuration that needs one is refused.

#[cfg(feature = "tls")]
mod http;
mod java_options;
#[cfg(feature = "kerberos")]
mod kerberos;

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read as _},
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use ottla_security::{
    Secret,
    kerberos::Gssapi,
    sasl::{Client, ConfigError, Host, HttpRequest, Properties},
};
use ottla_types::{Saturate as _, WallMs};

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

    /// The file that `java.security.krb5.conf` names, unless the Kerberos library uses it already. The library reads
    /// only the environment variable `KRB5_CONFIG`, which a program should set to this before it starts threads.
    #[must_use]
    pub fn unused_kerberos_config(&self) -> Option<String> {
        let in_use = std::env::var_os("KRB5_CONFIG").unwrap_or_else(|| "/etc/krb5.conf".into());
        self.system_property("java.security.krb5.conf")
            .filter(|wanted| in_use != **wanted)
    }

    /// This system in the form that SASL clients and servers take.
    #[must_use]
    pub fn shared(self) -> Arc<dyn Host> {
        Arc::new(self)
    }
}

#[cfg(not(all(feature = "kerberos", feature = "tls")))]
fn missing_feature(name: &str) -> io::Error {
    let reason = format!("this program was built without the Cargo feature `{name}`");
    io::Error::new(io::ErrorKind::Unsupported, reason)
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

    fn now(&self) -> WallMs {
        #[expect(clippy::disallowed_methods, reason = "this crate is the clock of SASL")]
        let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH);
        WallMs(since_epoch.unwrap_or_default().as_millis().saturate())
    }

    #[cfg(feature = "tls")]
    fn http(&self, request: &HttpRequest) -> io::Result<String> {
        http::send(request)
    }

    #[cfg(not(feature = "tls"))]
    fn http(&self, _: &HttpRequest) -> io::Result<String> {
        Err(missing_feature("tls"))
    }

    #[cfg(not(feature = "tls"))]
    fn check_http(&self) -> io::Result<()> {
        Err(missing_feature("tls"))
    }

    #[cfg(not(feature = "kerberos"))]
    fn gssapi(&self) -> io::Result<Arc<dyn Gssapi>> {
        Err(missing_feature("kerberos"))
    }

    #[cfg(feature = "kerberos")]
    fn gssapi(&self) -> io::Result<Arc<dyn Gssapi>> {
        if self.unused_kerberos_config().is_some() {
            return Err(io::Error::other(
                "set KRB5_CONFIG to the file that java.security.krb5.conf names",
            ));
        }
        if self.properties.contains_key("java.security.krb5.kdc") {
            return Err(io::Error::other(
                "replace java.security.krb5.kdc and java.security.krb5.realm with a krb5.conf file",
            ));
        }
        kerberos::load()
    }
}
