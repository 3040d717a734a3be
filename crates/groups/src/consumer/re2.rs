//! Translates RE2 syntax, which subscriptions use (KIP-848), for the `regex` crate.
//!
//! The two differ in many details: `{` and `[` can be literals in RE2, `&&` and `--` are no set operators, and `\w`
//! is ASCII. Topic names are ASCII too, so every character or class is reduced to a set of 128 bits.

use std::collections::BTreeSet;

use regex::bytes::{Regex, RegexBuilder};

/// Largest count of a repetition, as in RE2.
const MAX_REPEAT: u32 = 1000;

/// A set of ASCII characters.
type Set = u128;

/// The reason why a pattern is refused.
type Error = &'static str;

/// The most nested groups of a new pattern. Each takes up to four of the library's 250 levels.
const MAX_DEPTH: usize = 50;
/// The largest size of a new pattern with its repetitions written out, in characters. It compiles to less than the
/// library's 10 MiB.
const MAX_SIZE: usize = 40_000;
/// The length of a translated character.
const CHARACTER_LEN: usize = 15;

const TOO_LARGE: Error = "the expression is too large or too deeply nested";

/// Checks that a pattern can be compiled. Unlike [`compile`], this is fast enough for a coordinator's lock.
pub(crate) fn check(pattern: &str) -> Result<(), Error> {
    let parser = parse(pattern)?;
    if parser.size > MAX_SIZE || parser.depth + parser.stacked > MAX_DEPTH {
        return Err(TOO_LARGE);
    }
    Ok(())
}

fn parse(pattern: &str) -> Result<Parser<'_>, Error> {
    let mut parser = Parser {
        rest: pattern,
        ..Parser::default()
    };
    while !parser.rest.is_empty() {
        parser.item()?;
    }
    if !parser.open_groups.is_empty() {
        return Err("missing closing )");
    }
    Ok(parser)
}

/// Compiles a pattern that has to match a whole topic name.
pub fn compile(pattern: &str) -> Result<Regex, Error> {
    let parser = parse(pattern)?;
    let built = RegexBuilder::new(&format!(r"\A(?:{})\z", parser.output))
        .unicode(false)
        .build();
    // The translation is always valid, so only the limits remain: 250 levels, and 10 MiB when compiled.
    built.map_err(|_| TOO_LARGE)
}

#[derive(Default)]
struct Parser<'a> {
    rest: &'a str,
    output: String,
    ignores_case: bool,
    /// The value of `ignores_case` outside each open group, and of `size` at its start.
    open_groups: Vec<(bool, usize)>,
    names: BTreeSet<&'a str>,
    /// Whether there is an expression to repeat.
    has_operand: bool,
    /// The size of the output with its repetitions written out, and the part of it before the last operand.
    size: usize,
    operand_start: usize,
    /// The deepest nesting of groups.
    depth: usize,
    /// The number of repetitions of a repetition, as in `a*(?i)*`. These nest without a group.
    stacked: usize,
}

impl<'a> Parser<'a> {
    fn eat(&mut self, prefix: &str) -> bool {
        self.rest
            .strip_prefix(prefix)
            .map(|rest| self.rest = rest)
            .is_some()
    }

    fn next(&mut self) -> Option<char> {
        let mut chars = self.rest.chars();
        let next = chars.next();
        self.rest = chars.as_str();
        next
    }

    /// Consumes the text up to and including `end`, and returns it without `end`.
    fn until(&mut self, end: &str) -> Option<&'a str> {
        let (text, rest) = self.rest.split_once(end)?;
        self.rest = rest;
        Some(text)
    }

    fn emit(&mut self, text: &str, is_operand: bool) {
        self.output.push_str(text);
        self.has_operand = is_operand;
        self.operand_start = self.size;
        self.size = self.size.saturating_add(1);
    }

    fn emit_set(&mut self, mut set: Set) {
        let start = self.output.len();
        // No name has the byte 0x80. It keeps the class from being empty.
        self.output.push_str(r"[\x80");
        while set != 0 {
            let first = set.trailing_zeros();
            let last = first + (set >> first).trailing_ones() - 1;
            self.output
                .push_str(&format!(r"\x{first:02x}-\x{last:02x}"));
            set &= !range(first, last);
        }
        self.emit("]", true);
        let further = (self.output.len() - start - 1) / CHARACTER_LEN;
        self.size = self.size.saturating_add(further);
    }

    fn emit_literal(&mut self, code: u32) {
        self.emit_set(self.fold(range(code, code)));
    }

    /// Adds the other case of each letter, if case is ignored.
    fn fold(&self, set: Set) -> Set {
        let upper = (set | set >> 32) & ranges("AZ");
        if self.ignores_case {
            set | upper | upper << 32
        } else {
            set
        }
    }

    fn item(&mut self) -> Result<(), Error> {
        if let Some((repetition, copies)) = self.repetition()? {
            // Laziness does not change whether a whole name matches.
            self.eat("?");
            if !self.has_operand {
                return Err("missing argument to repetition operator");
            }
            if self.repetition()?.is_some() {
                return Err("invalid nested repetition operator");
            }
            self.stacked += usize::from(self.output.ends_with('}'));
            self.output.push_str(&repetition);
            let repeated = (self.size - self.operand_start).saturating_mul(copies.max(1));
            self.size = self
                .operand_start
                .saturating_add(repeated)
                .saturating_add(1);
        } else if let Some(anchor) = ["^", "$", r"\A", r"\z", r"\b", r"\B"]
            .into_iter()
            .find(|it| self.eat(it))
        {
            self.emit(&format!("(?:{anchor})"), true);
        } else if self.eat(r"\Q") {
            let text = self
                .until(r"\E")
                .unwrap_or_else(|| std::mem::take(&mut self.rest));
            text.chars().for_each(|it| self.emit_literal(it.into()));
        } else if self.eat("(") {
            self.group()?;
        } else if self.eat(")") {
            let outside = self.open_groups.pop().ok_or("unexpected )")?;
            self.emit(")", true);
            (self.ignores_case, self.operand_start) = outside;
        } else if self.eat("|") {
            self.emit("|", false);
        } else if self.eat(".") {
            self.emit_set(Set::MAX);
        } else if self.eat("[") {
            let set = self.class()?;
            self.emit_set(set);
        } else if let Some(set) = self.escaped_class()? {
            self.emit_set(set);
        } else {
            let code = self.character()?;
            self.emit_literal(code);
        }
        Ok(())
    }

    /// Consumes a repetition operator, and returns it as `{min,max}` with the copies that it compiles to. A `{` that starts
    /// none is a literal.
    fn repetition(&mut self) -> Result<Option<(String, usize)>, Error> {
        for (operator, counts) in [("*", "{0,}"), ("+", "{1,}"), ("?", "{0,1}")] {
            if self.eat(operator) {
                return Ok(Some((counts.to_owned(), 1)));
            }
        }
        let Some(inner) = self.rest.strip_prefix('{') else {
            return Ok(None);
        };
        let after = inner.trim_start_matches(|it: char| it.is_ascii_digit() || it == ',');
        let counts = &inner[..inner.len() - after.len()];
        let (min, max) = counts.split_once(',').unwrap_or((counts, counts));
        let is_malformed =
            |count: &str| count.contains(',') || count.len() > 1 && count.starts_with('0');
        if !after.starts_with('}') || min.is_empty() || is_malformed(min) || is_malformed(max) {
            return Ok(None);
        }
        let number = |count: &str| count.parse().unwrap_or(u32::MAX);
        let upper = if max.is_empty() {
            MAX_REPEAT
        } else {
            number(max)
        };
        if number(min) > upper || upper > MAX_REPEAT {
            return Err("invalid repeat count");
        }
        self.rest = &after[1..];
        let copies = number(if max.is_empty() { min } else { max });
        Ok(Some((format!("{{{min},{max}}}"), copies as usize)))
    }

    /// The start of a group, or flags, after `(`.
    fn group(&mut self) -> Result<(), Error> {
        let outside = self.ignores_case;
        if self.eat("?P<") || self.eat("?<") {
            let is_word = |name: &&str| {
                !name.is_empty()
                    && name
                        .chars()
                        .all(|it| it.is_ascii_alphanumeric() || it == '_')
            };
            let name = self
                .until(">")
                .filter(is_word)
                .ok_or("invalid named capture")?;
            if !self.names.insert(name) {
                return Err("duplicate capture group name");
            }
        } else if self.eat("?") {
            let (mut is_set, mut needs_flag) = (true, false);
            loop {
                match self.next() {
                    Some('i') => (self.ignores_case, needs_flag) = (is_set, false),
                    // These concern line breaks and laziness.
                    Some('m' | 's' | 'U') => needs_flag = false,
                    Some('-') if is_set => (is_set, needs_flag) = (false, true),
                    Some(':') if !needs_flag => break,
                    Some(')') if !needs_flag => return Ok(()),
                    _ => return Err("invalid or unsupported Perl syntax"),
                }
            }
        }
        self.open_groups.push((outside, self.size));
        self.depth = self.depth.max(self.open_groups.len());
        self.emit("(?:", false);
        Ok(())
    }

    /// A character class, after `[`.
    fn class(&mut self) -> Result<Set, Error> {
        let is_negated = self.eat("^");
        let mut set = self.class_item()?;
        while !self.eat("]") {
            set |= self.class_item()?;
        }
        Ok(if is_negated { !set } else { set })
    }

    fn class_item(&mut self) -> Result<Set, Error> {
        if let Some((name, rest)) = self
            .rest
            .strip_prefix("[:")
            .and_then(|it| it.split_once(":]"))
        {
            self.rest = rest;
            return self.named_class(name, posix_class);
        }
        if let Some(set) = self.escaped_class()? {
            return Ok(set);
        }
        let first = self.character()?;
        let last = if !self.rest.starts_with("-]") && self.eat("-") {
            self.character()?
        } else {
            first
        };
        if last < first {
            return Err("invalid character class range");
        }
        Ok(self.fold(range(first, last)))
    }

    /// The class with a name, which a leading `^` negates.
    fn named_class(&self, name: &str, find: fn(&str) -> Option<Set>) -> Result<Set, Error> {
        let negated = name.strip_prefix('^');
        let set = self.fold(find(negated.unwrap_or(name)).ok_or("unknown character class")?);
        Ok(if negated.is_some() { !set } else { set })
    }

    /// Consumes a class such as `\d` or `\P{Lu}`.
    fn escaped_class(&mut self) -> Result<Option<Set>, Error> {
        let [
            b'\\',
            letter @ (b'd' | b'D' | b's' | b'S' | b'w' | b'W' | b'p' | b'P'),
            ..,
        ] = *self.rest.as_bytes()
        else {
            return Ok(None);
        };
        self.rest = &self.rest[2..];
        let set = match letter.to_ascii_lowercase() {
            b'd' => ranges("09"),
            b's' => ranges("\t\n\x0c\r  "),
            b'w' => ranges("09AZ__az"),
            _ => {
                let name = if self.eat("{") {
                    self.until("}").map(String::from)
                } else {
                    self.next().map(String::from)
                };
                self.named_class(&name.ok_or("unknown character class")?, unicode_class)?
            }
        };
        Ok(Some(if letter.is_ascii_uppercase() {
            !set
        } else {
            set
        }))
    }

    /// The code of a literal or escaped character.
    fn character(&mut self) -> Result<u32, Error> {
        match self.next().ok_or("missing closing ]")? {
            '\\' => self.escape().ok_or("invalid escape sequence"),
            literal => Ok(literal.into()),
        }
    }

    fn escape(&mut self) -> Option<u32> {
        let octal = self
            .rest
            .bytes()
            .take(3)
            .take_while(|it| (b'0'..=b'7').contains(it))
            .count();
        // A single other digit would be a backreference.
        if octal > 1 || self.rest.starts_with('0') {
            let (digits, rest) = self.rest.split_at(octal);
            self.rest = rest;
            return u32::from_str_radix(digits, 8).ok();
        }
        Some(match self.next()? {
            'x' if self.eat("{") => {
                let digits = self.until("}").filter(|it| !it.starts_with('+'))?;
                u32::from_str_radix(digits, 16)
                    .ok()
                    .filter(|code| *code <= char::MAX.into())?
            }
            'x' => self.next()?.to_digit(16)? * 16 + self.next()?.to_digit(16)?,
            'a' => 0x07,
            't' => 0x09,
            'n' => 0x0a,
            'v' => 0x0b,
            'f' => 0x0c,
            'r' => 0x0d,
            other if other.is_ascii_alphanumeric() => return None,
            other => other.into(),
        })
    }
}

/// The ASCII characters from `first` to `last`.
fn range(first: u32, last: u32) -> Set {
    let from = |code: u32| Set::MAX.checked_shl(code).unwrap_or(0);
    from(first) & !from(last + 1)
}

/// The union of ranges, each given as its first and last character.
fn ranges(bounds: &str) -> Set {
    let (pairs, _) = bounds.as_bytes().as_chunks();
    pairs.iter().fold(0, |set, &[first, last]| {
        set | range(first.into(), last.into())
    })
}

fn posix_class(name: &str) -> Option<Set> {
    Some(ranges(match name {
        "alnum" => "09AZaz",
        "alpha" => "AZaz",
        "ascii" => "\0\x7f",
        "blank" => "\t\t  ",
        "cntrl" => "\0\x1f\x7f\x7f",
        "digit" => "09",
        "graph" => "!~",
        "lower" => "az",
        "print" => " ~",
        "punct" => "!/:@[`{~",
        "space" => "\t\r  ",
        "upper" => "AZ",
        "word" => "09AZ__az",
        "xdigit" => "09AFaf",
        _ => return None,
    }))
}

/// A general category such as `Lu`, or a script such as `Latin`.
fn unicode_class(name: &str) -> Option<Set> {
    let is_name = name.starts_with(|it: char| it.is_ascii_uppercase())
        && name.chars().all(|it| it.is_ascii_alphabetic() || it == '_');
    let property = match name {
        "Any" => return Some(Set::MAX),
        // Surrogates, which the `regex` crate does not know.
        "Cs" => return Some(0),
        _ if !is_name => return None,
        _ if name.len() > 2 || name == "Yi" => "sc",
        _ => "gc",
    };
    let class = Regex::new(&format!(r"[\p{{{property}={name}}}&&[:ascii:]]")).ok()?;
    let members = (0..128_u8).filter(|code| class.is_match(&[*code]));
    Some(members.fold(0, |set, code| set | 1 << code))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_patterns_that_pass_the_check_compile() {
        let nested = |depth| format!("{}a{}", "(x|y".repeat(depth), ")*".repeat(depth));
        for pattern in [
            "(.{0,1000}){39}",
            r"(\w{0,1000}){13}",
            "((|){0,1000}){13}",
            &"a".repeat(32_767),
            &nested(MAX_DEPTH),
        ] {
            assert_eq!(check(pattern), Ok(()), "{pattern}");
            assert!(compile(pattern).is_ok(), "{pattern}");
        }
        for pattern in [
            "(.{0,1000}){40}",
            "a{1000}(?i){1000}",
            &nested(MAX_DEPTH + 1),
            &format!("a{}", "*(?i)".repeat(300)),
        ] {
            assert_eq!(check(pattern), Err(TOO_LARGE), "{pattern}");
        }
    }

    #[test]
    fn patterns_mean_what_they_do_in_re2() {
        for (pattern, matching, other) in [
            ("a|bc", "bc", "abc"),
            (r"\Qa.b\E-.*", "a.b-1", "axb-1"),
            (r"x\Q.", "x.", "xy"),
            (r"[\w.-]{1,249}", "a.b-c_1", ""),
            (r"orders-[\w-.]+", "orders-a-b.c", "orders-"),
            ("{env}-orders|orders", "orders", "env-orders"),
            ("a{,2}|b{02}|c{2,}", "ccc", "bb"),
            ("[a&&b]+", "ab", "c"),
            ("[]a[]", "a", "b"),
            ("[[:^alpha:]x]+", "x1", "y"),
            ("(?i)[^a]B", "cb", "Ab"),
            ("(a(?i)b)c", "aBc", "aBC"),
            (r"(?P<1>\141\x62\x{63})\_", "abc_", "abc"),
            (r"\pL\p{Nd}\P{Greek}\p{^Lu}", "a1bc", "a1bC"),
            (r"\<a|b|ü", "b", "a"),
            (r"^a+?\b-$", "aa-", "-"),
        ] {
            let regex = compile(pattern).expect(pattern);
            assert!(regex.is_match(matching.as_bytes()), "{pattern}");
            assert!(!regex.is_match(other.as_bytes()), "{pattern}");
        }
    }

    #[test]
    fn the_translation_of_any_short_pattern_is_valid() {
        let parts: Vec<_> = r"a ü ( ) (? i : [ ] ^ - { } 1 , * ? | \ \Q \E \p \x \b [: :]"
            .split(' ')
            .collect();
        let mut random = ottla_types::SplitMix64::new(1);
        for _ in 0..5000 {
            let picks = random.next().to_le_bytes();
            let pattern: String = picks[..5]
                .iter()
                .map(|it| parts[usize::from(*it) % parts.len()])
                .collect();
            let error = compile(&pattern).err().unwrap_or_default();
            assert!(!error.contains("too large"), "{pattern}");
        }
    }

    #[test]
    fn patterns_that_re2_refuses_are_refused() {
        let patterns = r"(?=t)t a)(b ( [ [] \ * a** a++ a{1001} a{2,1} [b-a] (a)\1 (?x)a (?-) \Z \p{Alpha} [[:foo:]] (?P<a>)(?P<a>)";
        for pattern in patterns.split(' ') {
            assert!(compile(pattern).is_err(), "{pattern}");
        }
    }
}
