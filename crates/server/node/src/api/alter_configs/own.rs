//! Checks of a change of broker configuration by the node that receives it from the client. The controller checks each
//! value alone, since it does not know the static settings of other nodes.

use ottla_config::{AlterOp, Alteration, ConfigMap, Scope, apply_alterations, is_same_dir};
use ottla_metadata::{
    Refusal,
    commands::ConfigOperation,
    state::{ConfigKind, ConfigResource},
};
use ottla_protocol::messages::{alter_configs_request, incremental_alter_configs_request};
use ottla_types::ErrorCode;

use crate::{context::stored_config, request::Call};

pub(super) fn check_incremental(
    call: &Call<'_>,
    resource: &ConfigResource,
    configs: &[incremental_alter_configs_request::AlterableConfig<'_>],
) -> Result<(), Refusal> {
    let named: Vec<&str> = configs.iter().map(|config| &*config.name).collect();
    check(call, resource, &named, |current| {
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
    call: &Call<'_>,
    resource: &ConfigResource,
    configs: &[alter_configs_request::AlterableConfig<'_>],
) -> Result<(), Refusal> {
    let named: Vec<&str> = configs.iter().map(|config| &*config.name).collect();
    check(call, resource, &named, |_| {
        let entries = configs
            .iter()
            .filter_map(|it| Some((it.name.to_string(), it.value.as_deref()?.to_owned())));
        Some(entries.collect())
    })
}

/// `change` returns the new dynamic configuration for the current one, or `None` for an operation that does not fit its
/// key, which the controller refuses.
fn check(
    call: &Call<'_>,
    resource: &ConfigResource,
    named: &[&str],
    change: impl FnOnce(&ConfigMap) -> Option<ConfigMap>,
) -> Result<(), Refusal> {
    if resource.kind != ConfigKind::BROKER {
        return Ok(());
    }
    let (node, image) = (call.node, call.node.image());
    let current = stored_config(&image, resource.kind, &resource.name);
    let Some(next) = change(current) else {
        return Ok(());
    };
    if call.is_controller_listener() && !call.is_forwarded() {
        check_no_new_cordon(current, &next)?;
        let inherited =
            (!resource.name.is_empty()).then(|| stored_config(&image, resource.kind, ""));
        check_local_retention(inherited, current, &next)?;
    }
    // A forwarded request was checked by the broker that received it.
    let is_first_broker = node.config().identity.roles.broker && !call.is_forwarded();
    if resource.name.parse() == Ok(node.node_id().0) {
        node.check_own_config(current, &next, named)
    } else if resource.name.is_empty() && is_first_broker {
        node.check_default_config(current, &next)
    } else {
        Ok(())
    }
}

/// A change must not leave the local retention above the total one. A controller knows both only if they are dynamic.
fn check_local_retention(
    inherited: Option<&ConfigMap>,
    current: &ConfigMap,
    next: &ConfigMap,
) -> Result<(), Refusal> {
    for keys @ [local_key, total_key] in [
        ["log.local.retention.ms", "log.retention.ms"],
        ["log.local.retention.bytes", "log.retention.bytes"],
    ] {
        let limits = |own: &ConfigMap| {
            keys.map(|key| {
                own.get(key)
                    .or_else(|| inherited?.get(key))?
                    .trim()
                    .parse::<i64>()
                    .ok()
            })
        };
        if let [Some(local), Some(total @ 0..)] = limits(next)
            && (local == -1 || local > total)
            && limits(next) != limits(current)
        {
            let message =
                format!("{local_key}={local} must not keep more than {total_key}={total}.");
            return Err(Refusal::new(ErrorCode::INVALID_REQUEST, message));
        }
    }
    Ok(())
}

/// A controller does not know the paths of a broker, so a request that no broker has checked can only remove cordons.
fn check_no_new_cordon(current: &ConfigMap, next: &ConfigMap) -> Result<(), Refusal> {
    if cordons(next).all(|new| cordons(current).any(|old| is_same_dir(old, new))) {
        return Ok(());
    }
    let message = "When updating cordoned.log.dirs via controllers,  the new value must be a subset of the \
                   current configuration value. To cordon a directory, send the request to its broker.";
    Err(Refusal::new(ErrorCode::INVALID_CONFIG, message))
}

fn cordons(config: &ConfigMap) -> impl Iterator<Item = &str> {
    let list = config.get("cordoned.log.dirs").map_or("", String::as_str);
    list.split(',').map(str::trim).filter(|it| !it.is_empty())
}
