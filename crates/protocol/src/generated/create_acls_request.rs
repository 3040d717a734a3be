// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Creates ACLs.
#[derive(Clone, Debug, PartialEq)]
pub struct CreateAclsRequest<'a> {
    /// The ACLs to create.
    ///
    /// Versions 1 to 3.
    pub creations: Vec<AclCreation<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CreateAclsRequest<'_> {
    fn default() -> Self {
        Self {
            creations: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CreateAclsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(30);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 3;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=3) {
            return Err(cannot_decode_version(r, "CreateAclsRequest", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            creations: r.array(form, version, AclCreation::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=3) {
            return Err(cannot_encode_version("CreateAclsRequest", version));
        }
        let form = Form::of(version >= 2);
        w.array(form, &self.creations, version, AclCreation::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CreateAclsRequest<'static> {
        CreateAclsRequest {
            creations: self.creations.into_iter().map(AclCreation::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for CreateAclsRequest<'_> {
    const API_KEY: ApiKey = CreateAclsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        CreateAclsRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.creations, |it| topic_names::resource(it.resource_type, Some(&mut it.resource_name), &mut keep));
    }
}

/// A struct within [`CreateAclsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct AclCreation<'a> {
    /// Type of the resource: 2 topic, 3 group, 4 cluster, 5 transactional id, 6 delegation token, 7 user.
    ///
    /// Versions 1 to 3.
    pub resource_type: i8,
    /// Name of the resource, or a prefix of names; `*` for all resources of the type.
    ///
    /// Versions 1 to 3.
    pub resource_name: Cow<'a, str>,
    /// How the name is compared with resources: 3 literally, 4 as a prefix.
    ///
    /// Versions 1 to 3. Default: `3`.
    pub resource_pattern_type: i8,
    /// Principal that the ACL applies to, such as `User:alice`; `User:*` for all.
    ///
    /// Versions 1 to 3.
    pub principal: Cow<'a, str>,
    /// IP address of the clients that the ACL applies to; `*` for all.
    ///
    /// Versions 1 to 3.
    pub host: Cow<'a, str>,
    /// The operation: 2 all, 3 read, 4 write, 5 create, 6 delete, 7 alter, 8 describe, 9 cluster action, 10 describe configs, 11 alter configs, 12 idempotent write, 13 create tokens, 14 describe tokens, 15 two-phase commit.
    ///
    /// Versions 1 to 3.
    pub operation: i8,
    /// Whether the ACL denies (2) or allows (3) the operation.
    ///
    /// Versions 1 to 3.
    pub permission_type: i8,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AclCreation<'_> {
    fn default() -> Self {
        Self {
            resource_type: 0,
            resource_name: Cow::Borrowed(""),
            resource_pattern_type: 3,
            principal: Cow::Borrowed(""),
            host: Cow::Borrowed(""),
            operation: 0,
            permission_type: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AclCreation<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            resource_type: r.i8()?,
            resource_name: r.string_as(form)?,
            resource_pattern_type: r.i8()?,
            principal: r.string_as(form)?,
            host: r.string_as(form)?,
            operation: r.i8()?,
            permission_type: r.i8()?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 2);
        w.i8(self.resource_type);
        w.string_as(form, &self.resource_name)?;
        w.i8(self.resource_pattern_type);
        w.string_as(form, &self.principal)?;
        w.string_as(form, &self.host)?;
        w.i8(self.operation);
        w.i8(self.permission_type);
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AclCreation<'static> {
        AclCreation {
            resource_type: self.resource_type,
            resource_name: Cow::Owned(self.resource_name.into_owned()),
            resource_pattern_type: self.resource_pattern_type,
            principal: Cow::Owned(self.principal.into_owned()),
            host: Cow::Owned(self.host.into_owned()),
            operation: self.operation,
            permission_type: self.permission_type,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
