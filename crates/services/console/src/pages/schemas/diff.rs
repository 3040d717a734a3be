//! The differences between two schema texts, line by line.

use std::time::{Duration, Instant};

use askama::Template;
use ottla_operations::schemas::Definition;
use similar::{
    ChangeTag, DiffOp,
    algorithms::{Capture, Compact, Replace, patience},
    group_diff_ops,
};
use tokio::task::spawn_blocking;

use super::text;
use crate::{
    error::{Error, Result},
    format,
    pages::records::Shown,
};

/// The unchanged lines before and after a change.
const CONTEXT_LINES: usize = 6;
/// The most lines on a page.
const MAX_LINES: usize = 5000;
/// After this time the comparison settles for a result that is correct, but may not be the shortest.
const MAX_TIME: Duration = Duration::from_millis(500);

/// The changed lines with their context: `{{ diff }}`.
#[derive(Debug, Default, Template)]
#[template(path = "schemas/diff.html")]
pub(super) struct Diff {
    hunks: Vec<Vec<Line>>,
    added: usize,
    removed: usize,
    is_cut: bool,
}

impl askama::filters::HtmlSafe for Diff {}

#[derive(Debug)]
struct Line {
    /// `added`, `removed` or `same`.
    class: &'static str,
    old_number: Option<usize>,
    new_number: Option<usize>,
    text: Shown,
}

impl Diff {
    pub(super) async fn between(old: &Definition, new: &Definition) -> Result<Self> {
        let [old, new] = [old, new].map(text::comparable);
        let diff = spawn_blocking(move || Self::new(&old, &new)).await;
        diff.map_err(Error::internal)
    }

    pub(super) fn summary(&self) -> String {
        let (added, removed) = (self.added, format::count(self.removed));
        format!("{} added, {removed} removed", format::plural(added, "line"))
    }

    fn new(old: &str, new: &str) -> Self {
        let [old, new] = [old, new].map(|text| Vec::from_iter(text.lines()));
        let (mut diff, mut lines) = (Self::default(), 0);
        for group in group_diff_ops(compare(&old, &new), CONTEXT_LINES) {
            let mut hunk = Vec::new();
            for change in group.iter().flat_map(|op| op.iter_changes(&old, &new)) {
                let class = diff.count(change.tag());
                lines += 1;
                if lines <= MAX_LINES {
                    hunk.push(Line {
                        class,
                        old_number: change.old_index().map(|index| index + 1),
                        new_number: change.new_index().map(|index| index + 1),
                        text: Shown::source(change.value()),
                    });
                }
            }
            diff.hunks.extend((!hunk.is_empty()).then_some(hunk));
        }
        diff.is_cut = lines > MAX_LINES;
        diff
    }

    /// Counts a line, and returns its class.
    const fn count(&mut self, tag: ChangeTag) -> &'static str {
        match tag {
            ChangeTag::Equal => "same",
            ChangeTag::Delete => {
                self.removed += 1;
                "removed"
            }
            ChangeTag::Insert => {
                self.added += 1;
                "added"
            }
        }
    }
}

/// Calls the patience algorithm directly, because `similar::TextDiff` would link all algorithms.
#[expect(
    clippy::disallowed_methods,
    reason = "the library takes its deadline on the real clock"
)]
fn compare(old: &[&str], new: &[&str]) -> Vec<DiffOp> {
    let mut hook = Compact::new(Replace::new(Capture::new()), old, new);
    let deadline = Some(Instant::now() + MAX_TIME);
    let Ok(()) = patience::diff_deadline(&mut hook, old, 0..old.len(), new, 0..new.len(), deadline);
    hook.into_inner().into_inner().into_ops()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbered(count: usize) -> String {
        Vec::from_iter((0..count).map(|line| line.to_string())).join("\n")
    }

    #[test]
    fn only_changes_and_their_context_are_shown() {
        let old = numbered(100);
        let diff = Diff::new(&old, &old.replace("\n50\n", "\n<b>\n"));
        assert_eq!((diff.added, diff.removed), (1, 1));
        assert_eq!(diff.hunks[0].len(), 2 + 2 * CONTEXT_LINES);
        assert!(!diff.render().unwrap().contains("<b>"));
        assert!(Diff::new(&old, &(old.clone() + "\n")).hunks.is_empty());
    }

    #[test]
    fn a_long_difference_is_cut_but_counted() {
        let diff = Diff::new("", &numbered(MAX_LINES + 1));
        assert!(diff.is_cut);
        assert_eq!(
            (diff.added, diff.hunks[0].len()),
            (MAX_LINES + 1, MAX_LINES)
        );
    }
}
