//! The schemas that a scan has loaded. A lane cannot wait, so it stops at a record whose schema is not among them.

use std::{cell::OnceCell, collections::BTreeMap, sync::Arc};

use ottla_client::RecordView;

use crate::schemas::{
    DecodeError, Decoder, Decoding, Format, LoadedSchema, Notation, Part, Raw, SchemaId,
    limits::CACHED_BYTES,
};

/// The most schemas that a scan holds.
const MAX_SCHEMAS: usize = 1000;
/// No further id is looked up after this many have failed. Binary data can look like countless ids.
const MAX_FAILURES: usize = 200;

pub(super) type Needed = (Part, SchemaId);
type Loading = Result<Arc<LoadedSchema>, DecodeError>;

pub(super) struct Schemas {
    decoder: Decoder,
    loaded: BTreeMap<Needed, Loading>,
    text_bytes: usize,
    failures: usize,
    /// The result for all other ids after [`MAX_FAILURES`].
    given_up: Loading,
}

impl Schemas {
    pub(super) fn new(decoder: Decoder) -> Self {
        Self {
            decoder,
            loaded: BTreeMap::new(),
            text_bytes: 0,
            failures: 0,
            given_up: Err(DecodeError::schema(format!(
                "The schema was not looked up, because {MAX_FAILURES} other ids have failed."
            ))),
        }
    }

    pub(super) fn decodes(&self) -> bool {
        self.decoder.decodes(Part::Key) || self.decoder.decodes(Part::Value)
    }

    /// An id that must be loaded before `view` can be decoded.
    pub(super) fn missing(&self, view: &RecordView<'_>) -> Option<Needed> {
        let needed = |part| Some((part, self.decoder.needs(Raw::of_view(part, view))?));
        let mut needed = [Part::Key, Part::Value].into_iter().filter_map(needed);
        needed.find(|it| self.failures < MAX_FAILURES && !self.loaded.contains_key(it))
    }

    /// Loads an id, and returns the reason if that fails.
    pub(super) async fn load(&mut self, (part, id): Needed) -> Option<DecodeError> {
        let loading = self.decoder.load(part, id).await;
        // Two schemas of any size fit, so a record's key and value are loaded together at the second attempt.
        if self.loaded.len() >= MAX_SCHEMAS
            || self.text_bytes > CACHED_BYTES && self.loaded.values().flatten().count() > 1
        {
            self.loaded.retain(|_, it| it.is_err());
            self.text_bytes = 0;
        }
        match &loading {
            Ok(schema) => self.text_bytes += schema.text_bytes(),
            Err(_) => self.failures += 1,
        }
        self.loaded.insert((part, id), loading.clone());
        loading.err()
    }

    fn schema(&self, raw: Raw<'_>) -> Option<&Loading> {
        let id = self.decoder.needs(raw)?;
        Some(self.loaded.get(&(raw.part, id)).unwrap_or(&self.given_up))
    }
}

/// A record whose key and value are decoded when they are first needed.
pub(super) struct Lazy<'a> {
    pub(super) view: &'a RecordView<'a>,
    schemas: Option<&'a Schemas>,
    key: OnceCell<Decoding>,
    value: OnceCell<Decoding>,
}

impl<'a> Lazy<'a> {
    pub(super) const fn new(view: &'a RecordView<'a>, schemas: Option<&'a Schemas>) -> Self {
        Self {
            view,
            schemas,
            key: OnceCell::new(),
            value: OnceCell::new(),
        }
    }

    pub(super) fn get(&self, part: Part) -> &Decoding {
        let cell = match part {
            Part::Key => &self.key,
            Part::Value => &self.value,
        };
        cell.get_or_init(|| self.decode(part, &self.schemas?.decoder.notation))
    }

    pub(super) fn decode(&self, part: Part, notation: &Notation) -> Decoding {
        let (schemas, raw) = (self.schemas?, Raw::of_view(part, self.view));
        schemas.decoder.read(raw, schemas.schema(raw), notation)
    }

    /// The format of the value's schema, if that is loaded.
    pub(super) fn value_format(&self) -> Option<Format> {
        let loading = self.schemas?.schema(Raw::of_view(Part::Value, self.view))?;
        Some(loading.as_ref().ok()?.schema().format())
    }

    /// Whether `part` would have to be decoded to be searched.
    pub(super) fn needs_decoding(&self, part: Part) -> bool {
        self.schemas
            .is_some_and(|it| it.decoder.is_wrongly_text(Raw::of_view(part, self.view)))
    }

    /// The decoded key and value.
    pub(super) fn finish(mut self) -> (Decoding, Decoding) {
        self.get(Part::Key);
        self.get(Part::Value);
        (self.key.take().flatten(), self.value.take().flatten())
    }
}
