//! Decimal numbers with all their digits.

use std::fmt;

/// The digits of one number. Jackson, which Confluent's registry uses, allows no more.
const MAX_DIGITS: usize = 1_000;

/// The number `digits` × 10^`exponent`. As in Java's `BigDecimal`, 1.5 and 1.50 differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Decimal {
    negative: bool,
    /// No leading zeros, except for the number 0.
    digits: Box<str>,
    exponent: i32,
}

impl Decimal {
    /// Reads a JSON number. `None` if it is malformed or out of range.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let unsigned = text.strip_prefix('-').unwrap_or(text);
        let (mantissa, exponent) = match unsigned.split_once(['e', 'E']) {
            Some((mantissa, exponent)) => (mantissa, exponent.parse::<i32>().ok()?),
            None => (unsigned, 0),
        };
        let (whole, fraction) = match mantissa.split_once('.') {
            Some((_, "")) => return None,
            parts => parts.unwrap_or((mantissa, "")),
        };
        let all = [whole, fraction].concat();
        if whole.is_empty()
            || (whole.len() > 1 && whole.starts_with('0'))
            || !all.bytes().all(|byte| byte.is_ascii_digit())
        {
            return None;
        }
        let digits = all.trim_start_matches('0');
        let exponent = exponent.checked_sub(i32::try_from(fraction.len()).ok()?)?;
        // The printed exponent must be readable again.
        exponent.checked_add(i32::try_from(digits.len()).ok()?)?;
        (digits.len() <= MAX_DIGITS).then(|| Self {
            negative: text.starts_with('-') && !digits.is_empty(),
            digits: if digits.is_empty() { "0" } else { digits }.into(),
            exponent,
        })
    }

    /// The number of digits.
    pub(super) fn len(&self) -> usize {
        self.digits.len()
    }

    /// The nearest number that `serde_json` can hold.
    pub(super) fn to_number(&self) -> Option<serde_json::Number> {
        let text = self.to_string();
        text.parse().ok().or_else(|| {
            let nearest = text.parse::<f64>().ok()?.clamp(f64::MIN, f64::MAX);
            serde_json::Number::from_f64(nearest)
        })
    }

    /// Whether this number is a whole multiple of `divisor`. Both are positive.
    ///
    /// A divisor of more than 37 significant digits divides only itself, times a power of ten.
    pub(super) fn is_multiple_of(&self, divisor: &Self) -> bool {
        let (digits, exponent) = self.significant();
        let (divisor, divisor_exponent) = divisor.significant();
        let Ok(zeros) = usize::try_from(exponent - divisor_exponent) else {
            return false;
        };
        let Some(modulus) = divisor.parse::<u128>().ok().filter(|_| divisor.len() <= 37) else {
            return digits == divisor;
        };
        // Zeros add the factors 2 and 5, and a `u128` has fewer than 128 of each.
        let zeros = std::iter::repeat_n(b'0', zeros.min(128));
        let remainder = digits.bytes().chain(zeros).try_fold(0, |rest, digit| {
            (rest * 10 + u128::from(digit - b'0')).checked_rem(modulus)
        });
        remainder == Some(0)
    }

    /// The digits without trailing zeros, and their exponent.
    fn significant(&self) -> (&str, i64) {
        let digits = self.digits.trim_end_matches('0');
        let zeros = self.digits[digits.len()..].bytes().map(|_| 1).sum::<i64>();
        (digits, i64::from(self.exponent) + zeros)
    }
}

/// The text of `BigDecimal.toString`.
impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.negative { "-" } else { "" };
        let digits = &*self.digits;
        let scale = usize::try_from(-i64::from(self.exponent)).ok();
        match scale {
            Some(0) => write!(f, "{sign}{digits}"),
            Some(scale) if scale < digits.len() => {
                let (whole, fraction) = digits.split_at(digits.len() - scale);
                write!(f, "{sign}{whole}.{fraction}")
            }
            Some(scale) if scale <= digits.len() + 5 => write!(f, "{sign}0.{digits:0>scale$}"),
            _ => {
                let (first, rest) = digits.split_at(1);
                let point = if rest.is_empty() { "" } else { "." };
                let shift = i64::try_from(rest.len()).map_err(|_| fmt::Error)?;
                let exponent = i64::from(self.exponent) + shift;
                write!(f, "{sign}{first}{point}{rest}E{exponent:+}")
            }
        }
    }
}
