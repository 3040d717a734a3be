// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Value of a coordinator's record: the topology of a streams group.
#[derive(Clone, Debug, PartialEq)]
pub struct StreamsGroupTopologyValue<'a> {
    /// Epoch of the topology, which the application raises when it changes the topology.
    ///
    /// Version 0.
    pub epoch: i32,
    /// The parts of the topology that run as separate tasks.
    ///
    /// Version 0.
    pub subtopologies: Vec<Subtopology<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for StreamsGroupTopologyValue<'_> {
    fn default() -> Self {
        Self {
            epoch: 0,
            subtopologies: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> StreamsGroupTopologyValue<'a> {
    /// The number that identifies this type of record in the log.
    pub const TYPE: i16 = 23;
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
        Ok(Self {
            epoch: r.i32()?,
            subtopologies: r.array(form, version, Subtopology::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 0);
        w.i32(self.epoch);
        w.array(form, &self.subtopologies, version, Subtopology::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> StreamsGroupTopologyValue<'static> {
        StreamsGroupTopologyValue {
            epoch: self.epoch,
            subtopologies: self.subtopologies.into_iter().map(Subtopology::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupTopologyValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct Subtopology<'a> {
    /// Id of the subtopology, unique within the topology.
    ///
    /// Version 0.
    pub subtopology_id: Cow<'a, str>,
    /// Names of the topics that the subtopology reads, apart from repartition topics.
    ///
    /// Version 0.
    pub source_topics: Vec<Cow<'a, str>>,
    /// Regular expressions for the names of further topics that the subtopology reads.
    ///
    /// Version 0.
    pub source_topic_regex: Vec<Cow<'a, str>>,
    /// The topics that log the changes of the subtopology's state stores.
    ///
    /// Version 0.
    pub state_changelog_topics: Vec<TopicInfo<'a>>,
    /// Names of the repartition topics that the subtopology writes.
    ///
    /// Version 0.
    pub repartition_sink_topics: Vec<Cow<'a, str>>,
    /// The repartition topics that the subtopology reads.
    ///
    /// Version 0.
    pub repartition_source_topics: Vec<TopicInfo<'a>>,
    /// Groups of topics that must have the same number of partitions.
    ///
    /// Version 0.
    pub copartition_groups: Vec<CopartitionGroup<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for Subtopology<'_> {
    fn default() -> Self {
        Self {
            subtopology_id: Cow::Borrowed(""),
            source_topics: Vec::new(),
            source_topic_regex: Vec::new(),
            state_changelog_topics: Vec::new(),
            repartition_sink_topics: Vec::new(),
            repartition_source_topics: Vec::new(),
            copartition_groups: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> Subtopology<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            subtopology_id: r.string_as(form)?,
            source_topics: r.strings(form)?,
            source_topic_regex: r.strings(form)?,
            state_changelog_topics: r.array(form, version, TopicInfo::decode)?,
            repartition_sink_topics: r.strings(form)?,
            repartition_source_topics: r.array(form, version, TopicInfo::decode)?,
            copartition_groups: r.array(form, version, CopartitionGroup::decode)?,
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
        w.string_as(form, &self.subtopology_id)?;
        w.strings(form, &self.source_topics)?;
        w.strings(form, &self.source_topic_regex)?;
        w.array(form, &self.state_changelog_topics, version, TopicInfo::encode)?;
        w.strings(form, &self.repartition_sink_topics)?;
        w.array(form, &self.repartition_source_topics, version, TopicInfo::encode)?;
        w.array(form, &self.copartition_groups, version, CopartitionGroup::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> Subtopology<'static> {
        Subtopology {
            subtopology_id: Cow::Owned(self.subtopology_id.into_owned()),
            source_topics: self.source_topics.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            source_topic_regex: self.source_topic_regex.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            state_changelog_topics: self.state_changelog_topics.into_iter().map(TopicInfo::into_owned).collect(),
            repartition_sink_topics: self.repartition_sink_topics.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            repartition_source_topics: self.repartition_source_topics.into_iter().map(TopicInfo::into_owned).collect(),
            copartition_groups: self.copartition_groups.into_iter().map(CopartitionGroup::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupTopologyValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct CopartitionGroup<'a> {
    /// Positions in the subtopology's `source_topics`.
    ///
    /// Version 0.
    pub source_topics: Vec<i16>,
    /// Positions in the subtopology's `source_topic_regex`.
    ///
    /// Version 0.
    pub source_topic_regex: Vec<i16>,
    /// Positions in the subtopology's `repartition_source_topics`.
    ///
    /// Version 0.
    pub repartition_source_topics: Vec<i16>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for CopartitionGroup<'_> {
    fn default() -> Self {
        Self {
            source_topics: Vec::new(),
            source_topic_regex: Vec::new(),
            repartition_source_topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> CopartitionGroup<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            source_topics: r.array_of(form, Reader::i16)?,
            source_topic_regex: r.array_of(form, Reader::i16)?,
            repartition_source_topics: r.array_of(form, Reader::i16)?,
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
        w.array_of(form, &self.source_topics, Writer::i16)?;
        w.array_of(form, &self.source_topic_regex, Writer::i16)?;
        w.array_of(form, &self.repartition_source_topics, Writer::i16)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> CopartitionGroup<'static> {
        CopartitionGroup {
            source_topics: self.source_topics,
            source_topic_regex: self.source_topic_regex,
            repartition_source_topics: self.repartition_source_topics,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupTopologyValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicConfig<'a> {
    /// Name of the setting.
    ///
    /// Version 0.
    pub key: Cow<'a, str>,
    /// Value of the setting.
    ///
    /// Version 0.
    pub value: Cow<'a, str>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicConfig<'_> {
    fn default() -> Self {
        Self {
            key: Cow::Borrowed(""),
            value: Cow::Borrowed(""),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicConfig<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            key: r.string_as(form)?,
            value: r.string_as(form)?,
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
        w.string_as(form, &self.key)?;
        w.string_as(form, &self.value)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicConfig<'static> {
        TopicConfig {
            key: Cow::Owned(self.key.into_owned()),
            value: Cow::Owned(self.value.into_owned()),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupTopologyValue`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopicInfo<'a> {
    /// Name of the topic.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// Number of partitions of the topic; 0 if it follows from the topology.
    ///
    /// Version 0.
    pub partitions: i32,
    /// Replicas of each partition; 0 for the broker's default.
    ///
    /// Version 0.
    pub replication_factor: i16,
    /// Settings with which the topic is created.
    ///
    /// Version 0.
    pub topic_configs: Vec<TopicConfig<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopicInfo<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: 0,
            replication_factor: 0,
            topic_configs: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopicInfo<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: r.string_as(form)?,
            partitions: r.i32()?,
            replication_factor: r.i16()?,
            topic_configs: r.array(form, version, TopicConfig::decode)?,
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
        w.i32(self.partitions);
        w.i16(self.replication_factor);
        w.array(form, &self.topic_configs, version, TopicConfig::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopicInfo<'static> {
        TopicInfo {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions,
            replication_factor: self.replication_factor,
            topic_configs: self.topic_configs.into_iter().map(TopicConfig::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
