//! `ottla test-broker -- COMMAND`: runs a command beside a test broker.
//!
//! The broker is a child process, as under the packages. So it cleans up even if this process and the command are killed.

use std::{
    ffi::OsString,
    fs::File,
    io::{self, BufRead as _, BufReader},
    os::unix::process::{CommandExt as _, ExitStatusExt as _},
    process::{Child, Command, ExitCode, ExitStatus, Stdio},
};

use ottla_types::text::Quoted;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::{
    signal::unix::{SignalKind, signal},
    sync::mpsc,
};

use super::control::is_in_foreground;
use crate::platform::is_hang_up_ignored;

/// Starts a broker with `options`, and runs `command`. The broker reports its own errors on standard error.
pub(super) fn run<'a>(
    options: impl Iterator<Item = &'a OsString>,
    command: &[OsString],
) -> Result<ExitCode, String> {
    let started = crate::platform::own_binary().and_then(|binary| {
        let mut broker = Command::new(binary);
        broker.arg0("ottla").arg(super::NAME).args(options);
        broker.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()
    });
    let mut broker = started.map_err(|error| format!("cannot start the broker: {error}"))?;
    let outcome = match first_line(&mut broker) {
        Ok(Some(description)) => run_command(command, &description),
        Ok(None) => Ok(1),
        Err(error) => Err(format!("cannot read from the broker: {error}")),
    };
    // This closes its standard input first.
    let stopped = broker.wait();
    let stopped = stopped.map_err(|error| format!("cannot wait for the broker: {error}"))?;
    let code = outcome?;
    if let Some(number) = stopped.signal() {
        return Err(format!("the broker was ended by signal {number}"));
    }
    Ok(match code {
        0 if !stopped.success() => ExitCode::FAILURE,
        code => ExitCode::from(code),
    })
}

/// `None` if the broker has not started.
fn first_line(broker: &mut Child) -> io::Result<Option<Value>> {
    let mut line = String::new();
    if let Some(output) = &mut broker.stdout {
        BufReader::new(output).read_line(&mut line)?;
    }
    let parsed = (!line.is_empty()).then(|| serde_json::from_str(&line));
    Ok(parsed.transpose()?)
}

/// Returns the exit code of the command, in the form that a shell gives it.
fn run_command(words: &[OsString], description: &Value) -> Result<u8, String> {
    let (program, arguments) = words.split_first().ok_or("there is no command")?;
    let mut command = Command::new(program);
    command.args(arguments);
    command.env("OTTLA_TEST_BROKER", description.to_string());
    for (variable, field) in [
        ("KAFKA_BOOTSTRAP_SERVERS", "bootstrap_servers"),
        ("SCHEMA_REGISTRY_URL", "schema_registry_url"),
        ("OTTLA_CLIENT_PROPERTIES", "client_properties_file"),
    ] {
        // An inherited value would lead the tests to a real cluster's registry.
        command.env_remove(variable);
        command.envs(description[field].as_str().map(|it| (variable, it)));
    }
    command.envs(
        description["rest_proxy_url"]
            .as_str()
            .map(|it| ("REST_PROXY_URL", it)),
    );
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let status = runtime.and_then(|runtime| runtime.block_on(supervise(&mut command)));
    let status =
        status.map_err(|error| format!("cannot run {}: {error}", Quoted(program.display())))?;
    let code = status.code().or_else(|| status.signal().map(|it| 128 + it));
    Ok(code.and_then(|it| u8::try_from(it).ok()).unwrap_or(1))
}

/// Runs the command, and passes on the signals that this process gets.
async fn supervise(command: &mut Command) -> io::Result<ExitStatus> {
    let mut caught = vec![Signal::CHILD, Signal::TERM, Signal::INT, Signal::QUIT];
    caught.extend((!is_hang_up_ignored()).then_some(Signal::HUP));
    let (sender, mut signals) = mpsc::unbounded_channel();
    for kind in caught {
        let (mut stream, sender) = (signal(SignalKind::from_raw(kind.as_raw()))?, sender.clone());
        tokio::spawn(
            async move { while stream.recv().await.is_some() && sender.send(kind).is_ok() {} },
        );
    }
    let mut child = command.spawn()?;
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(status);
        }
        // A terminal sends the signals of its keys to the command too.
        let is_at_terminal = || File::open("/dev/tty").is_ok_and(is_in_foreground);
        match signals.recv().await {
            None => return child.wait(),
            Some(Signal::CHILD) => {}
            Some(Signal::INT | Signal::QUIT) if is_at_terminal() => {}
            Some(kind) => kill_process(Pid::from_child(&child), kind)?,
        }
    }
}
