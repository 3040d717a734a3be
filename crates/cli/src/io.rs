//! The streams of a tool.

use std::{
    fmt,
    io::{self, BufWriter, IsTerminal, Read, Write},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

/// An output stream. Clones write to the same stream.
#[derive(Clone)]
pub struct Sink {
    writer: Arc<Mutex<dyn Write + Send>>,
    is_terminal: bool,
    has_lost_text: Arc<AtomicBool>,
}

impl Sink {
    /// A stream that writes to `writer`.
    pub fn new(writer: impl Write + Send + 'static) -> Self {
        Self {
            writer: Arc::new(Mutex::new(writer)),
            is_terminal: false,
            has_lost_text: Arc::default(),
        }
    }

    /// Marks the stream as a terminal, or as none.
    #[must_use]
    pub(crate) const fn with_terminal(mut self, is_terminal: bool) -> Self {
        self.is_terminal = is_terminal;
        self
    }

    /// Whether a person reads the stream. Otherwise, output must match that of Apache Kafka's tools.
    pub(crate) const fn is_terminal(&self) -> bool {
        self.is_terminal
    }

    /// Writes `text` and a line end. A failure to write is ignored, as in Apache Kafka's tools: the reader
    /// of a pipe may end first (`| head`), and output must not end the process.
    pub fn line(&self, text: impl fmt::Display) {
        self.text(format_args!("{text}\n"));
    }

    /// Writes `text`, and ignores failures as [`line`](Self::line) does.
    pub fn text(&self, text: impl fmt::Display) {
        let mut writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        let written = writer.write_fmt(format_args!("{text}"));
        if written.and_then(|()| writer.flush()).is_err() {
            self.has_lost_text.store(true, Ordering::Relaxed);
        }
    }

    /// Whether a call of [`line`](Self::line) or [`text`](Self::text) has failed to write.
    pub(crate) fn has_lost_text(&self) -> bool {
        self.has_lost_text.load(Ordering::Relaxed)
    }

    /// Writes bytes that may stay in a buffer until [`flush`](Self::flush).
    pub(crate) fn bytes(&self, bytes: &[u8]) -> io::Result<()> {
        self.writer
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .write_all(bytes)
    }

    pub(crate) fn flush(&self) -> io::Result<()> {
        self.writer
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .flush()
    }
}

impl fmt::Debug for Sink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Sink")
    }
}

/// The streams of a tool.
pub struct Io {
    /// Standard input.
    pub input: Box<dyn Read + Send>,
    /// Standard output.
    pub out: Sink,
    /// Standard error.
    pub err: Sink,
    /// Whether standard input and output are a terminal.
    pub interactive: bool,
}

impl Io {
    /// The streams of this process.
    #[must_use]
    pub fn process() -> Self {
        Self {
            input: Box::new(io::stdin()),
            // A script that reads standard output must see Apache Kafka's errors, wherever they go.
            out: Sink::new(BufWriter::with_capacity(64 << 10, io::stdout()))
                .with_terminal(io::stdout().is_terminal()),
            err: Sink::new(io::stderr())
                .with_terminal(io::stdout().is_terminal() && io::stderr().is_terminal()),
            interactive: io::stdin().is_terminal() && io::stdout().is_terminal(),
        }
    }

    /// Streams for tests: `input` is standard input, and the output is kept in [`Captured`].
    #[must_use]
    pub fn captured(input: &'static [u8]) -> (Self, Captured) {
        let captured = Captured::default();
        let io = Self {
            input: Box::new(input),
            out: Sink::new(Buffer(Arc::clone(&captured.out))),
            err: Sink::new(Buffer(Arc::clone(&captured.err))),
            interactive: false,
        };
        (io, captured)
    }
}

impl fmt::Debug for Io {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Io")
            .field("interactive", &self.interactive)
            .finish_non_exhaustive()
    }
}

/// The output of a tool.
#[derive(Clone, Debug, Default)]
pub struct Captured {
    out: Arc<Mutex<Vec<u8>>>,
    err: Arc<Mutex<Vec<u8>>>,
}

impl Captured {
    /// The text on standard output.
    #[must_use]
    pub fn out(&self) -> String {
        text(&self.out)
    }

    /// The text on standard error.
    #[must_use]
    pub fn err(&self) -> String {
        text(&self.err)
    }
}

fn text(buffer: &Mutex<Vec<u8>>) -> String {
    let bytes = buffer.lock().unwrap_or_else(PoisonError::into_inner);
    String::from_utf8_lossy(&bytes).into_owned()
}

struct Buffer(Arc<Mutex<Vec<u8>>>);

impl Write for Buffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Arguments as text. Bytes that are not UTF-8 are replaced.
pub(crate) fn lossy(arguments: Vec<std::ffi::OsString>) -> Vec<String> {
    arguments
        .into_iter()
        .map(|argument| ottla_wire::text(argument.as_encoded_bytes()).into_owned())
        .collect()
}
