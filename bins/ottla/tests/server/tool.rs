//! Runs the command-line tools.

use std::{
    io::Write as _,
    process::{Command, Stdio},
};

/// The results of a tool that has ended.
#[derive(Debug)]
pub(crate) struct Ran {
    pub(crate) code: Option<i32>,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Ran {
    /// Standard output of a tool that must have succeeded.
    #[track_caller]
    pub(crate) fn ok(self) -> String {
        assert_eq!(self.code, Some(0), "{}{}", self.out, self.err);
        self.out
    }

    /// Standard output as one JSON document.
    #[track_caller]
    pub(crate) fn json(self) -> serde_json::Value {
        let out = self.ok();
        serde_json::from_str(&out).unwrap_or_else(|error| panic!("{error}: {out}"))
    }
}

/// `ottla` with the words of `line`, where `{B}` stands for `bootstrap`.
pub(crate) fn command(bootstrap: &str, line: &str) -> Command {
    with_words(isolated_binary(), bootstrap, line)
}

pub(super) fn with_words(mut command: Command, bootstrap: &str, line: &str) -> Command {
    let words = line.split_whitespace();
    command.args(words.map(|word| word.replace("{B}", bootstrap)));
    command
}

/// The binary without the user's default cluster and registry.
pub(super) fn isolated_binary() -> Command {
    let mut command = super::binary();
    command
        // The empty name turns off the default profile and the local server, which belong to the user.
        .env("OTTLA_PROFILE", "")
        .env_remove("KAFKA_BOOTSTRAP_SERVERS")
        .env_remove("SCHEMA_REGISTRY_URL");
    command
}

/// Runs [`command`] to its end.
pub(crate) fn run(bootstrap: &str, line: &str) -> Ran {
    finish(&mut command(bootstrap, line), "")
}

/// Runs `command` to its end, with `input` as its standard input.
pub(crate) fn finish(command: &mut Command, input: &str) -> Ran {
    command.stdin(Stdio::piped());
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut process = command.spawn().unwrap();
    let mut stdin = process.stdin.take().unwrap();
    let output = std::thread::scope(|scope| {
        // A tool may end without reading its input.
        scope.spawn(move || stdin.write_all(input.as_bytes()).unwrap_or_default());
        process.wait_with_output().unwrap()
    });
    Ran {
        code: output.status.code(),
        // A terminal has both streams in one.
        out: without_waits(&String::from_utf8_lossy(&output.stdout)),
        err: without_waits(&String::from_utf8_lossy(&output.stderr)),
    }
}

/// `text` without the lines that a tool prints when it has waited for a few seconds. A busy machine causes them at random.
pub(crate) fn without_waits(text: &str) -> String {
    let things = [
        "the cluster",
        "line ",
        "the records",
        "new records",
        "a second sample",
        "a leader of",
        "the coordinator of",
    ];
    let is_wait = |line: &str| {
        things
            .iter()
            .any(|it| line.starts_with(&format!("Waiting for {it}")))
    };
    text.split_inclusive('\n')
        .filter(|it| !is_wait(it))
        .collect()
}
