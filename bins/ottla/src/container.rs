//! The default cluster id of Apache Kafka's container image.

use std::path::Path;

use ottla_config::BrokerConfig;

use crate::environment::Environment;

/// The id with which the image formats its storage if `CLUSTER_ID` is not set.
const DEFAULT_CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";

/// Whether the node is configured by variables, as in the image's compose files.
pub(crate) fn is_configured_by(environment: &Environment) -> bool {
    environment.get("KAFKA_PROCESS_ROLES").is_some()
}

/// The image's cluster id, unless a directory is formatted already. All nodes of a compose file must agree on one.
pub(crate) fn default_cluster_id(config: &BrokerConfig) -> Option<String> {
    let mut directories = config.logs.dirs.iter().chain([&config.metadata_log.dir]);
    let is_formatted = directories.any(|it| Path::new(it).join("meta.properties").exists());
    (!is_formatted).then(|| DEFAULT_CLUSTER_ID.to_owned())
}

#[cfg(test)]
mod tests {
    use ottla_config::Sources;

    use super::*;

    #[test]
    fn a_formatted_directory_keeps_its_own_id() {
        let directory = tempfile::TempDir::new().unwrap();
        let sources = Sources {
            default_log_dir: directory.path().display().to_string(),
            ..Sources::default()
        };
        let config = sources.load().unwrap().config;
        assert_eq!(
            default_cluster_id(&config).as_deref(),
            Some(DEFAULT_CLUSTER_ID)
        );
        std::fs::write(directory.path().join("meta.properties"), "").unwrap();
        assert_eq!(default_cluster_id(&config), None);
    }
}
