//! The question for the records of a share group that wait for a retry or for their key.

use std::sync::Arc;

use ottla_protocol::{broker::share_waits, messages::ListOffsetsRequest};
use ottla_types::ErrorCode;

use crate::{
    admission::{Operation, Resource},
    request::Call,
};

/// The share group that the request asks about, if it has a retry backoff or key order.
pub(super) fn asked_group(
    call: &Call<'_>,
    request: &ListOffsetsRequest<'_>,
) -> Result<Option<Arc<str>>, ErrorCode> {
    let Some(group) = share_waits::asked_group(&request.unknown_tags) else {
        return Ok(None);
    };
    if !call
        .access()
        .allows(Operation::Describe, Resource::Group(group))
    {
        return Err(ErrorCode::GROUP_AUTHORIZATION_FAILED);
    }
    let settings = call.node.share_partitions().share_settings(group);
    Ok(settings.queue.is_on().then(|| group.into()))
}
