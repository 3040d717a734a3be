//! Records what clients do, for the list of clients and for the last use of topics.

use ottla_types::Now;

use super::call::RequestContext;
use crate::{
    admission::{Caller, Operation, Resource},
    clients::{Role, Transfer},
    node::Node,
    partitions::Partition,
};

impl Node {
    /// Counts a request that has been admitted.
    pub(crate) fn note_request(
        &self,
        caller: Caller<'_>,
        client_id: &str,
        context: &RequestContext,
    ) {
        if let Some(client) = caller.client
            && !client.note_request(context.received_at)
        {
            let access = self.access(caller, context.api.key, &context.api.rights);
            let access = access.with_header(context.header(client_id)).probing();
            let is_broker = || access.allows(Operation::ClusterAction, Resource::Cluster);
            client.set_role(client_id, Role::of(client_id, is_broker));
        }
    }

    /// Counts the records that a client has written to a partition or fetched from it. A fetch without records is a use too.
    pub(crate) fn note_traffic(
        &self,
        now: Now,
        caller: Caller<'_>,
        partition: &Partition,
        transfer: Transfer,
    ) {
        let topic = partition.topic_id();
        let note = |client| (self.clients()).note_traffic(now.mono, client, topic, transfer);
        if caller.client.is_none_or(note) {
            partition.note_use(transfer.direction(), now.wall);
        }
    }
}
