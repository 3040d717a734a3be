// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Deletes the ACLs that match filters.
#[derive(Clone, Debug, PartialEq)]
pub struct DeleteAclsRequest<'a> {
    /// An ACL is deleted if it matches any of these filters.
    ///
    /// Versions 1 to 3.
    pub filters: Vec<DeleteAclsFilter<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DeleteAclsRequest<'_> {
    fn default() -> Self {
        Self {
            filters: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DeleteAclsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(31);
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
            return Err(cannot_decode_version(r, "DeleteAclsRequest", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            filters: r.array(form, version, DeleteAclsFilter::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=3) {
            return Err(cannot_encode_version("DeleteAclsRequest", version));
        }
        let form = Form::of(version >= 2);
        w.array(form, &self.filters, version, DeleteAclsFilter::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> DeleteAclsRequest<'static> {
        DeleteAclsRequest {
            filters: self.filters.into_iter().map(DeleteAclsFilter::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for DeleteAclsRequest<'_> {
    const API_KEY: ApiKey = DeleteAclsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        DeleteAclsRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.filters, |it| topic_names::resource(it.resource_type_filter, it.resource_name_filter.as_mut(), &mut keep));
    }
}

/// A struct within [`DeleteAclsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct DeleteAclsFilter<'a> {
    /// Resource type that the ACLs must have: 1 any, 2 topic, 3 group, 4 cluster, 5 transactional id, 6 delegation token, 7 user.
    ///
    /// Versions 1 to 3.
    pub resource_type_filter: i8,
    /// Resource name that the ACLs must match; null for any.
    ///
    /// Versions 1 to 3, nullable. Default: empty, not `None`.
    pub resource_name_filter: Option<Cow<'a, str>>,
    /// Which ACLs the name selects: 1 those with this name, 2 all that apply to a resource of this name, 3 literal ones with this name, 4 prefixed ones with this name.
    ///
    /// Versions 1 to 3. Default: `3`.
    pub pattern_type_filter: i8,
    /// Principal that the ACLs must name; null for any.
    ///
    /// Versions 1 to 3, nullable. Default: empty, not `None`.
    pub principal_filter: Option<Cow<'a, str>>,
    /// Host that the ACLs must name; null for any.
    ///
    /// Versions 1 to 3, nullable. Default: empty, not `None`.
    pub host_filter: Option<Cow<'a, str>>,
    /// Operation that the ACLs must name, numbered as in `CreateAclsRequest`; 1 for any.
    ///
    /// Versions 1 to 3.
    pub operation: i8,
    /// Matches the ACLs that deny (2) or allow (3) the operation, or both (1).
    ///
    /// Versions 1 to 3.
    pub permission_type: i8,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for DeleteAclsFilter<'_> {
    fn default() -> Self {
        Self {
            resource_type_filter: 0,
            resource_name_filter: Some(Cow::Borrowed("")),
            pattern_type_filter: 3,
            principal_filter: Some(Cow::Borrowed("")),
            host_filter: Some(Cow::Borrowed("")),
            operation: 0,
            permission_type: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> DeleteAclsFilter<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            resource_type_filter: r.i8()?,
            resource_name_filter: r.nullable_string_as(form)?,
            pattern_type_filter: r.i8()?,
            principal_filter: r.nullable_string_as(form)?,
            host_filter: r.nullable_string_as(form)?,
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
        w.i8(self.resource_type_filter);
        match &self.resource_name_filter { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.i8(self.pattern_type_filter);
        match &self.principal_filter { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        match &self.host_filter { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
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
    pub fn into_owned(self) -> DeleteAclsFilter<'static> {
        DeleteAclsFilter {
            resource_type_filter: self.resource_type_filter,
            resource_name_filter: self.resource_name_filter.map(|value| Cow::Owned(value.into_owned())),
            pattern_type_filter: self.pattern_type_filter,
            principal_filter: self.principal_filter.map(|value| Cow::Owned(value.into_owned())),
            host_filter: self.host_filter.map(|value| Cow::Owned(value.into_owned())),
            operation: self.operation,
            permission_type: self.permission_type,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
