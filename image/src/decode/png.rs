//! PNG sources.

use lodepng::{Decoder, Image};
use wcdn_resize::ResizeError;

use super::decoded::{Decoded, checked_size, codec_error, damaged};
use crate::{
    orientation::Orientation,
    raster::{Channels, Raster},
};

pub(super) fn decode(source: &[u8], max_pixels: u64) -> Result<Option<Decoded>, ResizeError> {
    let mut decoder = Decoder::new();
    decoder.read_text_chunks(false);
    // The profile, the EXIF data and the animation header are among these chunks.
    decoder.remember_unknown_chunks(true);
    let (width, height) = decoder.inspect(source).map_err(codec_error)?;
    let size = checked_size(width, height, max_pixels)?;
    let Image::RGBA(bitmap) = decoder.decode(source).map_err(codec_error)? else {
        return Err(damaged("it cannot be converted to RGBA"));
    };
    let bytes: Vec<u8> = bytemuck::allocation::cast_vec(bitmap.buffer);
    let info = decoder.info_png();
    if info.get("acTL").is_some() {
        return Ok(None);
    }
    let raster = if info.color.can_have_alpha() {
        Raster::from_rgba(size, bytes)
    } else {
        Raster { size, channels: Channels::Opaque, bytes }
    };
    Ok(Some(Decoded {
        raster,
        stored_size: size,
        orientation: Orientation::from_exif(info.get("eXIf").map(|chunk| chunk.data())),
        icc_profile: decoder.get_icc().unwrap_or_default(),
    }))
}
