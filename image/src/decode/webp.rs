//! WebP sources. The decoder is written in Rust; libwebp only encodes.

use std::{borrow::Cow, io::Cursor};

use image_webp::WebPDecoder;
use wcdn_resize::ResizeError;

use super::decoded::{Decoded, checked_size, codec_error};
use crate::{
    color::{ColorModel, ColorSpace},
    orientation::Orientation,
    raster::Raster,
};

/// The position of the flags in an extended file, and the bits that announce EXIF and XMP chunks.
const FLAGS_OFFSET: usize = 20;
const METADATA_FLAGS: u8 = 0x0c;

pub(super) fn decode(source: &[u8], max_pixels: u64) -> Result<Decoded, ResizeError> {
    let source = without_metadata_flags(source);
    let mut decoder = WebPDecoder::new(Cursor::new(&source[..])).map_err(codec_error)?;
    let (width, height) = decoder.dimensions();
    let size = checked_size(width as usize, height as usize, max_pixels)?;
    let mut bytes = vec![0; decoder.output_buffer_size().ok_or_else(ResizeError::out_of_memory)?];
    decoder.read_image(&mut bytes).map_err(codec_error)?;
    let samples = if decoder.has_alpha() { 4 } else { 3 };
    let profile = decoder.icc_profile().ok().flatten().unwrap_or_default();
    Ok(Decoded {
        raster: Raster::from_samples(size, samples, bytes),
        stored_size: size,
        // Chromium ignores a WebP's EXIF data.
        orientation: Orientation::default(),
        color_space: ColorSpace::from_icc(&profile, ColorModel::Rgb).unwrap_or_default(),
    })
}

/// Clears the flags for metadata. Some tools remove the chunks but not their flags, which the decoder rejects.
fn without_metadata_flags(source: &[u8]) -> Cow<'_, [u8]> {
    let is_extended = source.get(12..16) == Some(b"VP8X");
    let mut file = Cow::Borrowed(source);
    if is_extended && source.get(FLAGS_OFFSET).is_some_and(|flags| flags & METADATA_FLAGS != 0) {
        file.to_mut()[FLAGS_OFFSET] &= !METADATA_FLAGS;
    }
    file
}
