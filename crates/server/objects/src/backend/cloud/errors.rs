//! The errors of the cloud clients, sorted by cause and reduced to one line without secrets.

use std::error::Error;

use object_store::{
    RetryError,
    client::{HttpError, HttpErrorKind},
};
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::text::Escaped;

use crate::error::unavailable;

/// The error codes whose meaning differs from that of their HTTP status. The first matching beginning applies.
const CODES: [(StoreCause, &[&str]); 3] = [
    (
        StoreCause::Busy,
        &[
            "SlowDown",
            "InternalError",
            "ServiceUnavailable",
            "RequestTimeout",
            "OperationAborted",
            "Throttling",
            "KMS.Throttling",
            "KMS.KMSInternal",
            "BadDigest",
        ],
    ),
    // These codes concern the bucket or the credentials, and say nothing about the object.
    (
        StoreCause::Unusable,
        &[
            "NoSuchBucket",
            "ContainerNotFound",
            "InvalidAccessKeyId",
            "SignatureDoesNotMatch",
            "RequestTimeTooSkewed",
            "ExpiredToken",
            "InvalidToken",
            "AuthenticationFailed",
        ],
    ),
    (
        StoreCause::Refused,
        &[
            "KMS.",
            "kms:",
            "CloudKms",
            "BlobArchived",
            "BlobBeingRehydrated",
            "BlobImmutable",
        ],
    ),
];

pub(super) fn convert(error: &object_store::Error) -> StoreError {
    match cause(error) {
        StoreCause::Missing => StoreError::because(StoreCause::Missing, "it does not exist"),
        cause => StoreError::because(cause, summary(error)),
    }
}

/// The error of a write or a listing, for which "not found" refers to the bucket or the upload.
pub(super) fn not_about_object(error: StoreError) -> StoreError {
    if error.reason() == StoreCause::Missing {
        unavailable(error)
    } else {
        error
    }
}

fn source<T: Error + 'static>(error: &object_store::Error) -> Option<&T> {
    std::iter::successors(error.source(), |&it| it.source()).find_map(|it| it.downcast_ref())
}

fn cause(error: &object_store::Error) -> StoreCause {
    let text = error.to_string();
    let code = text.split_once("<Code>").map_or("", |(_, rest)| rest);
    let known = CODES
        .iter()
        .find(|(_, codes)| codes.iter().any(|it| code.starts_with(it)));
    if let Some((cause, _)) = known {
        return *cause;
    }
    let status = source::<RetryError>(error).and_then(RetryError::status);
    let in_batch = status_in_batch(&text);
    match (error, status.map(|it| it.as_u16()).or(in_batch)) {
        (object_store::Error::NotFound { .. }, _)
            if text.contains("NoSuchBucket") || text.contains("ContainerNotFound") =>
        {
            StoreCause::Unusable
        }
        (object_store::Error::NotFound { .. }, _) => StoreCause::Missing,
        (object_store::Error::PermissionDenied { .. }, _) => StoreCause::Refused,
        // An immutability policy and a legal hold give 409, and a lease on the blob gives 412.
        _ if matches!(in_batch, Some(403 | 409 | 412)) => StoreCause::Refused,
        // The object ends before the range that its manifest names.
        (_, Some(416)) => StoreCause::Damaged,
        (_, Some(408 | 429 | 500 | 502..=599)) => StoreCause::Busy,
        _ => match source::<HttpError>(error).map(HttpError::kind) {
            None | Some(HttpErrorKind::InvalidRequest) => StoreCause::Unusable,
            Some(_) => StoreCause::NoAnswer,
        },
    }
}

/// The HTTP status of a deletion in Azure. The client sends it in a batch, and reports that status only as text.
fn status_in_batch(text: &str) -> Option<u16> {
    let (_, answer) = text.split_once("Bulk delete request failed")?;
    let (_, status) = answer.rsplit_once("(code: ")?;
    status.strip_suffix(')')?.parse().ok()
}

/// The error on one line, with its root cause. Of an XML response only the code and the message remain, since the other
/// elements can repeat the request's key id and session token.
pub(super) fn summary(error: &object_store::Error) -> String {
    let mut text = error.to_string();
    if let Some(short) = without_request_details(&text) {
        text = short;
    }
    let cause = std::iter::successors(error.source(), |&it| it.source()).last();
    if let Some(cause) = cause
        .map(ToString::to_string)
        .filter(|it| !text.contains(it))
    {
        text = format!("{text}: {cause}");
    }
    if let Some(start) = text.find('<') {
        let body = text.split_off(start);
        let element = |name| {
            let (_, rest) = body.split_once(&format!("<{name}>"))?;
            rest.split(['<', '\n']).next()
        };
        let elements: Vec<_> = ["Code", "Message", "title"]
            .into_iter()
            .filter_map(element)
            .collect();
        text = format!(
            "{} {}",
            text.trim_end_matches([' ', '\u{feff}']),
            elements.join(": ")
        );
    }
    text.truncate(text.floor_char_boundary(1000));
    Escaped(text.trim_end()).to_string()
}

/// The method, the server and the cause of a failed request. The callers name the object.
fn without_request_details(text: &str) -> Option<String> {
    let (request, cause) = text.split_once("Error performing ")?.1.split_once(" - ")?;
    let (method, url) = request.split_once(' ')?;
    let (scheme, rest) = url.split_once("://")?;
    let server = rest.split(['/', '?', ' ']).next()?;
    Some(format!("{method} {scheme}://{server}: {cause}"))
}
