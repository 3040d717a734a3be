//! Reads the YAML of an exporter's file: mappings, sequences and scalars, in block and flow style.
//!
//! All scalars are strings. Anchors, aliases and tags are errors.

use serde_json::{Map, Value};

const MAX_DEPTH: usize = 32;

/// Parses a document. An error is the number of the line.
pub(super) fn parse(text: &str) -> Result<Value, usize> {
    let text = text.trim_start_matches('\u{feff}');
    let mut parser = Parser { text, rest: text };
    parser.skip_blanks();
    parser.take("---");
    let value = parser.block(0, 0);
    parser.skip_blanks();
    let value = value.filter(|_| parser.rest.is_empty());
    value.ok_or_else(|| parser.read().matches('\n').count() + 1)
}

struct Parser<'a> {
    text: &'a str,
    rest: &'a str,
}

/// Whether `text` begins with `sign`, followed by white space or by nothing.
fn has_indicator(text: &str, sign: char) -> bool {
    let rest = text.strip_prefix(sign);
    rest.is_some_and(|it| it.chars().next().is_none_or(char::is_whitespace))
}

impl<'a> Parser<'a> {
    fn read(&self) -> &'a str {
        &self.text[..self.text.len() - self.rest.len()]
    }

    fn take(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix);
        rest.map(|rest| self.rest = rest).is_some()
    }

    fn take_line(&mut self) -> &'a str {
        let line;
        (line, self.rest) = self
            .rest
            .split_at(self.rest.find('\n').unwrap_or(self.rest.len()));
        line
    }

    fn skip_blanks(&mut self) {
        self.rest = self.rest.trim_start();
        while self.rest.starts_with('#') {
            self.take_line();
            self.rest = self.rest.trim_start();
        }
    }

    /// Moves to the next token, and returns its column. `None` at the end.
    fn next_column(&mut self) -> Option<usize> {
        self.skip_blanks();
        let line = self.read().rsplit('\n').next()?;
        (!self.rest.is_empty()).then_some(line.len())
    }

    /// The value that follows, if it is indented by at least `indent`.
    fn block(&mut self, indent: usize, depth: usize) -> Option<Value> {
        let Some(column) = self.next_column().filter(|it| *it >= indent) else {
            return Some(Value::Null);
        };
        if depth > MAX_DEPTH {
            return None;
        }
        if self.rest.starts_with(['[', '{']) {
            return self.flow(depth);
        }
        if has_indicator(self.rest, '-') {
            let mut items = Vec::new();
            while self.next_column() == Some(column) && has_indicator(self.rest, '-') {
                self.take("-");
                items.push(self.block(column + 1, depth + 1)?);
            }
            return Some(items.into());
        }
        let mut lines = Vec::new();
        if self.take("|") || self.take(">") {
            self.take_line();
        } else {
            let first = self.scalar(false)?;
            if has_indicator(self.rest, ':') {
                return self.mapping(first, column, depth);
            }
            lines.push(first);
        }
        while self.next_column().is_some_and(|it| it >= indent) {
            lines.push(self.take_line().trim_end().to_owned());
        }
        Some(lines.join(" ").into())
    }

    /// A block mapping, from the colon after its first key.
    fn mapping(&mut self, mut key: String, column: usize, depth: usize) -> Option<Value> {
        let mut entries = Map::new();
        while self.take(":") {
            // A sequence may be in the column of its key.
            let is_sequence = self.next_column() == Some(column) && has_indicator(self.rest, '-');
            entries.insert(
                key,
                self.block(column + usize::from(!is_sequence), depth + 1)?,
            );
            match self.next_column() {
                Some(next) if next > column => break,
                Some(next) if next == column => key = self.scalar(false)?,
                _ => return Some(entries.into()),
            }
        }
        None
    }

    fn flow(&mut self, depth: usize) -> Option<Value> {
        self.skip_blanks();
        let end = match () {
            () if depth > MAX_DEPTH => return None,
            () if self.take("[") => "]",
            () if self.take("{") => "}",
            () => return self.scalar(true).map(Value::from),
        };
        let (mut items, mut entries) = (Vec::new(), Map::new());
        loop {
            self.skip_blanks();
            if self.take(end) {
                return Some(if end == "]" {
                    items.into()
                } else {
                    entries.into()
                });
            }
            if end == "]" {
                items.push(self.flow(depth + 1)?);
            } else {
                let key = self.scalar(true)?;
                self.take(":").then_some(())?;
                entries.insert(key, self.flow(depth + 1)?);
            }
            self.skip_blanks();
            if !self.take(",") && !self.rest.starts_with(end) {
                return None;
            }
        }
    }

    /// A scalar on one line, and the spaces after it.
    fn scalar(&mut self, is_in_flow: bool) -> Option<String> {
        let text = match self.rest.chars().next()? {
            '&' | '*' | '!' => return None,
            quote @ ('"' | '\'') => self.quoted(quote)?,
            _ => {
                let is_end = |(at, sign): &(usize, char)| {
                    let rest = &self.rest[*at..];
                    *sign == '\n'
                        || (is_in_flow && ",[]{}".contains(*sign))
                        || has_indicator(rest, ':')
                        || rest.starts_with(" #")
                        || rest.starts_with("\t#")
                };
                let end = self
                    .rest
                    .char_indices()
                    .find(is_end)
                    .map_or(self.rest.len(), |it| it.0);
                let text;
                (text, self.rest) = self.rest.split_at(end);
                text.trim_end().to_owned()
            }
        };
        self.rest = self.rest.trim_start_matches([' ', '\t']);
        Some(text)
    }

    fn quoted(&mut self, quote: char) -> Option<String> {
        let (mut text, mut signs) = (String::new(), self.rest[1..].chars());
        loop {
            match (signs.next()?, quote) {
                ('\'', '\'') if signs.as_str().starts_with('\'') => text.extend(signs.next()),
                (sign, _) if sign == quote => break,
                ('\\', '"') => match signs.next()? {
                    'n' => text.push('\n'),
                    't' => text.push('\t'),
                    '\n' => signs = signs.as_str().trim_start().chars(),
                    sign @ ('\\' | '"' | '/' | ' ') => text.push(sign),
                    _ => return None,
                },
                ('\n', _) => {
                    text.truncate(text.trim_end().len());
                    text.push(' ');
                    signs = signs.as_str().trim_start().chars();
                }
                (sign, _) => text.push(sign),
            }
        }
        self.rest = signs.as_str();
        Some(text)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn block_and_flow_style_give_the_same_value() {
        let expected = json!({"names": ["a:b=*,*", "it's"], "rules": [{"pattern": "a<(\\w+), b>", "labels": {"c": "$1"}}, {}]});
        let block = "# Text\n---\nnames:\n- a:b=*,* # Text\n- 'it''s'\nrules:\n  - pattern : a<(\\w+),\n      b>\n    labels:\n      c: \"$1\"\n\n  - {}\n";
        let folded = "names: [\"a:b=*,*\",\n  it's,]\nrules:\n- pattern: >-\n    a<(\\w+),\n    b>\n  labels: {c: $1}\n- {}";
        for text in [
            block,
            &block.replace('\n', "\r\n"),
            folded,
            &expected.to_string(),
        ] {
            assert_eq!(parse(text).as_ref(), Ok(&expected), "{text}");
        }
    }

    #[test]
    fn what_is_not_understood_is_an_error() {
        for (text, line) in [
            ("a: b\nc: *alias", 2),
            ("a: [b", 1),
            ("a: 'b", 1),
            ("a:\n    b: c\n  d: e", 3),
            ("a: b\nc", 2),
            (&"[".repeat(100_000), 1),
        ] {
            assert_eq!(parse(text), Err(line), "{text}");
        }
    }
}
