//! Handlers that take and return encoded messages, so that one copy of tonic's transport code serves every method.

use std::future::ready;

use bytes::Bytes;
use futures_util::{
    StreamExt as _,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use prost::Message;
use tonic::Status;
use wcdn_core::{
    auth::Caller,
    ops::streams::ResponseReceiver,
    services::{
        Services,
        dispatch::{Request, Visitor},
    },
};
use wcdn_proto::pb::decode;

use crate::server::response::refusal_to_status;

/// The encoded messages of a response.
type Messages = BoxStream<'static, Result<Bytes, Status>>;

type Response<'a> = BoxFuture<'a, Result<Messages, Status>>;

/// Decodes a request, and runs its operation.
pub(super) struct Handler(pub(super) for<'a> fn(&'a Services, &'a Caller, Bytes) -> Response<'a>);

impl Visitor for Handler {
    fn unary<R: Request<Response: Message>>() -> Self {
        Self(|services, caller, request| {
            run::<R>(services, caller, request, |message| single(message.encode_to_vec()))
        })
    }

    fn stream<R: Request<Response = ResponseReceiver<M>>, M: Message + 'static>() -> Self {
        Self(|services, caller, request| {
            run::<R>(services, caller, request, |messages| {
                messages.map(|message| Ok(message?.encode_to_vec().into())).boxed()
            })
        })
    }
}

fn run<'a, R: Request>(
    services: &'a Services,
    caller: &'a Caller,
    request: Bytes,
    encode: fn(R::Response) -> Messages,
) -> Response<'a> {
    Box::pin(async move {
        let request: R = decode(request)?;
        let response = services.run(caller, request).await;
        response.map(encode).map_err(|refusal| refusal_to_status(&services.metrics, refusal))
    })
}

fn single(message: Vec<u8>) -> Messages {
    stream::once(ready(Ok(message.into()))).boxed()
}
