//! The checks on this machine: the configuration, and a dry run of the start.

use ottla_broker::{DryRun, DryRunScope, Options, StartError};
use ottla_config::{BrokerConfig, ConfigError, Inspection, Sources, Warning};
use ottla_login::System;
use tracing::Level;

use super::{
    Arguments,
    report::{Kind, Report},
    stored::Stored,
};
use crate::{
    environment::Environment,
    log,
    server::{self, chain, container},
};

/// How often the dry run is made beside a running server before a logged error counts. The server may delete a file meanwhile.
const ATTEMPTS: usize = 4;

/// What the checks on this machine have found out about the node.
pub(super) struct Node {
    pub(super) config: BrokerConfig,
    pub(super) scope: DryRunScope,
    pub(super) run: DryRun,
}

impl Node {
    /// Whether a server has locked the log directories.
    pub(super) fn is_running(&self) -> bool {
        is_locked(&self.run)
    }
}

fn is_locked(run: &DryRun) -> bool {
    let mut errors = run.in_use.iter();
    errors.any(|it| matches!(it, StartError::Storage(_)))
}

/// Makes up to [`ATTEMPTS`] dry runs, and returns the last with the lines that it has logged.
fn repeat<T>(attempt: impl Fn() -> T, is_locked: fn(&T) -> bool) -> (T, Vec<(Level, String)>) {
    for _ in 1..ATTEMPTS {
        let (run, lines) = log::capture(&attempt);
        if !is_locked(&run) || lines.iter().all(|it| it.0 != Level::ERROR) {
            return (run, lines);
        }
    }
    log::capture(attempt)
}

/// `None` if the configuration cannot be read at all.
pub(super) fn check(arguments: &Arguments, report: &mut Report) -> Option<Node> {
    const REST: &str = "Everything else, since the configuration cannot be read.";
    let (environment, system) = (Environment::read(), System::from_environment());
    let is_container = container::is_configured_by(&environment);
    if let Err(failure) = server::cluster_file::Pending::read(&environment) {
        report.advise(Kind::Obstacle, failure.reason, "Correct the cluster file.");
    }
    let sources = server::sources(arguments.file.as_deref(), &arguments.overrides, environment);
    let Ok(sources) = sources.inspect_err(|reason| {
        report.advise(
            Kind::Obstacle,
            reason,
            "Correct the file, argument or variable.",
        );
    }) else {
        report.add(Kind::NotChecked, REST);
        return None;
    };
    let mut inspection = sources.clone().inspect(Some(&system));
    report_errors(&inspection, &sources, report);
    let Some(loaded) = inspection.loaded.take() else {
        report.add(Kind::NotChecked, REST);
        return None;
    };
    for missing in loaded.config.missing_protections() {
        let explanation = missing.explanation();
        let (cause, remedy) = explanation.split_once(". ").unwrap_or((&explanation, ""));
        report.advise(Kind::Obstacle, format_args!("{cause}."), remedy);
    }
    for warning in system.warnings() {
        report.add(Kind::Warning, warning);
    }
    let default_id = || container::default_cluster_id(&loaded.config).filter(|_| is_container);
    let options = Options {
        cluster_id: loaded.cluster_id.or_else(default_id),
        config: loaded.config,
        loggers: Default::default(),
    };
    let (scope, defaults) = (
        scope(&inspection, report),
        server::admin_defaults(&system, arguments.file.is_some()),
    );
    let (run, lines) = repeat(|| DryRun::of(&options, &defaults, scope), is_locked);
    let stored = run
        .image
        .as_ref()
        .and_then(|it| Stored::of(&options.config, it));
    let [shared, own] = stored.map(|it| it.broker_settings).unwrap_or_default();
    let (dynamic, _) = options.config.with_dynamic_lenient(&shared, &own);
    for mistake in dynamic.mistakes() {
        if inspection.has_listeners || !mistake.depends_on_listeners {
            report.advise(Kind::Obstacle, mistake.finding(), mistake.correction);
        }
    }
    for warning in &loaded.warnings {
        report_warning(warning, report);
    }
    super::reporters::check(&dynamic, report);
    report_run(&run, &inspection, report);
    for (level, line) in lines {
        match level {
            Level::ERROR => report.advise(
                Kind::Obstacle,
                line,
                "Correct the cause. Otherwise the start fails, or the node runs without this data.",
            ),
            _ => report.add(Kind::Warning, format_args!("The start would log: {line}")),
        }
    }
    let config = options.config;
    Some(Node { config, scope, run })
}

fn report_errors(inspection: &Inspection, sources: &Sources, report: &mut Report) {
    for refused in &inspection.errors {
        let line = |key: &str| {
            let is_overridden = sources.overrides.iter().any(|it| it.0 == key);
            sources
                .file
                .as_ref()?
                .line_of(key)
                .filter(|_| !is_overridden)
        };
        let remedy = match (&refused.error, refused.key.as_deref(), &refused.variable) {
            (ConfigError::Missing { key }, ..) => format!("Set {key}."),
            (ConfigError::Provider { .. }, Some(key), _) if inspection.unread.iter().any(|it| it == key) => {
                "Provide the variable, file or object that the reference names, or correct the reference.".to_owned()
            }
            (ConfigError::Variable { name, .. }, ..) | (.., Some(name)) => format!("Correct or remove {name}."),
            // Its value is a copy.
            (_, Some("broker.id"), _) if !sources.sets("broker.id") => "Correct node.id.".to_owned(),
            (_, Some(key), _) => match line(key) {
                Some(line) => format!("Correct or remove {key}, on line {line} of the file."),
                None => format!("Correct or remove {key}."),
            },
            (ConfigError::Listener(_), ..) => {
                "Check listeners, advertised.listeners, listener.security.protocol.map and inter.broker.listener.name.".to_owned()
            }
            _ => "Correct the settings that the message names.".to_owned(),
        };
        report.advise(Kind::Obstacle, &refused.error, remedy);
    }
}

fn report_warning(warning: &Warning, report: &mut Report) {
    let kind = match warning {
        Warning::UnknownKey { .. }
        | Warning::RemovedKey { .. }
        | Warning::JavaVariable { .. }
        | Warning::NoEffect { .. } => Kind::NoEffect,
        _ => Kind::Warning,
    };
    report.add(kind, warning);
}

/// The parts that the errors of the configuration leave to be checked.
fn scope(inspection: &Inspection, report: &mut Report) -> DryRunScope {
    let mut scope = DryRunScope::default();
    scope.skips_listeners = !inspection.has_listeners;
    scope.skips_storage = !inspection.has_storage;
    for (is_skipped, part) in [
        (
            scope.skips_listeners,
            "The listeners, with their key stores and logins",
        ),
        (scope.skips_storage, "The log directories"),
    ] {
        if is_skipped {
            let text = format_args!("{part}, since a setting that they depend on has an error.");
            report.add(Kind::NotChecked, text);
        }
    }
    scope
}

fn report_run(run: &DryRun, inspection: &Inspection, report: &mut Report) {
    // Whether a key of this kind that may apply to the error's listener has no known value.
    let lacks = |kind: &str, text: &str| {
        inspection.unread.iter().any(|key| {
            let own = key
                .strip_prefix("listener.name.")
                .and_then(|it| it.split_once('.'));
            key.contains(kind) && own.is_none_or(|(name, _)| text.to_lowercase().contains(name))
        })
    };
    for error in &run.obstacles {
        let text = chain(error);
        let remedy = match error {
            StartError::Tls { listener, .. } if lacks("ssl.", listener) => {
                let text = format_args!(
                    "The key stores of listener {listener}, since a setting of them cannot be read."
                );
                report.add(Kind::NotChecked, text);
                continue;
            }
            StartError::Sasl(_) if lacks("sasl.", &text) => {
                report.add(
                    Kind::NotChecked,
                    "The logins that need a setting which cannot be read.",
                );
                continue;
            }
            StartError::Tls { .. } => {
                "Correct the setting or its file. reference/security.md lists what Ottla's TLS lacks."
            }
            StartError::Sasl(_) => {
                "Correct or remove the setting. guide/plugins.md lists the classes and options that are built in."
            }
            StartError::Bind { .. } | StartError::UnknownHost { .. } => {
                "Give the listener a free address of this machine, or stop the program that uses it."
            }
            StartError::Storage(_)
            | StartError::Directory(_)
            | StartError::Format(_)
            | StartError::Metadata(_) => {
                report.add(
                    Kind::NotChecked,
                    "The rest of the log directories, after their first obstacle.",
                );
                "Check log.dirs, metadata.log.dir, node.id and the permissions. For a damaged file, see reference/bad-input.md."
            }
            StartError::System { .. } => {
                "Give the server more of the resource that the message names."
            }
            StartError::DynamicListener { .. } => {
                "Correct or delete the broker's dynamic settings with ottla configs. If the broker is stopped, use --bootstrap-controller."
            }
            _ => "Correct the setting that the message names.",
        };
        report.advise(Kind::Obstacle, text, remedy);
    }
    for error in &run.in_use {
        let remedy = match error {
            StartError::Bind { .. } => {
                "Stop that server before the start. Confirm that it has this port, with ss -ltnp for instance."
            }
            _ => "Stop that server before the start.",
        };
        report.advise(Kind::InUse, chain(error), remedy);
    }
    if run.formats {
        report.advise(
            Kind::Warning,
            "The log directories are empty, so the start would format them.",
            "If this node has data, mount its disks, or correct log.dirs.",
        );
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn beside_a_running_server_only_a_lasting_error_counts() {
        let errors = |is_running: bool, failures: usize| {
            let attempts = Cell::new(0);
            let attempt = || {
                if attempts.replace(attempts.get() + 1) < failures {
                    tracing::error!("A directory has vanished");
                }
                is_running
            };
            repeat(attempt, |it| *it).1.len()
        };
        assert_eq!(
            [errors(true, 2), errors(true, ATTEMPTS), errors(false, 1)],
            [0, 1, 1]
        );
    }
}
