//! Durations and sizes in the values of settings.

use ottla_operations::units::{DURATIONS, convert, units_of};

use crate::{
    error::{Error, Result},
    format,
};

/// The hint below the field for the setting `name`.
pub(crate) fn hint(name: &str) -> Option<String> {
    let units = units_of(name);
    let names = format::list(units.iter().map(|(unit, _)| unit));
    (!units.is_empty()).then(|| format!("A whole number, optionally with a unit: {names}."))
}

/// The value that Kafka expects for the setting `name`: `7d` becomes `604800000`.
pub(crate) fn parse(name: &str, text: &str) -> Result<String> {
    let text = text.trim();
    let Some(hint) = hint(name).filter(|_| text.parse::<i64>().is_err()) else {
        return Ok(text.to_owned());
    };
    let value = convert(name, text);
    let invalid = || Error::invalid(format!("\"{text}\" is not valid for {name}. {hint}"));
    value.map(|it| it.to_string()).ok_or_else(invalid)
}

/// `7 days` for `604800000`, if the setting has a unit and that helps.
pub(crate) fn meaning(name: &str, value: &str) -> Option<String> {
    let number: i64 = value.parse().ok()?;
    let is_retention = name.ends_with("retention.ms") || name.ends_with("retention.bytes");
    match units_of(name) {
        [] => None,
        _ if number == i64::MAX || (number == -1 && is_retention) => Some("no limit".to_owned()),
        _ if number < 1000 => None,
        DURATIONS => Some(format::duration(number)),
        _ => Some(format::bytes(number)),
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
        assert_eq!(parse("cleanup.policy", "7d")?, "7d");
        for text in [
            "",
            "1.5h",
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
