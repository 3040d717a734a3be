//! axum's `get` and `post`, with the type of the handler erased.
//!
//! The compiler proves that a handler's future is `Send` again for each of axum's many wrappers around it. With the large futures of the
//! pages, that would double the build time of this crate.

use std::{pin::Pin, sync::Arc};

use axum::{extract::Request, handler::Handler, response::Response, routing::MethodRouter};

type ResponseFuture = Pin<Box<dyn Future<Output = Response> + Send>>;

#[derive(Clone)]
struct Erased(Arc<dyn Fn(Request) -> ResponseFuture + Send + Sync>);

impl Erased {
    fn new<T>(handler: impl Handler<T, (), Future = ResponseFuture>) -> Self {
        Self(Arc::new(move |request| handler.clone().call(request, ())))
    }
}

impl Handler<Self, ()> for Erased {
    type Future = ResponseFuture;

    fn call(self, request: Request, (): ()) -> ResponseFuture {
        self.0(request)
    }
}

pub(crate) fn get<T>(handler: impl Handler<T, (), Future = ResponseFuture>) -> MethodRouter {
    axum::routing::get(Erased::new(handler))
}

pub(crate) fn post<T>(handler: impl Handler<T, (), Future = ResponseFuture>) -> MethodRouter {
    axum::routing::post(Erased::new(handler))
}
