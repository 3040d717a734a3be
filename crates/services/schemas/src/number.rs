//! The numbers of JSON, converted from their digits so that none changes on the way.

use std::{iter::repeat_n, str::FromStr};

use crate::document::Json;

/// The digits of the largest `u64`.
const INTEGER_DIGITS: usize = 20;

/// A decimal number: `digits` times ten to the power of `exponent`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Exact {
    pub(crate) is_negative: bool,
    /// Without zeros at either end, and so empty for 0.
    digits: String,
    exponent: i64,
}

impl Exact {
    /// Reads a number as JSON writes it. It may also have leading zeros.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let unsigned = text.strip_prefix('-').unwrap_or(text);
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, "0"));
        let is_digits = |it: &str| !it.is_empty() && it.bytes().all(|it| it.is_ascii_digit());
        let exponent: i32 = exponent
            .parse()
            .ok()
            .filter(|_| is_digits(whole) && is_digits(fraction))?;
        let all = [whole, fraction].concat();
        let kept = all.trim_end_matches('0');
        let point = i64::try_from(whole.len()).ok()? - i64::try_from(kept.len()).ok()?;
        let digits = kept.trim_start_matches('0').to_owned();
        Some(Self {
            is_negative: unsigned.len() < text.len(),
            exponent: if digits.is_empty() {
                0
            } else {
                i64::from(exponent) + point
            },
            digits,
        })
    }

    pub(crate) const fn is_zero(&self) -> bool {
        self.digits.is_empty()
    }

    /// The values of the digits after a shift of the point by `places`. `None` if a fraction remains, or there are more than `limit`.
    pub(crate) fn shifted(&self, places: usize, limit: usize) -> Option<impl Iterator<Item = u8>> {
        let zeros = match self.is_zero() {
            true => 0,
            false => usize::try_from(self.exponent.checked_add(places.try_into().ok()?)?).ok()?,
        };
        let digits = self.digits.bytes().map(|it| it - b'0');
        (self.digits.len() + zeros <= limit).then(|| digits.chain(repeat_n(0, zeros)))
    }

    /// Like [`Self::shifted`], as a number of at most 30 digits.
    pub(crate) fn scaled(&self, places: usize) -> Option<i128> {
        let size = self
            .shifted(places, INTEGER_DIGITS + 10)?
            .fold(0, |sum, it| sum * 10 + i128::from(it));
        Some(if self.is_negative { -size } else { size })
    }
}

/// The integer that `text` stands for exactly, such as 100 for `1e2`.
pub(crate) fn integer<T: TryFrom<i128>>(text: &str) -> Option<T> {
    let plain = text.parse::<i64>().ok().map(i128::from);
    plain
        .or_else(|| Exact::parse(text)?.scaled(0))?
        .try_into()
        .ok()
}

/// The nearest float or double. `None` if the number is too large for the type, or so small that it would become 0.
pub(crate) fn nearest<T: FromStr + Into<f64> + Copy>(text: &str) -> Option<T> {
    let number: T = text.parse().ok()?;
    let wide: f64 = number.into();
    (wide.is_finite() && (wide != 0.0 || Exact::parse(text)?.is_zero())).then_some(number)
}

/// Like [`nearest`], for a number or one of the strings for the three values that JSON lacks.
pub(crate) fn real<T: FromStr + Into<f64> + Copy>(value: Json<'_>) -> Option<T> {
    match value.number() {
        Some(digits) => nearest(digits),
        None => value
            .string()
            .filter(|it| matches!(&**it, "NaN" | "Infinity" | "-Infinity"))?
            .parse()
            .ok(),
    }
}

/// Whether `text` is the same number as the shortest digits of `double`, so that a reader sees what was written.
pub(crate) fn is_shown_as(double: f64, text: &str) -> bool {
    Exact::parse(&format!("{double:e}")) == Exact::parse(text)
}
