//! Configurations without `process.roles`: the node becomes broker and controller of a cluster of its own.
//!
//! There are two kinds: a start without a configuration file, and files and variables from before KRaft.

use super::paths::is_formatted;
use crate::{
    error::ConfigError,
    node::{
        broker::BrokerConfig,
        listeners::{PROTOCOL_MAP, split_endpoint},
        values::number,
    },
    schema::{table::find, value::split_list},
    terms::{ConfigMap, Scope},
};

/// Whether a configuration is from before KRaft, when `broker.id` and `zookeeper.connect` made a node.
pub(super) fn is_before_kraft(given: &ConfigMap) -> bool {
    let has = |key: &str| given.contains_key(key);
    !has("process.roles") && !has("node.id") && (has("broker.id") || has("zookeeper.connect"))
}

/// Refuses to create a cluster of one node from the file of a broker that had peers. A node with data still starts.
pub(super) fn check_single_node(config: &BrokerConfig) -> Result<(), ConfigError> {
    let keys = [
        "default.replication.factor",
        "offsets.topic.replication.factor",
        "min.insync.replicas",
    ];
    match keys
        .into_iter()
        .find(|key| config.sets(key) && config.value(key).and_then(number) > Some(1))
    {
        Some(key) if !config.logs.dirs.iter().any(|dir| is_formatted(dir)) => {
            Err(ConfigError::ZooKeeperCluster { key })
        }
        _ => Ok(()),
    }
}

/// Adds the keys that `given` lacks. Without listeners in it, the node listens on port 9092 of `host`; an
/// empty host means every interface.
pub(super) fn complete(given: &mut ConfigMap, host: &str) {
    translate_addresses(given, host);
    if !given.contains_key("node.id") {
        let id = given.entry("broker.id".to_owned()).or_default();
        // ZooKeeper assigned the ids. A node of its own cluster gets the first one.
        if matches!(id.trim(), "" | "-1") {
            "1".clone_into(id);
        }
    }
    default(given, "process.roles", "broker,controller");
    default(given, "controller.listener.names", "CONTROLLER");
    if given["process.roles"].contains("controller") {
        add_controller_listener(given);
    }
    default(
        given,
        "controller.quorum.bootstrap.servers",
        "localhost:9093",
    );
    name_inter_broker_listener(given);
}

fn default(given: &mut ConfigMap, key: &str, value: &str) {
    if !given.contains_key(key) {
        given.insert(key.to_owned(), value.to_owned());
    }
}

/// Turns `host.name`, `port` and their advertised siblings into `listeners` and `advertised.listeners`,
/// which replaced them.
fn translate_addresses(given: &mut ConfigMap, default_host: &str) {
    let mut take = |key: &str| {
        given
            .remove(key)
            .map(|value| value.trim().to_owned())
            .filter(|value| !value.is_empty())
    };
    let (host, port) = (take("host.name"), take("port"));
    let advertised = (take("advertised.host.name"), take("advertised.port"));
    let host = match (host, &advertised) {
        (Some(host), _) => host,
        (None, (None, None)) => default_host.to_owned(),
        // An advertised address is for clients on other machines, so that loopback would not do.
        (None, _) => String::new(),
    };
    let port = port.unwrap_or_else(|| "9092".to_owned());
    default(given, "listeners", &format!("PLAINTEXT://{host}:{port}"));
    if advertised != (None, None) {
        let host = advertised.0.unwrap_or(host);
        let port = advertised.1.unwrap_or(port);
        default(
            given,
            "advertised.listeners",
            &format!("PLAINTEXT://{host}:{port}"),
        );
    }
    if !given.contains_key("advertised.listeners")
        && let Some(listeners) = given.get_mut("listeners")
    {
        // 0.0.0.0 cannot be advertised. An empty host means every interface as well, and can.
        *listeners = listeners.replace("://0.0.0.0:", "://:");
    }
}

/// Adds a listener for controller traffic if `listeners` has none, and tells the node its address.
fn add_controller_listener(given: &mut ConfigMap) {
    let listeners = given["listeners"].clone();
    let items = split_list(&listeners);
    let endpoints: Option<Vec<_>> = items.iter().map(|item| split_endpoint(item)).collect();
    // Listeners that cannot be parsed are refused by the later checks.
    let Some(endpoints) = endpoints.filter(|endpoints| !endpoints.is_empty()) else {
        return;
    };
    let names = split_list(&given["controller.listener.names"]);
    let is_controller = |name: &str| names.iter().any(|one| one.eq_ignore_ascii_case(name));
    let (name, port) = match endpoints.iter().find(|(name, ..)| is_controller(name)) {
        Some((name, _, port)) => (*name, *port),
        None => {
            let name = names.first().map_or("CONTROLLER", String::as_str);
            let port = controller_port(&endpoints);
            let listeners = format!("{listeners},{name}://127.0.0.1:{port}");
            given.insert("listeners".to_owned(), listeners);
            (name, port)
        }
    };
    choose_protocol(given, name, &endpoints);
    let server = format!("localhost:{port}");
    default(given, "controller.quorum.bootstrap.servers", &server);
}

/// The port of the controller listener: 9093 if the node listens on 9092, as in Apache Kafka's sample file;
/// otherwise 0, a port that the system chooses, since several nodes may run on this machine.
fn controller_port(endpoints: &[(&str, &str, u16)]) -> u16 {
    let has = |port: u16| endpoints.iter().any(|(.., taken)| *taken == port);
    if has(9092) && !has(9093) { 9093 } else { 0 }
}

/// Gives the controller listener a protocol, unless the configuration has one for it. Beside a listener with TLS or SASL,
/// it admits nobody. Several controllers must reach each other, so a secured one gets no protocol, which is refused later.
fn choose_protocol(given: &mut ConfigMap, controller: &str, endpoints: &[(&str, &str, u16)]) {
    let is_plain = |name: &str| name == controller || name.eq_ignore_ascii_case("PLAINTEXT");
    let map = match given.get(PROTOCOL_MAP) {
        Some(map) => map.clone(),
        None if endpoints.iter().all(|(name, ..)| is_plain(name)) => return,
        None => find(Scope::Broker, PROTOCOL_MAP)
            .and_then(|key| key.default_value().to_text())
            .unwrap_or_default(),
    };
    let entries = split_list(&map);
    let protocol_of = |listener: &str| {
        let mut entries = entries.iter().filter_map(|it| it.split_once(':'));
        let entry = entries.find(|(name, _)| name.trim().eq_ignore_ascii_case(listener));
        entry.map(|(_, protocol)| protocol.trim())
    };
    if protocol_of(controller).is_some() {
        return;
    }
    let mut protocols = endpoints.iter().filter_map(|(name, ..)| protocol_of(name));
    let mut protocol = "PLAINTEXT";
    if protocols.any(|it| !it.eq_ignore_ascii_case("PLAINTEXT")) {
        let lists = [
            "controller.quorum.voters",
            "controller.quorum.bootstrap.servers",
        ];
        if lists
            .iter()
            .filter_map(|key| given.get(*key))
            .any(|it| split_list(it).len() > 1)
        {
            return;
        }
        protocol = "SASL_PLAINTEXT";
        admit_nobody(given, controller);
    }
    given.insert(
        PROTOCOL_MAP.to_owned(),
        format!("{map},{controller}:{protocol}"),
    );
}

/// Gives a SASL listener the mechanism PLAIN without any user. A node needs no connection to its own controller, so its
/// login there only has to be well-formed.
fn admit_nobody(given: &mut ConfigMap, controller: &str) {
    let prefix = format!("listener.name.{}", controller.to_lowercase());
    let entry = "org.apache.kafka.common.security.plain.PlainLoginModule required username=nobody password=unused;";
    for (key, value) in [
        (format!("{prefix}.sasl.enabled.mechanisms"), "PLAIN"),
        (format!("{prefix}.plain.sasl.jaas.config"), entry),
        ("sasl.mechanism.controller.protocol".to_owned(), "PLAIN"),
    ] {
        given.insert(key, value.to_owned());
    }
}

/// Makes the first listener that is not for controllers the one that brokers use among themselves.
fn name_inter_broker_listener(given: &mut ConfigMap) {
    if given.contains_key("security.inter.broker.protocol") {
        return;
    }
    let controllers = split_list(&given["controller.listener.names"]);
    let advertised = given.get("advertised.listeners");
    let listeners = split_list(advertised.unwrap_or_else(|| &given["listeners"]));
    let names = listeners.iter().filter_map(|item| split_endpoint(item));
    let mut names = names.map(|(name, ..)| name);
    let is_controller = |name: &str| controllers.iter().any(|one| one.eq_ignore_ascii_case(name));
    if let Some(name) = names.find(|name| !is_controller(name)) {
        default(given, "inter.broker.listener.name", name);
    }
}
