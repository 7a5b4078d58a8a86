//! The result and the checks that all decoders share.

use std::fmt::Display;

use wcdn_resize::ResizeError;

use crate::{
    color::ColorSpace,
    orientation::Orientation,
    raster::{Raster, Size},
};

/// A source's pixels, and the metadata that affects their appearance.
pub(crate) struct Decoded {
    pub(crate) raster: Raster,
    /// The size in the header. The raster of a JPEG or an AVIF may have another scale.
    pub(crate) stored_size: Size,
    pub(crate) orientation: Orientation,
    pub(crate) color_space: ColorSpace,
}

/// Validates the dimensions in a header.
pub(super) fn checked_size(
    width: usize,
    height: usize,
    max_pixels: u64,
) -> Result<Size, ResizeError> {
    let pixels = (width as u64).saturating_mul(height as u64);
    if pixels == 0 {
        return Err(damaged("its width or height is zero"));
    }
    if pixels > max_pixels {
        let message = format!("it has {width}x{height} pixels, and the limit is {max_pixels}");
        return Err(ResizeError::TooLarge(message));
    }
    Ok(Size {
        width: u32::try_from(width).map_err(damaged)?,
        height: u32::try_from(height).map_err(damaged)?,
    })
}

pub(super) fn damaged(cause: impl Display) -> ResizeError {
    ResizeError::Damaged(cause.to_string())
}

pub(super) fn truncated() -> ResizeError {
    damaged("the file is truncated, so pixels are missing")
}

/// Classifies a codec's error. The JPEG and AVIF decoders identify a failed allocation only by its message.
pub(super) fn codec_error(error: impl Display) -> ResizeError {
    let message = error.to_string();
    if message.contains("alloc") {
        ResizeError::out_of_memory()
    } else {
        ResizeError::Damaged(message)
    }
}
