//! The steps of one job.

use wcdn_resize::{Format, Job, MAX_OUTPUT_BYTES, Outcome, ResizeError, SourceFormat, Target};

use crate::{color, decode, encode, raster::Channels, resample};

pub(crate) fn run(job: Job, source: Vec<u8>, max_pixels: u64) -> Result<Outcome, ResizeError> {
    let Some(source_format) = SourceFormat::detect(&source) else {
        return Ok(Outcome::PassThrough);
    };
    let Some(decoded) = decode::still_image(source_format, &source, job.width, max_pixels)? else {
        return Ok(Outcome::PassThrough);
    };
    drop(source);

    // Resampling comes first, so that the other steps process few pixels.
    let size = decoded.orientation.fit(decoded.stored_size, job.width);
    let raster = resample::resize(decoded.raster, size);
    let raster = color::to_srgb(raster, &decoded.icc_profile);
    let raster = decoded.orientation.apply(raster);

    let format = output_format(job.target, source_format, raster.channels);
    let bytes = encode::encode(raster, format)?;
    if bytes.len() > MAX_OUTPUT_BYTES {
        let limit = MAX_OUTPUT_BYTES >> 20;
        let message = format!("the result exceeds {limit} MiB; request a smaller width");
        return Err(ResizeError::TooLarge(message));
    }
    Ok(Outcome::Resized { format, bytes: bytes.into() })
}

fn output_format(target: Target, source: SourceFormat, channels: Channels) -> Format {
    match target {
        Target::JpegOrPng if channels == Channels::Transparent => Format::Png,
        Target::Jpeg | Target::JpegOrPng => Format::Jpeg,
        Target::Png => Format::Png,
        Target::Webp => Format::Webp,
        Target::Source => match source {
            SourceFormat::Jpeg => Format::Jpeg,
            SourceFormat::Png | SourceFormat::Gif => Format::Png,
            SourceFormat::Webp => Format::Webp,
        },
    }
}
