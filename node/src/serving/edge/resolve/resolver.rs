//! The interface that every kind of URL implements.

use std::{future::ready, ops::ControlFlow, sync::Arc};

use futures_util::future::BoxFuture;
use http::{
    HeaderValue, Response, StatusCode,
    header::{CACHE_CONTROL, LOCATION},
};
use wcdn_types::ContentId;

use crate::{
    edge::{
        body::Body,
        error::ServeError,
        reply::{Page, Reply},
        resource::Resource,
    },
    names::VaultSettings,
};

/// A wait for data that a resolver needs.
pub(in crate::edge) type Loading<'a> = BoxFuture<'a, Result<(), ServeError>>;

/// The resolution of one request's URL.
pub(in crate::edge) trait Resolver: Send {
    /// Resolves the URL from cached and loaded data. The pipeline calls it again after every wait.
    fn resolve(&self) -> Result<Resolution, ServeError>;

    /// Loads the data that was missing when [`Self::resolve`] returned [`Resolution::Incomplete`].
    fn load(&mut self) -> Loading<'_> {
        Box::pin(ready(Ok(())))
    }

    /// Returns whether a dry run may call [`Self::load`], which must then not fetch the requested file.
    fn loads_in_dry_run(&self) -> bool {
        false
    }

    /// Returns the content that the URL itself names, if that is known before the URL resolves to a resource.
    fn named_content(&self) -> Option<ContentId> {
        None
    }

    /// Runs before content that is not in memory is read. Returns `Break` if the URL must be resolved again instead.
    fn before_read(&mut self) -> ControlFlow<()> {
        ControlFlow::Continue(())
    }

    /// Returns whether [`Self::recover`] can change the outcome of a failure. Other errors are sent without a future.
    fn may_recover(&self, _failure: &Failure) -> bool {
        false
    }

    /// Handles a failure of any stage. Returns `Ok` if the URL now resolves to something else, or the error for the client.
    fn recover(&mut self, failure: Failure) -> Loading<'_> {
        Box::pin(ready(Err(failure.error)))
    }
}

/// The result of resolving a URL.
pub(in crate::edge) enum Resolution {
    Resource(Resource),
    Generated(Box<Generated>),
    Page(Box<Page>),
    /// Data must be loaded first.
    Incomplete,
}

/// A response without stored content, such as a redirect or a listing.
pub(in crate::edge) struct Generated {
    pub(in crate::edge) result: Result<Reply, ServeError>,
    /// The vault that is billed for the request.
    pub(in crate::edge) vault: Option<Arc<VaultSettings>>,
}

/// An error, and the resource whose read caused it.
pub(in crate::edge) struct Failure {
    pub(in crate::edge) error: ServeError,
    pub(in crate::edge) resource: Option<Box<Resource>>,
}

impl From<ServeError> for Failure {
    fn from(error: ServeError) -> Self {
        Self { error, resource: None }
    }
}

impl Resolution {
    /// Wraps a response that no vault is billed for.
    pub(super) fn generated(reply: impl Into<Reply>) -> Self {
        Self::Generated(Box::new(Generated { result: Ok(reply.into()), vault: None }))
    }
}

/// Builds a redirect.
pub(super) fn redirect_response(
    location: HeaderValue,
    status: StatusCode,
    cache_control: HeaderValue,
) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = status;
    response.headers_mut().extend([(LOCATION, location), (CACHE_CONTROL, cache_control)]);
    response
}
