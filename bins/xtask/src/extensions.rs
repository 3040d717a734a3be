//! The reference page of Ottla's extensions, and the check that their constants stand only in their table.

use ottla_types::extensions::SECTIONS;

/// The path of the generated page.
pub(crate) const PAGE: &str = "docs/reference/extensions.md";
const TABLE: &str = "crates/types/src/extensions.rs";
/// The pages that list the `ottla.*` settings of users.
pub(crate) const SETTINGS: [&str; 2] = [
    "docs/reference/configuration.md",
    "docs/reference/mirror-maker.md",
];

/// The beginnings of names that belong in the table.
const PREFIXES: [&str; 4] = ["__ottla", ".ottla-", "ottla/", "ottla."];
/// Names with such a beginning that no cluster stores: two folders of a user's home, and a logger.
const OTHER_NAMES: [&str; 3] = ["ottla/cluster", "ottla/profiles", "ottla.undelete"];

/// The text of [`PAGE`].
pub(crate) fn page() -> String {
    let mut page = format!(
        "# Extensions\n\nThe names and numbers that Ottla adds to Apache Kafka's protocol, metadata and directories. `cargo xtask codegen` writes this page from\n\
         `{TABLE}`. The settings that you choose yourself are in [Configuration](configuration.md).\n"
    );
    for (title, introduction, rows) in SECTIONS {
        page += &format!("\n## {title}\n\n{}\n\n", introduction.trim());
        page += match rows.iter().any(|it| it.right.is_some()) {
            true => "| Name | Purpose | Right |\n|---|---|---|\n",
            false => "| Value | Purpose |\n|---|---|\n",
        };
        for row in *rows {
            let right = row.right.map(|it| format!(" {} |", it.text()));
            page += &format!(
                "| `{}` | {} |{}\n",
                row.value,
                row.purpose,
                right.unwrap_or_default()
            );
        }
    }
    page
}

/// Describes the lines of the file at `place` with a constant that belongs in the table. `settings` is the text of [`SETTINGS`].
pub(crate) fn strays(settings: &str, place: &str, text: &str) -> Vec<String> {
    let is_product = place.starts_with("crates/") || place.starts_with("bins/ottla/");
    // Tests spell the values out, so that they notice a change. The configuration's schema declares the types of all settings.
    let exempt = [
        "/tests",
        "crates/tools/testkit/",
        "config/src/schema/table/",
        TABLE,
    ];
    if !is_product || !place.ends_with(".rs") || exempt.iter().any(|it| place.contains(it)) {
        return Vec::new();
    }
    let rows = SECTIONS.iter().flat_map(|it| it.2);
    let values = Vec::from_iter(rows.map(|it| it.value.to_string()));
    let is_name = |literal: &str| {
        let name = literal.split(['{', '=']).next().unwrap_or_default();
        let is_other = || {
            name.contains(' ')
                || OTHER_NAMES.contains(&name)
                || settings.contains(&format!("`{name}"))
        };
        values.iter().any(|it| it == name)
            || PREFIXES.iter().any(|it| name.starts_with(it)) && !is_other()
    };
    let is_stray = |line: &str| {
        line.split('"').skip(1).step_by(2).any(is_name)
            || line.contains("b\"ottla")
            || line.to_lowercase().contains("client_id") && line.contains("\"ottla-")
            || has_tag(line)
    };
    let code = text.split("mod tests {").next().unwrap_or_default();
    let lines = (1..).zip(code.lines().map(str::trim));
    lines
        .filter(|(_, line)| !line.starts_with("//") && is_stray(line))
        .map(|(number, _)| format!("line {number}: take this name or number from {TABLE}"))
        .collect()
}

/// Whether the line has a number from Ottla's range of tags, or declares a tag that is too high to be one of Kafka's.
fn has_tag(line: &str) -> bool {
    let declares = line.contains("TAG: u32 =");
    let range = if declares {
        0x100..u32::MAX
    } else {
        0x4f00..0x5000
    };
    let words = line.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
    let mut numbers = words.filter(|it| it.starts_with(|it: char| it.is_ascii_digit()));
    numbers.any(|number| {
        let (digits, radix) = number
            .strip_prefix("0x")
            .map_or((number, 10), |it| (it, 16));
        u32::from_str_radix(&digits.replace('_', ""), radix).is_ok_and(|it| range.contains(&it))
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_constant_outside_the_table_is_found() {
        let count =
            |place, line| strays("`ottla.log.format` `ottla.mirror.state`", place, line).len();
        for line in [
            "const TAG: u32 = 30_000;",
            "tags.push(0x4f70, &[]);",
            "tags.get(20291)",
            r#"id == "__ottla_new""#,
            r#"config.client_id = "ottla-new".into();"#,
            r#"Uuid(*b"ottla-new-id-000")"#,
            r#"get("ottla.mirror.state")"#,
            r#"join("ottla.new-file")"#,
            r#"format!("ottla-drained-{id}")"#,
        ] {
            assert_eq!(count("crates/server/node/src/a.rs", line), 1, "{line}");
            assert_eq!(count("crates/server/node/tests/a.rs", line), 0, "{line}");
        }
        for line in [
            r#"get("ottla.log.format")"#,
            "const SIZE_TAG: u32 = 0;",
            "// 0x4f43",
        ] {
            assert_eq!(count("crates/server/node/src/a.rs", line), 0, "{line}");
        }
    }

    #[test]
    fn values_are_unique_and_settings_have_a_right() {
        for (title, _, rows) in SECTIONS {
            let values = BTreeSet::from_iter(rows.iter().map(|it| it.value.to_string()));
            assert_eq!(values.len(), rows.len(), "{title}");
            assert!(
                !title.ends_with("settings") || rows.iter().all(|it| it.right.is_some()),
                "{title}"
            );
        }
    }
}
