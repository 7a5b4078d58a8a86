//! WebP sources. The decoder is written in Rust; libwebp only encodes.

use std::io::Cursor;

use image_webp::WebPDecoder;
use wcdn_resize::ResizeError;

use super::decoded::{Decoded, checked_size, codec_error};
use crate::{
    color::{ColorModel, ColorSpace},
    orientation::Orientation,
    raster::Raster,
};

pub(super) fn decode(source: &[u8], max_pixels: u64) -> Result<Option<Decoded>, ResizeError> {
    let mut decoder = WebPDecoder::new(Cursor::new(source)).map_err(codec_error)?;
    if decoder.num_frames() > 1 {
        return Ok(None);
    }
    let (width, height) = decoder.dimensions();
    let size = checked_size(width as usize, height as usize, max_pixels)?;
    let mut bytes = vec![0; decoder.output_buffer_size().ok_or_else(ResizeError::out_of_memory)?];
    decoder.read_image(&mut bytes).map_err(codec_error)?;
    let samples = if decoder.has_alpha() { 4 } else { 3 };
    let profile = decoder.icc_profile().ok().flatten().unwrap_or_default();
    Ok(Some(Decoded {
        raster: Raster::from_samples(size, samples, bytes),
        stored_size: size,
        // Chromium ignores a WebP's EXIF data.
        orientation: Orientation::default(),
        color_space: ColorSpace::from_icc(&profile, ColorModel::Rgb).unwrap_or_default(),
    }))
}
