//! The records of the coordinators' topics as JSON.

use ottla_client::RecordView;
use ottla_protocol::{
    RecordError, group::GroupKey, json::to_text, share::ShareKey, transaction::TransactionKey,
};

use crate::java::exception::Exception;

/// The coordinator that wrote the records.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Family {
    Group,
    Transaction,
    Share,
}

/// The record as JSON, if it is of one of `types`.
pub(super) fn to_json(
    family: Family,
    types: &[i16],
    record: &RecordView<'_>,
) -> Result<Option<String>, Exception> {
    let Some(key) = record.key else {
        return Ok(None);
    };
    let text = match family {
        Family::Group => group(types, key, record.value),
        Family::Transaction => transaction(types, key, record.value),
        Family::Share => share(types, key, record.value),
    };
    let cause = match text {
        Ok(text) => return Ok(text),
        Err(RecordError::UnknownType(_)) => return Ok(None),
        Err(_) if key.len() < 2 => "Could not read version from key's buffer.".to_owned(),
        Err(_) if record.value.is_some_and(|value| value.len() < 2) => {
            "Could not read version from value's buffer.".to_owned()
        }
        Err(error) => error.to_string(),
    };
    let offset = record.offset;
    let message = format!("Could not read record at offset {offset} due to: {cause}");
    Err(Exception::new("java.lang.RuntimeException", message))
}

macro_rules! json_of {
    ($name:ident, $key:ident) => {
        fn $name(
            types: &[i16],
            key: &[u8],
            value: Option<&[u8]>,
        ) -> Result<Option<String>, RecordError> {
            let key = $key::decode(key)?;
            let value = match value {
                Some(bytes) => {
                    let (value, version) = key.decode_value(bytes)?;
                    to_text(&value.to_json(version))
                }
                None => "null".to_owned(),
            };
            let text = format!("{{\"key\":{},\"value\":{value}}}", to_text(&key.to_json()));
            Ok(types.contains(&key.record_type()).then_some(text))
        }
    };
}

json_of!(group, GroupKey);
json_of!(transaction, TransactionKey);
json_of!(share, ShareKey);
