//! Encoders. They receive only pixels, so no metadata can reach the output.

use libjpeg_turbo_rs::{PixelFormat, Subsampling, compress_optimized};
use wcdn_resize::{Format, ResizeError};

use crate::raster::{Channels, Raster, multiply};

/// Quality of JPEG and WebP output.
const QUALITY: u8 = 80;

pub(crate) fn encode(mut raster: Raster, format: Format) -> Result<Vec<u8>, ResizeError> {
    let width = raster.size.width as usize;
    let height = raster.size.height as usize;
    let encoded = match format {
        Format::Jpeg => {
            if raster.channels == Channels::Transparent {
                flatten_on_white(&mut raster);
            }
            let layout = PixelFormat::Rgba;
            compress_optimized(&raster.bytes, width, height, layout, QUALITY, Subsampling::S420)
                .map_err(|error| error.to_string())
        }
        // This encoder omits unused channels, and uses a palette if there are few colors.
        Format::Png => {
            lodepng::encode32(raster.pixels(), width, height).map_err(|error| error.to_string())
        }
        Format::Webp => {
            webp::Encoder::from_rgba(&raster.bytes, raster.size.width, raster.size.height)
                .encode_simple(false, f32::from(QUALITY))
                .map(|memory| memory.to_vec())
                .map_err(|error| format!("{error:?}"))
        }
    };
    // The pixels are valid, so an encoder can only run into a memory or size limit.
    encoded.map_err(ResizeError::TooLarge)
}

fn flatten_on_white(raster: &mut Raster) {
    for [color @ .., alpha] in raster.pixels_mut() {
        for sample in color {
            *sample = u8::MAX - multiply(u8::MAX - *sample, *alpha);
        }
    }
}
