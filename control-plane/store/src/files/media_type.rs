//! The media type that a version is served with, from the stored type and the name of the file.

use wcdn_site::media_type::{is_binary_type, of_extension};

/// Parameter of a stored type that the file's name must not override. Only [`to_exact_type`] writes it.
const EXACT: &str = "; exact=1";

/// Returns the media type that a version is served with under `name`.
///
/// A stored type is normally final. If it only tells text from binary, the extension decides, so that the type follows
/// a rename.
pub fn for_name(stored: &str, name: &str) -> String {
    if let Some(exact) = stored.strip_suffix(EXACT) {
        return exact.to_owned();
    }
    let (essence, parameters) = stored.split_at(stored.find(';').unwrap_or(stored.len()));
    let is_text = matches!(essence.trim(), "text/plain" | "application/json");
    let is_unknown = matches!(essence.trim(), "" | "application/octet-stream");
    let by_name = if is_text || is_unknown { of_extension(name, is_text) } else { None };
    let parameters = if parameters.contains("charset=") { parameters } else { "; charset=utf-8" };
    match by_name {
        Some(named) if is_text && is_binary_type(named) => stored.to_owned(),
        Some(named) if is_text && named.starts_with("text/") => format!("{named}{parameters}"),
        Some(named) => named.to_owned(),
        None => stored.to_owned(),
    }
}

/// Like [`for_name`], except that the name of an encrypted file reveals nothing about its bytes.
pub fn served_type(stored: &str, name: &[u8], is_encrypted: bool) -> String {
    for_name(stored, &if is_encrypted { "".into() } else { String::from_utf8_lossy(name) })
}

/// Returns the value to store so that a version called `name` is served as exactly `media`.
pub fn to_exact_type(media: &str, name: &str) -> String {
    if for_name(media, name) == media { media.to_owned() } else { format!("{media}{EXACT}") }
}

/// Returns the value to store so that a version is served as `media` under any name.
pub fn to_final_type(media: &str) -> String {
    to_exact_type(media, "page.html")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extension_decides_the_type_when_the_stored_type_is_generic() {
        const TEXT: &str = "text/plain; charset=utf-8";
        const UNKNOWN: &str = "application/octet-stream";
        for (stored, name, expected) in [
            (TEXT, "css/style.css", "text/css; charset=utf-8"),
            (TEXT, "APP.JS", "text/javascript; charset=utf-8"),
            (TEXT, "app.mjs", "text/javascript; charset=utf-8"),
            (TEXT, "film/list.m3u8", "application/vnd.apple.mpegurl"),
            (TEXT, "types.ts", TEXT),
            (TEXT, "cat.png", TEXT),
            (TEXT, "README", TEXT),
            (TEXT, "a.css/b", TEXT),
            (TEXT, "notes.bin", TEXT),
            ("application/json", "data.json", "application/json"),
            ("application/json", "list.js", "text/javascript; charset=utf-8"),
            ("application/json", "map.geojson", "application/geo+json"),
            (UNKNOWN, "film/1.ts", "video/mp2t"),
            (UNKNOWN, "old.css", "text/css"),
            (UNKNOWN, "data", UNKNOWN),
            ("", "model.glb", "model/gltf-binary"),
            ("", "data", ""),
            ("image/png", "cat.jpg", "image/png"),
            ("image/svg+xml", "logo.txt", "image/svg+xml"),
            ("text/html; charset=utf-8", "page.txt", "text/html; charset=utf-8"),
            ("text/markdown; charset=utf-8", "a.css", "text/markdown; charset=utf-8"),
        ] {
            assert_eq!(for_name(stored, name), expected, "{stored} {name}");
        }
    }
}
