//! The logical type `decimal`, as text such as `"199.99"`. Avro's JSON encoding would show its bytes as characters.

use serde_json::Value;

use super::model::{Kind, Node};
use crate::{Numbers, number::Exact};

/// The size up to which bytes are converted, which takes quadratic time.
const MAX_BYTES: usize = 64;
/// The digits that always fit into [`MAX_BYTES`].
const MAX_PRECISION: usize = 153;
/// The shortest text in which letters count as a unit or a word. Shorter ones are the bytes of too many ordinary amounts.
const MIN_WITH_UNIT: usize = 4;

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
        let precision = number(node.properties.get("precision")?)?.min(MAX_PRECISION);
        let scale = node.properties.get("scale").map_or(Some(0), number)?;
        (precision > 0 && scale <= precision).then_some(Self {
            precision,
            scale,
            size,
        })
    }

    /// The JSON of `bytes`. `None` if they are to be shown as bytes.
    pub(super) fn json(self, bytes: &[u8], form: Numbers) -> Option<String> {
        let text = self.text(bytes)?;
        let with_places = |places: usize| {
            let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
            let (fraction, places) = (fraction.trim_end_matches('0'), places.min(MAX_PRECISION));
            format!("{whole}.{fraction:0<places$}")
                .trim_end_matches('.')
                .to_owned()
        };
        match form {
            Numbers::Digits => Some(format!("\"{text}\"")),
            Numbers::Places(places) => Some(format!("\"{}\"", with_places(places))),
            Numbers::Plain => Some(with_places(0)),
            Numbers::Standard | Numbers::Guarded => None,
        }
    }

    /// Whether `bytes` have the type's size, and a value within its precision.
    pub(super) fn holds(self, bytes: &[u8]) -> bool {
        self.size.is_none_or(|it| it == bytes.len())
            && self.text(bytes).is_some_and(|it| self.bytes(&it).is_some())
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

    /// The bytes of the number in `text`. `None` if it is no number, or would have to be rounded.
    pub(super) fn bytes(self, text: &str) -> Option<Vec<u8>> {
        let number = Exact::parse(text)?;
        let mut bytes = vec![0; MAX_BYTES];
        for mut carry in number.shifted(self.scale, self.precision)? {
            for byte in bytes.iter_mut().rev() {
                [carry, *byte] = (u16::from(*byte) * 10 + u16::from(carry)).to_be_bytes();
            }
        }
        if number.is_negative {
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
        format!("a decimal with at most {whole} digits before the point and {scale} after it")
    }
}

/// Whether the schema calls `node` a decimal, even one that [`Decimal`] cannot convert.
pub(super) fn is_declared(node: &Node) -> bool {
    let name = node.properties.get("logicalType");
    name.is_some_and(|it| it == "decimal" || it == "big-decimal")
}

/// Whether `text` is more likely to be meant as a number, or as a word in its place, than as the bytes of one.
///
/// Digits alone are also the bytes of ordinary amounts: "09" is 123.45. So they pass if the standard `form` was asked for.
pub(super) fn resembles_number(text: &str, form: Numbers) -> bool {
    let is_numeric = |it: &u8| it.is_ascii_digit() || matches!(it, b'.' | b',');
    let is_sign = |it: char| " $£¥%".contains(it);
    let is_unit =
        |it: char| is_sign(it) || (text.len() >= MIN_WITH_UNIT && it.is_ascii_alphabetic());
    let is_number = [text.trim_matches(is_sign), text.trim_matches(is_unit)]
        .iter()
        .any(|it| it.replace(',', ".").parse::<f64>().is_ok());
    // This finds amounts with groups, such as "1,299.00 EUR".
    let is_amount = text
        .chars()
        .all(|it| it.is_ascii_graphic() || it.is_whitespace() || is_sign(it))
        && text.contains(|it: char| it.is_ascii_digit())
        && text
            .as_bytes()
            .windows(3)
            .any(|it| it.iter().all(is_numeric));
    let is_word = text.eq_ignore_ascii_case("n/a")
        || (text.len() >= MIN_WITH_UNIT && text.bytes().all(|it| it.is_ascii_alphabetic()));
    (is_number || is_amount || is_word) && (form != Numbers::Standard || text.contains('.'))
}

/// The JSON string of `text`, marked as bytes by an escaped digit or letter. No JSON library escapes these characters.
pub(super) fn marked(text: &str) -> String {
    let mut json = String::from('"');
    let mut is_marked = false;
    for character in text.chars() {
        let is_mark = !is_marked && character.is_ascii_alphanumeric();
        is_marked |= is_mark;
        match is_mark || character.is_control() || matches!(character, '"' | '\\') {
            true => json.push_str(&format!("\\u{:04x}", u32::from(character))),
            false => json.push(character),
        }
    }
    json + "\""
}

/// Whether the JSON string `raw` has the mark of [`marked`].
pub(super) fn is_marked(raw: &str) -> bool {
    let escapes = raw.split("\\\\").flat_map(|it| it.split("\\u00").skip(1));
    escapes
        .filter_map(|it| u8::from_str_radix(it.get(..2)?, 16).ok())
        .any(|it| it.is_ascii_alphanumeric())
}

/// The description of a valid decimal in a standard `form`, for an error message.
pub(super) fn standard_expectation(form: Numbers) -> &'static str {
    match form {
        Numbers::Guarded => {
            "a decimal as a number without quotes, or as its bytes (add notation=readable to the URL if strings have digits, \
             or notation=standard if they have bytes)"
        }
        _ => "a decimal as a number without quotes, or as its bytes in Avro's standard JSON",
    }
}

fn negate(bytes: &mut [u8]) {
    let mut carry = true;
    for byte in bytes.iter_mut().rev() {
        (*byte, carry) = (!*byte).overflowing_add(carry.into());
    }
}
