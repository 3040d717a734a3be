//! The CSV files of `--from-file` and `--export`: `topic,partition,offset` for one group, or
//! `group,topic,partition,offset`. Semicolons or tabs may replace the commas. The offset `none` stands for a partition without one.

use std::collections::BTreeMap;

use csv::{ReaderBuilder, StringRecord};
use ottla_client::{TopicPartition, admin::groups::PlannedOffset};
use ottla_types::text::{Quoted, counted};

use super::{session::Failure, table::length};
use crate::{java::exception::Exception, shared::input};

const NO_OFFSET: &str = "none";
/// The separators of fields that spreadsheets write.
const SEPARATORS: [u8; 3] = *b"\t;,";
/// The names that a first row may give the columns.
const HEADER: [&str; 4] = ["group", "topic", "partition", "offset"];

/// The offsets of each group, in the order of the file.
pub(crate) type OffsetsFile = BTreeMap<String, Vec<(TopicPartition, i64)>>;

/// The number of the first line that names each partition.
pub(crate) type Lines = BTreeMap<TopicPartition, usize>;

/// Reads the file at `path`. If the command has a single `group`, the file may leave it out.
pub(crate) fn read(path: &str, group: Option<&str>) -> Result<OffsetsFile, Failure> {
    read_with_lines(path, group).map(|it| it.0)
}

pub(crate) fn read_with_lines(
    path: &str,
    group: Option<&str>,
) -> Result<(OffsetsFile, Lines), Failure> {
    let text = input::read_text(path).map_err(|error| match Failure::from(error.clone()) {
        Failure::Usage(_) => Failure::Malformed(error),
        _ => Exception::new("java.io.IOException", format!("Unable to read file {path}")).into(),
    })?;
    parse(&text, group)
        .map_err(|(line, reason)| Failure::Malformed(input::malformed(path, line, reason)))
}

/// The error is the number of a line, and the mistake in it.
fn parse(text: &str, group: Option<&str>) -> Result<(OffsetsFile, Lines), (usize, String)> {
    // The name of a group may have any of the separators, but only one of them leaves two numbers at the end of a row.
    let mut separators = SEPARATORS;
    separators.sort_by_cached_key(|separator| text.bytes().filter(|it| it == separator).count());
    let [rarest, rarer, commonest] = separators;
    parse_with(commonest, text, group).or_else(|mistake| {
        let other = parse_with(rarer, text, group).or_else(|_| parse_with(rarest, text, group));
        other.ok().ok_or(mistake)
    })
}

fn parse_with(
    separator: u8,
    text: &str,
    group: Option<&str>,
) -> Result<(OffsetsFile, Lines), (usize, String)> {
    let mut builder = ReaderBuilder::new();
    builder.delimiter(separator);
    let mut earlier_rows = BTreeMap::new();
    let mut reader = (builder.has_headers(false).flexible(true)).from_reader(text.as_bytes());
    let mut file = OffsetsFile::new();
    let mut lines = Lines::new();
    let line_ends: Vec<_> = text.match_indices('\n').map(|it| it.0).collect();
    let mut record = StringRecord::new();
    let mut implied = None;
    loop {
        let start = usize::try_from(reader.position().byte()).unwrap_or(usize::MAX);
        let line = line_at(text, &line_ends, start);
        let at_line = |reason: String| (line, reason);
        match reader.read_record(&mut record) {
            Ok(true) => {}
            Ok(false) => break,
            Err(error) => return Err(at_line(error.to_string())),
        }
        let mut fields: Vec<_> = record.iter().collect();
        // Spreadsheets pad short rows with empty fields.
        while fields.pop_if(|field| field.trim().is_empty()).is_some() {}
        if fields.is_empty() || (implied.is_none() && is_header(&fields)) {
            continue;
        }
        // The first row decides the form of the file.
        let implied = *implied.get_or_insert_with(|| group.filter(|_| fields.len() != 4));
        let (group, partition, offset) = row(&fields, implied).map_err(at_line)?;
        let (earlier_line, earlier) =
            *(earlier_rows.entry((group.to_owned(), partition.clone()))).or_insert((line, offset));
        if earlier != offset {
            return Err(at_line(format!(
                "{} has another offset on line {earlier_line}. Remove one of the lines",
                Quoted(&partition)
            )));
        }
        let offsets = file.entry(group.to_owned()).or_default();
        lines.entry(partition.clone()).or_insert(line);
        offsets.push((partition, offset));
    }
    if file.is_empty() {
        return Err((1, "the file has no offsets".to_owned()));
    }
    Ok((file, lines))
}

/// Whether a row has the names of the columns, or is the line `sep=;` that tells a spreadsheet the separator.
fn is_header(fields: &[&str]) -> bool {
    let names = Vec::from_iter(fields.iter().map(|field| field.trim().to_lowercase()));
    matches!(&names[..], [only] if only.starts_with("sep="))
        || names == HEADER
        || names == HEADER[1..]
}

fn row<'a>(
    fields: &[&'a str],
    implied: Option<&'a str>,
) -> Result<(&'a str, TopicPartition, i64), String> {
    let (group, topic, index, offset) = match (implied, fields) {
        (Some(group), &[topic, index, offset]) | (None, &[group, topic, index, offset]) => {
            (group, topic.trim(), index.trim(), offset.trim())
        }
        _ => {
            let group = if implied.is_some() { "" } else { "group," };
            return Err(format!(
                "expected {group}topic,partition,offset, separated by commas, semicolons or tabs, but found {}",
                counted(fields.len(), "field")
            ));
        }
    };
    let invalid = |what: &str, text: &str| {
        let text: String = text.chars().take(40).collect();
        format!("the {what} must be a whole number from 0, but it is {text:?}")
    };
    let partition = index.parse::<i32>().ok().filter(|index| *index >= 0);
    let partition = partition.ok_or_else(|| invalid("partition", index))?;
    let number = offset.parse::<i64>().ok().filter(|offset| *offset >= 0);
    let number = number.or_else(|| (offset == NO_OFFSET).then_some(PlannedOffset::NONE));
    let number = number.ok_or_else(|| invalid("offset", offset))?;
    if topic.is_empty() {
        return Err("the topic is empty".to_owned());
    }
    Ok((group, TopicPartition::new(topic, partition), number))
}

/// The number of the first line from byte `start` on that is not empty.
fn line_at(text: &str, line_ends: &[usize], start: usize) -> usize {
    let rest = text.get(start..).unwrap_or_default();
    let start = text.len() - rest.trim_start_matches('\n').len();
    line_ends.partition_point(|end| *end < start) + 1
}

/// One line of `--export`.
pub(crate) fn line(group: Option<&str>, partition: &TopicPartition, offset: i64) -> String {
    let group = group.map(|group| field(group) + ",").unwrap_or_default();
    let (topic, index) = (field(&partition.topic), partition.partition);
    format!("{group}{topic},{index},{}\n", offset_text(offset))
}

/// A planned offset, as files and tables show it.
pub(crate) fn offset_text(offset: i64) -> String {
    match offset {
        PlannedOffset::NONE => NO_OFFSET.to_owned(),
        _ => offset.to_string(),
    }
}

/// Quotes a field when Apache Kafka's tools do: if it is long, or has a character up to the comma.
fn field(text: &str) -> String {
    const LONGEST_UNQUOTED: usize = 24;
    if length(text) <= LONGEST_UNQUOTED && text.chars().all(|character| character > ',') {
        return text.to_owned();
    }
    format!("\"{}\"", text.replace('"', "\"\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exported_lines_are_read_back() {
        let parse = |text: &str, group: Option<&str>| parse(text, group).map(|it| it.0);
        let partition = TopicPartition::new("a-topic-with-a-rather-long-name", 2);
        for group in ["g", " a,\"b\"\n", ""] {
            let offset = if group == "g" { PlannedOffset::NONE } else { 7 };
            let expected =
                OffsetsFile::from([(group.to_owned(), vec![(partition.clone(), offset)])]);
            let (long, short) = (
                line(Some(group), &partition, offset),
                line(None, &partition, offset),
            );
            assert_eq!(parse(&long, None), Ok(expected.clone()));
            assert_eq!(parse(&long, Some("other")), Ok(expected.clone()));
            assert_eq!(
                parse(&format!("\n,,\n{short} \n"), Some(group)),
                Ok(expected)
            );
        }
    }

    #[test]
    fn semicolons_and_tabs_give_the_same_result_as_commas() {
        let expected = parse("\"a,b,c,d,e,f,g,h\",t,0,1\n", None).unwrap().0;
        for text in [
            "a,b,c,d,e,f,g,h;t;0;1\n",
            "a,b,c,d,e,f,g,h\tt\t0\t1\t\n",
            "sep=;\nGroup;Topic;Partition;Offset\n\"a,b,c,d,e,f,g,h\";\"t\";0;1\n",
        ] {
            assert_eq!(parse(text, None).map(|it| it.0), Ok(expected.clone()));
        }
    }

    #[test]
    fn mistakes_are_reported_with_their_line() {
        for (text, line, words) in [
            ("t,0,1\n\n\nt,x,1\n", 4, "the partition must be"),
            ("\nt,0,-1", 2, "the offset must be"),
            ("t,0,1\nt,1\n", 2, "found 2 fields"),
            ("t,0,1\ng,t,1,1\n", 2, "expected topic,"),
            ("t|0|1\n", 1, "separated by commas"),
            ("t;0;1\nt;x;1\n", 2, "the partition must be"),
            ("t,0,1\nt,1,1\nt,0,2\n", 3, "another offset on line 1"),
            ("t,0,1\n\"t,1,1\nt,2,1\n", 2, "found 1 field"),
            ("\n\n", 1, "no offsets"),
        ] {
            let error = parse(text, Some("g")).expect_err(text);
            assert!(
                error.0 == line && error.1.contains(words),
                "{text}: {error:?}"
            );
        }
    }
}
