//! The principals that other nodes see when this node connects to them.

use ottla_console::{NodeIdentity, Peers};
use ottla_security::Principal;
use tracing::warn;

use super::Shared;

pub(super) fn of_node(shared: &Shared) -> NodeIdentity {
    let (config, sasl) = (&shared.config, &shared.parts.sasl);
    let listeners = &config.listeners;
    let mut identity = NodeIdentity::new(config.identity.node_id.0, config.authorizer());
    for (peers, listener, login) in [
        (
            Peers::Brokers,
            Some(&listeners.inter_broker),
            &sasl.to_brokers,
        ),
        (
            Peers::Controllers,
            listeners.controller_names.first(),
            &sasl.to_controllers,
        ),
    ] {
        identity = match login {
            Some(login) => identity.login(peers, &login.client()),
            None => identity.principal(peers, listener.and_then(|it| without_login(shared, it))),
        };
    }
    identity
}

/// The principal on a listener without SASL, if it is known. The other nodes are assumed to have this node's settings
/// for the listener.
fn without_login(shared: &Shared, listener: &str) -> Option<Principal> {
    let (config, tls) = (&shared.config, &shared.parts.tls);
    let Some(context) = tls.client(listener) else {
        return Some(Principal::anonymous());
    };
    let properties = config.tls_properties(listener);
    let client_auth = properties.get("ssl.client.auth");
    if client_auth.is_none_or(|it| it.trim().eq_ignore_ascii_case("none")) {
        // A node that does not serve the listener has no reason to have the setting.
        let mut served = config.listeners.listeners.iter();
        return served
            .any(|it| it.listener == listener)
            .then(Principal::anonymous);
    }
    let subject = context.current().own_certificates().next()?.subject();
    tls.principal(listener, &subject).unwrap_or_else(|reason| {
        warn!(
            "The console does not know this node's principal on the listener {listener}: {reason}"
        );
        None
    })
}
