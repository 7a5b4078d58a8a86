//! Requests that a control plane sends to an edge on behalf of an unsigned S3 client.
//!
//! Such a request is a GET or HEAD of a named URL, with [`INTERNAL_READ_HEADER`](crate::billing::INTERNAL_READ_HEADER),
//! [`VIEWER_HEADER`], and a [`version_etag`] in `If-Match`. The edge applies its rules to the viewer, and returns 412 unless it would
//! serve that version. An edge that does not know this protocol therefore returns 412 too.

/// The request header with the viewer's IP address.
pub const VIEWER_HEADER: &str = "x-wcdn-viewer";

/// Returns the quoted `ETag` that a version of a file has in these requests and their responses.
pub fn version_etag(file_id: &str, version: u32) -> String {
    format!("\"{file_id}_{version}\"")
}
