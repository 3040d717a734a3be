//! Text in log lines, messages and displayed commands: names that clients choose, lists, counts, sizes and times.
//!
//! Show names through this module, not with `{:?}` or `escape_debug`, which also escape backslashes, quotes and combining
//! marks. An operator could then not copy a principal such as `User:O=Acme\, Inc.` into an ACL.

mod units;

use std::fmt::{self, Display, Write as _};

use jiff::Timestamp;
pub use units::{Number, UNKNOWN, by_count, compact, counted, duration, grouped, plural, size};

/// Whether a character acts on a terminal, breaks or reorders a line, or is an invisible space.
#[must_use]
pub fn is_unprintable(character: char) -> bool {
    character.is_control()
        || matches!(
            character,
            '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}'
        )
}

/// The length of the longest start of `text` that has no [unprintable](is_unprintable) character.
#[must_use]
pub fn printable_len(text: &[u8]) -> usize {
    const BLOCK: usize = 32;
    // These bytes begin every unprintable character. A test without branches lets the compiler use vector instructions.
    let is_suspect = |byte: &u8| (*byte < b' ') | matches!(byte, 0x7f | 0xc2 | 0xd8 | 0xe2 | 0xef);
    let begins_unprintable = |at: &usize| {
        let rest = &text[*at..text.len().min(at + char::MAX_LEN_UTF8)];
        let first = rest.utf8_chunks().next();
        first.is_some_and(|it| it.valid().starts_with(is_unprintable))
    };
    for (start, block) in (0..).step_by(BLOCK).zip(text.chunks(BLOCK)) {
        if block.iter().fold(false, |any, it| any | is_suspect(it)) {
            let mut suspects = (start..start + block.len()).filter(|at| is_suspect(&text[*at]));
            if let Some(at) = suspects.find(begins_unprintable) {
                return at;
            }
        }
    }
    text.len()
}

/// Displays a value on one line. [Unprintable](is_unprintable) characters are written as in Java and JSON, such as `\n`
/// and `\u001B`. All others stay as they are.
#[derive(Clone, Copy, Debug)]
pub struct Escaped<T> {
    value: T,
}

/// Wraps `value` in an [`Escaped`](struct@Escaped).
#[expect(non_snake_case, reason = "a constructor that keeps the field private")]
pub fn Escaped<T>(value: T) -> Escaped<T> {
    Escaped { value }
}

impl<T: Display> Display for Escaped<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(Escaper(f), "{}", self.value)
    }
}

struct Escaper<'a, 'f>(&'a mut fmt::Formatter<'f>);

impl fmt::Write for Escaper<'_, '_> {
    fn write_str(&mut self, mut text: &str) -> fmt::Result {
        loop {
            let (printable, rest) = text.split_at(printable_len(text.as_bytes()));
            self.0.write_str(printable)?;
            let mut rest = rest.chars();
            match rest.next() {
                None => return Ok(()),
                Some('\n') => self.0.write_str(r"\n")?,
                Some('\r') => self.0.write_str(r"\r")?,
                Some('\t') => self.0.write_str(r"\t")?,
                Some(other) => write!(self.0, r"\u{:04X}", u32::from(other))?,
            }
            text = rest.as_str();
        }
    }
}

/// Like [`Escaped`](struct@Escaped), between double quotes.
#[derive(Clone, Copy, Debug)]
pub struct Quoted<T> {
    value: T,
}

/// Wraps `value` in a [`Quoted`](struct@Quoted).
#[expect(non_snake_case, reason = "a constructor that keeps the field private")]
pub fn Quoted<T>(value: T) -> Quoted<T> {
    Quoted { value }
}

impl<T: Display> Display for Quoted<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", Escaped(&self.value))
    }
}

/// The items, separated by commas.
pub fn joined(items: impl IntoIterator<Item: Display>) -> String {
    Vec::from_iter(items.into_iter().map(|it| it.to_string())).join(", ")
}

/// The first `limit` items and the number of the others, such as `a, b and 3 more`.
pub fn abridged(items: impl IntoIterator<Item: Display>, limit: usize) -> String {
    let mut items = items.into_iter().fuse();
    let shown = joined(items.by_ref().take(limit));
    match items.count() {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

/// A time in UTC, such as `2026-01-31T12:00:00.250Z`. A time that has no date is shown as its number.
#[must_use]
pub fn utc_millis(epoch_ms: i64) -> String {
    Timestamp::from_millisecond(epoch_ms)
        .map_or_else(|_| epoch_ms.to_string(), |time| format!("{time:.3}"))
}

/// Like [`utc_millis`], without trailing zeros in the fraction of a second.
#[must_use]
pub fn utc(epoch_ms: i64) -> String {
    Timestamp::from_millisecond(epoch_ms)
        .map_or_else(|_| epoch_ms.to_string(), |time| time.to_string())
}

/// `word` as one argument that has the same value in sh, bash, zsh and fish.
///
/// The result has no unprintable character, unless `word` ends with a line feed: command substitution drops those, so they
/// stand between quotes. No argument can hold NUL, which becomes the text `\u0000`; dropping it would name something else.
///
/// Quotes do not keep a program from reading `-x` as an option. Pass such a value as `--option=-x`.
#[must_use]
pub fn shell_word(word: &str) -> String {
    // zsh replaces `=name` with the path of a program.
    if !word.is_empty() && !word.starts_with('=') && word.chars().all(is_plain) {
        return word.to_owned();
    }
    let word = word.replace('\0', r"\u0000");
    let body = word.trim_end_matches('\n');
    if !body.contains(is_unprintable) {
        return single_quoted(&word);
    }
    // dash and fish do not have `$'...'`.
    let mut quoted = "\"$(printf '".to_owned();
    for (index, character) in body.char_indices() {
        // printf would take a leading dash for an option.
        if (is_plain(character) || character == ' ') && (index, character) != (0, '-') {
            quoted.push(character);
        } else {
            let mut buffer = [0; 4];
            let bytes = character.encode_utf8(&mut buffer).bytes();
            quoted.extend(bytes.map(|byte| format!(r"\{byte:03o}")));
        }
    }
    quoted.push_str("')\"");
    match &word[body.len()..] {
        "" => quoted,
        line_feeds => quoted + &single_quoted(line_feeds),
    }
}

fn is_plain(character: char) -> bool {
    character.is_ascii_alphanumeric() || "-_.,:/=@+".contains(character)
}

/// Quotes and backslashes stay outside the quotes, since fish reads `\'` and `\\` between them as escapes.
fn single_quoted(text: &str) -> String {
    if text.is_empty() {
        return "''".to_owned();
    }
    let (mut quoted, mut is_open) = (String::new(), false);
    for character in text.chars() {
        let is_escaped = matches!(character, '\'' | '\\');
        if is_escaped == is_open {
            quoted.push('\'');
            is_open = !is_open;
        }
        quoted.extend(is_escaped.then_some('\\'));
        quoted.push(character);
    }
    quoted.extend(is_open.then_some('\''));
    quoted
}

#[cfg(test)]
mod tests {
    use std::{
        io::{ErrorKind, Write as _, stderr},
        process::{Command, Stdio},
        thread,
    };

    use super::*;
    use crate::SplitMix64;

    #[test]
    fn only_unprintable_characters_are_escaped() {
        let principal = "User:CN=\"Zoe\u{308}\" O'Neil 山\u{200c}田,O=Acme\\, Inc.";
        assert_eq!(Escaped(principal).to_string(), principal);
        assert_eq!(
            Quoted("a\r\n\t\x1b[2J\u{85}\u{2028}\u{202e}").to_string(),
            r#""a\r\n\t\u001B[2J\u0085\u2028\u202E""#
        );
    }

    #[test]
    fn the_printable_start_ends_at_each_unprintable_character() {
        for character in '\0'..='\u{10fff}' {
            // The character lies across the end of a block.
            let text = format!("{:31}{character}x", "");
            let expected = if is_unprintable(character) {
                31
            } else {
                text.len()
            };
            assert_eq!(printable_len(text.as_bytes()), expected, "{character:?}");
        }
    }

    #[test]
    fn a_list_counts_the_items_beyond_its_limit() {
        let lists = [0, 2, 3].map(|count| abridged(0..count, 2));
        assert_eq!(lists, ["", "0, 1", "0, 1 and 1 more"]);
    }

    #[test]
    fn common_words_stay_readable() {
        for (word, expected) in [
            ("User:a=1,b", "User:a=1,b"),
            ("", "''"),
            ("=ls", "'=ls'"),
            ("it's $(x)", r"'it'\''s $(x)'"),
            (r"O=A\, B", r"'O=A'\\', B'"),
            ("a\n'1", r#""$(printf 'a\012\0471')""#),
            ("a\0b", r"'a'\\'u0000b'"),
        ] {
            assert_eq!(shell_word(word), expected);
        }
    }

    /// Each piece alone, and random sequences of them. None does harm if a shell runs it.
    fn words() -> Vec<String> {
        let signs =
            "'\"\\`$!#%&*()[]{}<>?|;~^=-+@:,. \t\n\r\x01\x1b\x7f\u{9b}\u{a0}\u{202e}é山😀a07n";
        let mut pieces = Vec::from_iter(signs.chars().map(String::from));
        let longer = r"$(echo) $HOME =sh ~root %self %s {a,b} \' \\ \c \n !! -- ';echo;'";
        pieces.extend(longer.split(' ').map(String::from));
        let mut random = SplitMix64::new(51);
        let mut below =
            |end: usize| usize::try_from(random.below(u64::try_from(end).unwrap())).unwrap();
        let mut words = pieces.clone();
        for _ in 0..600 {
            words.push(
                (0..below(7))
                    .map(|_| &*pieces[below(pieces.len())])
                    .collect(),
            );
        }
        words
    }

    #[test]
    fn every_shell_reads_a_word_as_its_text() {
        let words = words();
        let mut script = String::new();
        for word in &words {
            let quoted = shell_word(word);
            let is_one_line = !quoted.contains(is_unprintable);
            assert_eq!(is_one_line, !word.ends_with('\n'), "{quoted}");
            script += &format!("printf '%s\\000' {quoted}\n");
        }
        for shell in ["sh", "dash", "bash", "zsh -f", "fish --no-config"] {
            let Some(output) = run(shell, &script) else {
                // Not `eprintln!`, which the test harness hides.
                writeln!(stderr(), "skipped: {shell} is not installed").unwrap();
                continue;
            };
            let read = Vec::from_iter(output.split_terminator('\0'));
            for (word, read) in words.iter().zip(&read) {
                assert_eq!(word, read, "{shell}: {}", shell_word(word));
            }
            assert_eq!(read.len(), words.len(), "{shell}");
        }
    }

    /// The output of a script, or `None` if the shell is not installed.
    fn run(shell: &str, script: &str) -> Option<String> {
        let directory = tempfile::tempdir().unwrap();
        let mut words = shell.split(' ');
        let mut command = Command::new(words.next().unwrap());
        command.args(words).current_dir(&directory);
        command
            .env("HOME", directory.path())
            .env("LC_ALL", "C.UTF-8");
        let mut process = match command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn() {
            Err(error) if error.kind() == ErrorKind::NotFound => return None,
            process => process.unwrap(),
        };
        let mut input = process.stdin.take().unwrap();
        let output = thread::scope(|scope| {
            scope.spawn(move || input.write_all(script.as_bytes()).unwrap());
            process.wait_with_output().unwrap()
        });
        assert!(output.status.success(), "{shell}");
        Some(String::from_utf8(output.stdout).unwrap())
    }
}
