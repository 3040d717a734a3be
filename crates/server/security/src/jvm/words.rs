//! The three ways in which text is split into JVM options.

use std::mem::take;

/// The words of a variable that a shell expands without quotes.
pub(super) fn unquoted(text: &str) -> Vec<String> {
    let words = text.split([' ', '\t', '\n']).filter(|it| !it.is_empty());
    // A carriage return from an environment file with Windows line ends is never meant as part of a value.
    let words = words.map(|word| word.trim_end_matches('\r'));
    words.map(str::to_owned).collect()
}

/// The words of a variable or an options file that Java splits. Quotes group, and a backslash is literal.
pub(super) fn quoted(text: &str) -> Result<Vec<String>, String> {
    let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
    for c in text.chars() {
        match (quote, c) {
            (None, '"' | '\'') => quote = Some(c),
            (None, ' ' | '\t'..='\r') => words.push(take(&mut word)),
            (Some(open), _) if open == c => quote = None,
            _ => word.push(c),
        }
    }
    if quote.is_some() {
        return Err("a quote is not closed".to_owned());
    }
    words.push(word);
    Ok(words)
}

/// The words of an `@FILE`. `#` starts a comment outside quotes, and a backslash an escape inside them.
pub(super) fn of_argument_file(text: &str) -> Vec<String> {
    let is_line_end = |c: &char| matches!(c, '\n' | '\r');
    let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
    // The length of the word up to its last quote. A comment discards the rest, and the word goes on after it.
    let mut kept = 0;
    let mut rest = text.chars().peekable();
    while let Some(c) = rest.next() {
        match (quote, c) {
            (_, '\n' | '\r') | (None, ' ' | '\t' | '\x0c') => {
                words.push(take(&mut word));
                (quote, kept) = (None, 0);
            }
            (None, '#') => {
                word.truncate(kept);
                while rest.next_if(|c| !is_line_end(c)).is_some() {}
                while rest.next_if(char::is_ascii_whitespace).is_some() {}
            }
            (None, '"' | '\'') => quote = Some(c),
            (Some(open), _) if open == c => (quote, kept) = (None, word.len()),
            (Some(_), '\\') => match rest.next() {
                Some('\n' | '\r') => while rest.next_if(char::is_ascii_whitespace).is_some() {},
                Some('n') => word.push('\n'),
                Some('r') => word.push('\r'),
                Some('t') => word.push('\t'),
                Some('f') => word.push('\x0c'),
                other => word.extend(other),
            },
            _ => word.push(c),
        }
    }
    words.push(word);
    words
}
