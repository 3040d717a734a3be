//! Turns each line of the input into a record, and sends it.

use std::{cell::Cell, io, time::Duration};

use ottla_client::{Awaited, ClientError, FailedRecord, ProduceRecord, Producer};
use ottla_operations::schemas::Part;
use ottla_records::Header;
use tokio::time::sleep;

use super::{
    encoding::Encoder,
    failures,
    json::{self, JsonRecord},
    lines::{self, Lines},
    load::{Load, is_refusal},
    quote,
    reader::LineReader,
    retention::Retention,
    settings::{Input, Settings},
};
use crate::{io::Sink, java::exception::Exception};

const SERIALIZATION: &str = "org.apache.kafka.common.errors.SerializationException";
const BYTE_ORDER_MARK: &str = "\u{feff}";
/// The wait before a last line without a line end. Ctrl-C also ends the writer of a pipe, and its half line must not be sent.
const SIGNAL_PAUSE: Duration = Duration::from_millis(30);

pub(super) struct Sending<'a> {
    pub(super) producer: &'a Producer,
    pub(super) settings: &'a Settings,
    /// The encoders of keys and values.
    pub(super) encoders: [Encoder; 2],
    /// The results of the lines, unless the tool reports them as Apache Kafka's does.
    pub(super) load: Option<&'a Load<'a>>,
    pub(super) err: &'a Sink,
    /// The number of lines that were given to the producer or passed over.
    pub(super) passed: Cell<u64>,
    /// Whether a record waits for its topic, or for room in the producer.
    pub(super) is_blocked: Cell<bool>,
    pub(super) retention: Retention,
    /// Whether the topic is still to be created. That waits for the first valid line, so that a refused load leaves nothing.
    pub(super) lacks_topic: Cell<bool>,
}

impl Sending<'_> {
    /// Whether the input must be Unicode text. Apache Kafka's tool keeps a byte order mark, and replaces invalid bytes.
    pub(super) fn checks_encoding(&self) -> bool {
        self.err.is_ottla()
            || self.settings.input != Input::Unspecified
            || self.encoders.iter().any(Encoder::has_schema)
    }

    pub(super) async fn all(
        &self,
        mut lines: Lines,
        mut reader: LineReader,
    ) -> Result<(), Exception> {
        let checks_encoding = self.checks_encoding();
        let mut number = 0_u64;
        let mut is_first = true;
        while let Some(chunk) = lines.next().await {
            let chunk = chunk.map_err(|error| unreadable(&error))?;
            let chunk = &chunk[..];
            if let Some(load) = self.load {
                load.note_line_ends(chunk);
                if !chunk.ends_with(b"\n") {
                    sleep(SIGNAL_PAUSE).await;
                }
            }
            if checks_encoding && self.settings.input != Input::Text {
                refuse_nul(chunk, number, self.settings.input)?;
            }
            for bytes in lines::split(chunk) {
                number += 1;
                let line = match checks_encoding {
                    true => unicode(bytes, number)?.into(),
                    false => ottla_wire::text(bytes),
                };
                if let Input::Json { keeps_partitions } = self.settings.input {
                    self.json(&line, number, keeps_partitions).await?;
                } else {
                    if is_first && !line.trim().is_empty() {
                        self.refuse_export(&line)?;
                        is_first = false;
                    }
                    self.text(&line, &mut reader).await?;
                }
                self.passed.set(number);
            }
            // The results and the signals are taken by the same task.
            tokio::task::yield_now().await;
        }
        self.create_topic().await
    }

    async fn create_topic(&self) -> Result<(), Exception> {
        if self.lacks_topic.take() {
            Box::pin(self.settings.destination().create()).await?;
        }
        Ok(())
    }

    fn refuse_export(&self, line: &str) -> Result<(), Exception> {
        if self.settings.input == Input::Unspecified
            && self.err.is_ottla()
            && json::is_exported(line)
        {
            let text = "The lines are exported records. To load the records, add --input json. To send each line whole as a value, add --input text.";
            return Err(Exception::new(SERIALIZATION, text));
        }
        Ok(())
    }

    async fn json(&self, line: &str, number: u64, keeps_partitions: bool) -> Result<(), Exception> {
        let Some(record) = json_record(line, number, keeps_partitions)? else {
            return Ok(());
        };
        (self.retention)
            .check(record.timestamp, Some(number), self.settings, self.err)
            .await?;
        let headers = record.content.headers.iter().map(|(key, value)| Header {
            key,
            value: value.as_deref(),
        });
        let record = ProduceRecord {
            topic: &self.settings.topic,
            partition: record.partition.filter(|_| keeps_partitions),
            timestamp: record.timestamp,
            key: record.content.key.as_deref(),
            value: record.content.value.as_deref(),
            headers: &Vec::from_iter(headers),
        };
        self.one(&record).await
    }

    async fn text(&self, line: &str, reader: &mut LineReader) -> Result<(), Exception> {
        let [keys, values] = &self.encoders;
        if values.has_schema() && reader.skip_blank(line) {
            return Ok(());
        }
        // A blank line that is no valid record is no mistake.
        let is_blank = self.err.is_ottla() && line.trim().is_empty();
        let record = match reader.record(line) {
            Err(_) if is_blank => return Ok(()),
            Err(error) if self.err.is_ottla() => {
                return Err(Exception::kafka(quote::shortened(error.text())));
            }
            record => record?,
        };
        let encode = |part: Part, encoder: &Encoder, text| {
            encoder.encode(text).map_err(|reason| {
                let (part, number) = (part.name(), reader.line_number());
                Exception::new(
                    SERIALIZATION,
                    format!("The {part} on line {number} cannot be encoded. {reason}"),
                )
            })
        };
        let key = encode(Part::Key, keys, record.key.or(self.settings.key.as_deref()))?;
        let value = match encode(Part::Value, values, record.value) {
            Err(_) if is_blank => return Ok(()),
            value => value?,
        };
        let mut headers = record.headers();
        headers.extend(self.settings.headers.iter().map(|(name, value)| Header {
            key: name.as_bytes(),
            value: Some(value.as_bytes()),
        }));
        for (part, encoder, bytes) in [(Part::Key, keys, &key), (Part::Value, values, &value)] {
            // A reader would prefer such a header to the id that this record gets.
            if encoder.has_schema() {
                headers.retain(|it| it.key != part.header().as_bytes());
            }
            headers.extend(bytes.header.as_deref().map(|id| Header {
                key: part.header().as_bytes(),
                value: Some(id),
            }));
        }
        let record = ProduceRecord {
            topic: &self.settings.topic,
            key: key.data.as_deref(),
            value: value.data.as_deref(),
            headers: &headers,
            partition: self.settings.partition,
            timestamp: self.settings.timestamp,
        };
        self.one(&record).await
    }

    async fn one(&self, record: &ProduceRecord<'_>) -> Result<(), Exception> {
        self.is_blocked.set(true);
        self.create_topic().await?;
        let sent = self.producer.send(record).await;
        self.is_blocked.set(false);
        match (sent, self.load) {
            // The partition was not found, and each further line would wait as long.
            (Err(ClientError::Timeout(timeout)), _)
                if record.partition.is_some() && !self.settings.sync =>
            {
                let option = if self.settings.partition.is_some() {
                    "--partition"
                } else {
                    "--keep-partitions"
                };
                return Err(match timeout.awaited() {
                    Awaited::Partition => Exception::kafka(format!(
                        "{timeout} Add partitions to the topic, or leave out {option}."
                    )),
                    _ => ClientError::Timeout(timeout).into(),
                });
            }
            (Err(error), Some(_)) if !is_refusal(&error) => return Err(error.into()),
            (sent, Some(load)) => {
                if !load.add(self.passed.get() + 1, sent) {
                    load.await_room().await;
                }
                if self.settings.sync {
                    load.await_all().await;
                }
                if self.settings.sync && load.has_refusals() {
                    return Err(Exception::kafka(
                        "With --sync, a refused line ends the load.",
                    ));
                }
            }
            (sent, None) if self.settings.sync => {
                let delivery = sent.map_err(Exception::of_call)?;
                delivery.wait().await.map_err(Exception::of_call)?;
            }
            (Ok(_), None) => {}
            (Err(error), None) => {
                let [key_len, value_len] = [record.key, record.value].map(|it| it.map(<[u8]>::len));
                let (topic, error) = (record.topic, &error);
                failures::log(
                    self.err,
                    &FailedRecord {
                        topic,
                        key_len,
                        value_len,
                        error,
                    },
                );
            }
        }
        Ok(())
    }
}

/// The record of line `number`; `None` if the line is blank.
pub(super) fn json_record(
    line: &str,
    number: u64,
    keeps_partitions: bool,
) -> Result<Option<JsonRecord>, Exception> {
    if line.trim().is_empty() {
        return Ok(None);
    }
    let invalid = |reason: &str| {
        Exception::new(
            SERIALIZATION,
            format!("Line {number} cannot be loaded. {reason}"),
        )
    };
    let record = json::parse(line).map_err(|reason| invalid(&reason))?;
    if keeps_partitions && record.partition.is_none() {
        return Err(invalid(
            "It has no partition, which --keep-partitions needs.",
        ));
    }
    Ok(Some(record))
}

pub(super) fn unreadable(error: &io::Error) -> Exception {
    let text = format!("Standard input cannot be read: {error}");
    Exception::new("java.io.IOException", text)
}

/// Refuses a chunk with a NUL byte. `lines_before` lines precede it. The whole chunk is checked before any of it is sent,
/// since the first line of UTF-16 without a byte order mark may have no such byte.
pub(super) fn refuse_nul(chunk: &[u8], lines_before: u64, input: Input) -> Result<(), Exception> {
    if !chunk.contains(&0) {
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
pub(super) fn unicode(bytes: &[u8], number: u64) -> Result<&str, Exception> {
    let text = str::from_utf8(bytes).map_err(|_| {
        let text = format!("Line {number} is neither UTF-8 nor UTF-16. Save the file as UTF-8.");
        Exception::new(SERIALIZATION, text)
    })?;
    Ok(text.trim_start_matches(BYTE_ORDER_MARK))
}
