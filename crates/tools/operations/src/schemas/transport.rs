//! The interface between a client and a registry.

use std::{fmt, pin::Pin};

use super::RegistryError;

/// An HTTP method.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// `GET`.
    Get,
    /// `POST`.
    Post,
    /// `PUT`.
    Put,
    /// `DELETE`.
    Delete,
}

impl Method {
    /// The name in upper case.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Get => "GET",
            Self::Post => "POST",
            Self::Put => "PUT",
            Self::Delete => "DELETE",
        }
    }
}

/// A call of the REST API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The method.
    pub method: Method,
    /// The percent-encoded path with its query, such as `/subjects?deleted=true`.
    pub path: String,
    /// The JSON body.
    pub body: Option<String>,
}

/// The answer to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// The HTTP status.
    pub status: u16,
    /// The body.
    pub body: Vec<u8>,
}

impl Response {
    /// The response with this status and body.
    pub const fn new(status: u16, body: Vec<u8>) -> Self {
        Self { status, body }
    }
}

/// The result of [`Transport::send`].
pub type ResponseFuture<'a> =
    Pin<Box<dyn Future<Output = Result<Response, RegistryError>> + Send + 'a>>;

/// A way to reach a registry, such as [`HttpTransport`](super::HttpTransport). It limits the time and the size of each answer.
pub trait Transport: fmt::Debug + Send + Sync {
    /// Sends `request`. Any status is a response; the error, [`RegistryError::unreachable`], means that there was none.
    fn send(&self, request: Request) -> ResponseFuture<'_>;
}
