//! The color space that a file declares, interpreted as Chromium does.

use qcms::{CIE_xyY, CIE_xyYTRIPLE, Profile};

use super::hdr::{self, HdrSignal};

/// The CIE xy coordinates of red, green, blue and white.
type Chromaticities = [[f64; 2]; 4];

const D65: [f64; 2] = [0.3127, 0.329];
const ILLUMINANT_C: [f64; 2] = [0.31, 0.316];
const BT_709: Chromaticities = [[0.64, 0.33], [0.3, 0.6], [0.15, 0.06], D65];

const ICC_HEADER_BYTES: usize = 128;

/// The kind of samples that a file stores. An ICC profile for another kind does not apply.
#[derive(Clone, Copy)]
pub(crate) enum ColorModel {
    Gray,
    Rgb,
    Cmyk,
}

/// The meaning of a raster's samples.
#[derive(Default)]
pub(crate) enum ColorSpace {
    /// sRGB, or CMYK without a profile.
    #[default]
    Srgb,
    Rgb(Box<Profile>),
    Gray(Box<Profile>),
    Cmyk(Box<Profile>),
    /// An HDR signal, and the profile of its samples after tone mapping.
    Hdr(HdrSignal, Box<Profile>),
}

impl ColorSpace {
    /// Reads an ICC profile. Returns `None` if it is invalid, and sRGB if it does not match `model`.
    pub(crate) fn from_icc(bytes: &[u8], model: ColorModel) -> Option<Self> {
        let profile = Profile::new_from_slice(bytes, false)?;
        Some(match (bytes.get(16..20)?, model) {
            (b"RGB ", ColorModel::Rgb | ColorModel::Gray) => cicp_tag(bytes)
                .and_then(|code_points| Self::from_cicp(code_points, None))
                .unwrap_or(Self::Rgb(profile)),
            (b"GRAY", ColorModel::Gray) => Self::Gray(profile),
            (b"CMYK", ColorModel::Cmyk) => Self::Cmyk(profile),
            _ => Self::Srgb,
        })
    }

    /// Reads the four code points of ITU-T H.273. Returns `None` for those that Chromium ignores.
    ///
    /// `peak_nits` is the luminance of an HDR image's brightest pixel.
    pub(crate) fn from_cicp(code_points: [u8; 4], peak_nits: Option<f32>) -> Option<Self> {
        // The last two values select RGB samples that use their full range.
        let [primaries, transfer, 0, 1] = code_points else { return None };
        let primaries = cicp_primaries(primaries)?;
        let signal = match transfer {
            16 => HdrSignal::new(hdr::Transfer::Pq, peak_nits),
            18 => HdrSignal::new(hdr::Transfer::Hlg, peak_nits),
            _ => return profile(primaries, cicp_transfer(transfer)?).map(Self::Rgb),
        };
        let tone_mapped = profile(primaries, |sample| sample.powf(hdr::OUTPUT_GAMMA.into()))?;
        Some(Self::Hdr(signal, tone_mapped))
    }

    /// Reads PNG's `gAMA` and `cHRM` chunks. `gamma` is the exponent that encoded the samples.
    pub(crate) fn from_gamma(gamma: f64, primaries: Option<Chromaticities>) -> Option<Self> {
        // Many programs write a gamma of about 1/2.2 when they mean sRGB.
        let means_srgb = primaries.is_none() && (gamma * 2.2 - 1.0).abs() < 0.05;
        if means_srgb || gamma <= 0.0 {
            return None;
        }
        profile(primaries.unwrap_or(BT_709), |sample| sample.powf(gamma.recip())).map(Self::Rgb)
    }
}

/// Builds a profile. `to_linear` maps a sample between 0 and 1 to light.
fn profile(primaries: Chromaticities, to_linear: impl Fn(f64) -> f64) -> Option<Box<Profile>> {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
    let level = |sample: u8| (to_linear(f64::from(sample) / 255.0) * 65_535.0).round() as u16;
    let table: Vec<u16> = (0..=u8::MAX).map(level).collect();
    let [red, green, blue, white] = primaries.map(|[x, y]| CIE_xyY { x, y, Y: 1.0 });
    Profile::new_rgb_with_table(white, CIE_xyYTRIPLE { red, green, blue }, &table)
}

/// Finds the `cicp` tag of an ICC profile, which overrides its curves. HDR images rely on it.
fn cicp_tag(profile: &[u8]) -> Option<[u8; 4]> {
    let (count, table) = profile.get(ICC_HEADER_BYTES..)?.split_first_chunk()?;
    let mut entries = table.as_chunks::<12>().0.iter().take(u32::from_be_bytes(*count) as usize);
    let entry = entries.find(|entry| entry.starts_with(b"cicp"))?;
    let offset = u32::from_be_bytes(*entry[4..].first_chunk()?) as usize;
    // The tag's data starts with its type and four reserved bytes.
    profile.get(offset..)?.get(8..)?.first_chunk().copied()
}

fn cicp_primaries(code: u8) -> Option<Chromaticities> {
    Some(match code {
        1 => BT_709,
        // BT.470 System M
        4 => [[0.67, 0.33], [0.21, 0.71], [0.14, 0.08], ILLUMINANT_C],
        // BT.601, 625 lines
        5 => [[0.64, 0.33], [0.29, 0.6], [0.15, 0.06], D65],
        // BT.601, 525 lines
        6 | 7 => [[0.63, 0.34], [0.31, 0.595], [0.155, 0.07], D65],
        // Film
        8 => [[0.681, 0.319], [0.243, 0.692], [0.145, 0.049], ILLUMINANT_C],
        // BT.2020
        9 => [[0.708, 0.292], [0.17, 0.797], [0.131, 0.046], D65],
        // CIE XYZ
        10 => [[1.0, 0.0], [0.0, 1.0], [0.0, 0.0], [1.0 / 3.0, 1.0 / 3.0]],
        // DCI P3
        11 => [[0.68, 0.32], [0.265, 0.69], [0.15, 0.06], [0.314, 0.351]],
        // Display P3
        12 => [[0.68, 0.32], [0.265, 0.69], [0.15, 0.06], D65],
        // EBU 3213
        22 => [[0.63, 0.34], [0.295, 0.605], [0.155, 0.077], D65],
        _ => return None,
    })
}

fn cicp_transfer(code: u8) -> Option<fn(f64) -> f64> {
    Some(match code {
        // BT.709 and its relatives, on a BT.1886 display
        1 | 6 | 11 | 14 | 15 => |sample| sample.powf(2.4),
        4 => |sample| sample.powf(2.2),
        5 => |sample| sample.powf(2.8),
        // SMPTE 240M
        7 => |sample| match sample {
            ..0.0913 => sample / 4.0,
            _ => ((sample + 0.1115) / 1.1115).powf(1.0 / 0.45),
        },
        8 => |sample| sample,
        // sRGB
        13 => |sample| match sample {
            ..0.04045 => sample / 12.92,
            _ => ((sample + 0.055) / 1.055).powf(2.4),
        },
        // SMPTE 428
        17 => |sample| sample.powf(2.6) * 52.37 / 48.0,
        _ => return None,
    })
}
