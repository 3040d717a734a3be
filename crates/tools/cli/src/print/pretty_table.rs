//! The tables of `metadata-quorum` and `transactions`: each cell is padded, and followed by a tab.

use super::columns;
use crate::io::Sink;

/// Prints a table.
pub(crate) fn print<const N: usize>(
    out: &Sink,
    headers: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) {
    let rows: Vec<_> = std::iter::once(headers.map(str::to_owned))
        .chain(rows)
        .map(|row| row.map(|cell| columns::cell(out, &cell).into_owned()))
        .collect();
    let length = |cell: &str| cell.encode_utf16().count();
    let widths: [usize; N] = std::array::from_fn(|column| {
        columns::kafka_width(out, rows.iter().map(|row| length(&row[column])))
    });
    let mut table = String::new();
    for row in &rows {
        for (width, cell) in widths.iter().zip(row) {
            table.push_str(cell);
            table.push_str(&" ".repeat(width.saturating_sub(length(cell))));
            table.push('\t');
        }
        table.push('\n');
    }
    out.text(table);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::Io;

    #[test]
    fn control_characters_are_escaped_only_on_a_terminal() {
        let (io, captured) = Io::captured(b"");
        let rows = || [["a\x1b".to_owned(), "1".to_owned()]];
        print(&io.out, ["Id", "Age"], rows());
        print(&io.out.with_terminal(true), ["Id", "Age"], rows());
        assert_eq!(
            captured.out(),
            "Id\tAge\t\na\x1b\t1  \t\nId     \tAge\t\na\\u001B\t1  \t\n"
        );
    }
}
