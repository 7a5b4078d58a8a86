//! PNG sources.

use std::io::Cursor;

use ::png::{ColorType, Decoder, DecodingError, Transformations};
use wcdn_resize::ResizeError;

use super::decoded::{Decoded, checked_size, damaged};
use crate::{
    orientation::Orientation,
    raster::{Channels, Raster},
};

pub(super) fn decode(source: &[u8], max_pixels: u64) -> Result<Option<Decoded>, ResizeError> {
    let mut decoder = Decoder::new(Cursor::new(source));
    decoder.set_ignore_text_chunk(true);
    decoder.set_transformations(Transformations::normalize_to_color8());
    let mut reader = decoder.read_info().map_err(classify)?;
    let info = reader.info();
    if info.animation_control.is_some() {
        return Ok(None);
    }
    let size = checked_size(info.width as usize, info.height as usize, max_pixels)?;
    let orientation = Orientation::from_exif(info.exif_metadata.as_deref());
    let icc_profile = info.icc_profile.as_deref().unwrap_or_default().to_vec();

    let mut bytes = vec![0; size.pixels() * 4];
    let color_type = reader.next_frame(&mut bytes).map_err(classify)?.color_type;
    match color_type {
        ColorType::Grayscale => widen::<1>(&mut bytes, |[gray]| [gray, gray, gray, u8::MAX]),
        ColorType::GrayscaleAlpha => {
            widen::<2>(&mut bytes, |[gray, alpha]| [gray, gray, gray, alpha])
        }
        ColorType::Rgb => widen::<3>(&mut bytes, |[red, green, blue]| [red, green, blue, u8::MAX]),
        ColorType::Rgba => {}
        ColorType::Indexed => return Err(damaged("its palette cannot be applied")),
    }
    let raster = if matches!(color_type, ColorType::GrayscaleAlpha | ColorType::Rgba) {
        Raster::from_rgba(size, bytes)
    } else {
        Raster { size, channels: Channels::Opaque, bytes }
    };
    Ok(Some(Decoded { raster, stored_size: size, orientation, icc_profile }))
}

/// Converts the pixels of `N` bytes at the start of `bytes` to RGBA. Working backward needs no second buffer.
fn widen<const N: usize>(bytes: &mut [u8], to_rgba: impl Fn([u8; N]) -> [u8; 4]) {
    for index in (0..bytes.len() / 4).rev() {
        let pixel = bytes.as_chunks::<N>().0[index];
        bytes.as_chunks_mut::<4>().0[index] = to_rgba(pixel);
    }
}

fn classify(error: DecodingError) -> ResizeError {
    match error {
        DecodingError::LimitsExceeded => ResizeError::out_of_memory(),
        other => damaged(other),
    }
}
