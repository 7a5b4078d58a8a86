//! WebP sources. The decoder is written in Rust; libwebp only encodes.

use std::io::Cursor;

use image_webp::WebPDecoder;
use wcdn_resize::ResizeError;

use super::decoded::{Decoded, checked_size, codec_error};
use crate::{orientation::Orientation, raster::Raster};

pub(super) fn decode(source: &[u8], max_pixels: u64) -> Result<Option<Decoded>, ResizeError> {
    let mut decoder = WebPDecoder::new(Cursor::new(source)).map_err(codec_error)?;
    if decoder.is_animated() {
        return Ok(None);
    }
    let (width, height) = decoder.dimensions();
    let size = checked_size(width as usize, height as usize, max_pixels)?;
    let mut bytes = vec![0; decoder.output_buffer_size().ok_or_else(ResizeError::out_of_memory)?];
    decoder.read_image(&mut bytes).map_err(codec_error)?;
    let raster = if decoder.has_alpha() {
        Raster::from_rgba(size, bytes)
    } else {
        Raster::from_rgb(size, &bytes)
    };
    let exif = decoder.exif_metadata().ok().flatten();
    Ok(Some(Decoded {
        raster,
        stored_size: size,
        orientation: Orientation::from_exif(exif.as_deref()),
        icc_profile: decoder.icc_profile().ok().flatten().unwrap_or_default(),
    }))
}
