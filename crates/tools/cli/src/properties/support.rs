//! Warnings and errors for the Kafka client properties that the tools do not implement.

use std::fmt;

use ottla_client::sasl;
use ottla_config::Properties;

use super::{given, keys::Owner};
use crate::{
    io::Sink,
    java::exception::Exception,
    print::log::{Level, log},
};

/// The kind of client that a tool uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Client {
    Producer,
    Consumer,
    ShareConsumer,
    Admin,
}

impl Client {
    /// The keys that this client reads, apart from those that all clients read.
    const fn own_keys(self) -> &'static [&'static str] {
        match self {
            Self::Producer => &[
                "acks",
                "batch.size",
                "buffer.memory",
                "compression.gzip.level",
                "compression.lz4.level",
                "compression.type",
                "compression.zstd.level",
                "delivery.timeout.ms",
                "enable.idempotence",
                "linger.ms",
                "max.block.ms",
                "max.in.flight.requests.per.connection",
                "max.request.size",
                "metadata.max.age.ms",
                "partitioner.ignore.keys",
                "retries",
            ],
            Self::Consumer => &[
                "allow.auto.create.topics",
                "auto.commit.interval.ms",
                "auto.offset.reset",
                "check.crcs",
                "client.rack",
                "default.api.timeout.ms",
                "enable.auto.commit",
                "exclude.internal.topics",
                "fetch.max.bytes",
                "fetch.max.wait.ms",
                "fetch.min.bytes",
                "group.id",
                "group.instance.id",
                "group.protocol",
                "group.remote.assignor",
                "heartbeat.interval.ms",
                "isolation.level",
                "max.partition.fetch.bytes",
                "max.poll.interval.ms",
                "metadata.max.age.ms",
                "partition.assignment.strategy",
                "session.timeout.ms",
            ],
            Self::ShareConsumer => &[
                "allow.auto.create.topics",
                "check.crcs",
                "client.rack",
                "default.api.timeout.ms",
                "fetch.max.bytes",
                "fetch.max.wait.ms",
                "fetch.min.bytes",
                "group.id",
                "max.poll.interval.ms",
                "max.poll.records",
                "metadata.max.age.ms",
                "share.acknowledgement.mode",
                "share.acquire.mode",
            ],
            Self::Admin => &["default.api.timeout.ms"],
        }
    }
}

/// Keys that are not implemented, for one reason.
struct Rule {
    /// Names, or prefixes followed by `*`.
    keys: &'static [&'static str],
    /// The client that the rule applies to; `None` for all.
    client: Option<Client>,
    /// Whether it is unsafe to continue without the property.
    is_error: bool,
    /// The value that describes what the tools do anyway.
    except: Option<&'static str>,
    reason: &'static str,
}

impl Rule {
    fn has(&self, key: &str) -> bool {
        self.keys.iter().any(|name| {
            name.strip_suffix('*')
                .map_or(*name == key, |prefix| key.starts_with(prefix))
        })
    }
}

const BUFFER_SIZES: &str = "the operating system sizes the socket buffers";

/// The first matching rule applies.
const RULES: &[Rule] = &[
    Rule {
        keys: &["transactional.id"],
        client: Some(Client::Producer),
        is_error: true,
        except: None,
        reason: "the tool does not write transactions",
    },
    Rule {
        keys: &["partitioner.class"],
        client: Some(Client::Producer),
        is_error: true,
        except: Some(""),
        reason: "Java classes cannot be loaded, so records would go to other partitions",
    },
    Rule {
        keys: &["interceptor.classes"],
        client: Some(Client::Producer),
        is_error: true,
        except: Some(""),
        reason: "Java classes cannot be loaded, so records would be written without their changes",
    },
    Rule {
        keys: &["bootstrap.controllers"],
        client: Some(Client::Admin),
        is_error: true,
        except: Some(""),
        reason: "the tool connects to the brokers of --bootstrap-server",
    },
    Rule {
        keys: &["interceptor.classes", "security.providers"],
        client: None,
        is_error: false,
        except: Some(""),
        reason: "Java classes cannot be loaded",
    },
    Rule {
        keys: &["enable.metrics.push", "metric.reporters", "metrics.*"],
        client: None,
        is_error: false,
        except: None,
        reason: "the tools collect no metrics",
    },
    Rule {
        keys: &["send.buffer.bytes", "receive.buffer.bytes"],
        client: None,
        is_error: false,
        except: Some("-1"),
        reason: BUFFER_SIZES,
    },
    Rule {
        keys: &["client.dns.lookup"],
        client: None,
        is_error: false,
        except: Some("use_all_dns_ips"),
        reason: "all addresses of a host are always tried",
    },
    Rule {
        keys: &["connections.max.idle.ms"],
        client: None,
        is_error: false,
        except: Some("-1"),
        reason: "idle connections stay open until the broker closes them",
    },
    Rule {
        keys: &["socket.connection.setup.*"],
        client: None,
        is_error: false,
        except: None,
        reason: "request.timeout.ms limits the time to connect",
    },
    Rule {
        keys: &["retry.backoff.max.ms"],
        client: None,
        is_error: false,
        except: None,
        reason: "the delay between retries is retry.backoff.ms, which only a producer doubles, up to 1 s",
    },
    Rule {
        keys: &["metadata.recovery.*"],
        client: None,
        is_error: false,
        except: Some("rebootstrap"),
        reason: "the bootstrap servers are always tried when no known broker responds",
    },
    Rule {
        keys: &["metadata.cluster.check.enable"],
        client: None,
        is_error: false,
        except: Some("false"),
        reason: "the tool does not tell a broker which cluster and node it expects",
    },
    Rule {
        keys: &["bootstrap.resolve.timeout.ms"],
        client: None,
        is_error: false,
        except: Some("0"),
        reason: "the bootstrap servers must be resolvable when the tool starts",
    },
    Rule {
        keys: &["partitioner.rack.aware", "client.rack"],
        client: Some(Client::Producer),
        is_error: false,
        except: Some("false"),
        reason: "partitions are chosen regardless of the racks of their leaders",
    },
    Rule {
        keys: &["metadata.max.age.ms"],
        client: Some(Client::Admin),
        is_error: false,
        except: None,
        reason: "the tool requests metadata when it needs it",
    },
    Rule {
        keys: &["retries"],
        client: Some(Client::Admin),
        is_error: false,
        except: None,
        reason: "calls are retried until default.api.timeout.ms has passed",
    },
    Rule {
        keys: &["default.api.timeout.ms"],
        client: Some(Client::Producer),
        is_error: false,
        except: None,
        reason: "a producer uses max.block.ms and delivery.timeout.ms",
    },
    Rule {
        keys: &["metadata.max.idle.ms"],
        client: Some(Client::Producer),
        is_error: false,
        except: None,
        reason: "the metadata of the topic is kept until the tool exits",
    },
    Rule {
        keys: &["key.serializer", "value.serializer"],
        client: Some(Client::Producer),
        is_error: false,
        except: Some("org.apache.kafka.common.serialization.ByteArraySerializer"),
        reason: "the tool sends the bytes of its input",
    },
    Rule {
        keys: &[
            "partitioner.adaptive.partitioning.enable",
            "partitioner.availability.timeout.ms",
        ],
        client: Some(Client::Producer),
        is_error: false,
        except: None,
        reason: "partitions are chosen regardless of the speed of their leaders",
    },
    Rule {
        keys: &["transaction.two.phase.commit.enable"],
        client: Some(Client::Producer),
        is_error: false,
        except: Some("false"),
        reason: "the tool does not take part in two-phase commits",
    },
    Rule {
        keys: &["transaction.timeout.ms"],
        client: Some(Client::Producer),
        is_error: false,
        except: None,
        reason: "the tool does not write transactions",
    },
    Rule {
        keys: &["key.deserializer", "value.deserializer"],
        client: Some(Client::Consumer),
        is_error: false,
        except: Some("org.apache.kafka.common.serialization.ByteArrayDeserializer"),
        reason: "deserializers are set with --formatter-property",
    },
    Rule {
        keys: &["key.deserializer", "value.deserializer"],
        client: Some(Client::ShareConsumer),
        is_error: false,
        except: Some("org.apache.kafka.common.serialization.ByteArrayDeserializer"),
        reason: "deserializers are set with --formatter-property",
    },
    Rule {
        keys: &["max.poll.records"],
        client: Some(Client::Consumer),
        is_error: false,
        except: None,
        reason: "the tool processes all fetched records at once",
    },
    Rule {
        keys: &["internal.throw.on.fetch.stable.offset.unsupported"],
        client: None,
        is_error: false,
        except: None,
        reason: "it is internal to Kafka Streams",
    },
];

/// [Reports](ignore) each property that has no effect on `client`, and fails if ignoring one is unsafe.
///
/// A file may hold the properties of other kinds of clients. Values may be secret, and are not printed.
pub(crate) fn check(client: Client, properties: &Properties, err: &Sink) -> Result<(), Exception> {
    check_all(&[client], &[], properties, err)
}

/// Like [`check`], for a tool that passes the properties to several clients, or implements `tool_keys` itself.
pub(crate) fn check_all(
    clients: &[Client],
    tool_keys: &[&str],
    properties: &Properties,
    err: &Sink,
) -> Result<(), Exception> {
    require_protocol(properties, names_registry(properties))?;
    for (key, value) in properties.iter() {
        if tool_keys.contains(&key) || clients.iter().any(|it| it.own_keys().contains(&key)) {
            continue;
        }
        let applies =
            |rule: &&Rule| rule.has(key) && rule.client.is_none_or(|it| clients.contains(&it));
        match RULES.iter().find(applies) {
            Some(rule) if rule.except.is_some_and(|it| it.eq_ignore_ascii_case(value)) => {}
            Some(rule) if rule.is_error => {
                let reason = rule.reason;
                return Err(Exception::config(format!(
                    "{key} is not supported: {reason}. Remove the property."
                )));
            }
            Some(rule) => ignore(properties, key, rule.reason, err)?,
            None if let Some(reason) = unused_security_key(properties, key) => {
                ignore(properties, key, reason, err)?;
            }
            None if is_for_others(key) => {
                refuse_typed(properties, key, "it is for another kind of client", err)?;
            }
            None => {}
        }
    }
    Ok(())
}

/// Whether the properties or the environment have the URL of a schema registry.
pub(crate) fn names_registry(properties: &Properties) -> bool {
    properties.get("schema.registry.url").is_some()
        || std::env::var_os("SCHEMA_REGISTRY_URL").is_some_and(|url| !url.is_empty())
}

/// Refuses credentials or a trust store without `security.protocol`, since the client would send clear text.
/// If the command `has_registry`, the trust store may be meant for that.
pub(crate) fn require_protocol(
    properties: &Properties,
    has_registry: bool,
) -> Result<(), Exception> {
    const CREDENTIALS: [&str; 6] = [
        "sasl.jaas.config",
        "sasl.username",
        "ssl.keystore.location",
        "ssl.keystore.key",
        "ssl.key.location",
        "ssl.ca.location",
    ];
    const TRUST: [&str; 2] = ["ssl.truststore.location", "ssl.truststore.certificates"];
    let has = |key: &str| properties.get(key).is_some_and(|it| !it.trim().is_empty());
    // In a node's file, these keys are for its listeners.
    if has("security.protocol") || has("process.roles") {
        return Ok(());
    }
    let trust = TRUST.into_iter().filter(|_| !has_registry);
    // Kafka Connect and Spring put a prefix before the client's keys.
    let prefixed = properties.iter().filter(|(key, protocol)| {
        key.ends_with(".security.protocol") && !protocol.trim().eq_ignore_ascii_case("PLAINTEXT")
    });
    let mut given = CREDENTIALS.into_iter().chain(trust).filter(|key| has(key));
    match given.next().or_else(|| prefixed.map(|(key, _)| key).next()) {
        Some(key) => Err(given::refusal(
            Owner::Client,
            key,
            "has no effect without security.protocol, so the client would send clear text. Set security.protocol to SSL, SASL_SSL or SASL_PLAINTEXT, or to PLAINTEXT if that is intended.",
        )),
        None => Ok(()),
    }
}

/// The reason why an `ssl.*` or `sasl.*` property has no effect, if it has none.
fn unused_security_key(properties: &Properties, key: &str) -> Option<&'static str> {
    let protocol = properties
        .get("security.protocol")
        .unwrap_or_default()
        .to_ascii_uppercase();
    // An OAuth token endpoint is reached over TLS, whatever the protocol is.
    let uses_tls = protocol.ends_with("SSL")
        || properties
            .get("sasl.oauthbearer.token.endpoint.url")
            .is_some();
    match key.strip_prefix("ottla.").unwrap_or(key).split_once('.')? {
        ("ssl", _) if !uses_tls => Some("security.protocol is neither SSL nor SASL_SSL"),
        ("ssl", "secure.random.implementation") => {
            Some("random numbers come from the operating system")
        }
        ("sasl", _) if !protocol.starts_with("SASL") => {
            Some("security.protocol is neither SASL_PLAINTEXT nor SASL_SSL")
        }
        ("sasl", _) if !sasl::Client::KEYS.contains(&key) => {
            Some("the tool's SASL client does not use it")
        }
        _ => None,
    }
}

fn is_for_others(key: &str) -> bool {
    let reads = |client: Client| client.own_keys().contains(&key);
    let all = [
        Client::Producer,
        Client::Consumer,
        Client::ShareConsumer,
        Client::Admin,
    ];
    all.into_iter().any(reads) || RULES.iter().any(|rule| rule.has(key))
}

/// Sets the property `key` to the `value` of `option`. Another value is [reported](ignore).
pub(crate) fn set_from_option(
    properties: &mut Properties,
    key: &str,
    option: &str,
    value: &str,
    err: &Sink,
) -> Result<(), Exception> {
    check_override(properties, key, option, value, err)?;
    properties.set(key, value);
    Ok(())
}

/// Sets the property `key` to the `value` that a tool needs. Another value is [reported](ignore).
pub(crate) fn set_fixed(
    properties: &mut Properties,
    key: &str,
    value: &str,
    err: &Sink,
) -> Result<(), Exception> {
    if properties.get(key).is_some_and(|given| given != value) {
        let reason = format_args!("the tool always sets it to {value}");
        ignore(properties, key, reason, err)?;
    }
    properties.set(key, value);
    Ok(())
}

/// [Reports](ignore) the property `key` if it differs from `value`, which `option` sets in its place.
pub(crate) fn check_override(
    properties: &Properties,
    key: &str,
    option: &str,
    value: &str,
    err: &Sink,
) -> Result<(), Exception> {
    if properties.get(key).is_some_and(|given| given != value) {
        let reason = format_args!("the tool always takes it from --{option}");
        ignore(properties, key, reason, err)?;
    }
    Ok(())
}

/// Reports a property without an effect: with an error if it is on the command line of `ottla`, and otherwise with a warning.
pub(super) fn ignore(
    properties: &Properties,
    key: &str,
    reason: impl fmt::Display,
    err: &Sink,
) -> Result<(), Exception> {
    refuse_typed(properties, key, &reason, err)?;
    warn(err, key, reason);
    Ok(())
}

/// Refuses a property without an effect if it is on the command line of `ottla`.
pub(crate) fn refuse_typed(
    properties: &Properties,
    key: &str,
    reason: impl fmt::Display,
    err: &Sink,
) -> Result<(), Exception> {
    if err.is_ottla() && given::is_typed(properties, key) {
        let reason = format_args!("has no effect: {reason}. Remove it.");
        return Err(given::refusal(Owner::Client, key, reason));
    }
    Ok(())
}

/// Warns that `--socket-buffer-size` has no effect.
pub(crate) fn ignore_buffer_size(err: &Sink) {
    warn(err, "--socket-buffer-size", BUFFER_SIZES);
}

fn warn(err: &Sink, key: &str, reason: impl fmt::Display) {
    let text = format!("{} has no effect: {reason}.", key.escape_debug());
    log(
        err,
        Level::Warn,
        text,
        "org.apache.kafka.common.config.AbstractConfig",
    );
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::{
        io::{Captured, Io},
        properties::keys::kafka_keys,
    };

    /// Standard error of a tool that runs as `ottla TOOL`.
    pub(crate) fn ottla_sink() -> (Sink, Captured) {
        let (io, captured) = Io::captured(b"");
        let mut err = None;
        io.run_as_ottla(|io| {
            err = Some(io.err);
            0
        });
        (err.expect("the command has run"), captured)
    }

    /// Asserts that each of Kafka's client keys is read or refused. `configure` returns the
    /// configuration or the error for one `key=value` argument, as text.
    pub(crate) fn assert_no_key_is_dropped(configure: impl Fn(&str, &Sink) -> String) {
        let outcome = |property: &str| {
            let (err, captured) = ottla_sink();
            let configuration = configure(property, &err);
            assert!(!captured.err().contains("warning"), "{property}");
            configuration
        };
        let unchanged = outcome("security.protocol=PLAINTEXT");
        assert_eq!(outcome("security.protocol=PLAINTEXT"), unchanged);
        // A provider has an effect only together with its class and a reference.
        let dropped: Vec<_> = kafka_keys()
            .filter(|key| *key != "config.providers")
            .filter(|key| outcome(&format!("{key}=probe")) == unchanged)
            .collect();
        assert!(dropped.is_empty(), "{dropped:?}");
    }

    #[test]
    fn every_admin_property_is_read_or_refused() {
        assert_no_key_is_dropped(|property, err| {
            let properties = crate::properties::pairs(&[property]);
            format!(
                "{:?}",
                crate::properties::admin_config(
                    &properties,
                    "127.0.0.1:1",
                    "AdminClient",
                    "a",
                    err
                )
            )
        });
    }

    #[test]
    fn a_file_is_refused_only_for_unsafe_properties_and_values_are_not_logged() {
        let (err, captured) = ottla_sink();
        let check = |text: &str| {
            let properties = Properties::decode(text.as_bytes()).expect("valid");
            check(Client::Producer, &properties, &err)
        };
        check("partitioner.class=\nssl.key.password=secret\ngroup.id=g").expect("only a warning");
        assert!(captured.err().contains("ssl.key.password has no effect"));
        assert!(!captured.err().contains("secret") && !captured.err().contains("group.id"));
        check("partitioner.class=com.example.ByRegion").expect_err("unsafe");
        check("ssl.keystore.location=a.p12").expect_err("clear text");
        check("ssl.keystore.location=a.p12\nsecurity.protocol=PLAINTEXT").expect("intended");
    }
}
