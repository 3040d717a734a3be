//! The steps of the generated `retain_topics` methods. Each returns whether the struct that holds the field stays.

use std::borrow::Cow;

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
