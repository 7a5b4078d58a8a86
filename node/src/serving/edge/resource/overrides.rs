//! Named-response headers that depend on the served file, on its bytes, or on the query.

use std::sync::Arc;

use http::{
    HeaderValue, StatusCode,
    header::{CONTENT_DISPOSITION, CONTENT_ENCODING},
};

use crate::{
    content::{
        media_type::{self, MPEG_TS, MediaType},
        owner_headers::OwnerHeaders,
    },
    edge::{
        download::{self, DownloadOptions},
        named_headers::HeaderOverrides,
        response::About,
    },
    entry::Entry,
    names::{FileVersion, VaultSettings},
    site::{RequestUrl, Rules},
};

/// Extensions that mark a precompressed file.
const PRECOMPRESSED_EXTENSIONS: [&str; 4] = [".gz", ".br", ".zst", ".unityweb"];

/// Returns the headers that the rules set when the file `name` is served for `path`.
pub(in crate::edge) fn header_overrides(
    rules: &Rules,
    vault: &VaultSettings,
    path: RequestUrl<'_>,
    name: &str,
    is_fallback: bool,
) -> Option<Box<HeaderOverrides>> {
    let overrides = HeaderOverrides::for_file(rules, path, name);
    let overrides = with_content_encoding(overrides, rules, path, name, is_fallback)?;
    Some(if is_fallback { overrides.for_fallback_page(vault) } else { overrides })
}

/// Sets `Content-Encoding` for the file `name` that answers a request for `url`.
///
/// An encoding describes stored bytes, so the rules for `name` apply. The rules for `url` apply too, except to a
/// fallback page that is not named as compressed: a missing `a.js.gz` must not mark `404.html` as gzip.
pub(in crate::edge) fn with_content_encoding(
    overrides: Option<Box<HeaderOverrides>>,
    rules: &Rules,
    url: RequestUrl<'_>,
    name: &str,
    is_fallback: bool,
) -> Option<Box<HeaderOverrides>> {
    if !rules.has_encodings() {
        return overrides;
    }
    let inner_name =
        PRECOMPRESSED_EXTENSIONS.iter().find_map(|extension| name.strip_suffix(extension));
    let encoding_of = |path| rules.headers(RequestUrl { path, ..url }).remove(CONTENT_ENCODING);
    let path_encoding = encoding_of(url.path).filter(|_| !is_fallback || inner_name.is_some());
    let Some(encoding) = encoding_of(name).or(path_encoding) else {
        let mut overrides = overrides?;
        overrides.headers.remove(CONTENT_ENCODING);
        return Some(overrides);
    };
    let mut overrides = overrides.unwrap_or_default();
    overrides.headers.insert(CONTENT_ENCODING, encoding);
    // The type describes the decompressed bytes: `app.js.gz` is a script.
    let by_extension = || MediaType::declared(media_type::of_extension(inner_name?, false)?);
    overrides.media =
        overrides.media.take().or_else(|| rules.media_type(name).cloned()).or_else(by_extension);
    Some(overrides)
}

/// Sets `Content-Disposition` if the query asks for it. An error page is never offered as the download.
pub(in crate::edge) fn with_content_disposition(
    overrides: Option<Box<HeaderOverrides>>,
    path: &str,
    query: Option<&str>,
    status: StatusCode,
) -> Option<Box<HeaderOverrides>> {
    if query.is_none() || status != StatusCode::OK {
        return overrides;
    }
    let download = DownloadOptions::from_query(query);
    let Some(value) = download.disposition(path.rsplit('/').next().unwrap_or_default()) else {
        return overrides;
    };
    let mut overrides = overrides.unwrap_or_default();
    // A viewer cannot make a browser show what the site offers only as a download.
    if download.is_attachment || !overrides.headers.contains_key(CONTENT_DISPOSITION) {
        overrides.headers.insert(CONTENT_DISPOSITION, value);
    }
    Some(overrides)
}

/// Gives the name in `Content-Disposition` the extension of a resized image, whose type is `media`.
pub(super) fn correct_download_name(
    overrides: &mut Option<Arc<HeaderOverrides>>,
    media: Option<&MediaType>,
) {
    if let Some(custom) = overrides
        && let Some(media) = media
        && let Some(disposition) = custom.headers.get(CONTENT_DISPOSITION)
        && let Some(corrected) = download::with_image_extension(disposition, media.essence())
    {
        Arc::make_mut(custom).headers.insert(CONTENT_DISPOSITION, corrected);
    }
}

/// Corrects headers that contradict the body. The control plane never sees the bytes of linked content, and `_headers` applies to
/// paths regardless of their content.
pub(super) fn checked_against(
    mut overrides: Option<Arc<HeaderOverrides>>,
    file: &FileVersion,
    about: &About,
) -> Option<Arc<HeaderOverrides>> {
    let About::Entry(entry) = about else { return overrides };
    if let Some(custom) = &mut overrides
        && let Some(encoding) = custom.headers.get(CONTENT_ENCODING)
    {
        if body_matches_encoding(encoding, entry.beginning()) {
            return overrides;
        }
        Arc::make_mut(custom).headers.remove(CONTENT_ENCODING);
    }
    if about.owner_headers().is_some_and(OwnerHeaders::is_compressed) {
        return overrides;
    }
    let media = overrides.as_ref().and_then(|custom| custom.media.as_ref()).or(file.media.as_ref());
    if let Some(media) = media.and_then(|media| corrected_media_type(media, entry)) {
        Arc::make_mut(overrides.get_or_insert_default()).media = Some(media);
    }
    overrides
}

/// Returns another type for a body that contradicts `media`.
fn corrected_media_type(media: &MediaType, entry: &Entry) -> Option<MediaType> {
    let start = &entry.beginning()[..entry.beginning().len().min(media_type::MARKUP)];
    if media.as_bytes() == MPEG_TS.as_bytes() && media_type::is_text(start) {
        let text = media_type::of_file("source.ts", start, None);
        return Some(if entry.contradicts(&text) { text.without_charset() } else { text });
    }
    entry.contradicts(media).then(|| media.without_charset())
}

/// Whether a body starts as this encoding requires. Brotli and deflate have no signature, so only readable text is ruled out.
fn body_matches_encoding(encoding: &HeaderValue, beginning: &[u8]) -> bool {
    /// Short Brotli streams can hold their text verbatim.
    const MIN_TEXT: usize = 64;
    match encoding.as_bytes() {
        b"gzip" => beginning.starts_with(b"\x1f\x8b"),
        b"zstd" => {
            matches!(beginning, [0x28, 0xB5, 0x2F, 0xFD, ..] | [0x50..=0x5F, 0x2A, 0x4D, 0x18, ..])
        }
        _ => {
            let start = &beginning[..beginning.len().min(media_type::SNIFFED)];
            start.len() < MIN_TEXT || !start.is_ascii() || !media_type::is_text(start)
        }
    }
}
