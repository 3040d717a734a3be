// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Stores the processors and state stores of a streams group's topology, for tools that display them.
#[derive(Clone, Debug, PartialEq)]
pub struct StreamsGroupTopologyDescriptionUpdateRequest<'a> {
    /// Id of the group.
    ///
    /// Version 0.
    pub group_id: Cow<'a, str>,
    /// Id of the member within its group.
    ///
    /// Version 0.
    pub member_id: Cow<'a, str>,
    /// Epoch of the topology that is described.
    ///
    /// Version 0.
    pub topology_epoch: i32,
    /// The processors and state stores of the topology.
    ///
    /// Version 0.
    pub topology_description: TopologyDescription<'a>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for StreamsGroupTopologyDescriptionUpdateRequest<'_> {
    fn default() -> Self {
        Self {
            group_id: Cow::Borrowed(""),
            member_id: Cow::Borrowed(""),
            topology_epoch: 0,
            topology_description: TopologyDescription::default(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> StreamsGroupTopologyDescriptionUpdateRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(93);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 0;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 0;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_decode_version(r, "StreamsGroupTopologyDescriptionUpdateRequest", version));
        }
        let form = Form::of(version >= 0);
        Ok(Self {
            group_id: r.string_as(form)?,
            member_id: r.string_as(form)?,
            topology_epoch: r.i32()?,
            topology_description: TopologyDescription::decode(r, version)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=0) {
            return Err(cannot_encode_version("StreamsGroupTopologyDescriptionUpdateRequest", version));
        }
        let form = Form::of(version >= 0);
        w.string_as(form, &self.group_id)?;
        w.string_as(form, &self.member_id)?;
        w.i32(self.topology_epoch);
        self.topology_description.encode(w, version)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> StreamsGroupTopologyDescriptionUpdateRequest<'static> {
        StreamsGroupTopologyDescriptionUpdateRequest {
            group_id: Cow::Owned(self.group_id.into_owned()),
            member_id: Cow::Owned(self.member_id.into_owned()),
            topology_epoch: self.topology_epoch,
            topology_description: self.topology_description.into_owned(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for StreamsGroupTopologyDescriptionUpdateRequest<'_> {
    const API_KEY: ApiKey = StreamsGroupTopologyDescriptionUpdateRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        StreamsGroupTopologyDescriptionUpdateRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.topology_description.subtopologies, |it| topic_names::list(&mut it.nodes, |it| topic_names::list(&mut it.source_topics, |it| topic_names::name(it, &mut keep)) && topic_names::nullable(&mut it.sink_topic, |it| topic_names::name(it, &mut keep))));
        topic_names::list(&mut self.topology_description.global_stores, |it| topic_names::list(&mut it.source.source_topics, |it| topic_names::name(it, &mut keep)) && topic_names::nullable(&mut it.source.sink_topic, |it| topic_names::name(it, &mut keep)) && topic_names::list(&mut it.processor.source_topics, |it| topic_names::name(it, &mut keep)) && topic_names::nullable(&mut it.processor.sink_topic, |it| topic_names::name(it, &mut keep)));
    }
}

/// A struct within [`StreamsGroupTopologyDescriptionUpdateRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopologyDescription<'a> {
    /// The parts of the topology that run as separate tasks.
    ///
    /// Version 0.
    pub subtopologies: Vec<TopologyDescriptionSubtopology<'a>>,
    /// The state stores of which each instance of the application has a full copy.
    ///
    /// Version 0.
    pub global_stores: Vec<TopologyDescriptionGlobalStore<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopologyDescription<'_> {
    fn default() -> Self {
        Self {
            subtopologies: Vec::new(),
            global_stores: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopologyDescription<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            subtopologies: r.array(form, version, TopologyDescriptionSubtopology::decode)?,
            global_stores: r.array(form, version, TopologyDescriptionGlobalStore::decode)?,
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
        w.array(form, &self.subtopologies, version, TopologyDescriptionSubtopology::encode)?;
        w.array(form, &self.global_stores, version, TopologyDescriptionGlobalStore::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopologyDescription<'static> {
        TopologyDescription {
            subtopologies: self.subtopologies.into_iter().map(TopologyDescriptionSubtopology::into_owned).collect(),
            global_stores: self.global_stores.into_iter().map(TopologyDescriptionGlobalStore::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupTopologyDescriptionUpdateRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopologyDescriptionSubtopology<'a> {
    /// Id of the subtopology, unique within the topology.
    ///
    /// Version 0.
    pub subtopology_id: Cow<'a, str>,
    /// The sources, processors and sinks of the subtopology.
    ///
    /// Version 0.
    pub nodes: Vec<TopologyDescriptionNode<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopologyDescriptionSubtopology<'_> {
    fn default() -> Self {
        Self {
            subtopology_id: Cow::Borrowed(""),
            nodes: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopologyDescriptionSubtopology<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            subtopology_id: r.string_as(form)?,
            nodes: r.array(form, version, TopologyDescriptionNode::decode)?,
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
        w.array(form, &self.nodes, version, TopologyDescriptionNode::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopologyDescriptionSubtopology<'static> {
        TopologyDescriptionSubtopology {
            subtopology_id: Cow::Owned(self.subtopology_id.into_owned()),
            nodes: self.nodes.into_iter().map(TopologyDescriptionNode::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupTopologyDescriptionUpdateRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopologyDescriptionNode<'a> {
    /// Name of the node, unique within the topology.
    ///
    /// Version 0.
    pub name: Cow<'a, str>,
    /// 1 for a source, 2 for a processor, 3 for a sink.
    ///
    /// Version 0.
    pub node_type: i8,
    /// Names of the topics that a source reads; empty for other nodes.
    ///
    /// Version 0.
    pub source_topics: Vec<Cow<'a, str>>,
    /// Name of the topic that a sink writes; null for other nodes, and if the topic is chosen for each record.
    ///
    /// Version 0, nullable. Default: `None`.
    pub sink_topic: Option<Cow<'a, str>>,
    /// Names of the state stores that a processor uses.
    ///
    /// Version 0.
    pub stores: Vec<Cow<'a, str>>,
    /// Names of the nodes that get this node's records.
    ///
    /// Version 0.
    pub successors: Vec<Cow<'a, str>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopologyDescriptionNode<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            node_type: 0,
            source_topics: Vec::new(),
            sink_topic: None,
            stores: Vec::new(),
            successors: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopologyDescriptionNode<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            name: r.string_as(form)?,
            node_type: r.i8()?,
            source_topics: r.strings(form)?,
            sink_topic: r.nullable_string_as(form)?,
            stores: r.strings(form)?,
            successors: r.strings(form)?,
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
        w.i8(self.node_type);
        w.strings(form, &self.source_topics)?;
        match &self.sink_topic { Some(value) => { w.string_as(form, value)?; } None => { w.nullable_string_as(form, None)?; } }
        w.strings(form, &self.stores)?;
        w.strings(form, &self.successors)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopologyDescriptionNode<'static> {
        TopologyDescriptionNode {
            name: Cow::Owned(self.name.into_owned()),
            node_type: self.node_type,
            source_topics: self.source_topics.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            sink_topic: self.sink_topic.map(|value| Cow::Owned(value.into_owned())),
            stores: self.stores.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            successors: self.successors.into_iter().map(|item| Cow::Owned(item.into_owned())).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`StreamsGroupTopologyDescriptionUpdateRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct TopologyDescriptionGlobalStore<'a> {
    /// The node that reads the store's topic.
    ///
    /// Version 0.
    pub source: TopologyDescriptionNode<'a>,
    /// The node that writes the records to the store.
    ///
    /// Version 0.
    pub processor: TopologyDescriptionNode<'a>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for TopologyDescriptionGlobalStore<'_> {
    fn default() -> Self {
        Self {
            source: TopologyDescriptionNode::default(),
            processor: TopologyDescriptionNode::default(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> TopologyDescriptionGlobalStore<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 0);
        Ok(Self {
            source: TopologyDescriptionNode::decode(r, version)?,
            processor: TopologyDescriptionNode::decode(r, version)?,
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
        self.source.encode(w, version)?;
        self.processor.encode(w, version)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> TopologyDescriptionGlobalStore<'static> {
        TopologyDescriptionGlobalStore {
            source: self.source.into_owned(),
            processor: self.processor.into_owned(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
