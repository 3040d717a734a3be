// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Asks which topics and brokers there are, and who leads each partition.
#[derive(Clone, Debug, PartialEq)]
pub struct MetadataRequest<'a> {
    /// The topics; null for all. At version 0, an empty list means all.
    ///
    /// Versions 0 to 13, nullable in versions 1 to 13. Default: empty, not `None`.
    pub topics: Option<Vec<MetadataRequestTopic<'a>>>,
    /// Whether to create topics that do not exist, if the broker's configuration allows it.
    ///
    /// Versions 4 to 13. Other versions refuse any value but the default. Default: `true`.
    pub allow_auto_topic_creation: bool,
    /// Whether to return the operations that the client may perform on the cluster.
    ///
    /// Versions 8 to 10. Other versions refuse any value but the default.
    pub include_cluster_authorized_operations: bool,
    /// Whether to return the operations that the client may perform on each topic.
    ///
    /// Versions 8 to 13. Other versions refuse any value but the default.
    pub include_topic_authorized_operations: bool,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for MetadataRequest<'_> {
    fn default() -> Self {
        Self {
            topics: Some(Vec::new()),
            allow_auto_topic_creation: true,
            include_cluster_authorized_operations: false,
            include_topic_authorized_operations: false,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> MetadataRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(3);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 13;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 9;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=13) {
            return Err(cannot_decode_version(r, "MetadataRequest", version));
        }
        let form = Form::of(version >= 9);
        Ok(Self {
            topics: if version >= 1 { r.nullable_array(form, version, MetadataRequestTopic::decode)? } else { Some(r.array(form, version, MetadataRequestTopic::decode)?) },
            allow_auto_topic_creation: if version >= 4 { r.bool()? } else { true },
            include_cluster_authorized_operations: if (8..=10).contains(&version) { r.bool()? } else { false },
            include_topic_authorized_operations: if version >= 8 { r.bool()? } else { false },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=13) {
            return Err(cannot_encode_version("MetadataRequest", version));
        }
        let form = Form::of(version >= 9);
        match &self.topics { Some(value) => { w.array(form, value, version, MetadataRequestTopic::encode)?; } None => { if version >= 1 { w.null_array_as(form); } else { return Err(null_in_version("topics", version)); } } }
        if version >= 4 { w.bool(self.allow_auto_topic_creation); } else if !self.allow_auto_topic_creation {
            return Err(not_in_version("allowAutoTopicCreation", version));
        }
        if (8..=10).contains(&version) { w.bool(self.include_cluster_authorized_operations); } else if self.include_cluster_authorized_operations {
            return Err(not_in_version("includeClusterAuthorizedOperations", version));
        }
        if version >= 8 { w.bool(self.include_topic_authorized_operations); } else if self.include_topic_authorized_operations {
            return Err(not_in_version("includeTopicAuthorizedOperations", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> MetadataRequest<'static> {
        MetadataRequest {
            topics: self.topics.map(|value| value.into_iter().map(MetadataRequestTopic::into_owned).collect()),
            allow_auto_topic_creation: self.allow_auto_topic_creation,
            include_cluster_authorized_operations: self.include_cluster_authorized_operations,
            include_topic_authorized_operations: self.include_topic_authorized_operations,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for MetadataRequest<'_> {
    const API_KEY: ApiKey = MetadataRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        MetadataRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::nullable(&mut self.topics, |it| topic_names::list(it, |it| topic_names::nullable(&mut it.name, |it| topic_names::name(it, &mut keep))));
    }
}

/// A struct within [`MetadataRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct MetadataRequestTopic<'a> {
    /// Id of the topic, which brokers accept from version 12; zero to ask by name.
    ///
    /// Versions 10 to 13. Other versions need `name`, and refuse this field without it.
    pub topic_id: Uuid,
    /// Name of the topic; null to ask by id, which brokers accept from version 12.
    ///
    /// Versions 0 to 13, nullable in versions 10 to 13. Default: empty, not `None`.
    pub name: Option<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for MetadataRequestTopic<'_> {
    fn default() -> Self {
        Self {
            topic_id: Uuid::ZERO,
            name: Some(Cow::Borrowed("")),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> MetadataRequestTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 9);
        Ok(Self {
            topic_id: if version >= 10 { r.uuid()? } else { Uuid::ZERO },
            name: if version >= 10 { r.nullable_string_as(form)? } else { Some(r.string_as(form)?) },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 9);
        if version >= 10 { w.uuid(self.topic_id); } else if self.topic_id != Uuid::ZERO && self.name.as_ref().is_none_or(|value| value.is_empty()) {
            return Err(needs_other("MetadataRequestTopic::topic_id", version, "name"));
        }
        match &self.name { Some(value) => { w.string_as(form, value)?; } None => { if version >= 10 { w.nullable_string_as(form, None)?; } else { return Err(null_in_version("name", version)); } } }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> MetadataRequestTopic<'static> {
        MetadataRequestTopic {
            topic_id: self.topic_id,
            name: self.name.map(|value| Cow::Owned(value.into_owned())),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
