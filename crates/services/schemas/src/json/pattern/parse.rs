//! The syntax of patterns: ECMA-262, with those additions of Java that schemas for Confluent's registry use.
//!
//! The additions are the flags `i`, `m` and `s`, atomic groups, possessive quantifiers, `\A`, `\z`, `\Z` and `\x{…}`.
//! Python's `(?P<name>…)` and `(?P=name)` are read too.
//! An error completes the sentence "The pattern has …".

use std::collections::BTreeMap;

use super::class::{self, Class, Properties, Table};

type Result<T> = std::result::Result<T, &'static str>;

/// The nesting of groups.
const MAX_DEPTH: usize = 50;

pub(super) struct Parsed {
    pub(super) expression: Expression,
    /// The number of capturing groups.
    pub(super) groups: usize,
}

pub(super) enum Expression {
    Class(Class),
    Anchor(Anchor),
    Reference { group: usize, fold: bool },
    Sequence(Vec<Self>),
    Choice(Vec<Self>),
    Group(Group, Box<Self>),
    Repeat(Repeat, Box<Self>),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Anchor {
    Start,
    End,
    /// The end, or the place before a final line break.
    LastLineEnd,
    LineStart,
    LineEnd,
    Boundary,
    NoBoundary,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Group {
    Plain,
    /// Numbered from 0.
    Capture(usize),
    Atomic,
    Look {
        behind: bool,
        negated: bool,
    },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Repeat {
    pub(super) min: usize,
    pub(super) max: usize,
    pub(super) lazy: bool,
}

#[derive(Clone, Copy, Default)]
struct Flags {
    fold: bool,
    multiline: bool,
    dot_all: bool,
}

/// One entry of a class.
enum Item {
    Code(u32),
    Table(Table, bool),
}

pub(super) fn parse(source: &str, properties: &mut Properties) -> Result<Parsed> {
    let mut parser = Parser {
        rest: source,
        properties,
        flags: Flags::default(),
        groups: 0,
        names: BTreeMap::new(),
        highest_reference: 0,
    };
    let expression = parser.choice(0)?;
    if !parser.rest.is_empty() {
        return Err("a ) without a (");
    }
    if parser.highest_reference > parser.groups {
        return Err("a reference to a group that does not exist");
    }
    Ok(Parsed {
        expression,
        groups: parser.groups,
    })
}

struct Parser<'a> {
    rest: &'a str,
    properties: &'a mut Properties,
    flags: Flags,
    groups: usize,
    names: BTreeMap<&'a str, usize>,
    highest_reference: usize,
}

impl<'a> Parser<'a> {
    fn next(&mut self) -> Option<char> {
        let mut characters = self.rest.chars();
        let character = characters.next()?;
        self.rest = characters.as_str();
        Some(character)
    }

    fn take(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn until(&mut self, end: char) -> Result<&'a str> {
        let (text, rest) = self
            .rest
            .split_once(end)
            .ok_or("an unfinished escape or name")?;
        self.rest = rest;
        Ok(text)
    }

    fn number(&mut self) -> Option<usize> {
        let rest = self.rest.trim_start_matches(|c: char| c.is_ascii_digit());
        let digits = &self.rest[..self.rest.len() - rest.len()];
        self.rest = rest;
        (!digits.is_empty()).then(|| digits.parse().unwrap_or(usize::MAX))
    }

    fn choice(&mut self, depth: usize) -> Result<Expression> {
        let mut branches = Vec::new();
        loop {
            let mut parts = Vec::new();
            while !self.rest.is_empty() && !self.rest.starts_with(['|', ')']) {
                let atom = self.atom(depth)?;
                parts.push(self.repetition(atom)?);
            }
            branches.push(Expression::Sequence(parts));
            if !self.take("|") {
                return Ok(Expression::Choice(branches));
            }
        }
    }

    fn repetition(&mut self, atom: Expression) -> Result<Expression> {
        let Some((min, max)) = self.quantifier() else {
            return Ok(atom);
        };
        if min > max {
            return Err("a repetition whose minimum is above its maximum");
        }
        let lazy = self.take("?");
        let repeated = Expression::Repeat(Repeat { min, max, lazy }, Box::new(atom));
        Ok(match !lazy && self.take("+") {
            true => Expression::Group(Group::Atomic, Box::new(repeated)),
            false => repeated,
        })
    }

    /// The bounds of the quantifier that follows. A brace that begins none is a literal.
    fn quantifier(&mut self) -> Option<(usize, usize)> {
        let before = self.rest;
        let bounds = match self.next()? {
            '*' => Some((0, usize::MAX)),
            '+' => Some((1, usize::MAX)),
            '?' => Some((0, 1)),
            '{' => self.number().and_then(|min| {
                let max = match self.take(",") {
                    true => self.number().unwrap_or(usize::MAX),
                    false => min,
                };
                self.take("}").then_some((min, max))
            }),
            _ => None,
        };
        if bounds.is_none() {
            self.rest = before;
        }
        bounds
    }

    fn atom(&mut self, depth: usize) -> Result<Expression> {
        if self.quantifier().is_some() {
            return Err("a quantifier with nothing to repeat");
        }
        let item = match self.next().ok_or("an unexpected end")? {
            '(' => return self.group(depth + 1),
            '[' => return self.class(),
            '\\' => return self.escape(),
            '^' if self.flags.multiline => return Ok(Expression::Anchor(Anchor::LineStart)),
            '$' if self.flags.multiline => return Ok(Expression::Anchor(Anchor::LineEnd)),
            '^' => return Ok(Expression::Anchor(Anchor::Start)),
            '$' => return Ok(Expression::Anchor(Anchor::End)),
            '.' if self.flags.dot_all => Item::Table(Table::Fixed(&[]), true),
            '.' => Item::Table(Table::Fixed(class::LINE_BREAKS), true),
            literal => Item::Code(literal.into()),
        };
        Ok(self.single(item))
    }

    fn single(&self, item: Item) -> Expression {
        let mut class = Class {
            fold: self.flags.fold,
            ..Class::default()
        };
        add(&mut class, item);
        Expression::Class(class.finish())
    }

    fn group(&mut self, depth: usize) -> Result<Expression> {
        if depth > MAX_DEPTH {
            return Err("groups that are nested deeper than the limit of 50");
        }
        if self.take("?P=") {
            return self.named_reference(')');
        }
        let outer = self.flags;
        let Some(group) = self.group_kind()? else {
            return Ok(Expression::Sequence(Vec::new()));
        };
        let inner = self.choice(depth)?;
        self.flags = outer;
        if !self.take(")") {
            return Err("a ( without a )");
        }
        Ok(Expression::Group(group, Box::new(inner)))
    }

    /// Reads what follows `(`. `None` stands for a group such as `(?i)`, which only sets flags.
    fn group_kind(&mut self) -> Result<Option<Group>> {
        for (prefix, behind, negated) in [
            ("?=", false, false),
            ("?!", false, true),
            ("?<=", true, false),
            ("?<!", true, true),
        ] {
            if self.take(prefix) {
                return Ok(Some(Group::Look { behind, negated }));
            }
        }
        if self.take("?>") {
            return Ok(Some(Group::Atomic));
        }
        if self.take("?<") || self.take("?P<") {
            let name = self.until('>')?;
            self.names.insert(name, self.groups);
        } else if self.take("?") {
            return self.set_flags();
        }
        self.groups += 1;
        Ok(Some(Group::Capture(self.groups - 1)))
    }

    fn set_flags(&mut self) -> Result<Option<Group>> {
        let mut on = true;
        loop {
            match self.next() {
                Some('i') => self.flags.fold = on,
                Some('m') => self.flags.multiline = on,
                Some('s') => self.flags.dot_all = on,
                Some('-') => on = false,
                Some(':') => return Ok(Some(Group::Plain)),
                Some(')') => return Ok(None),
                _ => return Err("a flag other than i, m and s"),
            }
        }
    }

    fn named_reference(&mut self, end: char) -> Result<Expression> {
        let name = self.until(end)?;
        let group = *self.names.get(name).ok_or("an unknown group name")?;
        let fold = self.flags.fold;
        Ok(Expression::Reference { group, fold })
    }

    fn escape(&mut self) -> Result<Expression> {
        for (letter, anchor) in [
            ("b", Anchor::Boundary),
            ("B", Anchor::NoBoundary),
            ("A", Anchor::Start),
            ("z", Anchor::End),
            ("Z", Anchor::LastLineEnd),
        ] {
            if self.take(letter) {
                return Ok(Expression::Anchor(anchor));
            }
        }
        let fold = self.flags.fold;
        if self.take("k<") {
            return self.named_reference('>');
        }
        if !self.rest.starts_with('0')
            && let Some(number) = self.number()
        {
            self.highest_reference = self.highest_reference.max(number);
            let group = number - 1;
            return Ok(Expression::Reference { group, fold });
        }
        let item = self.escaped_item()?;
        Ok(self.single(item))
    }

    /// Reads an escape that is also valid in a class.
    fn escaped_item(&mut self) -> Result<Item> {
        let letter = self.next().ok_or("a \\ at its end")?;
        let table = |table| Ok(Item::Table(table, letter.is_ascii_uppercase()));
        Ok(Item::Code(match letter {
            'd' | 'D' => return table(Table::Fixed(class::DIGITS)),
            'w' | 'W' => return table(Table::Fixed(class::WORD)),
            's' | 'S' => return table(Table::Fixed(class::SPACES)),
            'p' | 'P' => {
                let name = self.braced_or(1)?;
                return table(self.properties.get(name)?);
            }
            'b' => 0x8,
            't' => 0x9,
            'n' => 0xa,
            'v' => 0xb,
            'f' => 0xc,
            'r' => 0xd,
            '0' if !self.rest.starts_with(|c: char| c.is_ascii_digit()) => 0,
            'c' => {
                let letter = self.next().filter(char::is_ascii_alphabetic);
                u32::from(letter.ok_or("a \\c without a letter")?) % 32
            }
            'x' => self.hexadecimal(2)?,
            'u' => self.code_point()?,
            _ if letter.is_ascii_alphanumeric() => return Err("an unknown escape"),
            _ => letter.into(),
        }))
    }

    /// The text in braces, or else the next `length` bytes.
    fn braced_or(&mut self, length: usize) -> Result<&'a str> {
        if self.take("{") {
            return self.until('}');
        }
        let (text, rest) = (self.rest.split_at_checked(length)).ok_or("an unfinished escape")?;
        self.rest = rest;
        Ok(text)
    }

    fn hexadecimal(&mut self, length: usize) -> Result<u32> {
        u32::from_str_radix(self.braced_or(length)?, 16).map_err(|_| "a bad hexadecimal escape")
    }

    /// Reads what follows `\u`, and joins a surrogate pair.
    fn code_point(&mut self) -> Result<u32> {
        let high = self.hexadecimal(4)?;
        let before = self.rest;
        if (0xd800..0xdc00).contains(&high)
            && self.take("\\u")
            && let low @ 0xdc00..0xe000 = self.hexadecimal(4)?
        {
            return Ok(0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00));
        }
        self.rest = before;
        Ok(high)
    }

    fn class(&mut self) -> Result<Expression> {
        let mut class = Class {
            negated: self.take("^"),
            fold: self.flags.fold,
            ..Class::default()
        };
        while !self.take("]") {
            let first = self.class_item()?;
            if self.rest.starts_with("-]") || !self.take("-") {
                add(&mut class, first);
                continue;
            }
            match (first, self.class_item()?) {
                (Item::Code(low), Item::Code(high)) if low > high => {
                    return Err("a range that runs backward");
                }
                (Item::Code(low), Item::Code(high)) => class.ranges.push((low, high)),
                // In `[\w-.]`, the hyphen is a literal.
                (first, second) => {
                    for item in [first, Item::Code('-'.into()), second] {
                        add(&mut class, item);
                    }
                }
            }
        }
        Ok(Expression::Class(class.finish()))
    }

    fn class_item(&mut self) -> Result<Item> {
        // Java reads this as an intersection, and ECMA-262 as three characters.
        if self.rest.starts_with("&&[") {
            return Err("an intersection of classes, which is not supported");
        }
        match self.next().ok_or("a [ without a ]")? {
            '\\' => self.escaped_item(),
            literal => Ok(Item::Code(literal.into())),
        }
    }
}

fn add(class: &mut Class, item: Item) {
    match item {
        Item::Code(code) => class.ranges.push((code, code)),
        Item::Table(table, complement) => class.tables.push((table, complement)),
    }
}
