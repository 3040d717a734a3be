//! Quotas and their entities in forms, URLs and command lines.

use ottla_client::admin::quotas::{EntityType, NameFilter, QuotaEntity};
use ottla_types::units;

use crate::{
    command::CommandLine,
    error::{Error, Result},
    form::{Fields, parse_whole},
    format, urls,
};

/// A quota that can be set.
pub(super) struct Key {
    pub(super) name: &'static str,
    pub(super) label: &'static str,
    pub(super) unit: &'static str,
}

const fn key(name: &'static str, label: &'static str, unit: &'static str) -> Key {
    Key { name, label, unit }
}

/// The only quota of addresses, and the only one that users and client ids cannot have.
const CONNECTIONS: &str = "connection_creation_rate";

pub(super) const KEYS: [Key; 5] = [
    key(
        "producer_byte_rate",
        "Produce",
        "Bytes per second, or a rate such as 10 MiB/s",
    ),
    key(
        "consumer_byte_rate",
        "Fetch",
        "Bytes per second, or a rate such as 10 MiB/s",
    ),
    key(
        "request_percentage",
        "Request time",
        "Percent of one thread",
    ),
    key(
        "controller_mutation_rate",
        "Partition changes",
        "Created or deleted per second",
    ),
    key(
        CONNECTIONS,
        "Connections",
        "New ones per second; for addresses only",
    ),
];

/// The parts of an entity, with their labels. The field of a part has the name of its type. The field `TYPE-default`
/// chooses the default instead, and `TYPE-empty` the empty name.
pub(super) const PARTS: [(EntityType, &str); 3] = [
    (EntityType::User, "User"),
    (EntityType::ClientId, "Client id"),
    (EntityType::Ip, "IP address"),
];

/// `value` of the quota `key`, with its unit.
pub(super) fn shown(key: &str, value: Option<f64>) -> String {
    match value {
        None => "–".to_owned(),
        Some(value) if key.ends_with("byte_rate") => format::byte_rate(value),
        Some(value) if key.ends_with("percentage") => format!("{value}%"),
        Some(value) => format!("{value}/s"),
    }
}

/// The entity that `fields` name, if any.
pub(super) fn entity(fields: &Fields) -> Result<Option<QuotaEntity>> {
    let mut entity = QuotaEntity::default();
    for (kind, label) in PARTS {
        let name = fields.text(kind.name());
        let has = |suffix| fields.has(&format!("{}-{suffix}", kind.name()));
        if has("default") && !name.is_empty() {
            return Err(Error::invalid(format!(
                "{label}: give a name or choose the default, not both."
            ))
            .at(kind.name()));
        } else if has("default") {
            entity = entity.and(kind, None);
        } else if has("empty") || !name.is_empty() {
            entity = entity.and(kind, Some(name.to_owned()));
        }
    }
    if entity.names.contains_key(&EntityType::Ip) && entity.names.len() > 1 {
        return Err(
            Error::invalid("An IP address cannot be combined with a user or a client id.")
                .at(EntityType::Ip.name()),
        );
    }
    Ok((!entity.names.is_empty()).then_some(entity))
}

/// `path` with the fields of `entity`.
pub(super) fn link(path: &str, entity: &QuotaEntity) -> String {
    let fields = entity
        .names
        .iter()
        .map(|(kind, name)| match name.as_deref() {
            None => (format!("{}-default", kind.name()), "on"),
            Some("") => (format!("{}-empty", kind.name()), "on"),
            Some(name) => (kind.name().to_owned(), name),
        });
    let fields: Vec<_> = fields.collect();
    urls::with_query(path, fields.iter().map(|(name, value)| (&**name, *value)))
}

/// `entity` in words, such as `User alice, default client id`.
pub(super) fn title(entity: &QuotaEntity) -> String {
    let parts = PARTS.iter().filter_map(|(kind, label)| {
        Some(match entity.names.get(kind)? {
            None => format!("{label} (default)"),
            Some(name) => format!("{label} \"{name}\""),
        })
    });
    format::list(parts)
}

/// The filter that matches only `entity`.
pub(super) fn filter_for(entity: &QuotaEntity) -> Vec<(EntityType, NameFilter)> {
    let names = entity.names.iter();
    names
        .map(|(kind, name)| {
            (
                *kind,
                name.clone().map_or(NameFilter::Default, NameFilter::Exact),
            )
        })
        .collect()
}

/// Reads a value, which may have the unit with which it is [`shown`].
fn parse(key: &Key, text: &str) -> Result<f64> {
    let unit = if key.name.ends_with("percentage") {
        "%"
    } else {
        "/s"
    };
    let number = text.trim_end_matches(unit).trim_end();
    let whole = parse_whole(number).or_else(|| units::convert(key.name, text));
    let value = whole.map(|it| it as f64).or_else(|| number.parse().ok());
    let value = value.filter(|it| it.is_finite() && *it > 0.0);
    value.ok_or_else(|| {
        Error::invalid(format!(
            "\"{text}\" is not a positive number. {}.",
            key.unit
        ))
    })
}

/// The quotas in `form` that have a value.
pub(super) fn values(form: &Fields, entity: &QuotaEntity) -> Result<Vec<(&'static str, f64)>> {
    let is_address = entity.names.contains_key(&EntityType::Ip);
    let mut values = Vec::new();
    for key in &KEYS {
        let Some(value) = form.read(key.name, |text| parse(key, text))? else {
            continue;
        };
        if is_address != (key.name == CONNECTIONS) {
            return Err(Error::invalid(format!(
                "{CONNECTIONS} is for IP addresses only, and they have no other quota."
            ))
            .at(key.name));
        }
        values.push((key.name, value));
    }
    Ok(values)
}

/// `ottla configs`, as `start`, completed to set quotas and remove those without a value.
pub(super) fn command(
    start: CommandLine,
    entity: &QuotaEntity,
    changes: &[(&str, Option<f64>)],
) -> CommandLine {
    let mut line = start.arg("--alter");
    for (kind, name) in &entity.names {
        let option = kind.name().trim_end_matches("-id");
        line = match name {
            Some(name) => line.option(&format!("--{option}"), name),
            None => line.arg(format_args!("--{option}-defaults")),
        };
    }
    let added = changes
        .iter()
        .filter_map(|(key, value)| Some(format!("{key}={}", (*value)?)));
    let deleted = changes
        .iter()
        .filter(|(_, value)| value.is_none())
        .map(|(key, _)| (*key).to_owned());
    for (option, list) in [
        ("--add-config", Vec::from_iter(added)),
        ("--delete-config", Vec::from_iter(deleted)),
    ] {
        if !list.is_empty() {
            line = line.option(option, list.join(","));
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_defaults_and_empty_names_stay_distinct_in_links() {
        for name in [None, Some(""), Some("<default>"), Some(" a/b&c ")] {
            let original = QuotaEntity::named(EntityType::User, "u")
                .and(EntityType::ClientId, name.map(str::to_owned));
            let fields = Fields::decode(&link("", &original).as_bytes()[1..]);
            assert_eq!(entity(&fields).ok().flatten(), Some(original));
        }
        for query in ["user=a&user-default=on", "user=a&ip-default=on"] {
            assert!(
                entity(&Fields::decode(query.as_bytes())).is_err(),
                "{query}"
            );
        }
    }

    #[test]
    fn a_value_is_positive_and_fits_the_entity() {
        let user = QuotaEntity::named(EntityType::User, "u");
        let parse = |query: &str| values(&Fields::decode(query.as_bytes()), &user).ok();
        assert_eq!(
            parse("producer_byte_rate=&request_percentage=0.5"),
            Some(vec![("request_percentage", 0.5)])
        );
        assert_eq!(
            parse("producer_byte_rate=1.5+MiB/s&request_percentage=50%25"),
            Some(vec![
                ("producer_byte_rate", 1_572_864.0),
                ("request_percentage", 50.0)
            ])
        );
        for query in [
            "producer_byte_rate=0",
            "producer_byte_rate=NaN",
            "producer_byte_rate=1+day",
            "connection_creation_rate=1",
        ] {
            assert_eq!(parse(query), None, "{query}");
        }
    }

    #[test]
    fn the_command_sets_and_removes() {
        let entity = QuotaEntity::named(EntityType::User, "u").and(EntityType::ClientId, None);
        let line = command(
            CommandLine::verbatim("configs"),
            &entity,
            &[("a", Some(1e9)), ("b", None)],
        );
        assert_eq!(
            line.text(),
            "configs --alter --user u --client-defaults --add-config a=1000000000 --delete-config b"
        );
    }
}
