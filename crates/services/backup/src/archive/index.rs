//! [`Index`]: the listing of `states/`, which has the roots and the markers about them.
//!
//! A marker is an empty object `TIME.SUFFIX`. It takes effect even where the store refuses to delete.

use std::{collections::BTreeMap, fmt};

use bytes::Bytes;
use ottla_tiering::StoreError;
use ottla_types::{TopicId, WallMs};

use super::Archive;

/// The number of known states that [`Archive::refresh`] lists again. They fit in one response.
const RELISTED_STATES: usize = 100;

/// The size and the time of an object, which change if it is overwritten.
pub(crate) type Stamp = (u64, WallMs);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Marker {
    /// The state is no longer kept, but the store has refused to delete it.
    Expired,
    /// The state was erased.
    Erased,
    /// The state and all earlier ones were erased.
    AllErased,
    /// The topic was erased from the state and all earlier ones.
    TopicErased(TopicId),
}

impl Marker {
    fn parse(suffix: &str) -> Option<Self> {
        Some(match suffix {
            "expired" => Self::Expired,
            "erased" => Self::Erased,
            "all-erased" => Self::AllErased,
            _ => Self::TopicErased(suffix.strip_prefix("erased-")?.parse().ok()?),
        })
    }
}

impl fmt::Display for Marker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Expired => f.write_str("expired"),
            Self::Erased => f.write_str("erased"),
            Self::AllErased => f.write_str("all-erased"),
            Self::TopicErased(id) => write!(f, "erased-{id}"),
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Index {
    /// The kept states, by their times.
    pub(crate) states: BTreeMap<i64, Stamp>,
    /// The roots that still exist although a marker has withdrawn them.
    pub(crate) withdrawn: BTreeMap<i64, Stamp>,
    /// In ascending order of their times.
    pub(crate) markers: Vec<(i64, Marker)>,
}

impl Index {
    /// Each erased topic, with the time of the last state from which it was erased.
    pub(crate) fn erased_topics(&self) -> BTreeMap<TopicId, i64> {
        let topics = self.markers.iter().filter_map(|it| match *it {
            (time, Marker::TopicErased(id)) => Some((id, time)),
            _ => None,
        });
        topics.collect()
    }

    pub(crate) fn is_erased(&self, state: i64) -> bool {
        self.markers.iter().any(|it| match *it {
            (time, Marker::Erased) => time == state,
            (time, Marker::AllErased) => time >= state,
            _ => false,
        })
    }
}

impl Archive {
    pub(crate) async fn index(&self) -> Result<Index, StoreError> {
        self.index_from(0).await
    }

    /// Lists the newest states and markers again, and all from the time `needed` on. Older entries stay as they are.
    pub(crate) async fn refresh(&self, index: &mut Index, needed: i64) -> Result<(), StoreError> {
        let first = index
            .states
            .keys()
            .nth_back(RELISTED_STATES)
            .map_or(0, |it| needed.min(*it));
        let new = self.index_from(first).await?;
        if first > 0 && (new.states.is_empty() || new.is_erased(0)) {
            *index = self.index().await?;
            return Ok(());
        }
        index.states.retain(|time, _| *time < first);
        index.states.extend(new.states);
        index.withdrawn.retain(|time, _| *time < first);
        index.withdrawn.extend(new.withdrawn);
        index.markers.retain(|it| it.0 < first);
        index.markers.extend(new.markers);
        Ok(())
    }

    /// The states and markers from the time `first` on.
    pub(crate) async fn index_from(&self, first: i64) -> Result<Index, StoreError> {
        let prefix = self.id.key("states/");
        let after = (first > 0).then(|| format!("{}z", self.id.state_key(first - 1)));
        let after = after.unwrap_or_default();
        let mut index = Index::default();
        for object in self.bucket.list_after(&prefix, &after, usize::MAX).await? {
            let name = object.key.strip_prefix(&prefix).unwrap_or_default();
            let (time, suffix) = name.split_once('.').unwrap_or((name, ""));
            let Ok(time @ 0..) = time.parse::<i64>() else {
                continue;
            };
            if object.key == self.id.state_key(time) {
                index.states.insert(time, (object.size, object.modified));
            }
            let marker = Marker::parse(suffix);
            index.markers.extend(marker.map(|it| (time, it)));
        }
        for (time, marker) in &index.markers {
            let first = match marker {
                Marker::Expired | Marker::Erased => *time,
                Marker::AllErased => 0,
                Marker::TopicErased(_) => continue,
            };
            let times = Vec::from_iter(index.states.range(first..=*time).map(|it| *it.0));
            let states = times.iter().filter_map(|it| index.states.remove_entry(it));
            index.withdrawn.extend(states);
        }
        Ok(index)
    }

    pub(crate) fn marker_key(&self, time: i64, marker: Marker) -> String {
        format!("{}.{marker}", self.id.state_key(time))
    }

    pub(crate) async fn put_marker(&self, time: i64, marker: Marker) -> Result<(), StoreError> {
        let key = self.marker_key(time, marker);
        self.bucket.put(&key, Bytes::new()).await
    }
}
