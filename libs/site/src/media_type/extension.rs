//! Media types by file extension.

/// Extensions that `mime_guess` lacks, or maps to an outdated type.
const EXTENSION_OVERRIDES: [(&str, &str); 19] = [
    ("cjs", "text/javascript"),
    ("cmfa", "audio/mp4"),
    ("cmfv", "video/mp4"),
    ("jsonl", "application/x-ndjson"),
    ("m2ts", MPEG_TS),
    ("m3u", HLS_PLAYLIST),
    ("m3u8", HLS_PLAYLIST),
    ("m4a", "audio/mp4"),
    ("m4s", "video/iso.segment"),
    ("map", "application/json"),
    ("mjs", "text/javascript"),
    ("mts", MPEG_TS),
    ("ndjson", "application/x-ndjson"),
    ("otf", "font/otf"),
    ("ts", MPEG_TS),
    ("usdz", "model/vnd.usdz+zip"),
    ("woff", "font/woff"),
    ("woff2", "font/woff2"),
    ("zst", "application/zstd"),
];

/// The type of an MPEG transport stream, which shares its extension with TypeScript.
pub const MPEG_TS: &str = "video/mp2t";

const HLS_PLAYLIST: &str = "application/vnd.apple.mpegurl";

/// Extensions that both source code and a video format use: TypeScript, and `go.mod`.
const CODE_OR_VIDEO_EXTENSIONS: [&str; 3] = ["ts", "mts", "mod"];

const SCRIPT_EXTENSIONS: [&str; 16] = [
    "bash", "bat", "cmd", "command", "csh", "hta", "jse", "php", "pl", "ps1", "py", "rb", "sh",
    "vbe", "vbs", "wsf",
];

/// Returns the media type for the extension of `name`, if it has a known one.
///
/// `is_text` tells whether the content is text. Source code whose extension also denotes video is `text/plain`.
pub fn of_extension(name: &str, is_text: bool) -> Option<&'static str> {
    let extension = extension(name)?;
    if is_text && CODE_OR_VIDEO_EXTENSIONS.contains(&extension.as_str()) {
        return Some("text/plain");
    }
    let listed = EXTENSION_OVERRIDES.into_iter().find(|(known, _)| *known == extension);
    let media = listed.map(|(_, media)| media);
    let media = media.or_else(|| mime_guess::from_ext(&extension).first_raw())?;
    (media != "application/octet-stream").then_some(media)
}

/// Returns whether `name` has the type of a file that pages load: a script, a style, data, an image, a font or media.
pub fn is_subresource(name: &str) -> bool {
    of_extension(name, true).is_some_and(|media| {
        ["image/", "font/", "audio/", "video/", "model/"].iter().any(|it| media.starts_with(it))
            || ["javascript", "/css", "json", "/wasm"].iter().any(|it| media.ends_with(it))
    })
}

/// Returns whether a desktop or a web server runs a text file with this name as a program.
pub fn is_script_name(name: &str) -> bool {
    extension(name).is_some_and(|extension| SCRIPT_EXTENSIONS.contains(&extension.as_str()))
}

/// Whether `declared` is the wrong type that browsers derive from the extension of a text file called `name`.
pub fn is_misdeclared_text(name: &str, declared: &str) -> bool {
    match extension(name).as_deref() {
        // Windows, where Excel is installed.
        Some("csv") => declared == "application/vnd.ms-excel",
        Some(extension) => {
            CODE_OR_VIDEO_EXTENSIONS.contains(&extension) && declared.starts_with("video/")
        }
        None => false,
    }
}

fn extension(name: &str) -> Option<String> {
    Some(std::path::Path::new(name).extension()?.to_str()?.to_ascii_lowercase())
}
