//! The errors of the API.

use std::fmt::Display;

use axum::http::StatusCode;
use ottla_client::{ClientError, ErrorCode, TopicPartition};
use ottla_http::logins::LoginError;
use ottla_types::text::Escaped;
use serde_json::{Value, json};

use crate::Denial;

/// The most characters of a message, which may repeat a part of the request.
const MAX_MESSAGE_CHARS: usize = 2000;

/// The values of `error_code`. The first three digits are the HTTP status.
pub(crate) mod code {
    pub(crate) const BAD_REQUEST: u32 = 400;
    pub(crate) const LOGIN: u32 = 40101;
    pub(crate) const RIGHTS: u32 = 40301;
    pub(crate) const NOT_FOUND: u32 = 404;
    pub(crate) const NO_TOPIC: u32 = 40401;
    pub(crate) const NO_PARTITION: u32 = 40402;
    pub(crate) const NO_INSTANCE: u32 = 40403;
    pub(crate) const METHOD: u32 = 405;
    pub(crate) const NOT_ACCEPTABLE: u32 = 406;
    pub(crate) const OTHER_FORMAT: u32 = 40601;
    pub(crate) const SLOW_BODY: u32 = 408;
    pub(crate) const INCOMPATIBLE_SCHEMA: u32 = 40801;
    pub(crate) const NAME_TAKEN: u32 = 40902;
    pub(crate) const ILLEGAL_STATE: u32 = 40903;
    pub(crate) const TOO_LARGE: u32 = 413;
    pub(crate) const MEDIA_TYPE: u32 = 415;
    pub(crate) const OUT_OF_RANGE: u32 = 41601;
    pub(crate) const INVALID: u32 = 422;
    pub(crate) const NO_KEY_SCHEMA: u32 = 42201;
    pub(crate) const NO_VALUE_SCHEMA: u32 = 42202;
    pub(crate) const UNFIT_DATA: u32 = 42203;
    pub(crate) const CONSUMER_SETTING: u32 = 42204;
    pub(crate) const BAD_SCHEMA: u32 = 42205;
    pub(crate) const TOO_MANY: u32 = 429;
    pub(crate) const INTERNAL: u32 = 500;
    pub(crate) const KAFKA: u32 = 50002;
    pub(crate) const KAFKA_RETRIABLE: u32 = 50003;
    pub(crate) const UNAVAILABLE: u32 = 50301;
}

/// An error for the caller.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    pub(crate) code: u32,
    pub(crate) message: String,
    /// The record that cannot be read.
    place: Option<(TopicPartition, i64)>,
}

/// A [`Refusal`] from the name of a [`code`], and the arguments of `format!`.
macro_rules! refusal {
    ($code:ident, $($message:tt)+) => {
        $crate::error::Refusal::new($crate::error::code::$code, format_args!($($message)+))
    };
}
pub(crate) use refusal;

pub(crate) type Result<T> = std::result::Result<T, Refusal>;

impl Refusal {
    pub(crate) fn new(code: u32, message: impl Display) -> Self {
        let message = Escaped(message).to_string();
        Self {
            code,
            message: message.chars().take(MAX_MESSAGE_CHARS).collect(),
            place: None,
        }
    }

    /// Names the record that the error is about.
    pub(crate) fn at(mut self, partition: &TopicPartition, offset: i64) -> Self {
        self.message = format!("Offset {offset} of {partition}: {}", self.message);
        self.place = Some((partition.clone(), offset));
        self
    }

    /// Puts `context` before the message.
    pub(crate) fn during(mut self, context: impl Display) -> Self {
        self.message = format!("{context}: {}", self.message);
        self
    }

    pub(crate) fn status(&self) -> StatusCode {
        let status = if self.code < 1000 {
            self.code
        } else {
            self.code / 100
        };
        let status = u16::try_from(status).ok().and_then(|it| it.try_into().ok());
        status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    /// Whether the same request may succeed soon.
    pub(crate) const fn is_temporary(&self) -> bool {
        matches!(self.code, code::TOO_MANY | code::UNAVAILABLE)
    }

    pub(crate) fn to_json(&self) -> Value {
        let mut body = json!({"error_code": self.code, "message": self.message});
        if let Some((partition, offset)) = &self.place {
            body["topic"] = (*partition.topic).into();
            body["partition"] = partition.partition.0.into();
            body["offset"] = (*offset).into();
        }
        body
    }
}

impl From<ClientError> for Refusal {
    fn from(error: ClientError) -> Self {
        let code = match &error {
            ClientError::Tls(_) => code::UNAVAILABLE,
            _ if error.is_authentication_failure() => code::LOGIN,
            ClientError::NoOffset(_) => code::ILLEGAL_STATE,
            ClientError::Argument(_) | ClientError::Encode(_) => code::INVALID,
            _ => match error.code().and_then(of_kafka) {
                Some(code) => code,
                None if error.is_transient() => code::UNAVAILABLE,
                None => code::KAFKA,
            },
        };
        Self::new(code, error)
    }
}

/// The code for a broker's error that the request has caused.
const fn of_kafka(error: ErrorCode) -> Option<u32> {
    Some(match error {
        ErrorCode::TOPIC_AUTHORIZATION_FAILED
        | ErrorCode::GROUP_AUTHORIZATION_FAILED
        | ErrorCode::CLUSTER_AUTHORIZATION_FAILED => code::RIGHTS,
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID => code::NO_TOPIC,
        ErrorCode::OFFSET_OUT_OF_RANGE => code::OUT_OF_RANGE,
        ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE => code::TOO_LARGE,
        ErrorCode::UNKNOWN_MEMBER_ID
        | ErrorCode::ILLEGAL_GENERATION
        | ErrorCode::REBALANCE_IN_PROGRESS
        | ErrorCode::INCONSISTENT_GROUP_PROTOCOL
        | ErrorCode::GROUP_ID_NOT_FOUND
        | ErrorCode::INCONSISTENT_TOPIC_ID
        | ErrorCode::GROUP_MAX_SIZE_REACHED => code::ILLEGAL_STATE,
        ErrorCode::INVALID_TOPIC_EXCEPTION
        | ErrorCode::INVALID_GROUP_ID
        | ErrorCode::INVALID_RECORD
        | ErrorCode::INVALID_TIMESTAMP
        | ErrorCode::INVALID_COMMIT_OFFSET_SIZE
        | ErrorCode::OFFSET_METADATA_TOO_LARGE
        | ErrorCode::POLICY_VIOLATION => code::INVALID,
        _ => return None,
    })
}

impl From<LoginError> for Refusal {
    fn from(error: LoginError) -> Self {
        match error {
            LoginError::Missing | LoginError::Refused => Self::new(code::LOGIN, error),
            LoginError::Timeout => refusal!(UNAVAILABLE, "The cluster has not answered in time"),
            LoginError::Unavailable(cause) => {
                refusal!(UNAVAILABLE, "The cluster cannot be reached: {cause}")
            }
        }
    }
}

impl From<Denial> for Refusal {
    fn from(denial: Denial) -> Self {
        match denial {
            Denial::Unavailable(reason) => Self::new(code::UNAVAILABLE, reason),
            Denial::Forbidden(reason) => Self::new(code::RIGHTS, reason),
        }
    }
}
