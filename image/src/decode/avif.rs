//! AVIF sources. `gamut-avif` reads the container and joins tiles, and `rav1d` decodes them.
//!
//! An animation gives its primary image, for which encoders use the first frame.

mod av1;
mod pixels;

use gamut_avif::{AvifContainer, AvifImage, AvifItem, DecodeLimits};
use gamut_isobmff::{ColourInformation, NclxColr, PropertyKind};
use wcdn_resize::ResizeError;

use self::av1::Av1Decoder;
use super::decoded::{Decoded, checked_size, codec_error, damaged};
use crate::{
    color::{ColorModel, ColorSpace},
    orientation::Orientation,
    raster::Size,
};

/// The code points of ITU-T H.273 for BT.709, for sRGB's transfer function, and for an unspecified value.
const BT_709: u8 = 1;
const SRGB: u8 = 13;
const UNSPECIFIED: u8 = 2;

pub(super) fn decode(source: &[u8], max_pixels: u64) -> Result<Decoded, ResizeError> {
    let container = AvifContainer::parse(source).map_err(codec_error)?;
    let image = container.image();
    let item = image.primary_item();
    let declared = item.dimensions().ok_or_else(|| damaged("it has no dimensions"))?;
    let declared = checked_size(declared.width as usize, declared.height as usize, max_pixels)?;
    let signal = read_signal(image, &item)?;

    let mut decoder = Av1Decoder { max_pixels };
    let limits = DecodeLimits::new(u32::MAX, max_pixels);
    let mut planes =
        |id| image.decode_item_planar_with_limits(id, &mut decoder, limits).map_err(codec_error);
    let color = planes(item.id())?;
    let coded = Size { width: color.width(), height: color.height() };
    // Browsers scale a frame to the size that the container declares.
    let is_scaled = coded != declared;
    let size = if is_scaled { coded } else { visible_size(&item, coded) };
    let mut raster = pixels::to_rgb(&color, signal, size)?;
    drop(color);
    if let Some(alpha) = image.alpha_auxiliary_of(item.id()) {
        let is_premultiplied = image.is_premultiplied(item.id());
        let is_full_range = coded_signal(image, &alpha)?.full_range;
        raster = pixels::with_alpha(raster, &planes(alpha.id())?, is_full_range, is_premultiplied)?;
    }
    Ok(Decoded {
        raster,
        stored_size: if is_scaled { declared } else { size },
        orientation: Orientation::from_heif(item.rotation().unwrap_or(0), item.mirror()),
        color_space: color_space(&item, signal).unwrap_or_default(),
    })
}

/// Returns the code points that describe the samples. The container's take precedence over the coded ones.
fn read_signal(image: &AvifImage, item: &AvifItem<'_>) -> Result<NclxColr, ResizeError> {
    for property in &item.as_isobmff_item().properties {
        if let PropertyKind::Colour(ColourInformation::Nclx(signal)) = property.kind {
            return Ok(signal);
        }
    }
    coded_signal(image, item)
}

/// Returns the code points in the first tile's AV1 header. An alpha plane has no others.
fn coded_signal(image: &AvifImage, item: &AvifItem<'_>) -> Result<NclxColr, ResizeError> {
    let first_tile = item.derivation_target_ids().first().copied().unwrap_or(item.id());
    let color = image.av1_sequence_header(first_tile).map_err(codec_error)?.color;
    Ok(NclxColr {
        colour_primaries: color.color_primaries.into(),
        transfer_characteristics: color.transfer_characteristics.into(),
        matrix_coefficients: color.matrix_coefficients.into(),
        full_range: color.full_range,
    })
}

/// Applies the crop in the `clap` property. Chromium ignores one that does not start at the top left corner.
fn visible_size(item: &AvifItem<'_>, coded: Size) -> Size {
    let cropped = item.clean_aperture().and_then(|crop| {
        let width = crop.width_n.checked_div(crop.width_d)?;
        let height = crop.height_n.checked_div(crop.height_d)?;
        let is_at_corner = starts_at_zero(width, coded.width, crop.horiz_off_n, crop.horiz_off_d)
            && starts_at_zero(height, coded.height, crop.vert_off_n, crop.vert_off_d);
        is_at_corner.then_some(Size { width, height })
    });
    cropped.unwrap_or(coded)
}

/// Returns whether `length` of `total` pixels start at the first one. The fraction is the offset of their center.
fn starts_at_zero(length: u32, total: u32, numerator: u32, denominator: u32) -> bool {
    let margins = i128::from(total) - i128::from(length);
    let offset = i128::from(numerator.cast_signed());
    (1..=total).contains(&length) && margins * i128::from(denominator) + 2 * offset == 0
}

fn color_space(item: &AvifItem<'_>, signal: NclxColr) -> Option<ColorSpace> {
    if let Some(profile) = item.icc_profile() {
        let is_gray = item.bits_per_channel().is_some_and(|channels| channels.len() == 1);
        let model = if is_gray { ColorModel::Gray } else { ColorModel::Rgb };
        return ColorSpace::from_icc(profile, model);
    }
    let primaries = match u8::try_from(signal.colour_primaries).ok()? {
        UNSPECIFIED => BT_709,
        code => code,
    };
    let transfer = match u8::try_from(signal.transfer_characteristics).ok()? {
        // Chromium shows BT.709 and its relatives as sRGB here, unlike in a PNG.
        UNSPECIFIED | BT_709 | 6 | 14 | 15 => SRGB,
        code => code,
    };
    let peak = item.content_light_level().map(|level| level.max_content_light_level);
    // Zero means unknown.
    let peak_nits = peak.filter(|peak| *peak > 0).map(f32::from);
    ColorSpace::from_cicp([primaries, transfer, 0, 1], peak_nits)
}
