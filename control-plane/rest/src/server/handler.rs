//! Type erasure for handlers, which keeps this crate quick to compile.
//!
//! axum instantiates its whole service stack for each handler type, and the compiler proves again at every level that the
//! handler's future is `Send`. With one handler type, both happen once.

use std::sync::Arc;

use axum::{extract::Request, handler::Handler, response::Response};
use futures_util::future::BoxFuture;
use wcdn_core::services::Services;

type ResponseFuture = BoxFuture<'static, Response>;

/// A handler of any type.
#[derive(Clone, Copy)]
pub(crate) struct ErasedHandler(pub(crate) fn(Request, Arc<Services>) -> ResponseFuture);

impl Handler<(), Arc<Services>> for ErasedHandler {
    type Future = ResponseFuture;

    fn call(self, request: Request, services: Arc<Services>) -> ResponseFuture {
        (self.0)(request, services)
    }
}

/// Erases the type of a handler function.
macro_rules! erased {
    ($handler:path) => {
        $crate::server::handler::ErasedHandler(|request, services| {
            axum::handler::Handler::call($handler, request, services)
        })
    };
}
pub(crate) use erased;
