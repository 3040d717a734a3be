//! Finds the changes of a link's settings that can delete records, lower a guarantee or copy more. No I/O.
//!
//! Topics, groups and users may be created at any time, so the patterns are compared, not the names that they match now.

use ottla_config::patterns::{Filter, Patterns};

use crate::{Settings, guarantees::RETENTION_LIMITS, settings::original_of_saved};

/// A sentence for each such change. `replicas` is the highest replication factor of the link's topics.
pub(super) fn of(old: &Settings, new: &Settings, replicas: Option<i16>) -> Vec<&'static str> {
    let ([old_excluded, _], [new_excluded, _]) = (&old.excluded_configs, &new.excluded_configs);
    let has_own_retention = RETENTION_LIMITS.iter().any(|it| old_excluded.matches(it));
    let adds_saved = new
        .topics
        .include
        .items
        .iter()
        .any(|it| original_of_saved(it).is_some() && !old.selects(it, ""));
    let has_fewer_replicas = match (old.replication_factor, new.replication_factor) {
        (old, None) => old.is_some(),
        (old, Some(new)) => old.or(replicas).is_none_or(|it| new < it),
    };
    let drops = |has: fn(&Settings) -> bool| has(old) && !has(new);
    let risks = [
        (
            new.follows_start && !old.follows_start,
            "follow.log.start becomes true: the copies delete all records that the source has deleted, and take its retention.",
        ),
        (
            old.follows_start && !new.follows_start && has_own_retention,
            "follow.log.start becomes false: the copies delete records by their own retention, which is not the source's.",
        ),
        (
            adds_saved || !selects_all_of(&old.topics, &new.topics),
            "topics.include and topics.exclude may select more topics.",
        ),
        (
            !selects_all_of(&old.groups, &new.groups),
            "groups.include and groups.exclude may select more groups. The source's offsets replace those that these have here.",
        ),
        (
            !selects_all_of(&new.groups, &old.groups),
            "groups.include and groups.exclude may select fewer groups. Those would repeat or skip records after a switch.",
        ),
        (
            !covers(&old.principals, &new.principals),
            "acls.include may select more users, who then get their rights of the source here.",
        ),
        (
            !covers(&new.principals, &old.principals),
            "acls.include may select fewer users, whose ACLs then no longer follow the source's.",
        ),
        (
            !covers(new_excluded, old_excluded),
            "config.properties.exclude may leave fewer topic settings to this cluster. The source's retention and cleanup.policy can delete records.",
        ),
        (
            has_fewer_replicas,
            "replication.factor may give new copies fewer replicas.",
        ),
        (
            drops(has_tls),
            "security.protocol turns TLS off: records and logins travel unencrypted.",
        ),
        (
            has_tls(new) && drops(checks_names),
            "ssl.endpoint.identification.algorithm turns off the check of the source's host names.",
        ),
        (
            drops(has_login),
            "security.protocol turns the login off, so the link has another user's rights.",
        ),
        (
            sends_password(new) && has_login(old) && !sends_password(old),
            "sasl.mechanism becomes PLAIN, which sends the password itself.",
        ),
    ];
    risks.into_iter().filter(|it| it.0).map(|it| it.1).collect()
}

fn security(settings: &Settings, key: &str) -> Option<String> {
    settings.security.get(key).map(|it| it.to_uppercase())
}

fn has_tls(settings: &Settings) -> bool {
    security(settings, "security.protocol").is_some_and(|it| it.ends_with("SSL"))
}

fn checks_names(settings: &Settings) -> bool {
    has_tls(settings)
        && security(settings, "ssl.endpoint.identification.algorithm")
            .is_none_or(|it| it == "HTTPS")
}

fn has_login(settings: &Settings) -> bool {
    security(settings, "security.protocol").is_some_and(|it| it.starts_with("SASL"))
}

fn sends_password(settings: &Settings) -> bool {
    has_login(settings) && security(settings, "sasl.mechanism").is_some_and(|it| it == "PLAIN")
}

/// Whether `wide` is certain to select every name that `narrow` does.
fn selects_all_of(wide: &Filter, narrow: &Filter) -> bool {
    let stays_excluded = |item: &String| {
        covers_item(&narrow.exclude, item)
            || narrow.include.items.iter().all(|it| are_disjoint(it, item))
    };
    covers(&wide.include, &narrow.include) && wide.exclude.items.iter().all(stays_excluded)
}

/// Whether `wide` is certain to match every name that `narrow` does.
fn covers(wide: &Patterns, narrow: &Patterns) -> bool {
    narrow.items.iter().all(|it| covers_item(wide, it))
}

fn covers_item(wide: &Patterns, item: &str) -> bool {
    let has_prefix = |wide: &str| {
        let Some(prefix) = wide.strip_suffix(".*") else {
            return false;
        };
        let is_fixed = prefix
            .replace("\\.", ".")
            .chars()
            .all(|it| is_literal(it) || it == '.');
        let rest = item.strip_prefix(prefix);
        is_fixed && rest.is_some_and(|it| !it.contains('|') && !it.starts_with(QUANTIFIERS))
    };
    item.chars().all(is_literal) && wide.matches(item)
        || wide
            .items
            .iter()
            .any(|it| it == item || it == ".*" || has_prefix(it))
}

const QUANTIFIERS: [char; 3] = ['*', '?', '{'];

fn is_literal(character: char) -> bool {
    character.is_ascii_alphanumeric() || "-_:".contains(character)
}

/// Whether no name can match both patterns, since they begin with different letters.
fn are_disjoint(a: &str, b: &str) -> bool {
    let start = |pattern: &str| {
        let rest = pattern.trim_start_matches(is_literal);
        let mut start = pattern.strip_suffix(rest).unwrap_or_default().to_owned();
        if rest.contains('|') {
            start.clear();
        } else if rest.starts_with(QUANTIFIERS) {
            start.pop();
        }
        start
    };
    start(a).chars().zip(start(b).chars()).any(|(a, b)| a != b)
}
