//! The settings that all clients have, and the addresses of the first brokers.

use std::{fmt, net::ToSocketAddrs, sync::Arc, time::Duration};

use crate::ClientError;

/// A warning or an error that a client reports while it goes on, in the words of Apache's clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// Name of the logger that Apache's clients use for this message.
    pub logger: &'static str,
    /// Whether this is an error; otherwise it is a warning.
    pub error: bool,
    /// The message.
    pub text: String,
}

/// The function that receives the [`Notice`]s of a client. By default they are dropped.
///
/// ```
/// use ottla_client::Notices;
///
/// let notices = Notices::new(|notice| eprintln!("{}: {}", notice.logger, notice.text));
/// ```
#[derive(Clone)]
pub struct Notices(Arc<dyn Fn(&Notice) + Send + Sync>);

impl Notices {
    /// Calls `sink` for each notice.
    pub fn new(sink: impl Fn(&Notice) + Send + Sync + 'static) -> Self {
        Self(Arc::new(sink))
    }

    /// Reports a warning.
    pub fn warn(&self, logger: &'static str, text: String) {
        (self.0)(&Notice {
            logger,
            error: false,
            text,
        });
    }

    pub(crate) fn error(&self, logger: &'static str, text: String) {
        (self.0)(&Notice {
            logger,
            error: true,
            text,
        });
    }
}

impl Default for Notices {
    /// Drops all notices.
    fn default() -> Self {
        Self::new(|_| ())
    }
}

impl fmt::Debug for Notices {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Notices")
    }
}

/// The settings that producers, consumers and [`Admin`](crate::Admin) have in common.
///
/// Each field names the setting of Apache's clients that it stands for, and has the same default.
///
/// ```
/// use std::time::Duration;
///
/// use ottla_client::ClientConfig;
///
/// let config = ClientConfig {
///     client_id: "billing".into(),
///     request_timeout: Duration::from_secs(10),
///     ..ClientConfig::new("127.0.0.1:9092")?
/// };
/// # Ok::<(), ottla_client::ClientError>(())
/// ```
#[derive(Clone, Debug)]
pub struct ClientConfig {
    /// `bootstrap.servers`: hosts and ports of the brokers to which the client connects first. It
    /// learns the addresses of the others from them.
    pub bootstrap: Vec<(String, u16)>,
    /// `client.id`: name of the client in the logs and quotas of brokers. Default: empty.
    pub client_id: String,
    /// Name of the client in its notices, such as `Producer clientId=console-producer`.
    pub role: String,
    /// `request.timeout.ms`: how long the client waits for a connection, and for each response.
    /// Default: 30 s.
    pub request_timeout: Duration,
    /// `default.api.timeout.ms`: how long a call is repeated after transient errors. Default: 60 s.
    pub api_timeout: Duration,
    /// `retry.backoff.ms`: pause before a request is repeated. A producer doubles it with each attempt of a batch,
    /// up to 1 s. Default: 100 ms.
    pub retry_backoff: Duration,
    /// `reconnect.backoff.ms`: pause after no broker could be reached; it doubles each time.
    /// Default: 50 ms.
    pub reconnect_backoff: Duration,
    /// `reconnect.backoff.max.ms`: longest such pause. Default: 1 s.
    pub reconnect_backoff_max: Duration,
    /// `metadata.max.age.ms`: how long a client uses the metadata of its topics before it asks
    /// again. Default: 5 minutes.
    pub metadata_max_age: Duration,
    /// The receiver of warnings and errors. Default: none.
    pub notices: Notices,
}

impl ClientConfig {
    /// The default settings, for the brokers in `bootstrap_servers`, a list such as
    /// `host1:9092,host2:9092`.
    ///
    /// Looks up each host name, which may block for as long as the system's resolver takes. Hosts
    /// that are unknown are left out.
    ///
    /// # Errors
    /// [`ClientError::Config`] if an element is not an address, or none of the hosts is known.
    pub fn new(bootstrap_servers: &str) -> Result<Self, ClientError> {
        let list = bootstrap_servers.split(',').map(str::trim);
        let list: Vec<_> = list.filter(|element| !element.is_empty()).collect();
        Self::with_notices(&list, Notices::default())
    }

    /// Like [`Self::new`], for a list whose elements are separate strings. Hosts that are unknown are
    /// reported to `notices`.
    ///
    /// # Errors
    /// The errors of [`Self::new`].
    pub fn with_notices(
        bootstrap_servers: &[impl AsRef<str>],
        notices: Notices,
    ) -> Result<Self, ClientError> {
        Ok(Self {
            bootstrap: known_addresses(bootstrap_servers, &notices)?,
            client_id: String::new(),
            role: String::from("AdminClient"),
            request_timeout: Duration::from_secs(30),
            api_timeout: Duration::from_secs(60),
            retry_backoff: Duration::from_millis(100),
            reconnect_backoff: Duration::from_millis(50),
            reconnect_backoff_max: Duration::from_secs(1),
            metadata_max_age: Duration::from_secs(300),
            notices,
        })
    }

    pub(crate) fn warn(&self, logger: &'static str, text: impl fmt::Display) {
        self.notices.warn(logger, format!("[{}] {text}", self.role));
    }

    pub(crate) fn error(&self, logger: &'static str, text: impl fmt::Display) {
        self.notices
            .error(logger, format!("[{}] {text}", self.role));
    }
}

/// The addresses in `list`, without those whose hosts are unknown.
fn known_addresses(
    list: &[impl AsRef<str>],
    notices: &Notices,
) -> Result<Vec<(String, u16)>, ClientError> {
    let mut known = Vec::with_capacity(list.len());
    for element in list {
        let element = element.as_ref();
        let (host, port) = parse_address(element)?;
        let is_known = (host, port)
            .to_socket_addrs()
            .is_ok_and(|mut addresses| addresses.next().is_some());
        if is_known {
            known.push((host.to_owned(), port));
        } else {
            let text = format!(
                "Couldn't resolve server {element} from bootstrap.servers as DNS resolution failed for {host}"
            );
            notices.warn("org.apache.kafka.clients.ClientUtils", text);
        }
    }
    if known.is_empty() {
        return Err(ClientError::Config(
            "No resolvable bootstrap urls given in bootstrap.servers".into(),
        ));
    }
    Ok(known)
}

/// Parses `host:port`, `[ipv6]:port` or `PROTOCOL://host:port`. An empty host means `localhost`.
fn parse_address(element: &str) -> Result<(&str, u16), ClientError> {
    let refused = |what| {
        ClientError::Config(format!("Invalid {what} in bootstrap.servers: {element}").into())
    };
    let (host, port) = host_and_port(element).ok_or_else(|| refused("url"))?;
    let port = port.parse().map_err(|_| refused("port"))?;
    Ok((if host.is_empty() { "localhost" } else { host }, port))
}

/// Host and port of an address such as `host:9092`, `[::1]:9092` or `PLAINTEXT://host:9092`. The
/// port is returned as text, which consists of digits but may be too large. `None` if `address`
/// does not have such a form.
#[must_use]
pub fn host_and_port(address: &str) -> Option<(&str, &str)> {
    let is_name = |text: &str, more: &str| {
        text.chars()
            .all(|c| c.is_ascii_alphanumeric() || more.contains(c))
    };
    let rest = match address.split_once("://") {
        Some((protocol, rest)) if is_name(protocol, "-%._") => rest,
        Some(_) => return None,
        None => address,
    };
    let (host, port) = rest.rsplit_once(':')?;
    let host = host.strip_prefix('[').unwrap_or(host);
    let host = host.strip_suffix(']').unwrap_or(host);
    let is_port = !port.is_empty() && port.bytes().all(|digit| digit.is_ascii_digit());
    (is_port && is_name(host, "-%._:")).then_some((host, port))
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    #[test]
    fn addresses_are_accepted_in_every_form() {
        let parts = |address| host_and_port(address).unwrap_or(("-", "-"));
        for (address, host, port) in [
            ("a:1", "a", "1"),
            ("[::1]:2", "::1", "2"),
            ("[::1", ":", "1"),
            ("PLAINTEXT://c:3", "c", "3"),
            ("://c:3", "c", "3"),
            (":9", "", "9"),
            ("a:70000", "a", "70000"),
            ("a", "-", "-"),
            ("a:", "-", "-"),
            ("a:-1", "-", "-"),
            ("a:1 b:2", "-", "-"),
            ("P LAIN://c:3", "-", "-"),
        ] {
            assert_eq!(parts(address), (host, port), "{address}");
        }
    }

    #[test]
    fn a_bootstrap_list_is_parsed_or_refused_with_its_fault() {
        let config = ClientConfig::new("127.0.0.1:1, [::1]:2,PLAINTEXT://127.0.0.1:3,,:4");
        let expected = [
            ("127.0.0.1", 1),
            ("::1", 2),
            ("127.0.0.1", 3),
            ("localhost", 4),
        ];
        let expected = expected.map(|(host, port)| (host.to_owned(), port));
        assert_eq!(config.expect("valid").bootstrap, expected);
        for (list, why) in [
            (
                "",
                "No resolvable bootstrap urls given in bootstrap.servers",
            ),
            ("host", "Invalid url in bootstrap.servers: host"),
            (
                "127.0.0.1:70000",
                "Invalid port in bootstrap.servers: 127.0.0.1:70000",
            ),
        ] {
            let refused = ClientConfig::new(list).expect_err("no address");
            assert_eq!(refused.to_string(), why);
        }
    }

    #[test]
    fn an_unknown_host_is_reported_and_left_out() {
        let told = Arc::new(Mutex::new(Vec::new()));
        let sink = Arc::clone(&told);
        let notices = Notices::new(move |notice| sink.lock().expect("alone").push(notice.clone()));
        let list = ["[::1", "127.0.0.1:2"];
        let config = ClientConfig::with_notices(&list, notices).expect("one is known");
        assert_eq!(config.bootstrap, [("127.0.0.1".to_owned(), 2)]);
        let told = told.lock().expect("alone");
        let text =
            "Couldn't resolve server [::1 from bootstrap.servers as DNS resolution failed for :";
        assert_eq!(told.first().map(|notice| notice.text.as_str()), Some(text));
    }
}
