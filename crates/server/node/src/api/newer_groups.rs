//! Authorization checks that the APIs of consumer, share and streams groups share: for members and for descriptions.

use std::borrow::Cow;

use ottla_config::Value;
use ottla_types::ErrorCode;

use crate::{
    admission::{Admitted, TopicKey},
    request::Call,
};

/// A group protocol that can be switched off.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Protocol {
    Consumer,
    Share,
    Streams,
}

impl Protocol {
    /// Checks the protocol's feature level, and `group.coordinator.rebalance.protocols`. As in Apache Kafka, that
    /// setting does not apply to share groups.
    pub(crate) fn check_enabled(self, call: &Call<'_>) -> Result<(), ErrorCode> {
        let listed = call
            .node
            .static_config()
            .value("group.coordinator.rebalance.protocols");
        let is_listed = |name| matches!(listed, Some(Value::List(all)) if all.iter().any(|it| it.eq_ignore_ascii_case(name)));
        let (feature, is_listed) = match self {
            Self::Consumer => ("group.version", is_listed("consumer")),
            Self::Share => ("share.version", true),
            Self::Streams => ("streams.version", is_listed("streams")),
        };
        if is_listed && call.node.image().features().level(feature) >= 1 {
            Ok(())
        } else {
            Err(ErrorCode::UNSUPPORTED_VERSION)
        }
    }
}

/// Checks that the protocol is enabled, and that the client may be a member of the group and subscribe to these topics.
pub(crate) fn admit_member<'t>(
    call: &Call<'_>,
    protocol: Protocol,
    group: &str,
    topics: impl IntoIterator<Item = &'t Cow<'t, str>>,
) -> Result<Admitted<String>, ErrorCode> {
    protocol.check_enabled(call)?;
    let group = call.access().group(group.to_owned())?;
    if may_describe_all(call, topics) {
        Ok(group)
    } else {
        Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
    }
}

pub(crate) fn may_describe_all<'t>(
    call: &Call<'_>,
    topics: impl IntoIterator<Item = &'t Cow<'t, str>>,
) -> bool {
    let mut topics = topics.into_iter();
    topics.all(|name| call.access().topic(TopicKey::Name(name)).is_ok())
}

/// Apache Kafka's message for a group with topics that the client may not describe.
pub(crate) const HIDDEN: &str =
    "The group has described topic(s) that the client is not authorized to describe.";

/// Defines the handler of an API that describes groups of one kind. `$topics` are the topics in the description of
/// `$group`: a client that may not describe one of them does not see the group.
macro_rules! describe_groups {
    ($protocol:ident: $request:ident => $response:ident, $kind:ident, |$group:ident| $topics:expr) => {
        pub(crate) fn describe(call: &mut Call<'_>, request: $request<'_>) -> Reply {
            let mut request = request.into_owned();
            let operations = request.include_authorized_operations;
            let groups = std::mem::take(&mut request.group_ids);
            request.unknown_tags = Default::default();
            let requests = $crate::api::groups::once_each(&groups).map(|group| {
                let part = $request {
                    group_ids: vec![group.to_string().into()],
                    ..request.clone()
                };
                let enabled = Protocol::$protocol.check_enabled(call);
                let group = enabled.and_then(|()| call.access().group(group.to_string()));
                (group, GroupRequest::$kind(part))
            });
            let requests = requests.collect();
            $crate::api::groups::ask(call, requests, move |call, replies| {
                let mut response = $response::default();
                for reply in replies {
                    if let GroupReply::$kind(part) = reply {
                        response.groups.extend(part.groups);
                    }
                }
                for group in &mut response.groups {
                    let $group = &*group;
                    if !$crate::api::newer_groups::may_describe_all(call, $topics) {
                        let id = std::mem::take(&mut group.group_id);
                        *group = Default::default();
                        group.group_id = id;
                        group.error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
                        group.error_message = Some($crate::api::newer_groups::HIDDEN.into());
                    } else if operations && group.error_code.is_none() {
                        let resource = Resource::Group(&group.group_id);
                        group.authorized_operations = call.access().authorized_operations(resource);
                    }
                }
                call.respond(response)
            })
        }
    };
}
pub(crate) use describe_groups;
