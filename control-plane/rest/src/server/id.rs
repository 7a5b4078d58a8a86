//! What a path names.

use std::{convert::Infallible, sync::Arc};

use axum::extract::{FromRequestParts, Path};
use http::request::Parts;
use serde::de::DeserializeOwned;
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

/// Named path parameters. As with [`Id`], a decoding error is reported only after the caller is authenticated.
#[derive(Debug)]
pub(crate) struct PathParams<T>(Option<T>);

impl<T> PathParams<T> {
    /// Returns the decoded parameters.
    ///
    /// # Errors
    /// If a parameter is not UTF-8.
    pub(crate) fn read(self) -> Result<T, Problem> {
        self.0.ok_or_else(|| Refusal::invalid("path", "is not valid percent-encoded UTF-8").into())
    }
}

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for PathParams<T> {
    type Rejection = Infallible;

    async fn from_request_parts(head: &mut Parts, state: &S) -> Result<Self, Infallible> {
        Ok(Self(Path::from_request_parts(head, state).await.ok().map(|Path(params)| params)))
    }
}
