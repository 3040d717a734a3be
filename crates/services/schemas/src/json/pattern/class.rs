//! Sets of characters.

use std::{collections::BTreeMap, sync::Arc};

use regex_syntax::hir::{self, HirKind};

/// An inclusive range of code points.
pub(super) type Range = (u32, u32);

pub(super) const DIGITS: &[Range] = &[(0x30, 0x39)];
pub(super) const WORD: &[Range] = &[(0x30, 0x39), (0x41, 0x5a), (0x5f, 0x5f), (0x61, 0x7a)];
pub(super) const LINE_BREAKS: &[Range] = &[(0xa, 0xa), (0xd, 0xd), (0x2028, 0x2029)];
pub(super) const SPACES: &[Range] = &[
    (0x9, 0xd),
    (0x20, 0x20),
    (0xa0, 0xa0),
    (0x1680, 0x1680),
    (0x2000, 0x200a),
    (0x2028, 0x2029),
    (0x202f, 0x202f),
    (0x205f, 0x205f),
    (0x3000, 0x3000),
    (0xfeff, 0xfeff),
];

/// The Unicode properties of one schema. Their tables have up to some thousand ranges.
const MAX_PROPERTIES: usize = 200;

/// The ranges of a predefined class, such as `\d` or `\p{L}`.
#[derive(Clone, Debug)]
pub(super) enum Table {
    Fixed(&'static [Range]),
    Property(Arc<[Range]>),
}

#[derive(Debug, Default)]
pub(super) struct Class {
    /// Sorted and disjoint after [`Self::finish`].
    pub(super) ranges: Vec<Range>,
    /// Each table, and whether its complement is meant.
    pub(super) tables: Vec<(Table, bool)>,
    pub(super) negated: bool,
    /// Whether the case of ASCII letters is ignored.
    pub(super) fold: bool,
}

impl Class {
    pub(super) fn finish(mut self) -> Self {
        self.ranges.sort_unstable();
        self.ranges.dedup_by(|later, first| {
            let overlaps = later.0 <= first.1;
            if overlaps {
                first.1 = first.1.max(later.1);
            }
            overlaps
        });
        self.ranges.shrink_to_fit();
        self.tables.shrink_to_fit();
        self
    }

    /// The cost of [`Self::contains`], in bytes of a budget.
    pub(super) fn cost(&self) -> usize {
        2 + 2 * self.tables.len()
    }

    pub(super) fn contains(&self, character: char) -> bool {
        let found = if self.fold && character.is_ascii_alphabetic() {
            self.lists(character.to_ascii_lowercase()) || self.lists(character.to_ascii_uppercase())
        } else {
            self.lists(character)
        };
        found != self.negated
    }

    fn lists(&self, character: char) -> bool {
        covers(&self.ranges, character)
            || self.tables.iter().any(|(table, complement)| match table {
                Table::Fixed(ranges) => covers(ranges, character) != *complement,
                Table::Property(ranges) => covers(ranges, character) != *complement,
            })
    }
}

fn covers(ranges: &[Range], character: char) -> bool {
    let code = u32::from(character);
    let index = ranges.partition_point(|range| range.1 < code);
    ranges.get(index).is_some_and(|range| range.0 <= code)
}

pub(super) fn is_line_break(character: char) -> bool {
    covers(LINE_BREAKS, character)
}

/// The tables of `\p{…}`, which the patterns of one schema share.
#[derive(Default)]
pub(in crate::json) struct Properties(BTreeMap<String, Arc<[Range]>>);

impl Properties {
    pub(super) fn get(&mut self, name: &str) -> Result<Table, &'static str> {
        if let Some(ranges) = self.0.get(name) {
            return Ok(Table::Property(ranges.clone()));
        }
        if self.0.len() == MAX_PROPERTIES {
            return Err("more Unicode properties than the limit of 200 for a schema");
        }
        let ranges = look_up(name).ok_or("an unknown Unicode property")?;
        self.0.insert(name.to_owned(), ranges.clone());
        Ok(Table::Property(ranges))
    }
}

/// The ranges of a property. Java's POSIX names stand for ASCII characters.
fn look_up(name: &str) -> Option<Arc<[Range]>> {
    let syntax = match name {
        "Alnum" | "Alpha" | "Blank" | "Cntrl" | "Digit" | "Graph" | "Lower" | "Print" | "Punct"
        | "Space" | "Upper" | "XDigit" => format!("[[:{}:]]", name.to_ascii_lowercase()),
        _ => format!("\\p{{{name}}}"),
    };
    match regex_syntax::parse(&syntax).ok()?.into_kind() {
        HirKind::Class(hir::Class::Unicode(class)) => {
            let range = |range: &hir::ClassUnicodeRange| (range.start().into(), range.end().into());
            Some(class.iter().map(range).collect())
        }
        HirKind::Literal(literal) => {
            let characters = std::str::from_utf8(&literal.0).ok()?.chars();
            Some(characters.map(|c| (c.into(), c.into())).collect())
        }
        _ => None,
    }
}
