//! Tells the connections of brokers and of Ottla's services from those of applications.

use ottla_types::extensions::client_ids;

/// The kind of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Application,
    /// Another broker, or a service with the rights of one.
    Service,
    /// The schema registry or delayed delivery, with the rights of a broker. Their traffic is a use of their topics.
    Writer,
    /// The console or the exporter. They have the rights of their visitor, who may lack those of a broker.
    Viewer {
        is_internal: bool,
    },
}

impl Role {
    /// Anybody can send any client id, so only a client that `is_broker` by its rights counts as internal.
    pub(crate) fn of(client_id: &str, is_broker: impl FnOnce() -> bool) -> Self {
        if matches!(client_id, client_ids::CONSOLE | client_ids::EXPORTER) {
            Self::Viewer {
                is_internal: is_broker(),
            }
        } else if !names_service(client_id) || !is_broker() {
            Self::Application
        } else if matches!(client_id, client_ids::REGISTRY | client_ids::DELIVERY) {
            Self::Writer
        } else {
            Self::Service
        }
    }

    pub(super) const fn is_internal(self) -> bool {
        matches!(
            self,
            Self::Service | Self::Writer | Self::Viewer { is_internal: true }
        )
    }

    /// Whether the client's traffic is a use of its topics. Any application can have a viewer's client id, so only a
    /// viewer's lookups are exempt.
    pub(super) const fn uses_topics(self, is_lookup: bool) -> bool {
        match self {
            Self::Application | Self::Writer => true,
            Self::Service => false,
            Self::Viewer { .. } => !is_lookup,
        }
    }
}

fn names_service(client_id: &str) -> bool {
    use client_ids::{BACKUP, BALANCER, DELIVERY, LINK_TARGET, REGISTRY};
    let of_broker = client_id.strip_prefix("broker-");
    match of_broker.and_then(|it| it.split_once('-')) {
        Some((id, name)) if id.parse::<i32>().is_ok() => {
            name.starts_with("fetcher-")
                || matches!(
                    name,
                    "messenger" | "remote-log-manager" | "txn-marker-sender"
                )
        }
        _ => matches!(
            client_id,
            BACKUP | BALANCER | DELIVERY | LINK_TARGET | REGISTRY
        ),
    }
}
