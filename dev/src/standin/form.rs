//! The form in which the files of a quilt come.

use std::collections::BTreeMap;

use axum::{
    extract::{DefaultBodyLimit, FromRequest, Multipart, Request, multipart::MultipartError},
    response::IntoResponse,
};
use bytes::Bytes;
use serde::Deserialize;
use serde_json::Value;
use wcdn_walrus::quilt::{NewPatch, Tags};

use super::answer::{Refusal, malformed};

/// The field that holds tags instead of a file.
const METADATA: &str = "_metadata";

#[derive(Debug, Deserialize)]
struct FileTags {
    identifier: String,
    #[serde(default)]
    tags: BTreeMap<String, Value>,
}

/// Reads the files and their tags. A field's name is the name of the file; a file name is ignored.
pub(super) async fn read(mut request: Request, limit: usize) -> Result<Vec<NewPatch>, Refusal> {
    DefaultBodyLimit::max(limit).apply(&mut request);
    let form = Multipart::from_request(request, &()).await;
    let mut form = form.map_err(IntoResponse::into_response)?;
    let refuse = |why: &str| malformed("MALFORMED_REQUEST", why);
    let (mut files, mut tags) = (Vec::<(String, Bytes)>::new(), Vec::new());
    // Walrus returns 400 for a body above the size limit too, not 413.
    let unreadable = |error: MultipartError| {
        refuse(&format!("failed to parse multipart form: {}", error.body_text()))
    };
    while let Some(field) = form.next_field().await.map_err(unreadable)? {
        let name = field.name().unwrap_or_default().to_owned();
        let content = field.bytes().await.map_err(unreadable)?;
        if name == METADATA {
            tags = serde_json::from_slice(&content)
                .map_err(|error| refuse(&format!("invalid metadata: {error}")))?;
        } else {
            files.push((name, content));
        }
    }
    let mut by_name = BTreeMap::new();
    for FileTags { identifier, tags } in tags {
        if by_name.insert(identifier, as_text(tags)).is_some() {
            return Err(refuse("duplicate identifier in the metadata").into());
        }
    }
    let files = files.into_iter().map(|(identifier, data)| {
        let tags = by_name.get(&identifier).cloned().unwrap_or_default();
        NewPatch { identifier, tags, data }
    });
    Ok(files.collect())
}

/// Values that are no strings are written as JSON.
fn as_text(tags: BTreeMap<String, Value>) -> Tags {
    let text = |value| match value {
        Value::String(text) => text,
        other => other.to_string(),
    };
    tags.into_iter().map(|(name, value)| (name, text(value))).collect()
}
