//! Binary formats by their magic numbers.
//!
//! The table of `infer` names the format. That of `file-format` is larger, but has signatures of two bytes, so its
//! result is only ever a possibility.

use file_format::FileFormat;

use super::{MPEG_TS, SNIFFED, canonical, is_binary_type, is_text};

/// Returns the type that the magic number at the start of a file indicates.
pub fn of_signature(beginning: &[u8]) -> Option<&'static str> {
    let beginning = &beginning[..beginning.len().min(SNIFFED)];
    match infer::get(beginning)?.mime_type() {
        // Registered since (RFC 8081); the library has one name for both.
        "application/font-woff" if beginning.starts_with(b"wOF2") => Some("font/woff2"),
        "application/font-woff" => Some("font/woff"),
        // The signature is just "BM", and a real header has zero bytes.
        "image/bmp" if is_text(beginning) => None,
        other => Some(other),
    }
}

/// Returns a more exact type than `detected`, which is the result of [`of_signature`].
pub(super) fn refine(detected: &str, prefix: &[u8]) -> Option<&'static str> {
    match (canonical(detected), prefix) {
        ("application/font-sfnt", [b'O', ..]) => Some("font/otf"),
        ("application/font-sfnt", _) => Some("font/ttf"),
        ("audio/ogg", _) if contains(prefix, b"\x80theora") => Some("video/ogg"),
        _ => None,
    }
}

/// Identifies the formats that [`of_signature`] lacks and that have a reliable signature.
pub(super) fn identify_unknown(prefix: &[u8]) -> Option<&'static str> {
    match prefix {
        _ if is_transport_stream(prefix) => Some(MPEG_TS),
        // Layer III frames of MPEG-1 with a checksum, and of MPEG-2.5.
        [0xFF, 0xFA | 0xE2 | 0xE3, ..] => Some("audio/mpeg"),
        [b'I', b'I', b'R', b'O' | b'S', 8, 0, ..] | [b'M', b'M', b'O', b'R', 0, 0, ..] => {
            Some("image/x-olympus-orf")
        }
        [b'I', b'I', b'U', 0, _, 0, 0, 0, ..] => Some("image/x-panasonic-rw2"),
        _ => type_of_brands(prefix),
    }
}

/// Returns a type that unidentified binary content may have.
pub(super) fn guess_unknown(prefix: &[u8]) -> Option<&'static str> {
    let format = FileFormat::from_bytes(prefix);
    // The library ties a name to the lifetime of its format, and only these lists are static.
    let format = FileFormat::from_kind(format.kind()).iter().find(|it| **it == format);
    let media = format.map(|it| canonical(it.media_type())).filter(|media| match *media {
        // The library checks only two packets, and only the first word of an STL header.
        MPEG_TS | "model/stl" => false,
        media => is_binary_type(media) || media.starts_with("model/") && !media.ends_with("+xml"),
    });
    media.or_else(|| is_binary_stl(prefix).then_some("model/stl"))
}

/// Returns the audio type of a container that audio and video share, unless `prefix` declares a video track.
pub(super) fn audio_alternative(media: &str, prefix: &[u8]) -> Option<&'static str> {
    const ASF_VIDEO_STREAM: &[u8] = b"\xC0\xEF\x19\xBC\x4D\x5B\xCF\x11";
    let audio = match canonical(media) {
        "video/webm" => "audio/webm",
        "video/x-matroska" => "audio/x-matroska",
        "video/mp4" => "audio/mp4",
        "video/3gpp" => "audio/3gpp",
        "video/3gpp2" => "audio/3gpp2",
        "video/x-ms-wmv" => "audio/x-ms-wma",
        _ => return None,
    };
    let has_video = prefix.windows(16).any(|bytes| {
        let is_matroska_codec = matches!(bytes, [0x86, 0x85..=0x9F, b'V', b'_', b'A'..=b'Z', ..]);
        let is_mp4_handler = bytes.starts_with(b"hdlr") && bytes.ends_with(b"vide");
        is_matroska_codec || is_mp4_handler || bytes.starts_with(ASF_VIDEO_STREAM)
    });
    (!has_video).then_some(audio)
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|it| it == part)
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

/// Checks that the triangles after the 80-byte header have plausible coordinates. The format has no magic number.
fn is_binary_stl(prefix: &[u8]) -> bool {
    let Some((count, rest)) = prefix.get(80..).and_then(<[u8]>::split_first_chunk::<4>) else {
        return false;
    };
    let triangles = rest.as_chunks::<50>().0;
    let has_room = u64::from(u32::from_le_bytes(*count)) >= triangles.len() as u64;
    // Each triangle has a normal, which writers often leave undefined, and three vertices.
    let vertices = triangles.iter().flat_map(|triangle| triangle[12..48].as_chunks::<4>().0);
    let is_plausible = vertices.map(|it| f32::from_le_bytes(*it)).all(|it| it.abs() < 1e9);
    !triangles.is_empty() && has_room && is_plausible
}
