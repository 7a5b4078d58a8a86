//! Responses to authorized requests that serve no file.

use http::{
    HeaderValue, Response, StatusCode,
    header::{CACHE_CONTROL, LOCATION},
};

use crate::{
    edge::{Edge, body::Body, error::ServeError, respond::Reply},
    names::VaultSettings,
};

pub(super) enum GeneratedResponse {
    Redirect { to: HeaderValue, status: StatusCode, cache_control: HeaderValue },
    NotFound(ServeError),
    Preflight(Box<Response<Body>>),
}

impl GeneratedResponse {
    /// Builds the response, and bills one request to the vault.
    pub(super) fn send(
        self,
        edge: &Edge,
        vault: Option<&VaultSettings>,
    ) -> Result<Reply, ServeError> {
        if let Some((counters, vault)) = edge.metrics.traffic_counters().zip(vault) {
            counters.record_generated(vault.id());
        }
        match self {
            Self::NotFound(error) => Err(error),
            Self::Preflight(response) => Ok((*response).into()),
            Self::Redirect { to, status, cache_control } => {
                let mut response = Response::new(Body::empty());
                *response.status_mut() = status;
                response.headers_mut().extend([(LOCATION, to), (CACHE_CONTROL, cache_control)]);
                Ok(response.into())
            }
        }
    }
}
