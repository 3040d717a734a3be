//! The command lines that read and write the same records as the console.

use ottla_operations::{
    records::{Content, Record, Topic},
    schemas::{Part, Reading},
};

use super::{
    context::Context,
    selection::{Selection, Start},
    syntax::input::is_invisible,
    views::Views,
    write::choose_partition,
};
use crate::{command::CommandLine, format, visit::Visit};

/// Larger records get no command line.
const MAX_LINE_BYTES: usize = 4096;
const NULL_MARKER: &str = "(null)";

pub(super) const NO_EQUIVALENT: &str =
    "None. One is shown for a few short records of text whose keys choose their partitions.";

/// Prints new records of `topic`.
pub(super) fn follow(visit: &Visit, topic: &str, shows_aborted: bool) -> CommandLine {
    let isolation = if shows_aborted {
        "read_uncommitted"
    } else {
        "read_committed"
    };
    (visit.command("console-consumer"))
        .option("--topic", topic)
        .option("--isolation-level", isolation)
        .option("--formatter-property", "print.key=true")
}

/// The parts that `views` decode, each with its format for the tools. `records` are those on the page, if they are known.
fn formats(
    context: &Context,
    views: Views,
    records: Option<&[Record]>,
) -> Vec<(&'static str, &'static str)> {
    let is_decoded = |part| match records {
        Some(records) if part == Part::Key => records.iter().any(|it| it.decoded_key.is_some()),
        Some(records) => records.iter().any(|it| it.decoded_value.is_some()),
        None => context.visit.has_registry() || context.topic.name().starts_with("__"),
    };
    let format = |part: Part| match views.reading(part) {
        Reading::Text => None,
        Reading::Auto if !is_decoded(part) => None,
        reading => Some((part.name(), reading.name())),
    };
    [Part::Key, Part::Value]
        .into_iter()
        .filter_map(format)
        .collect()
}

/// Makes the command of [`follow`] decode as `views` do. It takes the registry from a profile or the environment.
pub(super) fn decoding(
    follow: CommandLine,
    context: &Context,
    views: Views,
    records: Option<&[Record]>,
) -> CommandLine {
    let formats = formats(context, views, records).into_iter();
    formats.fold(follow, |command, (part, format)| {
        command.option("--formatter-property", format!("{part}.format={format}"))
    })
}

/// Makes the command of [`follow`] print `count` records from `offset`.
pub(super) fn at(follow: CommandLine, partition: i32, offset: i64, count: usize) -> CommandLine {
    follow
        .option("--partition", partition)
        .option("--offset", offset)
        .option("--max-messages", count)
}

/// Prints the records of `selection` on all its pages; `None` if its offsets are a part that `ottla search` cannot name.
pub(super) fn search(context: &Context, selection: &Selection) -> Option<CommandLine> {
    let search = &selection.search;
    if search.after.is_some() && search.before.is_some() {
        return None;
    }
    let mut command = context.visit.command("search");
    if let Some(query) = selection.field("q") {
        command = match selection.field("kind").unwrap_or("text").trim() {
            "exact-key" => command.option("--key", query),
            part @ ("key" | "value" | "headers") => {
                command.option("--text", query).option("--in", part)
            }
            kind => command.option(&format!("--{kind}"), query),
        };
    }
    command = match selection.start {
        Start::Newest => command.arg("--newest-first"),
        Start::Beginning => command,
        Start::Offset(offset) => command.option("--offset", offset),
    };
    for (option, time) in [("--since", search.since), ("--until", search.until)] {
        if let Some(time) = time {
            command = command.option(option, format::exact_time(time));
        }
    }
    if let Some(partitions) = selection.field("partition") {
        command = command.option("--partitions", partitions);
    }
    if search.shows_aborted {
        command = command.option("--isolation-level", "read_uncommitted");
    }
    match formats(context, selection.views, None)[..] {
        [(_, "auto"), (_, "auto")] => command = command.arg("--decode"),
        ref formats => {
            for (part, format) in formats {
                command = command.option(&format!("--{part}-format"), format);
            }
        }
    }
    // A topic's name may begin with a hyphen.
    let name = context.topic.name();
    Some(
        if name.starts_with('-') {
            command.arg("--")
        } else {
            command
        }
        .arg(name),
    )
}

/// Writes `content`; `None` if `console-producer` cannot. It reads lines of text, and always
/// chooses the partition itself.
pub(super) fn produce(
    visit: &Visit,
    topic: &Topic,
    partition: Option<i32>,
    content: &Content,
) -> Option<CommandLine> {
    if let Some(partition) = partition.filter(|_| topic.partition_count() > 1)
        && choose_partition(topic, Some(content.key.as_deref()?)) != partition
    {
        return None;
    }
    let (line, properties) = producer_input(content)?;
    let command = visit
        .command("console-producer")
        .option("--topic", topic.name());
    let add = |command: CommandLine, property| command.option("--reader-property", property);
    Some(
        properties
            .into_iter()
            .fold(command, add)
            .private_stdin(&line),
    )
}

/// The line of input for `content`, and the properties with which the default reader parses it.
fn producer_input(content: &Content) -> Option<(String, Vec<String>)> {
    fn text<'a>(bytes: Option<&'a [u8]>, separators: &[char]) -> Option<&'a str> {
        let Some(bytes) = bytes else {
            return Some(NULL_MARKER);
        };
        let text = str::from_utf8(bytes)
            .ok()
            .filter(|text| *text != NULL_MARKER)?;
        (!text.contains(is_invisible) && !text.contains(separators)).then_some(text)
    }
    if content.weight() > MAX_LINE_BYTES {
        return None;
    }
    let (mut parts, mut properties) = (Vec::new(), Vec::new());
    if !content.headers.is_empty() {
        let headers = content.headers.iter().map(|(name, value)| {
            let name = text(Some(name), &[',', ':'])?;
            Some(format!("{name}:{}", text(value.as_deref(), &[','])?))
        });
        parts.push(headers.collect::<Option<Vec<_>>>()?.join(","));
        properties.push("parse.headers=true".to_owned());
    }
    if let Some(key) = &content.key {
        parts.push(text(Some(key), &[])?.to_owned());
        properties.push("parse.key=true".to_owned());
    }
    parts.push(text(content.value.as_deref(), &[])?.to_owned());
    if content.value.is_none() || content.headers.iter().any(|(_, value)| value.is_none()) {
        properties.push(format!("null.marker={NULL_MARKER}"));
    }
    Some((parts.join("\t"), properties))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_records_that_survive_a_line_of_text_get_a_command() {
        let mut content = Content::new(
            Some("k".into()),
            None,
            vec![("a".into(), Some("1:2".into())), ("b".into(), None)],
        );
        let (line, properties) = producer_input(&content).unwrap();
        assert_eq!(line, "a:1:2,b:(null)\tk\t(null)");
        assert_eq!(
            properties,
            ["parse.headers=true", "parse.key=true", "null.marker=(null)"]
        );
        for value in [
            &b"two\nlines"[..],
            b"\xff",
            b"(null)",
            &[b'x'; MAX_LINE_BYTES],
        ] {
            content.value = Some(value.to_vec());
            assert_eq!(producer_input(&content), None);
        }
    }
}
