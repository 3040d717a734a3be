//! `kafka-console-producer`: sends lines of standard input to a topic.

mod encoding;
mod lines;
mod options;
mod reader;
mod schema;
mod settings;
mod utf16;

use std::ffi::OsString;

use encoding::{Encoder, Encoding};
use lines::Lines;
use options::USAGE;
use ottla_client::{ClientError, ProduceRecord, Producer};
use ottla_operations::schemas::Part;
use ottla_records::Header;
use reader::LineReader;
use settings::Settings;
use tokio::signal::unix::{SignalKind, signal};

use crate::{
    args::{
        options::{ParseError, Parsed},
        syntax::Syntax,
    },
    io::{Io, Sink, lossy},
    java::exception::Exception,
    print::{log::log_exception, report},
    shared::runtime::{self, INTERRUPTED, TERMINATED},
};

const CALLBACK_LOGGER: &str = "org.apache.kafka.clients.producer.internals.ErrorLoggingCallback";

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

const SERIALIZATION: &str = "org.apache.kafka.common.errors.SerializationException";

/// Runs the tool; the result is the exit code.
#[must_use]
pub fn run(arguments: Vec<OsString>, io: Io) -> i32 {
    let parsed = match USAGE.parse(&lossy(arguments)) {
        Ok(parsed) => parsed,
        Err(error) => return USAGE.refuse(&io.err, error),
    };
    if let Err(code) = options::check(&parsed, &io.out, &io.err) {
        return code;
    }
    match start(&parsed, &io) {
        Ok((settings, reader, encoding)) => produce(settings, reader, encoding, io),
        Err(Mistake::Option(error)) => report::failure(&io, &error.clone().into(), || {
            io.err.line(error);
            1
        }),
        Err(Mistake::Exception(exception)) => die(&io, &exception),
    }
}

/// An error before the first line is read.
#[derive(Debug)]
enum Mistake {
    Option(ParseError),
    Exception(Exception),
}

impl From<ParseError> for Mistake {
    fn from(error: ParseError) -> Self {
        Self::Option(error)
    }
}

impl From<Exception> for Mistake {
    fn from(exception: Exception) -> Self {
        Self::Exception(exception)
    }
}

fn start(parsed: &Parsed, io: &Io) -> Result<(Settings, LineReader, Encoding), Mistake> {
    let (properties, format) = LineReader::configuration(parsed)?;
    let reader = LineReader::of(&properties)?;
    let settings = Settings::of(parsed, &io.err)?;
    let encoding = Encoding::of(&properties, format, &settings.properties, &io.err)?;
    Ok((settings, reader, encoding))
}

fn die(io: &Io, exception: &Exception) -> i32 {
    report::failure(io, exception, || {
        io.err.line(exception);
        1
    })
}

fn produce(settings: Settings, reader: LineReader, encoding: Encoding, mut io: Io) -> i32 {
    let input = std::mem::replace(&mut io.input, Box::new(std::io::empty()));
    let prompt = io.interactive.then(|| io.out.clone());
    let result = runtime::block_on(async {
        let encoders = match encoding.load(&settings.topic).await {
            Ok(encoders) => encoders,
            Err(exception) => return die(&io, &exception),
        };
        let input = match encoders.iter().any(Encoder::has_schema) {
            true => Box::new(utf16::Transcoder::new(input)),
            false => input,
        };
        let lines = Lines::spawn(input, prompt);
        let mut config = settings.producer;
        if !settings.sync {
            let hook = io.err.clone();
            config = config.on_failure(move |record| {
                report(
                    &hook,
                    record.topic,
                    record.key_len,
                    record.value_len,
                    record.error,
                );
            });
        }
        let producer = Producer::new(settings.client, config);
        let mut sending = Sending {
            producer: &producer,
            topic: &settings.topic,
            sync: settings.sync,
            encoders,
            io: &io,
        };
        let interrupt = signal(SignalKind::interrupt());
        let terminate = signal(SignalKind::terminate());
        let code = match (interrupt, terminate) {
            (Ok(mut interrupt), Ok(mut terminate)) => tokio::select! {
                code = sending.all(lines, reader) => code,
                _ = interrupt.recv() => INTERRUPTED,
                _ = terminate.recv() => TERMINATED,
            },
            _ => sending.all(lines, reader).await,
        };
        producer.close().await;
        code
    });
    match result {
        Ok(code) => code,
        Err(error) => die(&io, &Exception::kafka(error.to_string())),
    }
}

struct Sending<'a> {
    producer: &'a Producer,
    topic: &'a str,
    sync: bool,
    /// The encoders of keys and values.
    encoders: [Encoder; 2],
    io: &'a Io,
}

impl Sending<'_> {
    async fn all(&mut self, mut lines: Lines, mut reader: LineReader) -> i32 {
        while let Some(chunk) = lines.next().await {
            for line in lines::split(&chunk) {
                if let Err(exception) = self.line(line, &mut reader).await {
                    return die(self.io, &exception);
                }
            }
        }
        0
    }

    async fn line(&self, bytes: &[u8], reader: &mut LineReader) -> Result<(), Exception> {
        let [keys, values] = &self.encoders;
        let text = ottla_wire::text(bytes);
        let mut line = &*text;
        if keys.has_schema() || values.has_schema() {
            if line.as_bytes() != bytes {
                let number = reader.line_number() + 1;
                return Err(Exception::new(
                    SERIALIZATION,
                    format!("Line {number} is neither UTF-8 nor UTF-16. Save the file as UTF-8."),
                ));
            }
            // Joined files have a byte order mark in later lines too.
            line = line.trim_start_matches('\u{feff}');
        }
        if values.has_schema() && reader.skip_blank(line) {
            return Ok(());
        }
        let record = reader.record(line)?;
        let encode = |part: Part, encoder: &Encoder, text| {
            encoder.encode(text).map_err(|reason| {
                let (part, number) = (part.name(), reader.line_number());
                Exception::new(
                    SERIALIZATION,
                    format!("The {part} on line {number} cannot be encoded. {reason}"),
                )
            })
        };
        let key = encode(Part::Key, keys, record.key)?;
        let value = encode(Part::Value, values, record.value)?;
        let mut headers = record.headers();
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
            topic: self.topic,
            key: key.data.as_deref(),
            value: value.data.as_deref(),
            headers: &headers,
            ..ProduceRecord::default()
        };
        self.one(&record).await
    }

    async fn one(&self, record: &ProduceRecord<'_>) -> Result<(), Exception> {
        match (self.producer.send(record).await, self.sync) {
            (Ok(delivery), true) => match delivery.wait().await {
                Ok(_) => Ok(()),
                Err(error) => Err(Exception::of_call(error)),
            },
            (Ok(_), false) => Ok(()),
            (Err(error), true) => Err(Exception::of_call(error)),
            (Err(error), false) => {
                let length = |bytes: Option<&[u8]>| bytes.map(<[u8]>::len);
                let (key, value) = (length(record.key), length(record.value));
                report(&self.io.err, record.topic, key, value, &error);
                Ok(())
            }
        }
    }
}

/// Logs a record that could not be sent.
fn report(err: &Sink, topic: &str, key: Option<usize>, value: Option<usize>, error: &ClientError) {
    let size = |length: Option<usize>| match length {
        Some(length) => format!("{length} bytes"),
        None => "null".to_owned(),
    };
    let text = format!(
        "Error when sending message to topic {topic} with key: {}, value: {} with error:",
        size(key),
        size(value)
    );
    log_exception(err, &text, &error.clone().into(), CALLBACK_LOGGER);
}
