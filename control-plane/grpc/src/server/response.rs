//! Conversion of operation results to gRPC responses.

use futures_util::{StreamExt as _, stream::Map};
use tonic::{Response, Status};
use wcdn_core::{metrics::Metrics, ops::streams::ResponseReceiver, refusal::Refusal};

/// Result of a gRPC handler.
pub(crate) type GrpcResult<T> = Result<Response<T>, Status>;

/// A response stream whose errors are converted to gRPC statuses.
pub(crate) type ResponseStream<T> =
    Map<ResponseReceiver<T>, fn(Result<T, Refusal>) -> Result<T, Status>>;

/// Converts an operation's result to a gRPC response, counting a refusal in the metrics.
pub(crate) fn to_grpc_response<T>(metrics: &Metrics, outcome: Result<T, Refusal>) -> GrpcResult<T> {
    outcome.map(Response::new).map_err(|refusal| refusal_to_status(metrics, refusal))
}

/// Counts a refusal in the metrics and converts it to a gRPC status.
pub(crate) fn refusal_to_status(metrics: &Metrics, refusal: Refusal) -> Status {
    metrics.refused(refusal.reason());
    refusal.into()
}

/// Converts a stream for gRPC, including the error that ends it.
pub(crate) fn to_grpc_stream<T>(responses: ResponseReceiver<T>) -> ResponseStream<T> {
    responses.map(|message| message.map_err(Status::from))
}
