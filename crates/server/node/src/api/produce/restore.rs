//! The Produce requests of `ottla restore`.
//!
//! Such a request has the client id `__ottla_restore`, `acks=all`, and any number of batches for each partition. In place of a
//! transactional id it has the log end that the sender expects, in decimal. It needs ALTER on the cluster, and WRITE on the
//! topic.

use std::{sync::Arc, time::Duration};

use ottla_config::Writer;
use ottla_protocol::messages::{
    ProduceRequest,
    produce_request::{PartitionProduceData, TopicProduceData},
    produce_response::{PartitionProduceResponse, TopicProduceResponse},
};
use ottla_types::{ErrorCode, Offset, RequestToken, Saturate};

use super::{
    Added, CheckedRequest, FIRST_WITH_TOPIC_IDS, ProduceRequests, ProduceState, RequestOrigin,
    bytes_of,
    state::{ResponsePosition, refused},
};
use crate::{
    admission::{Operation, Resource, TopicKey},
    clients::Transfer,
    partitions::{Acks, Output, Partition, ProduceRefusal, RestoredBatches},
    topics::is_internal_topic,
};

/// Valid batches to append, and the position of their result in the responses.
pub(super) struct PendingRestore {
    request: usize,
    position: ResponsePosition,
    partition: Arc<Partition>,
    batches: RestoredBatches,
    token: RequestToken,
}

impl<'a> ProduceRequests<'a> {
    /// Validates the batches of a restore's request, and adds it.
    pub(super) fn add_restore(
        &mut self,
        origin: RequestOrigin<'_>,
        request: ProduceRequest<'a>,
    ) -> Added {
        let acks = Acks::from_wire(request.acks);
        let expected_end = request.transactional_id.as_deref();
        let expected_end = expected_end.and_then(|it| it.parse().ok()).map(Offset);
        let access = self.access(origin);
        let terms = match expected_end {
            _ if !access.allows(Operation::Alter, Resource::Cluster) => {
                Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
            }
            _ if acks != Some(Acks::All) => Err(ErrorCode::INVALID_REQUIRED_ACKS),
            Some(end) if end.0 >= 0 => Ok(end),
            _ => Err(ErrorCode::INVALID_REQUEST),
        };
        let mut responses = Vec::with_capacity(request.topic_data.len());
        for topic in request.topic_data {
            let mut partition_responses = Vec::with_capacity(topic.partition_data.len());
            for data in &topic.partition_data {
                let checked = self.check_restore(origin, terms, &topic, data);
                let outcome = checked.map(|(partition, batches)| {
                    self.restores.push(PendingRestore {
                        request: self.requests.len(),
                        position: ResponsePosition {
                            topic: responses.len(),
                            partition: partition_responses.len(),
                        },
                        partition,
                        batches,
                        token: origin.token,
                    });
                });
                partition_responses.push(PartitionProduceResponse {
                    index: data.index,
                    ..outcome.err().unwrap_or_default()
                });
            }
            responses.push(TopicProduceResponse {
                name: topic.name,
                topic_id: topic.topic_id,
                partition_responses,
                ..TopicProduceResponse::default()
            });
        }
        self.requests.push(CheckedRequest {
            token: origin.token,
            context: origin.context,
            acks,
            deadline: self.now.mono + Duration::from_millis(request.timeout_ms.saturate()),
            state: ProduceState::new(responses),
            held: None,
        });
        match acks {
            Some(Acks::None) => Added::MayClose,
            _ => Added::Plain,
        }
    }

    #[expect(clippy::result_large_err, reason = "it becomes the response")]
    fn check_restore(
        &self,
        origin: RequestOrigin<'_>,
        expected_end: Result<Offset, ErrorCode>,
        topic: &TopicProduceData<'_>,
        data: &PartitionProduceData<'_>,
    ) -> Result<(Arc<Partition>, RestoredBatches), PartitionProduceResponse<'static>> {
        let bare = |code| refused(ProduceRefusal::bare(code), None);
        let expected_end = expected_end.map_err(bare)?;
        let key = if origin.context.version >= FIRST_WITH_TOPIC_IDS {
            TopicKey::Id(topic.topic_id)
        } else {
            TopicKey::Name(&topic.name)
        };
        let admitted = self.access(origin).topic(key).map_err(bare)?;
        let found = self.node.partitions().leader(admitted, data.index);
        let partition =
            found.map_err(|error| refused(ProduceRefusal::bare(error.error_code), error.leader))?;
        if is_internal_topic(partition.topic()) {
            return Err(bare(ErrorCode::INVALID_TOPIC_EXCEPTION));
        }
        let batches = RestoredBatches::check(bytes_of(data), expected_end)?;
        Ok((partition, batches))
    }

    /// Appends the batches that [`Self::add_restore`] has accepted.
    pub(super) fn append_restores(&mut self, out: &mut Vec<Output>) {
        for pending in self.restores.drain(..) {
            let partition = &pending.partition;
            let (origin, bytes) = ((Writer::Restore, None), pending.batches.size());
            let outcome =
                partition.append_at_offsets(self.now, origin, pending.batches, pending.token, out);
            if let Some(request) = self.requests.get_mut(pending.request) {
                if outcome.is_ok() {
                    let transfer = Transfer::written(request.context.version, bytes);
                    (self.node).note_traffic(self.now, self.connection, partition, transfer);
                }
                request.state.appended(pending.position, partition, outcome);
            }
        }
    }
}
