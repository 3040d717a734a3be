//! AlterPartition (key 56), versions 2-3: proposals of partition leaders for their in-sync sets. The
//! controller decides.
//!
//! KIPs: 497, 903.

use ottla_metadata::Refusal;
use ottla_protocol::messages::AlterPartitionRequest;
use ottla_quorum::{MetadataCommand, MetadataReply, alter_partition};
use ottla_types::ErrorCode;

use crate::{
    admission::Admitted,
    request::{Call, Reply},
};

/// Timeout for the controller's reply.
const TIMEOUT_MS: i32 = 30_000;

pub(crate) fn handle(call: &mut Call<'_>, request: Admitted<AlterPartitionRequest<'_>>) -> Reply {
    if request.topics.is_empty() {
        return call.respond(alter_partition::response(Ok(Vec::new())));
    }
    let command = alter_partition::command(&request, call.version());
    let command = MetadataCommand::AlterPartitions(command);
    call.ask_controller(request.with(command), TIMEOUT_MS, respond)
}

pub(crate) fn refuse(call: &Call<'_>, _: &AlterPartitionRequest<'_>) -> Reply {
    let refusal = Refusal::bare(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    call.respond(alter_partition::response(Err(refusal)))
}

/// Answers with the controller's reply.
fn respond(call: &Call<'_>, reply: MetadataReply) -> Reply {
    match reply {
        MetadataReply::AlteredPartitions(outcome) => {
            call.respond(alter_partition::response(outcome))
        }
        _ => Reply::Close,
    }
}
