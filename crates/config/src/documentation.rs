//! The reference page of all keys.
//!
//! `examples/documentation.rs` prints it.

use crate::{
    schema::{
        key::{DefaultValue, Key},
        table::{is_dynamic_only, sorted_keys},
    },
    terms::Scope,
};

/// All keys as a page of Markdown, for `docs/reference/configuration.md`.
#[must_use]
pub fn documentation() -> String {
    let mut page = String::from(
        "# Configuration\n\n\
         All configuration keys, generated from the tables of `ottla-config`. Keys marked † are accepted, but\n\
         DescribeConfigs lists them only when they are set. The column \"change\" is Kafka's update mode, and\n\
         \"key of the node\" names the broker key that supplies the default.\n\
         \n\
         **Stops the start** marks keys that require a feature which Ottla does not have yet. With any value but\n\
         the default, the node refuses to start and rejects the key as dynamic configuration, so that no node runs\n\
         unprotected by mistake.\n\
         \n\
         **No effect** marks keys that are validated and described, but change nothing. Setting one logs a warning.\n\
         \n\
         Files use Java's properties syntax, in UTF-8, ISO-8859-1, or UTF-16 with a byte order mark.\n\
         Blanks around values and quotes around data directories are removed. A directory that was formatted under\n\
         Java's literal reading of the path stays in use, with a warning. Samples are in [config/](../../config).\n\
         \n\
         An invalid value in stored topic, group or broker configuration is skipped and logged; the other keys apply.\n\
         If it governs retention or compaction, the affected topics delete nothing until it is corrected.\n",
    );
    for (scope, title) in [
        (Scope::Broker, "Node"),
        (Scope::Topic, "Topic"),
        (Scope::Group, "Group"),
        (Scope::ClientMetrics, "Client metrics subscription"),
    ] {
        page.push_str(&format!("\n## {title}\n\n{}", head(scope)));
        for key in sorted_keys(scope) {
            page.push_str(&row(scope, key));
        }
    }
    page
}

fn head(scope: Scope) -> &'static str {
    match scope {
        Scope::Broker => {
            "| key | type | default | allowed | change | meaning |\n|---|---|---|---|---|---|\n"
        }
        _ => {
            "| key | type | default | allowed | key of the node | meaning |\n|---|---|---|---|---|---|\n"
        }
    }
}

fn row(scope: Scope, key: &Key) -> String {
    let default = match key.default {
        DefaultValue::Required => "required".to_owned(),
        DefaultValue::Null => "none".to_owned(),
        DefaultValue::Text("") => "empty".to_owned(),
        DefaultValue::Text(text) => format!("`{text}`"),
    };
    let place = match (scope, key.synonyms.first()) {
        (Scope::Broker, _) if is_dynamic_only(key.name) => "only dynamic",
        (Scope::Broker, _) => key.mode.name(),
        (_, first) => first.copied().unwrap_or_default(),
    };
    let mark = if key.hidden { " †" } else { "" };
    let allowed = key.check.describe();
    let kind = key.kind.name().to_lowercase();
    let missing = key
        .missing_protection
        // One class is supported, as its description says.
        .filter(|_| key.name != "authorizer.class.name")
        .map(|protection| format!(" **Stops the start**: asks for {protection}."))
        .or_else(|| Some(format!(" **No effect**: {}.", key.no_effect()?)));
    format!(
        "| `{}`{mark} | {kind} | {default} | {allowed} | {place} | {}{} |\n",
        key.name,
        key.doc,
        missing.unwrap_or_default()
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys;

    #[test]
    fn the_page_in_the_docs_is_this_one() {
        let committed = include_str!("../docs/configuration.md");
        let hint = "run: cargo run -p ottla-config --example documentation > docs/reference/configuration.md";
        assert!(documentation() == committed, "{hint}");
    }

    #[test]
    fn every_key_has_its_row() {
        let page = documentation();
        for scope in [
            Scope::Broker,
            Scope::Topic,
            Scope::Group,
            Scope::ClientMetrics,
        ] {
            for key in keys(scope) {
                assert!(
                    page.contains(&format!("\n| `{}`", key.name)),
                    "{}",
                    key.name
                );
            }
        }
        let mut rows = page.lines().filter(|line| line.starts_with("| "));
        assert!(rows.all(|row| row.matches(" | ").count() == 5));
    }
}
