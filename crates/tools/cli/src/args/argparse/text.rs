//! Wraps and justifies help texts as argparse4j does.

use crate::args::options::words;

/// Width of all texts in columns.
const WIDTH: usize = 75;
/// Column in which the help text of an option begins.
const HELP_AT: usize = 25;
/// The longest `usage: PROGRAM` that is continued on the same line.
const LONGEST_HEAD: usize = 30;

/// The lines of a usage, broken between parts.
pub(super) fn usage(program: &str, parts: &[String]) -> String {
    let mut text = format!("usage: {program}");
    let (mut indent, mut column) = (text.len(), text.len());
    if indent > LONGEST_HEAD {
        // argparse4j counts the indentation of the first line twice.
        (indent, column) = (6, 12);
        text.push_str(&format!("\n{:indent$}", ""));
    }
    for (index, part) in parts.iter().enumerate() {
        if index > 0 && column + 1 + part.len() > WIDTH {
            text.push_str(&format!("\n{:indent$}", ""));
            column = indent;
        }
        text.push(' ');
        text.push_str(part);
        column += 1 + part.len();
    }
    text.push('\n');
    text
}

/// A title with its help beside it, or below it if the title is long.
pub(super) fn entry(title: &str, help: &str) -> String {
    let head = format!("  {title}");
    if help.is_empty() {
        return format!("{head}\n");
    }
    let help = wrap(help, HELP_AT);
    if head.len() + 2 <= HELP_AT {
        format!("{head:HELP_AT$}{help}\n")
    } else {
        format!("{head}\n{:HELP_AT$}{help}\n", "")
    }
}

/// Breaks a text that begins in column `indent` into lines, and justifies all but the last of each paragraph.
pub(super) fn wrap(text: &str, indent: usize) -> String {
    let width = WIDTH - indent;
    let mut lines = Vec::new();
    let mut paragraphs = text.split('\n').peekable();
    while let Some(paragraph) = paragraphs.next() {
        let mut line = String::new();
        let mut words = words(paragraph).peekable();
        while let Some(word) = words.next() {
            // The line end after a paragraph takes a column.
            let end = usize::from(words.peek().is_none() && paragraphs.peek().is_some());
            if columns(&line) + columns(word) + end > width {
                lines.push(stretch(line.trim_matches(' '), width));
                line.clear();
            }
            line.push_str(word);
        }
        lines.push(line);
    }
    lines.join(&format!("\n{:indent$}", ""))
}

fn columns(text: &str) -> usize {
    text.encode_utf16().count()
}

/// Widens the gaps between words until the line has `width` columns. Gaps in the middle get the blanks that
/// remain.
fn stretch(line: &str, width: usize) -> String {
    let starts = line.match_indices(' ').map(|(at, _)| at);
    let gaps: Vec<_> = starts.filter(|at| !line[..*at].ends_with(' ')).collect();
    let mut stretched = line.to_owned();
    if gaps.is_empty() {
        return stretched;
    }
    let missing = width.saturating_sub(columns(line));
    let (each, extra) = (missing / gaps.len(), missing % gaps.len());
    let first = (gaps.len() - extra).div_ceil(2);
    for (index, at) in gaps.into_iter().enumerate().rev() {
        let more = usize::from((first..first + extra).contains(&index));
        stretched.insert_str(at, &" ".repeat(each + more));
    }
    stretched
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_stretched_in_the_middle() {
        let text =
            "kafka-storage: error: invalid choice: 'nosuch' (choose from 'info', 'format', 'x')";
        assert_eq!(
            wrap(text, 0),
            "kafka-storage:  error:  invalid  choice:   'nosuch'  (choose  from  'info',\n'format', 'x')"
        );
        let text = "Get information about the Kafka log directories on this node.";
        assert_eq!(
            wrap(text, HELP_AT),
            format!(
                "Get information about  the  Kafka  log directories\n{:HELP_AT$}on this node.",
                ""
            )
        );
    }
}
