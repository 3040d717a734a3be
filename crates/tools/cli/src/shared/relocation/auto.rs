//! `ottla balance --auto`: shows or sets the automatic mode.

use ottla_advisor::{
    balance::{
        Balancer,
        auto::{Mode, Status},
    },
    health::Monitor,
};
use ottla_types::text::Escaped;
use serde_json::json;

use super::{Options, explain, quorum, refusal};
use crate::{
    io::Io,
    print::{
        output::{self, Format},
        report,
    },
    shared::runtime,
};

/// The value of `--auto`.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum Action {
    /// Show what the automatic mode is doing
    Status,
    /// Turn it on, or end a pause
    On,
    /// Revert its moves that are under way, and start no others
    Pause,
    /// Like pause, and forget when brokers joined or failed
    Off,
}

/// Carries out `action`. The result is the exit code.
pub(crate) fn run(options: &Options, action: Action, io: &Io) -> i32 {
    let admin = match options.connection.admin(&io.err) {
        Ok(admin) => admin,
        Err(exception) => return report::plain(io, &exception),
    };
    let status = async {
        let mode = match action {
            Action::Status => {
                // Without a quorum, the broker in charge cannot store a new status.
                let health = Monitor::new(&admin).check().await;
                if health.is_stale {
                    io.err.line(format_args!(
                        "warning: The status may be out of date. {}",
                        health.headline()
                    ));
                }
                return Balancer::new(&admin).automatic_status().await;
            }
            Action::On => Mode::On,
            Action::Pause => Mode::Paused,
            Action::Off => Mode::Off,
        };
        Balancer::new(&admin).set_automatic_mode(mode).await
    };
    runtime::run_with_signals(io, async |mut signals| {
        let result = tokio::select! {
            result = status => result,
            text = quorum::lost(&admin), if !matches!(action, Action::Status) => {
                return report::plain(io, &refusal(text));
            }
            code = signals.next() => return code,
        };
        match result {
            Ok(status) => show(status.as_ref(), options.output, io),
            Err(error) => return report::plain(io, &explain(error, options)),
        }
        0
    })
}

fn show(status: Option<&Status>, format: Format, io: &Io) {
    let mode = status.map_or(Mode::Off, |it| it.mode).name();
    let last_run = status.and_then(|it| it.last_run.as_ref());
    if format == Format::Json {
        let document = json!({
            "mode": mode,
            "node": status.map(|it| it.node),
            "isNodeRunning": status.map(|it| it.is_node_running),
            "isMoving": status.is_some_and(|it| it.is_moving),
            "activity": status.map(|it| &it.activity),
            "lastRun": last_run.map(|it| json!({ "endedAtMs": it.0, "result": it.1 })),
        });
        return output::json(&io.out, &document);
    }
    let Some(status) = status else {
        return io
            .out
            .line("Automatic balancing is off: no broker is in charge of it.");
    };
    let (node, activity) = (status.node, Escaped(&status.activity));
    io.out.line(match status.is_node_running {
        true => format!("Automatic balancing is {mode}, and broker {node} is in charge.\n{activity}"),
        false => format!("Automatic balancing was {mode}, but broker {node} is down, and no other has taken over yet."),
    });
    if let Some((ms, result)) = last_run {
        let time = jiff::Timestamp::from_second(ms / 1000);
        let time = time.map_or_else(|_| ms.to_string(), |it| it.to_string());
        io.out.line(format_args!(
            "Latest run, ended {time}: {}",
            Escaped(result)
        ));
    }
}
