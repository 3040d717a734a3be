//! The commands of the shell.

use std::{fmt::Display, ops::ControlFlow};

use super::tree::{Found, Node};
use crate::{
    args::argparse::{Command, Count, Matches, Program, Stop, Type, positional},
    io::Sink,
    print::report,
};

const CAT: Command = Command::new(
    "cat",
    "Show the contents of metadata files.",
    &[positional(
        "targets",
        Count::AtLeastOne,
        "The metadata files to display.",
    )],
);
const CD: Command = Command::new(
    "cd",
    "Set the current working directory.",
    &[positional(
        "target",
        Count::AtMostOne,
        "The directory to change to.",
    )],
);
const EXIT: Command = Command::new("exit", "Exit the metadata shell.", &[]);
const FIND: Command = Command::new(
    "find",
    "Search for nodes in the directory hierarchy.",
    &[positional("paths", Count::Any, "The paths to start at.")],
);
const HELP: Command = Command::new("help", "Display this help message.", &[]);
const HISTORY: Command = Command::new(
    "history",
    "Print command history.",
    &[positional(
        "numEntriesToShow",
        Count::AtMostOne,
        "The number of entries to show.",
    )
    .of(Type::Integer)],
);
const LS: Command = Command::new(
    "ls",
    "List metadata nodes.",
    &[positional(
        "targets",
        Count::Any,
        "The metadata node paths to list.",
    )],
);
const MAN: Command = Command::new(
    "man",
    "Show the help text for a specific command.",
    &[positional(
        "cmd",
        Count::One,
        "The command to get help text for.",
    )],
);
const PWD: Command = Command::new("pwd", "Print the current working directory.", &[]);
const TREE: Command = Command::new(
    "tree",
    "Show the contents of metadata nodes in a tree structure.",
    &[positional(
        "targets",
        Count::AtLeastOne,
        "The metadata nodes to display.",
    )],
);

const ONE_SHOT: Program = Program::new("", "")
    .without_help()
    .commands(&[CAT, FIND, LS, TREE]);
const INTERACTIVE: Program =
    ONE_SHOT.commands(&[CAT, CD, EXIT, FIND, HELP, HISTORY, LS, MAN, PWD, TREE]);

/// The tree, and the state of a session in it.
#[derive(Debug)]
pub(super) struct Shell {
    root: Node,
    out: Sink,
    working_directory: Vec<String>,
    history: Vec<String>,
    /// The width of the terminal. Without one, `ls` prints one column.
    pub(super) width: Option<usize>,
    /// The stream for errors that make the tool fail. Without one, they are ordinary output, as in Apache Kafka.
    pub(super) errors: Option<Sink>,
}

impl Shell {
    pub(super) const fn new(root: Node, out: Sink) -> Self {
        Self {
            root,
            out,
            working_directory: Vec::new(),
            history: Vec::new(),
            width: None,
            errors: None,
        }
    }

    /// Runs a command from the tool's command line.
    pub(super) fn run_once(&mut self, words: &[String]) {
        if let Some(matches) = self.parse(&ONE_SHOT, words) {
            self.execute(&matches);
        }
    }

    /// Runs a line of input. Breaks after `exit`.
    pub(super) fn run_line(&mut self, line: &str) -> ControlFlow<()> {
        let entry = line.trim();
        if !entry.is_empty() && self.history.last().is_none_or(|last| last != entry) {
            self.history.push(entry.to_owned());
        }
        let Some(words) = shlex::split(line) else {
            self.complain("The line ends inside a quotation or after a backslash.");
            return ControlFlow::Continue(());
        };
        match self.parse(&INTERACTIVE, &words) {
            Some(matches) if matches.command == EXIT.name => return ControlFlow::Break(()),
            Some(matches) => self.execute(&matches),
            None => {}
        }
        ControlFlow::Continue(())
    }

    /// The command in `words`; `None` if there is none, or after its help or a mistake was printed.
    fn parse(&self, program: &Program, words: &[String]) -> Option<Matches> {
        let words = words.get(..=words.iter().rposition(|word| !word.is_empty())?)?;
        let typed = words.first()?;
        match program.try_parse(words) {
            Ok(matches) if matches.command == typed => return Some(matches),
            Ok(Matches { command, .. }) => {
                self.complain(format_args!(
                    "invalid choice: '{typed}': did you mean '{command}'?"
                ));
            }
            Err(Stop::Help(command)) => self.out.text(program.help(command)),
            Err(Stop::Mistake(mistake)) => self.complain(mistake.message),
            Err(Stop::Version) => {}
        }
        None
    }

    fn execute(&mut self, matches: &Matches) {
        let targets = matches.values("targets");
        match matches.command {
            "cat" => targets.iter().for_each(|target| self.cat(target)),
            "cd" => self.cd(matches.value("target").unwrap_or("/")),
            "find" => {
                for path in or_current(matches.values("paths")) {
                    for (_, node) in self.existing("find", path, "no such file or directory") {
                        self.find(path, node);
                    }
                }
            }
            "help" => {
                self.line("Welcome to the Apache Kafka metadata shell.\n");
                self.out.text(INTERACTIVE.help(None));
            }
            "history" => self.history(matches.integer("numEntriesToShow")),
            "ls" => self.ls(&or_current(targets)),
            "man" => self.man(matches.value("cmd").unwrap_or_default()),
            "pwd" => self.line(format_args!("/{}", self.working_directory.join("/"))),
            _ => {
                for target in targets {
                    for (_, node) in self.existing("tree", target, "No such file or directory") {
                        self.tree(node, 0);
                    }
                }
            }
        }
    }

    fn cat(&self, target: &str) {
        for (_, node) in self.existing("cat", target, "No such file or directory") {
            match node {
                Node::File(content) => self.line(content),
                Node::Directory(_) => self.complain(format_args!("cat: {target}: Is a directory")),
            }
        }
    }

    fn cd(&mut self, target: &str) {
        let mut destination = None;
        for (path, node) in self.existing("cd", target, "no such directory") {
            if node.is_directory() {
                destination = Some(path.into_iter().map(str::to_owned).collect());
            } else {
                self.complain(format_args!("cd: {target}: not a directory."));
            }
        }
        if let Some(path) = destination {
            self.working_directory = path;
        }
    }

    fn find(&self, path: &str, node: &Node) {
        self.line(path);
        let parent = if path == "/" { "" } else { path };
        for (name, child) in node.entries() {
            self.find(&format!("{parent}/{name}"), child);
        }
    }

    fn history(&self, count: Option<i32>) {
        let count = count.map_or(usize::MAX, |count| count.try_into().unwrap_or(0));
        let skipped = self.history.len().saturating_sub(count);
        for (index, entry) in self.history.iter().enumerate().skip(skipped) {
            self.line(format_args!(" {index:4}  {entry}"));
        }
    }

    fn ls(&self, targets: &[&str]) {
        let (mut files, mut directories) = (Vec::new(), Vec::new());
        for target in targets {
            for (path, node) in self.existing("ls", target, "no such file or directory") {
                let name = path.last().copied().unwrap_or("/");
                match node {
                    Node::File(_) => files.push(name),
                    Node::Directory(_) => directories.push((name, node)),
                }
            }
        }
        columns(&files, self.width)
            .iter()
            .for_each(|row| self.line(row));
        for (index, (name, node)) in directories.iter().enumerate() {
            let entries: Vec<_> = node.entries().map(|(name, _)| name).collect();
            if !entries.is_empty() && (!files.is_empty() || directories.len() > 1) {
                let gap = if index == 0 && files.is_empty() {
                    ""
                } else {
                    "\n"
                };
                self.line(format_args!("{gap}{name}:"));
            }
            columns(&entries, self.width)
                .iter()
                .for_each(|row| self.line(row));
        }
    }

    fn man(&self, name: &str) {
        let Some(command) = INTERACTIVE.commands.iter().find(|it| it.name == name) else {
            return self.complain(format_args!(
                "man: unknown command {name}. Type help to get a list of commands."
            ));
        };
        let page = Program::new(command.name, "")
            .without_help()
            .arguments(command.arguments);
        self.out.text(format_args!(
            "{name}: {}\n\n{}",
            command.help,
            page.help(None)
        ));
    }

    fn tree(&self, node: &Node, indent: usize) {
        if let Node::File(content) = node {
            self.line(format_args!("{:indent$}{content}", ""));
        }
        for (name, child) in node.entries() {
            self.line(format_args!("{:indent$}{name}:", ""));
            self.tree(child, indent + 2);
        }
    }

    fn resolve(&self, path: &str) -> Vec<Found<'_>> {
        self.root.resolve(&self.working_directory, path)
    }

    /// The nodes that `path` matches. If there are none, prints the `complaint` of `command`.
    fn existing(&self, command: &str, path: &str, complaint: &str) -> Vec<Found<'_>> {
        let found = self.resolve(path);
        if found.is_empty() {
            self.complain(format_args!("{command}: {path}: {complaint}."));
        }
        found
    }

    fn complain(&self, text: impl Display) {
        let Some(err) = &self.errors else {
            return self.line(text);
        };
        report::on_terminal(err, &text.to_string(), None);
        err.note_failure();
    }

    fn line(&self, text: impl Display) {
        self.out.line(text);
    }
}

/// The paths that are not empty, or else the working directory.
fn or_current(paths: &[String]) -> Vec<&str> {
    let paths = paths.iter().map(String::as_str);
    let paths: Vec<_> = paths.filter(|path| !path.is_empty()).collect();
    if paths.is_empty() { vec!["."] } else { paths }
}

/// The rows of `names` in as many columns as fit into `width`, filled from top to bottom.
pub(super) fn columns(names: &[&str], width: Option<usize>) -> Vec<String> {
    let width = width.unwrap_or(0);
    let widths = |height: usize| -> Vec<usize> {
        let widest = |column: &[&str]| column.iter().map(|it| it.chars().count() + 2).max();
        names.chunks(height).filter_map(widest).collect()
    };
    let mut heights = (2..=names.len().min(width / 4))
        .rev()
        .map(|count| names.len().div_ceil(count));
    let height = heights.find(|height| widths(*height).iter().sum::<usize>() <= width);
    let Some(height) = height else {
        return names.iter().map(|name| (*name).to_owned()).collect();
    };
    let widths = widths(height);
    let rows = (0..height).map(|row| {
        let cells = names.iter().skip(row).step_by(height).zip(&widths);
        let row: String = cells
            .map(|(name, width)| format!("{name:width$}"))
            .collect();
        row.trim_end().to_owned()
    });
    rows.collect()
}
