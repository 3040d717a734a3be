// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Moves replicas of a broker to other log directories.
#[derive(Clone, Debug, PartialEq)]
pub struct AlterReplicaLogDirsRequest<'a> {
    /// The target directories, each with the replicas to move there.
    ///
    /// Versions 1 to 2.
    pub dirs: Vec<AlterReplicaLogDir<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AlterReplicaLogDirsRequest<'_> {
    fn default() -> Self {
        Self {
            dirs: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AlterReplicaLogDirsRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(34);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 2;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_decode_version(r, "AlterReplicaLogDirsRequest", version));
        }
        let form = Form::of(version >= 2);
        Ok(Self {
            dirs: r.array(form, version, AlterReplicaLogDir::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_encode_version("AlterReplicaLogDirsRequest", version));
        }
        let form = Form::of(version >= 2);
        w.array(form, &self.dirs, version, AlterReplicaLogDir::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AlterReplicaLogDirsRequest<'static> {
        AlterReplicaLogDirsRequest {
            dirs: self.dirs.into_iter().map(AlterReplicaLogDir::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for AlterReplicaLogDirsRequest<'_> {
    const API_KEY: ApiKey = AlterReplicaLogDirsRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AlterReplicaLogDirsRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.dirs, |it| topic_names::list(&mut it.topics, |it| topic_names::name(&mut it.name, &mut keep)));
    }
}

/// A struct within [`AlterReplicaLogDirsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct AlterReplicaLogDir<'a> {
    /// Absolute path of the log directory.
    ///
    /// Versions 1 to 2.
    pub path: Cow<'a, str>,
    /// The replicas to move to the directory, by topic.
    ///
    /// Versions 1 to 2.
    pub topics: Vec<AlterReplicaLogDirTopic<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AlterReplicaLogDir<'_> {
    fn default() -> Self {
        Self {
            path: Cow::Borrowed(""),
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AlterReplicaLogDir<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            path: r.string_as(form)?,
            topics: r.array(form, version, AlterReplicaLogDirTopic::decode)?,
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
        w.string_as(form, &self.path)?;
        w.array(form, &self.topics, version, AlterReplicaLogDirTopic::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AlterReplicaLogDir<'static> {
        AlterReplicaLogDir {
            path: Cow::Owned(self.path.into_owned()),
            topics: self.topics.into_iter().map(AlterReplicaLogDirTopic::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AlterReplicaLogDirsRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct AlterReplicaLogDirTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 1 to 2.
    pub name: Cow<'a, str>,
    /// Indexes of the partitions.
    ///
    /// Versions 1 to 2.
    pub partitions: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AlterReplicaLogDirTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AlterReplicaLogDirTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 2);
        Ok(Self {
            name: r.string_as(form)?,
            partitions: r.array_of(form, Reader::i32)?,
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
        w.string_as(form, &self.name)?;
        w.array_of(form, &self.partitions, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AlterReplicaLogDirTopic<'static> {
        AlterReplicaLogDirTopic {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
