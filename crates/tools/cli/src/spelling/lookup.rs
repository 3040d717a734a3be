//! Asks the cluster of a command line for its topics and groups, before the command runs.
//!
//! A lookup prints nothing, and finds nothing if it fails. The command itself reports why its cluster cannot be used.

use std::{ffi::OsString, path::Path, time::Duration};

use ottla_client::{
    Admin, ClientError,
    admin::groups::{GroupFilter, GroupKind},
};

use crate::{
    args::syntax::{PROFILE, Syntax},
    front::{
        bootstrap::{self, PROPERTY_FILES},
        profile::expand_profile,
    },
    io::{Sink, lossy},
    local::LocalServer,
    shared::{connect, runtime},
    tools::definition,
};

/// The time for which a lookup waits for the cluster.
const LIMIT: Duration = Duration::from_secs(3);

pub(super) fn topics(words: &[String], local: fn() -> LocalServer) -> Vec<String> {
    let topics = ask(words, local, async |admin| admin.list_topics().await);
    topics.into_iter().flatten().map(|it| it.name).collect()
}

/// The id of each group, and the tool for its kind.
pub(super) fn groups(words: &[String], local: fn() -> LocalServer) -> Vec<(String, &'static str)> {
    let filter = GroupFilter::default();
    let groups = ask(words, local, async |admin| admin.list_groups(&filter).await);
    let groups = groups.into_iter().flatten().map(|group| match group.kind {
        GroupKind::Share => (group.id, "share-groups"),
        GroupKind::Streams => (group.id, "streams-groups"),
        _ => (group.id, "consumer-groups"),
    });
    groups.collect()
}

pub(super) fn tool_of_group(
    group: &str,
    words: &[String],
    local: fn() -> LocalServer,
) -> Option<&'static str> {
    let mut groups = groups(words, local).into_iter();
    groups.find_map(|(id, tool)| (id == group).then_some(tool))
}

/// The value of the first `--option` among `words`.
pub(super) fn value<'a>(words: &'a [String], option: &str) -> Option<&'a str> {
    words.iter().enumerate().find_map(|(index, word)| {
        match word
            .strip_prefix('-')?
            .trim_start_matches('-')
            .strip_prefix(option)?
        {
            "" => words.get(index + 1).map(String::as_str),
            rest => rest.strip_prefix('='),
        }
    })
}

fn ask<T>(
    words: &[String],
    local: fn() -> LocalServer,
    call: impl AsyncFnOnce(&Admin) -> Result<T, ClientError>,
) -> Option<T> {
    // The cluster is chosen as for `topics --list` with the same connection options.
    let (tool, silent) = (definition("topics")?, Sink::new(std::io::sink()));
    let Syntax::Jopt(usage) = tool.syntax else {
        return None;
    };
    let command = tool.command();
    let arguments = local().complete(&command, listing(words)?, &silent).ok()?;
    let mut arguments = expand_profile(&command, arguments, &silent).ok()?;
    if let Some(default) = bootstrap::default() {
        bootstrap::add_default(tool, &lossy(arguments.clone()), default, &mut arguments);
    }
    let parsed = usage.parse(&lossy(arguments)).ok()?;
    let answer = runtime::block_on(async {
        let admin = connect::admin_of(&parsed, &silent).ok()?;
        tokio::time::timeout(LIMIT, call(&admin)).await.ok()?.ok()
    });
    answer.ok()?
}

/// `--list` with the connection options of `words`; `None` if they name the cluster in another way.
fn listing(words: &[String]) -> Option<Vec<OsString>> {
    let others = [
        "bootstrap.servers=",
        "security.protocol=",
        "-bootstrap-controller",
        "-server-config",
    ];
    if words
        .iter()
        .any(|word| others.iter().any(|it| word.contains(it)))
    {
        return None;
    }
    let file = PROPERTY_FILES.iter().find_map(|it| value(words, it));
    // A pipe can be read only once, and the command needs it.
    if file.is_some_and(|it| !Path::new(it).is_file()) {
        return None;
    }
    let address = value(words, "bootstrap-server").or_else(|| value(words, "b"));
    let mut arguments = vec!["--list".into()];
    for (option, value) in [
        ("--bootstrap-server", address),
        ("--command-config", file),
        ("--profile", value(words, PROFILE)),
    ] {
        arguments.extend(value.into_iter().flat_map(|it| [option.into(), it.into()]));
    }
    Some(arguments)
}
