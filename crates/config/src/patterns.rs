//! Lists of Java regular expressions that select topics, groups and topic settings.
//!
//! The `regex` crate has no look-around. The forms that filters commonly use are evaluated as separate expressions:
//! look-ahead at the start of an alternative or after fixed text, look-behind at its end, and `((?!X).)*`.

use std::sync::Arc;

use regex::{Regex, RegexBuilder};

/// The compiled size of a list in a setting.
const LIST_BYTES: usize = 64 << 20;

/// The reason why an expression cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PatternError {
    /// The expression is malformed or too large.
    #[error("{0}")]
    Invalid(String),
    /// The expression has a construct that is not supported.
    #[error("{0}")]
    Unsupported(&'static str),
}

/// Names that match `include` and do not match `exclude`.
#[derive(Clone, Debug, Default)]
pub struct Filter {
    /// The names to select.
    pub include: Patterns,
    /// The exceptions.
    pub exclude: Patterns,
}

impl Filter {
    /// Whether `name` is selected.
    #[must_use]
    pub fn accepts(&self, name: &str) -> bool {
        self.include.matches(name) && !self.exclude.matches(name)
    }
}

/// A list of expressions, one of which must match a whole name. An empty list matches nothing.
#[derive(Clone, Debug, Default)]
pub struct Patterns {
    /// The expressions as they were given.
    pub items: Arc<[String]>,
    /// Each alternative is a list of expressions, with the result that each must have.
    alternatives: Arc<[Vec<(Regex, bool)>]>,
}

impl Patterns {
    /// Compiles a comma-separated list.
    ///
    /// # Errors
    /// The reason why it cannot be used.
    pub fn parse(list: &str) -> Result<Self, String> {
        let items = list.split(',').map(str::trim).filter(|it| !it.is_empty());
        let items: Vec<String> = items.map(str::to_owned).collect();
        if items.is_empty() {
            return Ok(Self::default());
        }
        // As in MirrorMaker 2, a comma is a `|` wherever it stands.
        let joined =
            Self::single(&items.join("|"), LIST_BYTES).map_err(|error| error.to_string())?;
        Ok(Self {
            items: items.into(),
            ..joined
        })
    }

    /// Compiles one expression, in which commas have their usual meaning, to at most `max_bytes`.
    ///
    /// # Errors
    /// The reason why it cannot be used.
    pub fn single(expression: &str, max_bytes: usize) -> Result<Self, PatternError> {
        let tokens = tokens(expression)?;
        let alternatives = if tokens.iter().any(|it| look_around(it).is_some()) {
            split_alternatives(&tokens)?
        } else {
            vec![vec![(source("^", &tokens, "$")?, true)]]
        };
        let share = max_bytes / alternatives.iter().flatten().count();
        let compile = |(source, expected): &Condition| {
            let mut builder = RegexBuilder::new(source);
            let regex = builder.size_limit(share).dfa_size_limit(share).build();
            Ok((regex.map_err(reason)?, *expected))
        };
        let alternatives = alternatives
            .iter()
            .map(|it| it.iter().map(compile).collect());
        Ok(Self {
            items: [expression.to_owned()].into(),
            alternatives: alternatives.collect::<Result<_, PatternError>>()?,
        })
    }

    /// Whether one of the expressions matches all of `name`.
    #[must_use]
    pub fn matches(&self, name: &str) -> bool {
        let holds = |(regex, expected): &(Regex, bool)| regex.is_match(name) == *expected;
        self.alternatives.iter().any(|it| it.iter().all(holds))
    }
}

const LOOK_AROUND: [&str; 4] = ["(?=", "(?!", "(?<=", "(?<!"];

/// For the opening token of a look-around: whether it looks ahead, and whether it must match.
fn look_around(token: &str) -> Option<(bool, bool)> {
    let index = LOOK_AROUND.iter().position(|it| *it == token)?;
    Some((index < 2, index % 2 == 0))
}

/// Splits a Java expression into tokens in the syntax of the `regex` crate. Only a token that opens a group starts with
/// `(`.
fn tokens(pattern: &str) -> Result<Vec<String>, PatternError> {
    let mut tokens: Vec<String> = Vec::new();
    let (mut rest, mut class_depth) = (pattern, 0_usize);
    while let Some(first) = rest.chars().next() {
        let opening = LOOK_AROUND.iter().find(|it| rest.starts_with(**it));
        let follows = |previous: &[&str]| tokens.last().is_some_and(|it| previous.contains(&&**it));
        let (token, len) = match first {
            '\\' => escape(rest),
            '[' if class_depth > 0 && rest.starts_with("[:") => {
                return Err(PatternError::Unsupported(
                    "Java has no classes like [:alpha:]; write \\p{Alpha}",
                ));
            }
            '[' => {
                class_depth += 1;
                let len = if rest.starts_with("[^") { 2 } else { 1 };
                (rest[..len].to_owned(), len)
            }
            ']' if class_depth > 0 && !follows(&["[", "[^"]) => {
                class_depth -= 1;
                ("]".to_owned(), 1)
            }
            '-' if class_depth > 0 && follows(&["-"]) => ("\\-".to_owned(), 1),
            '(' | ')' | '|' | '~' | '+' | '*' | '?' | ']' if class_depth > 0 => {
                (format!("\\{first}"), 1)
            }
            '+' if class_depth == 0 && follows(&["*", "+", "?", "}"]) => {
                return Err(PatternError::Unsupported(
                    "possessive quantifiers are not supported",
                ));
            }
            _ => {
                let len = opening.map_or_else(|| first.len_utf8(), |it| it.len());
                (rest[..len].to_owned(), len)
            }
        };
        tokens.push(token);
        rest = &rest[len..];
    }
    Ok(tokens)
}

/// The translation and the length of the escape at the start of `text`. Java's classes are ASCII only.
fn escape(text: &str) -> (String, usize) {
    const POSIX: [&str; 13] = [
        "ASCII", "Alnum", "Alpha", "Blank", "Cntrl", "Digit", "Graph", "Lower", "Print", "Punct",
        "Space", "Upper", "XDigit",
    ];
    let Some(letter) = text[1..].chars().next() else {
        return (text.to_owned(), 1);
    };
    let len = 1 + letter.len_utf8();
    let rest = &text[len..];
    let class = |name: &str| {
        let negation = if letter.is_uppercase() { "^" } else { "" };
        format!("[[:{negation}{}:]]", name.to_ascii_lowercase())
    };
    let braced = rest.strip_prefix('{').and_then(|it| it.split_once('}'));
    match (letter, braced) {
        ('w' | 'W', _) => (class("word"), len),
        ('d' | 'D', _) => (class("digit"), len),
        ('s' | 'S', _) => (class("space"), len),
        ('h' | 'H', _) => (class("blank"), len),
        ('<' | '>', _) => (letter.to_string(), len),
        ('Z', _) => ("$".to_owned(), len),
        ('Q', _) => match rest.split_once("\\E") {
            Some((quoted, _)) => (regex::escape(quoted), len + quoted.len() + 2),
            None => (regex::escape(rest), text.len()),
        },
        ('p' | 'P', Some((name, _))) if POSIX.contains(&name) => {
            (class(name), len + name.len() + 2)
        }
        ('p' | 'P' | 'x', Some((name, _))) => {
            let len = len + name.len() + 2;
            (text[..len].to_owned(), len)
        }
        _ => (text[..len].to_owned(), len),
    }
}

/// An expression in the syntax of the `regex` crate, and the result that it must have.
type Condition = (String, bool);

fn source(before: &str, tokens: &[String], after: &str) -> Result<String, PatternError> {
    if tokens.iter().any(|it| look_around(it).is_some()) {
        return Err(PatternError::Unsupported(
            "look-ahead is supported only at the start of an expression or after fixed text, and look-behind only at its end",
        ));
    }
    let pattern = tokens.concat();
    // Checked alone, because `a)(b` would be valid inside the group.
    match RegexBuilder::new(&pattern).size_limit(0).build() {
        Err(error @ regex::Error::Syntax(_)) => Err(reason(error)),
        _ => Ok(format!("{before}(?:{pattern}){after}")),
    }
}

fn reason(error: regex::Error) -> PatternError {
    let text = error.to_string();
    let reason = text.lines().last().unwrap_or_default();
    PatternError::Invalid(reason.trim_start_matches("error: ").to_owned())
}

/// The indexes of the tokens that are outside all groups. The parentheses of the outermost groups count as outside.
fn outermost(tokens: &[String]) -> Vec<usize> {
    let mut depth = 0_usize;
    let is_outside = |index: &usize| {
        if tokens[*index] == ")" {
            depth = depth.saturating_sub(1);
        }
        let is_outside = depth == 0;
        depth += usize::from(tokens[*index].starts_with('('));
        is_outside
    };
    (0..tokens.len()).filter(is_outside).collect()
}

fn split_alternatives(tokens: &[String]) -> Result<Vec<Vec<Condition>>, PatternError> {
    let sets_flags =
        |it: &[String]| it[0] == "(" && it[1] == "?" && !matches!(&*it[2], ":" | "<" | ">");
    if tokens.windows(3).any(sets_flags) {
        return Err(PatternError::Unsupported(
            "flags cannot be combined with look-ahead or look-behind",
        ));
    }
    let bars = outermost(tokens)
        .into_iter()
        .filter(|it| tokens[*it] == "|");
    let mut start = 0;
    let alternative = |end: usize| conditions(&tokens[std::mem::replace(&mut start, end + 1)..end]);
    bars.chain([tokens.len()]).map(alternative).collect()
}

/// The conditions that are equivalent to one alternative.
fn conditions(mut tokens: &[String]) -> Result<Vec<Condition>, PatternError> {
    if tokens.first().is_some_and(|it| it == "^") {
        tokens = &tokens[1..];
    }
    if tokens.last().is_some_and(|it| it == "$") {
        tokens = &tokens[..tokens.len() - 1];
    }
    if let Some(forbidden) = forbidden_everywhere(tokens) {
        return Ok(vec![(source("", forbidden, "")?, false)]);
    }
    let mut conditions = Vec::new();
    let (fixed, mut tokens) = tokens.split_at(fixed_start(tokens));
    let start = source("^", fixed, "")?;
    while let [0, close, ..] = outermost(tokens)[..]
        && let Some((true, expected)) = look_around(&tokens[0])
    {
        conditions.push((source(&start, &tokens[1..close], "")?, expected));
        tokens = &tokens[close + 1..];
    }
    while let [.., open, close] = outermost(tokens)[..]
        && let Some((false, expected)) = look_around(&tokens[open])
    {
        conditions.push((source("", &tokens[open + 1..close], "$")?, expected));
        tokens = &tokens[..open];
    }
    conditions.push((source(&start, tokens, "$")?, true));
    Ok(conditions)
}

/// The number of tokens before the first group, if that is a look-ahead and they match a fixed number of characters. Otherwise 0.
fn fixed_start(tokens: &[String]) -> usize {
    let varies = |it: &String| it.starts_with('(') || matches!(&**it, "*" | "+" | "?" | "{");
    let end = tokens.iter().position(varies);
    end.filter(|it| matches!(look_around(&tokens[*it]), Some((true, _))))
        .unwrap_or(0)
}

/// The `X` of `((?!X).)*`, which matches names that do not contain `X`.
fn forbidden_everywhere(tokens: &[String]) -> Option<&[String]> {
    let starts: [&[&str]; 2] = [&["(", "(?!"], &["(", "?", ":", "(?!"]];
    let start = starts
        .iter()
        .find(|it| tokens.get(..it.len()).is_some_and(|head| head == **it))?;
    let (inner, end) = tokens[start.len()..].split_last_chunk::<4>()?;
    (*end == [")", ".", ")", "*"]).then_some(inner)
}
