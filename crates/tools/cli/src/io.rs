//! The streams of a tool.

use std::{
    borrow::Cow,
    fmt::{self, Write as _},
    io::{self, BufWriter, IsTerminal, Read, Write},
    sync::{
        Arc, Mutex, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use ottla_types::{
    ErrorCode,
    text::{Escaped, is_unprintable},
};

/// An output stream. Clones write to the same stream.
#[derive(Clone)]
pub struct Sink {
    writer: Arc<Mutex<dyn Write + Send>>,
    is_terminal: bool,
    /// Whether the stream ends on a terminal. Standard error may do so and still count as a pipe.
    escapes: bool,
    is_ottla: bool,
    state: Arc<State>,
}

/// The state that the clones of a [`Sink`] share.
#[derive(Default)]
struct State {
    /// The number of flushed writes.
    writes: AtomicU64,
    has_lost_text: AtomicBool,
    /// The first error of a write, other than a closed pipe.
    write_error: OnceLock<String>,
    has_failure: AtomicBool,
    has_refusal: AtomicBool,
    awaited: Mutex<Option<String>>,
    /// The last thing that [`Sink::says_waiting`] has named.
    named: Mutex<String>,
}

impl Sink {
    /// A stream that writes to `writer`.
    pub fn new(writer: impl Write + Send + 'static) -> Self {
        Self {
            writer: Arc::new(Mutex::new(writer)),
            is_terminal: false,
            escapes: false,
            is_ottla: false,
            state: Arc::default(),
        }
    }

    /// Marks the stream as a terminal, or as none.
    #[must_use]
    pub(crate) const fn with_terminal(mut self, is_terminal: bool) -> Self {
        (self.is_terminal, self.escapes) = (is_terminal, is_terminal);
        self
    }

    /// Whether a person reads the stream. This decides on colours, progress bars and the layout of data.
    pub(crate) const fn is_terminal(&self) -> bool {
        self.is_terminal
    }

    /// Whether the tool runs as `ottla TOOL`, and not under the name of Kafka's script or as a library call.
    pub(crate) const fn is_ottla(&self) -> bool {
        self.is_ottla
    }

    /// Whether errors and help are in plain words. Otherwise they must match those of Apache Kafka's tools.
    pub(crate) const fn is_plain(&self) -> bool {
        self.is_ottla || self.is_terminal
    }

    /// Records that a part of the command has failed. `ottla TOOL` then exits with 1, even if the tool returns 0.
    pub(crate) fn note_failure(&self) {
        self.state.has_failure.store(true, Ordering::Relaxed);
    }

    /// Records if a reported error with this `code` is a refusal for lack of a right.
    pub(crate) fn note_refusal(&self, code: Option<ErrorCode>) {
        if matches!(
            code,
            Some(
                ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                    | ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED
                    | ErrorCode::GROUP_AUTHORIZATION_FAILED
                    | ErrorCode::TOPIC_AUTHORIZATION_FAILED
                    | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
            )
        ) {
            self.state.has_refusal.store(true, Ordering::Relaxed);
        }
    }

    pub(crate) fn has_refusal(&self) -> bool {
        self.state.has_refusal.load(Ordering::Relaxed)
    }

    /// Replaces the thing that the command waits for while it prints nothing, and returns the former one.
    pub(crate) fn waits_for(&self, thing: Option<String>) -> Option<String> {
        let awaited = self.state.awaited.lock();
        std::mem::replace(&mut awaited.unwrap_or_else(PoisonError::into_inner), thing)
    }

    /// Says that the command waits for `thing`, unless that was the last one named.
    pub(crate) fn says_waiting(&self, thing: String) {
        let mut named = (self.state.named.lock()).unwrap_or_else(PoisonError::into_inner);
        if *named != thing {
            self.line(format_args!("Waiting for {thing}"));
            *named = thing;
        }
    }

    /// A number that grows whenever output is written.
    pub(crate) fn writes(&self) -> u64 {
        self.state.writes.load(Ordering::Relaxed)
    }

    /// Writes `text` and a line end. A failure to write does not end the process, since the reader of a pipe
    /// may end first (`| head`).
    pub fn line(&self, text: impl fmt::Display) {
        self.text(format_args!("{text}\n"));
    }

    /// Writes `text`, and ignores failures as [`line`](Self::line) does. On a terminal, characters that are not printable are
    /// escaped, apart from line ends and tabs.
    pub fn text(&self, text: impl fmt::Display) {
        if self.escapes {
            self.styled(printable(&text.to_string()));
        } else {
            self.styled(text);
        }
    }

    /// Like [`text`](Self::text), but nothing is escaped. `text` must not contain a user's text.
    pub fn styled(&self, text: impl fmt::Display) {
        self.state.writes.fetch_add(1, Ordering::Relaxed);
        let mut writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        let written = writer.write_fmt(format_args!("{text}"));
        if let Err(error) = written.and_then(|()| writer.flush()) {
            self.state.has_lost_text.store(true, Ordering::Relaxed);
            self.note_write_error(&error);
        }
    }

    fn note_write_error(&self, error: &io::Error) {
        if error.kind() != io::ErrorKind::BrokenPipe {
            self.state.write_error.get_or_init(|| error.to_string());
        }
    }

    /// Whether a call of [`line`](Self::line) or [`text`](Self::text) has failed to write.
    pub(crate) fn has_lost_text(&self) -> bool {
        self.state.has_lost_text.load(Ordering::Relaxed)
    }

    /// Writes the bytes of records unchanged. They may stay in a buffer until [`flush`](Self::flush).
    pub(crate) fn bytes(&self, bytes: &[u8]) -> io::Result<()> {
        self.writer
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .write_all(bytes)
            .inspect_err(|error| self.note_write_error(error))
    }

    pub(crate) fn flush(&self) -> io::Result<()> {
        self.state.writes.fetch_add(1, Ordering::Relaxed);
        self.writer
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .flush()
            .inspect_err(|error| self.note_write_error(error))
    }
}

/// `text` with its unprintable characters escaped as in JSON, apart from line ends and tabs.
pub(crate) fn printable(text: &str) -> Cow<'_, str> {
    let is_escaped = |it: char| is_unprintable(it) && !matches!(it, '\n' | '\t');
    if !text.contains(is_escaped) {
        return text.into();
    }
    let mut shown = String::with_capacity(text.len());
    for character in text.chars() {
        if is_escaped(character) {
            write!(shown, "{}", Escaped(character)).unwrap_or_default();
        } else {
            shown.push(character);
        }
    }
    shown.into()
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
            err: Sink {
                is_terminal: io::stdout().is_terminal() && io::stderr().is_terminal(),
                escapes: io::stderr().is_terminal(),
                ..Sink::new(io::stderr())
            },
            interactive: io::stdin().is_terminal() && io::stdout().is_terminal(),
        }
    }

    /// Runs `command` with the conventions of `ottla COMMAND` in place of those of Kafka's scripts: help and
    /// errors are in plain words, and the exit code is not 0 if anything failed.
    pub fn run_as_ottla(mut self, command: impl FnOnce(Self) -> i32) -> i32 {
        self.out.is_ottla = true;
        self.err.is_ottla = true;
        let (out, err) = (self.out.clone(), self.err.clone());
        let code = command(self);
        if code != 0 {
            return code;
        }
        if let Some(error) = out.state.write_error.get() {
            err.line(format_args!("error: The output is incomplete: {error}"));
            return 1;
        }
        i32::from(
            [out, err]
                .iter()
                .any(|it| it.state.has_failure.load(Ordering::Relaxed)),
        )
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
