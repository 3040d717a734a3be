//! The schema registry that the console of a node uses: another server, or the node's own. The REST proxy uses only the latter.

use std::{fs::File, io};

use ottla_config::{BrokerConfig, Value};
use ottla_console::Console;
use ottla_operations::schemas::HttpTransport;
use ottla_security::sasl::Properties;

use super::Shared;
use crate::error::StartError;

/// The settings are the properties of a registry client, after this prefix.
const PREFIX: &str = "ottla.console.";
const URL: &str = "ottla.console.schema.registry.url";
const PROPERTIES: [&str; 4] = [
    "ottla.console.schema.registry.basic.auth.user.info",
    "ottla.console.schema.registry.ssl.truststore.location",
    "ottla.console.schema.registry.ssl.truststore.password",
    "ottla.console.schema.registry.ssl.truststore.type",
];

/// The registry in `ottla.console.schema.registry.url`, if it is set.
pub(super) fn external(config: &BrokerConfig) -> Result<Option<HttpTransport>, StartError> {
    let property = |key: &str| {
        let value = match config.value(key)? {
            Value::Secret(secret) => secret.expose().to_owned(),
            other => other.to_text()?,
        };
        Some((key.strip_prefix(PREFIX)?.to_owned(), value))
    };
    let properties: Properties = PROPERTIES.into_iter().filter_map(property).collect();
    let invalid = StartError::admin;
    let Some(urls) = config.text(URL).filter(|it| !it.is_empty()) else {
        return match properties.keys().next() {
            Some(name) => Err(invalid(format!("{PREFIX}{name} needs {URL}."))),
            None => Ok(None),
        };
    };
    if urls.contains('@') {
        return Err(invalid(format!(
            "{URL} is no secret, and must not have credentials. Put them in {}.",
            PROPERTIES[0]
        )));
    }
    let transport = HttpTransport::from_properties(&urls, &properties);
    let unusable = |error| StartError::Admin {
        reason: format!("{URL} cannot be used: {error}"),
        io_error: unreadable_store(&properties),
    };
    transport.map(Some).map_err(unusable)
}

/// The error of the first key store or trust store in `properties` that cannot be opened.
fn unreadable_store(properties: &Properties) -> Option<io::ErrorKind> {
    let mut stores = properties
        .iter()
        .filter(|(key, _)| key.ends_with("store.location"));
    stores.find_map(|(_, path)| Some(File::open(path).err()?.kind()))
}

/// Gives `console` the `external` registry, or else the node's own if it has one.
pub(super) fn attach(
    console: Console,
    external: Option<HttpTransport>,
    shared: &Shared,
) -> Console {
    match external {
        Some(transport) => console.schema_registry(transport),
        None => own::attach(console, shared),
    }
}

#[cfg(not(feature = "schemas"))]
pub(super) mod own {
    use super::{Console, Shared};

    #[cfg(feature = "rest")]
    pub(in crate::admin) const fn client(
        _: &Shared,
        _: &ottla_client::Admin,
        _: Option<&str>,
    ) -> Option<ottla_operations::schemas::RegistryClient> {
        None
    }

    pub(super) const fn attach(console: Console, _: &Shared) -> Console {
        console
    }
}

#[cfg(feature = "schemas")]
pub(super) mod own {
    use ottla_client::Admin;
    use ottla_operations::schemas::{Request, Response, ResponseFuture, Transport};
    use ottla_registry::Registry;

    use super::{Console, Shared};

    /// The node's registry, with the rights of one visitor's connections.
    #[derive(Debug)]
    struct AsVisitor {
        registry: Registry,
        visitor: Admin,
        /// The visitor's description in the log of changes.
        sender: String,
    }

    impl Transport for AsVisitor {
        fn send(&self, request: Request) -> ResponseFuture<'_> {
            Box::pin(async move {
                let (method, body) = (request.method.name(), request.body.as_deref());
                let call = (self.registry).call_as(
                    &self.visitor,
                    &self.sender,
                    method,
                    &request.path,
                    body,
                );
                let (status, body) = call.await;
                Ok(Response::new(status, body.into_bytes()))
            })
        }
    }

    pub(super) fn attach(console: Console, shared: &Shared) -> Console {
        let Some(registry) = shared.schemas.registry.clone() else {
            return console;
        };
        console.schema_registry_per_visitor(move |visitor| AsVisitor {
            registry: registry.clone(),
            visitor: visitor.clone(),
            sender: "a visitor of the console".to_owned(),
        })
    }

    /// The node's registry for a caller of the REST proxy.
    #[cfg(feature = "rest")]
    pub(in crate::admin) fn client(
        shared: &Shared,
        caller: &Admin,
        user: Option<&str>,
    ) -> Option<ottla_operations::schemas::RegistryClient> {
        Some(ottla_operations::schemas::RegistryClient::new(AsVisitor {
            registry: shared.schemas.registry.clone()?,
            visitor: caller.clone(),
            sender: format!("{} through the REST proxy", user.unwrap_or("a client")),
        }))
    }
}
