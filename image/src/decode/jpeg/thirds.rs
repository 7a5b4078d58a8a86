//! JPEG sources whose chroma has a third of the width, such as 3x1 sampling. The main decoder rejects them.

use jpeg_decoder::{Decoder, PixelFormat};
use wcdn_resize::{FramedJob, ResizeError};

use super::reduction;
use crate::{
    color::{ColorModel, ColorSpace},
    decode::decoded::{Decoded, checked_size, damaged},
    layout::Layout,
    orientation::Orientation,
    raster::{Channels, Raster},
};

pub(super) fn decode(
    source: &[u8],
    request: FramedJob,
    orientation: Orientation,
    max_pixels: u64,
) -> Result<Decoded, ResizeError> {
    // The worker cannot start threads. This fails only if an earlier job has already built the pool.
    let _is_first =
        rayon_core::ThreadPoolBuilder::new().num_threads(1).use_current_thread().build_global();

    let mut decoder = Decoder::new(source);
    decoder.read_info().map_err(damaged)?;
    let info = decoder.info().ok_or_else(|| damaged("it has no dimensions"))?;
    let stored_size = checked_size(info.width.into(), info.height.into(), max_pixels)?;

    let divisor = reduction::divisor(stored_size, Layout::new(request, stored_size, orientation));
    let divisor = u16::try_from(divisor).expect("the divisor is at most 8");
    let scaled = decoder.scale(info.width.div_ceil(divisor), info.height.div_ceil(divisor));
    let (width, height) = scaled.map_err(damaged)?;
    let size = checked_size(width.into(), height.into(), max_pixels)?;
    let mut bytes = decoder.decode().map_err(damaged)?;

    let (model, raster) = match info.pixel_format {
        PixelFormat::L8 => (ColorModel::Gray, Raster::from_samples(size, 1, bytes)),
        PixelFormat::RGB24 => (ColorModel::Rgb, Raster::from_samples(size, 3, bytes)),
        PixelFormat::CMYK32 => {
            for sample in &mut bytes {
                *sample = u8::MAX - *sample;
            }
            (ColorModel::Cmyk, Raster { size, channels: Channels::InvertedCmyk, bytes })
        }
        PixelFormat::L16 => return Err(damaged("it has more than 8 bits per sample")),
    };
    let profile = decoder.icc_profile().unwrap_or_default();
    let color_space = ColorSpace::from_icc(&profile, model).unwrap_or_default();
    Ok(Decoded { raster, stored_size, orientation, color_space })
}
