//! The options that both console consumers have.

use std::time::Duration;

use ottla_config::Properties;
use ottla_types::java::sort_like_hash_map;

use crate::{
    args::options::{Parsed, Usage},
    io::Io,
    java::exception::Exception,
    print::report,
    properties::{given, keys::Owner, load_verbatim, resolve, support},
    shared::formatter::Formatter,
};

/// The consumer's properties from the file and the command line, with `bootstrap.servers`. `group.id` is set if
/// it was given in any way. `old_config` is the deprecated name of `--command-config`.
///
/// The error is the exit code, after an error message was printed.
pub(crate) fn properties(
    usage: &Usage,
    parsed: &Parsed,
    old_config: &str,
    io: &Io,
) -> Result<Properties, i32> {
    let renamed = [
        ("consumer-property", "command-property"),
        (old_config, "command-config"),
    ];
    check_renamed(usage, parsed, &renamed, io)?;
    let merged = merge(parsed, old_config, io);
    let (mut properties, groups) = merged.map_err(|error| report::uncaught(io, &error))?;
    match groups.as_slice() {
        [] => {}
        [group] => properties.set("group.id", group),
        _ => {
            let quoted: Vec<_> = groups.iter().map(|group| format!("'{group}'")).collect();
            let message = format!(
                "The group ids provided in different places (directly using '--group', via '--consumer-property', or via '--{old_config}') do not match. Detected group ids: {}",
                quoted.join(", ")
            );
            return Err(usage.refuse(&io.err, message));
        }
    }
    Ok(properties)
}

/// The properties, and the distinct group ids of all sources.
fn merge(
    parsed: &Parsed,
    old_config: &str,
    io: &Io,
) -> Result<(Properties, Vec<String>), Exception> {
    let file = parsed.value(old_config)?;
    let file = file.or(parsed.value("command-config")?);
    let mut arguments = parsed.values("consumer-property");
    arguments.extend(parsed.values("command-property"));
    let from_file = file.map(load_verbatim).transpose()?.unwrap_or_default();
    let path = file.unwrap_or_default();
    let properties = given::merge(Owner::Client, path, from_file.clone(), &arguments, &io.err)?;
    let (from_file, mut properties) = (resolve(from_file)?, resolve(properties)?);
    let sources = [
        parsed.value("group")?,
        from_file.get("group.id"),
        properties.get("group.id"),
    ];
    let mut groups: Vec<String> = Vec::new();
    for group in sources.into_iter().flatten() {
        if !groups.iter().any(|known| known == group) {
            groups.push(group.to_owned());
        }
    }
    sort_like_hash_map(&mut groups, String::as_str);
    let (key, option) = ("bootstrap.servers", "bootstrap-server");
    let bootstrap = parsed.value(option)?.unwrap_or_default();
    support::set_from_option(&mut properties, key, option, bootstrap, &io.err)?;
    Ok((properties, groups))
}

/// The formatter of the options. The error is the exit code, after an error message was printed.
pub(crate) fn formatter(
    usage: &Usage,
    parsed: &Parsed,
    client: &Properties,
    io: &Io,
) -> Result<Formatter, i32> {
    check_renamed(usage, parsed, &[("property", "formatter-property")], io)?;
    Formatter::of(parsed, client, io).map_err(|exception| {
        report::failure(io, &exception, || usage.refuse(&io.err, exception.text()))
    })
}

/// The value of `--timeout-ms`, unless it is negative.
pub(crate) fn timeout(parsed: &Parsed) -> Result<Option<Duration>, Exception> {
    let millis = parsed.number("timeout-ms")?;
    let millis = millis.and_then(|millis| u64::try_from(millis).ok());
    Ok(millis.map(Duration::from_millis))
}

/// Refuses an option together with its deprecated name, and warns of deprecated names.
fn check_renamed(
    usage: &Usage,
    parsed: &Parsed,
    renamed: &[(&str, &str)],
    io: &Io,
) -> Result<(), i32> {
    let used = || renamed.iter().filter(|(old, _)| parsed.has(old));
    if let Some((old, new)) = used().find(|(_, new)| parsed.has(new)) {
        let message = format!("Options --{old} and --{new} cannot be specified together.");
        return Err(usage.refuse(&io.err, message));
    }
    let is_json = parsed.values("output").contains(&"json");
    let notices = if is_json { &io.err } else { &io.out };
    for (old, new) in used() {
        notices.line(format_args!(
            "Option --{old} is deprecated and will be removed in a future version. Use --{new} instead."
        ));
    }
    Ok(())
}
