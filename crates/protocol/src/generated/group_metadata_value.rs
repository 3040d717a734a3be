// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: a classic group with its members and assignment.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupMetadataValue<'a> {
    /// The protocol type of the group: `consumer`, `connect`, or a name of the application's own.
    ///
    /// Versions 0 to 4.
    pub protocol_type: Cow<'a, str>,
    /// Generation of the group; increases with every rebalance.
    ///
    /// Versions 0 to 4.
    pub generation: i32,
    /// Name of the protocol that the group has chosen, or null if there is none.
    ///
    /// Versions 0 to 4, nullable. Default: empty, not `None`.
    pub protocol: Option<Cow<'a, str>>,
    /// Member id of the group's leader, or null if there is none.
    ///
    /// Versions 0 to 4, nullable. Default: empty, not `None`.
    pub leader: Option<Cow<'a, str>>,
    /// When the group last changed its state, in ms since 1970, or -1 if unknown.
    ///
    /// Versions 2 to 4. Other versions leave it out. Default: `-1`.
    pub current_state_timestamp: i64,
    /// The members of the group.
    ///
    /// Versions 0 to 4.
    pub members: Vec<MemberMetadata<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for GroupMetadataValue<'_> {
    fn default() -> Self {
        Self {
            protocol_type: Cow::Borrowed(""),
            generation: 0,
            protocol: Some(Cow::Borrowed("")),
            leader: Some(Cow::Borrowed("")),
            current_state_timestamp: -1,
            members: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> GroupMetadataValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 2;
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 4;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 4;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            protocol_type: r.string_as(form)?,
            generation: r.i32()?,
            protocol: r.nullable_string_as(form)?,
            leader: r.nullable_string_as(form)?,
            current_state_timestamp: if version >= 2 { r.i64()? } else { -1 },
            members: r.array(form, version, MemberMetadata::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 4);
        w.string_as(form, &self.protocol_type)?;
        w.i32(self.generation);
        match &self.protocol { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.leader { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if version >= 2 { w.i64(self.current_state_timestamp); }
        w.array(form, &self.members, version, MemberMetadata::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> GroupMetadataValue<'static> {
        GroupMetadataValue {
            protocol_type: Cow::Owned(self.protocol_type.into_owned()),
            generation: self.generation,
            protocol: self.protocol.map(|value| Cow::Owned(value.into_owned())),
            leader: self.leader.map(|value| Cow::Owned(value.into_owned())),
            current_state_timestamp: self.current_state_timestamp,
            members: self.members.into_iter().map(MemberMetadata::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`GroupMetadataValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct MemberMetadata<'a> {
    /// Id of the member within its group.
    ///
    /// Versions 0 to 4.
    pub member_id: Cow<'a, str>,
    /// `group.instance.id` of a static member; null for a dynamic one.
    ///
    /// Versions 3 to 4, nullable. Other versions leave it out. Default: `None`.
    pub group_instance_id: Option<Cow<'a, str>>,
    /// `client.id` of the member.
    ///
    /// Versions 0 to 4.
    pub client_id: Cow<'a, str>,
    /// Address that the member connects from, such as `/10.0.0.1`.
    ///
    /// Versions 0 to 4.
    pub client_host: Cow<'a, str>,
    /// How long the member may take to rejoin the group, in ms, or -1 if unknown.
    ///
    /// Versions 1 to 4. Other versions leave it out. Default: `-1`.
    pub rebalance_timeout: i32,
    /// Time without a heartbeat after which the member is removed, in ms.
    ///
    /// Versions 0 to 4.
    pub session_timeout: i32,
    /// The member's data for the chosen protocol; consumers use `ConsumerProtocolSubscription`.
    ///
    /// Versions 0 to 4.
    pub subscription: Cow<'a, [u8]>,
    /// The member's assignment in the format of the group's protocol type; consumers use `ConsumerProtocolAssignment`.
    ///
    /// Versions 0 to 4.
    pub assignment: Cow<'a, [u8]>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for MemberMetadata<'_> {
    fn default() -> Self {
        Self {
            member_id: Cow::Borrowed(""),
            group_instance_id: None,
            client_id: Cow::Borrowed(""),
            client_host: Cow::Borrowed(""),
            rebalance_timeout: -1,
            session_timeout: 0,
            subscription: Cow::Borrowed(&[]),
            assignment: Cow::Borrowed(&[]),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> MemberMetadata<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 4);
        Ok(Self {
            member_id: r.string_as(form)?,
            group_instance_id: if version >= 3 { r.nullable_string_as(form)? } else { None },
            client_id: r.string_as(form)?,
            client_host: r.string_as(form)?,
            rebalance_timeout: if version >= 1 { r.i32()? } else { -1 },
            session_timeout: r.i32()?,
            subscription: Cow::Borrowed(r.bytes_as(form)?),
            assignment: Cow::Borrowed(r.bytes_as(form)?),
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 4);
        w.string_as(form, &self.member_id)?;
        if version >= 3 { match &self.group_instance_id { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        w.string_as(form, &self.client_id)?;
        w.string_as(form, &self.client_host)?;
        if version >= 1 { w.i32(self.rebalance_timeout); }
        w.i32(self.session_timeout);
        w.bytes_as(form, &self.subscription)?;
        w.bytes_as(form, &self.assignment)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> MemberMetadata<'static> {
        MemberMetadata {
            member_id: Cow::Owned(self.member_id.into_owned()),
            group_instance_id: self.group_instance_id.map(|value| Cow::Owned(value.into_owned())),
            client_id: Cow::Owned(self.client_id.into_owned()),
            client_host: Cow::Owned(self.client_host.into_owned()),
            rebalance_timeout: self.rebalance_timeout,
            session_timeout: self.session_timeout,
            subscription: Cow::Owned(self.subscription.into_owned()),
            assignment: Cow::Owned(self.assignment.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
