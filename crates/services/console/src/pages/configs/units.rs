//! Durations and sizes in the values of settings.

use ottla_types::units::Quantity;

use crate::{
    error::{Error, Result},
    form::parse_whole,
    format,
};

const NO_LIMIT: &str = "no limit";

/// The hint below the field for the setting `name`.
pub(crate) fn hint(name: &str) -> Option<&'static str> {
    Some(match Quantity::of(name)? {
        Quantity::Duration => "Milliseconds, or a time such as 90 s, 15 min, 12 h or 7 days.",
        Quantity::Size => "Bytes, or a size such as 512 KiB, 1.5 GiB or 2 MB.",
        Quantity::ByteRate => "Bytes per second, or a rate such as 10 MiB/s.",
    })
}

fn is_retention(name: &str) -> bool {
    name.ends_with("retention.ms") || name.ends_with("retention.bytes")
}

/// The value that Kafka expects for the setting `name`: `7 days` becomes `604800000`.
pub(crate) fn parse(name: &str, text: &str) -> Result<String> {
    let text = text.trim();
    let Some((quantity, hint)) = Quantity::of(name).zip(hint(name)) else {
        return Ok(text.to_owned());
    };
    let unlimited = if is_retention(name) { -1 } else { i64::MAX };
    let described = text
        .split_once(' ')
        .map(|(number, _)| number)
        .filter(|it| describe(name, it) == text);
    let value = parse_whole(described.unwrap_or(text))
        .or_else(|| quantity.parse(text))
        .or_else(|| text.eq_ignore_ascii_case(NO_LIMIT).then_some(unlimited));
    let invalid = || Error::invalid(format!("\"{text}\" is not valid for {name}. {hint}"));
    value.map(|it| it.to_string()).ok_or_else(invalid)
}

/// `7 days` for `604800000`, if the setting has a unit and that helps.
pub(crate) fn meaning(name: &str, value: &str) -> Option<String> {
    let number: i64 = value.parse().ok()?;
    match Quantity::of(name)? {
        _ if number == i64::MAX || (number == -1 && is_retention(name)) => {
            Some(NO_LIMIT.to_owned())
        }
        _ if number < 1000 => None,
        Quantity::Duration => Some(format::duration(number)),
        Quantity::Size => Some(format::bytes(number)),
        Quantity::ByteRate => Some(format::byte_rate(number)),
    }
}

/// The `value` of a `synonym` in the unit of the setting `name`, such as milliseconds for `log.retention.hours`.
pub(crate) fn of_synonym(name: &str, synonym: &str, value: &str) -> Option<String> {
    let unit = |key: &str| key.rsplit('.').next().map(str::to_owned);
    let own = unit(synonym).filter(|it| Some(it) != unit(name).as_ref());
    match own.filter(|_| Quantity::of(name) == Some(Quantity::Duration)) {
        None => Some(value.to_owned()),
        Some(_) if value.starts_with('-') => Some("-1".to_owned()),
        Some(unit) => Some(
            Quantity::Duration
                .parse(&format!("{value} {unit}"))?
                .to_string(),
        ),
    }
}

/// `604800000 (7 days)`
pub(crate) fn describe(name: &str, value: &str) -> String {
    match meaning(name, value) {
        Some(meaning) => format!("{value} ({meaning})"),
        None if value.is_empty() => "(empty)".to_owned(),
        None => value.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_apply_only_to_settings_that_have_them() -> Result<()> {
        assert_eq!(parse("retention.ms", " 7 d")?, "604800000");
        assert_eq!(parse("retention.bytes", "2gib")?, "2147483648");
        assert_eq!(parse("retention.ms", "-1")?, "-1");
        for text in ["1 day", "86,400,000", "86400000 (1 day)"] {
            assert_eq!(parse("retention.ms", text)?, "86400000");
        }
        assert_eq!(parse("retention.ms", "No limit")?, "-1");
        let inherited = of_synonym("retention.ms", "log.retention.hours", "168");
        assert_eq!(inherited.as_deref(), Some("604800000"));
        assert_eq!(parse("cleanup.policy", "7d")?, "7d");
        for text in [
            "",
            "1,5h",
            "7GiB",
            "-1d",
            "é",
            "999999999999999d",
            "99999999999999999999",
        ] {
            assert!(parse("retention.ms", text).is_err(), "{text}");
        }
        Ok(())
    }
}
