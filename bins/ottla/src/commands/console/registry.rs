//! The schema registry of `ottla console`.

use std::collections::BTreeMap;

use ottla_cli::LocalServer;
use ottla_config::Properties;
use ottla_operations::schemas::{HttpTransport, URL_PROPERTY, is_registry_property};

use super::Arguments;

/// The registry that `arguments` or `file` name, or else the local server's. The credentials in `file` are left out, unless `arguments` ask for them.
pub(super) fn transport(
    arguments: &Arguments,
    file: &Properties,
    warnings: &mut Vec<String>,
) -> Result<Option<HttpTransport>, String> {
    let lends = arguments.use_registry_credentials || arguments.use_file_credentials;
    let in_file = file.get(URL_PROPERTY).filter(|it| !it.is_empty());
    let local;
    let urls = match (arguments.schema_registry.as_deref(), in_file) {
        (None, None) if arguments.use_registry_credentials => {
            return Err(format!(
                "--use-registry-credentials needs --schema-registry, or {URL_PROPERTY} in the file"
            ));
        }
        (None, None) => match LocalServer::default_registry() {
            Some(Ok(url)) => {
                local = url;
                &local
            }
            failure => {
                let reason = failure.and_then(Result::err);
                warnings.extend(reason.map(|it| format!("No schema registry is used. {it}")));
                return Ok(None);
            }
        },
        (None, Some(urls)) if urls.contains('@') && !lends => {
            warnings.push(format!(
                "{URL_PROPERTY} has credentials, and is not used without --use-registry-credentials"
            ));
            return Ok(None);
        }
        (Some(urls), _) | (None, Some(urls)) => urls,
    };
    let is_other = in_file.is_some_and(|it| it.trim_end_matches('/') != urls.trim_end_matches('/'));
    let is_dropped = |key: &str| is_other && key != URL_PROPERTY && is_registry_property(key);
    if file.iter().any(|(key, _)| is_dropped(key)) {
        warnings.push(
            "The file names another schema registry, so its settings for it are not used"
                .to_owned(),
        );
    }
    let (used, withheld): (BTreeMap<_, _>, _) = (file.iter())
        .filter(|(key, _)| !is_dropped(key))
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .partition(|(key, _)| lends || !is_credential(key));
    if !withheld.is_empty() {
        warnings.push(
            "The credentials for the schema registry are not used without --use-registry-credentials"
                .to_owned(),
        );
    }
    let transport = HttpTransport::from_properties(urls, &used);
    transport.map(Some).map_err(|error| error.to_string())
}

/// Whether a client property holds credentials for a registry.
pub(in crate::commands) fn is_credential(key: &str) -> bool {
    let name = key.strip_prefix("schema.registry.").unwrap_or(key);
    name.starts_with("basic.auth.")
        || name.starts_with("bearer.auth.")
        || key.starts_with("schema.registry.ssl.key")
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;

    /// The debug text of the transport, and the number of warnings.
    fn outcome(flags: &[&str], file: &str) -> Result<(String, usize), String> {
        let base = ["console", "--bootstrap-server=a:1", "--command-config=f"];
        let arguments = Arguments::parse_from(base.iter().chain(flags));
        let file = Properties::decode(file.as_bytes()).expect("properties");
        let mut warnings = Vec::new();
        let transport = transport(&arguments, &file, &mut warnings)?;
        Ok((format!("{transport:?}"), warnings.len()))
    }

    #[test]
    fn the_credentials_for_the_registry_are_lent_only_on_request() -> Result<(), String> {
        let flag = ["--use-registry-credentials"];
        for file in [
            "schema.registry.url=http://localhost:1\nbasic.auth.user.info=a:b",
            "schema.registry.url=http://a:b@localhost:1",
        ] {
            let (withheld, lent) = (outcome(&[], file)?, outcome(&flag, file)?);
            assert_eq!((withheld.0.contains("Basic("), withheld.1), (false, 1));
            assert_eq!((lent.0.contains("Basic("), lent.1), (true, 0));
            let other = outcome(&[flag[0], "--schema-registry=http://localhost:2"], file)?;
            assert!(!other.0.contains("Basic("), "{other:?}");
        }
        assert!(outcome(&flag, "").is_err());
        Ok(())
    }
}
