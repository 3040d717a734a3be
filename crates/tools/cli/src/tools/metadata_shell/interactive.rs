//! The loop that reads commands.

use std::io::{BufRead as _, BufReader, Read as _};

use ratatui::crossterm::terminal;

use super::{commands::Shell, load::RUNTIME};
use crate::{io::Io, java::exception::Exception};

const PROMPT: &str = ">> ";

/// The longest line of input, in bytes.
const MAX_LINE: u64 = 1 << 20;

/// Runs commands until `exit` or the end of the input.
pub(super) fn run(shell: Shell, io: &mut Io) -> Result<(), Exception> {
    io.out
        .line("Loading...\nStarting...\n[ Kafka Metadata Shell ]");
    let result = read(shell, io);
    result.map_err(|reason| Exception::new(RUNTIME, format!("Cannot read a command: {reason}")))
}

fn read(mut shell: Shell, io: &mut Io) -> Result<(), String> {
    let mut input = BufReader::new(&mut io.input);
    loop {
        io.out.text(PROMPT);
        let mut line = Vec::new();
        let read = input
            .by_ref()
            .take(MAX_LINE + 1)
            .read_until(b'\n', &mut line);
        let length = read.map_err(|error| error.to_string())?;
        if length as u64 > MAX_LINE {
            return Err("the line is longer than the limit of 1 MiB".to_owned());
        }
        let line = String::from_utf8_lossy(&line);
        let line = line
            .trim_start_matches('\u{feff}')
            .trim_end_matches(['\r', '\n']);
        if io.interactive {
            shell.width = terminal::size().ok().map(|(columns, _)| columns.into());
        }
        if length == 0 || shell.run_line(line).is_break() {
            return Ok(());
        }
    }
}
