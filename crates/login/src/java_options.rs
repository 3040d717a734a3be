//! System properties in the options of a JVM.

use std::collections::BTreeMap;

use ottla_security::Secret;

/// The `-Dname=value` options. Kafka's scripts split `KAFKA_OPTS` at white space and know no quotes; neither does this.
pub(crate) fn system_properties(options: &str) -> BTreeMap<String, Secret> {
    let definitions = options.split_whitespace();
    definitions
        .filter_map(|option| option.strip_prefix("-D"))
        .map(|definition| definition.split_once('=').unwrap_or((definition, "")))
        .map(|(name, value)| (name.to_owned(), value.into()))
        .collect()
}
