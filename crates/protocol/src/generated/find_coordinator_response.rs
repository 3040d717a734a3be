// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `FindCoordinator`: the coordinator of each key.
#[derive(Clone, Debug, PartialEq)]
pub struct FindCoordinatorResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 1 to 6. Other versions leave it out.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 3. Other versions refuse any value but the default.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 1 to 3, nullable. Other versions leave it out. Default: empty, not `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Node id of the coordinator, or -1 after an error.
    ///
    /// Versions 0 to 3. Other versions refuse any value but the default.
    pub node_id: i32,
    /// Host name or IP address of the coordinator; empty after an error.
    ///
    /// Versions 0 to 3. Other versions refuse any value but the default.
    pub host: Cow<'a, str>,
    /// TCP port of the coordinator, or -1 after an error.
    ///
    /// Versions 0 to 3. Other versions refuse any value but the default.
    pub port: i32,
    /// The result for each key of the request.
    ///
    /// Versions 4 to 6. Other versions refuse any value but the default.
    pub coordinators: Vec<Coordinator<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for FindCoordinatorResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            error_message: Some(Cow::Borrowed("")),
            node_id: 0,
            host: Cow::Borrowed(""),
            port: 0,
            coordinators: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> FindCoordinatorResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(10);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 6;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 3;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_decode_version(r, "FindCoordinatorResponse", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            throttle_time_ms: if version >= 1 { r.i32()? } else { 0 },
            error_code: if version <= 3 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            error_message: if (1..=3).contains(&version) { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            node_id: if version <= 3 { r.i32()? } else { 0 },
            host: if version <= 3 { r.string_as(form)? } else { Cow::Borrowed("") },
            port: if version <= 3 { r.i32()? } else { 0 },
            coordinators: if version >= 4 { r.array(form, version, Coordinator::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=6) {
            return Err(cannot_encode_version("FindCoordinatorResponse", version));
        }
        let form = Form::of(version >= 3);
        if version >= 1 { w.i32(self.throttle_time_ms); }
        if version <= 3 { w.i16(self.error_code.0); } else if self.error_code != ErrorCode::NONE {
            return Err(not_in_version("errorCode", version));
        }
        if (1..=3).contains(&version) { match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if version <= 3 { w.i32(self.node_id); } else if self.node_id != 0 {
            return Err(not_in_version("nodeId", version));
        }
        if version <= 3 { w.string_as(form, &self.host)?; } else if !self.host.is_empty() {
            return Err(not_in_version("host", version));
        }
        if version <= 3 { w.i32(self.port); } else if self.port != 0 {
            return Err(not_in_version("port", version));
        }
        if version >= 4 { w.array(form, &self.coordinators, version, Coordinator::encode)?; } else if !self.coordinators.is_empty() {
            return Err(not_in_version("coordinators", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> FindCoordinatorResponse<'static> {
        FindCoordinatorResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            node_id: self.node_id,
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            coordinators: self.coordinators.into_iter().map(Coordinator::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for FindCoordinatorResponse<'_> {
    const API_KEY: ApiKey = FindCoordinatorResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        FindCoordinatorResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, version: i16, visit: &mut impl FnMut(ErrorCode)) {
        if (0..=3).contains(&version) {
            visit(self.error_code);
        }
        if (4..=6).contains(&version) {
            for part in &self.coordinators {
                visit(part.error_code);
            }
        }
    }
}

/// A struct within [`FindCoordinatorResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct Coordinator<'a> {
    /// The key of the request that this result is for.
    ///
    /// Versions 4 to 6.
    pub key: Cow<'a, str>,
    /// Node id of the coordinator, or -1 after an error.
    ///
    /// Versions 4 to 6.
    pub node_id: i32,
    /// Host name or IP address of the coordinator; empty after an error.
    ///
    /// Versions 4 to 6.
    pub host: Cow<'a, str>,
    /// TCP port of the coordinator, or -1 after an error.
    ///
    /// Versions 4 to 6.
    pub port: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 4 to 6.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 4 to 6, nullable. Default: empty, not `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Coordinator<'_> {
    fn default() -> Self {
        Self {
            key: Cow::Borrowed(""),
            node_id: 0,
            host: Cow::Borrowed(""),
            port: 0,
            error_code: ErrorCode::NONE,
            error_message: Some(Cow::Borrowed("")),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Coordinator<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
        Ok(Self {
            key: if version >= 4 { r.string_as(form)? } else { Cow::Borrowed("") },
            node_id: if version >= 4 { r.i32()? } else { 0 },
            host: if version >= 4 { r.string_as(form)? } else { Cow::Borrowed("") },
            port: if version >= 4 { r.i32()? } else { 0 },
            error_code: if version >= 4 { ErrorCode(r.i16()?) } else { ErrorCode::NONE },
            error_message: if version >= 4 { r.nullable_string_as(form)? } else { Some(Cow::Borrowed("")) },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 3);
        if version >= 4 { w.string_as(form, &self.key)?; } else if !self.key.is_empty() {
            return Err(not_in_version("key", version));
        }
        if version >= 4 { w.i32(self.node_id); } else if self.node_id != 0 {
            return Err(not_in_version("nodeId", version));
        }
        if version >= 4 { w.string_as(form, &self.host)?; } else if !self.host.is_empty() {
            return Err(not_in_version("host", version));
        }
        if version >= 4 { w.i32(self.port); } else if self.port != 0 {
            return Err(not_in_version("port", version));
        }
        if version >= 4 { w.i16(self.error_code.0); } else if self.error_code != ErrorCode::NONE {
            return Err(not_in_version("errorCode", version));
        }
        if version >= 4 { match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Coordinator<'static> {
        Coordinator {
            key: Cow::Owned(self.key.into_owned()),
            node_id: self.node_id,
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
