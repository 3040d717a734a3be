//! The content of the file `quorum-state`, in which a voter of the metadata quorum stores its
//! epoch, its vote and the leader.
//!
//! The content is one line of JSON. This module neither reads nor writes the file itself.
//!
//! - Q1: the text is byte for byte that of Apache Kafka, without a line end.
//! - Q2: its version follows from the cluster's `kraft.version`, not from the version of the
//!   software.
//!
//! Spec: KIP-595 (version 0), KIP-853 (version 1).
//!
//! ```
//! use ottla_protocol::{messages::QuorumStateData, broker::quorum_state};
//!
//! let text = r#"{"leaderId":1,"leaderEpoch":7,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#;
//! let (state, version) = quorum_state::parse(text).unwrap();
//! assert_eq!((state.leader_epoch, version), (7, 1));
//! assert_eq!(quorum_state::to_text(&state, version), text);
//! ```

use std::borrow::Cow;

use ottla_types::Uuid;
use serde_json::{Map, Value, json};

use crate::messages::{QuorumStateData, quorum_state_data::Voter};

/// Why a text is not the content of a `quorum-state` file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum QuorumStateError {
    /// The text is empty.
    #[error("file ended prematurely")]
    Empty,
    /// The first line is not a JSON object.
    #[error("not a JSON object: {0}")]
    NoObject(String),
    /// The version is neither 0 nor 1.
    #[error("data_version {0} is not known")]
    UnknownVersion(i64),
    /// The field is missing, or its value has another type.
    #[error("field `{0}` is missing or not of its type")]
    Field(&'static str),
}

/// Parses the content of the file, of which only the first line counts. Also returns the version of
/// its form, 0 or 1.
///
/// # Errors
/// [`QuorumStateError`], if the line is not a JSON object, its version is unknown, or a field of
/// that version is missing.
pub fn parse(text: &str) -> Result<(QuorumStateData<'static>, i16), QuorumStateError> {
    let line = text.lines().next().ok_or(QuorumStateError::Empty)?;
    let fields: Map<String, Value> = serde_json::from_str(line)
        .map_err(|error| QuorumStateError::NoObject(error.to_string()))?;
    let fields = Fields(&fields);
    let version = match fields.get("data_version", Value::as_i64)? {
        0 => 0,
        1 => 1,
        other => return Err(QuorumStateError::UnknownVersion(other)),
    };
    let mut state = QuorumStateData {
        leader_id: fields.int("leaderId")?,
        leader_epoch: fields.int("leaderEpoch")?,
        voted_id: fields.int("votedId")?,
        ..QuorumStateData::default()
    };
    if version == 0 {
        state.cluster_id = Cow::Owned(fields.get("clusterId", Value::as_str)?.to_owned());
        state.applied_offset = fields.get("appliedOffset", Value::as_i64)?;
        state.current_voters = fields.voters()?;
    } else {
        let id = |value: &Value| value.as_str()?.parse::<Uuid>().ok();
        state.voted_directory_id = fields.get("votedDirectoryId", id)?;
    }
    Ok((state, version))
}

/// The content of the file for `state`, in the form of `version`. Form 1 has directory ids, form 0
/// does not.
#[must_use]
pub fn to_text(state: &QuorumStateData<'_>, version: i16) -> String {
    let content = if version == 0 {
        let voter = |voter: &Voter<'_>| json!({"voterId": voter.voter_id});
        let voters = state.current_voters.as_ref();
        json!({
            "clusterId": state.cluster_id,
            "leaderId": state.leader_id,
            "leaderEpoch": state.leader_epoch,
            "votedId": state.voted_id,
            "appliedOffset": state.applied_offset,
            "currentVoters": voters.map(|voters| Vec::from_iter(voters.iter().map(voter))),
            "data_version": version,
        })
    } else {
        json!({
            "leaderId": state.leader_id,
            "leaderEpoch": state.leader_epoch,
            "votedId": state.voted_id,
            "votedDirectoryId": state.voted_directory_id.to_string(),
            "data_version": version,
        })
    };
    content.to_string()
}

struct Fields<'a>(&'a Map<String, Value>);

impl<'a> Fields<'a> {
    fn get<T>(
        &self,
        name: &'static str,
        convert: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<T, QuorumStateError> {
        let value = self.0.get(name).and_then(convert);
        value.ok_or(QuorumStateError::Field(name))
    }

    fn int(&self, name: &'static str) -> Result<i32, QuorumStateError> {
        self.get(name, |value| value.as_i64()?.try_into().ok())
    }

    fn voters(&self) -> Result<Option<Vec<Voter<'static>>>, QuorumStateError> {
        let voter = |value: &Value| {
            Some(Voter {
                voter_id: value.get("voterId")?.as_i64()?.try_into().ok()?,
                ..Voter::default()
            })
        };
        self.get("currentVoters", |value| match value {
            Value::Null => Some(None),
            _ => Some(Some(
                value.as_array()?.iter().map(voter).collect::<Option<_>>()?,
            )),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_versions_are_read_and_written() {
        let text = r#"{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1},{"voterId":2}],"data_version":0}"#;
        let (state, version) = parse(text).unwrap();
        assert_eq!(to_text(&state, version), text);
        let voters: Vec<i32> = state
            .current_voters
            .iter()
            .flatten()
            .map(|voter| voter.voter_id)
            .collect();
        assert_eq!((voters, version), (vec![1, 2], 0));
        // The same state in the form that it has after an upgrade of `kraft.version`.
        assert_eq!(
            to_text(&state, 1),
            r#"{"leaderId":1,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#
        );
    }

    #[test]
    fn spaces_unknown_fields_and_escaped_characters_are_accepted() {
        let text = "{ \"data_version\" : 0, \"x\" : [ {\"y\":true}, 1.5e3 ], \"leaderId\":-1,\"leaderEpoch\":0,\n\"votedId\":-1}";
        assert!(
            matches!(parse(text), Err(QuorumStateError::NoObject(_))),
            "one line only"
        );
        let text = text.replace('\n', " ");
        assert_eq!(parse(&text), Err(QuorumStateError::Field("clusterId")));
        let text = text.replace("\"x\"", "\"clusterId\":\"a\\u00e9\\n\\\"\\ud83d\\ude00\",\"appliedOffset\":9,\"currentVoters\":null,\"x\"");
        let (state, _) = parse(&text).unwrap();
        assert_eq!(state.cluster_id, "aé\n\"😀");
        assert_eq!(
            (state.applied_offset, state.current_voters.as_ref()),
            (9, None)
        );
        let again = to_text(&state, 0);
        assert!(
            again.starts_with("{\"clusterId\":\"aé\\n\\\"😀\","),
            "{again}"
        );
        assert_eq!(parse(&again).unwrap().0, state);
    }

    #[test]
    fn a_damaged_file_is_an_error() {
        assert_eq!(parse(""), Err(QuorumStateError::Empty));
        for text in [
            "\0\0\0",
            "{",
            "[]",
            "7",
            "{\"leaderId\":1",
            "{} x",
            "{\"a\":\"\\u12\"}",
            "{,}",
        ] {
            assert!(
                matches!(parse(text), Err(QuorumStateError::NoObject(_))),
                "{text}"
            );
        }
        assert_eq!(parse("{}"), Err(QuorumStateError::Field("data_version")));
        assert_eq!(
            parse("{\"data_version\":2}"),
            Err(QuorumStateError::UnknownVersion(2))
        );
        let deep = "[".repeat(100_000);
        assert!(parse(&deep).is_err());
        let text = r#"{"leaderId":99999999999,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"","data_version":1}"#;
        assert_eq!(parse(text), Err(QuorumStateError::Field("leaderId")));
    }
}
