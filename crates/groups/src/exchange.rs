//! [`Exchange`]: the conversion of a decoded request for a coordinator, and of its replies for the client.
//!
//! Responsible for the differences between versions. Not responsible for access rights, or for the choice of a coordinator.

mod offsets;
mod partitions;
mod streams;

use ottla_protocol::{AnyRequest, AnyResponse, messages::DescribeShareGroupOffsetsResponse};
use ottla_types::Now;

use self::partitions::UnknownPartitions;
use crate::{Call, Coordinator, GroupReply, GroupRequest};

/// Why an [`Exchange`] cannot convert a message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ExchangeError {
    /// The reply is of another API, or all requests have their replies already.
    #[error("the reply does not belong to this exchange")]
    UnexpectedReply,
    /// The API of the request has no such version.
    #[error("the request has no version {0}")]
    UnknownVersion(i16),
}

/// A request of a client, from its decoding to its response.
///
/// ```
/// use ottla_groups::{
///     AnyRequest, AnyResponse, Call, Coordinator, Exchange, GroupConfig, Now, Output, RequestToken, messages::ListGroupsRequest,
/// };
///
/// let mut coordinator = Coordinator::try_new(GroupConfig::default(), 42)?;
/// coordinator.loaded(Now::default());
///
/// let (request, api_version) = (AnyRequest::ListGroups(ListGroupsRequest::default()), 5);
/// let mut exchange = Exchange::new(&request, api_version)?.ok_or("not a group API")?;
/// let call = Call { token: RequestToken(1), api_version, client_id: "admin", client_host: "/127.0.0.1" };
/// exchange.submit(&mut coordinator, Now::default(), call);
///
/// let Some(Output::Reply { reply, .. }) = coordinator.poll_output() else { panic!() };
/// assert!(matches!(exchange.add_reply(reply)?, Some(AnyResponse::ListGroups(_))));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct Exchange {
    api_version: i16,
    requests: Vec<GroupRequest>,
    unknown_partitions: UnknownPartitions,
    /// Whether the client has named no group. A placeholder is then asked for, so that there is a reply.
    is_empty: bool,
    replies: Vec<GroupReply>,
    missing_replies: usize,
}

/// Defines the conversions of the APIs whose types are the same on both sides.
macro_rules! same_types {
    ($($api:ident),*) => {
        fn same_request(request: &AnyRequest<'_>) -> Option<GroupRequest> {
            match request {
                $(AnyRequest::$api(it) => Some(GroupRequest::$api(it.clone().into_owned())),)*
                _ => None,
            }
        }

        fn same_response(request: &GroupRequest, reply: GroupReply) -> Option<AnyResponse<'static>> {
            match (request, reply) {
                $((GroupRequest::$api(_), GroupReply::$api(it)) => Some(AnyResponse::$api(it)),)*
                _ => None,
            }
        }
    };
}

same_types!(
    JoinGroup,
    SyncGroup,
    Heartbeat,
    LeaveGroup,
    OffsetCommit,
    TxnOffsetCommit,
    OffsetDelete,
    ListGroups,
    DescribeGroups,
    DeleteGroups,
    ConsumerGroupHeartbeat,
    ConsumerGroupDescribe,
    ShareGroupHeartbeat,
    ShareGroupDescribe,
    AlterShareGroupOffsets,
    DeleteShareGroupOffsets,
    StreamsGroupHeartbeat,
    StreamsGroupDescribe
);

impl Exchange {
    /// Converts a request of any version of Kafka 4.4. `None` if its API is not one of a group coordinator.
    ///
    /// # Errors
    /// [`ExchangeError::UnknownVersion`] if the API has no such version.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most APIs are not about groups"
    )]
    pub fn new(request: &AnyRequest<'_>, api_version: i16) -> Result<Option<Self>, ExchangeError> {
        let versions = request.api_key().versions();
        if !versions.is_some_and(|versions| versions.contains(&api_version)) {
            return Err(ExchangeError::UnknownVersion(api_version));
        }
        let mut is_empty = false;
        let requests = match request {
            AnyRequest::OffsetFetch(it) => {
                let mut groups = offsets::fetched_groups(it, api_version);
                is_empty = ensure_one(&mut groups);
                let require_stable = it.require_stable;
                let fetch = |group| GroupRequest::OffsetFetch {
                    group,
                    require_stable,
                };
                groups.into_iter().map(fetch).collect()
            }
            AnyRequest::DescribeShareGroupOffsets(it) => {
                let mut groups = it.clone().into_owned().groups;
                is_empty = ensure_one(&mut groups);
                groups
                    .into_iter()
                    .map(GroupRequest::DescribeShareGroupOffsets)
                    .collect()
            }
            other => Vec::from_iter(same_request(other)),
        };
        Ok((!requests.is_empty()).then(|| Self {
            api_version,
            missing_replies: requests.len(),
            requests,
            unknown_partitions: UnknownPartitions::default(),
            is_empty,
            replies: Vec::new(),
        }))
    }

    /// Passes the request to a coordinator that has all of its groups. One or more [replies](crate::Output::Reply) with the token
    /// of `call` follow. A commit for a partition that its topic lacks is refused.
    pub fn submit(&mut self, coordinator: &mut Coordinator, now: Now, call: Call<'_>) {
        for request in &self.requests {
            let topics = &coordinator.topics;
            let mut request = topics.with_names(request).into_owned();
            self.unknown_partitions = UnknownPartitions::take(&mut request, topics);
            coordinator.handle(now, call, &request);
        }
    }

    /// The requests that [`submit`](Self::submit) passes on, for callers with several coordinators or with access rights. OffsetFetch
    /// and DescribeShareGroupOffsets have one for each group, and the other APIs one.
    ///
    /// **A topic that the client has named by its id has an empty name here**, and the coordinator looks it up later. So check
    /// the rights for the topic with that `topic_id`. If you pass these requests on yourself, check that their partitions exist.
    #[must_use]
    pub fn requests(&self) -> &[GroupRequest] {
        &self.requests
    }

    /// Takes the reply to one of the requests, in any order. Returns the response once it has them all.
    ///
    /// # Errors
    /// [`ExchangeError`]; the client gets no response, so close its connection.
    pub fn add_reply(
        &mut self,
        mut reply: GroupReply,
    ) -> Result<Option<AnyResponse<'static>>, ExchangeError> {
        let missing = self.missing_replies.checked_sub(1);
        self.missing_replies = missing.ok_or(ExchangeError::UnexpectedReply)?;
        self.unknown_partitions.refuse(&mut reply);
        let response = match (&self.requests[0], reply) {
            (GroupRequest::OffsetFetch { .. }, reply @ GroupReply::OffsetFetch(_))
            | (
                GroupRequest::DescribeShareGroupOffsets(_),
                reply @ GroupReply::DescribeShareGroupOffsets(_),
            ) => {
                self.replies.extend((!self.is_empty).then_some(reply));
                return Ok((self.missing_replies == 0).then(|| self.join_replies()));
            }
            (GroupRequest::StreamsGroupHeartbeat(_), GroupReply::StreamsGroupHeartbeat(mut it)) => {
                streams::add_settings(&mut it);
                AnyResponse::StreamsGroupHeartbeat(it)
            }
            (request, reply) => {
                same_response(request, reply).ok_or(ExchangeError::UnexpectedReply)?
            }
        };
        Ok(Some(response))
    }

    /// The response of an API that has a reply for each group.
    fn join_replies(&mut self) -> AnyResponse<'static> {
        let (mut fetched, mut described) =
            (Vec::new(), DescribeShareGroupOffsetsResponse::default());
        for reply in self.replies.drain(..) {
            if let GroupReply::OffsetFetch(group) = reply {
                fetched.push(group);
            } else if let GroupReply::DescribeShareGroupOffsets(group) = reply {
                described.groups.push(group);
            }
        }
        if let GroupRequest::OffsetFetch { group, .. } = &self.requests[0] {
            return AnyResponse::OffsetFetch(offsets::fetch_response(
                group,
                fetched,
                self.api_version,
            ));
        }
        AnyResponse::DescribeShareGroupOffsets(described)
    }
}

/// Adds a placeholder to an empty list, and returns whether it has.
fn ensure_one<T: Default>(groups: &mut Vec<T>) -> bool {
    let is_empty = groups.is_empty();
    groups.extend(is_empty.then(T::default));
    is_empty
}
