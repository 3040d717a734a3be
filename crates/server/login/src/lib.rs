//! The I/O of SASL: [`System`] implements [`Host`] with the real environment, files and services. It also applies the
//! security options that Apache Kafka's JVM would get from the environment.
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
    fs::File,
    io::{self, Read as _},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{SystemTime, UNIX_EPOCH},
};

use ottla_security::{
    jvm::Options,
    kerberos::Gssapi,
    sasl::{Client, ConfigError, Host, HttpRequest, Properties},
};
use ottla_types::{Saturate as _, WallMs};

#[cfg(feature = "tls")]
pub use self::java_options::TlsRole;
use self::java_options::{SecurityFile, builtin_property};

/// The largest file or HTTP response that is read.
const MAX_BYTES: u64 = 4 << 20;

/// Whether `EXTRA_ARGS` has JVM options for this process.
static HAS_EXTRA_ARGS: AtomicBool = AtomicBool::new(false);

/// Creates a SASL client from the properties of a Kafka client, and from the JVM options in the environment.
pub fn client(properties: &Properties) -> Result<Client, ConfigError> {
    let system = System::from_environment();
    system.check_sasl()?;
    Client::new(properties, &system.shared())
}

/// Makes [`System::from_environment`] read `EXTRA_ARGS` too, for the whole process. Kafka's scripts pass that variable
/// to the server and to MirrorMaker, but not to the tools.
pub fn include_extra_args() {
    HAS_EXTRA_ARGS.store(true, Ordering::Relaxed);
}

/// The machine on which this process runs.
#[derive(Debug, Default)]
pub struct System {
    options: Options,
    security_file: SecurityFile,
    /// The reason why the options or the security file cannot be read.
    error: Option<ConfigError>,
    /// Whether [`Host::variable`] reads the environment of the process.
    has_environment: bool,
}

impl System {
    /// A system with these JVM options, in the syntax of `KAFKA_OPTS`. [`Self::check`] reports their errors.
    #[must_use]
    pub fn with_java_options(options: &str) -> Self {
        Self::with_variables(&|name| (name == "KAFKA_OPTS").then(|| options.to_owned()))
    }

    /// A system with the JVM options of all variables that Kafka's scripts or the JVM read, such as `KAFKA_OPTS` and
    /// `JAVA_TOOL_OPTIONS`. [`Self::check`] reports their errors.
    #[must_use]
    pub fn from_environment() -> Self {
        let mut system = Self::with_variables(&|name| {
            let applies = name != "EXTRA_ARGS" || HAS_EXTRA_ARGS.load(Ordering::Relaxed);
            let value = std::env::var_os(name).filter(|_| applies)?;
            Some(value.to_string_lossy().into_owned())
        });
        system.has_environment = true;
        system
    }

    fn with_variables(variable: &dyn Fn(&str) -> Option<String>) -> Self {
        let mut system = Self::default();
        let read = Options::read(variable, &read_file).and_then(|options| {
            system.options = options;
            SecurityFile::read(&system)
        });
        match read {
            Ok(file) => system.security_file = file,
            Err(error) => system.error = Some(error),
        }
        system
    }

    /// The `-javaagent:` options, separated by spaces.
    #[must_use]
    pub fn java_agents(&self) -> String {
        Vec::from_iter(self.options.agents()).join(" ")
    }

    /// The file that `java.security.krb5.conf` names, unless the Kerberos library uses it already. The library reads
    /// only the environment variable `KRB5_CONFIG`, which a program should set to this before it starts threads.
    #[must_use]
    pub fn unused_kerberos_config(&self) -> Option<String> {
        let in_use = std::env::var_os("KRB5_CONFIG").unwrap_or_else(|| "/etc/krb5.conf".into());
        self.system_property("java.security.krb5.conf")
            .filter(|wanted| in_use != **wanted)
    }

    /// A client for many requests with the URL and TLS settings of `request`. Each fails after its `read_timeout`.
    ///
    /// # Errors
    /// The URL or a store cannot be used, or the JVM options ask for a proxy or a restriction that Ottla does not have.
    #[cfg(feature = "tls")]
    pub fn http_agent(&self, request: &HttpRequest) -> io::Result<ottla_tls::ureq::Agent> {
        ottla_tls::https_agent(&self.http_settings(request)?, request.read_timeout)
            .map_err(io::Error::other)
    }

    /// The TLS settings of a request, unless the JVM options forbid it.
    #[cfg(feature = "tls")]
    fn http_settings(&self, request: &HttpRequest) -> io::Result<ottla_tls::Settings> {
        let url: ottla_tls::ureq::http::Uri = request.url.parse().map_err(io::Error::other)?;
        self.check_proxy(&url).map_err(io::Error::other)?;
        let get = |key: &str| request.ssl.get(key).map(|it| it.expose());
        let settings = match url.scheme_str() {
            Some("http") => ottla_tls::Settings::from_properties(get),
            _ => self.tls_settings(TlsRole::Provider, get),
        };
        settings.map_err(io::Error::other)
    }

    /// This system in the form that SASL clients and servers take.
    #[must_use]
    pub fn shared(self) -> Arc<dyn Host> {
        Arc::new(self)
    }
}

/// The text of a small file. As in Java, bytes that are not UTF-8 become replacement characters.
fn read_file(path: &str) -> io::Result<String> {
    let mut reader = File::open(path)?.take(MAX_BYTES + 1);
    let mut bytes = Vec::new();
    reader.read_to_end(&mut bytes)?;
    if reader.limit() == 0 {
        return Err(io::Error::other(format!(
            "the file is larger than {MAX_BYTES} bytes"
        )));
    }
    Ok(String::from_utf8(bytes)
        .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned()))
}

#[cfg(not(all(feature = "kerberos", feature = "tls")))]
fn missing_feature(name: &str) -> io::Error {
    let reason = format!("this program was built without the Cargo feature `{name}`");
    io::Error::new(io::ErrorKind::Unsupported, reason)
}

impl Host for System {
    fn system_property(&self, name: &str) -> Option<String> {
        let option = self.options.property(name);
        option
            .map(|it| it.value().to_owned())
            .or_else(|| builtin_property(name))
    }

    fn variable(&self, name: &str) -> Option<String> {
        let value = std::env::var_os(name).filter(|_| self.has_environment)?;
        Some(value.to_string_lossy().into_owned())
    }

    fn read_file(&self, path: &str) -> io::Result<String> {
        read_file(path)
    }

    fn now(&self) -> WallMs {
        #[expect(clippy::disallowed_methods, reason = "this crate is the clock of SASL")]
        let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH);
        WallMs(since_epoch.unwrap_or_default().as_millis().saturate())
    }

    #[cfg(feature = "tls")]
    fn http(&self, request: &HttpRequest) -> io::Result<String> {
        http::send(request, &self.http_settings(request)?)
    }

    #[cfg(feature = "tls")]
    fn check_request(&self, request: &HttpRequest) -> io::Result<()> {
        self.http_agent(request).map(drop)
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
        self.check_kerberos().map_err(io::Error::other)?;
        kerberos::load()
    }
}
