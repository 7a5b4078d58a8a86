//! Headers that were uploaded with a file.

use http::{
    HeaderValue,
    header::{CACHE_CONTROL, CONTENT_ENCODING, CONTENT_LANGUAGE, EXPIRES},
};

use crate::{edge::named_headers::HeaderOverrides, names::FileVersion};

/// Adds the stored headers that a site's rules do not set. A fallback page keeps only those that describe its bytes.
pub(in crate::edge) fn merge(
    overrides: Option<Box<HeaderOverrides>>,
    file: &FileVersion,
    is_fallback: bool,
) -> Option<Box<HeaderOverrides>> {
    let Some(stored) = &file.headers else { return overrides };
    let mut overrides = overrides.unwrap_or_default();
    for (name, value) in &stored.fields {
        if is_fallback && name != CONTENT_ENCODING && name != CONTENT_LANGUAGE {
            continue;
        }
        match name == CACHE_CONTROL {
            true => overrides.cache_control.get_or_insert_with(|| value.clone()),
            false => overrides.headers.entry(name).or_insert_with(|| value.clone()),
        };
    }
    if !is_fallback && stored.fields.contains_key(EXPIRES) {
        // Caches ignore `Expires` beside the default `max-age`.
        overrides.cache_control.get_or_insert(HeaderValue::from_static("public"));
    }
    Some(overrides)
}

/// Returns `default`, unless the stored value allows less caching.
pub(in crate::edge) fn stricter_cache_control(
    default: HeaderValue,
    stored: &HeaderValue,
) -> HeaderValue {
    let [default_text, stored] =
        [&default, stored].map(|it| String::from_utf8_lossy(it.as_bytes()).to_ascii_lowercase());
    let has = |name| stored.split(',').any(|directive| directive.trim() == name);
    let max_age = |text: &str| {
        text.split(',').find_map(|it| it.trim().strip_prefix("max-age=")?.parse::<u64>().ok())
    };
    let limit = max_age(&default_text).unwrap_or(0);
    let age =
        if has("no-cache") { 0 } else { max_age(&stored).map_or(limit, |age| age.min(limit)) };
    if has("no-store") {
        HeaderValue::from_static("private, no-store")
    } else if age < limit || has("private") {
        HeaderValue::try_from(format!("private, max-age={age}, must-revalidate")).unwrap_or(default)
    } else {
        default
    }
}

/// Returns a `Cache-Control` that keeps the browser's lifetime, but excludes shared caches.
pub(super) fn private_cache_control(custom: &HeaderValue) -> HeaderValue {
    let text = String::from_utf8_lossy(custom.as_bytes()).to_ascii_lowercase();
    let is_kept = |directive: &&str| {
        !matches!(directive.split('=').next(), Some("" | "public" | "private" | "s-maxage"))
    };
    let mut directives = vec!["private"];
    directives.extend(text.split(',').map(str::trim).filter(is_kept));
    HeaderValue::try_from(directives.join(", ").into_bytes())
        .unwrap_or(HeaderValue::from_static("private"))
}
