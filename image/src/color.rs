//! Conversion to sRGB, which browsers assume for an image without a profile.

mod hdr;
mod space;

use qcms::{DataType, Intent, Profile, Transform};

pub(crate) use self::space::{ColorModel, ColorSpace};
use crate::raster::{Channels, Raster, multiply};

pub(crate) fn to_srgb(mut raster: Raster, space: &ColorSpace) -> Raster {
    match space {
        ColorSpace::Srgb => {}
        ColorSpace::Rgb(profile) => from_rgb(&mut raster, profile),
        ColorSpace::Gray(profile) => from_gray(&mut raster, profile),
        ColorSpace::Cmyk(profile) => raster = from_cmyk(raster, profile),
        ColorSpace::Hdr(signal, profile) => {
            signal.tone_map(&mut raster);
            from_rgb(&mut raster, profile);
        }
    }
    if raster.channels == Channels::InvertedCmyk {
        from_uncalibrated_cmyk(&mut raster);
    }
    raster
}

fn from_rgb(raster: &mut Raster, profile: &Profile) {
    if let Some(rgb) = transform(profile, DataType::RGBA8, DataType::RGBA8) {
        rgb.apply(&mut raster.bytes);
    }
}

fn from_gray(raster: &mut Raster, profile: &Profile) {
    let Some(gray) = transform(profile, DataType::Gray8, DataType::RGB8) else { return };
    let levels: Vec<u8> = (0..=u8::MAX).collect();
    let mut table = [[0_u8; 3]; 256];
    gray.convert(&levels, table.as_flattened_mut());
    for sample in raster.pixels_mut().iter_mut().flat_map(|pixel| &mut pixel[..3]) {
        *sample = table[usize::from(*sample)][0];
    }
}

fn from_cmyk(mut raster: Raster, profile: &Profile) -> Raster {
    let Some(cmyk) = transform(profile, DataType::CMYK, DataType::RGB8) else { return raster };
    for sample in &mut raster.bytes {
        *sample = u8::MAX - *sample;
    }
    let mut rgb = vec![0; raster.size.pixels() * 3];
    cmyk.convert(&raster.bytes, &mut rgb);
    Raster::from_samples(raster.size, 3, rgb)
}

fn from_uncalibrated_cmyk(raster: &mut Raster) {
    for pixel in raster.pixels_mut() {
        let [cyan, magenta, yellow, black] = *pixel;
        *pixel =
            [multiply(cyan, black), multiply(magenta, black), multiply(yellow, black), u8::MAX];
    }
    raster.channels = Channels::Opaque;
}

/// Builds a transform to sRGB. Returns `None` for an incomplete profile, which browsers ignore too.
fn transform(source: &Profile, from: DataType, to: DataType) -> Option<Transform> {
    let mut srgb = Profile::new_sRGB();
    // The SIMD transforms need these tables.
    srgb.precache_output_transform();
    Transform::new_to(source, &srgb, from, to, Intent::Perceptual)
}
