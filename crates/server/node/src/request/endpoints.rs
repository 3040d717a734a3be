//! The addresses of brokers as responses give them to clients.

use ottla_metadata::{Image, state::Broker};
use ottla_types::BrokerId;

use super::call::Call;

/// The `NodeEndpoints` of a response, with the `NodeEndpoint` of its module: the brokers of `$ids`.
macro_rules! node_endpoints {
    ($call:expr, $ids:expr) => {{
        let endpoints = $call.endpoints_of($ids).into_iter();
        let endpoints = endpoints.map(|(node_id, host, port, rack)| NodeEndpoint {
            node_id,
            host: host.into(),
            port,
            rack: rack.map(Into::into),
            ..NodeEndpoint::default()
        });
        endpoints.collect()
    }};
}
pub(crate) use node_endpoints;

/// Id, host, port and rack of a broker.
pub(crate) type NodeEndpointFacts = (i32, String, i32, Option<String>);

impl Call<'_> {
    /// Endpoints of these brokers for clients of this listener. Unknown brokers are left out.
    pub(crate) fn endpoints_of(&self, ids: &[i32]) -> Vec<NodeEndpointFacts> {
        let image = self.node.image();
        let mut ids = ids.to_vec();
        ids.sort_unstable();
        ids.dedup();
        ids.iter()
            .filter_map(|id| image.cluster().broker(BrokerId(*id)))
            .filter_map(|broker: &Broker| {
                let (host, port) = self.advertised(&image, broker)?;
                Some((broker.id.0, host, port, broker.rack.clone()))
            })
            .collect()
    }

    /// Advertised host and port of `broker` for clients of this listener.
    ///
    /// If the listener is bound to all addresses, `advertised.listeners` is not set, and the cluster has no
    /// other broker, this is the local address of the connection.
    pub(crate) fn advertised(&self, image: &Image, broker: &Broker) -> Option<(String, i32)> {
        let endpoint = broker.listener(self.listener())?;
        let alone = broker.id == self.node.node_id() && is_only_broker(image, broker.id);
        if alone
            && self
                .node
                .context()
                .advertises_local_address(self.listener())
        {
            return Some((self.connection.local.ip().to_string(), endpoint.port.into()));
        }
        Some((endpoint.host.clone(), endpoint.port.into()))
    }
}

fn is_only_broker(image: &Image, id: BrokerId) -> bool {
    image.cluster().brokers().all(|broker| broker.id == id)
}
