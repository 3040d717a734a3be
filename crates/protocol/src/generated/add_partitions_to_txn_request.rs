// Written by `cargo xtask codegen` from crates/protocol/schema; do not edit.

#[allow(unused_imports, reason = "one list for all messages")]
use super::super::prelude::*;

/// Adds partitions to a transaction, or verifies that they are in it.
#[derive(Clone, Debug, PartialEq)]
pub struct AddPartitionsToTxnRequest<'a> {
    /// The transactions, as brokers send them; clients use the versions before 4.
    ///
    /// Versions 4 to 5. Other versions refuse any value but the default.
    pub transactions: Vec<AddPartitionsToTxnTransaction<'a>>,
    /// `transactional.id` of the producer.
    ///
    /// Versions 0 to 3. Other versions refuse any value but the default.
    pub v3_and_below_transactional_id: Cow<'a, str>,
    /// Id of the producer, from `InitProducerId`.
    ///
    /// Versions 0 to 3. Other versions refuse any value but the default.
    pub v3_and_below_producer_id: i64,
    /// Epoch of the producer; brokers refuse requests with an older one.
    ///
    /// Versions 0 to 3. Other versions refuse any value but the default.
    pub v3_and_below_producer_epoch: i16,
    /// The partitions to add, by topic.
    ///
    /// Versions 0 to 3. Other versions refuse any value but the default.
    pub v3_and_below_topics: Vec<AddPartitionsToTxnTopic<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AddPartitionsToTxnRequest<'_> {
    fn default() -> Self {
        Self {
            transactions: Vec::new(),
            v3_and_below_transactional_id: Cow::Borrowed(""),
            v3_and_below_producer_id: 0,
            v3_and_below_producer_epoch: 0,
            v3_and_below_topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AddPartitionsToTxnRequest<'a> {
    /// The API of this message.
    pub const API_KEY: ApiKey = ApiKey(24);
    /// The oldest version.
    pub const MIN_VERSION: i16 = 0;
    /// The newest version.
    pub const MAX_VERSION: i16 = 5;
    /// The first flexible version, with compact lengths and tagged fields; the largest `i16` if there is none.
    pub const FLEXIBLE_FROM: i16 = 3;

    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed, or this type has no such version.
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_decode_version(r, "AddPartitionsToTxnRequest", version));
        }
        let form = Form::of(version >= 3);
        Ok(Self {
            transactions: if version >= 4 { r.array(form, version, AddPartitionsToTxnTransaction::decode)? } else { Vec::new() },
            v3_and_below_transactional_id: if version <= 3 { r.string_as(form)? } else { Cow::Borrowed("") },
            v3_and_below_producer_id: if version <= 3 { r.i64()? } else { 0 },
            v3_and_below_producer_epoch: if version <= 3 { r.i16()? } else { 0 },
            v3_and_below_topics: if version <= 3 { r.array(form, version, AddPartitionsToTxnTopic::decode)? } else { Vec::new() },
            unknown_tags: unknown_tags(r, form)?,
        })
    }

    /// Appends the encoding at `version` to `w`.
    ///
    /// # Errors
    /// If a field is set that `version` cannot express, or this type has no such version.
    pub fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        if !matches!(version, 0..=5) {
            return Err(cannot_encode_version("AddPartitionsToTxnRequest", version));
        }
        let form = Form::of(version >= 3);
        if version >= 4 { w.array(form, &self.transactions, version, AddPartitionsToTxnTransaction::encode)?; } else if !self.transactions.is_empty() {
            return Err(not_in_version("transactions", version));
        }
        if version <= 3 { w.string_as(form, &self.v3_and_below_transactional_id)?; } else if !self.v3_and_below_transactional_id.is_empty() {
            return Err(not_in_version("v3AndBelowTransactionalId", version));
        }
        if version <= 3 { w.i64(self.v3_and_below_producer_id); } else if self.v3_and_below_producer_id != 0 {
            return Err(not_in_version("v3AndBelowProducerId", version));
        }
        if version <= 3 { w.i16(self.v3_and_below_producer_epoch); } else if self.v3_and_below_producer_epoch != 0 {
            return Err(not_in_version("v3AndBelowProducerEpoch", version));
        }
        if version <= 3 { w.array(form, &self.v3_and_below_topics, version, AddPartitionsToTxnTopic::encode)?; } else if !self.v3_and_below_topics.is_empty() {
            return Err(not_in_version("v3AndBelowTopics", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AddPartitionsToTxnRequest<'static> {
        AddPartitionsToTxnRequest {
            transactions: self.transactions.into_iter().map(AddPartitionsToTxnTransaction::into_owned).collect(),
            v3_and_below_transactional_id: Cow::Owned(self.v3_and_below_transactional_id.into_owned()),
            v3_and_below_producer_id: self.v3_and_below_producer_id,
            v3_and_below_producer_epoch: self.v3_and_below_producer_epoch,
            v3_and_below_topics: self.v3_and_below_topics.into_iter().map(AddPartitionsToTxnTopic::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

impl Request for AddPartitionsToTxnRequest<'_> {
    const API_KEY: ApiKey = AddPartitionsToTxnRequest::API_KEY;

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        AddPartitionsToTxnRequest::encode(self, w, version)
    }

    fn retain_topics(&mut self, mut keep: impl FnMut(&mut Cow<'_, str>) -> bool) {
        topic_names::list(&mut self.transactions, |it| topic_names::list(&mut it.topics, |it| topic_names::name(&mut it.name, &mut keep)));
        topic_names::list(&mut self.v3_and_below_topics, |it| topic_names::name(&mut it.name, &mut keep));
    }
}

/// A struct within [`AddPartitionsToTxnRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct AddPartitionsToTxnTransaction<'a> {
    /// `transactional.id` of the producer.
    ///
    /// Versions 4 to 5.
    pub transactional_id: Cow<'a, str>,
    /// Id of the producer, from `InitProducerId`.
    ///
    /// Versions 4 to 5.
    pub producer_id: i64,
    /// Epoch of the producer; brokers refuse requests with an older one.
    ///
    /// Versions 4 to 5.
    pub producer_epoch: i16,
    /// Whether to check only that the partitions are in the transaction.
    ///
    /// Versions 4 to 5.
    pub verify_only: bool,
    /// The partitions to add or verify, by topic.
    ///
    /// Versions 4 to 5.
    pub topics: Vec<AddPartitionsToTxnTopic<'a>>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AddPartitionsToTxnTransaction<'_> {
    fn default() -> Self {
        Self {
            transactional_id: Cow::Borrowed(""),
            producer_id: 0,
            producer_epoch: 0,
            verify_only: false,
            topics: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AddPartitionsToTxnTransaction<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
        Ok(Self {
            transactional_id: if version >= 4 { r.string_as(form)? } else { Cow::Borrowed("") },
            producer_id: if version >= 4 { r.i64()? } else { 0 },
            producer_epoch: if version >= 4 { r.i16()? } else { 0 },
            verify_only: if version >= 4 { r.bool()? } else { false },
            topics: if version >= 4 { r.array(form, version, AddPartitionsToTxnTopic::decode)? } else { Vec::new() },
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
        if version >= 4 { w.string_as(form, &self.transactional_id)?; } else if !self.transactional_id.is_empty() {
            return Err(not_in_version("transactionalId", version));
        }
        if version >= 4 { w.i64(self.producer_id); } else if self.producer_id != 0 {
            return Err(not_in_version("producerId", version));
        }
        if version >= 4 { w.i16(self.producer_epoch); } else if self.producer_epoch != 0 {
            return Err(not_in_version("producerEpoch", version));
        }
        if version >= 4 { w.bool(self.verify_only); } else if self.verify_only {
            return Err(not_in_version("verifyOnly", version));
        }
        if version >= 4 { w.array(form, &self.topics, version, AddPartitionsToTxnTopic::encode)?; } else if !self.topics.is_empty() {
            return Err(not_in_version("topics", version));
        }
        if form == Form::Compact {
            self.unknown_tags.encode(w);
        }
        Ok(())
    }

    /// The same value, copied so that it borrows nothing.
    #[must_use]
    #[inline]
    pub fn into_owned(self) -> AddPartitionsToTxnTransaction<'static> {
        AddPartitionsToTxnTransaction {
            transactional_id: Cow::Owned(self.transactional_id.into_owned()),
            producer_id: self.producer_id,
            producer_epoch: self.producer_epoch,
            verify_only: self.verify_only,
            topics: self.topics.into_iter().map(AddPartitionsToTxnTopic::into_owned).collect(),
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}

/// A struct within [`AddPartitionsToTxnRequest`].
#[derive(Clone, Debug, PartialEq)]
pub struct AddPartitionsToTxnTopic<'a> {
    /// Name of the topic.
    ///
    /// Versions 0 to 5.
    pub name: Cow<'a, str>,
    /// Indexes of the partitions.
    ///
    /// Versions 0 to 5.
    pub partitions: Vec<i32>,
    /// Tagged fields that are not in the schema. Leave them empty in values that you build.
    pub unknown_tags: UnknownTags<'a>,
}

impl Default for AddPartitionsToTxnTopic<'_> {
    fn default() -> Self {
        Self {
            name: Cow::Borrowed(""),
            partitions: Vec::new(),
            unknown_tags: UnknownTags::default(),
        }
    }
}

impl<'a> AddPartitionsToTxnTopic<'a> {
    /// Decodes a value that was encoded at `version` from the front of `r`.
    ///
    /// # Errors
    /// If the bytes are incomplete or malformed.
    #[inline]
    pub fn decode(r: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError> {
        let form = Form::of(version >= 3);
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
        let form = Form::of(version >= 3);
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
    pub fn into_owned(self) -> AddPartitionsToTxnTopic<'static> {
        AddPartitionsToTxnTopic {
            name: Cow::Owned(self.name.into_owned()),
            partitions: self.partitions,
            unknown_tags: self.unknown_tags.into_owned(),
        }
    }
}
