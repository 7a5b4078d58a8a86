//! Encoders. They receive only pixels, so no metadata can reach the output.

use std::error::Error;

use jpeg_encoder::{ChromaSubsamplingMethod, SamplingFactor};
use wcdn_resize::{Format, ResizeError};

use crate::raster::{Channels, Raster, multiply};

/// Quality of JPEG and WebP output.
const QUALITY: u8 = 80;

pub(crate) fn encode(raster: Raster, format: Format) -> Result<Vec<u8>, ResizeError> {
    let encoded = match format {
        Format::Jpeg => to_jpeg(raster),
        Format::Png => to_png(raster),
        Format::Webp => to_webp(&raster),
    };
    // The pixels are valid, so an encoder can only run into a memory or size limit.
    encoded.map_err(|error| ResizeError::TooLarge(error.to_string()))
}

fn to_jpeg(mut raster: Raster) -> Result<Vec<u8>, Box<dyn Error>> {
    if raster.channels == Channels::Transparent {
        flatten_on_white(&mut raster);
    }
    let width = u16::try_from(raster.size.width)?;
    let height = u16::try_from(raster.size.height)?;
    let mut output = Vec::<u8>::new();
    let mut encoder = jpeg_encoder::Encoder::new(&mut output, QUALITY);
    encoder.set_sampling_factor(SamplingFactor::F_2_2);
    // The default takes one pixel of four, which makes colored edges jagged.
    encoder.set_chroma_subsampling_method(ChromaSubsamplingMethod::Average);
    encoder.set_optimized_huffman_tables(true);
    encoder.encode(&raster.bytes, width, height, jpeg_encoder::ColorType::Rgba)?;
    Ok(output)
}

fn to_png(raster: Raster) -> Result<Vec<u8>, Box<dyn Error>> {
    let mut output = Vec::<u8>::new();
    let mut encoder = png::Encoder::new(&mut output, raster.size.width, raster.size.height);
    let samples: Vec<u8> = if raster.channels == Channels::Transparent {
        encoder.set_color(png::ColorType::Rgba);
        raster.bytes
    } else {
        encoder.set_color(png::ColorType::Rgb);
        raster.pixels().iter().flat_map(|&[red, green, blue, _]| [red, green, blue]).collect()
    };
    encoder.set_compression(png::Compression::Balanced);
    let mut writer = encoder.write_header()?;
    writer.write_image_data(&samples)?;
    writer.finish()?;
    Ok(output)
}

fn to_webp(raster: &Raster) -> Result<Vec<u8>, Box<dyn Error>> {
    let encoder = webp::Encoder::from_rgba(&raster.bytes, raster.size.width, raster.size.height);
    let encoded = encoder.encode_simple(false, f32::from(QUALITY));
    Ok(encoded.map_err(|error| format!("{error:?}"))?.to_vec())
}

fn flatten_on_white(raster: &mut Raster) {
    for [color @ .., alpha] in raster.pixels_mut() {
        for sample in color {
            *sample = u8::MAX - multiply(u8::MAX - *sample, *alpha);
        }
    }
}
