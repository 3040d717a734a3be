//! Turns a parsed pattern into the expression from which `regex-automata` builds an automaton.

use regex_syntax::hir::{self, ClassUnicode, ClassUnicodeRange, Hir, HirKind, Look, Repetition};

use super::{
    class::{Class, LINE_BREAKS, Range, Table},
    parse::{Anchor, Expression, Group},
};

/// The byte before and after each line break in the input of an automaton with line anchors. The library knows one line
/// terminator, while ECMA-262 has four. UTF-8 never has this byte.
pub(super) const LINE_MARK: u8 = 0xff;

/// The ranges of code points that one translation may handle. `\p{L}` has about 700.
const MAX_RANGES: usize = 200_000;

pub(super) struct Translator {
    /// Whether line breaks are enclosed in [`LINE_MARK`].
    pub(super) marks_lines: bool,
    /// The ranges handled so far.
    pub(super) ranges: usize,
}

impl Translator {
    pub(super) fn new(expression: &Expression) -> Self {
        Self {
            marks_lines: has_line_anchor(expression),
            ranges: 0,
        }
    }

    /// The expression for an anchored search. `None` if the pattern needs backtracking or is too large.
    pub(super) fn pattern(&mut self, expression: &Expression) -> Option<Hir> {
        let pattern = self.expression(expression, true)?;
        if pattern.properties().look_set_prefix().contains(Look::Start) {
            return Some(pattern);
        }
        // The library's own prefix skips bytes, so `\B` would match inside a character.
        let any = self.characters(set_of(&[(0, char::MAX.into())]));
        Some(Hir::concat(vec![repeated(any, 0, None), pattern]))
    }

    /// `is_last` means that a match ends with `expression`.
    fn expression(&mut self, expression: &Expression, is_last: bool) -> Option<Hir> {
        Some(match expression {
            Expression::Class(class) => self.class(class)?,
            Expression::Anchor(anchor) => self.anchor(*anchor, is_last)?,
            Expression::Sequence(parts) => {
                let each = |(number, part)| self.expression(part, is_last && number == parts.len());
                Hir::concat((1..).zip(parts).map(each).collect::<Option<_>>()?)
            }
            Expression::Choice(branches) => {
                let branches = branches.iter().map(|it| self.expression(it, is_last));
                let mut branches = branches.collect::<Option<Vec<_>>>()?;
                // Repeated empty branches would take time without enlarging a state, by whose size the work is measured.
                let mut has_empty = false;
                branches.retain(|it| {
                    *it.kind() != HirKind::Empty || !std::mem::replace(&mut has_empty, true)
                });
                Hir::alternation(branches)
            }
            Expression::Group(Group::Plain | Group::Capture(_), inner) => {
                self.expression(inner, is_last)?
            }
            Expression::Repeat(repeat, inner) => {
                let (min, max) = (repeat.min.try_into().ok()?, repeat.max.try_into().ok());
                repeated(self.expression(inner, false)?, min, max)
            }
            Expression::Group(..) | Expression::Reference { .. } => return None,
        })
    }

    fn anchor(&self, anchor: Anchor, is_last: bool) -> Option<Hir> {
        Some(Hir::look(match anchor {
            Anchor::Start => Look::Start,
            Anchor::End => Look::End,
            Anchor::LineStart => Look::StartLF,
            Anchor::LineEnd => Look::EndLF,
            Anchor::Boundary => Look::WordAscii,
            Anchor::NoBoundary => Look::WordAsciiNegate,
            Anchor::LastLineEnd => {
                let optional =
                    |code| repeated(self.characters(set_of(&[(code, code)])), 0, Some(1));
                return is_last.then(|| {
                    Hir::concat(vec![optional(0xd), optional(0xa), Hir::look(Look::End)])
                });
            }
        }))
    }

    fn class(&mut self, class: &Class) -> Option<Hir> {
        let mut set = set_of(&class.ranges);
        // The node of a class takes as much memory as about 20 ranges.
        self.count(20 + class.ranges.len())?;
        for (table, is_complement) in &class.tables {
            let mut listed = match table {
                Table::Fixed(ranges) => set_of(ranges),
                Table::Property(ranges) => set_of(ranges),
            };
            self.count(set.ranges().len() + listed.ranges().len())?;
            if *is_complement {
                listed = complement(&listed);
            }
            set.union(&listed);
        }
        if class.fold {
            let letters = ('A'..='Z')
                .chain('a'..='z')
                .filter(|it| class.contains(*it) != class.negated);
            set.union(&ClassUnicode::new(
                letters.map(|it| ClassUnicodeRange::new(it, it)),
            ));
        }
        Some(self.characters(if class.negated { complement(&set) } else { set }))
    }

    fn count(&mut self, ranges: usize) -> Option<()> {
        self.ranges += ranges;
        (self.ranges <= MAX_RANGES).then_some(())
    }

    fn characters(&self, mut set: ClassUnicode) -> Hir {
        let class = |set| Hir::class(hir::Class::Unicode(set));
        let mut breaks = set_of(LINE_BREAKS);
        breaks.intersect(&set);
        if !self.marks_lines || breaks.ranges().is_empty() {
            return class(set);
        }
        set.difference(&breaks);
        let mark = || Hir::literal([LINE_MARK]);
        Hir::alternation(vec![
            class(set),
            Hir::concat(vec![mark(), class(breaks), mark()]),
        ])
    }
}

fn has_line_anchor(expression: &Expression) -> bool {
    match expression {
        Expression::Anchor(anchor) => matches!(anchor, Anchor::LineStart | Anchor::LineEnd),
        Expression::Sequence(parts) | Expression::Choice(parts) => {
            parts.iter().any(has_line_anchor)
        }
        Expression::Group(_, inner) | Expression::Repeat(_, inner) => has_line_anchor(inner),
        Expression::Class(_) | Expression::Reference { .. } => false,
    }
}

fn repeated(inner: Hir, min: u32, max: Option<u32>) -> Hir {
    Hir::repetition(Repetition {
        min,
        max,
        greedy: true,
        sub: Box::new(inner),
    })
}

fn complement(set: &ClassUnicode) -> ClassUnicode {
    let mut rest = set_of(&[(0, char::MAX.into())]);
    rest.difference(set);
    rest
}

/// The characters in `ranges`. Surrogates and numbers beyond Unicode occur in no text.
fn set_of(ranges: &[Range]) -> ClassUnicode {
    let parts = ranges.iter().flat_map(|&(low, high)| {
        [
            (low, high.min(0xd7ff)),
            (low.max(0xe000), high.min(char::MAX.into())),
        ]
    });
    ClassUnicode::new(
        parts
            .filter(|(low, high)| low <= high)
            .filter_map(|(low, high)| {
                Some(ClassUnicodeRange::new(
                    char::from_u32(low)?,
                    char::from_u32(high)?,
                ))
            }),
    )
}
