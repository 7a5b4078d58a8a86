//! PNG sources. An animation gives its default image, which is normally its first frame.

use std::io::Cursor;

use ::png::{
    ColorType, Decoder, DecodingError, Info, InterlaceInfo, Reader, Transformations,
    expand_interlaced_row,
};
use wcdn_resize::ResizeError;

use super::decoded::{Decoded, checked_size, damaged};
use crate::{
    color::{ColorModel, ColorSpace},
    orientation::Orientation,
    raster::{Channels, Raster, Size, widen},
};

/// The chunks `cLLI` and `mDCV` count luminance in this many steps per nit.
const STEPS_PER_NIT: f32 = 10_000.0;

pub(super) fn decode(source: &[u8], max_pixels: u64) -> Result<Decoded, ResizeError> {
    let mut decoder = Decoder::new(Cursor::new(source));
    decoder.set_ignore_text_chunk(true);
    // Chromium shows a file with wrong checksums.
    decoder.ignore_checksums(true);
    decoder.set_transformations(Transformations::normalize_to_color8());
    let mut reader = decoder.read_info().map_err(classify)?;
    let info = reader.info();
    let size = checked_size(info.width as usize, info.height as usize, max_pixels)?;
    let orientation = Orientation::from_exif(info.exif_metadata.as_deref());
    let color_space = color_space(info).unwrap_or_default();

    let bytes = read_pixels(&mut reader, size)?;
    let raster = match reader.output_color_type().0 {
        ColorType::GrayscaleAlpha | ColorType::Rgba => Raster::from_rgba(size, bytes),
        _ => Raster { size, channels: Channels::Opaque, bytes },
    };
    Ok(Decoded { raster, stored_size: size, orientation, color_space })
}

/// Reads rows as RGBA until every pixel is known. The rest of the file may be missing or damaged.
fn read_pixels(reader: &mut Reader<Cursor<&[u8]>>, size: Size) -> Result<Vec<u8>, ResizeError> {
    let samples = reader.output_color_type().0.samples();
    let stride = size.width as usize * 4;
    let mut bytes = vec![0; size.pixels() * 4];
    let mut pass_row = Vec::new();
    let mut pixels_read = 0;
    while pixels_read < size.pixels() {
        let row = reader.next_interlaced_row().map_err(classify)?;
        let row = row.ok_or_else(|| damaged("rows are missing"))?;
        let pixels = row.data().len() / samples;
        if let InterlaceInfo::Adam7(pass) = row.interlace() {
            pass_row.resize(pixels * 4, 0);
            widen(row.data(), samples, &mut pass_row);
            expand_interlaced_row(&mut bytes, stride, &pass_row, pass, 32);
        } else {
            widen(row.data(), samples, &mut bytes[pixels_read * 4..][..stride]);
        }
        pixels_read += pixels;
    }
    Ok(bytes)
}

/// Reads the color chunks in their order of precedence. Returns `None` for sRGB.
fn color_space(info: &Info<'_>) -> Option<ColorSpace> {
    from_cicp(info).or_else(|| from_icc(info)).or_else(|| from_gamma(info))
}

fn from_cicp(info: &Info<'_>) -> Option<ColorSpace> {
    let chunk = info.coding_independent_code_points?;
    let code_points = [
        chunk.color_primaries,
        chunk.transfer_function,
        chunk.matrix_coefficients,
        chunk.is_video_full_range_image.into(),
    ];
    let content_peak = info.content_light_level.map(|level| level.max_content_light_level);
    let display_peak = info.mastering_display_color_volume.map(|volume| volume.max_luminance);
    // Zero means unknown.
    let peak = content_peak.into_iter().chain(display_peak).find(|peak| *peak > 0);
    ColorSpace::from_cicp(code_points, peak.map(|peak| peak as f32 / STEPS_PER_NIT))
}

fn from_icc(info: &Info<'_>) -> Option<ColorSpace> {
    let model = match info.color_type {
        ColorType::Grayscale | ColorType::GrayscaleAlpha => ColorModel::Gray,
        ColorType::Rgb | ColorType::Rgba | ColorType::Indexed => ColorModel::Rgb,
    };
    ColorSpace::from_icc(info.icc_profile.as_deref()?, model)
}

fn from_gamma(info: &Info<'_>) -> Option<ColorSpace> {
    let gamma = info.gama_chunk.filter(|_| info.srgb.is_none())?;
    let primaries = info.chrm_chunk.map(|chunk| {
        let points = [chunk.red, chunk.green, chunk.blue, chunk.white];
        points.map(|(x, y)| [x.into_value().into(), y.into_value().into()])
    });
    ColorSpace::from_gamma(gamma.into_value().into(), primaries)
}

fn classify(error: DecodingError) -> ResizeError {
    match error {
        DecodingError::LimitsExceeded => ResizeError::out_of_memory(),
        other => damaged(other),
    }
}
