//! TIFF sources. A file with several pages gives its first one.

use std::io::{Cursor, ErrorKind};

use image::{
    ColorType, DynamicImage, ImageDecoder as _, ImageError, Limits, codecs::tiff::TiffDecoder,
};
use wcdn_resize::ResizeError;

use super::decoded::{Decoded, checked_size, damaged, truncated};
use crate::{
    color::{ColorModel, ColorSpace},
    orientation::Orientation,
    raster::Raster,
};

/// Returns `None` for a color type or compression that the decoder does not support, such as a palette.
pub(super) fn decode(source: &[u8], max_pixels: u64) -> Result<Option<Decoded>, ResizeError> {
    let decoder = TiffDecoder::new(Cursor::new(source));
    let Some(mut decoder) = supported(decoder)? else { return Ok(None) };
    let (width, height) = decoder.dimensions();
    let size = checked_size(width as usize, height as usize, max_pixels)?;
    let model = match decoder.color_type() {
        ColorType::L8 | ColorType::La8 | ColorType::L16 | ColorType::La16 => ColorModel::Gray,
        _ => ColorModel::Rgb,
    };
    let profile = decoder.icc_profile().ok().flatten().unwrap_or_default();
    // The process has its own limit.
    decoder.set_limits(Limits::no_limits()).map_err(damaged)?;
    let Some(image) = supported(DynamicImage::from_decoder(decoder))? else { return Ok(None) };
    Ok(Some(Decoded {
        raster: Raster::from_rgba(size, image.into_rgba8().into_raw()),
        stored_size: size,
        // EXIF data has the structure of a TIFF file.
        orientation: Orientation::from_exif(Some(source)),
        color_space: ColorSpace::from_icc(&profile, model).unwrap_or_default(),
    }))
}

fn supported<T>(result: Result<T, ImageError>) -> Result<Option<T>, ResizeError> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(ImageError::Unsupported(_)) => Ok(None),
        Err(ImageError::Limits(_)) => Err(ResizeError::out_of_memory()),
        Err(ImageError::IoError(error)) if error.kind() == ErrorKind::UnexpectedEof => {
            Err(truncated())
        }
        Err(error) => Err(damaged(error)),
    }
}
