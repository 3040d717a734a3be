//! Valid settings that probably do not do what their author expects.

use super::{
    file::{COMMENT_RULE, File, has_comment},
    flow::Flow,
    spelling::strip_level,
};

/// The settings that are lists of regular expressions.
pub(super) const FILTERS: [&str; 8] = [
    "topics",
    "topics.exclude",
    "topics.blacklist",
    "groups",
    "groups.exclude",
    "groups.blacklist",
    "config.properties.exclude",
    "config.properties.blacklist",
];

pub(super) fn report(file: &File, clusters: &[&str], flows: &[Flow]) {
    for setting in file.all() {
        let name = strip_level(setting.key, clusters).filter(|it| FILTERS.contains(it));
        if let Some(fault) = name.and_then(|name| filter_fault(name, setting.value)) {
            setting.refuse(fault);
        }
    }
    let enabled: Vec<_> = flows.iter().filter(|it| it.enabled).collect();
    if !enabled.is_empty() {
        misplaced_client_settings(file, clusters, &enabled);
    }
}

fn filter_fault(name: &str, list: &str) -> Option<String> {
    let mut items = list.split(',').map(str::trim);
    let is_unmatchable = |item: &str| item.contains([' ', '"', '\'', ';', '#']);
    let is_wildcard = |item: &str| match item.as_bytes() {
        [.., b'\\', _, b'*'] => false,
        [.., last, b'*'] => last.is_ascii_alphanumeric() || b"-_".contains(last),
        _ => false,
    };
    let fault = if has_comment(list) {
        return Some(format!("includes the text after '#'. {COMMENT_RULE}"));
    } else if !name.starts_with("groups") && items.clone().any(is_unmatchable) {
        "has quotes, spaces or semicolons, which no name has. Separate names with commas"
    } else if items.any(is_wildcard) {
        "takes regular expressions, in which * repeats the character before it. Write .* for any text"
    } else {
        return None;
    };
    Some(fault.to_owned())
}

/// Reports settings that reach only the clients of internal topics, although they are typically meant for the records.
fn misplaced_client_settings(file: &File, clusters: &[&str], enabled: &[&Flow]) {
    const PRODUCER: &[&str] = &[
        "compression.type",
        "max.request.size",
        "batch.size",
        "linger.ms",
    ];
    let warn = |prefix: String, names: &[&'static str], remedy: &str| {
        let scope = file.scope([prefix]);
        for setting in names.iter().filter_map(|name| scope.get(name)) {
            setting.warn(format_args!(
                "does not apply to the copied records, as in MirrorMaker 2. {remedy}"
            ));
        }
    };
    for flow in enabled {
        let remedy = format!("Use the prefix {flow}.producer.override.");
        for client in ["producer", "source.producer", "target.producer"] {
            warn(format!("{flow}.{client}."), PRODUCER, &remedy);
        }
    }
    for cluster in clusters {
        if !enabled.iter().any(|it| it.source.name == *cluster) {
            let names = ["auto.offset.reset", "isolation.level"];
            let remedy = "Set it for the source cluster";
            warn(format!("{cluster}.consumer."), &names, remedy);
        }
        if !enabled.iter().any(|it| it.target.name == *cluster) {
            let remedy = "Set it for the target cluster";
            warn(format!("{cluster}.producer."), PRODUCER, remedy);
            let (prefix, name) = (format!("{cluster}."), "exactly.once.source.support");
            let value = file.scope([&prefix]).text(name);
            if value.is_some_and(|it| !it.eq_ignore_ascii_case("enabled")) {
                warn(prefix, &[name], remedy);
            }
        }
    }
}
