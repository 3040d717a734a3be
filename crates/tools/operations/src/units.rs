//! Durations and sizes with a unit in the values of settings, such as `retention.ms=7d`.

/// The units of durations, each with its milliseconds.
pub const DURATIONS: &[(&str, i64)] = &[
    ("ms", 1),
    ("s", 1000),
    ("min", 60_000),
    ("h", 3_600_000),
    ("d", 86_400_000),
];
const SIZES: &[(&str, i64)] = &[
    ("B", 1),
    ("KiB", 1 << 10),
    ("MiB", 1 << 20),
    ("GiB", 1 << 30),
    ("TiB", 1 << 40),
];

/// The units of the setting `name`, each with its factor.
pub fn units_of(name: &str) -> &'static [(&'static str, i64)] {
    match name.rsplit('.').next() {
        Some("ms") => DURATIONS,
        Some("bytes") => SIZES,
        _ => &[],
    }
}

/// The number that Kafka expects for the setting `name`, if `text` is a whole number with one of its units.
pub fn convert(name: &str, text: &str) -> Option<i64> {
    let (number, unit) = text.split_at(text.find(|it: char| !it.is_ascii_digit())?);
    let (_, factor) = units_of(name)
        .iter()
        .find(|(it, _)| it.eq_ignore_ascii_case(unit.trim()))?;
    number.parse::<i64>().ok()?.checked_mul(*factor)
}
