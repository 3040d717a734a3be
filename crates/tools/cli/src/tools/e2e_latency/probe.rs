//! The record that is sent, and its comparison with the records that arrive.

use std::ops::ControlFlow;

use ottla_client::{Decompressor, Header, PartitionBatches, RecordView};
use ottla_types::Saturate;
use ottla_wire::text;

use crate::{
    args::options::Parsed,
    java::exception::Exception,
    shared::perf::{check_record_size, random::Congruential},
};

/// A record in which each part repeats one random letter.
#[derive(Debug)]
pub(super) struct Probe {
    pub(super) key: Vec<u8>,
    pub(super) value: Vec<u8>,
    headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Probe {
    /// A record with the sizes of the options.
    pub(super) fn of(parsed: &Parsed) -> Result<Self, Exception> {
        let size = |name: &str| -> Result<usize, Exception> {
            Ok(parsed.number(name)?.unwrap_or_default().saturate())
        };
        let (key, value) = (size("record-key-size")?, size("record-size")?);
        let (header_key, header_value) =
            (size("record-header-key-size")?, size("record-header-size")?);
        let is_null = parsed.number("record-header-size")? == Some(-1);
        let count = size("num-headers")?;
        let header = size_of::<(Vec<u8>, Vec<u8>)>() + header_key + header_value;
        check_record_size(header.saturating_mul(count).saturating_add(key + value) as u64)?;
        let header = || {
            (
                vec![0; header_key],
                (!is_null).then(|| vec![0; header_value]),
            )
        };
        Ok(Self {
            key: vec![0; key],
            value: vec![0; value],
            headers: std::iter::repeat_with(header).take(count).collect(),
        })
    }

    /// Chooses new letters.
    pub(super) fn refill(&mut self, random: &mut Congruential) {
        self.key.fill(random.letter());
        self.value.fill(random.letter());
        for (key, value) in &mut self.headers {
            key.fill(random.letter());
            if let Some(value) = value {
                value.fill(random.letter());
            }
        }
    }

    pub(super) fn headers(&self) -> Vec<Header<'_>> {
        let headers = self.headers.iter().map(|(key, value)| Header {
            key,
            value: value.as_deref(),
        });
        headers.collect()
    }

    /// Returns the number of fetched records. Fails if the first one differs from this record.
    pub(super) fn compare(
        &self,
        fetched: &[PartitionBatches],
        decompressor: &mut Decompressor,
    ) -> Result<usize, Exception> {
        let (mut count, mut difference) = (0, None);
        for batches in fetched {
            batches.for_each(decompressor, |consumed| {
                if count == 0 {
                    difference = self.difference(&consumed.record);
                }
                count += 1;
                ControlFlow::Continue(())
            })?;
        }
        difference.map(mismatch).map_or(Ok(count), Err)
    }

    fn difference(&self, read: &RecordView<'_>) -> Option<String> {
        let differs = |part: &str, read: &str, sent: &str| {
            format!(
                "The message {part} read [{read}] did not match the message {part} sent [{sent}]"
            )
        };
        if read.value != Some(&self.value) {
            let value = text(read.value.unwrap_or(b"null"));
            return Some(differs("value", &value, &text(&self.value)));
        }
        let Some(key) = read.key else {
            return Some("Expected message key but received null".to_owned());
        };
        if key != self.key {
            return Some(differs("key", &text(key), &text(&self.key)));
        }
        let (sent, read): (_, Vec<_>) = (self.headers(), read.headers.collect());
        if sent.is_empty() || sent == read {
            return None;
        }
        Some(match read.iter().zip(&sent).find(|(a, b)| a != b) {
            Some((read, sent)) => differs("header", &header_text(read), &header_text(sent)),
            None if read.is_empty() => "Expected message headers but received none".to_owned(),
            None => "Header count mismatch between sent and received messages".to_owned(),
        })
    }
}

fn header_text(header: &Header<'_>) -> String {
    let key = text(header.key);
    let Some(value) = header.value else {
        return format!("{key}:null");
    };
    let numbers: Vec<_> = value.iter().map(|byte| byte.cast_signed()).collect();
    format!("{key}:{numbers:?}")
}

/// The error for a result other than the record that was sent.
pub(super) fn mismatch(message: String) -> Exception {
    Exception::new("java.lang.RuntimeException", message)
}
