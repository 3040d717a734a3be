//! A record as a line of JSON.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_types::text::{Escaped, printable_len};
use serde::{Serialize, de::IgnoredAny};

use super::Record;
use crate::schemas::{Decoded, SchemaId};

impl Record {
    /// The record as a line of JSON, with its line end. A key, value or header is `null`, a string,
    /// or `{"base64": "..."}` if it is not UTF-8.
    ///
    /// A decoded key or value adds `decodedKey` or `decodedValue`, with the members `format` and `data`, and `schemaId` or
    /// `schemaGuid` if it has a schema. If decoding has failed, the only member is `error`.
    pub fn json_line(&self, topic: &str) -> String {
        let mut line = Vec::with_capacity(2 * self.weight());
        self.write_json_line(topic, &mut line);
        String::from_utf8_lossy_owned(line)
    }

    /// Appends the [line of JSON](Self::json_line) to `out`.
    pub fn write_json_line(&self, topic: &str, out: &mut Vec<u8>) {
        let start = out.len();
        Line(out).record(self, topic);
        // The escapes are those of JSON, and keep a record from acting on a terminal.
        let printable_end = start + printable_len(&out[start..]);
        if printable_end < out.len() {
            let rest = String::from_utf8_lossy_owned(out.split_off(printable_end));
            out.extend_from_slice(Escaped(rest).to_string().as_bytes());
        }
        out.push(b'\n');
    }
}

/// A line that is being written. Its names and punctuation are literal text, since escaping them would double the time.
struct Line<'a>(&'a mut Vec<u8>);

impl Line<'_> {
    fn record(&mut self, record: &Record, topic: &str) {
        let content = &record.content;
        self.text(r#"{"topic":"#).value(topic);
        self.text(r#","partition":"#).value(record.partition);
        self.text(r#","offset":"#).value(record.offset);
        self.text(r#","timestamp":"#).value(record.timestamp);
        self.text(r#","timestampType":"#)
            .value(record.timestamp_type_name());
        self.text(r#","transaction":"#)
            .value(record.transaction.name());
        self.text(r#","key":"#).bytes(content.key.as_deref());
        self.text(r#","value":"#).bytes(content.value.as_deref());
        self.text(r#","headers":["#);
        for (index, (name, value)) in content.headers.iter().enumerate() {
            self.text(if index > 0 { "," } else { "" });
            self.text(r#"{"key":"#).bytes(Some(name));
            self.text(r#","value":"#).bytes(value.as_deref()).text("}");
        }
        self.text("]");
        for (opening, decoding) in [
            (r#","decodedKey":{"#, &record.decoded_key),
            (r#","decodedValue":{"#, &record.decoded_value),
        ] {
            let Some(decoding) = decoding else { continue };
            self.text(opening);
            match decoding {
                Ok(decoded) => self.decoded(decoded),
                Err(error) => self.text(r#""error":"#).value(error.to_string()),
            };
            self.text("}");
        }
        self.text("}");
    }

    fn decoded(&mut self, decoded: &Decoded) -> &mut Self {
        self.text(r#""format":"#);
        match &decoded.schema {
            None => self.value(decoded.reading.name()),
            Some(schema) => {
                self.value(schema.format.name().to_lowercase());
                match schema.id {
                    SchemaId::Number(id) => self.text(r#","schemaId":"#).value(id),
                    guid => self.text(r#","schemaGuid":"#).value(guid.to_string()),
                }
            }
        };
        self.text(r#","data":"#);
        // The text is copied, since parsing it would round its numbers.
        match decoded.is_json() && serde_json::from_str::<IgnoredAny>(&decoded.text).is_ok() {
            true => self.text(&decoded.text),
            false => self.value(&decoded.text),
        }
    }

    fn bytes(&mut self, bytes: Option<&[u8]>) -> &mut Self {
        let Some(bytes) = bytes else {
            return self.text("null");
        };
        match simdutf8::basic::from_utf8(bytes) {
            Ok(text) => self.value(text),
            Err(_) => self
                .text(r#"{"base64":""#)
                .text(&STANDARD.encode(bytes))
                .text(r#""}"#),
        }
    }

    fn text(&mut self, json: &str) -> &mut Self {
        self.0.extend_from_slice(json.as_bytes());
        self
    }

    fn value(&mut self, value: impl Serialize) -> &mut Self {
        serde_json::to_writer(&mut *self.0, &value)
            .expect("a string or number can be written to memory");
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::Content;

    #[test]
    fn a_line_is_appended_with_its_unprintable_characters_escaped() {
        let headers = vec![(b"a".to_vec(), None), (vec![0xff], Some(Vec::new()))];
        let value = "\"\\\n\x1b\x7f\u{202e}é".into();
        let record = Record::new(1, 2, -1, None, Content::new(None, Some(value), headers));
        let mut out = b"\n".to_vec();
        record.write_json_line("t", &mut out);
        let expected = concat!(
            "\n",
            r#"{"topic":"t","partition":1,"offset":2,"timestamp":-1,"timestampType":null,"transaction":null,"key":null,"#,
            r#""value":"\"\\\n\u001b\u007F\u202Eé","headers":[{"key":"a","value":null},{"key":{"base64":"/w=="},"value":""}]}"#,
            "\n"
        );
        assert_eq!(String::from_utf8(out).unwrap(), expected);
    }
}
