//! Conversion of an AVIF's planes to RGBA.

use gamut_avif::{ChromaFormat, DecodedFrame};
use gamut_color::{BitDepth, ColorRange, MatrixCoefficients, YcbcrMatrix};
use gamut_isobmff::NclxColr;
use wcdn_resize::ResizeError;

use crate::{
    decode::decoded::damaged,
    raster::{Channels, Raster, Size},
};

/// Converts the top left `size` of a frame. Chroma is not interpolated, because resampling smooths it.
pub(super) fn to_rgb(
    frame: &DecodedFrame,
    signal: NclxColr,
    size: Size,
) -> Result<Raster, ResizeError> {
    let matrix = matrix(frame, signal)?;
    // A matrix has already expanded a limited range.
    let levels = eight_bit_levels(frame, signal.full_range || matrix.is_some());
    let (shift_x, shift_y) = match frame.chroma() {
        ChromaFormat::Yuv420 => (1, 1),
        ChromaFormat::Yuv422 => (1, 0),
        _ => (0, 0),
    };
    let luma_rows = frame.y().chunks_exact(frame.width() as usize);
    let chroma_width = frame.chroma_dimensions().0 as usize;
    let bytes = vec![0; size.pixels() * 4];
    let mut raster = Raster { size, channels: Channels::Opaque, bytes };
    let rows = raster.pixels_mut().chunks_exact_mut(size.width as usize);
    for (y, (row, luma_row)) in rows.zip(luma_rows).enumerate() {
        let chroma_start = (y >> shift_y) * chroma_width;
        for (x, (pixel, &luma)) in row.iter_mut().zip(luma_row).enumerate() {
            // A monochrome frame has no chroma planes, and its matrix ignores their values.
            let chroma = |plane: &[u16]| plane.get(chroma_start + (x >> shift_x)).copied();
            let cb = chroma(frame.cb()).unwrap_or(0);
            let cr = chroma(frame.cr()).unwrap_or(0);
            let rgb = matrix.map_or((cr, luma, cb), |matrix| matrix.to_rgb(luma, cb, cr));
            let [red, green, blue] = <[u16; 3]>::from(rgb).map(|it| levels[usize::from(it)]);
            *pixel = [red, green, blue, u8::MAX];
        }
    }
    Ok(raster)
}

/// Takes each pixel's alpha from the luma plane of `alpha`.
pub(super) fn with_alpha(
    mut raster: Raster,
    alpha: &DecodedFrame,
    is_full_range: bool,
    is_premultiplied: bool,
) -> Result<Raster, ResizeError> {
    let size = raster.size;
    if alpha.width() < size.width || alpha.height() < size.height {
        return Err(damaged("its alpha plane is smaller than its color planes"));
    }
    let levels = eight_bit_levels(alpha, is_full_range);
    let rows = raster.pixels_mut().chunks_exact_mut(size.width as usize);
    for (row, alpha_row) in rows.zip(alpha.y().chunks_exact(alpha.width() as usize)) {
        for ([color @ .., opacity], &sample) in row.iter_mut().zip(alpha_row) {
            *opacity = levels[usize::from(sample)];
            if is_premultiplied && *opacity > 0 {
                *color = color.map(|channel| scale(channel.into(), (*opacity).into()));
            }
        }
    }
    Ok(Raster::from_rgba(size, raster.bytes))
}

/// Returns the conversion from YCbCr, or `None` if the planes are already green, blue and red.
fn matrix(frame: &DecodedFrame, signal: NclxColr) -> Result<Option<YcbcrMatrix>, ResizeError> {
    let range = if signal.full_range { ColorRange::Full } else { ColorRange::Limited };
    let depth = BitDepth::from_bits(frame.bit_depth().into());
    let depth = depth.ok_or_else(|| damaged("its bit depth is invalid"))?;
    if frame.chroma() == ChromaFormat::Monochrome {
        return Ok(Some(YcbcrMatrix::monochrome(range, depth)));
    }
    let coefficients = match MatrixCoefficients::from_code_point(signal.matrix_coefficients) {
        Some(MatrixCoefficients::Identity) => return Ok(None),
        Some(MatrixCoefficients::Unspecified) => MatrixCoefficients::Bt601,
        known => known.ok_or_else(|| damaged("its color matrix is not supported"))?,
    };
    YcbcrMatrix::new(coefficients, range, depth).map(Some).map_err(damaged)
}

/// Returns the 8-bit level for each sample value of a frame.
fn eight_bit_levels(frame: &DecodedFrame, is_full_range: bool) -> Vec<u8> {
    let maximum: u32 = (1 << frame.bit_depth()) - 1;
    let step: u32 = 1 << (frame.bit_depth() - 8);
    let (black, white) = if is_full_range { (0, maximum) } else { (16 * step, 235 * step) };
    (0..=maximum).map(|sample| scale(sample.saturating_sub(black), white - black)).collect()
}

/// Returns `value` as a share of `maximum`, where 255 represents 1.
fn scale(value: u32, maximum: u32) -> u8 {
    u8::try_from((value * 255 + maximum / 2) / maximum).unwrap_or(u8::MAX)
}
