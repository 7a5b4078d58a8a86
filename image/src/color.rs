//! Conversion to sRGB, which browsers assume for an image without a profile.

use qcms::{DataType, Intent, Profile, Transform};

use crate::raster::{Channels, Raster, multiply};

/// Converts from an ICC profile. An empty, invalid or mismatched profile is ignored, as in browsers.
pub(crate) fn to_srgb(mut raster: Raster, profile: &[u8]) -> Raster {
    if raster.channels == Channels::InvertedCmyk {
        return from_cmyk(raster, profile);
    }
    if let Some(rgb) = transform(profile, b"RGB ", DataType::RGBA8, DataType::RGBA8) {
        rgb.apply(&mut raster.bytes);
    } else if let Some(gray) = transform(profile, b"GRAY", DataType::Gray8, DataType::RGB8) {
        let levels: Vec<u8> = (0..=u8::MAX).collect();
        let mut table = [[0_u8; 3]; 256];
        gray.convert(&levels, table.as_flattened_mut());
        for sample in raster.pixels_mut().iter_mut().flat_map(|pixel| &mut pixel[..3]) {
            *sample = table[usize::from(*sample)][0];
        }
    }
    raster
}

fn from_cmyk(mut raster: Raster, profile: &[u8]) -> Raster {
    if let Some(cmyk) = transform(profile, b"CMYK", DataType::CMYK, DataType::RGB8) {
        for sample in &mut raster.bytes {
            *sample = u8::MAX - *sample;
        }
        let mut rgb = vec![0; raster.size.pixels() * 3];
        cmyk.convert(&raster.bytes, &mut rgb);
        return Raster::from_rgb(raster.size, &rgb);
    }
    for pixel in raster.pixels_mut() {
        let [cyan, magenta, yellow, black] = *pixel;
        *pixel =
            [multiply(cyan, black), multiply(magenta, black), multiply(yellow, black), u8::MAX];
    }
    raster.channels = Channels::Opaque;
    raster
}

/// Builds a transform to sRGB, if the profile's header declares the color space `space`.
fn transform(profile: &[u8], space: &[u8], from: DataType, to: DataType) -> Option<Transform> {
    if profile.get(16..20)? != space {
        return None;
    }
    let source = Profile::new_from_slice(profile, false)?;
    let mut srgb = Profile::new_sRGB();
    // The SIMD transforms need these tables.
    srgb.precache_output_transform();
    Transform::new_to(&source, &srgb, from, to, Intent::Perceptual)
}
