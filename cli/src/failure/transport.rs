//! Classification of errors below gRPC, for choosing a hint.

use std::{error::Error, io, iter::successors};

use tonic::{Code, Status};
use tonic_types::StatusExt as _;

/// Whether the server's TLS certificate was rejected.
pub(super) fn is_certificate_error(error: &(dyn Error + 'static)) -> bool {
    error_chain(error)
        .any(|cause| matches!(cause.downcast_ref(), Some(rustls::Error::InvalidCertificate(_))))
}

/// Whether the peer speaks plain HTTP instead of gRPC.
///
/// Matches third-party error text: tonic reports these cases only as messages. A status from a control plane has a
/// reason, and is never matched.
pub(super) fn is_not_grpc(status: &Status) -> bool {
    const NOT_GRPC: [&str; 3] =
        ["invalid compression flag", "grpc-status header missing", "invalid content-type"];
    // HTTP/1.1 read as HTTP/2 frames.
    const NOT_HTTP2: &str = "frame with invalid size";
    let is_local = matches!(status.code(), Code::Internal | Code::Unknown | Code::Unimplemented)
        && status.get_details_error_info().is_none();
    let mut sources = status.source().into_iter().flat_map(error_chain);
    is_local && NOT_GRPC.iter().any(|text| status.message().contains(text))
        || sources.any(|cause| cause.to_string().contains(NOT_HTTP2))
}

/// Returns an error and its causes, including those that `io::Error::source` skips.
fn error_chain<'e>(
    error: &'e (dyn Error + 'static),
) -> impl Iterator<Item = &'e (dyn Error + 'static)> {
    successors(Some(error), |&error| match error.downcast_ref::<io::Error>() {
        Some(error) => error.get_ref().map(|inner| inner as _),
        None => error.source(),
    })
}
