//! Files of a deploy that its build compressed.

use std::sync::Arc;

use http::{
    HeaderValue,
    header::{CONTENT_ENCODING, VARY},
};
use wcdn_site::deploy::implied_encoding;
use wcdn_types::ContentId;

use super::state::NamedUrlRequest;
use crate::{
    content::media_type::MediaType,
    edge::{header_lines::ACCEPT_ENCODING, named_headers::HeaderOverrides},
    hosting::Manifest,
    names::FileVersion,
};

/// Returns the file to send for `name`, which may be a compressed copy of it, and adds the headers that describe its encoding.
pub(super) fn select(
    named: &NamedUrlRequest<'_>,
    manifest: &Manifest,
    name: &str,
    file: Arc<FileVersion>,
    overrides: &mut Option<Box<HeaderOverrides>>,
) -> Arc<FileVersion> {
    if overrides.as_ref().is_some_and(|it| it.headers.contains_key(CONTENT_ENCODING)) {
        return file;
    }
    if let Some((coding, media)) = implied_encoding(name, |name| manifest.file(name).is_some()) {
        set_encoding(overrides.get_or_insert_default(), coding, media);
        return file;
    }
    // A block of the original covers its copies.
    let is_blocked = || {
        let other_ids = file.part_ids().chain(file.alias()).map(ContentId::Blob);
        other_ids.chain([file.content]).any(|id| named.edge.log.is_blocked(&id))
    };
    if !manifest.is_precompressed(name) || is_blocked() {
        return file;
    }
    let overrides = overrides.get_or_insert_default();
    overrides.headers.append(VARY, HeaderValue::from_static(ACCEPT_ENCODING));
    let copy = named
        .request
        .accepted_codings()
        .iter()
        .find_map(|it| Some((it, manifest.compressed_copy(name, it)?)));
    let Some((coding, copy)) = copy else { return file };
    set_encoding(
        overrides,
        coding.as_str(),
        file.media.as_ref().map_or("application/octet-stream", MediaType::as_str),
    );
    Arc::clone(copy)
}

fn set_encoding(overrides: &mut HeaderOverrides, coding: &'static str, media: &str) {
    overrides.headers.insert(CONTENT_ENCODING, HeaderValue::from_static(coding));
    overrides.media = overrides.media.take().or_else(|| MediaType::declared(media));
}
