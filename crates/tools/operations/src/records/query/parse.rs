//! The parser of queries.
//!
//! ```text
//! any        = all { ("||" | "or") all }
//! all        = term { ["&&" | "and" | "&" | "," | ";"] term }
//! term       = ("!" | "not") term | "(" any ")" | comparison
//! comparison = path ("=" | "==" | "!=" | "<" | "<=" | ">" | ">=") value | JSONPath
//! ```
//!
//! A value without quotes may contain spaces. It ends where another condition begins.

use ottla_types::text::Quoted;

use super::{
    Comparison, Expression, Query,
    literal::{BAD_STRING, Literal, Operator, Test, unquote},
    path::{Path, has_root},
};

/// Each comparison has a bit in a `u64`.
const MAX_COMPARISONS: usize = 32;
/// The deepest nesting of parentheses and negations.
const MAX_NESTING: usize = 16;

/// Each sign before the shorter ones with which it begins, and whether it negates its operator.
const OPERATORS: [(&str, Operator, bool); 10] = [
    ("===", Operator::Equal, false),
    ("!==", Operator::Equal, true),
    ("==", Operator::Equal, false),
    ("!=", Operator::Equal, true),
    ("<>", Operator::Equal, true),
    ("<=", Operator::LessOrEqual, false),
    (">=", Operator::GreaterOrEqual, false),
    ("=", Operator::Equal, false),
    ("<", Operator::Less, false),
    (">", Operator::Greater, false),
];

const EXAMPLES: &str = "Write conditions such as customer.id=42, total>499 or status!=NEW, \
    and join them with \"and\" or \"or\". Put a value in quotes if it contains such words or signs.";

pub(super) fn query(text: &str) -> Result<Query, String> {
    let mut parser = Parser {
        rest: text,
        nesting: 0,
        parentheses: 0,
        comparisons: Vec::new(),
    };
    let expression = parser.any()?;
    if !parser.rest.is_empty() {
        return Err(not_a_condition(parser.rest));
    }
    let verbatim = text.split_once('=').and_then(|(name, value)| {
        Some(Comparison {
            name: name.to_owned(),
            path: Path::verbatim(name.trim())?,
            test: Some(Test {
                operator: Operator::Equal,
                literal: Literal::quoted(value.trim().to_owned()),
            }),
        })
    });
    Ok(Query {
        expression,
        comparisons: parser.comparisons,
        // With a value in double quotes, the text has only one reading.
        verbatim: verbatim.filter(|_| !text.contains("=\"")),
    })
}

fn not_a_condition(text: &str) -> String {
    match text.trim() {
        "" => format!("A condition is missing. {EXAMPLES}"),
        text => format!("{} is not a condition. {EXAMPLES}", Quoted(text)),
    }
}

struct Parser<'a> {
    rest: &'a str,
    nesting: usize,
    /// The number of open parentheses.
    parentheses: usize,
    comparisons: Vec<Comparison>,
}

impl Parser<'_> {
    /// Skips white space, and then the first of `signs` that follows.
    fn eat(&mut self, signs: &[&str]) -> bool {
        self.rest = self.rest.trim_start();
        let rest = after(self.rest, signs);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn any(&mut self) -> Result<Expression, String> {
        let mut parts = vec![self.all()?];
        while self.eat(&["||", "or"]) {
            parts.push(self.all()?);
        }
        Ok(join(parts, Expression::Any))
    }

    fn all(&mut self) -> Result<Expression, String> {
        let mut parts = vec![self.term()?];
        while self.eat(&["&&", "and", "&", ",", ";"])
            || !(self.rest.is_empty() || after(self.rest, &["||", "or", ")"]).is_some())
        {
            parts.push(self.term()?);
        }
        Ok(join(parts, Expression::All))
    }

    fn term(&mut self) -> Result<Expression, String> {
        if self.nesting > MAX_NESTING {
            return Err(format!(
                "A query has at most {MAX_NESTING} levels of parentheses and negations."
            ));
        }
        self.nesting += 1;
        let term = if self.eat(&["!", "not"]) {
            Expression::Not(Box::new(self.term()?))
        } else if self.eat(&["("]) {
            self.parentheses += 1;
            let inner = self.any()?;
            self.parentheses -= 1;
            if !self.eat(&[")"]) {
                return Err("A closing parenthesis is missing.".to_owned());
            }
            inner
        } else {
            self.comparison()?
        };
        self.nesting -= 1;
        Ok(term)
    }

    fn comparison(&mut self) -> Result<Expression, String> {
        let (name, rest) = self.rest.split_at(path_len(self.rest)?);
        let (name, rest) = (name.trim_end(), rest.trim_start());
        let operator = OPERATORS.iter().find(|it| rest.starts_with(it.0));
        let is_jsonpath = has_root(name) || name.contains("[?");
        if name.is_empty() || (operator.is_none() && !is_jsonpath) {
            return Err(not_a_condition(self.rest));
        }
        if self.comparisons.len() == MAX_COMPARISONS {
            return Err(format!("A query has at most {MAX_COMPARISONS} conditions."));
        }
        let path = Path::parse(name)?;
        self.rest = &rest[operator.map_or(0, |it| it.0.len())..];
        let test = operator.map(|it| self.test(it.0, it.1)).transpose()?;
        let comparison = Expression::Comparison(self.comparisons.len());
        self.comparisons.push(Comparison {
            name: name.to_owned(),
            path,
            test,
        });
        Ok(match operator {
            Some((_, _, true)) => Expression::Not(Box::new(comparison)),
            _ => comparison,
        })
    }

    fn test(&mut self, sign: &str, operator: Operator) -> Result<Test, String> {
        let literal = if self.rest.trim_start().starts_with(['"', '\'']) {
            let (text, rest) = unquote(self.rest.trim_start()).ok_or(BAD_STRING)?;
            self.rest = rest;
            Literal::quoted(text)
        } else {
            let (text, rest) = self.rest.split_at(self.value_len());
            self.rest = rest;
            bare_value(sign, operator, text.trim())?
        };
        Ok(Test { operator, literal })
    }

    /// The length of the value without quotes at the start of the rest.
    fn value_len(&self) -> usize {
        let (mut open, mut has_begun) = (0_usize, false);
        for (index, c) in self.rest.char_indices() {
            let tail = &self.rest[index..];
            let closes = c == ')' && open == 0 && self.parentheses > 0;
            if closes || after(tail, &["&&", "||"]).is_some() || (has_begun && ends_value(tail)) {
                return index;
            }
            open = (open + usize::from(c == '(')).saturating_sub(usize::from(c == ')'));
            has_begun |= !c.is_whitespace();
        }
        self.rest.len()
    }
}

fn join(parts: Vec<Expression>, combine: fn(Vec<Expression>) -> Expression) -> Expression {
    <[Expression; 1]>::try_from(parts).map_or_else(combine, |[only]| only)
}

/// The text after the first of `signs` with which `text` begins. A word may have any case, and is no
/// keyword if it is the name in a comparison.
fn after<'a>(text: &'a str, signs: &[&str]) -> Option<&'a str> {
    signs.iter().find_map(|sign| {
        let (head, rest) = text.split_at_checked(sign.len())?;
        let is_word = sign.starts_with(char::is_alphabetic);
        let stands_alone = rest
            .chars()
            .next()
            .is_none_or(|c| c.is_whitespace() || c == '(')
            && !begins_with_operator(rest);
        (head.eq_ignore_ascii_case(sign) && (!is_word || stands_alone)).then_some(rest)
    })
}

fn begins_with_operator(text: &str) -> bool {
    (OPERATORS.iter()).any(|it| text.trim_start().starts_with(it.0))
}

/// Whether `tail`, a part of a value without quotes, begins with a separator and another condition.
fn ends_value(tail: &str) -> bool {
    let text = tail.trim_start();
    if let Some(rest) = after(text, &[",", ";", "&", "|"]) {
        return begins_with_condition(rest);
    }
    let rest = after(text, &["and", "or"]);
    // In capitals, these words are operators even if no condition follows, which is then refused.
    let is_operator = rest.is_some() && (text.starts_with("AND") || text.starts_with("OR"));
    text.len() < tail.len() && (is_operator || begins_with_condition(rest.unwrap_or(text)))
}

fn begins_with_condition(mut text: &str) -> bool {
    while let Some(rest) = after(text.trim_start(), &["(", "!", "not"]) {
        text = rest;
    }
    let text = text.trim_start();
    let is_in_path = |c: char| c.is_alphanumeric() || "_-.@$*[]'\"".contains(c);
    let rest = text.trim_start_matches(is_in_path);
    let has_path = rest.len() < text.len() && !text.starts_with(|c: char| c.is_ascii_digit());
    let is_jsonpath = text.starts_with("$.") || text.starts_with("$[") || rest.starts_with('?');
    let has_bracket = text[..text.len() - rest.len()].contains(['[', '$']);
    has_path && (begins_with_operator(rest) || (is_jsonpath && has_bracket))
}

/// The length of the path at the start of `text`.
fn path_len(text: &str) -> Result<usize, String> {
    let (mut rest, mut open, mut is_jsonpath) = (text, 0_usize, has_root(text));
    while let Some(c) = rest.chars().next() {
        let is_sign = "=<>)".contains(c) || after(rest, &["!=", "&&", "||"]).is_some();
        match c {
            _ if open == 0 && (is_sign || (is_jsonpath && c.is_whitespace())) => break,
            '"' | '\'' if open > 0 => {
                rest = unquote(rest).ok_or(BAD_STRING)?.1;
                continue;
            }
            '[' => open += 1,
            ']' => open = open.saturating_sub(1),
            '?' => is_jsonpath |= open > 0,
            _ => {}
        }
        rest = &rest[c.len_utf8()..];
    }
    Ok(text.len() - rest.len())
}

/// Refuses a value that is more likely a part of another query language.
fn bare_value(sign: &str, operator: Operator, text: &str) -> Result<Literal, String> {
    let literal = Literal::bare(text);
    let is_swapped = (text.strip_prefix(['<', '>']))
        .is_some_and(|rest| Literal::bare(rest.trim()).number().is_some());
    let fault = if text.is_empty() && sign != "=" {
        return Err(format!("A value is missing after {sign}."));
    } else if literal.has_parts() && sign != "=" {
        "Write a whole condition after \"and\" or \"or\""
    } else if is_swapped {
        "Write <= or >= to compare numbers"
    } else if text.starts_with('~') {
        "For a regular expression, use a filter such as $[?search(@.name, '^A')]"
    } else if has_root(text) && text[1..].starts_with(['.', '[']) {
        "To compare two fields, use a filter such as $[?@.paid < @.total]"
    } else if text.starts_with(['“', '”', '‘', '’', '`']) {
        "Use straight quotes"
    } else if operator != Operator::Equal && literal.number().is_none() && !literal.is_date() {
        "It is neither a number nor a date such as 2026-03-01"
    } else {
        return Ok(literal);
    };
    Err(format!(
        "The value {} after {sign} is not understood. {fault}. If it is meant as text, put it in quotes.",
        Quoted(text)
    ))
}
