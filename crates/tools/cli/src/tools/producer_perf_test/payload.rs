//! The keys and values of the records.

use std::{
    fs::File,
    io::{ErrorKind, Read as _},
    path,
};

use ottla_types::Saturate;
use regex::Regex;

use crate::{
    args::argparse::Matches,
    io::Sink,
    java::exception::Exception,
    shared::{
        input::malformed,
        perf::{check_record_size, random::SplitMix},
        subscription::bad_pattern,
    },
};

/// The largest payload file.
const MAX_FILE_BYTES: u64 = 256 << 20;

/// A sequence of values. It is the same in each run with the same seed.
pub(super) enum Payloads {
    /// Random letters. The buffer has the size of a value.
    Letters(Vec<u8>),
    /// Random choices from a list that is not empty.
    Choices(Vec<Box<[u8]>>),
    /// The index of each record in decimal. The buffer has room for every `u64`.
    Monotonic([u8; 20]),
}

impl Payloads {
    pub(super) fn of(matches: &Matches, out: &Sink) -> Result<Self, Exception> {
        if let Some(size) = matches.integer("--record-size") {
            check_record_size(size.saturate())?;
            return Ok(Self::Letters(vec![0; size.saturate()]));
        }
        let Some(file) = matches.value("--payload-file") else {
            return Ok(Self::Monotonic([0; 20]));
        };
        let absolute = path::absolute(file).unwrap_or_else(|_| file.into());
        out.line(format_args!(
            "Reading payloads from: {}",
            absolute.display()
        ));
        let text = read(file)?;
        let delimiter = matches.value("--payload-delimiter").unwrap_or_default();
        let delimiter = Regex::new(delimiter).map_err(|_| bad_pattern(delimiter))?;
        let choices = split(&text, &delimiter);
        out.line(format_args!("Number of records read: {}", choices.len()));
        if choices.is_empty() {
            let message = "No payload file, record size or payload-monotonic option provided.";
            return Err(Exception::illegal_argument(message));
        }
        Ok(Self::Choices(choices))
    }

    /// The next value, for the record with the number `index`.
    pub(super) fn next(&mut self, index: u64, random: &mut SplitMix) -> &[u8] {
        match self {
            Self::Letters(buffer) => {
                random.fill_with_letters(buffer);
                buffer
            }
            Self::Choices(choices) => {
                let chosen: usize = random.below(choices.len().saturate()).saturate();
                choices.get(chosen).map_or(&[], |choice| choice)
            }
            Self::Monotonic(buffer) => {
                let length = index.checked_ilog10().unwrap_or(0) as usize + 1;
                let digits = &mut buffer[..length];
                let mut rest = index;
                for digit in digits.iter_mut().rev() {
                    *digit = b'0' + (rest % 10) as u8;
                    rest /= 10;
                }
                digits
            }
        }
    }
}

/// The keys of the records: decimal numbers below a bound, which is at least 1.
#[derive(Clone, Copy)]
pub(super) enum Keys {
    None,
    InTurn(u32),
    Random(u32),
}

impl Keys {
    pub(super) fn of(matches: &Matches) -> Self {
        let bound = matches
            .integer("--record-key-range")
            .map(Saturate::saturate);
        match (matches.value("--key-distribution"), bound) {
            (Some("range"), Some(bound)) => Self::InTurn(bound),
            (Some("random"), Some(bound)) => Self::Random(bound),
            _ => Self::None,
        }
    }

    /// The key of the record with the number `index`.
    pub(super) fn next(self, index: u64, random: &mut SplitMix) -> Option<String> {
        match self {
            Self::None => None,
            Self::InTurn(bound) => Some((index % u64::from(bound)).to_string()),
            Self::Random(bound) => Some(random.below(bound).to_string()),
        }
    }
}

/// Reads the file verbatim: a byte order mark and carriage returns are payload, as in Apache Kafka.
fn read(file: &str) -> Result<String, Exception> {
    let mut bytes = Vec::new();
    match File::open(file).and_then(|it| it.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(Exception::of_file(file, &error)),
        Err(_) | Ok(0) => Err(Exception::illegal_argument(
            "File does not exist or empty file provided.",
        )),
        Ok(length) if length as u64 > MAX_FILE_BYTES => Err(Exception::illegal_argument(format!(
            "{file} is larger than the limit of {} MiB",
            MAX_FILE_BYTES >> 20
        ))),
        Ok(_) => String::from_utf8(bytes).map_err(|error| {
            let valid = error
                .as_bytes()
                .iter()
                .take(error.utf8_error().valid_up_to());
            let line = valid.filter(|byte| **byte == b'\n').count() + 1;
            malformed(file, line, "the text is not UTF-8")
        }),
    }
}

/// The texts between delimiters. A delimiter at the start or the end adds no empty text.
fn split(text: &str, delimiter: &Regex) -> Vec<Box<[u8]>> {
    let mut parts = delimiter.split(text).peekable();
    parts.next_if_eq(&"");
    let mut parts: Vec<Box<[u8]>> = parts.map(|part| part.as_bytes().into()).collect();
    parts.pop_if(|last| last.is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_inner_empty_payloads_are_kept() {
        let parts = split(",a,;b;", &Regex::new("[,;]").expect("valid"));
        assert_eq!(parts, ["a", "", "b"].map(|part| part.as_bytes().into()));
    }

    #[test]
    fn monotonic_payloads_are_decimal() {
        let mut payloads = Payloads::Monotonic([0; 20]);
        for index in [0, 9, 10, 1234, u64::MAX, 7] {
            assert_eq!(
                payloads.next(index, &mut SplitMix::default()),
                index.to_string().as_bytes()
            );
        }
    }
}
