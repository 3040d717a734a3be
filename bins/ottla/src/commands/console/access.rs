//! The use that the console makes of a client properties file.

use ottla_client::{ClientConfig, Connector, sasl::Mechanism};
use ottla_config::Properties;
use ottla_types::text::Quoted;

use super::Arguments;

/// The way in which visitors reach the cluster.
#[derive(Debug)]
pub(super) struct Access {
    pub(super) connector: Connector,
    /// The mechanisms of the login page, if there is one.
    pub(super) login: Option<Vec<Mechanism>>,
    /// The claim of an OAuth token that has the user name, if the file sets it.
    pub(super) token_user_claim: Option<String>,
    pub(super) warnings: Vec<String>,
}

impl Access {
    /// Leaves the credentials and the client key of `file` out, unless `arguments` ask for them.
    pub(super) fn of(arguments: &Arguments, file: &Properties) -> Result<Self, String> {
        let mut config =
            ClientConfig::new(&arguments.bootstrap_server).map_err(|it| it.to_string())?;
        config.client_id = file.get("client.id").unwrap_or_default().to_owned();
        let connect = |properties: Vec<(&str, &str)>| {
            Connector::from(config)
                .with_properties(properties)
                .map_err(|it| it.to_string())
        };
        let mut warnings = Vec::new();
        if arguments.use_file_credentials {
            warnings.push(
                "Everybody on this machine can act as the principal of --command-config".to_owned(),
            );
            return Ok(Self {
                connector: connect(file.iter().collect())?,
                login: None,
                token_user_claim: None,
                warnings,
            });
        }

        let protocol = file.get("security.protocol").map(str::to_ascii_uppercase);
        let (transport, uses_sasl) = match protocol.as_deref() {
            None => ("PLAINTEXT", !arguments.login.is_empty()),
            Some("SASL_PLAINTEXT") => ("PLAINTEXT", true),
            Some("SASL_SSL") => ("SSL", true),
            Some(other) => (other, false),
        };
        if !uses_sasl && (!arguments.login.is_empty() || arguments.present_client_certificate) {
            return Err(
                "--login and --present-client-certificate need a security.protocol with SASL"
                    .to_owned(),
            );
        }
        let stores = ["ssl.keystore.location", "ssl.keystore.key"];
        let has_key = transport == "SSL"
            && stores
                .iter()
                .any(|key| file.get(key).is_some_and(|it| !it.is_empty()));
        match (has_key, uses_sasl, arguments.present_client_certificate) {
            (true, false, _) => {
                return Err("the client key in --command-config would give every visitor its rights. Use a listener \
                            with SASL, or --use-file-credentials for a console that only this machine can reach"
                    .to_owned());
            }
            (true, true, false) => warnings.push(
                "The client key in --command-config is not used. If the brokers require it, add \
                 --present-client-certificate"
                    .to_owned(),
            ),
            (false, _, true) => {
                return Err("--command-config has no client certificate to present".to_owned());
            }
            _ => {}
        }
        let is_lent =
            |key: &str| arguments.present_client_certificate || !key.starts_with("ssl.key");
        let tls = file.iter().filter(|(key, _)| {
            key.starts_with("ssl.") && is_lent(key) || key.starts_with("ottla.ssl.")
        });
        let claim = file.get("sasl.oauthbearer.sub.claim.name").map(str::trim);
        Ok(Self {
            connector: connect(tls.chain([("security.protocol", transport)]).collect())?,
            login: uses_sasl.then(|| mechanisms(arguments, file)).transpose()?,
            token_user_claim: claim.filter(|it| !it.is_empty()).map(str::to_owned),
            warnings,
        })
    }
}

fn mechanisms(arguments: &Arguments, file: &Properties) -> Result<Vec<Mechanism>, String> {
    if !arguments.login.is_empty() {
        return Ok(arguments.login.clone());
    }
    let name = file.get("sasl.mechanism").unwrap_or("GSSAPI");
    let mechanism = super::mechanism(name).map_err(|choices| {
        format!("sasl.mechanism is {}, but {choices}. Choose one with --login, or see --use-file-credentials", Quoted(&name))
    })?;
    Ok(vec![mechanism])
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::commands::console::check_exposure;

    fn arguments(flags: &[&str]) -> Arguments {
        let base = [
            "console",
            "--bootstrap-server",
            "127.0.0.1:1",
            "--command-config",
            "file",
        ];
        Arguments::parse_from(base.iter().chain(flags))
    }

    fn access(flags: &[&str], file: &str) -> Result<Access, String> {
        Access::of(
            &arguments(flags),
            &Properties::decode(file.as_bytes()).expect("properties"),
        )
    }

    const PLAIN: &str = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=\
        org.apache.kafka.common.security.plain.PlainLoginModule required username=\"root-user\" password=\"p\";";

    #[test]
    fn the_credentials_of_the_file_are_lent_only_on_request_and_on_loopback() -> Result<(), String>
    {
        let own = access(&[], PLAIN)?;
        assert_eq!(own.login, Some(vec![Mechanism::Plain]));
        assert!(!format!("{own:?}").contains("root-user"));

        let flags = ["--use-file-credentials"];
        let lent = access(&flags, PLAIN)?;
        assert!(lent.login.is_none() && format!("{lent:?}").contains("root-user"));
        let check = |ip: [u8; 4]| check_exposure(&arguments(&flags), &lent, (ip, 80).into());
        assert!(check([127, 0, 0, 1]).is_ok() && check([0, 0, 0, 0]).is_err());
        Ok(())
    }

    #[test]
    fn a_client_key_is_not_lent_to_anonymous_visitors() {
        let error = access(&[], "security.protocol=ssl\nssl.keystore.location=key.p12")
            .expect_err("refused");
        assert!(error.contains("every visitor"), "{error}");
    }

    #[test]
    fn a_mechanism_without_a_login_form_is_refused() {
        let kerberos = "security.protocol=SASL_PLAINTEXT";
        assert!(access(&[], kerberos).is_err_and(|it| it.contains("GSSAPI")));
        assert!(access(&["--login", "PLAIN"], kerberos).is_ok());
        assert!(access(&["--login", "PLAIN"], "security.protocol=PLAINTEXT").is_err());
    }
}
