// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Tells partition leaders how transactions ended.
#[derive(Clone, Debug, PartialEq)]
pub struct WriteTxnMarkersRequest<'a> {
    /// The transactions to end.
    ///
    /// Versions 1 to 2.
    pub markers: Vec<WritableTxnMarker<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for WriteTxnMarkersRequest<'_> {
    fn default() -> Self {
        Self {
            markers: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> WriteTxnMarkersRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(27);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 1;
    /// The newest version.
    pub const MAX_VERSION: i16 = 2;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 1;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_decode_version(r, "WriteTxnMarkersRequest", version));
        }
        let form = Form::of(version >= 1);
        Ok(Self {
            markers: r.array(form, version, WritableTxnMarker::decode)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 1..=2) {
            return Err(cannot_encode_version("WriteTxnMarkersRequest", version));
        }
        let form = Form::of(version >= 1);
        w.array(form, &self.markers, version, WritableTxnMarker::encode)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> WriteTxnMarkersRequest<'static> {
        WriteTxnMarkersRequest {
            markers: self.markers.into_iter().map(WritableTxnMarker::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for WriteTxnMarkersRequest<'_> {
    const API_KEY: ApiKey = WriteTxnMarkersRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        WriteTxnMarkersRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.markers, |it| topic_names::list(&mut it.topics, |it| topic_names::name(&mut it.name, &mut keep)));
    }
}

/// A struct within [`WriteTxnMarkersRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct WritableTxnMarker<'a> {
    /// Id of the producer, from `InitProducerId`.
    ///
    /// Versions 1 to 2.
    pub producer_id: i64,
    /// Epoch of the producer; brokers refuse requests with an older one.
    ///
    /// Versions 1 to 2.
    pub producer_epoch: i16,
    /// Whether the transaction was committed (true) or aborted (false).
    ///
    /// Versions 1 to 2.
    pub transaction_result: bool,
    /// The partitions that get the marker, by topic.
    ///
    /// Versions 1 to 2.
    pub topics: Vec<WritableTxnMarkerTopic<'a>>,
    /// Epoch of the transaction coordinator; partition leaders refuse markers with an older one.
    ///
    /// Versions 1 to 2.
    pub coordinator_epoch: i32,
    /// Level of `transaction.version` under which the transaction ran; from level 2, the marker must have a newer producer epoch than the records.
    ///
    /// Version 2. Other versions leave it out.
    pub transaction_version: i8,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for WritableTxnMarker<'_> {
    fn default() -> Self {
        Self {
            producer_id: 0,
            producer_epoch: 0,
            transaction_result: false,
            topics: Vec::new(),
            coordinator_epoch: 0,
            transaction_version: 0,
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> WritableTxnMarker<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
        Ok(Self {
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
            transaction_result: r.bool()?,
            topics: r.array(form, version, WritableTxnMarkerTopic::decode)?,
            coordinator_epoch: r.i32()?,
            transaction_version: if version >= 2 { r.i8()? } else { 0 },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 1);
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        w.bool(self.transaction_result);
        w.array(form, &self.topics, version, WritableTxnMarkerTopic::encode)?;
        w.i32(self.coordinator_epoch);
        if version >= 2 { w.i8(self.transaction_version); }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> WritableTxnMarker<'static> {
        WritableTxnMarker {
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            transaction_result: self.transaction_result,
            topics: self.topics.into_iter().map(WritableTxnMarkerTopic::into_owned).collect(),
            coordinator_epoch: self.coordinator_epoch,
            transaction_version: self.transaction_version,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`WriteTxnMarkersRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct WritableTxnMarkerTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 1 to 2.
    pub name: Cow<'a, str>,
    /// Indexes of the partitions.
    ///
    /// Versions 1 to 2.
    pub partition_indexes: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for WritableTxnMarkerTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partition_indexes: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> WritableTxnMarkerTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 1);
        Ok(Self {
            name: r.string_as(form)?,
            partition_indexes: r.array_of(form, Reader::i32)?,
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express.
    #[inline]
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let form = Form::of(version >= 1);
        w.string_as(form, &self.name)?;
        w.array_of(form, &self.partition_indexes, Writer::i32)?;
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> WritableTxnMarkerTopic<'static> {
        WritableTxnMarkerTopic {
            name: Cow::Owned(self.name.into_owned()),
            partition_indexes: self.partition_indexes,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
