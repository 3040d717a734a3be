// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks for the cluster's id and its brokers or controllers.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribeClusterRequest<'a> {
    /// Whether to return the operations that the client may perform on the cluster.
    ///
    /// Versions 0 to 2.
    pub include_cluster_authorized_operations: bool,
    /// The type of the endpoints: 1 brokers, 2 controllers.
    ///
    /// Versions 1 to 2. Other versions refuse any value but the default. Default: `1`.
    pub endpoint_type: i8,
    /// Whether to include brokers that are registered but fenced.
    ///
    /// Version 2. Other versions refuse any value but the default.
    pub include_fenced_brokers: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DescribeClusterRequest<'_> {
    fn default() -> Self {
        Self {
            include_cluster_authorized_operations: false,
            endpoint_type: 1,
            include_fenced_brokers: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DescribeClusterRequest<'a> {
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
            return Err(cannot_decode_version(r, "DescribeClusterRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            include_cluster_authorized_operations: r.bool()?,
            endpoint_type: if version >= 1 { r.i8()? } else { 1 },
            include_fenced_brokers: if version >= 2 { r.bool()? } else { false },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=2) {
            return Err(cannot_encode_version("DescribeClusterRequest", version));
        }
        let form = Form::of(version >= 0);
        w.bool(self.include_cluster_authorized_operations);
        if version >= 1 { w.i8(self.endpoint_type); } else if self.endpoint_type != 1 {
            return Err(not_in_version("endpointType", version));
        }
        if version >= 2 { w.bool(self.include_fenced_brokers); } else if self.include_fenced_brokers {
            return Err(not_in_version("includeFencedBrokers", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DescribeClusterRequest<'static> {
        DescribeClusterRequest {
            include_cluster_authorized_operations: self.include_cluster_authorized_operations,
            endpoint_type: self.endpoint_type,
            include_fenced_brokers: self.include_fenced_brokers,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for DescribeClusterRequest<'_> {
    const API_KEY: ApiKey = DescribeClusterRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DescribeClusterRequest::encode(self, w, version)
    }
}
