//! The log line of a change: the user, the result, the content of the preview, and the equivalent command.

use ottla_types::text::{Escaped, Quoted};
use tracing::{field::display, info, warn};

use super::{Change, Done};
use crate::{command::CommandLine, error::Result, visit::Visit};

/// The logger, which the server exempts from its limit on repeated lines.
const TARGET: &str = "ottla_console::change";
/// The most bytes of a field in one line. The server cuts lines at 8 KiB.
const PART_BYTES: usize = 2500;
/// The most lines of one change.
const MAX_PARTS: usize = 20;

pub(super) fn log(change: &Change, visit: &Visit, result: &Result<Done>) {
    let (user, path) = (visit.session.logged_user(), Escaped(&visit.path));
    let title = Escaped(&change.title);
    let mut fields = [details(change), commands(change)].map(|it| parts(&it).into_iter());
    let mut next = || {
        fields
            .each_mut()
            .map(|it| it.next().map(|part| display(Quoted(part))))
    };
    let [details, command] = next();
    match result {
        Ok(done) => {
            info!(target: TARGET, %user, %path, result = %Quoted(&done.message), details, command, "Console: {title}");
        }
        // A change that fails may have taken effect in part.
        Err(error) => {
            warn!(target: TARGET, %user, %path, error = %Quoted(&error.message), details, command, "Console: {title} failed");
        }
    }
    for part in 2..=MAX_PARTS {
        let [details, command] = next();
        if details.is_some() || command.is_some() {
            info!(target: TARGET, %user, %path, part, details, command, "Console: {title} (continued)");
        }
    }
}

/// The facts and the rows, such as `Group: billing; Partition: orders-0, New offset: 7`.
fn details(change: &Change) -> String {
    let facts = change
        .facts
        .iter()
        .filter(|(label, _)| !change.private.contains(&label.as_str()))
        .map(|(label, value)| format!("{label}: {value}"));
    let rows = change.rows.iter().map(|row| {
        let cells = change.columns.iter().zip(row);
        let cells = cells.filter(|(column, _)| !change.private.contains(&column.as_str()));
        Vec::from_iter(cells.map(|(column, cell)| format!("{column}: {cell}"))).join(", ")
    });
    Vec::from_iter(facts.chain(rows)).join("; ")
}

fn commands(change: &Change) -> String {
    Vec::from_iter(change.commands.iter().map(CommandLine::logged)).join(" && ")
}

/// `text` in pieces for one line each. The last says how much did not fit.
fn parts(text: &str) -> Vec<String> {
    let escaped = Escaped(text).to_string();
    let (mut parts, mut rest) = (Vec::new(), &*escaped);
    while !rest.is_empty() && parts.len() < MAX_PARTS {
        let part;
        (part, rest) = rest.split_at(rest.floor_char_boundary(PART_BYTES));
        parts.push(part.to_owned());
    }
    if let Some(last) = parts.last_mut().filter(|_| !rest.is_empty()) {
        last.push_str(&format!(" ({} more bytes are left out)", rest.len()));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::Section;

    #[test]
    fn everything_but_the_content_of_records_is_logged() {
        let change = Change::new(Section::Topics, "Send", "/")
            .fact("From", "orders")
            .table(&["Record", "Value"], [vec!["0:7".into(), "secret".into()]])
            .fact("Key", "secret")
            .private(&["Key", "Value"])
            .command(
                CommandLine::verbatim("produce")
                    .private_stdin("sécret")
                    .arg("t"),
            )
            .command(CommandLine::verbatim("purge").stdin("7"));
        assert_eq!(details(&change), "From: orders; Record: 0:7");
        assert_eq!(commands(&change), r"produce t && printf '%s\n' 7 | purge");
    }

    #[test]
    fn a_long_field_continues_and_says_what_is_left_out() {
        assert!(parts("").is_empty());
        assert_eq!(parts("a\nb"), [r"a\nb"]);
        let long = "€".repeat(PART_BYTES);
        assert_eq!(parts(&long).concat(), long);
        let cut = parts(&"x".repeat(PART_BYTES * MAX_PARTS + 9));
        assert!(cut[MAX_PARTS - 1].ends_with("x (9 more bytes are left out)"));
    }
}
