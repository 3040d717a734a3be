//! `ottla completions` and `ottla man`: shell completion and man pages, derived from the option definitions.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use clap::{Command, CommandFactory as _, Parser};
use clap_complete::Shell;
use ottla_cli::{Io, TOOLS};

use crate::commands::{catalog, mirror};

/// Print the completion script for a shell
///
/// For example, put `source <(ottla completions bash)` in ~/.bashrc.
#[derive(Debug, Parser)]
#[command(name = "completions", bin_name = "ottla completions")]
pub(crate) struct Completions {
    shell: Shell,
}

/// Write the man pages into a directory
///
/// The page of `ottla topics` is ottla-topics.1.
#[derive(Debug, Parser)]
#[command(name = "man", bin_name = "ottla man")]
pub(crate) struct Man {
    /// The directory, such as /usr/local/share/man/man1. It is created if necessary
    directory: PathBuf,
}

pub(crate) fn completions(arguments: &Completions, io: &Io) -> Result<(), String> {
    let mut script = Vec::new();
    let shell = arguments.shell;
    clap_complete::generate(shell, &mut catalog::command(), "ottla", &mut script);
    // The scripts of the other shells can define only one command.
    if matches!(shell, Shell::Bash | Shell::Fish) {
        for (tool, name) in TOOLS.iter().filter_map(|tool| Some((tool, tool.script()?))) {
            clap_complete::generate(shell, &mut tool.command(), name, &mut script);
        }
        for (mut command, name) in [
            (mirror::Arguments::command(), mirror::SCRIPT),
            (mirror::legacy::Arguments::command(), mirror::legacy::SCRIPT),
        ] {
            clap_complete::generate(shell, &mut command, name, &mut script);
        }
    }
    io.out
        .text(String::from_utf8(script).map_err(|error| error.to_string())?);
    Ok(())
}

pub(crate) fn man(arguments: &Man, io: &Io) -> Result<(), String> {
    let directory = &arguments.directory;
    let mut command = catalog::command();
    command.build();
    let written = fs::create_dir_all(directory).and_then(|()| write_pages(&command, directory));
    let count = written.map_err(|error| format!("{}: {error}", directory.display()))?;
    io.out.line(format_args!(
        "Wrote {count} man pages to {}",
        directory.display()
    ));
    Ok(())
}

/// Writes the pages of `command` and of its sub-commands, and returns their number.
fn write_pages(command: &Command, directory: &Path) -> io::Result<usize> {
    let page =
        clap_mangen::Man::new(command.clone()).source(concat!("Ottla ", env!("CARGO_PKG_VERSION")));
    page.generate_to(directory)?;
    let counts = command
        .get_subcommands()
        .map(|it| write_pages(it, directory));
    Ok(1 + counts.sum::<io::Result<usize>>()?)
}
