//! Floating-point numbers as Java prints them.

use std::fmt::Debug;

use ottla_types::Saturate;

/// `Double.toString` and `Float.toString`: large and small numbers get an exponent `E`.
pub(crate) fn shortest(number: impl Copy + Debug + Into<f64>) -> String {
    let wide: f64 = number.into();
    if let Some(name) = name_of(wide) {
        return name.to_owned();
    }
    let plain = format!("{number:?}");
    if wide == 0.0 || (1e-3..1e7).contains(&wide.abs()) {
        return plain;
    }
    with_exponent(&plain)
}

/// `%.Nf`, which rounds a final 5 away from zero.
pub(crate) fn fixed(number: f64, digits: usize) -> String {
    if let Some(name) = name_of(number) {
        return name.to_owned();
    }
    let plain = number.to_string();
    let fraction = plain.split_once('.').map_or("", |(_, fraction)| fraction);
    let number = if fraction.get(digits..) == Some("5") {
        number.abs().next_up().copysign(number)
    } else {
        number
    };
    format!("{number:.digits$}")
}

/// The name of a number that is not finite.
fn name_of(number: f64) -> Option<&'static str> {
    match number {
        f64::INFINITY => Some("Infinity"),
        f64::NEG_INFINITY => Some("-Infinity"),
        _ => number.is_nan().then_some("NaN"),
    }
}

/// `12300000.0` and `1.23e7` as `1.23E7`.
fn with_exponent(plain: &str) -> String {
    let (sign, rest) = plain
        .strip_prefix('-')
        .map_or(("", plain), |rest| ("-", rest));
    let (mantissa, exponent) = rest.split_once('e').unwrap_or((rest, "0"));
    let exponent: i32 = exponent.parse().unwrap_or(0);
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits: String = format!("{whole}{fraction}");
    let leading = digits.chars().take_while(|digit| *digit == '0').count();
    let significant = digits.trim_start_matches('0').trim_end_matches('0');
    let point: i32 = whole.len().saturate();
    let leading: i32 = leading.saturate();
    let exponent = exponent + point - leading - 1;
    let (first, tail) = significant.split_at(significant.len().min(1));
    let tail = if tail.is_empty() { "0" } else { tail };
    format!("{sign}{first}.{tail}E{exponent}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fixed_numbers_round_half_up() {
        assert_eq!(fixed(0.03125, 4), "0.0313");
        assert_eq!(fixed(-1.005, 2), "-1.01");
        assert_eq!(fixed(2.0, 1), "2.0");
        assert_eq!(fixed(f64::NAN, 2), "NaN");
        assert_eq!(fixed(f64::INFINITY, 2), "Infinity");
    }
}
