// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Answer to `DescribeCluster`: id, controller and endpoints.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeClusterResponse<'a> {
    /// How long the client is throttled because of a quota.
    ///
    /// Versions 0 to 2.
    pub throttle_time_ms: i32,
    /// The error, or `ErrorCode::NONE` for success.
    ///
    /// Versions 0 to 2.
    pub error_code: ErrorCode,
    /// Explanation of the error for people.
    ///
    /// Versions 0 to 2, nullable. Default: `None`.
    pub error_message: Option<Cow<'a, str>>,
    /// The type of the endpoints: 1 brokers, 2 controllers.
    ///
    /// Versions 1 to 2. Other versions refuse any value but the default. Default: `1`.
    pub endpoint_type: i8,
    /// Id of the cluster.
    ///
    /// Versions 0 to 2.
    pub cluster_id: Cow<'a, str>,
    /// Node id of the active controller if controllers are listed, else of a broker that accepts requests for it; -1 if there is none.
    ///
    /// Versions 0 to 2. Default: `-1`.
    pub controller_id: i32,
    /// The brokers or the controllers, as `endpoint_type` says.
    ///
    /// Versions 0 to 2.
    pub brokers: Vec<DescribeClusterBroker<'a>>,
    /// Bit field of the ACL operations that the client may perform; the smallest int32 if it was not requested.
    ///
    /// Versions 0 to 2. Default: `-2147483648`.
    pub cluster_authorized_operations: i32,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeClusterResponse<'_> {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            error_message: None,
            endpoint_type: 1,
            cluster_id: Cow::Borrowed(""),
            controller_id: -1,
            brokers: Vec::new(),
            cluster_authorized_operations: -2147483648,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeClusterResponse<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(60);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_decode_version(r, "DescribeClusterResponse", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: ErrorCode(r.i16()?),
            error_message: r.nullable_string_as(form)?,
            endpoint_type: if version >= 1 { r.i8()? } else { 1 },
            cluster_id: r.string_as(form)?,
            controller_id: r.i32()?,
            brokers: r.array(form, version, DescribeClusterBroker::decode)?,
            cluster_authorized_operations: r.i32()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_encode_version("DescribeClusterResponse", version));
        }
        let form = Form::of(version >= 0);
        w.i32(self.throttle_time_ms);
        w.i16(self.error_code.0);
        match &self.error_message { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if version >= 1 { w.i8(self.endpoint_type); } else if self.endpoint_type != 1 {
            return Err(not_in_version("endpointType", version));
        }
        w.string_as(form, &self.cluster_id)?;
        w.i32(self.controller_id);
        w.array(form, &self.brokers, version, DescribeClusterBroker::encode)?;
        w.i32(self.cluster_authorized_operations);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeClusterResponse<'static> {
        DescribeClusterResponse {
            throttle_time_ms: self.throttle_time_ms,
            error_code: self.error_code,
            error_message: self.error_message.map(|value| Cow::Owned(value.into_owned())),
            endpoint_type: self.endpoint_type,
            cluster_id: Cow::Owned(self.cluster_id.into_owned()),
            controller_id: self.controller_id,
            brokers: self.brokers.into_iter().map(DescribeClusterBroker::into_owned).collect(),
            cluster_authorized_operations: self.cluster_authorized_operations,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Response for DescribeClusterResponse<'_> {
    const API_KEY: ApiKey = DescribeClusterResponse::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeClusterResponse::encode(self, w, version)
    }

    fn set_throttle_time_ms(&mut self, milliseconds: i32) {
        self.throttle_time_ms = milliseconds;
    }

    fn for_each_error_code(&self, _: i16, visit: &mut impl FnMut(ErrorCode)) {
        visit(self.error_code);
    }
}

/// A struct within [`DescribeClusterResponse`].
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeClusterBroker<'a> {
    /// Id of the node.
    ///
    /// Versions 0 to 2.
    pub broker_id: i32,
    /// Host name or IP address.
    ///
    /// Versions 0 to 2.
    pub host: Cow<'a, str>,
    /// TCP port.
    ///
    /// Versions 0 to 2.
    pub port: i32,
    /// Rack of the node, or null if it has none.
    ///
    /// Versions 0 to 2, nullable. Default: `None`.
    pub rack: Option<Cow<'a, str>>,
    /// Whether the broker is fenced; a fenced broker leads no partition.
    ///
    /// Version 2. Other versions refuse any value but the default.
    pub is_fenced: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeClusterBroker<'_> {
    fn default() -> Self {
        Self {
            broker_id: 0,
            host: Cow::Borrowed(""),
            port: 0,
            rack: None,
            is_fenced: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeClusterBroker<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            broker_id: r.i32()?,
            host: r.string_as(form)?,
            port: r.i32()?,
            rack: r.nullable_string_as(form)?,
            is_fenced: if version >= 2 { r.bool()? } else { false },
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
        w.i32(self.broker_id);
        w.string_as(form, &self.host)?;
        w.i32(self.port);
        match &self.rack { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        if version >= 2 { w.bool(self.is_fenced); } else if self.is_fenced {
            return Err(not_in_version("isFenced", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeClusterBroker<'static> {
        DescribeClusterBroker {
            broker_id: self.broker_id,
            host: Cow::Owned(self.host.into_owned()),
            port: self.port,
            rack: self.rack.map(|value| Cow::Owned(value.into_owned())),
            is_fenced: self.is_fenced,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
