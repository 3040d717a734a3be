//! Errors in the settings of listeners.

use thiserror::Error;

/// Why the listeners are refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ListenerError {
    /// Not `NAME://host:port`.
    #[error(
        "Error creating broker listeners from '[{all}]': Unable to parse {entry} to a broker endpoint"
    )]
    NotAnEndpoint {
        /// All entries.
        all: String,
        /// The entry.
        entry: String,
    },
    /// The protocol map does not name the listener.
    #[error(
        "Error creating broker listeners from '[{all}]': No security protocol defined for listener {listener}"
    )]
    NoProtocol {
        /// All entries.
        all: String,
        /// Name of the listener.
        listener: String,
    },
    /// Two listeners have one name.
    #[error(
        "Error creating broker listeners from '[{all}]': Each listener must have a different name, listeners: [{all}]"
    )]
    SameName {
        /// All entries.
        all: String,
    },
    /// Two listeners have one port.
    #[error(
        "Error creating broker listeners from '[{all}]': Each listener must have a different port, listeners: [{all}]"
    )]
    SamePort {
        /// All entries.
        all: String,
    },
    /// Both keys that choose the listener between brokers are set.
    #[error(
        "Only one of inter.broker.listener.name and security.inter.broker.protocol should be set."
    )]
    TwoInterBroker,
    /// The listener that brokers use among themselves has no protocol.
    #[error(
        "Listener with name {name} defined in inter.broker.listener.name not found in listener.security.protocol.map."
    )]
    NoInterBrokerProtocol {
        /// Its name.
        name: String,
    },
    /// The listener that brokers use towards controllers has no protocol.
    #[error(
        "Controller listener with name {name} defined in controller.listener.names not found in listener.security.protocol.map  (an explicit security mapping for each controller listener is required if listener.security.protocol.map is non-empty, or if there are security protocols other than PLAINTEXT in use)"
    )]
    NoControllerProtocol {
        /// Its name.
        name: String,
    },
    /// A listener without name.
    #[error("The provided listener name is null or empty string")]
    NoName,
    /// An early listener that does not exist.
    #[error(
        "early.start.listeners contains listener {name}, but this is not contained in listeners or controller.listener.names"
    )]
    UnknownEarly {
        /// Its name.
        name: String,
    },
    /// A protocol in the map does not exist.
    #[error("Invalid security protocol `{protocol}` defined in listener.security.protocol.map")]
    UnknownProtocol {
        /// Its name.
        protocol: String,
    },
    /// Dynamic configuration changes a listener of the static configuration.
    #[error(
        "Listener {name} has another address or protocol in the static configuration, which alone can change them"
    )]
    Fixed {
        /// Its name.
        name: String,
    },
    /// Dynamic configuration changes the protocol of a running listener.
    #[error("Security protocol cannot be updated for existing listener {name}")]
    OtherProtocol {
        /// Its name.
        name: String,
    },
    /// Dynamic configuration changes the address of a running listener.
    #[error(
        "The address cannot be updated for existing listener {name}. Remove the listener, and add it again"
    )]
    OtherAddress {
        /// Its name.
        name: String,
    },
    /// Dynamic configuration removes a listener that the static configuration advertises.
    #[error(
        "Listener {name} is advertised by the static configuration, so the dynamic listeners must include it"
    )]
    AdvertisedRemoved {
        /// Its name.
        name: String,
    },
    /// A dynamic SASL setting refers to a config provider.
    #[error(
        "The dynamic setting {key} refers to a config provider, which Ottla resolves only in the static configuration"
    )]
    Reference {
        /// The key.
        key: String,
    },
    /// A dynamic JAAS entry names a file with a token.
    #[error(
        "The dynamic setting {key} names a token file, which only the static configuration may do"
    )]
    TokenFile {
        /// The key.
        key: String,
    },
}
