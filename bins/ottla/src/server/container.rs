//! Conventions of Apache Kafka's container image: the default cluster id, and passwords in files.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

use ottla_config::{BrokerConfig, credential_files};

use crate::environment::Environment;

/// The id with which the image formats its storage if `CLUSTER_ID` is not set.
const DEFAULT_CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";

/// The maximum size of a password file, in bytes.
const PASSWORD_MAX: u64 = 64 << 10;

/// Whether the node is configured by variables, as in the image's compose files, or started by the entry point of
/// Ottla's image.
pub(crate) fn is_configured_by(environment: &Environment) -> bool {
    ["KAFKA_PROCESS_ROLES", "OTTLA_CONTAINER"]
        .iter()
        .any(|name| environment.get(name).is_some())
}

/// The variables, and the passwords from the files that `KAFKA_SSL_*_CREDENTIALS` name.
///
/// A password variable that is set already takes precedence, and its file is not read.
pub(crate) fn with_passwords(environment: Environment) -> Result<Vec<(String, String)>, String> {
    let mut variables = environment.into_variables();
    variables.retain(|(name, value)| !(is_credentials(name) && value.is_empty()));
    for (name, path) in credential_files(&variables) {
        if variables.iter().all(|(other, _)| *other != name) {
            let password = read_password(Path::new(&path)).map_err(|error| {
                // The path is left out: a common mistake is to give the password itself as the name of the file.
                let variable = name.replace("_PASSWORD", "_CREDENTIALS");
                format!("{variable} must name a password file in /etc/kafka/secrets: {error}")
            })?;
            variables.push((name, password));
        }
    }
    Ok(variables)
}

fn is_credentials(name: &str) -> bool {
    name.starts_with("KAFKA_SSL_") && name.ends_with("_CREDENTIALS")
}

/// The content of a file, without the line breaks at its end.
fn read_password(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?.take(PASSWORD_MAX + 1);
    let mut text = String::new();
    file.read_to_string(&mut text)?;
    if file.limit() == 0 {
        let reason = format!("the file is larger than {PASSWORD_MAX} bytes");
        return Err(io::Error::other(reason));
    }
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}

/// The image's cluster id, unless a directory is formatted already. All nodes of a compose file must agree on one.
///
/// An id lets a node format its directories, so a node that other hosts can reach gets it only if it may format them anyway.
pub(crate) fn default_cluster_id(config: &BrokerConfig) -> Option<String> {
    let may_format = config
        .auto_format()
        .unwrap_or_else(|| !config.is_reachable());
    let mut directories = config.logs.dirs.iter().chain([&config.metadata_log.dir]);
    let is_formatted = directories.any(|it| Path::new(it).join("meta.properties").exists());
    (may_format && !is_formatted).then(|| DEFAULT_CLUSTER_ID.to_owned())
}

#[cfg(test)]
mod tests {
    use ottla_config::Sources;

    use super::*;

    #[test]
    fn a_password_is_a_short_file_without_its_line_break() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "two words\r\n").unwrap();
        assert_eq!(read_password(file.path()).unwrap(), "two words");
        file.as_file().set_len(PASSWORD_MAX + 1).unwrap();
        let error = read_password(file.path()).unwrap_err().to_string();
        assert!(error.contains("larger than"), "{error}");
    }

    #[test]
    fn a_missing_password_file_is_an_error_unless_the_password_is_set() {
        let file = ("KAFKA_SSL_KEY_CREDENTIALS", "mistaken-secret");
        let error = with_passwords(Environment::of(&[file])).unwrap_err();
        assert!(error.starts_with(file.0) && !error.contains(file.1));
        let password = ("KAFKA_SSL_KEY_PASSWORD", "secret");
        let variables = with_passwords(Environment::of(&[file, password])).unwrap();
        assert_eq!(variables.len(), 2);
        assert_eq!(with_passwords(Environment::of(&[(file.0, "")])), Ok(vec![]));
    }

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
