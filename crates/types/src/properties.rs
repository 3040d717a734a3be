//! The syntax of Java's `.properties` files, for configuration files and `meta.properties`.
//!
//! The tests of `ottla_config::Properties` and the fuzz target `properties` cover this module.

use std::fmt::Write as _;

/// A `\u` that is not followed by four hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MalformedEscape {
    /// The first line of the entry, counted from 1.
    pub line: usize,
}

/// The rules for blanks and continued lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Syntax {
    /// The rules of `java.util.Properties`.
    Java,
    /// Tolerates the invisible characters that editors and web pages leave.
    Edited,
}

impl Syntax {
    fn is_blank(self, char: char) -> bool {
        match self {
            Self::Java => matches!(char, ' ' | '\t' | '\u{c}'),
            Self::Edited => is_invisible(char),
        }
    }
}

/// Calls `entry` with the key, the value and the first line number of each entry, in file order.
///
/// # Errors
/// At the first malformed escape.
pub fn parse(
    text: &str,
    syntax: Syntax,
    mut entry: impl FnMut(String, String, usize),
) -> Result<(), MalformedEscape> {
    for (line, text) in logical_lines(text, syntax) {
        let (key, value) = split(&text, syntax);
        entry(unescape(key, line)?, unescape(value, line)?, line);
    }
    Ok(())
}

/// Appends an entry as one line of ASCII, escaped so that [`parse`] gives it back.
pub fn write_entry(text: &mut String, key: &str, value: &str) {
    escape(text, key, true);
    text.push('=');
    escape(text, value, false);
    text.push('\n');
}

/// Decodes ISO-8859-1, the encoding in which Java reads these files.
#[must_use]
pub fn latin_1(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

/// Whether a character is white space, has no width, or is a byte order mark.
#[must_use]
pub fn is_invisible(char: char) -> bool {
    char.is_whitespace()
        || matches!(char, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}')
}

/// Lines without comments and blank ones, continuations joined, each with the number of its first.
fn logical_lines(text: &str, syntax: Syntax) -> Vec<(usize, String)> {
    let is_blank = |char| syntax.is_blank(char);
    let mut lines = Vec::new();
    let mut open: Option<(usize, String)> = None;
    let natural = text.replace("\r\n", "\n");
    let mut natural = natural.split(['\n', '\r']).enumerate().peekable();
    while let Some((index, line)) = natural.next() {
        let mut trimmed = line.trim_start_matches(is_blank);
        // Stray blanks after the backslash of a list that continues on an indented line.
        if syntax == Syntax::Edited
            && trimmed
                .trim_end()
                .strip_suffix('\\')
                .is_some_and(|it| it.trim_end().ends_with(','))
            && natural
                .peek()
                .is_some_and(|(_, next)| next.starts_with(is_blank))
        {
            trimmed = trimmed.trim_end();
        }
        if open.is_none() && (trimmed.is_empty() || trimmed.starts_with(['#', '!'])) {
            continue;
        }
        let (start, mut joined) = open.take().unwrap_or_else(|| (index + 1, String::new()));
        let trailing = trimmed.len() - trimmed.trim_end_matches('\\').len();
        let continues = trailing % 2 == 1;
        joined.push_str(&trimmed[..trimmed.len() - usize::from(continues)]);
        if !continues || natural.peek().is_none() {
            lines.push((start, joined));
        } else if !joined.is_empty() {
            open = Some((start, joined));
        }
    }
    lines.extend(open);
    lines
}

/// Splits a line at the first `=`, `:` or blank that is not escaped; blanks around it go.
fn split(line: &str, syntax: Syntax) -> (&str, &str) {
    let is_blank = |char| syntax.is_blank(char);
    let mut escaped = false;
    let end = line.char_indices().find(|(_, char)| {
        let ends = !escaped && (matches!(char, '=' | ':') || is_blank(*char));
        escaped = !escaped && *char == '\\';
        ends
    });
    let Some((end, _)) = end else {
        return (line, "");
    };
    let (key, rest) = line.split_at(end);
    let rest = rest.trim_start_matches(is_blank);
    let value = rest.strip_prefix(['=', ':']).unwrap_or(rest);
    (key, value.trim_start_matches(is_blank))
}

/// Resolves escapes. `\uXXXX` is a UTF-16 unit, so a character beyond the first plane takes two.
fn unescape(text: &str, line: usize) -> Result<String, MalformedEscape> {
    if !text.contains('\\') {
        return Ok(text.to_owned());
    }
    let mut units: Vec<u16> = Vec::with_capacity(text.len());
    let mut buffer = [0; 2];
    let mut rest = text.chars();
    while let Some(char) = rest.next() {
        let char = match char {
            '\\' => match rest.next() {
                Some('u') => {
                    let unit = hex_unit(&mut rest).ok_or(MalformedEscape { line })?;
                    units.push(unit);
                    continue;
                }
                Some('t') => '\t',
                Some('n') => '\n',
                Some('r') => '\r',
                Some('f') => '\u{c}',
                Some(other) => other,
                None => continue,
            },
            other => other,
        };
        units.extend_from_slice(char.encode_utf16(&mut buffer));
    }
    Ok(String::from_utf16_lossy(&units))
}

fn hex_unit(rest: &mut std::str::Chars<'_>) -> Option<u16> {
    let mut unit: u16 = 0;
    for _ in 0..4 {
        let digit = rest.next()?.to_digit(16)?;
        unit = unit << 4 | u16::try_from(digit).ok()?;
    }
    Some(unit)
}

fn escape(text: &mut String, plain: &str, is_key: bool) {
    for (index, char) in plain.chars().enumerate() {
        match char {
            ' ' if is_key || index == 0 => text.push_str("\\ "),
            '\t' => text.push_str("\\t"),
            '\n' => text.push_str("\\n"),
            '\r' => text.push_str("\\r"),
            '\u{c}' => text.push_str("\\f"),
            '\\' | '=' | ':' | '#' | '!' => {
                text.push('\\');
                text.push(char);
            }
            ' '..='~' => text.push(char),
            other => {
                for unit in other.encode_utf16(&mut [0; 2]) {
                    write!(text, "\\u{unit:04X}").unwrap_or_default();
                }
            }
        }
    }
}
