//! Type erasure for RPCs.
//!
//! A generic future would put a copy of the retry loop into every call site, and a copy of tonic's
//! drop code into every future that awaits it.

use std::any::Any;

use futures_util::future::LocalBoxFuture;
use tonic::{Request, Response, Status};

use crate::failure::Failure;

/// A response message or stream of any type.
pub(super) type AnyResponse = Box<dyn Any>;

/// An RPC that can be sent repeatedly through the service clients `S`.
pub(super) trait Call<S> {
    /// Sends the RPC once, with the metadata of `head`.
    fn attempt<'a>(
        &'a self,
        services: &'a mut S,
        head: Request<()>,
    ) -> LocalBoxFuture<'a, Result<AnyResponse, Status>>;
}

/// A request message, and the closure that sends it.
pub(super) struct TypedCall<Q, F> {
    pub(super) message: Q,
    pub(super) rpc: F,
}

impl<S, Q, A, F> Call<S> for TypedCall<Q, F>
where
    Q: Clone,
    A: 'static,
    F: AsyncFn(&mut S, Request<Q>) -> Result<Response<A>, Status>,
{
    fn attempt<'a>(
        &'a self,
        services: &'a mut S,
        head: Request<()>,
    ) -> LocalBoxFuture<'a, Result<AnyResponse, Status>> {
        Box::pin(async move {
            let request = head.map(|()| self.message.clone());
            let response = (self.rpc)(services, request).await?;
            Ok(Box::new(response.into_inner()) as AnyResponse)
        })
    }
}

/// Waits for a response and restores its type.
///
/// # Panics
/// If the response is from a [`TypedCall`] whose closure does not return `A`.
pub(super) async fn downcast<A: 'static>(
    response: LocalBoxFuture<'_, Result<AnyResponse, Failure>>,
) -> Result<A, Failure> {
    Ok(*response.await?.downcast::<A>().expect("the response has the type that the RPC returns"))
}
