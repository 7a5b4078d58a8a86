//! JPEG XL sources.

use ::jxl::{
    api::{
        AlphaMode, Event, JxlColorEncoding, JxlColorProfile, JxlDecoder, JxlDecoderOptions,
        JxlOutputBuffer, JxlPixelFormat, JxlTransferFunction, ProfileLevel,
    },
    error::Error,
};
use wcdn_resize::ResizeError;

use super::decoded::{Decoded, checked_size, damaged, truncated};
use crate::{
    color::{ColorModel, ColorSpace},
    orientation::Orientation,
    raster::{Channels, Raster},
};

pub(super) fn decode(mut source: &[u8], max_pixels: u64) -> Result<Decoded, ResizeError> {
    let mut options = JxlDecoderOptions::default();
    options.alpha_mode = AlphaMode::Unpremultiplied;
    options.max_profile_level = ProfileLevel::Main10;
    let mut decoder = JxlDecoder::new(options);
    decoder.process(&mut source, None, None).map_err(classify)?;
    let info = decoder.basic_info().ok_or_else(truncated)?;
    let (width, height) = info.size;
    let size = checked_size(width, height, max_pixels)?;

    let is_cmyk = decoder.embedded_color_profile().is_some_and(|profile| profile.is_cmyk());
    let extra_channels = info.extra_channels.len();
    let format = match is_cmyk {
        true => JxlPixelFormat::cmyk8(extra_channels),
        false => JxlPixelFormat::rgba8(extra_channels),
    };
    decoder.set_pixel_format(format).map_err(classify)?;

    let mut bytes = vec![0; size.pixels() * 4];
    let mut buffers = [JxlOutputBuffer::new(&mut bytes, height, width * 4)];
    loop {
        match decoder.process(&mut source, Some(&mut buffers), None).map_err(classify)? {
            Event::BasicInfo | Event::FrameHeader => {}
            Event::FrameComplete { .. } => break,
            Event::NeedMoreInput { .. } | Event::Complete => return Err(truncated()),
        }
    }
    Ok(Decoded {
        raster: match is_cmyk {
            true => Raster { size, channels: Channels::InvertedCmyk, bytes },
            false => Raster::from_rgba(size, bytes),
        },
        stored_size: size,
        // The decoder has applied it.
        orientation: Orientation::default(),
        color_space: color_space(&decoder).unwrap_or_default(),
    })
}

fn color_space(decoder: &JxlDecoder) -> Option<ColorSpace> {
    let mut profile = decoder.output_color_profile()?.clone();
    if let JxlColorProfile::Simple(
        JxlColorEncoding::RgbColorSpace { transfer_function, .. }
        | JxlColorEncoding::GrayscaleColorSpace { transfer_function, .. },
    ) = &mut profile
        && *transfer_function == JxlTransferFunction::BT709
    {
        // Chromium shows it as sRGB.
        *transfer_function = JxlTransferFunction::SRGB;
    }
    let model = match profile.channels() {
        1 => ColorModel::Gray,
        _ if profile.is_cmyk() => ColorModel::Cmyk,
        _ => ColorModel::Rgb,
    };
    ColorSpace::from_icc(&profile.try_as_icc()?, model)
}

fn classify(error: Error) -> ResizeError {
    match error {
        Error::OutOfMemory(_) | Error::ImageOutOfMemory(..) => ResizeError::out_of_memory(),
        other => damaged(other),
    }
}
