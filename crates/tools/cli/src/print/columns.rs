//! The cells and the widths of tables. Users choose many of the names in them.

use std::borrow::Cow;

use ottla_types::text::{Escaped, is_unprintable};

use crate::io::Sink;

/// A longer cell pushes the rest of its row to the right, instead of widening its column.
const MAX_WIDTH: usize = 80;

/// `text` on one line if `out` is a terminal, and unchanged in a pipe.
pub(crate) fn cell<'a>(out: &Sink, text: &'a str) -> Cow<'a, str> {
    if out.is_terminal() && text.contains(is_unprintable) {
        Escaped(text).to_string().into()
    } else {
        text.into()
    }
}

/// The width of a column with cells of these `lengths`.
pub(crate) fn width(lengths: impl IntoIterator<Item = usize>) -> usize {
    let fitting = lengths.into_iter().filter(|it| *it <= MAX_WIDTH);
    fitting.max().unwrap_or(0)
}

/// Like [`width`], for a table of Apache Kafka's tools. In their pipes, it is the length of the longest cell.
pub(crate) fn kafka_width(out: &Sink, lengths: impl IntoIterator<Item = usize>) -> usize {
    if out.is_plain() {
        width(lengths)
    } else {
        lengths.into_iter().max().unwrap_or(0)
    }
}

/// The lines of a table with left-aligned columns. All cells are escaped.
pub(crate) fn aligned<Row: IntoIterator<Item = String>>(
    headers: &[&str],
    rows: impl IntoIterator<Item = Row>,
) -> String {
    let mut lines = vec![Vec::from_iter(headers.iter().map(|it| (*it).to_owned()))];
    let escaped = |row: Row| Vec::from_iter(row.into_iter().map(|it| Escaped(it).to_string()));
    lines.extend(rows.into_iter().map(escaped));
    let widths = Vec::from_iter((0..headers.len()).map(|column| {
        let cells = lines.iter().filter_map(|it| it.get(column));
        width(cells.map(|it| it.chars().count()))
    }));
    let mut table = String::new();
    for cells in &lines {
        let padded = cells.iter().zip(&widths);
        let line = String::from_iter(padded.map(|(cell, width)| format!("{cell:width$}  ")));
        table.extend([line.trim_end(), "\n"]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_cell_stays_whole_and_widens_only_its_row() {
        let long = "\x01".repeat(20_000);
        let rows = [&long, "short"].map(|it| [it.to_owned(), "1".to_owned()]);
        let escaped = "\\u0001".repeat(20_000);
        assert_eq!(
            aligned(&["ID", "LAG"], rows),
            format!("ID     LAG\n{escaped}  1\nshort  1\n")
        );
    }
}
