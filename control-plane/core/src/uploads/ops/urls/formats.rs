//! Format detection for upload URLs. It refines [`sniff`], whose results other routes store and match unchanged.

use wcdn_site::media_type::{MPEG_TS, canonical, is_text};

use crate::uploads::media::sniff;

pub(super) const UNKNOWN_TYPE: &str = "application/octet-stream";

/// Returns the canonical type of a file that starts with `prefix`. Markup and text are never refined to media.
pub(super) fn detect(prefix: &[u8]) -> &'static str {
    match canonical(sniff(prefix)) {
        // Text in an encoding other than UTF-8.
        UNKNOWN_TYPE if !prefix.is_empty() && is_text(prefix) => "text/plain",
        UNKNOWN_TYPE if is_transport_stream(prefix) => MPEG_TS,
        // Layer III frames of MPEG-1 with a checksum, and of MPEG-2.5.
        UNKNOWN_TYPE if matches!(prefix, [0xFF, 0xFA | 0xE2 | 0xE3, ..]) => "audio/mpeg",
        UNKNOWN_TYPE => type_of_brands(prefix).unwrap_or(UNKNOWN_TYPE),
        "audio/ogg" if prefix.windows(7).any(|it| it == b"\x80theora") => "video/ogg",
        detected => detected,
    }
}

/// Returns the audio type of a container that audio and video share, unless `prefix` declares a video track.
pub(super) fn audio_alternative(detected: &str, prefix: &[u8]) -> Option<&'static str> {
    let audio = match detected {
        "video/webm" => "audio/webm",
        "video/x-matroska" => "audio/x-matroska",
        "video/mp4" => "audio/mp4",
        "video/3gpp" => "audio/3gpp",
        "video/3gpp2" => "audio/3gpp2",
        _ => return None,
    };
    let has_video = prefix.windows(16).any(|bytes| {
        let is_matroska_codec = matches!(bytes, [0x86, 0x85..=0x9F, b'V', b'_', b'A'..=b'Z', ..]);
        let is_mp4_handler = bytes.starts_with(b"hdlr") && bytes.ends_with(b"vide");
        is_matroska_codec || is_mp4_handler
    });
    (!has_video).then_some(audio)
}

/// Returns whether `prefix` is the start of a `multipart/form-data` body.
pub(super) fn is_form(prefix: &[u8]) -> bool {
    let text = String::from_utf8_lossy(prefix).to_ascii_lowercase();
    let mut headers = text.lines().take_while(|line| !line.is_empty());
    text.starts_with("--") && headers.any(|line| line.starts_with("content-disposition: form-data"))
}

/// Checks the sync byte of every packet. Camcorders (M2TS) put a 4-byte timestamp before each.
fn is_transport_stream(prefix: &[u8]) -> bool {
    [0_usize, 4].into_iter().any(|offset| {
        let packet_len = 188 + offset;
        let mut sync_bytes = prefix.iter().skip(offset).step_by(packet_len);
        prefix.len() >= 3 * packet_len && sync_bytes.all(|byte| *byte == 0x47)
    })
}

/// Returns the type of the first known brand in an ISO `ftyp` box. Vendors list standard brands after their own.
fn type_of_brands(prefix: &[u8]) -> Option<&'static str> {
    let box_len = usize::try_from(u32::from_be_bytes(*prefix.first_chunk::<4>()?)).ok()?;
    let brands = prefix.get(4..box_len)?.strip_prefix(b"ftyp")?;
    brands.chunks(4).find_map(|brand| match brand {
        b"heix" | b"hevc" | b"mif1" | b"msf1" => Some("image/heif"),
        b"crx " => Some("image/x-canon-cr3"),
        b"M4A " | b"M4B " => Some("audio/mp4"),
        [b'3', b'g', b'2', _] => Some("video/3gpp2"),
        [b'3', b'g', _, _] => Some("video/3gpp"),
        [b'i', b's', b'o', _] | [b'm', b'p', b'4', _] | b"XAVC" => Some("video/mp4"),
        _ => None,
    })
}
