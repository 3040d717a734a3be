//! The tokens of a `.proto` file: words, strings and punctuation.

use crate::SchemaError;

/// A position in a text. It is always at the start of a token, or at the end.
#[derive(Clone, Copy)]
pub(super) struct Lexer<'a> {
    text: &'a str,
    rest: &'a str,
}

/// Whether `c` can be part of a name or a number.
pub(super) fn is_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-' | '+')
}

/// An integer in decimal, octal or hexadecimal notation.
pub(super) fn integer(word: &str) -> Option<i128> {
    let digits = word.strip_prefix(['-', '+']).unwrap_or(word);
    let (digits, radix) = match digits.as_bytes() {
        [b'0', b'x' | b'X', ..] => (&digits[2..], 16),
        [b'0', ..] => (digits, 8),
        _ => (digits, 10),
    };
    let value = i128::from(u64::from_str_radix(digits, radix).ok()?);
    Some(if word.starts_with('-') { -value } else { value })
}

/// A string's contents, in the two ways in which an escape such as `\xff` is read.
#[derive(Default)]
pub(super) struct Quoted {
    /// Each escape is one character, as Confluent's registry reads it.
    pub(super) text: String,
    /// Each escape is one byte.
    pub(super) bytes: Vec<u8>,
}

impl<'a> Lexer<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        let mut lexer = Self { text, rest: text };
        lexer.advance(if text.starts_with('\u{feff}') { 3 } else { 0 });
        lexer
    }

    /// Skips `length` bytes, and the white space and comments after them. An unclosed comment stays, and fits no rule.
    fn advance(&mut self, length: usize) {
        self.rest = &self.rest[length..];
        loop {
            self.rest = self.rest.trim_ascii_start();
            if let Some(comment) = self.rest.strip_prefix("//") {
                self.rest = comment.split_once('\n').map_or("", |(_, rest)| rest);
            } else if let Some(comment) = self.rest.strip_prefix("/*")
                && let Some((_, rest)) = comment.split_once("*/")
            {
                self.rest = rest;
            } else {
                return;
            }
        }
    }

    pub(super) fn offset(&self) -> usize {
        self.text.len() - self.rest.len()
    }

    /// An error at the current position.
    pub(super) fn error(&self, reason: &str) -> SchemaError {
        let before = &self.text[..self.offset()];
        let line = before.matches('\n').count() + 1;
        let column = before.chars().rev().take_while(|&c| c != '\n').count() + 1;
        SchemaError::new(format!(
            "Syntax error in line {line}, column {column}: {reason}"
        ))
    }

    pub(super) fn peek(&self) -> Option<char> {
        self.rest.chars().next()
    }

    pub(super) fn at_string(&self) -> bool {
        self.rest.starts_with(['"', '\''])
    }

    /// Takes `symbol` if it is next.
    pub(super) fn take(&mut self, symbol: char) -> bool {
        let found = self.rest.starts_with(symbol);
        if found {
            self.advance(symbol.len_utf8());
        }
        found
    }

    pub(super) fn expect(&mut self, symbol: char) -> Result<(), SchemaError> {
        if self.take(symbol) {
            Ok(())
        } else {
            Err(self.error(&format!("expected '{symbol}'")))
        }
    }

    /// The next word, which is empty if something else follows.
    pub(super) fn peek_word(&self) -> &'a str {
        let length = self.rest.find(|c| !is_word(c));
        &self.rest[..length.unwrap_or(self.rest.len())]
    }

    /// Takes `keyword` if it is next.
    pub(super) fn keyword(&mut self, keyword: &str) -> bool {
        let rest = self.rest.strip_prefix(keyword);
        let found = rest.is_some_and(|rest| !rest.starts_with(is_word));
        if found {
            self.advance(keyword.len());
        }
        found
    }

    /// A name or a number. White space may follow a sign, and the dots of a name.
    pub(super) fn word(&mut self) -> Result<String, SchemaError> {
        let mut word = String::new();
        loop {
            let part = self.peek_word();
            if part.is_empty() {
                return Err(self.error("expected a name or a number"));
            }
            word.push_str(part);
            self.advance(part.len());
            let is_number = word.starts_with(|c: char| c.is_ascii_digit() || c == '-');
            if word != "-" && (is_number || !word.ends_with('.')) {
                return Ok(word);
            }
        }
    }

    /// A name without dots.
    pub(super) fn identifier(&mut self) -> Result<&'a str, SchemaError> {
        let mut parts = self.rest.split(|c| c == '.' || !is_word(c));
        let name = parts.next().filter(|name| !name.is_empty());
        let name = name.ok_or_else(|| self.error("expected a name"))?;
        self.advance(name.len());
        Ok(name)
    }

    pub(super) fn number(&mut self) -> Result<i32, SchemaError> {
        let start = *self;
        let number = integer(&self.word()?).and_then(|number| i32::try_from(number).ok());
        number.ok_or_else(|| start.error("expected an integer of 32 bits"))
    }

    /// A string, joined with those that follow it directly.
    pub(super) fn string(&mut self) -> Result<Quoted, SchemaError> {
        if !self.at_string() {
            return Err(self.error("expected a string"));
        }
        let mut quoted = Quoted::default();
        while let Some(quote @ ('"' | '\'')) = self.peek() {
            let rest = unescape(&self.rest[1..], Some(quote), &mut quoted)
                .ok_or_else(|| self.error("the string has no end, or an invalid escape"))?;
            self.advance(self.rest.len() - rest.len());
        }
        Ok(quoted)
    }
}

/// Reads `text` up to the character `end`, or else completely, and returns what follows.
pub(super) fn unescape<'a>(text: &'a str, end: Option<char>, out: &mut Quoted) -> Option<&'a str> {
    let mut chars = text.chars();
    loop {
        let mut c = match chars.next() {
            next if next == end => return Some(chars.as_str()),
            next => next?,
        };
        if c == '\\' {
            let escape = chars.as_str();
            c = chars.next()?;
            let numeric = match c {
                'x' | 'X' => Some((chars.as_str(), 16, 2)),
                '0'..='7' => Some((escape, 8, 3)),
                _ => None,
            };
            if let Some((digits, radix, most)) = numeric {
                let length = digits.chars().take(most).take_while(|c| c.is_digit(radix));
                let (digits, rest) = digits.split_at(length.count());
                let byte = u8::from_str_radix(digits, radix).ok()?;
                out.text.push(byte.into());
                out.bytes.push(byte);
                chars = rest.chars();
                continue;
            }
            let known = ESCAPES.iter().find(|escape| escape.0 == c);
            c = known.map_or(c, |escape| escape.1);
            if let Some((character, rest)) = unicode_escape(escape) {
                (c, chars) = (character, rest.chars());
            }
        }
        out.text.push(c);
        out.bytes.extend(c.encode_utf8(&mut [0; 4]).bytes());
    }
}

/// The character of `u00e9`, `U0001f600` or a surrogate pair at the start of `text`, and the rest.
fn unicode_escape(text: &str) -> Option<(char, &str)> {
    fn code<'a>(text: &'a str, prefix: &str, length: usize) -> Option<(u32, &'a str)> {
        let (digits, rest) = text.strip_prefix(prefix)?.split_at_checked(length)?;
        let code = digits
            .chars()
            .try_fold(0, |code, c| Some(code << 4 | c.to_digit(16)?))?;
        Some((code, rest))
    }
    let (high, rest) = code(text, "u", 4).or_else(|| code(text, "U", 8))?;
    match (high, code(rest, "\\u", 4)) {
        (0xd800..0xdc00, Some((low @ 0xdc00..0xe000, rest))) => Some((
            char::from_u32(0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00))?,
            rest,
        )),
        _ => Some((char::from_u32(high)?, rest)),
    }
}

/// The letters that follow a backslash, and the characters that they stand for.
pub(super) const ESCAPES: [(char, char); 10] = [
    ('a', '\x07'),
    ('b', '\x08'),
    ('f', '\x0c'),
    ('n', '\n'),
    ('r', '\r'),
    ('t', '\t'),
    ('v', '\x0b'),
    ('\\', '\\'),
    ('\'', '\''),
    ('"', '"'),
];

/// The escaped form of any bytes, in ASCII.
pub(super) fn escape_bytes(bytes: &[u8]) -> String {
    let mut text = String::new();
    for &byte in bytes {
        match byte {
            b'"' | b'\'' | b'\\' => text.extend(['\\', byte.into()]),
            b' '..=b'~' => text.push(byte.into()),
            _ => text.push_str(&format!("\\{byte:03o}")),
        }
    }
    text
}
