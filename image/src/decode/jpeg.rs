//! JPEG sources, which are reduced while they are decoded.

use wcdn_resize::{FramedJob, ResizeError};
use zune_jpeg::{
    JpegDecoder, JpegScale,
    zune_core::{bytestream::ZCursor, colorspace::ColorSpace, options::DecoderOptions},
};

use super::decoded::{Decoded, checked_size, codec_error, damaged};
use crate::{
    layout::Layout,
    orientation::Orientation,
    raster::{Channels, Raster},
};

const END_OF_IMAGE: [u8; 2] = [0xff, 0xd9];

/// Output size above which memory matters more than leaving detail for the Lanczos filter.
const LARGE_OUTPUT_PIXELS: usize = 3_000_000;

pub(super) fn decode(
    source: &[u8],
    request: FramedJob,
    max_pixels: u64,
) -> Result<Decoded, ResizeError> {
    // Panoramas exceed the decoder's default dimensions.
    let options = DecoderOptions::default()
        .set_max_width(usize::from(u16::MAX))
        .set_max_height(usize::from(u16::MAX))
        .set_strict_mode(false);
    let mut decoder = JpegDecoder::new_with_options(ZCursor::new(source), options);
    decoder.decode_headers().map_err(codec_error)?;
    let (width, height) = decoder.dimensions().ok_or_else(|| damaged("it has no dimensions"))?;
    let stored_size = checked_size(width, height, max_pixels)?;
    let orientation = Orientation::from_exif(decoder.exif().map(Vec::as_slice));
    let icc_profile = decoder.icc_profile().unwrap_or_default();

    // Cameras write small irregularities that strict mode rejects, but lenient mode pads a truncated file with gray.
    // An end marker before the scan belongs to the EXIF thumbnail.
    let scan_start = decoder.inner_reader().position().unwrap_or(0);
    let end = memchr::memmem::rfind(source, &END_OF_IMAGE);
    if end.is_none_or(|end| scan_start > end as u64) {
        return Err(damaged("the file is truncated before the JPEG end marker"));
    }

    let color_space = match decoder.input_colorspace() {
        Some(ColorSpace::CMYK | ColorSpace::YCCK) => ColorSpace::CMYK,
        // The decoder cannot add a fourth channel to these.
        Some(ColorSpace::RGB) => ColorSpace::RGB,
        _ => ColorSpace::RGBA,
    };
    let scale = reduction(Layout::new(request, stored_size, orientation));
    decoder.set_options(options.jpeg_set_out_colorspace(color_space).jpeg_set_scale(scale));
    let bytes = decoder.decode().map_err(codec_error)?;

    let divisor = scale.map_or(1, JpegScale::denominator);
    let size = checked_size(width.div_ceil(divisor), height.div_ceil(divisor), max_pixels)?;
    let raster = match color_space {
        ColorSpace::CMYK => Raster { size, channels: Channels::InvertedCmyk, bytes },
        ColorSpace::RGB => Raster::from_rgb(size, &bytes),
        _ => Raster { size, channels: Channels::Opaque, bytes },
    };
    Ok(Decoded { raster, stored_size, orientation, icc_profile })
}

/// Chooses the decoder's scale. Its reduction causes aliasing, so the last factor of two is left to the resampler.
fn reduction(Layout { crop, output, .. }: Layout) -> Option<JpegScale> {
    let margin = if output.pixels() > LARGE_OUTPUT_PIXELS { 1 } else { 2 };
    match crop.width / output.width / margin {
        0..=1 => None,
        2..=3 => Some(JpegScale::Half),
        4..=7 => Some(JpegScale::Quarter),
        _ => Some(JpegScale::Eighth),
    }
}
