//! The response to a form upload. It lists every file, so a large one is streamed.

use axum::{
    body::Body,
    response::{IntoResponse, Response},
};
use futures_util::{Stream, StreamExt as _, TryStreamExt as _, stream};
use http::{StatusCode, header::CONTENT_TYPE};
use utoipa::ToSchema;
use wcdn_core::refusal::Refusal;
use wcdn_json::files::File;
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::error::Problem;

/// Responses up to this size are sent in one piece, with a `Content-Length`.
const MAX_BUFFERED_RESPONSE_BYTES: usize = 1 << 20;

/// The uploaded files, in the order of the form.
#[derive(ToSchema)]
#[expect(dead_code, reason = "describes the body that `created` writes")]
pub(crate) struct UploadedFiles {
    files: Vec<File>,
}

/// Returns 201 with the files as [`UploadedFiles`].
pub(super) async fn created_response(
    files: impl Stream<Item = Result<admin::File, Refusal>> + Send + 'static,
) -> Result<Response, Problem> {
    let entries = files.enumerate().map(|(n, file)| {
        let mut entry = if n == 0 { Vec::new() } else { b",".to_vec() };
        serde_json::to_writer(&mut entry, &File::from(file?)).expect("a file serializes to JSON");
        Ok::<_, Refusal>(entry)
    });
    let mut rest = Box::pin(entries.chain(stream::iter([Ok(b"]}".to_vec())])));
    let mut buffered = b"{\"files\":[".to_vec();
    let body = loop {
        match rest.try_next().await? {
            Some(entry) => buffered.extend(entry),
            None => break Body::from(buffered),
        }
        if buffered.len() > MAX_BUFFERED_RESPONSE_BYTES {
            let rest = rest.map_err(|refusal| refusal.message());
            break Body::from_stream(stream::iter([Ok(buffered)]).chain(rest));
        }
    };
    Ok((StatusCode::CREATED, [(CONTENT_TYPE, "application/json")], body).into_response())
}
