//! `--set`: a short spelling of `configs --alter --topic`.

use std::ffi::OsString;

use ottla_types::text::Quoted;

use crate::{args::options::Parsed, io::Io, print::report, tools::configs};

/// Runs the command; the result is the exit code.
pub(super) fn run(parsed: &Parsed, io: Io) -> i32 {
    match arguments(parsed) {
        Ok(arguments) => configs::run(arguments.into_iter().map(OsString::from).collect(), io),
        Err(message) => {
            report::on_terminal(
                &io.err,
                &message,
                Some("For example: `ottla topics set orders retention.ms=7d`"),
            );
            1
        }
    }
}

fn arguments(parsed: &Parsed) -> Result<Vec<String>, String> {
    let mut arguments = vec!["--alter".to_owned()];
    for (option, value) in parsed.in_order() {
        if let Some(value) = value.filter(|_| option != "config") {
            arguments.extend([format!("--{option}"), value.to_owned()]);
        }
    }
    let setting = |text: &str| match text.split_once('=') {
        // The brackets keep a list in one piece.
        Some((name, value)) if !name.is_empty() && !name.contains(',') && !value.contains('=') => {
            Ok(format!("{name}=[{}]", value.trim_matches(['[', ']'])))
        }
        _ => Err(format!(
            "{} is not one setting of the form NAME=VALUE.",
            Quoted(text)
        )),
    };
    let settings: Vec<_> = parsed
        .values("config")
        .into_iter()
        .map(setting)
        .collect::<Result<_, _>>()?;
    if !settings.is_empty() {
        arguments.extend(["--add-config".to_owned(), settings.join(",")]);
    } else if !parsed.has("delete-config") {
        return Err("The command names no setting.".to_owned());
    }
    Ok(arguments)
}
