//! `kafka-console-producer`: sends lines of standard input to a topic.

mod bulk;
mod encoding;
mod failures;
mod json;
mod known;
mod lines;
mod load;
mod options;
mod parser;
mod preflight;
mod quote;
mod reader;
mod retention;
mod schema;
mod sending;
mod settings;

use std::{cell::Cell, convert::Infallible, ffi::OsString};

use encoding::Encoding;
use lines::Lines;
use load::Load;
use options::USAGE;
use ottla_client::{Admin, ClientError, Producer};
use parser::Parser;
use reader::LineReader;
use retention::Retention;
use sending::Sending;
use settings::Settings;

use crate::{
    args::{
        options::{ParseError, Parsed},
        syntax::Syntax,
    },
    io::{Io, lossy},
    java::exception::Exception,
    print::report,
    properties::{given, keys::Owner},
    shared::{
        runtime::{self, Signals},
        transcoder::Transcoder,
        waiting,
    },
};

pub(crate) const SYNTAX: Syntax = Syntax::Jopt(&USAGE);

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
        Ok((settings, reader, encoding)) => produce(&settings, reader, encoding, io),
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
    let (properties, format) = LineReader::configuration(parsed, &io.err)?;
    let reader = LineReader::of(&properties)?;
    let settings = Settings::of(parsed, &io.err)?;
    given::check_places(Owner::Reader, &properties, &settings.properties)?;
    let encoding = Encoding::of(
        &properties,
        format,
        parsed.has("key"),
        &settings.properties,
        &io.err,
    )?;
    known::require_effects(&properties, encoding.has_schema(), &io.err)?;
    Ok((settings, reader, encoding))
}

fn die(io: &Io, exception: &Exception) -> i32 {
    report::failure(io, exception, || {
        io.err.line(exception);
        1
    })
}

fn produce(settings: &Settings, reader: LineReader, encoding: Encoding, mut io: Io) -> i32 {
    if settings.cancels {
        // This line gets the key and the id, and loses its value.
        io.input = Box::new(&b"\n"[..]);
        io.interactive = false;
    }
    let input = std::mem::replace(&mut io.input, Box::new(std::io::empty()));
    let prompt = io.interactive.then(|| io.out.clone());
    let result = runtime::block_on(async {
        let mut signals = Signals::open().map_err(|error| Exception::kafka(error.to_string()))?;
        let retention = Retention::default();
        let prepare = async {
            // The checks come first, since loading the encoders may register a schema for the topic.
            let lacks_topic = preflight::check(settings, &retention, &io.err).await?;
            let route = preflight::check_delivery(settings, encoding.has_schema()).await?;
            let encoders = encoding.load(&route.schema_topic).await?;
            Ok::<_, Exception>((lacks_topic, encoders, route.partitions))
        };
        let (lacks_topic, encoders, partitions) = tokio::select! {
            prepared = Box::pin(prepare) => prepared?,
            code = signals.next() => return Ok(code),
        };
        let (load, mut config) = (Load::new(&io.err), settings.producer.clone());
        if !settings.sync && !io.err.is_ottla() {
            let err = io.err.clone();
            config = config.on_failure(move |record| failures::log(&err, record));
        }
        let producer = Producer::new(settings.client.clone(), config);
        let sending = Sending {
            producer: &producer,
            settings,
            load: io.err.is_ottla().then_some(&load),
            err: &io.err,
            passed: Cell::new(0),
            is_blocked: Cell::new(false),
            retention,
            lacks_topic: Cell::new(lacks_topic),
            partitions,
        };
        let parser = Parser::new(settings, reader, encoders, &io.err);
        let input = match parser.checks_encoding() && !io.interactive {
            true => Box::new(Transcoder::new(input)),
            false => input,
        };
        let work = async {
            let code = tokio::select! {
                biased;
                code = signals.next() => code,
                sent = sending.all(Lines::spawn(input, prompt, parser)) => {
                    sent.map_or_else(|exception| die(&io, &exception), |()| 0)
                }
            };
            let finish = async {
                producer.flush().await;
                load.await_all().await;
            };
            // The lines that have been read are still sent after one signal. Only a second one drops them.
            let mut last = code;
            let impatience = async {
                if code <= 1 {
                    last = signals.next().await;
                }
                signals.next().await
            };
            let second = tokio::select! {
                () = finish => None,
                code = impatience => Some(code),
            };
            (second.unwrap_or(last), code != 0)
        };
        let (code, is_cut) = tokio::select! {
            ended = Box::pin(work) => ended,
            error = load.confirm() => (give_up(&io, error), true),
            never = Box::pin(explain_waits(&sending, &load)) => match never {},
        };
        let unread = is_cut.then(|| sending.passed.get() + 1);
        load.summarize(&settings.topic, unread, io.interactive);
        if code == 0 {
            producer.close().await;
        }
        Ok(code)
    });
    let result = result.unwrap_or_else(|error| Err(Exception::kafka(error.to_string())));
    result.unwrap_or_else(|exception| die(&io, &exception))
}

/// Reports the error that has ended a load. The client's text for a timeout would blame the network, whatever the cause was.
fn give_up(io: &Io, error: ClientError) -> i32 {
    if !matches!(error, ClientError::Timeout(_)) {
        return die(io, &error.into());
    }
    let text = "A line could not be written within delivery.timeout.ms.";
    report::on_terminal(
        &io.err,
        text,
        Some("`ottla health` checks the brokers and the partitions."),
    );
    1
}

/// Says why a line is not written yet.
async fn explain_waits(sending: &Sending<'_>, load: &Load<'_>) -> Infallible {
    let Sending { settings, err, .. } = sending;
    let admin = Admin::new(settings.client.clone());
    let addresses = settings
        .properties
        .get("bootstrap.servers")
        .unwrap_or_default();
    let open = || {
        load.first_open()
            .or_else(|| sending.is_blocked.get().then(|| sending.passed.get() + 1))
    };
    // The wait for the input counts as progress.
    let ticks = Cell::new(0);
    let progress = || {
        ticks.update(|it| it + u64::from(open().is_none()));
        ticks.get() + load.results()
    };
    let cause = async || {
        let line = open()?;
        let found = waiting::obstacle(&admin, addresses, &settings.topic, settings.partition).await;
        Some(found.unwrap_or_else(|| format!("line {line} to be written.")))
    };
    waiting::explain(err, progress, cause).await
}
