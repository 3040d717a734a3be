//! The steps that are the same in creating a producer and each kind of consumer.

use ottla_client::Connector;
use ottla_config::Properties;

use super::{Unusable, client_config};
use crate::{io::Sink, java::exception::Exception};

/// The messages with which Apache Kafka's clients wrap an error in their constructors.
pub(super) const CREATE_PRODUCER: &str = "Failed to construct kafka producer";
pub(super) const CREATE_CONSUMER: &str = "Failed to construct kafka consumer";
pub(super) const CREATE_SHARE_CONSUMER: &str = "Failed to construct Kafka share consumer";

/// The connector for `bootstrap.servers`. `wrapper` is the message for unusable addresses.
pub(super) fn connector(
    properties: &Properties,
    role: String,
    client_id: &str,
    wrapper: &str,
    err: &Sink,
) -> Result<Connector, Exception> {
    let bootstrap = properties.get("bootstrap.servers").ok_or_else(|| {
        Exception::config(
            "Missing required configuration \"bootstrap.servers\" which has no default value.",
        )
    })?;
    client_config(properties, bootstrap, role, client_id, err).map_err(|unusable| match unusable {
        Unusable::Addresses(cause) => wrap(wrapper, cause, err),
        other => other.into(),
    })
}

/// The message `wrapper` in place of `cause`, unless errors are in plain words.
pub(super) fn wrap(wrapper: &str, cause: Exception, err: &Sink) -> Exception {
    if err.is_plain() {
        cause
    } else {
        Exception::kafka(wrapper)
    }
}
