//! The entities that a command line of `kafka-configs` names.

use std::net::ToSocketAddrs as _;

use ottla_client::{ConfigResource, admin::quotas};

use crate::{args::options::Parsed, java::exception::Exception};

/// A value of `--entity-type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EntityType {
    Topics,
    Clients,
    Users,
    Brokers,
    Ips,
    ClientMetrics,
    Groups,
    BrokerLoggers,
}

use EntityType::{BrokerLoggers, Brokers, ClientMetrics, Clients, Groups, Ips, Topics, Users};

/// The types in the order of the message that lists them.
const ALL: [EntityType; 8] = [
    Topics,
    Clients,
    Users,
    Brokers,
    Ips,
    ClientMetrics,
    Groups,
    BrokerLoggers,
];

/// Options that stand for a type and a name, in the order in which they count.
const NAME_OPTIONS: [(&str, EntityType); 8] = [
    ("topic", Topics),
    ("client", Clients),
    ("user", Users),
    ("broker", Brokers),
    ("broker-logger", BrokerLoggers),
    ("ip", Ips),
    ("client-metrics", ClientMetrics),
    ("group", Groups),
];

/// Options that stand for a type and its default entity.
const DEFAULT_OPTIONS: [(&str, EntityType); 4] = [
    ("client-defaults", Clients),
    ("user-defaults", Users),
    ("broker-defaults", Brokers),
    ("ip-defaults", Ips),
];

impl EntityType {
    pub(super) const fn plural(self) -> &'static str {
        match self {
            Topics => "topics",
            Clients => "clients",
            Users => "users",
            Brokers => "brokers",
            Ips => "ips",
            ClientMetrics => "client-metrics",
            Groups => "groups",
            BrokerLoggers => "broker-loggers",
        }
    }

    pub(super) fn singular(self) -> &'static str {
        self.plural().trim_end_matches('s')
    }

    /// The kind of [`ConfigResource`]; `None` for the types that have quotas instead.
    pub(super) const fn resource_kind(self) -> Option<i8> {
        match self {
            Topics => Some(ConfigResource::TOPIC),
            Brokers => Some(ConfigResource::BROKER),
            BrokerLoggers => Some(ConfigResource::BROKER_LOGGER),
            ClientMetrics => Some(ConfigResource::CLIENT_METRICS),
            Groups => Some(ConfigResource::GROUP),
            Clients | Users | Ips => None,
        }
    }

    pub(super) const fn quota_type(self) -> Option<quotas::EntityType> {
        match self {
            Clients => Some(quotas::EntityType::ClientId),
            Users => Some(quotas::EntityType::User),
            Ips => Some(quotas::EntityType::Ip),
            _ => None,
        }
    }

    const fn has_default(self) -> bool {
        matches!(self, Clients | Users | Brokers | Ips)
    }
}

/// One entity type, or users and clients together, with their names. The n-th name belongs to the n-th type.
#[derive(Debug)]
pub(super) struct Entities {
    /// Never empty.
    pub(super) types: Vec<EntityType>,
    /// An empty name stands for the default entity.
    pub(super) names: Vec<String>,
}

fn refuse<T>(message: impl Into<String>) -> Result<T, Exception> {
    Err(Exception::illegal_argument(message))
}

impl Entities {
    pub(super) fn of(parsed: &Parsed) -> Result<Self, Exception> {
        let types = types(parsed)?;
        let mut names: Vec<String> = Vec::new();
        for (option, value) in parsed.in_order() {
            if matches!(option, "entity-name" | "entity-default") {
                names.push(value.unwrap_or_default().to_owned());
            }
        }
        let mut shorthands = NAME_OPTIONS.iter().chain(&DEFAULT_OPTIONS);
        let is_generic = !names.is_empty() || parsed.has("entity-type");
        if is_generic && shorthands.any(|(option, _)| parsed.has(option)) {
            return refuse(
                "--entity-{type,name,default} should not be used in conjunction with specific entity flags",
            );
        }
        for (option, _) in NAME_OPTIONS {
            names.extend(parsed.value(option)?.map(str::to_owned));
        }
        let defaults = DEFAULT_OPTIONS.iter().filter(|it| parsed.has(it.0));
        names.extend(defaults.map(|_| String::new()));
        if parsed.has("bootstrap-server") && parsed.has("bootstrap-controller") {
            return refuse(
                "Only one of --bootstrap-server or --bootstrap-controller can be specified",
            );
        }
        let entities = Self { types, names };
        entities.check_names(parsed)?;
        Ok(entities)
    }

    /// Refuses names that Kafka's script ignores, or reads as the default entity.
    pub(super) fn check_unambiguous(&self, parsed: &Parsed) -> Result<(), Exception> {
        let mut options = NAME_OPTIONS.iter().map(|it| it.0).chain(["entity-name"]);
        if let Some(option) = options.find(|it| parsed.values(it).contains(&"")) {
            return refuse(format!(
                "--{option} is empty. Give a name, or select the default with --entity-type and --entity-default."
            ));
        }
        if self.names.len() > self.types.len() {
            return refuse(
                "There are more entity names than entity types. Give one name for each type.",
            );
        }
        Ok(())
    }

    /// The name of the user, unless the command is about all users or their default.
    pub(super) fn user(&self) -> Option<&str> {
        let name = self
            .names
            .get(self.types.iter().position(|it| *it == Users)?)?;
        (!name.is_empty()).then_some(name)
    }

    pub(super) fn first_type(&self) -> EntityType {
        self.types[0]
    }

    /// The first name, if each type has one.
    pub(super) fn first_name(&self) -> Result<&str, Exception> {
        match self.names.first() {
            Some(name) if self.names.len() == self.types.len() => Ok(name),
            _ => refuse("An entity name must be specified for every entity type"),
        }
    }

    fn check_names(&self, parsed: &Parsed) -> Result<(), Exception> {
        let entity_type = self.first_type();
        let plural = entity_type.plural();
        let name = self.names.iter().find(|name| !name.is_empty());
        if let (Brokers | BrokerLoggers | Ips, Some(name)) = (entity_type, name) {
            // These types take one name.
            parsed.value("entity-name")?;
            let (is_valid, expected) = match entity_type {
                Ips => (
                    (&**name, 0).to_socket_addrs().is_ok(),
                    "IP or resolvable host",
                ),
                _ => (name.parse::<i32>().is_ok(), "integer broker id"),
            };
            if !is_valid {
                return refuse(format!(
                    "The entity name for {plural} must be a valid {expected}, but it is: {name}"
                ));
            }
        }
        match (parsed.has("alter"), entity_type.has_default()) {
            (false, false) if parsed.has("entity-default") => refuse(format!(
                "--entity-default must not be specified with --describe of {plural}"
            )),
            (false, _) if entity_type == BrokerLoggers && name.is_none() => refuse(format!(
                "An entity name must be specified with --describe of {plural}"
            )),
            (true, true) if self.names.is_empty() => refuse(
                "An entity-name or default entity must be specified with --alter of users, clients, brokers or ips",
            ),
            (true, false) if name.is_none() => refuse(format!(
                "An entity name must be specified with --alter of {plural}"
            )),
            _ => Ok(()),
        }
    }
}

fn types(parsed: &Parsed) -> Result<Vec<EntityType>, Exception> {
    let mut given = parsed.values("entity-type");
    let shorthands = NAME_OPTIONS.iter().chain(&DEFAULT_OPTIONS);
    given.extend(
        shorthands
            .filter(|it| parsed.has(it.0))
            .map(|it| it.1.plural()),
    );
    let repeated: Vec<&str> = (0..given.len())
        .filter(|at| given[..*at].contains(&given[*at]))
        .map(|at| given[at])
        .collect();
    if !repeated.is_empty() {
        return refuse(format!(
            "Duplicate entity type(s) specified: {}",
            repeated.join(",")
        ));
    }
    if !parsed.has("bootstrap-server") && !parsed.has("bootstrap-controller") {
        return refuse("Either --bootstrap-server or --bootstrap-controller must be specified.");
    }
    let mut types = Vec::new();
    for name in given {
        let Some(known) = ALL.into_iter().find(|it| it.plural() == name) else {
            let all = ALL.map(EntityType::plural).join(", ");
            return refuse(format!(
                "Invalid entity type {name}, the entity type must be one of {all} with a --bootstrap-server or --bootstrap-controller argument"
            ));
        };
        types.push(known);
    }
    match types[..] {
        [] => refuse("At least one entity type must be specified"),
        [_] | [Users, Clients] | [Clients, Users] => Ok(types),
        _ => refuse("Only 'users' and 'clients' entity types may be specified together"),
    }
}
