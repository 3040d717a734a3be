//! The tables of `metadata-quorum` and `transactions`: each cell is padded, and followed by a tab.

use std::borrow::Cow;

use crate::io::Sink;

/// Prints a table.
pub(crate) fn print<const N: usize>(
    out: &Sink,
    headers: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) {
    let rows: Vec<_> = std::iter::once(headers.map(str::to_owned))
        .chain(rows)
        .map(|row| row.map(|cell| printable(out, &cell).into_owned()))
        .collect();
    let length = |cell: &str| cell.encode_utf16().count();
    let mut widths = [0; N];
    for row in &rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = length(cell).max(*width);
        }
    }
    let mut table = String::new();
    for row in &rows {
        for (width, cell) in widths.iter().zip(row) {
            table.push_str(cell);
            table.push_str(&" ".repeat(width - length(cell)));
            table.push('\t');
        }
        table.push('\n');
    }
    out.text(table);
}

/// `text` with its control characters escaped if `out` is a terminal. Line ends and tabs stay.
pub(crate) fn printable<'a>(out: &Sink, text: &'a str) -> Cow<'a, str> {
    let is_escaped = |c: char| c.is_control() && !matches!(c, '\n' | '\t');
    if !out.is_terminal() || !text.contains(is_escaped) {
        return text.into();
    }
    let mut escaped = String::new();
    for c in text.chars() {
        if is_escaped(c) {
            escaped.extend(c.escape_default());
        } else {
            escaped.push(c);
        }
    }
    escaped.into()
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
            "Id\tAge\t\na\x1b\t1  \t\nId     \tAge\t\na\\u{1b}\t1  \t\n"
        );
    }
}
