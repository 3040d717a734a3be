//! The state that a preview has seen, and its comparison with the state at the confirmation.
//!
//! The confirmation carries a digest of each part, so a large value costs no more than a small one, and a difference can be named.

use std::{
    collections::BTreeSet,
    hash::{DefaultHasher, Hash, Hasher},
};

use super::Change;
use crate::error::{Error, Result};

/// The most differences that a message names.
const NAMED: usize = 3;

struct Part {
    digest: String,
    /// The words for a change of this part.
    clause: String,
}

impl Part {
    fn new(clause: impl Into<String>, value: impl Hash) -> Self {
        let clause = clause.into();
        let mut hasher = DefaultHasher::new();
        (&clause, value).hash(&mut hasher);
        Self {
            digest: format!("{:x}", hasher.finish()),
            clause,
        }
    }
}

/// The parts of the state, those with the most telling clauses first.
fn parts(change: &Change) -> Vec<Part> {
    let counts = |label: &str| !change.informational.contains(&label);
    let dependencies = change.dependencies.iter();
    let mut parts = Vec::from_iter(dependencies.map(|(clause, state)| Part::new(*clause, state)));
    let facts = change.facts.iter().filter(|(label, _)| counts(label));
    parts.extend(facts.map(|(label, value)| Part::new(format!("“{label}” has changed"), value)));
    let rows = change.rows.iter().map(|row| {
        let cells = change.columns.iter().zip(row);
        Vec::from_iter(cells.filter(|(column, _)| counts(column)))
    });
    let rows = rows.filter(|cells| !cells.is_empty());
    match change.may_shrink {
        true => parts.extend(rows.map(|row| Part::new("the table has changed", row))),
        false => parts.push(Part::new("the table has changed", Vec::from_iter(rows))),
    }
    let labels = Vec::from_iter(
        change
            .facts
            .iter()
            .map(|(label, _)| label)
            .filter(|it| counts(it)),
    );
    let rest = (&change.title, labels, &change.warnings, &change.phrase);
    parts.push(Part::new("the consequences have changed", rest));
    parts
}

/// The value of the field `seen`.
pub(super) fn encode(change: &Change) -> String {
    Vec::from_iter(parts(change).into_iter().map(|it| it.digest)).join(" ")
}

/// Fails unless each part of `change` is among those that the preview has `seen`.
pub(super) fn check(change: &Change, seen: &str) -> Result<()> {
    let seen = BTreeSet::from_iter(seen.split(' '));
    let changed = parts(change)
        .into_iter()
        .filter(|it| !seen.contains(&*it.digest));
    let mut clauses = Vec::from_iter(changed.map(|it| it.clause));
    clauses.dedup();
    clauses.truncate(NAMED);
    if clauses.is_empty() {
        return Ok(());
    }
    Err(Error::outdated(format!(
        "Nothing was changed. Since the preview, {}. Review the new preview below.",
        clauses.join(", and ")
    )))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::Section;

    fn change(id: u8, now: &str, rows: &[[&str; 2]]) -> Change {
        let rows = rows.iter().map(|it| Vec::from(it.map(str::to_owned)));
        Change::new(Section::Topics, "Change", "/")
            .depends_on("the topic is new", id)
            .fact("Now", now)
            .table(&["Partition", "Lag"], rows)
            .informational(&["Lag"])
    }

    #[test]
    fn a_difference_is_named_unless_it_is_informational() {
        let rows = [["a", "1"], ["b", "1"]];
        let seen = encode(&change(1, "7", &rows));
        let same = change(1, "7", &[["a", "5"], ["b", "9"]]).remark("A client is connected.");
        assert!(check(&same, &seen).is_ok());
        assert!(check(&same, "").is_err());
        for (now, clause) in [
            (change(2, "7", &rows), "the topic is new."),
            (change(1, "-1", &rows), "“Now” has changed."),
            (change(1, "7", &rows[..1]), "the table has changed."),
            (
                change(1, "7", &rows).destructive("Gone."),
                "the consequences have changed.",
            ),
        ] {
            let message = check(&now, &seen).unwrap_err().message;
            assert!(message.contains(&format!("preview, {clause}")), "{message}");
        }
    }

    #[test]
    fn a_table_that_may_shrink_gets_no_new_row() {
        let of = |rows: &[[&str; 2]]| change(1, "7", rows).may_shrink();
        let seen = encode(&of(&[["a", "1"], ["b", "1"]]));
        assert!(check(&of(&[["b", "1"]]), &seen).is_ok());
        assert!(check(&of(&[["c", "1"]]), &seen).is_err());
    }
}
