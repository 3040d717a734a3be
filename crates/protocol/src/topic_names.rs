//! The steps of the generated `retain_topics` methods. Each returns whether the struct that holds the field stays.

use std::borrow::Cow;

use ottla_wire::{Reader, Writer};

use crate::messages::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};

/// The number of topics among the resource types of both ACLs and configs.
const TOPIC_RESOURCE: i8 = 2;

/// Visits a name. An empty one is a field that is not set, as when the version has the topic's id instead.
pub(crate) fn name(
    name: &mut Cow<'_, str>,
    keep: &mut impl FnMut(&mut Cow<'_, str>) -> bool,
) -> bool {
    name.is_empty() || keep(name)
}

/// Visits the name of a resource, if that is a topic and not the wildcard of ACLs.
pub(crate) fn resource(
    resource_type: i8,
    resource_name: Option<&mut Cow<'_, str>>,
    keep: &mut impl FnMut(&mut Cow<'_, str>) -> bool,
) -> bool {
    resource_name.is_none_or(|it| resource_type != TOPIC_RESOURCE || *it == "*" || name(it, keep))
}

/// Removes the entries of a list that do not stay.
pub(crate) fn list<T>(entries: &mut Vec<T>, stays: impl FnMut(&mut T) -> bool) -> bool {
    entries.retain_mut(stays);
    true
}

/// Sets a nullable struct to null if it does not stay.
pub(crate) fn part<T>(part: &mut Option<T>, stays: impl FnOnce(&mut T) -> bool) -> bool {
    part.take_if(|it| !stays(it));
    true
}

/// Visits a name or list unless it is null.
pub(crate) fn nullable<T>(value: &mut Option<T>, stays: impl FnOnce(&mut T) -> bool) -> bool {
    value.as_mut().is_none_or(stays)
}

/// Defines a step for the bytes of a classic group's member, which consumers fill with a version and a message.
///
/// Older versions of the APIs do not name the protocol type. So bytes count as a consumer's if they decode as such, which treats a
/// request and its response alike. The fields of later versions stay as they are.
macro_rules! in_bytes {
    ($name:ident, $message:ident, |$it:ident, $keep:ident| $visit:expr) => {
        pub(crate) fn $name(
            bytes: &mut Cow<'_, [u8]>,
            $keep: &mut impl FnMut(&mut Cow<'_, str>) -> bool,
        ) -> bool {
            let mut reader = Reader::new(bytes);
            let Ok(version @ 0..) = reader.i16() else {
                return true;
            };
            let Ok(mut $it) = $message::decode(&mut reader, version) else {
                return true;
            };
            let before = $it.clone();
            $visit;
            if $it != before {
                let mut writer = Writer::new();
                writer.i16(version);
                let encoded = $it.encode(&mut writer, version);
                writer.put_slice(reader.rest());
                // Only a name of over 32 KiB cannot be encoded. Empty bytes stand for no topics, rather than the old names.
                *bytes = encoded
                    .map_or_else(|_| Vec::new(), |()| writer.into_vec())
                    .into();
            }
            true
        }
    };
}

in_bytes!(
    subscription,
    ConsumerProtocolSubscription,
    |message, keep| {
        list(&mut message.topics, |it| name(it, keep));
        list(&mut message.owned_partitions, |it| {
            name(&mut it.topic, keep)
        })
    }
);

in_bytes!(assignment, ConsumerProtocolAssignment, |message, keep| {
    list(&mut message.assigned_partitions, |it| {
        name(&mut it.topic, keep)
    })
});
