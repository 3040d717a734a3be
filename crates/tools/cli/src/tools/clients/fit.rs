//! Fits the list of clients into a terminal.

use ottla_types::text::Escaped;

use crate::print::columns;

/// The columns that a narrow terminal leaves out, in this order.
const OPTIONAL: [&str; 5] = ["LISTENER", "CONNS", "ADDRESS", "GROUP", "USER"];
/// The most characters of a cell: at first, before a column is left out, and after all of them. Each holds a rate.
const LIMITS: [usize; 5] = [48, 32, 24, 18, 14];

/// The table, with names cut and columns left out until its lines have at most `space` characters, if that is possible.
pub(super) fn table<const N: usize>(
    headers: &[&str; N],
    rows: &[[String; N]],
    space: usize,
) -> String {
    let [first, second, usual, fourth, least] = LIMITS;
    let all = OPTIONAL.len();
    let dropping = (0..=all).map(|count| (usual, count));
    let steps = [(first, 0), (second, 0)].into_iter().chain(dropping);
    let mut table = String::new();
    for (limit, count) in steps.chain([(fourth, all), (least, all)]) {
        let is_shown = |column: &usize| !OPTIONAL[..count].contains(&headers[*column]);
        let shown = Vec::from_iter((0..N).filter(is_shown));
        let cells =
            |row: &[String; N]| Vec::from_iter(shown.iter().map(|it| cut(&row[*it], limit)));
        let names = Vec::from_iter(shown.iter().map(|it| headers[*it]));
        table = columns::aligned(&names, rows.iter().map(cells));
        let fits = table.lines().all(|it| it.chars().count() <= space);
        if count > 0 {
            table += "\nSome columns do not fit. Add --details to see them.\n";
        }
        if fits {
            break;
        }
    }
    table
}

fn cut(text: &str, limit: usize) -> String {
    let text = Escaped(text).to_string();
    match text.chars().count() > limit {
        true => text.chars().take(limit - 1).chain(['…']).collect(),
        false => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_narrow_terminal_loses_optional_columns_but_no_rate() {
        let rows = [[
            "a".repeat(40),
            "PLAINTEXT".to_owned(),
            "1023.99 KiB/s".to_owned(),
        ]];
        let table = |space| table(&["CLIENT-ID", "LISTENER", "IN"], &rows, space);
        assert!(table(80).contains(&rows[0].join("  ")));
        let narrow = table(30);
        assert!(narrow.contains("a…  1023.99 KiB/s\n") && !narrow.contains("LISTENER"));
    }
}
