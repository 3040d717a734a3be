//! The tokens of JAAS text. Java reads it with a `StreamTokenizer`, whose rules decide what needs quotes.

/// Skipped at the start of a text. Java reads it as a letter.
pub(super) const BYTE_ORDER_MARK: char = '\u{feff}';

/// A token. It has no `Debug`, since it may be a password.
#[derive(PartialEq, Eq)]
pub(super) enum Token {
    /// A bare word, or a quoted string without its quotes.
    Text(String),
    /// A string in single quotes in a file, which is valid only as the name of a section.
    SingleQuoted(String),
    /// A bare number, which is valid nowhere.
    Number,
    Symbol(char),
}

/// The tokens of a text, without its comments.
pub(super) struct Tokens<'t> {
    whole: &'t str,
    rest: &'t str,
    /// Whether the text is a JAAS file, in which `*` is a letter and single quotes are restricted.
    is_file: bool,
}

impl<'t> Tokens<'t> {
    pub(super) fn of_setting(text: &'t str) -> Self {
        Self {
            whole: text,
            rest: text.trim_start_matches(BYTE_ORDER_MARK),
            is_file: false,
        }
    }

    pub(super) fn of_file(text: &'t str) -> Self {
        Self {
            is_file: true,
            ..Self::of_setting(text)
        }
    }

    /// The number of the line on which the last token ends.
    pub(super) fn line(&self) -> usize {
        let read = &self.whole[..self.whole.len() - self.rest.len()];
        1 + read.matches('\n').count()
    }

    fn take_while(&mut self, belongs: impl Fn(char) -> bool) -> &'t str {
        let end = self.rest.find(|c| !belongs(c)).unwrap_or(self.rest.len());
        let (taken, rest) = self.rest.split_at(end);
        self.rest = rest;
        taken
    }

    fn take_if(&mut self, belongs: impl Fn(char) -> bool) -> Option<char> {
        let first = self.rest.chars().next().filter(|c| belongs(*c))?;
        self.rest = &self.rest[first.len_utf8()..];
        Some(first)
    }

    /// Skips white space and comments. Even a single slash starts a comment.
    fn skip_blanks(&mut self) {
        loop {
            self.take_while(|c| c <= ' ');
            if let Some(comment) = self.rest.strip_prefix("/*") {
                self.rest = comment.split_once("*/").map_or("", |(_, after)| after);
            } else if self.take_if(|c| c == '/').is_some() {
                // The next character belongs to the comment even if it ends the line.
                self.take_if(|_| true);
                self.take_while(|c| !is_line_end(c));
            } else {
                return;
            }
        }
    }

    /// The rest of a quoted string, which ends at its quote or at the end of the line.
    fn quoted(&mut self, quote: char) -> String {
        let mut text = String::new();
        while let Some(c) = self.take_if(|c| !is_line_end(c)).filter(|c| *c != quote) {
            text.extend(if c == '\\' { self.escaped() } else { Some(c) });
        }
        text
    }

    fn escaped(&mut self) -> Option<char> {
        Some(match self.take_if(|_| true)? {
            'a' => '\x07',
            'b' => '\x08',
            'f' => '\x0c',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\x0b',
            first @ '0'..='7' => {
                let further = if first <= '3' { 2 } else { 1 };
                let digits = (0..further).map_while(|_| self.take_if(|c| c.is_digit(8)));
                let digits = std::iter::once(first).chain(digits);
                let values = digits.filter_map(|digit| digit.to_digit(8));
                char::from_u32(values.fold(0, |code, value| code * 8 + value))?
            }
            other => other,
        })
    }
}

impl Iterator for Tokens<'_> {
    type Item = Token;

    fn next(&mut self) -> Option<Token> {
        self.skip_blanks();
        let is_file = self.is_file;
        let starts_word = |c| is_letter(c) || is_file && c == '*';
        if self.rest.starts_with(starts_word) {
            let word = self.take_while(|c| starts_word(c) || is_numeric(c));
            return Some(Token::Text(word.to_owned()));
        }
        Some(match self.take_if(|_| true)? {
            '\'' if is_file => Token::SingleQuoted(self.quoted('\'')),
            quote @ ('"' | '\'') => Token::Text(self.quoted(quote)),
            first if is_numeric(first) => {
                self.take_while(is_numeric);
                Token::Number
            }
            symbol => Token::Symbol(symbol),
        })
    }
}

const fn is_letter(c: char) -> bool {
    c.is_ascii_alphabetic() || matches!(c, '_' | '$') || c >= '\u{a0}'
}

const fn is_numeric(c: char) -> bool {
    c.is_ascii_digit() || matches!(c, '.' | '-')
}

const fn is_line_end(c: char) -> bool {
    matches!(c, '\n' | '\r')
}
