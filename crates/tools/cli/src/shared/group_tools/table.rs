//! Tables whose cells are padded as by Java's `%-15s`.

use std::collections::BTreeMap;

use ottla_client::{TopicPartition, admin::groups::GroupDescription};

use crate::{io::Sink, print::columns};

/// The usual least width of a column.
pub(crate) const WIDTH: usize = 15;

/// The width of a column.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Width {
    /// Longer cells push the rest of their row to the right.
    Fixed(usize),
    /// That of the longest cell below the heading, and at least this.
    AtLeast(usize),
    /// The column is left out.
    Hidden,
}

impl Width {
    /// A column without padding.
    pub(crate) const NONE: Self = Self::Fixed(0);
    /// A column that fits its cells, with the usual least width.
    pub(crate) const FIT: Self = Self::AtLeast(WIDTH);

    /// This width, or [`Hidden`](Self::Hidden) unless `is_shown`.
    pub(crate) const fn when(self, is_shown: bool) -> Self {
        if is_shown { self } else { Self::Hidden }
    }
}

/// Prints a heading and `rows`. Cells are separated by a space, and each line has a line end.
pub(crate) fn print<const N: usize>(
    out: &Sink,
    columns: [(&str, Width); N],
    rows: impl IntoIterator<Item = [String; N]>,
) {
    let shown = |row: [String; N]| row.map(|it| columns::cell(out, &it).into_owned());
    let rows: Vec<_> = rows.into_iter().map(shown).collect();
    let widths: Vec<_> = (columns.iter().enumerate())
        .map(|(index, (_, width))| match *width {
            Width::Fixed(width) => Some(width),
            Width::AtLeast(least) => {
                let cells = rows.iter().filter_map(|row| row.get(index));
                Some(columns::kafka_width(out, cells.map(|cell| length(cell))).max(least))
            }
            Width::Hidden => None,
        })
        .collect();
    let heading = columns.map(|(name, _)| name.to_owned());
    let mut text = String::new();
    for row in std::iter::once(&heading).chain(&rows) {
        let mut separator = "";
        for (cell, width) in row.iter().zip(&widths) {
            let Some(width) = width else { continue };
            text.push_str(std::mem::replace(&mut separator, " "));
            pad(&mut text, cell, *width);
        }
        text.push('\n');
    }
    out.text(text);
}

/// Like [`print()`], after an empty line.
pub(crate) fn print_spaced<const N: usize>(
    out: &Sink,
    columns: [(&str, Width); N],
    rows: impl IntoIterator<Item = [String; N]>,
) {
    out.line("");
    print(out, columns, rows);
}

/// Appends `cell` and the spaces that fill `width`.
pub(crate) fn pad(text: &mut String, cell: &str, width: usize) {
    text.push_str(cell);
    text.extend(std::iter::repeat_n(' ', width.saturating_sub(length(cell))));
}

/// The length of a string in Java.
pub(crate) fn length(text: &str) -> usize {
    text.encode_utf16().count()
}

/// The value, or `-` for a missing one.
pub(crate) fn cell(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// Sorted partitions as `a:0,1;b:2`.
pub(crate) fn assignment(partitions: &[TopicPartition]) -> String {
    let mut topics: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for partition in partitions {
        // The colon takes part in the order of the topics.
        let indexes = topics.entry(format!("{}:", partition.topic)).or_default();
        indexes.push(partition.partition.to_string());
    }
    let topics = topics.into_iter();
    let topics: Vec<_> = topics.map(|(topic, it)| topic + &it.join(",")).collect();
    topics.join(";")
}

/// The coordinator of `group` as `host:port`, `gap` and `(id)`.
pub(crate) fn coordinator(group: &GroupDescription, gap: &str) -> String {
    let node = &group.coordinator;
    format!("{}:{}{gap}({})", node.host, node.port, node.id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::Io;

    #[test]
    fn control_characters_are_escaped_only_on_a_terminal() {
        for (is_terminal, expected) in [
            (false, "A   C\na\x1bb z\n"),
            (true, "A        C\na\\u001Bb z\n"),
        ] {
            let (io, captured) = Io::captured(b"");
            let columns = [
                ("A", Width::AtLeast(2)),
                ("B", Width::Hidden),
                ("C", Width::NONE),
            ];
            let row = ["a\x1bb", "y", "z"].map(String::from);
            print(&io.out.with_terminal(is_terminal), columns, [row]);
            assert_eq!(captured.out(), expected);
        }
    }
}
