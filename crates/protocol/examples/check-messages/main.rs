//! Compares files of encoded messages with the results of this crate. The files have the form of
//! `tests/golden/*.jsonl.gz`, but are not compressed.
//!
//! Each line holds a message as bytes and as JSON. Both are decoded and encoded again. Prints the
//! lines that differ, then the number of lines that passed and failed. The exit code is 1 if a line
//! failed.
#![allow(clippy::print_stdout, reason = "a command-line tool")]

use std::{
    fs::File,
    io::{self, BufRead as _, BufReader},
    process::ExitCode,
};

mod vectors;

fn main() -> ExitCode {
    let mut counts = Counts::default();
    for path in std::env::args_os().skip(1) {
        let name = path.to_string_lossy().into_owned();
        let checked = File::open(&path).and_then(|file| counts.check_file(&name, file));
        if let Err(error) = checked {
            println!("{name}: {error}");
            counts.failed += 1;
        }
    }
    println!("{} passed, {} failed", counts.passed, counts.failed);
    if counts.failed == 0 {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

#[derive(Default)]
struct Counts {
    passed: u64,
    failed: u64,
}

impl Counts {
    fn check_file(&mut self, name: &str, file: File) -> io::Result<()> {
        for (index, line) in BufReader::new(file).split(b'\n').enumerate() {
            let line = line?;
            if line.trim_ascii().is_empty() {
                continue;
            }
            let text = std::str::from_utf8(&line).map_err(|error| error.to_string());
            match text.and_then(vectors::check_line) {
                Ok(()) => self.passed += 1,
                Err(difference) => {
                    println!("{name}:{}: {difference}", index + 1);
                    self.failed += 1;
                }
            }
        }
        Ok(())
    }
}
