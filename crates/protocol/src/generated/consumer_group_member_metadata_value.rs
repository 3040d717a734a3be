// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: what a member of a consumer group said of itself.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerGroupMemberMetadataValue<'a> {
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
    pub instance_id: Option<Cow<'a, str>>,
    /// Rack that the member is in, which assignors may take into account.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
    pub rack_id: Option<Cow<'a, str>>,
    /// `client.id` of the member.
    ///
    /// Version 0.
    pub client_id: Cow<'a, str>,
    /// Address that the member connects from, such as `/10.0.0.1`.
    ///
    /// Version 0.
    pub client_host: Cow<'a, str>,
    /// Names of the topics that the member subscribes to.
    ///
    /// Version 0.
    pub subscribed_topic_names: Vec<Cow<'a, str>>,
    /// Regular expression (RE2) that names of subscribed topics match, or null.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
    pub subscribed_topic_regex: Option<Cow<'a, str>>,
    /// How long members may take to rejoin the group or to give up partitions.
    ///
    /// Version 0. Default: `-1`.
    pub rebalance_timeout_ms: i32,
    /// Name of the assignor that the member prefers; null for the group's default.
    ///
    /// Version 0, nullable. Default: empty, not `None`.
    pub server_assignor: Option<Cow<'a, str>>,
    /// Settings of a member that uses the classic protocol; null for other members.
    ///
    /// Version 0, nullable, tagged. Default: `Some` of the struct's default.
    pub classic_member_metadata: Option<ClassicMemberMetadata<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ConsumerGroupMemberMetadataValue<'_> {
    fn default() -> Self {
        Self {
            instance_id: Some(Cow::Borrowed("")),
            rack_id: Some(Cow::Borrowed("")),
            client_id: Cow::Borrowed(""),
            client_host: Cow::Borrowed(""),
            subscribed_topic_names: Vec::new(),
            subscribed_topic_regex: Some(Cow::Borrowed("")),
            rebalance_timeout_ms: -1,
            server_assignor: Some(Cow::Borrowed("")),
            classic_member_metadata: Some(ClassicMemberMetadata::default()),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ConsumerGroupMemberMetadataValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 5;
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        let mut value = Self {
            instance_id: r.nullable_string_as(form)?,
            rack_id: r.nullable_string_as(form)?,
            client_id: r.string_as(form)?,
            client_host: r.string_as(form)?,
            subscribed_topic_names: r.strings(form)?,
            subscribed_topic_regex: r.nullable_string_as(form)?,
            rebalance_timeout_ms: r.i32()?,
            server_assignor: r.nullable_string_as(form)?,
            classic_member_metadata: Some(ClassicMemberMetadata::default()),
            unknown_tags: UnknownTags::default(),
        };
        if has_tags(r, form) {
            let mut section = TagSection::begin(r)?;
            while let Some(tag) = section.next(r)? {
                match tag {
                    0 => value.classic_member_metadata = if r.uvarint()? == 0 { None } else { Some(ClassicMemberMetadata::decode(r, version)?) },
                    tag => section.unknown(r, tag)?,
                }
            }
            value.unknown_tags = section.finish();
        }
        Ok(value)
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        match &self.instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.rack_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.string_as(form, &self.client_id)?;
        w.string_as(form, &self.client_host)?;
        w.strings(form, &self.subscribed_topic_names)?;
        match &self.subscribed_topic_regex { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i32(self.rebalance_timeout_ms);
        match &self.server_assignor { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        
        if form == Form::Compact {
            let has_0 = self.classic_member_metadata != Some(ClassicMemberMetadata::default());
            tag_count(w, self.unknown_tags.count() + usize::from(has_0))?;
            if has_0 {
                w.uvarint(0);
                let mark = w.begin_sized();
                match &self.classic_member_metadata { Some(value) => { w.uvarint(1); value.encode(w, version)?; } None => { w.uvarint(0); } }
                w.end_sized(mark);
            }
            self.unknown_tags.encode_between(w, 1, u32::MAX);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ConsumerGroupMemberMetadataValue<'static> {
        ConsumerGroupMemberMetadataValue {
            instance_id: self.instance_id.map(|value| Cow::Owned(value.into_owned())),
            rack_id: self.rack_id.map(|value| Cow::Owned(value.into_owned())),
            client_id: Cow::Owned(self.client_id.into_owned()),
            client_host: Cow::Owned(self.client_host.into_owned()),
            subscribed_topic_names: self.subscribed_topic_names.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            subscribed_topic_regex: self.subscribed_topic_regex.map(|value| Cow::Owned(value.into_owned())),
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            server_assignor: self.server_assignor.map(|value| Cow::Owned(value.into_owned())),
            classic_member_metadata: self.classic_member_metadata.map(|value| value.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ConsumerGroupMemberMetadataValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct ClassicMemberMetadata<'a> {
    /// Time without a heartbeat after which the member is removed, in ms.
    ///
    /// Version 0.
    pub session_timeout_ms: i32,
    /// The protocols that the member supports, the preferred one first.
    ///
    /// Version 0.
    pub supported_protocols: Vec<ClassicProtocol<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ClassicMemberMetadata<'_> {
    fn default() -> Self {
        Self {
            session_timeout_ms: 0,
            supported_protocols: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ClassicMemberMetadata<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            session_timeout_ms: r.i32()?,
            supported_protocols: r.array(form, version, ClassicProtocol::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i32(self.session_timeout_ms);
        w.array(form, &self.supported_protocols, version, ClassicProtocol::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ClassicMemberMetadata<'static> {
        ClassicMemberMetadata {
            session_timeout_ms: self.session_timeout_ms,
            supported_protocols: self.supported_protocols.into_iter().map(ClassicProtocol::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`ConsumerGroupMemberMetadataValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct ClassicProtocol<'a> {
    /// Name of the protocol; for consumers that of an assignor, such as `range`.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// The member's data for the protocol; consumers use `ConsumerProtocolSubscription`.
    ///
    /// Version 0.
    pub metadata: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for ClassicProtocol<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            metadata: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> ClassicProtocol<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: r.string_as(form)?,
            metadata: Cow::Borrowed(r.bytes_as(form)?),
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.string_as(form, &self.name)?;
        w.bytes_as(form, &self.metadata)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> ClassicProtocol<'static> {
        ClassicProtocol {
            name: Cow::Owned(self.name.into_owned()),
            metadata: Cow::Owned(self.metadata.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
