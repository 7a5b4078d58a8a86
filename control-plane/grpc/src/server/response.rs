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

/// Implements an operator call with a function from an `ops` module, passing it the named fields of the services. `now` marks a
/// synchronous function, and `stream` one that returns a stream.
macro_rules! answer {
    ($self:ident, $request:ident, stream now $call:path, $($part:ident),+) => {{
        let (caller, request) = $crate::server::admit::operator($request)?;
        let outcome = $call($(&$self.0.$part,)+ &caller, request);
        let outcome = outcome.map($crate::server::response::to_grpc_stream);
        $crate::server::response::to_grpc_response(&$self.0.metrics, outcome)
    }};
    ($self:ident, $request:ident, stream $call:path, $($part:ident),+) => {{
        let (caller, request) = $crate::server::admit::operator($request)?;
        let outcome = $call($(&$self.0.$part,)+ &caller, request).await;
        let outcome = outcome.map($crate::server::response::to_grpc_stream);
        $crate::server::response::to_grpc_response(&$self.0.metrics, outcome)
    }};
    ($self:ident, $request:ident, now $call:path, $($part:ident),+) => {{
        let (caller, request) = $crate::server::admit::operator($request)?;
        let outcome = $call($(&$self.0.$part,)+ &caller, request);
        $crate::server::response::to_grpc_response(&$self.0.metrics, outcome)
    }};
    ($self:ident, $request:ident, $call:path, $($part:ident),+) => {{
        let (caller, request) = $crate::server::admit::operator($request)?;
        let outcome = $call($(&$self.0.$part,)+ &caller, request).await;
        $crate::server::response::to_grpc_response(&$self.0.metrics, outcome)
    }};
}
pub(crate) use answer;
