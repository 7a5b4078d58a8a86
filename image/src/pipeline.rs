//! The steps of one job.

use wcdn_resize::{
    Format, FramedJob, MAX_OUTPUT_BYTES, Outcome, ResizeError, SourceFormat, Target,
};

use crate::{color, decode, encode, layout::Layout, raster::Channels, resample};

pub(crate) fn run(
    request: FramedJob,
    source: Vec<u8>,
    max_pixels: u64,
) -> Result<Outcome, ResizeError> {
    let Some(source_format) = SourceFormat::detect(&source) else {
        return Ok(Outcome::PassThrough);
    };
    let Some(decoded) = decode::first_frame(source_format, &source, request, max_pixels)? else {
        return Ok(Outcome::PassThrough);
    };
    drop(source);

    // Resampling comes first, so that the other steps process few pixels.
    let layout = Layout::new(request, decoded.stored_size, decoded.orientation);
    let raster = resample::resize(decoded.raster, layout);
    let raster = color::to_srgb(raster, &decoded.color_space);
    let raster = decoded.orientation.apply(raster);

    let format = output_format(request.job.target, source_format, raster.channels);
    let bytes = encode::encode(raster, format)?;
    if bytes.len() > MAX_OUTPUT_BYTES {
        let limit = MAX_OUTPUT_BYTES >> 20;
        let message = format!("the result exceeds {limit} MiB; request a smaller width");
        return Err(ResizeError::TooLarge(message));
    }
    Ok(Outcome::Resized { format, bytes: bytes.into() })
}

fn output_format(target: Target, source: SourceFormat, channels: Channels) -> Format {
    let jpeg_or_png = if channels == Channels::Transparent { Format::Png } else { Format::Jpeg };
    match target {
        Target::JpegOrPng => jpeg_or_png,
        Target::Jpeg => Format::Jpeg,
        Target::Png => Format::Png,
        Target::Webp => Format::Webp,
        Target::Source => match source {
            SourceFormat::Jpeg => Format::Jpeg,
            SourceFormat::Tiff => jpeg_or_png,
            SourceFormat::Png | SourceFormat::Gif | SourceFormat::Bmp | SourceFormat::Ico => {
                Format::Png
            }
            // Every browser that shows AVIF or JPEG XL also shows WebP.
            SourceFormat::Webp | SourceFormat::Avif | SourceFormat::JpegXl => Format::Webp,
        },
    }
}
