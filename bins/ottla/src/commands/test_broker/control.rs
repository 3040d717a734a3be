//! Reads requests from standard input and the control socket, and writes their answers.

use std::{
    io::{self, BufRead, BufReader, IsTerminal as _, Read as _, Write},
    os::unix::net::{UnixListener, UnixStream},
    sync::{Arc, PoisonError},
    thread,
};

use ottla_types::text::Escaped;
use serde_json::{Map, Value};
use tokio::sync::Notify;
use tracing::{info, warn};

use super::{Shared, requests, scratch::Scratch};

/// The most bytes of a request.
const MAX_REQUEST: usize = 1 << 20;

/// Binds the control socket, which is optional: the path of a Unix socket has at most about 100 bytes.
pub(super) fn bind(scratch: &Scratch) -> Option<UnixListener> {
    let bound = UnixListener::bind(scratch.socket());
    (bound.inspect_err(|error| warn!("Starting without a control socket: {error}"))).ok()
}

/// Prints the first line, and starts the threads that answer requests. `input_ended` is notified when standard input
/// has ended, or standard output is closed.
pub(super) fn start(
    shared: &Shared,
    first_line: &Value,
    socket: Option<UnixListener>,
    input_ended: &Arc<Notify>,
) -> io::Result<()> {
    let spawn = || thread::Builder::new().name("test-control".to_owned());
    if let Some(socket) = socket {
        let shared = Arc::clone(shared);
        spawn().spawn(move || accept(&shared, &socket))?;
    }
    write_line(&mut io::stdout(), first_line)?;
    // A background job that reads its terminal is suspended. It ends with a signal instead.
    if io::stdin().is_terminal() && !is_in_foreground(io::stdin()) {
        return Ok(());
    }
    let (shared, input_ended) = (Arc::clone(shared), Arc::clone(input_ended));
    spawn().spawn(move || {
        if let Err(error) = converse(&shared, io::stdin().lock(), io::stdout()) {
            warn!("Stopping, since the standard streams have failed: {error}");
        }
        input_ended.notify_one();
    })?;
    Ok(())
}

/// Whether this process is in the foreground of `terminal`.
pub(super) fn is_in_foreground(terminal: impl std::os::fd::AsFd) -> bool {
    rustix::termios::tcgetpgrp(terminal).is_ok_and(|it| it == rustix::process::getpgrp())
}

fn accept(shared: &Shared, socket: &UnixListener) {
    let serve = |stream: UnixStream| {
        let shared = Arc::clone(shared);
        let thread = thread::Builder::new().name("test-control".to_owned());
        thread.spawn(move || {
            if let Err(error) = converse(&shared, BufReader::new(&stream), &stream) {
                info!("A connection to the control socket has ended: {error}");
            }
        })
    };
    for stream in socket.incoming() {
        match stream.and_then(serve) {
            Err(error) if error.kind() != io::ErrorKind::ConnectionAborted => {
                return warn!("Closing the control socket: {error}");
            }
            Ok(_) | Err(_) => {}
        }
    }
}

/// Answers each line of `input`, until it ends.
fn converse(shared: &Shared, mut input: impl BufRead, mut output: impl Write) -> io::Result<()> {
    loop {
        let mut line = Vec::new();
        let mut limited = (&mut input).take(MAX_REQUEST as u64 + 1);
        if limited.read_until(b'\n', &mut line)? == 0 {
            return Ok(());
        }
        let (id, outcome) = if line.len() > MAX_REQUEST && !line.ends_with(b"\n") {
            input.skip_until(b'\n')?;
            let reason = format!("a request has at most {MAX_REQUEST} bytes");
            (None, Err(reason))
        } else if line.trim_ascii().is_empty() {
            continue;
        } else {
            carry_out(shared, &line)
        };
        let mut answer = Map::from_iter(id.map(|id| ("id".to_owned(), id)));
        answer.insert("ok".to_owned(), outcome.is_ok().into());
        match outcome {
            Ok(results) => answer.extend(results.as_object().cloned().unwrap_or_default()),
            Err(reason) => drop(answer.insert("error".to_owned(), reason.into())),
        }
        write_line(&mut output, &answer.into())?;
    }
}

fn carry_out(shared: &Shared, line: &[u8]) -> (Option<Value>, Result<Value, String>) {
    let (id, request) = requests::parse(line);
    let outcome = request.and_then(|request| {
        let mut session = shared.lock().unwrap_or_else(PoisonError::into_inner);
        let text = String::from_utf8_lossy(line.trim_ascii());
        info!("Request of the test: {}", Escaped(&text));
        let session = session.as_mut().ok_or("the test broker is stopping")?;
        session.carry_out(request)
    });
    (id, outcome)
}

fn write_line(output: &mut impl Write, value: &Value) -> io::Result<()> {
    output.write_all(format!("{value}\n").as_bytes())?;
    output.flush()
}
