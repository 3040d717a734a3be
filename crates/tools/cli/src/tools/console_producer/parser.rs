//! Turns the lines of a chunk into records. Several threads do so at once, so nothing here has an effect on the load.

use ottla_operations::schemas::Part;
use ottla_records::{BatchBuilder, Header, RecordDraft};

use super::{
    encoding::Encoder,
    json, lines, quote,
    reader::{Line, LineReader},
    settings::{Input, Settings},
};
use crate::{io::Sink, java::exception::Exception};

pub(super) const SERIALIZATION: &str = "org.apache.kafka.common.errors.SerializationException";
const BYTE_ORDER_MARK: char = '\u{feff}';

pub(super) enum Parser {
    Json { keeps_partitions: bool },
    Text(Box<TextParser>),
}

pub(super) struct TextParser {
    reader: LineReader,
    keys: Encoder,
    values: Encoder,
    input: Input,
    is_ottla: bool,
    /// The parts that the command line gives all records.
    key: Option<String>,
    headers: Vec<(String, String)>,
    partition: Option<i32>,
    timestamp: Option<i64>,
}

/// The records of a chunk, up to its first invalid line.
pub(super) struct Parsed {
    /// The keys, values and headers, as a batch. It needs one allocation for all records.
    pub(super) contents: BatchBuilder,
    /// The line number, partition and timestamp of each record.
    pub(super) labels: Vec<Label>,
    /// The last line that has a record or needs none.
    pub(super) last_line: u64,
    /// The error of the line after `last_line`, or of the whole chunk.
    pub(super) failure: Option<Exception>,
    /// The first line that is not blank, if the input may be an export that was mistaken for text.
    pub(super) first_text: Option<FirstText>,
    pub(super) has_line_end: bool,
    /// Whether a carriage return alone ends a line.
    pub(super) has_lone_return: bool,
}

pub(super) struct Label {
    pub(super) line: u64,
    pub(super) partition: Option<i32>,
    pub(super) timestamp: Option<i64>,
}

#[derive(Clone, Copy)]
pub(super) struct FirstText {
    pub(super) line: u64,
    pub(super) is_exported: bool,
}

impl Parser {
    pub(super) fn new(
        settings: &Settings,
        reader: LineReader,
        [keys, values]: [Encoder; 2],
        err: &Sink,
    ) -> Self {
        if let Input::Json { keeps_partitions } = settings.input {
            return Self::Json { keeps_partitions };
        }
        Self::Text(Box::new(TextParser {
            reader,
            keys,
            values,
            input: settings.input,
            is_ottla: err.is_ottla(),
            key: settings.key.clone(),
            headers: settings.headers.clone(),
            partition: settings.partition,
            timestamp: settings.timestamp,
        }))
    }

    /// Whether the input must be Unicode text. Apache Kafka's tool keeps a byte order mark, and replaces invalid bytes.
    pub(super) fn checks_encoding(&self) -> bool {
        match self {
            Self::Json { .. } => true,
            Self::Text(it) => {
                it.is_ottla
                    || it.input != Input::Unspecified
                    || it.keys.has_schema()
                    || it.values.has_schema()
            }
        }
    }

    /// Whether a line that begins with `start` will be refused.
    pub(super) fn is_hopeless(&self, start: &str) -> bool {
        matches!(self, Self::Json { .. }) && json::is_hopeless(start)
    }

    /// Parses a chunk that has `lines_before` lines before it.
    pub(super) fn parse(&self, chunk: &[u8], lines_before: u64) -> Parsed {
        let is_lone = |at: usize| chunk.get(at + 1).is_some_and(|next| *next != b'\n');
        let mut parsed = Parsed {
            contents: BatchBuilder::with_capacity(chunk.len() + chunk.len() / 8),
            labels: Vec::new(),
            last_line: lines_before,
            failure: None,
            first_text: None,
            has_line_end: chunk.ends_with(b"\n"),
            has_lone_return: memchr::memchr_iter(b'\r', chunk).any(is_lone),
        };
        parsed.failure = self.add_lines(chunk, &mut parsed).err();
        parsed
    }

    fn add_lines(&self, chunk: &[u8], parsed: &mut Parsed) -> Result<(), Exception> {
        let checks_encoding = self.checks_encoding();
        let input = match *self {
            Self::Json { keeps_partitions } => Input::Json { keeps_partitions },
            Self::Text(ref parser) => parser.input,
        };
        if checks_encoding && input != Input::Text {
            refuse_nul(chunk, parsed.last_line, input)?;
        }
        for (number, bytes) in (parsed.last_line + 1..).zip(lines::split(chunk)) {
            let text = match checks_encoding {
                true => unicode(bytes, number)?.into(),
                false => ottla_wire::text(bytes),
            };
            let line = Line {
                number,
                text: &text,
            };
            match self {
                Self::Json { keeps_partitions } => add_json(line, *keeps_partitions, parsed)?,
                Self::Text(parser) => parser.add(line, parsed)?,
            }
            parsed.last_line = number;
        }
        Ok(())
    }
}

impl Parsed {
    fn push(
        &mut self,
        label: Label,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[Header<'_>],
    ) {
        self.labels.push(label);
        self.contents.append(&RecordDraft {
            timestamp: 0,
            key,
            value,
            headers,
        });
    }
}

impl TextParser {
    fn add(&self, line: Line<'_>, parsed: &mut Parsed) -> Result<(), Exception> {
        // A blank line that is no valid record is no mistake.
        let is_blank = self.is_ottla && line.text.trim_start().is_empty();
        if self.is_ottla && self.input == Input::Unspecified && !is_blank {
            parsed.first_text.get_or_insert_with(|| FirstText {
                line: line.number,
                is_exported: json::is_exported(line.text),
            });
        }
        if self.values.has_schema() && self.reader.is_void(line.text) {
            return Ok(());
        }
        let record = match self.reader.record(line) {
            Err(_) if is_blank => return Ok(()),
            Err(error) if self.is_ottla => {
                return Err(Exception::kafka(quote::shortened(error.text())));
            }
            record => record?,
        };
        let encode = |part: Part, encoder: &Encoder, text| {
            encoder.encode(text).map_err(|reason| {
                let text = format!(
                    "The {} on line {} cannot be encoded. {reason}",
                    part.name(),
                    line.number
                );
                Exception::new(SERIALIZATION, text)
            })
        };
        let key = encode(Part::Key, &self.keys, record.key.or(self.key.as_deref()))?;
        let value = match encode(Part::Value, &self.values, record.value) {
            Err(_) if is_blank => return Ok(()),
            value => value?,
        };
        let mut headers = record.headers();
        headers.extend(self.headers.iter().map(|(name, value)| Header {
            key: name.as_bytes(),
            value: Some(value.as_bytes()),
        }));
        for (part, encoder, bytes) in [
            (Part::Key, &self.keys, &key),
            (Part::Value, &self.values, &value),
        ] {
            // A reader would prefer such a header to the id that this record gets.
            if encoder.has_schema() {
                headers.retain(|it| it.key != part.header().as_bytes());
                headers.extend(bytes.header.as_deref().map(|id| Header {
                    key: part.header().as_bytes(),
                    value: Some(id),
                }));
            }
        }
        let label = Label {
            line: line.number,
            partition: self.partition,
            timestamp: self.timestamp,
        };
        parsed.push(label, key.data.as_deref(), value.data.as_deref(), &headers);
        Ok(())
    }
}

fn add_json(line: Line<'_>, keeps_partitions: bool, parsed: &mut Parsed) -> Result<(), Exception> {
    if line.text.trim_start().is_empty() {
        return Ok(());
    }
    let invalid = |reason: &str| {
        let text = format!("Line {} cannot be loaded. {reason}", line.number);
        Exception::new(SERIALIZATION, text)
    };
    let record = json::parse(line.text).map_err(|reason| invalid(&reason))?;
    if keeps_partitions && record.partition.is_none() {
        return Err(invalid(
            "It has no partition, which --keep-partitions needs.",
        ));
    }
    let label = Label {
        line: line.number,
        partition: record.partition.filter(|_| keeps_partitions),
        timestamp: record.timestamp,
    };
    let content = &record.content;
    let headers = Vec::from_iter(content.headers.iter().map(|(key, value)| Header {
        key,
        value: value.as_deref(),
    }));
    parsed.push(
        label,
        content.key.as_deref(),
        content.value.as_deref(),
        &headers,
    );
    Ok(())
}

/// Refuses a chunk with a NUL byte. `lines_before` lines precede it. The whole chunk is checked before any of it is sent,
/// since the first line of UTF-16 without a byte order mark may have no such byte.
fn refuse_nul(chunk: &[u8], lines_before: u64, input: Input) -> Result<(), Exception> {
    if memchr::memchr(0, chunk).is_none() {
        return Ok(());
    }
    let clean = lines::split(chunk).take_while(|line| !line.contains(&0));
    let number = lines_before + clean.count() as u64 + 1;
    let other_way = match input {
        Input::Json { .. } => "",
        Input::Unspecified | Input::Text => {
            " If the byte is intended, use `ottla produce --input text`."
        }
    };
    let outcome = match lines_before {
        0 => " Nothing was written.",
        _ => "",
    };
    let text = format!(
        "Line {number} has a NUL byte, as UTF-16 without a byte order mark does. Save the file as UTF-8.{other_way}{outcome}"
    );
    Err(Exception::new(SERIALIZATION, text))
}

/// The text of line `number`, without a byte order mark. Joined files have one in later lines too.
fn unicode(bytes: &[u8], number: u64) -> Result<&str, Exception> {
    let text = simdutf8::basic::from_utf8(bytes).map_err(|_| {
        let text = format!("Line {number} is neither UTF-8 nor UTF-16. Save the file as UTF-8.");
        Exception::new(SERIALIZATION, text)
    })?;
    Ok(text.trim_start_matches(BYTE_ORDER_MARK))
}
