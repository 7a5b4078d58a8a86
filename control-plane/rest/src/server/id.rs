//! What a path names.

use std::{convert::Infallible, sync::Arc};

use axum::extract::{FromRequestParts, Path};
use http::request::Parts;
use wcdn_core::refusal::Refusal;

use super::{error::Problem, request::Context};

/// The one thing that a path names, to be read once it is known who asks: strangers learn nothing of what
/// is wrong with it.
#[derive(Debug)]
pub(crate) struct Id(Result<String, Problem>);

impl Id {
    /// As it was sent.
    ///
    /// # Errors
    /// If it is no text.
    pub(crate) fn read(self) -> Result<String, Problem> {
        self.0
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Id {
    type Rejection = Infallible;

    async fn from_request_parts(head: &mut Parts, state: &S) -> Result<Self, Infallible> {
        if let Some(context) = head.extensions.get::<Arc<Context>>() {
            context.names_one();
        }
        let read = Path::<String>::from_request_parts(head, state).await;
        let wrong = |_| Refusal::invalid("id", "is not valid percent-encoded UTF-8").into();
        Ok(Self(read.map(|Path(id)| id).map_err(wrong)))
    }
}
