//! The clients of all brokers: their connections, merged into one row for each client.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use ottla_client::{Admin, ClientError};
pub use ottla_protocol::broker::client_report::{Connection, Flow};
use ottla_types::text::{Escaped, Quoted};

use crate::brokers::ask_all;

/// The name of a library that a client has not told the broker.
pub const UNKNOWN_LIBRARY: &str = "unknown";

/// The properties that the connections of one client share.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Identity {
    /// The principal. It is empty if the client has not logged in.
    pub user: String,
    /// The IP address.
    pub address: String,
    /// The client id.
    pub client_id: String,
    /// The name of the library, or empty.
    pub library: String,
    /// The version of the library, or empty.
    pub version: String,
    /// The listener.
    pub listener: String,
    /// Whether it is a broker, or a service of Ottla.
    pub is_internal: bool,
}

/// The sum of a client's connections.
#[derive(Clone, Debug, Default)]
pub struct Client {
    /// The properties that its connections share.
    pub identity: Identity,
    /// Its connections, each with its broker.
    pub connections: Vec<(i32, Connection)>,
    /// Its groups.
    pub groups: BTreeSet<String>,
    /// The topics that it writes.
    pub writes: BTreeMap<String, Flow>,
    /// The topics that it reads.
    pub reads: BTreeMap<String, Flow>,
    /// Whether it uses further topics, for which a broker has had no room.
    pub has_more_topics: bool,
    /// The bytes of records per second that it writes.
    pub bytes_in: u64,
    /// The bytes of records per second that it reads.
    pub bytes_out: u64,
    /// Its requests per 1,000 seconds.
    request_rate: u64,
}

/// The clients of the brokers that have answered.
#[derive(Clone, Debug, Default)]
pub struct Listing {
    /// The clients, those with the most traffic first.
    pub clients: Vec<Client>,
    /// A sentence for each broker that has not answered.
    pub unanswered: Vec<String>,
}

/// A selection of clients. The default has all but the internal ones.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// Only clients that write or read this topic, or may do so.
    pub topic: Option<String>,
    /// Only clients of this group.
    pub group: Option<String>,
    /// Only clients of this principal, with or without `User:`.
    pub user: Option<String>,
    /// Only clients with this client id.
    pub client_id: Option<String>,
    /// Only clients whose library and version contain this text, in any case.
    pub library: Option<String>,
    /// Only clients whose library has a lower version, or an unknown one.
    pub older_than: Option<Version>,
    /// Whether brokers and Ottla's services are included.
    pub has_internal: bool,
}

/// The numbers with which a version begins, without trailing zeros.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version(Vec<u64>);

impl Version {
    /// Reads a version such as `3.9`, `v1.45.2` or `2.3.0-rdkafka-2.3.0`. `None` if it begins with no number.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim().trim_start_matches('v');
        let dotted = text
            .split(|it: char| !it.is_ascii_digit() && it != '.')
            .next()?;
        let mut numbers = Vec::from_iter(dotted.split('.').map_while(|it| it.parse().ok()));
        numbers.first()?;
        while numbers.pop_if(|it| *it == 0).is_some() {}
        Some(Self(numbers))
    }
}

impl Identity {
    /// The name and the version of the library, or [`UNKNOWN_LIBRARY`].
    #[must_use]
    pub fn software(&self) -> String {
        match self.library.is_empty() {
            true => UNKNOWN_LIBRARY.to_owned(),
            false => format!("{} {}", self.library, self.version),
        }
    }

    /// The user without `User:`.
    #[must_use]
    pub fn short_user(&self) -> &str {
        match self.user.strip_prefix("User:") {
            Some(name) => name,
            None if self.user.is_empty() => "(not logged in)",
            None => &self.user,
        }
    }
}

/// Names the client in a sentence, with unprintable characters escaped.
impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (user, address) = (Escaped(self.short_user()), Escaped(&self.address));
        write!(f, "{} of {user} at {address}", Quoted(&self.client_id))
    }
}

impl Client {
    /// Its requests per second.
    #[must_use]
    pub fn requests_per_second(&self) -> f64 {
        self.request_rate as f64 / 1000.0
    }

    /// The bytes of records per second in both directions, and then the rate of requests.
    #[must_use]
    pub const fn load(&self) -> (u64, u64) {
        (
            self.bytes_in.saturating_add(self.bytes_out),
            self.request_rate,
        )
    }

    /// Whether it is known to write or read `topic`.
    #[must_use]
    pub fn uses(&self, topic: &str) -> bool {
        self.writes.contains_key(topic) || self.reads.contains_key(topic)
    }

    fn add(&mut self, broker: i32, connection: Connection) {
        self.groups.extend(connection.groups.iter().cloned());
        for topic in &connection.topics {
            for (flows, flow) in [
                (&mut self.writes, topic.written),
                (&mut self.reads, topic.read),
            ] {
                let Some(flow) = flow else { continue };
                let sum = flows
                    .entry(topic.name.clone())
                    .or_insert(Flow { bytes: 0, ..flow });
                sum.idle_ms = sum.idle_ms.min(flow.idle_ms);
                sum.bytes = sum.bytes.saturating_add(flow.bytes);
            }
        }
        self.has_more_topics |= connection.has_more_topics;
        self.bytes_in = self.bytes_in.saturating_add(connection.bytes_in);
        self.bytes_out = self.bytes_out.saturating_add(connection.bytes_out);
        self.request_rate = self.request_rate.saturating_add(connection.request_rate);
        self.connections.push((broker, connection));
    }
}

impl Filter {
    /// The clients of one topic.
    #[must_use]
    pub fn of_topic(topic: &str) -> Self {
        Self {
            topic: Some(topic.to_owned()),
            ..Self::default()
        }
    }

    /// Whether the selection has `client`.
    #[must_use]
    pub fn accepts(&self, client: &Client) -> bool {
        let own = &client.identity;
        let holds = |wanted: &Option<String>, test: &dyn Fn(&str) -> bool| {
            wanted.as_deref().is_none_or(test)
        };
        // A binding names librdkafka's version after its own, as in `2.16.2-rdkafka-2.16.0`.
        let of_library = |it: &String| it.to_lowercase().contains("rdkafka");
        let inner = own.version.split_once("rdkafka-");
        let inner = inner.filter(|_| self.library.as_ref().is_some_and(of_library));
        let version = inner.map_or(own.version.as_str(), |it| it.1);
        let is_older = |limit: &Version| Version::parse(version).is_none_or(|it| it < *limit);
        (self.has_internal || !own.is_internal)
            && holds(&self.topic, &|it| client.has_more_topics || client.uses(it))
            && holds(&self.group, &|it| client.groups.contains(it))
            && holds(&self.user, &|it| it == own.user || it == own.short_user())
            && holds(&self.client_id, &|it| it == own.client_id)
            && holds(&self.library, &|it| {
                own.software().to_lowercase().contains(&it.to_lowercase())
            })
            && self.older_than.as_ref().is_none_or(is_older)
    }
}

impl Listing {
    /// Asks all brokers.
    ///
    /// # Errors
    /// If no broker answers, the user lacks Describe on the cluster, or the brokers do not record their clients.
    pub async fn load(admin: &Admin) -> Result<Self, ClientError> {
        let answers = ask_all(admin, |broker| admin.connections_of(broker)).await?;
        Ok(Self {
            clients: merge(answers.given),
            unanswered: answers.missing,
        })
    }

    /// The applications that write or read `topic`, or may do so.
    pub fn of_topic(&self, topic: &str) -> impl Iterator<Item = &Client> {
        let filter = Filter::of_topic(topic);
        self.clients.iter().filter(move |it| filter.accepts(it))
    }

    /// A sentence that names the current clients of `topic`, if it has any.
    #[must_use]
    pub fn users_of(&self, topic: &str) -> Option<String> {
        let named = Vec::from_iter(self.of_topic(topic).map(|client| {
            let verb = match (
                client.writes.contains_key(topic),
                client.reads.contains_key(topic),
            ) {
                (true, true) => "writes and reads",
                (true, false) => "writes",
                (false, true) => "reads",
                (false, false) => "may use it",
            };
            format!("{} ({verb})", client.identity)
        }));
        let count = ottla_types::text::counted(named.len(), "connected client");
        (!named.is_empty()).then(|| {
            format!(
                "{topic} has {count}: {}.",
                ottla_types::text::abridged(named, 10)
            )
        })
    }
}

fn merge(brokers: Vec<(i32, Vec<Connection>)>) -> Vec<Client> {
    let mut clients = BTreeMap::<Identity, Client>::new();
    let peer =
        |it: &Connection| [&it.user, &it.address, &it.client_id, &it.listener].map(String::clone);
    let mut libraries = BTreeMap::<_, BTreeSet<_>>::new();
    for it in brokers
        .iter()
        .flat_map(|it| &it.1)
        .filter(|it| !it.library.is_empty())
    {
        let known = libraries.entry(peer(it)).or_default();
        known.insert((it.library.clone(), it.version.clone()));
    }
    for (broker, connections) in brokers {
        for mut it in connections {
            // Some libraries name themselves only on their first connection.
            if it.library.is_empty()
                && let Some(known) = libraries.get(&peer(&it)).filter(|it| it.len() == 1)
                && let Some(library) = known.first()
            {
                (it.library, it.version) = library.clone();
            }
            let identity = Identity {
                user: it.user.clone(),
                address: it.address.clone(),
                client_id: it.client_id.clone(),
                library: it.library.clone(),
                version: it.version.clone(),
                listener: it.listener.clone(),
                is_internal: it.is_internal,
            };
            clients.entry(identity).or_default().add(broker, it);
        }
    }
    let named = clients
        .into_iter()
        .map(|(identity, client)| Client { identity, ..client });
    let mut clients = Vec::from_iter(named);
    clients.sort_by_key(|it| Reverse(it.load()));
    clients
}

#[cfg(test)]
mod tests {
    use ottla_protocol::broker::client_report::TopicTraffic;

    use super::*;

    fn connection(client_id: &str, version: &str, topic: &str, bytes: u64) -> Connection {
        Connection {
            user: "User:ann".to_owned(),
            client_id: client_id.to_owned(),
            library: if version.is_empty() { "" } else { "Java" }.to_owned(),
            version: version.to_owned(),
            bytes_out: bytes,
            topics: vec![TopicTraffic {
                name: topic.to_owned(),
                written: None,
                read: Some(Flow {
                    idle_ms: bytes,
                    bytes,
                }),
            }],
            ..Connection::default()
        }
    }

    fn clients() -> Vec<Client> {
        let coordinator = Connection {
            groups: vec!["billing".to_owned()],
            topics: Vec::new(),
            ..connection("a", "", "", 0)
        };
        merge(vec![
            (
                1,
                vec![
                    connection("a", "3.10.0", "orders", 5),
                    connection("b", "3.9.1", "logs", 9),
                ],
            ),
            (
                2,
                vec![
                    connection("a", "3.10.0", "orders", 7),
                    connection("c\x1b", "", "orders", 1),
                    coordinator,
                ],
            ),
        ])
    }

    #[test]
    fn a_row_is_the_sum_of_its_connections() {
        let clients = clients();
        let first = &clients[0];
        assert_eq!(
            (first.connections.len(), first.bytes_out, first.groups.len()),
            (3, 12, 1)
        );
        assert_eq!(
            first.reads["orders"],
            Flow {
                idle_ms: 5,
                bytes: 12
            }
        );
        let listing = Listing {
            clients,
            unanswered: Vec::new(),
        };
        let sentence = listing.users_of("orders").unwrap();
        assert!(
            sentence.starts_with("orders has 2 connected clients: \"a\" of ann")
                && !sentence.contains('\x1b'),
            "{sentence}"
        );
        assert_eq!(listing.users_of("other"), None);
    }

    #[test]
    fn filters_select_whole_clients() {
        let selected = |change: fn(&mut Filter)| {
            let mut filter = Filter::default();
            change(&mut filter);
            let clients = clients().into_iter().filter(|it| filter.accepts(it));
            String::from_iter(clients.map(|it| it.identity.client_id[..1].to_owned()))
        };
        assert_eq!(selected(|it| it.topic = Some("orders".into())), "ac");
        assert_eq!(selected(|it| it.group = Some("billing".into())), "a");
        assert_eq!(selected(|it| it.user = Some("ann".into())), "abc");
        assert_eq!(selected(|it| it.library = Some("java 3.9".into())), "b");
        assert_eq!(selected(|it| it.library = Some("unknown".into())), "c");
        assert_eq!(selected(|it| it.older_than = Version::parse("3.10")), "bc");
    }

    #[test]
    fn versions_compare_by_their_numbers() {
        let parse = Version::parse;
        assert_eq!(parse("v2.3.0-rdkafka-9.9"), parse("2.3"));
        assert!(parse("2.10") > parse("2.9.1") && parse("0.0") < parse("0.0.1"));
        assert_eq!([parse(""), parse("dev"), parse(".1")], [None, None, None]);
    }
}
