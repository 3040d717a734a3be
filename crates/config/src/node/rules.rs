//! Conditions on several keys of a node together.

use super::{broker::BrokerConfig, directories::is_same_dir, listeners::Endpoint, values::Values};
use crate::{
    error::{ConfigError, ListenerError, Requirement},
    terms::RACK_AWARE_SELECTOR,
};

/// Each cleaner thread needs more than this share of `log.cleaner.dedupe.buffer.size`.
const DEDUPE_BYTES_PER_THREAD: i64 = 1_048_576;

/// A key and its bounds.
macro_rules! bounded {
    ($group:literal, $name:literal) => {
        [
            concat!($group, ".", $name),
            concat!($group, ".min.", $name),
            concat!($group, ".max.", $name),
        ]
    };
}

/// Checks the conditions on several keys, in Apache Kafka's order.
pub(crate) fn check(config: &BrokerConfig) -> Result<(), ConfigError> {
    broken(config, true).next().map_or(Ok(()), Err)
}

/// Checks only the conditions that a single value breaks, whatever the other settings are.
pub(crate) fn check_single_values(config: &BrokerConfig) -> Result<(), ConfigError> {
    let is_of_one_value = |error: &ConfigError| {
        matches!(
            error,
            ConfigError::NotAPair { .. }
                | ConfigError::NotACount { .. }
                | ConfigError::Requirement(
                    Requirement::SegmentAge
                        | Requirement::SegmentJitter
                        | Requirement::Retention
                        | Requirement::CordonedAllAndSome
                )
        )
    };
    config.check_scrub_interval()?;
    let logs = &config.logs;
    require(
        logs.cleaner_threads > 0 && logs.cleaner_dedupe_buffer_bytes > DEDUPE_BYTES_PER_THREAD,
        Requirement::DedupeBuffer,
    )?;
    let first = broken(config, false).find(is_of_one_value);
    first.map_or(Ok(()), Err)
}

/// The errors of all independent conditions. Those on the quorum and the listeners count only `with_listeners`.
pub(crate) fn broken(
    config: &BrokerConfig,
    with_listeners: bool,
) -> impl Iterator<Item = ConfigError> {
    let mut outcomes = logs(config);
    outcomes.extend(replication(config));
    if with_listeners {
        outcomes.extend([quorum(config), listeners(config)]);
    }
    outcomes.push(config.check_authorizer());
    outcomes.extend(network(config));
    outcomes.push(config.check_listener_limits());
    outcomes.extend(groups(config.values()));
    outcomes.extend(config.check_tiering());
    outcomes.push(config.check_scrub_interval());
    outcomes.into_iter().filter_map(Result::err)
}

type Outcomes = Vec<Result<(), ConfigError>>;

fn require(holds: bool, requirement: Requirement) -> Result<(), ConfigError> {
    if holds {
        Ok(())
    } else {
        Err(requirement.into())
    }
}

fn logs(config: &BrokerConfig) -> Outcomes {
    let values = config.values();
    let at_least = |synonyms: &[&str], low: i64| values.millis(synonyms).is_none_or(|ms| ms >= low);
    let retention = values.millis(&[
        "log.retention.ms",
        "log.retention.minutes",
        "log.retention.hours",
    ]);
    let logs = &config.logs;
    let threads = i64::from(logs.cleaner_threads);
    let per_thread = logs.cleaner_dedupe_buffer_bytes.checked_div(threads);
    let is_all = logs.cordoned_dirs.iter().any(|dir| dir == "*");
    let is_missing =
        |dir: &&String| *dir != "*" && !logs.dirs.iter().any(|it| is_same_dir(it, dir));
    let missing: Vec<&str> = logs
        .cordoned_dirs
        .iter()
        .filter(is_missing)
        .map(String::as_str)
        .collect();
    let missing = missing.join(", ");
    vec![
        require(
            at_least(&["log.roll.ms", "log.roll.hours"], 1),
            Requirement::SegmentAge,
        ),
        require(
            at_least(&["log.roll.jitter.ms", "log.roll.jitter.hours"], 0),
            Requirement::SegmentJitter,
        ),
        require(retention != Some(0), Requirement::Retention),
        require(
            per_thread.is_some_and(|bytes| bytes > DEDUPE_BYTES_PER_THREAD),
            Requirement::DedupeBuffer,
        ),
        require(
            !is_all || logs.cordoned_dirs.len() == 1,
            Requirement::CordonedAllAndSome,
        ),
        // A controller has no replicas, and may share the rest of its file with a broker.
        require(
            missing.is_empty() || !config.identity.roles.broker,
            Requirement::CordonedUnknown { missing },
        ),
    ]
}

fn replication(config: &BrokerConfig) -> Outcomes {
    let replication = &config.replication;
    let wait = replication.fetch_wait_max_ms;
    let share: i32 = config
        .values()
        .get("share.coordinator.state.topic.compression.codec");
    let codecs = [config.offsets.topic_compression_codec, share];
    let unknown = codecs.into_iter().find(|id| !(0..=4).contains(id));
    vec![
        require(
            wait <= replication.socket_timeout_ms,
            Requirement::FetchWaitOverSocketTimeout,
        ),
        require(
            i64::from(wait) <= replication.lag_time_max_ms,
            Requirement::FetchWaitOverLagTime,
        ),
        unknown.map_or(Ok(()), |id| Err(ConfigError::UnknownCodec { id })),
        selector(config),
    ]
}

/// Only brokers choose the replica that consumers read from; a controller never looks at the class.
fn selector(config: &BrokerConfig) -> Result<(), ConfigError> {
    let class: Option<String> = config.values().get("replica.selector.class");
    match class {
        Some(class) if config.identity.roles.broker && class != RACK_AWARE_SELECTOR => {
            Err(ConfigError::UnknownSelector { class })
        }
        _ => Ok(()),
    }
}

fn quorum(config: &BrokerConfig) -> Result<(), ConfigError> {
    let (quorum, roles) = (&config.quorum, config.identity.roles);
    if quorum.voters.is_empty() && quorum.bootstrap_servers.is_empty() {
        return Err(ConfigError::NoQuorum);
    }
    let id = config.identity.node_id;
    let is_voter = quorum.voters.iter().any(|voter| voter.id == id);
    let voters = || {
        let ids: Vec<String> = quorum
            .voters
            .iter()
            .map(|voter| voter.id.to_string())
            .collect();
        ids.join(", ")
    };
    if roles.controller {
        let fits = is_voter || quorum.voters.is_empty();
        return require(
            fits,
            Requirement::ControllerIsNotVoter {
                id: id.0,
                voters: voters(),
            },
        );
    }
    require(
        !is_voter,
        Requirement::BrokerIsVoter {
            id: id.0,
            voters: voters(),
        },
    )?;
    require(!quorum.auto_join, Requirement::BrokerJoins)
}

fn listeners(config: &BrokerConfig) -> Result<(), ConfigError> {
    let (listeners, roles) = (&config.listeners, config.identity.roles);
    let early: Option<Vec<String>> = config.values().get("early.start.listeners");
    let has = |name: &str| {
        listeners
            .listeners
            .iter()
            .any(|endpoint| endpoint.listener == name)
    };
    for name in early.unwrap_or_default() {
        let upper = name.to_uppercase();
        if !has(&upper) && !listeners.is_controller(&upper) {
            return Err(ListenerError::UnknownEarly { name }.into());
        }
    }
    if roles.controller {
        controller_listeners(config)?;
    } else {
        let has_controller = listeners.controller_listeners().next().is_some();
        require(!has_controller, Requirement::BrokerHasControllerListener)?;
        let first = listeners.controller_names.first();
        if let Some(name) = first.filter(|name| listeners.protocol_of(name).is_none()) {
            return Err(ListenerError::NoControllerProtocol { name: name.clone() }.into());
        }
    }
    if roles.broker {
        advertised(config)
    } else {
        Ok(())
    }
}

fn controller_listeners(config: &BrokerConfig) -> Result<(), ConfigError> {
    let listeners = &config.listeners;
    if !config.identity.roles.broker {
        let has_other = listeners.broker_listeners().next().is_some();
        require(!has_other, Requirement::ControllerHasOtherListener)?;
        let name: Option<String> = config.values().get("inter.broker.listener.name");
        let is_controller = name.is_some_and(|name| listeners.is_controller(&name));
        require(!is_controller, Requirement::InterBrokerIsController)?;
    }
    let found = listeners.controller_listeners().count();
    require(found > 0, Requirement::NoControllerListener)?;
    let all_found = found == listeners.controller_names.len();
    require(all_found, Requirement::MissingControllerListener)
}

fn advertised(config: &BrokerConfig) -> Result<(), ConfigError> {
    let listeners = &config.listeners;
    let advertised: Vec<&Endpoint> = listeners.effective_advertised().collect();
    require(!advertised.is_empty(), Requirement::NothingAdvertised)?;
    let options: Vec<&Endpoint> = listeners.listeners.iter().collect();
    let is_listener = |name: &str| options.iter().any(|endpoint| endpoint.listener == name);
    require(
        advertised
            .iter()
            .any(|endpoint| endpoint.listener == listeners.inter_broker),
        Requirement::InterBrokerNotAdvertised {
            options: names(&advertised),
        },
    )?;
    require(
        advertised
            .iter()
            .all(|endpoint| is_listener(&endpoint.listener)),
        Requirement::AdvertisedUnknown {
            found: names(&advertised),
            options: names(&options),
        },
    )?;
    let is_wildcard = |endpoint: &&Endpoint| endpoint.host.as_deref() == Some("0.0.0.0");
    require(
        !advertised.iter().any(is_wildcard),
        Requirement::AdvertisedWildcard,
    )?;
    let protocol = listeners.protocol_of(&listeners.inter_broker);
    if protocol.is_some_and(super::listeners::SecurityProtocol::uses_sasl) {
        let mechanism: String = config.values().get("sasl.mechanism.inter.broker.protocol");
        let enabled: Vec<String> = config.values().get("sasl.enabled.mechanisms");
        require(
            enabled.contains(&mechanism),
            Requirement::InterBrokerMechanism,
        )?;
    }
    Ok(())
}

fn names(endpoints: &[&Endpoint]) -> String {
    let names: Vec<&str> = endpoints
        .iter()
        .map(|endpoint| endpoint.listener.as_str())
        .collect();
    names.join(",")
}

fn network(config: &BrokerConfig) -> Outcomes {
    let network = &config.network;
    let queued = network.queued_max_request_bytes;
    let fits = queued <= 0 || queued >= i64::from(network.request_max_bytes);
    let (delay, idle) = (
        network.failed_authentication_delay_ms,
        network.connections_max_idle_ms,
    );
    let is_told = idle < 0 || i64::from(delay) < idle;
    vec![
        require(fits, Requirement::QueuedBytes),
        connections_per_ip(config),
        require(is_told, Requirement::AuthenticationDelay { delay, idle }),
    ]
}

fn connections_per_ip(config: &BrokerConfig) -> Result<(), ConfigError> {
    let text: String = config.values().get(PER_IP_OVERRIDES);
    for entry in text
        .split(',')
        .map(str::trim)
        .filter(|entry| !entry.is_empty())
    {
        let Some((_, count)) = entry.rsplit_once(':') else {
            let entry = entry.to_owned();
            return Err(ConfigError::NotAPair {
                key: PER_IP_OVERRIDES,
                entry,
            });
        };
        if count.trim().parse::<i32>().is_err() {
            return Err(ConfigError::NotACount {
                value: count.to_owned(),
            });
        }
    }
    let some_may = config.network.max_connections_per_ip != 0 || !text.is_empty();
    require(some_may, Requirement::NoConnections)
}

fn groups(values: &Values) -> Outcomes {
    let protocols: Vec<String> = values.get("group.coordinator.rebalance.protocols");
    let has_classic = protocols.iter().any(|protocol| protocol == "classic");
    let mut outcomes = vec![
        has_classic
            .then_some(())
            .ok_or(ConfigError::NoClassicProtocol),
        assignors(values, "group.consumer.assignors", &["uniform", "range"]).map(drop),
        assignors(values, "group.streams.assignors", &["sticky"]).map(drop),
        assignors(values, "group.share.assignors", &["simple"]).and_then(|count| match count {
            1 => Ok(()),
            count => Err(ConfigError::ShareAssignors { count }),
        }),
    ];
    let read = |key: &&'static str| values.get::<i32>(key);
    for (is_limit, [value, low, high]) in BOUNDED {
        let at_least = |larger: &'static str, smaller: &'static str| {
            let is_less = read(&larger) < read(&smaller);
            is_less.then_some(ConfigError::NotLarger {
                larger,
                smaller,
                or_equal: true,
            })
        };
        let over = || match is_limit {
            true => at_least(high, value),
            false => (read(value) > read(high)).then_some(ConfigError::NotSmaller {
                smaller: value,
                larger: high,
                or_equal: true,
            }),
        };
        let broken = at_least(high, low)
            .or_else(|| at_least(value, low))
            .or_else(over);
        outcomes.extend(broken.map(Err));
    }
    for [smaller, larger] in HEARTBEATS {
        if read(smaller) >= read(larger) {
            outcomes.push(Err(ConfigError::NotSmaller {
                smaller,
                larger,
                or_equal: false,
            }));
        }
    }
    for [smaller, larger] in [
        [
            "group.streams.num.standby.replicas",
            "group.streams.max.standby.replicas",
        ],
        [
            "group.streams.num.warmup.replicas",
            "group.streams.max.warmup.replicas",
        ],
        [
            "group.streams.min.task.offset.interval.ms",
            "group.streams.task.offset.interval.ms",
        ],
    ] {
        if read(&smaller) > read(&larger) {
            outcomes.push(Err(ConfigError::NotSmaller {
                smaller,
                larger,
                or_equal: true,
            }));
        }
    }
    outcomes
}

/// How many assignors there are; all must be built in, under their name or their class.
fn assignors(values: &Values, key: &str, names: &[&str]) -> Result<usize, ConfigError> {
    let assignors: Vec<String> = values.get(key);
    let is_known = |class: &String| {
        let name = match class.strip_prefix("org.apache.kafka.coordinator.group.assignor.") {
            Some("UniformAssignor") => "uniform",
            Some("RangeAssignor") => "range",
            Some("SimpleAssignor") => "simple",
            _ if class
                == "org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor" =>
            {
                "sticky"
            }
            _ => class,
        };
        names.contains(&name)
    };
    match assignors.iter().find(|class| !is_known(class)) {
        Some(class) => Err(ConfigError::UnknownAssignor {
            class: class.clone(),
        }),
        None => Ok(assignors.len()),
    }
}

const PER_IP_OVERRIDES: &str = "max.connections.per.ip.overrides";

/// Keys of groups with their bounds, and whether Apache Kafka words the upper one as a limit of the key.
const BOUNDED: &[(bool, [&str; 3])] = &[
    (false, bounded!("group.consumer", "session.timeout.ms")),
    (false, bounded!("group.consumer", "heartbeat.interval.ms")),
    (false, bounded!("group.consumer", "assignment.interval.ms")),
    (false, bounded!("group.share", "session.timeout.ms")),
    (false, bounded!("group.share", "heartbeat.interval.ms")),
    (false, bounded!("group.share", "assignment.interval.ms")),
    (true, bounded!("group.share", "record.lock.duration.ms")),
    (true, bounded!("group.share", "delivery.count.limit")),
    (true, bounded!("group.share", "partition.max.record.locks")),
    (false, bounded!("group.streams", "session.timeout.ms")),
    (false, bounded!("group.streams", "heartbeat.interval.ms")),
    (false, bounded!("group.streams", "assignment.interval.ms")),
];

/// Heartbeats, and the session timeouts within which they must come.
const HEARTBEATS: &[[&str; 2]] = &[
    [
        "group.consumer.heartbeat.interval.ms",
        "group.consumer.session.timeout.ms",
    ],
    [
        "group.share.heartbeat.interval.ms",
        "group.share.session.timeout.ms",
    ],
    [
        "group.streams.heartbeat.interval.ms",
        "group.streams.session.timeout.ms",
    ],
];
