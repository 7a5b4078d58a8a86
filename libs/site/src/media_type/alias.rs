//! Media types that have several names.

use super::extension::MPEG_TS;

/// Returns the usual name of a lowercase type that has several.
pub fn canonical(media: &str) -> &str {
    match media {
        "image/jpg" | "image/pjpeg" => "image/jpeg",
        "image/apng" | "image/x-png" => "image/png",
        "image/heic" | "image/heic-sequence" | "image/heif-sequence" => "image/heif",
        "image/tif" => "image/tiff",
        "image/x-bmp" | "image/x-ms-bmp" => "image/bmp",
        "image/x-icon" => "image/vnd.microsoft.icon",
        "audio/x-wav" | "audio/wave" | "audio/vnd.wave" => "audio/wav",
        "audio/x-flac" => "audio/flac",
        "audio/m4a" | "audio/x-m4a" | "audio/x-m4b" => "audio/mp4",
        "audio/opus" | "audio/vorbis" | "application/ogg" => "audio/ogg",
        "audio/mp3" | "audio/x-mp3" | "audio/x-mpeg" => "audio/mpeg",
        "audio/x-aac" | "audio/vnd.dlna.adts" => "audio/aac",
        "audio/x-aiff" => "audio/aiff",
        "audio/mid" | "audio/x-midi" => "audio/midi",
        "audio/matroska" => "audio/x-matroska",
        "video/matroska" | "video/mkv" => "video/x-matroska",
        "video/m4v" | "video/x-m4v" => "video/mp4",
        "video/mov" | "video/x-quicktime" => "video/quicktime",
        "video/avi" | "video/msvideo" | "video/vnd.avi" => "video/x-msvideo",
        "video/3gp" => "video/3gpp",
        "video/vnd.dlna.mpeg-tts" => MPEG_TS,
        "application/x-zip" | "application/x-zip-compressed" => "application/zip",
        "application/x-gzip" => "application/gzip",
        "application/x-rar" | "application/x-rar-compressed" => "application/vnd.rar",
        "application/x-pdf" => "application/pdf",
        other => other,
    }
}
