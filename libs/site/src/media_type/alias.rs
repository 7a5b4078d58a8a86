//! Media types that have several names, and ranges such as `image/*`.

use super::{essence, extension::MPEG_TS};

/// Returns the usual name for the format of a lowercase type. A special case, such as an animated PNG, has the name of
/// its general format.
pub fn canonical(media: &str) -> &str {
    match current_name(media) {
        "image/apng" => "image/png",
        "image/heic-sequence" | "image/heif-sequence" => "image/heif",
        "audio/x-m4b" => "audio/mp4",
        "audio/opus" | "audio/vorbis" | "application/ogg" => "audio/ogg",
        "video/x-m4v" => "video/mp4",
        other => other,
    }
}

/// Returns whether a lowercase range, such as `image/png` or `image/*`, includes a type. Parameters are ignored.
///
/// An exact range also includes the aliases of its type. A wildcard ignores them, so that `application/*` does not
/// include `text/javascript`.
pub fn is_in_range(media: &str, range: &str) -> bool {
    let media = essence(media).to_ascii_lowercase();
    let includes = |media: &str| match range.strip_suffix('*') {
        Some(kind) => media.starts_with(kind),
        None => identity(media) == identity(range),
    };
    // Before RFC 8081, one name covered both versions.
    let is_woff = matches!(media.as_str(), "font/woff" | "font/woff2");
    includes(&media) || is_woff && includes("application/font-woff")
}

/// Returns a name that two types share only if they mean the same.
fn identity(media: &str) -> &str {
    match current_name(media) {
        // Both names are in use, so neither replaces the other in a response.
        "text/xml" => "application/xml",
        "text/yaml" | "text/x-yaml" | "application/x-yaml" => "application/yaml",
        "text/toml" | "text/x-toml" => "application/toml",
        "text/rtf" => "application/rtf",
        "application/javascript" | "application/x-javascript" => "text/javascript",
        other => other,
    }
}

/// Replaces an outdated or unofficial name.
fn current_name(media: &str) -> &str {
    match media {
        "image/jpg" | "image/pjpeg" => "image/jpeg",
        "image/x-png" => "image/png",
        "image/heic" => "image/heif",
        "image/tif" => "image/tiff",
        "image/x-bmp" | "image/x-ms-bmp" => "image/bmp",
        "image/x-icon" => "image/vnd.microsoft.icon",
        "audio/x-wav" | "audio/wave" | "audio/vnd.wave" => "audio/wav",
        "audio/x-flac" => "audio/flac",
        "audio/m4a" | "audio/x-m4a" => "audio/mp4",
        "audio/mp3" | "audio/x-mp3" | "audio/x-mpeg" => "audio/mpeg",
        "audio/x-aac" | "audio/vnd.dlna.adts" => "audio/aac",
        "audio/x-aiff" => "audio/aiff",
        "audio/mid" | "audio/x-midi" => "audio/midi",
        "audio/matroska" => "audio/x-matroska",
        "video/matroska" | "video/mkv" => "video/x-matroska",
        "video/m4v" => "video/x-m4v",
        "video/mov" | "video/x-quicktime" => "video/quicktime",
        "video/avi" | "video/msvideo" | "video/vnd.avi" => "video/x-msvideo",
        "video/3gp" => "video/3gpp",
        "video/vnd.dlna.mpeg-tts" => MPEG_TS,
        "application/x-font-ttf" => "font/ttf",
        "application/x-font-otf" => "font/otf",
        "text/x-vcard" => "text/vcard",
        "text/x-markdown" => "text/markdown",
        // Windows gives `.stl` the type of a certificate trust list, and extension tables have copied that.
        "application/vnd.ms-pki.stl"
        | "application/sla"
        | "model/x-stl-ascii"
        | "model/x.stl-ascii"
        | "model/x.stl-binary" => "model/stl",
        "application/x-zip" | "application/x-zip-compressed" => "application/zip",
        "application/x-gzip" => "application/gzip",
        "application/x-rar" | "application/x-rar-compressed" => "application/vnd.rar",
        "application/x-pdf" => "application/pdf",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exact_range_includes_aliases_but_not_a_more_general_format() {
        for (media, range, expected) in [
            ("Image/PNG", "image/png", true),
            ("image/png", "image/*", true),
            ("text/html; charset=utf-8", "text/html", true),
            ("text/html", "image/*", false),
            ("image/svg+xml", "image/png", false),
            ("image/jpeg", "image/jpg", true),
            ("image/pjpeg; charset=binary", "image/jpeg", true),
            ("text/xml", "application/xml", true),
            ("application/x-javascript", "text/javascript", true),
            ("text/javascript", "application/*", false),
            ("image/png", "image/apng", false),
            ("audio/ogg", "audio/opus", false),
            ("font/woff2", "application/font-woff", true),
            ("font/woff2", "font/woff", false),
        ] {
            assert_eq!(is_in_range(media, range), expected, "{media} {range}");
        }
    }
}
