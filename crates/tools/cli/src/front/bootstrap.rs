//! The default for `--bootstrap-server`.

use std::ffi::OsString;

use super::Definition;
use crate::{
    args::{argparse::Argument, syntax::Syntax},
    properties,
};

/// The environment variable with the default.
pub(crate) const VARIABLE: &str = "KAFKA_BOOTSTRAP_SERVERS";

/// The options whose value is a file of client properties.
pub(crate) const PROPERTY_FILES: [&str; 6] = [
    "command-config",
    "config-file",
    "admin.config",
    "producer.config",
    "consumer.config",
    "consumer-config",
];

/// The value of [`VARIABLE`], unless it is empty.
pub(crate) fn default() -> Option<OsString> {
    std::env::var_os(VARIABLE).filter(|it| !it.is_empty())
}

/// Adds the option with the brokers to a command line that names none. `bootstrap.servers` in the client's
/// properties takes precedence over `default`, since it was chosen for this command.
pub(crate) fn add_default(
    tool: &Definition,
    words: &[String],
    default: OsString,
    arguments: &mut Vec<OsString>,
) {
    let Some((option, position)) = missing_option(tool, words) else {
        return;
    };
    let servers = in_properties(words).map_or(default, OsString::from);
    arguments.splice(position..position, [option.into(), servers]);
}

/// The option that the command line lacks, and the index at which it belongs.
fn missing_option(tool: &Definition, words: &[String]) -> Option<(&'static str, usize)> {
    let first = words.first()?;
    match tool.syntax {
        Syntax::Jopt(usage) => {
            let option = match tool.name {
                "replica-verification" => "--broker-list",
                _ => "--bootstrap-server",
            };
            let name = option.trim_start_matches('-');
            // The old form of `e2e-latency` has only operands.
            let parsed = usage.parse(words).ok().filter(|_| first.starts_with('-'))?;
            let is_given = parsed.has(name) || parsed.has("bootstrap-controller");
            let is_known = usage.options.iter().any(|opt| opt.name == name);
            (is_known && !is_given).then_some((option, 0))
        }
        Syntax::Argparse(program) => {
            let takes = |arguments: &[Argument]| {
                let mut bootstraps = arguments
                    .iter()
                    .filter(|it| it.name.starts_with("--bootstrap-"))
                    .peekable();
                bootstraps.peek().is_some()
                    && !bootstraps.any(|it| words.iter().any(|word| abbreviates(word, it)))
            };
            if takes(program.arguments) {
                return Some(("--bootstrap-server", 0));
            }
            let command = program.commands.iter().find(|it| it.name == first)?;
            takes(command.arguments).then_some(("--bootstrap-server", 1))
        }
        Syntax::Clap(_) => None,
    }
}

/// Whether `word` is the option, in any of the forms that argparse4j accepts.
fn abbreviates(word: &str, argument: &Argument) -> bool {
    let name = word.split('=').next().unwrap_or(word);
    argument.short.is_some_and(|short| word.starts_with(short))
        || (name.len() > 2 && argument.name.starts_with(name))
}

/// `bootstrap.servers` among the properties on the command line, or in a file that it names.
fn in_properties(words: &[String]) -> Option<String> {
    const KEY: &str = "bootstrap.servers";
    let inline = words
        .iter()
        .find_map(|word| word.split_once(KEY)?.1.strip_prefix('='));
    if let Some(servers) = inline {
        return Some(servers.to_owned());
    }
    let file = words.iter().enumerate().find_map(|(index, word)| {
        let option = word.strip_prefix("--")?;
        let (name, path) = match option.split_once('=') {
            Some(joined) => joined,
            None => (option, words.get(index + 1)?.as_str()),
        };
        PROPERTY_FILES.contains(&name).then_some(path)
    })?;
    // A pipe can be read only once. The tool reports a file that cannot be read.
    let properties = std::path::Path::new(file)
        .is_file()
        .then(|| properties::load(file))?
        .ok()?;
    properties.get(KEY).map(str::to_owned)
}
