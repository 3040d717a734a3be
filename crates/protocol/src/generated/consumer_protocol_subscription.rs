// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// The subscribed topics and owned partitions of a member of a classic consumer group.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerProtocolSubscription<'a> {
    /// Names of the topics that the member subscribes to.
    ///
    /// Versions 0 to 3.
    pub topics: Vec<Cow<'a, str>>,
    /// Data of the assignor, which the coordinator passes on unread.
    ///
    /// Versions 0 to 3, nullable. Default: `None`.
    pub user_data: Option<Cow<'a, [u8]>>,
    /// The partitions that the member still holds from its last assignment.
    ///
    /// Versions 1 to 3. Other versions leave it out.
    pub owned_partitions: Vec<TopicPartition<'a>>,
    /// Generation in which the member got `owned_partitions`, or -1.
    ///
    /// Versions 2 to 3. Other versions leave it out. Default: `-1`.
    pub generation_id: i32,
    /// Rack that the member is in, which assignors may take into account.
    ///
    /// Version 3, nullable. Other versions leave it out. Default: `None`.
    pub rack_id: Option<Cow<'a, str>>,
}

impl Default for ConsumerProtocolSubscription<'_> {
    fn default() -> Self {
        Self {
            topics: Vec::new(),
            user_data: None,
            owned_partitions: Vec::new(),
            generation_id: -1,
            rack_id: None,
        }
    }
}

impl<'a> ConsumerProtocolSubscription<'a> {
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 3;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 32767;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            topics: r.strings(form)?,
            user_data: r.nullable_bytes_as(form)?.map(Cow::Borrowed),
            owned_partitions: if version >= 1 { r.array(form, version, TopicPartition::decode)? } else { Vec::new() },
            generation_id: if version >= 2 { r.i32()? } else { -1 },
            rack_id: if version >= 3 { r.nullable_string_as(form)? } else { None },
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        w.strings(form, &self.topics)?;
        match &self.user_data { Some(value) => { w.bytes_as(form, value)?; } None => { w.nullable_bytes_as(form, None)?; } }
        if version >= 1 { w.array(form, &self.owned_partitions, version, TopicPartition::encode)?; }
        if version >= 2 { w.i32(self.generation_id); }
        if version >= 3 { match &self.rack_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ConsumerProtocolSubscription<'static> {
        ConsumerProtocolSubscription {
            topics: self.topics.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            user_data: self.user_data.map(|value| Cow::Owned(value.into_owned())),
            owned_partitions: self.owned_partitions.into_iter().map(TopicPartition::into_owned).collect(),
            generation_id: self.generation_id,
            rack_id: self.rack_id.map(|value| Cow::Owned(value.into_owned())),
        }
    }
}

/// A struct within [`ConsumerProtocolSubscription`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicPartition<'a> {
    /// Name of the topic.
    ///
    /// Versions 1 to 3.
    pub topic: Cow<'a, str>,
    /// Indexes of the partitions.
    ///
    /// Versions 1 to 3.
    pub partitions: Vec<i32>,
}

impl Default for TopicPartition<'_> {
    fn default() -> Self {
        Self {
            topic: Cow::Borrowed(""),
            partitions: Vec::new(),
        }
    }
}

impl<'a> TopicPartition<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 32767);
        Ok(Self {
            topic: if version >= 1 { r.string_as(form)? } else { Cow::Borrowed("") },
            partitions: if version >= 1 { r.array_of(form, Reader::i32)? } else { Vec::new() },
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 32767);
        if version >= 1 { w.string_as(form, &self.topic)?; } else if !self.topic.is_empty() {
            return Err(not_in_version("topic", version));
        }
        if version >= 1 { w.array_of(form, &self.partitions, Writer::i32)?; } else if !self.partitions.is_empty() {
            return Err(not_in_version("partitions", version));
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicPartition<'static> {
        TopicPartition {
            topic: Cow::Owned(self.topic.into_owned()),
            partitions: self.partitions,
        }
    }
}
