//! Mistakes in the name of a broker's key.

use std::sync::LazyLock;

use ottla_types::{extensions::cluster_settings, system_topics, text::Quoted};

use super::{AUTHORIZER_KEYS, foreign::is_foreign};
use crate::{
    error::Mistake,
    near_miss::{Dictionary, key_before_blank, near_miss},
    schema::table::{base_name, find, keys, sorted_keys},
    terms::Scope,
};

/// Words that people put before a key, as in `kafka.log.dirs` or `log.compression.type`. No vendor has one as its prefix.
const STRAY_PREFIXES: [&str; 7] = [
    "broker", "cfg", "default", "kafka", "log", "server", "topic",
];

/// No other program has keys with these prefixes.
const GUARDED_PREFIXES: [&str; 2] = ["log.retention.", "ottla."];

/// Whether a dynamic broker key is one of the notes that Ottla's features keep in the cluster's settings.
pub(crate) fn is_cluster_note(name: &str) -> bool {
    [
        system_topics::HIGHEST_SCHEMA_ID,
        cluster_settings::RESTORE_DONE,
        cluster_settings::LOSS,
        cluster_settings::ROLLBACK,
    ]
    .iter()
    .any(|prefix| name.starts_with(prefix) && name != *prefix)
}

/// The mistake in the name of a dynamic broker setting.
pub(super) fn dynamic_mistake(name: &str, text: &str) -> Option<Mistake> {
    if AUTHORIZER_KEYS.contains(&base_name(name)) {
        let problem = format!("{name} has no effect as a dynamic setting");
        return Some(Mistake::new(name, problem, "Set it in each node's file."));
    }
    let is_known = find(Scope::Broker, base_name(name)).is_some()
        || name.starts_with("config.providers.")
        || is_cluster_note(name);
    match is_known {
        true => default_on_listener(name),
        false => mistake(name, text),
    }
}

/// The mistake in a key that brokers do not have. `None` if the key probably belongs to another program.
pub(super) fn mistake(name: &str, text: &str) -> Option<Mistake> {
    let base = base_name(name);
    if is_foreign(base) && find(Scope::Topic, name).is_none() {
        return None;
    }
    let problem = || format!("{} is not a setting", Quoted(name));
    let unknown = |correction: String| Mistake::new(name, problem(), correction);
    if is_security_switch(base) {
        let is_off =
            ["", "0", "false", "no", "none", "off"].contains(&&*text.trim().to_lowercase());
        let correction = "A listener's protocol turns TLS and SASL on, and authorizer.class.name turns ACLs on. Ottla has \
                          no FIPS mode.";
        return (!is_off).then(|| unknown(correction.to_owned()));
    }
    let prefix = name.strip_suffix(base).unwrap_or_default();
    let is_guarded = GUARDED_PREFIXES
        .iter()
        .any(|guarded| base.starts_with(guarded));
    let correction = "Correct or remove it. reference/configuration.md lists the settings.";
    of_other_scope(name)
        .or_else(|| broken_listener_prefix(name).map(unknown))
        .or_else(|| {
            meant(base).map(|key| Mistake::meaning(name, problem(), &format!("{prefix}{key}")))
        })
        .or_else(|| is_guarded.then(|| unknown(correction.to_owned())))
}

/// The mistake in a line of a file whose unknown key is only a part of the intended one, or whose value shows what was meant.
pub(super) fn mistake_by_value(name: &str, text: &str, has_authorizer: bool) -> Option<Mistake> {
    let known = sorted_keys(Scope::Broker)
        .iter()
        .map(|key| key.name)
        .chain(AUTHORIZER_KEYS);
    if let Some(meant) = key_before_blank(name, text, known) {
        let problem = format!("the key is only {}, since a blank ends it", Quoted(name));
        return Some(Mistake::meaning(name, problem, meant));
    }
    (!has_authorizer && text.trim().ends_with("Authorizer") && !is_foreign(name)).then(|| {
        Mistake::meaning(
            name,
            format!("{} is not a setting", Quoted(name)),
            "authorizer.class.name",
        )
    })
}

/// The mistake of giving a listener's prefix to a default of topics, such as a retention.
pub(super) fn default_on_listener(name: &str) -> Option<Mistake> {
    let key = base_name(name);
    let is_default = key != name
        && keys(Scope::Topic)
            .iter()
            .any(|of_topic| of_topic.synonyms.contains(&key));
    is_default.then(|| {
        Mistake::meaning(
            name,
            format!("{name} cannot be set for a single listener"),
            key,
        )
    })
}

/// The mistake of giving a broker the key of a topic or a group.
fn of_other_scope(name: &str) -> Option<Mistake> {
    let scopes = [(Scope::Topic, "topic"), (Scope::Group, "group")];
    scopes.into_iter().find_map(|(scope, noun)| {
        let synonym = find(scope, name)?.synonyms.first();
        let problem = format!("{name} is a setting of a {noun}, not of a broker");
        Some(match synonym {
            Some(synonym) => Mistake::meaning(name, problem, synonym),
            None => Mistake::new(
                name,
                problem,
                format!("Set it for each {noun} with `ottla configs`."),
            ),
        })
    })
}

/// The key that `typed` stands for.
fn meant(typed: &str) -> Option<&'static str> {
    let dotted = typed.to_lowercase().replace('_', ".");
    let shortened = || {
        let names = std::iter::successors(Some(dotted.as_str()), |name| {
            let (first, rest) = name.split_once('.')?;
            STRAY_PREFIXES.contains(&first).then_some(rest)
        });
        names.skip(1).take(STRAY_PREFIXES.len())
    };
    let exactly =
        |name| known_key(name).or_else(|| find(Scope::Topic, name)?.synonyms.first().copied());
    shortened()
        .find_map(exactly)
        .or_else(|| nearest(typed))
        .or_else(|| {
            shortened()
                .filter(|name| !is_foreign(name))
                .find_map(nearest)
        })
}

/// The key that `typed` is a near miss of. For a misspelt key of a topic, that is the broker's default, if there is one.
fn nearest(typed: &str) -> Option<&'static str> {
    fn names(scope: Scope) -> impl Iterator<Item = &'static str> {
        sorted_keys(scope).iter().map(|key| key.name)
    }
    static OF_BROKERS: LazyLock<Dictionary<'_>> =
        LazyLock::new(|| Dictionary::of(names(Scope::Broker).chain(AUTHORIZER_KEYS)));
    static OF_TOPICS: LazyLock<Dictionary<'_>> =
        LazyLock::new(|| Dictionary::of(names(Scope::Topic)));
    let of_topic = || {
        let key = find(Scope::Topic, OF_TOPICS.near_miss(typed)?)?;
        Some(*key.synonyms.first().unwrap_or(&key.name))
    };
    OF_BROKERS.near_miss(typed).or_else(of_topic)
}

/// The key of a broker or its authorizer that has this name.
fn known_key(name: &str) -> Option<&'static str> {
    let of_broker = find(Scope::Broker, name).map(|key| key.name);
    of_broker.or_else(|| AUTHORIZER_KEYS.into_iter().find(|key| *key == name))
}

/// The correction for a known key behind a malformed `listener.name.NAME.`.
fn broken_listener_prefix(name: &str) -> Option<String> {
    let (first, _) = name.split_once('.')?;
    near_miss(first, ["listener"])?;
    let mut endings = name.match_indices('.').map(|(dot, _)| &name[dot + 1..]);
    let key = endings.find_map(known_key)?;
    Some(format!(
        "For one listener, write listener.name.LISTENER.{key}. In a variable's name, write each underscore of the listener's \
         name twice."
    ))
}

/// Whether a key is a made-up switch for a protection, such as `ssl.enabled`.
fn is_security_switch(name: &str) -> bool {
    const PROTECTIONS: [&str; 11] = [
        "acl",
        "acls",
        "auth",
        "authentication",
        "authorization",
        "fips",
        "kerberos",
        "sasl",
        "security",
        "ssl",
        "tls",
    ];
    let is_verb = |word: &str| word.starts_with("enable") || word.starts_with("require");
    name.split_once('.').is_some_and(|(first, second)| {
        let is_switch = |protection, verb| PROTECTIONS.contains(&protection) && is_verb(verb);
        is_switch(first, second) || is_switch(second, first)
    })
}
