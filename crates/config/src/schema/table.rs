//! The tables of all keys, one module for each area, in the order in which Apache Kafka checks them.

mod client_metrics;
mod group;
mod group_override;
mod kraft;
mod log;
mod metrics;
mod network;
mod ottla;
mod plugins;
mod quorum;
mod remote;
mod replication;
mod security;
mod server;
mod share;
mod topic;
mod transaction;
mod validation;

use std::sync::LazyLock;

use super::key::Key;
use crate::terms::Scope;

/// Keys of a scope in the order in which they are checked, hidden ones included.
#[must_use]
pub fn keys(scope: Scope) -> &'static [&'static Key] {
    &INDEX[position(scope)].checked
}

/// The key of that name.
#[must_use]
pub fn find(scope: Scope, name: &str) -> Option<&'static Key> {
    let sorted = &INDEX[position(scope)].sorted;
    let at = sorted.binary_search_by(|key| key.name.cmp(name)).ok()?;
    sorted.get(at).copied()
}

/// Keys of a scope in the order of their names, those that exist only dynamically included.
pub(crate) fn sorted_keys(scope: Scope) -> &'static [&'static Key] {
    &INDEX[position(scope)].sorted
}

/// Whether a broker key exists only as dynamic configuration: a file cannot set it, and it is listed only
/// while it is set.
pub(crate) fn is_dynamic_only(name: &str) -> bool {
    ottla::DYNAMIC_ONLY.iter().any(|key| key.name == name)
}

struct Index {
    checked: Vec<&'static Key>,
    sorted: Vec<&'static Key>,
}

impl Index {
    fn of(areas: &[&'static [Key]], unlisted: &'static [Key]) -> Self {
        let checked: Vec<&'static Key> = areas.iter().flat_map(|area| area.iter()).collect();
        let mut sorted = checked.clone();
        sorted.extend(unlisted);
        sorted.sort_by_key(|key| key.name);
        Self { checked, sorted }
    }
}

static INDEX: LazyLock<[Index; 4]> = LazyLock::new(|| {
    [
        Index::of(BROKER, ottla::DYNAMIC_ONLY),
        Index::of(&[topic::KEYS, ottla::TOPIC, validation::KEYS], &[]),
        Index::of(&[group_override::KEYS, ottla::GROUP], &[]),
        Index::of(&[client_metrics::KEYS], &[]),
    ]
});

const BROKER: &[&[Key]] = &[
    remote::KEYS,
    server::KEYS,
    kraft::KEYS,
    network::KEYS,
    replication::KEYS,
    group::KEYS,
    log::KEYS,
    share::KEYS,
    transaction::KEYS,
    quorum::KEYS,
    metrics::KEYS,
    security::KEYS,
    plugins::OPA,
    plugins::TOPIC_POLICY,
    ottla::KEYS,
];

const fn position(scope: Scope) -> usize {
    match scope {
        Scope::Broker => 0,
        Scope::Topic => 1,
        Scope::Group => 2,
        Scope::ClientMetrics => 3,
    }
}

/// One row per key:
/// `Type "name" = default, Check, Importance UpdateMode [hidden] [from [synonyms]], [lacks "protection",]
/// "documentation";`
macro_rules! rows {
    (@default null) => { $crate::schema::key::DefaultValue::Null };
    (@default required) => { $crate::schema::key::DefaultValue::Required };
    (@default $text:literal) => { $crate::schema::key::DefaultValue::Text($text) };
    (@protection) => { None };
    (@protection $text:literal) => { Some($text) };
    (@hidden) => { false };
    (@hidden hidden) => { true };
    ($($kind:ident $name:literal = $default:tt, $check:expr, $importance:ident $mode:ident
        $($hidden:ident)? $([$($synonym:literal),*])?, $(lacks $protection:literal,)? $doc:literal;)*) => {
        rows! { KEYS; $($kind $name = $default, $check, $importance $mode $($hidden)? $([$($synonym),*])?, $(lacks $protection,)? $doc;)* }
    };
    ($table:ident; $($kind:ident $name:literal = $default:tt, $check:expr, $importance:ident $mode:ident
        $($hidden:ident)? $([$($synonym:literal),*])?, $(lacks $protection:literal,)? $doc:literal;)*) => {
        pub(super) const $table: &[$crate::schema::key::Key] = {
            #[allow(unused_imports, reason = "an area may use no check at all")]
            use $crate::schema::check::Check::*;
            &[$($crate::schema::key::Key {
                name: $name,
                kind: $crate::terms::Type::$kind,
                default: rows!(@default $default),
                check: $check,
                importance: $crate::schema::key::Importance::$importance,
                mode: $crate::schema::key::UpdateMode::$mode,
                hidden: rows!(@hidden $($hidden)?),
                synonyms: &[$($($synonym),*)?],
                missing_protection: rows!(@protection $($protection)?),
                doc: $doc,
            }),*]
        };
    };
}
use rows;

/// A broker key without `listener.name.` and the name of a listener and SASL mechanism in front.
pub(crate) fn base_name(name: &str) -> &str {
    let Some((_, rest)) = name
        .strip_prefix("listener.name.")
        .and_then(|it| it.split_once('.'))
    else {
        return name;
    };
    match rest.split_once('.') {
        Some((_, key))
            if find(Scope::Broker, rest).is_none()
                && (key.starts_with("sasl.") || key == "connections.max.reauth.ms") =>
        {
            key
        }
        _ => rest,
    }
}

/// The name of the listener in a key's prefix, as it is written.
pub(crate) fn listener_in(name: &str) -> Option<&str> {
    let (listener, _) = name.strip_prefix("listener.name.")?.split_once('.')?;
    Some(listener)
}
