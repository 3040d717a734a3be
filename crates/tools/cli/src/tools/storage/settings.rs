//! The configuration of the node, from the same sources as the server takes it: the file, the `KAFKA_*` variables
//! and `--override`.

use ottla_config::{
    BrokerConfig, ConfigError, MULTI_NODE_ADVICE, Sources, default_log_dir, parse_override,
};
use ottla_storage::broker::directory::Expected;

use crate::{
    args::argparse::Matches,
    java::exception::Exception,
    properties::{load, variables},
    shared::tool_error::ToolError,
};

/// The configuration that the server would have.
pub(super) struct Settings {
    pub(super) config: BrokerConfig,
    /// The cluster id in the environment, such as `CLUSTER_ID`.
    cluster_id: Option<String>,
}

impl Settings {
    /// Accepts every configuration that the server accepts.
    pub(super) fn of_server(matches: &Matches) -> Result<Self, ToolError> {
        Self::load(sources(matches)?)
    }

    /// Refuses a configuration from before KRaft, as Apache Kafka's tool does.
    pub(super) fn of_kraft_node(matches: &Matches) -> Result<Self, ToolError> {
        let sources = sources(matches)?;
        if sources.sets("process.roles") {
            return Self::load(sources);
        }
        let mut message =
            "Missing required configuration \"process.roles\" which has no default value."
                .to_owned();
        if sources.sets("zookeeper.connect") {
            message = format!(
                "{message} ZooKeeper is not used. A single node needs no formatting: run `ottla server-start` with \
                 this file. {MULTI_NODE_ADVICE}"
            );
        }
        Err(Exception::config(message).into())
    }

    fn load(sources: Sources) -> Result<Self, ToolError> {
        match sources.load_with(&ottla_login::System::from_environment()) {
            Ok(loaded) => Ok(Self {
                config: loaded.config,
                cluster_id: loaded.cluster_id,
            }),
            Err(error @ ConfigError::Requirement(_)) => {
                Err(Exception::illegal_argument(error.to_string()).into())
            }
            Err(error) => Err(Exception::from(error).into()),
        }
    }

    /// The identity that the server would require of its directories.
    pub(super) fn expected(&self) -> Expected {
        Expected {
            cluster_id: self.cluster_id.clone(),
            node_id: Some(self.config.identity.node_id),
        }
    }
}

fn sources(matches: &Matches) -> Result<Sources, ToolError> {
    let overrides = matches
        .values("--override")
        .iter()
        .map(|text| parse_override(text));
    let environment = variables();
    Ok(Sources {
        file: matches.value("--config").map(load).transpose()?,
        overrides: overrides
            .collect::<Result<_, _>>()
            .map_err(Exception::from)?,
        default_log_dir: default_log_dir(&environment),
        environment,
    })
}
