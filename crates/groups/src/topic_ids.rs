//! Topics that a request names only by their ids. Offsets are stored by topic name.

use std::borrow::Cow;

use ottla_protocol::messages::offset_fetch_response::OffsetFetchResponseTopics;
use ottla_types::{ErrorCode, TopicId};

use crate::{request::GroupRequest, topics::Topics};

/// First version of OffsetCommit and OffsetFetch that has topic ids instead of names.
pub(crate) const FIRST_WITH_TOPIC_IDS: i16 = 10;

impl Topics {
    /// The request with the names of its known topics filled in.
    pub(crate) fn with_names<'a>(&self, request: &'a GroupRequest) -> Cow<'a, GroupRequest> {
        if !lacks_name(request) {
            return Cow::Borrowed(request);
        }
        let fill = |name: &mut Cow<'static, str>, id| {
            if let Some(known) = self.name_of(id).filter(|_| name.is_empty()) {
                *name = known.to_string().into();
            }
        };
        let mut named = request.clone();
        if let GroupRequest::OffsetCommit(request) = &mut named {
            for topic in &mut request.topics {
                fill(&mut topic.name, topic.topic_id);
            }
        } else if let GroupRequest::TxnOffsetCommit(request) = &mut named {
            for topic in &mut request.topics {
                fill(&mut topic.name, topic.topic_id);
            }
        } else if let GroupRequest::OffsetFetch { group, .. } = &mut named {
            for topic in group.topics.iter_mut().flatten() {
                fill(&mut topic.name, topic.topic_id);
            }
        }
        Cow::Owned(named)
    }

    /// Sets the ids of the known topics in the answer to a fetch of all offsets.
    pub(crate) fn add_ids(&self, topics: &mut [OffsetFetchResponseTopics<'static>]) {
        for topic in topics {
            topic.topic_id = self.get(&topic.name).map_or(TopicId::ZERO, |it| it.id());
        }
    }
}

fn lacks_name(request: &GroupRequest) -> bool {
    if let GroupRequest::OffsetCommit(request) = request {
        request.topics.iter().any(|it| it.name.is_empty())
    } else if let GroupRequest::TxnOffsetCommit(request) = request {
        request.topics.iter().any(|it| it.name.is_empty())
    } else if let GroupRequest::OffsetFetch { group, .. } = request {
        group.topics.iter().flatten().any(|it| it.name.is_empty())
    } else {
        false
    }
}

/// The error for a topic that still has no name.
pub(crate) fn unknown_topic(id: TopicId) -> ErrorCode {
    match id.is_zero() {
        true => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        false => ErrorCode::UNKNOWN_TOPIC_ID,
    }
}
