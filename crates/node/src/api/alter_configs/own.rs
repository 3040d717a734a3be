//! Passes a change of this node's own configuration to its [`ConfigCheck`](crate::ConfigCheck).

use ottla_config::{AlterOp, Alteration, Scope, apply_alterations};
use ottla_metadata::{ConfigOperation, ConfigResource, Refusal};
use ottla_protocol::messages::{alter_configs_request, incremental_alter_configs_request};

use crate::node::Node;

pub(super) fn check_incremental(
    node: &Node,
    resource: &ConfigResource,
    configs: &[incremental_alter_configs_request::AlterableConfig<'_>],
) -> Result<(), Refusal> {
    let named: Vec<&str> = configs.iter().map(|config| &*config.name).collect();
    node.check_own_config(resource, &named, |current| {
        let alterations = configs.iter().map(|config| Alteration {
            key: config.name.to_string(),
            op: match ConfigOperation::from_number(config.config_operation) {
                Some(ConfigOperation::Delete) => AlterOp::Delete,
                Some(ConfigOperation::Append) => AlterOp::Append,
                Some(ConfigOperation::Subtract) => AlterOp::Subtract,
                _ => AlterOp::Set,
            },
            value: config.value.as_deref().map(str::to_owned),
        });
        apply_alterations(Scope::Broker, current, &alterations.collect::<Vec<_>>()).ok()
    })
}

pub(super) fn check_legacy(
    node: &Node,
    resource: &ConfigResource,
    configs: &[alter_configs_request::AlterableConfig<'_>],
) -> Result<(), Refusal> {
    let named: Vec<&str> = configs.iter().map(|config| &*config.name).collect();
    node.check_own_config(resource, &named, |_| {
        let entries = configs
            .iter()
            .filter_map(|it| Some((it.name.to_string(), it.value.as_deref()?.to_owned())));
        Some(entries.collect())
    })
}
