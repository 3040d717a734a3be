//! The logical type `decimal`, as text such as `"199.99"`. Avro's JSON encoding would show its bytes as characters.

use std::iter::repeat_n;

use serde_json::Value;

use super::model::{Kind, Node};
use crate::Numbers;

/// The size up to which bytes are converted, which takes quadratic time.
const MAX_BYTES: usize = 64;
/// The digits that always fit into [`MAX_BYTES`].
const MAX_PRECISION: usize = 153;
/// The significant digits that a double always keeps.
const DOUBLE_DIGITS: usize = 15;

#[derive(Clone, Copy, Debug)]
pub(super) struct Decimal {
    precision: usize,
    scale: usize,
    /// The size of a fixed type.
    size: Option<usize>,
}

impl Decimal {
    /// `None` also for invalid parameters, with which the specification says to use the underlying type.
    pub(super) fn of(node: &Node) -> Option<Self> {
        let size = match node.kind {
            Kind::Bytes => None,
            Kind::Fixed(size @ 1..=MAX_BYTES) => Some(size),
            _ => return None,
        };
        node.properties
            .get("logicalType")
            .filter(|it| *it == "decimal")?;
        let number = |value: &Value| usize::try_from(value.as_u64()?).ok();
        let precision = number(node.properties.get("precision")?)?;
        let scale = node.properties.get("scale").map_or(Some(0), number)?;
        ((1..=MAX_PRECISION).contains(&precision) && scale <= precision).then_some(Self {
            precision,
            scale,
            size,
        })
    }

    /// The JSON of `bytes`. `None` if they are to be shown as bytes.
    pub(super) fn value(self, bytes: &[u8], form: Numbers) -> Option<Value> {
        let text = self.text(bytes)?;
        let with_places = |places: usize| {
            let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
            let (fraction, places) = (fraction.trim_end_matches('0'), places.min(MAX_PRECISION));
            format!("{whole}.{fraction:0<places$}")
                .trim_end_matches('.')
                .to_owned()
        };
        match form {
            Numbers::Digits => Some(text.into()),
            Numbers::Places(places) => Some(with_places(places).into()),
            Numbers::Plain => with_places(0).parse().ok().map(Value::Number),
            Numbers::Standard => None,
        }
    }

    /// Whether `bytes` have the type's size, and a value within its precision.
    pub(super) fn holds(self, bytes: &[u8]) -> bool {
        self.size.is_none_or(|it| it == bytes.len())
            && self
                .text(bytes)
                .is_some_and(|it| self.bytes(&it.into()).is_some())
    }

    /// Whether `text` has a point, and is exactly what [`Self::text`] gives for some value.
    pub(super) fn is_printed(self, text: &str) -> bool {
        text.contains('.')
            && self
                .bytes(&text.into())
                .and_then(|it| self.text(&it))
                .is_some_and(|it| it == text)
    }

    /// The text of a big-endian two's complement. `None` if `bytes` are empty or too many.
    fn text(self, bytes: &[u8]) -> Option<String> {
        let is_negative = *bytes.first().filter(|_| bytes.len() <= MAX_BYTES)? >= 0x80;
        let (mut rest, mut digits) = (bytes.to_vec(), String::new());
        if is_negative {
            negate(&mut rest);
        }
        while digits.len() <= self.scale || rest.iter().any(|it| *it != 0) {
            let mut remainder = 0;
            for byte in &mut rest {
                let value = u16::from_be_bytes([remainder, *byte]);
                (*byte, remainder) = ((value / 10).to_le_bytes()[0], (value % 10).to_le_bytes()[0]);
            }
            digits.insert(0, char::from(b'0' + remainder));
        }
        let (whole, fraction) = digits.split_at(digits.len() - self.scale);
        let (sign, point) = (
            if is_negative { "-" } else { "" },
            if self.scale > 0 { "." } else { "" },
        );
        Some([sign, whole, point, fraction].concat())
    }

    /// The bytes of a string or number. `None` if it is no decimal, or would have to be rounded.
    pub(super) fn bytes(self, value: &Value) -> Option<Vec<u8>> {
        let text = match value {
            Value::String(text) => text.clone(),
            // The parser has rounded a longer number already.
            Value::Number(number) if number.is_f64() => {
                Some(number.as_f64()?.to_string()).filter(|it| {
                    it.replace(['-', '.'], "").trim_start_matches('0').len() <= DOUBLE_DIGITS
                })?
            }
            Value::Number(number) => number.to_string(),
            _ => return None,
        };
        let unsigned = text.strip_prefix('-').unwrap_or(&text);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
        let is_number = |part: &str| !part.is_empty() && part.bytes().all(|it| it.is_ascii_digit());
        if !is_number(whole) || !is_number(fraction) {
            return None;
        }
        let (whole, fraction) = (
            whole.trim_start_matches('0'),
            fraction.trim_end_matches('0'),
        );
        let zeros = repeat_n(b'0', self.scale.checked_sub(fraction.len())?);
        if whole.len() + self.scale > self.precision {
            return None;
        }
        let mut bytes = vec![0; MAX_BYTES];
        for digit in whole.bytes().chain(fraction.bytes()).chain(zeros) {
            let mut carry = digit - b'0';
            for byte in bytes.iter_mut().rev() {
                [carry, *byte] = (u16::from(*byte) * 10 + u16::from(carry)).to_be_bytes();
            }
        }
        if unsigned.len() < text.len() {
            negate(&mut bytes);
        }
        let repeats_sign = |pair: &&[u8]| matches!(pair, [0, 0..=0x7f] | [0xff, 0x80..=0xff]);
        let shortest = MAX_BYTES - bytes.windows(2).take_while(repeats_sign).count();
        let size = Some(self.size.unwrap_or(shortest)).filter(|it| *it >= shortest)?;
        Some(bytes.split_off(MAX_BYTES - size))
    }

    /// The description of a valid value, for an error message.
    pub(super) fn expectation(self) -> String {
        let (whole, scale) = (self.precision - self.scale, self.scale);
        format!(
            "a decimal in a string, with at most {whole} digits before the point and {scale} after it"
        )
    }
}

fn negate(bytes: &mut [u8]) {
    let mut carry = true;
    for byte in bytes.iter_mut().rev() {
        (*byte, carry) = (!*byte).overflowing_add(carry.into());
    }
}
