//! The type that implements every gRPC service.

use std::sync::Arc;

use wcdn_core::services::Services;

/// The handlers of all services. They share one type because the compiler proves again for each implementing type that
/// [`Services`] is `Send` and `Sync`, which takes over a second.
#[derive(Debug)]
pub(crate) struct GrpcHandlers(pub(crate) Arc<Services>);
