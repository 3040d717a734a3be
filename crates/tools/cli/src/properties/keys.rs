//! The keys of clients, readers and formatters, and the keys of other programs that share a client's file.

use std::{collections::BTreeSet, sync::LazyLock};

use ottla_config::Scope;

/// The part of a tool that reads a set of properties.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    Client,
    /// The console producer's reader of lines.
    Reader,
    /// The console consumers' formatter of records.
    Formatter,
}

/// The keys of readers and formatters whose value is `true` or `false`.
const READER_SWITCHES: &str = "parse.key parse.headers ignore.error auto.register auto.register.schemas use.latest.version normalize.schemas";
const FORMATTER_SWITCHES: &str = "print.timestamp print.partition print.offset print.delivery print.epoch print.headers print.key print.value print.schema.ids";

const READER_TEXTS: &str = "key.separator null.marker headers.delimiter headers.separator headers.key.separator key.format value.format key.serializer value.serializer";
const FORMATTER_TEXTS: &str = "key.separator line.separator headers.separator schema.id.separator null.literal notation key.format value.format key.deserializer value.deserializer headers.deserializer";

/// The reader's properties that choose a schema, after `key.` or `value.`.
pub(crate) const OF_SCHEMAS: [&str; 12] = [
    "schema",
    "schema.file",
    "schema.id",
    "schema.version",
    "schema.type",
    "schema.full.name",
    "schema.id.serializer",
    "refs",
    "subject",
    "subject.name.strategy",
    "metadata",
    "rule.set",
];

/// The properties of Confluent's serializers that would change the id or the subject, and are not implemented.
pub(crate) const UNSUPPORTED: [&str; 4] = [
    "use.schema.id",
    "use.schema.guid",
    "use.latest.with.metadata",
    "context.name.strategy",
];

/// The credentials for a schema registry. Each may have the prefix `schema.registry.`.
const CREDENTIALS: [&str; 4] = [
    "basic.auth.credentials.source",
    "basic.auth.user.info",
    "bearer.auth.credentials.source",
    "bearer.auth.token",
];

const REVOCATION_LIST: &str = "ottla.ssl.crl.location";

impl Owner {
    pub(crate) const ALL: [Self; 3] = [Self::Client, Self::Reader, Self::Formatter];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Client => "client",
            Self::Reader => "reader",
            Self::Formatter => "formatter",
        }
    }

    /// The option that takes one property.
    pub(crate) const fn option(self) -> &'static str {
        match self {
            Self::Client => "--command-property",
            Self::Reader => "--reader-property",
            Self::Formatter => "--formatter-property",
        }
    }

    /// All keys, including those of a schema registry. A client's are those of all of Apache Kafka's clients.
    pub(crate) fn keys(self) -> &'static BTreeSet<String> {
        static KEYS: LazyLock<[BTreeSet<String>; 3]> = LazyLock::new(|| Owner::ALL.map(all_keys));
        &KEYS[self as usize]
    }

    pub(crate) fn is_switch(self, key: &str) -> bool {
        let switches = match self {
            Self::Client => "",
            Self::Reader => READER_SWITCHES,
            Self::Formatter => FORMATTER_SWITCHES,
        };
        words(switches).any(|switch| switch == key)
    }

    /// Whether a tool that misses the value of `key` can lose data or grant access.
    pub(crate) fn is_critical(self, key: &str) -> bool {
        const OF_CLIENTS: &str = "security.protocol auto.offset.reset enable.auto.commit isolation.level partitioner.class";
        match self {
            Self::Client => {
                let is_security = ["ssl.", "ottla.ssl.", "sasl."].map(|it| key.starts_with(it));
                is_security.contains(&true) || words(OF_CLIENTS).any(|it| it == key)
            }
            // Without `ignore.error`, the tool stops at a bad line.
            Self::Reader => key != "ignore.error",
            Self::Formatter => false,
        }
    }
}

fn all_keys(owner: Owner) -> BTreeSet<String> {
    let mut keys = BTreeSet::from(CREDENTIALS.map(str::to_owned));
    let of_tls = kafka_keys().filter(|key| key.starts_with("ssl."));
    let of_registry = of_tls.chain(CREDENTIALS).chain(["url"]);
    keys.extend(of_registry.map(|name| format!("schema.registry.{name}")));
    let own: Vec<_> = match owner {
        Owner::Client => kafka_keys().chain([REVOCATION_LIST]).collect(),
        Owner::Reader => {
            for part in ["key", "value"] {
                keys.extend(OF_SCHEMAS.map(|name| format!("{part}.{name}")));
            }
            let plain = words(READER_SWITCHES).chain(words(READER_TEXTS));
            plain.chain(UNSUPPORTED).collect()
        }
        Owner::Formatter => (words(FORMATTER_SWITCHES).chain(words(FORMATTER_TEXTS))).collect(),
    };
    keys.extend(own.into_iter().map(str::to_owned));
    keys
}

/// The keys of Apache Kafka's producer, consumer and admin client.
pub(crate) fn kafka_keys() -> impl Iterator<Item = &'static str> {
    words(include_str!("kafka-keys.txt"))
}

/// Whether another client, a server or a topic has this key. `metadata-quorum` takes a node's file as that of its client.
pub(crate) fn is_foreign(key: &str) -> bool {
    words(include_str!("foreign-keys.txt")).any(|foreign| foreign == key)
        || [Scope::Broker, Scope::Topic]
            .into_iter()
            .any(|scope| ottla_config::find(scope, key).is_some())
}

/// The words of `text`, outside its lines of comments.
fn words(text: &'static str) -> impl Iterator<Item = &'static str> {
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    lines.flat_map(str::split_whitespace)
}
