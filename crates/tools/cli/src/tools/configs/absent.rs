//! Explains why a node cannot be asked for its own settings or log levels.

use ottla_client::{Admin, ClientError, ConfigResource};

use crate::{io::Sink, java::exception::Exception};

enum Absence {
    Fenced,
    Unlisted,
    NotAController,
}

impl Absence {
    /// `None` if the resource belongs to no single node, or its node is listed as running.
    async fn of(admin: &Admin, kind: i8, name: &str) -> Result<Option<Self>, Exception> {
        let (ConfigResource::BROKER | ConfigResource::BROKER_LOGGER, Ok(id)) =
            (kind, name.parse::<i32>())
        else {
            return Ok(None);
        };
        let is_direct = admin.cluster().is_for_controllers();
        let described = match admin.describe_cluster(!is_direct).await {
            // Brokers before Kafka 4.0 do not list fenced brokers.
            Err(ClientError::UnsupportedApi(_) | ClientError::Encode(_)) => {
                admin.describe_cluster(false).await
            }
            described => described,
        };
        let nodes = described.map_err(Exception::of_call)?.nodes;
        Ok(match nodes.iter().find(|it| it.id == id) {
            Some(node) => node.is_fenced.then_some(Self::Fenced),
            None if is_direct => Some(Self::NotAController),
            None => Some(Self::Unlisted),
        })
    }

    fn text(&self, id: &str) -> String {
        let state = match self {
            Self::Fenced => "is stopped or fenced",
            Self::Unlisted => "is not among the running brokers",
            Self::NotAController => {
                return format!(
                    "Node {id} is not a controller. To ask a broker, use --bootstrap-server."
                );
            }
        };
        format!(
            "Broker {id} {state}, and only it can answer this request. The settings of a stopped broker can be changed \
             with --bootstrap-controller."
        )
    }
}

/// Fails if the node may exist, but cannot be asked. With `--all`, the request waits for a broker instead.
pub(super) async fn check_describable(
    admin: &Admin,
    kind: i8,
    name: &str,
    all: bool,
    err: &Sink,
) -> Result<(), Exception> {
    if all && !admin.cluster().is_for_controllers() {
        return announce_wait(admin, kind, name, err).await;
    }
    match Absence::of(admin, kind, name).await? {
        None | Some(Absence::Unlisted) => Ok(()),
        Some(absence) => Err(Exception::illegal_argument(absence.text(name))),
    }
}

/// Prints the reason if a request has to wait for its node. It is sent nevertheless, since the node may be restarting.
pub(super) async fn announce_wait(
    admin: &Admin,
    kind: i8,
    name: &str,
    err: &Sink,
) -> Result<(), Exception> {
    // The active controller stores the settings of any broker.
    let needs_node = kind != ConfigResource::BROKER || !admin.cluster().is_for_controllers();
    if needs_node && let Some(absence) = Absence::of(admin, kind, name).await? {
        err.line(format_args!(
            "Waiting for node {name}. {}",
            absence.text(name)
        ));
    }
    Ok(())
}
